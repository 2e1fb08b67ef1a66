# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: an ordinary day has no alert
    interval: 1m
    input_series:
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="ledger",txidem_outcome="processed"}
        values: 0+600x1500
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="ledger",txidem_outcome="duplicate"}
        values: 0+60x1500
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="ledger",txidem_outcome="in_flight",error_type="in_flight"}
        values: 0+6x1500
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="ledger",txidem_outcome="failed",error_type="_OTHER"}
        values: 0+6x1500
      - series: txidem_sweeps_total{txidem_consumer="ledger",txidem_outcome="done"}
        values: 1x59 2x59 3x1380
    alert_rule_test:
      - {eval_time: 24h, alertname: TxidemMessagesRejected}
      - {eval_time: 24h, alertname: TxidemDeliveriesFail}
      - {eval_time: 24h, alertname: TxidemCommitUnknown}
      - {eval_time: 24h, alertname: TxidemCopiesInFlight}
      - {eval_time: 24h, alertname: TxidemManyDuplicates}
      - {eval_time: 24h, alertname: TxidemNotRemembered}
      - {eval_time: 24h, alertname: TxidemSweeperStopped}

  - name: single events are seen, the first one and those after it
    interval: 1m
    input_series:
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="first",txidem_outcome="rejected",error_type="too_old"}
        values: _x10 1x60
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="next",txidem_outcome="rejected",error_type="misuse"}
        values: 7x80 8x20
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="first",txidem_outcome="failed",error_type="commit_unknown"}
        values: _x10 1x60
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="first",txidem_outcome="processed",error_type="not_remembered"}
        values: _x10 1x60
    promql_expr_test:
      - expr: count by (alertname, txidem_consumer, error_type) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="TxidemMessagesRejected",txidem_consumer="first",error_type="too_old"}', value: 1}
          - {labels: '{alertname="TxidemCommitUnknown",txidem_consumer="first"}', value: 1}
          - {labels: '{alertname="TxidemNotRemembered",txidem_consumer="first"}', value: 1}
      - expr: count by (alertname, txidem_consumer, error_type) (ALERTS{alertstate="firing"})
        eval_time: 50m
      - expr: count by (alertname, txidem_consumer, error_type) (ALERTS{alertstate="firing"})
        eval_time: 85m
        exp_samples:
          - {labels: '{alertname="TxidemMessagesRejected",txidem_consumer="next",error_type="misuse"}', value: 1}

  - name: shares that are too high
    interval: 1m
    input_series:
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="failing",txidem_outcome="processed"}
        values: 0+80x120
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="failing",txidem_outcome="failed",error_type="connection"}
        values: 0+20x120
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="copied",txidem_outcome="duplicate"}
        values: 0+75x120
      - series: txidem_delivery_duration_seconds_count{txidem_consumer="copied",txidem_outcome="in_flight",error_type="in_flight"}
        values: 0+25x120
    alert_rule_test:
      - eval_time: 1h
        alertname: TxidemDeliveriesFail
        exp_alerts:
          - exp_labels: {txidem_consumer: failing, severity: critical}
            exp_annotations:
              summary: "failing: 20% of the deliveries fail"
              description: >-
                The messages are retried up to the broker's delivery limit. Check "Errors by cause" on the dashboard. connection
                means that a server is unavailable, and no_table that migrations are missing. A five-character code is a
                SQLSTATE. _OTHER is usually a handler error; see the logs.
    promql_expr_test:
      - expr: count by (alertname, txidem_consumer) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="TxidemDeliveriesFail",txidem_consumer="failing"}', value: 1}
          - {labels: '{alertname="TxidemCopiesInFlight",txidem_consumer="copied"}', value: 1}
          - {labels: '{alertname="TxidemManyDuplicates",txidem_consumer="copied"}', value: 1}

  - name: a sweeper that stopped
    interval: 10m
    input_series:
      - series: txidem_sweeps_total{txidem_consumer="ledger",txidem_outcome="done"}
        values: 0+1x30 30x200
      - series: txidem_sweeps_total{txidem_consumer="ledger",txidem_outcome="failed",error_type="42501"}
        values: 0x30 0+1x200
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10h
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 32h
        exp_samples:
          - {labels: '{alertname="TxidemSweeperStopped"}', value: 1}

  - name: the first dead letter fires, even before the first scrape or after a restart
    interval: 1m
    input_series:
      - series: txidem_consumer_dead_letters_total{txidem_source="none"}
        values: _x30 0x60
      - series: txidem_consumer_dead_letters_total{txidem_source="running"}
        values: 0x29 1x60
      - series: txidem_consumer_dead_letters_total{txidem_source="unscraped"}
        values: _x30 1x60
      - series: txidem_consumer_dead_letters_total{txidem_source="restarted"}
        values: 5x29 1x60
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m}
      - expr: count by (txidem_source) (ALERTS{alertname="TxidemDeadLetters",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{txidem_source="running"}', value: 1}
          - {labels: '{txidem_source="unscraped"}', value: 1}
          - {labels: '{txidem_source="restarted"}', value: 1}
      - {expr: ALERTS, eval_time: 50m}

  - name: lasting consumer problems fire, and brief ones do not
    interval: 1m
    input_series:
      - series: txidem_consumer_paused{txidem_source="lasting",txidem_cause="unavailable"}
        values: 1x68 0x30
      - series: txidem_consumer_paused{txidem_source="lasting",txidem_cause="handler"}
        values: 0x68 1x10 0x20
      - series: txidem_consumer_retries_total{txidem_source="lasting"}
        values: 0+1x80 80x20
      - series: txidem_consumer_dead_letter_failures_total{txidem_source="lasting"}
        values: 0+1x80 80x20
      - series: txidem_consumer_paused{txidem_source="brief",txidem_cause="unavailable"}
        values: 0x68 1 1 0x30
      - series: txidem_consumer_retries_total{txidem_source="brief"}
        values: 0x66 50x30
      - series: txidem_consumer_dead_letter_failures_total{txidem_source="brief"}
        values: 0x66 1x30
    promql_expr_test:
      - expr: count by (alertname, txidem_source) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="TxidemConsumerPaused",txidem_source="lasting"}', value: 1}
          - {labels: '{alertname="TxidemRetriesPersist",txidem_source="lasting"}', value: 1}
          - {labels: '{alertname="TxidemDeadLettersNotStored",txidem_source="lasting"}', value: 1}
      - {expr: ALERTS, eval_time: 90m}

  - name: stored letters fire once for all replicas, and resolve when a running replica reports none
    interval: 1m
    input_series:
      - series: txidem_dead_letters_stored{instance="a",txidem_consumer="ledger",txidem_source="charges"}
        values: 0x4 3x25 0x30
      - series: txidem_dead_letters_stored{instance="b",txidem_consumer="ledger",txidem_source="charges"}
        values: 0x4 3x25 0x30
      - series: txidem_dead_letters_stored{instance="stopped",txidem_consumer="ledger",txidem_source="charges"}
        values: 0x4 3x23 stale
      - series: txidem_dead_letters_stored{instance="a",txidem_consumer="ledger",txidem_source="brief"}
        values: 0x17 1x2 0x40
    alert_rule_test:
      - eval_time: 20m
        alertname: TxidemDeadLettersWaiting
        exp_alerts:
          - exp_labels: {severity: warning, txidem_consumer: ledger, txidem_source: charges}
            exp_annotations:
              summary: "ledger: dead letters from charges are waiting (3)"
              description: >-
                Run `txidem dead stats` to see them by cause. Fix the cause, then run `txidem dead retry`, or `txidem dead discard`
                for those that can never succeed. The alert resolves when no letter is left.
      - {eval_time: 31m, alertname: TxidemDeadLettersWaiting}

  - name: failed counts do not resolve the alert before they have their own
    interval: 1m
    input_series:
      - series: txidem_dead_letters_stored{instance="lasting",txidem_consumer="ledger",txidem_source="charges"}
        values: 3x9 stale
      - series: txidem_dead_letters_count_failed{instance="lasting"}
        values: 0x9 1x40
      - series: txidem_dead_letters_count_failed{instance="brief"}
        values: 0x22 1x4 0x30
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 26m
        exp_samples:
          - {labels: '{alertname="TxidemDeadLettersWaiting"}', value: 1}
          - {labels: '{alertname="TxidemDeadLettersNotCounted",instance="lasting"}', value: 1}
