# Prometheus alerts for contrib/otel. Metric names are those of OpenTelemetry's Prometheus exporter.
# increase() misses the event that creates a series, so alerts on single events also use "unless … offset".
groups:
  - name: txidem
    rules:
      - alert: TxidemMessagesRejected
        expr: |
          sum by (txidem_consumer, error_type) (increase(txidem_delivery_duration_seconds_count{txidem_outcome="rejected"}[15m])) > 0
          or sum by (txidem_consumer, error_type) (
            txidem_delivery_duration_seconds_count{txidem_outcome="rejected"}
            unless txidem_delivery_duration_seconds_count{txidem_outcome="rejected"} offset 15m) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: messages failed permanently ({{ $labels.error_type }})"
          description: >-
            Find the messages in the dead-letter queue and their errors in the logs or traces. For invalid_id and
            no_message_time, fix the producer. For misuse, fix the handler. Then redeliver them. A too_old message may
            already have been processed: check for its effect, and use Guard.Replay if it should run.

      - alert: TxidemDeliveriesFail
        expr: |
          sum by (txidem_consumer) (rate(txidem_delivery_duration_seconds_count{txidem_outcome="failed"}[10m]))
          / sum by (txidem_consumer) (rate(txidem_delivery_duration_seconds_count[10m])) > 0.1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.txidem_consumer }}: {{ $value | humanizePercentage }} of the deliveries fail"
          description: >-
            The messages are retried up to the broker's delivery limit. Check "Errors by cause" on the dashboard. connection
            means that a server is unavailable, and no_table that migrations are missing. A five-character code is a
            SQLSTATE. _OTHER is usually a handler error; see the logs.

      - alert: TxidemCommitUnknown
        expr: |
          sum by (txidem_consumer) (increase(txidem_delivery_duration_seconds_count{error_type="commit_unknown"}[15m])) > 0
          or sum by (txidem_consumer) (
            txidem_delivery_duration_seconds_count{error_type="commit_unknown"}
            unless txidem_delivery_duration_seconds_count{error_type="commit_unknown"} offset 15m) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: the outcome of a COMMIT could not be determined"
          description: >-
            Redelivery resolves this for messages with an id, so check that the queue is being consumed. A message without an
            id runs again; check for a duplicate effect. Search the server, pooler and network logs for the lost connection.

      - alert: TxidemCopiesInFlight
        expr: |
          sum by (txidem_consumer) (rate(txidem_delivery_duration_seconds_count{txidem_outcome="in_flight"}[15m]))
          / sum by (txidem_consumer) (rate(txidem_delivery_duration_seconds_count[15m])) > 0.1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: {{ $value | humanizePercentage }} of deliveries return ErrInFlight"
          description: >-
            Messages are redelivered while they are still being processed. Raise the broker's ack deadline or visibility
            timeout above "Processing time" on the dashboard. If processing is fast, a worker may be stuck: check
            pg_stat_activity for long transactions and for locks on the table.

      - alert: TxidemManyDuplicates
        expr: |
          sum by (txidem_consumer) (rate(txidem_delivery_duration_seconds_count{txidem_outcome="duplicate"}[30m]))
          / sum by (txidem_consumer) (rate(txidem_delivery_duration_seconds_count[30m])) > 0.5
        for: 30m
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.txidem_consumer }}: {{ $value | humanizePercentage }} of the deliveries are duplicates"
          description: >-
            Duplicates are skipped, but they waste capacity. Unless a queue is being replayed, acks are not reaching the broker.
            Check that the consumer acks every success before the deadline, on the connection that delivered the message.

      - alert: TxidemNotRemembered
        expr: |
          sum by (txidem_consumer) (increase(txidem_delivery_duration_seconds_count{error_type="not_remembered"}[15m])) > 0
          or sum by (txidem_consumer) (
            txidem_delivery_duration_seconds_count{error_type="not_remembered"}
            unless txidem_delivery_duration_seconds_count{error_type="not_remembered"} offset 15m) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: messages were processed but could not be recorded"
          description: >-
            A redelivery would run the handler again. Find the ids in traces with error.type=not_remembered, or in the
            warnings of txidem.SlogObserver, and call Remember for each once the store is available.

      - alert: TxidemSweeperStopped
        expr: sum by (txidem_consumer) (increase(txidem_sweeps_total{txidem_outcome="done"}[1d])) == 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: no sweep has succeeded for more than a day"
          description: >-
            Expired records are accumulating; deliveries are not affected. Check txidem_sweeps_total by error_type. 42501 means
            that the role lacks DELETE or UPDATE on the table. If there are no errors, check that an instance runs
            Guard.RunSweeper. If you sweep less than once a day, widen this alert's window.

      - alert: TxidemConsumerPaused
        expr: sum by (txidem_broker, txidem_source) (txidem_consumer_paused) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.txidem_source }}: consumption is paused"
          description: >-
            The "consumer paused" log entry has the error and its cause. For unavailable, restore the database or dependency.
            For handler, roll back the release or apply its migration. For broker, check the connection and permissions. For
            backlog, look for failing retries or dead letters. The consumer resumes without a restart.

      - alert: TxidemDeadLetters
        expr: |
          sum by (txidem_broker, txidem_source, txidem_cause) (increase(txidem_consumer_dead_letters_total[15m])) > 0
          or sum by (txidem_broker, txidem_source, txidem_cause) (
            txidem_consumer_dead_letters_total unless txidem_consumer_dead_letters_total offset 15m) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_source }}: messages were dead-lettered ({{ $labels.txidem_cause }})"
          description: >-
            Each dead letter carries its reason. With a DeadLetterStore, start with `txidem dead stats`. Otherwise fix the
            producer or the handler, then send the messages back as the adapter's README describes.

      # Replicas report the same letters, hence max. While none reports, the last known value keeps the alert from resolving.
      - alert: TxidemDeadLettersWaiting
        expr: |
          (max by (txidem_consumer, txidem_source) (txidem_dead_letters_stored)
          or max by (txidem_consumer, txidem_source) (last_over_time(txidem_dead_letters_stored[20m]))) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: dead letters from {{ $labels.txidem_source }} are waiting ({{ $value | humanize }})"
          description: >-
            Run `txidem dead stats` to see them by cause. Fix the cause, then run `txidem dead retry`, or `txidem dead discard`
            for those that can never succeed. The alert resolves when no letter is left.

      - alert: TxidemDeadLettersNotCounted
        expr: txidem_dead_letters_count_failed > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: dead letters cannot be counted"
          description: >-
            TxidemDeadLettersWaiting does not work unless another replica can count them. Run `txidem dead stats` to see whether
            any are waiting. The log entry "the dead-letter gauges are not reported" has the error.

      - alert: TxidemDeadLettersNotStored
        expr: sum by (txidem_broker, txidem_source) (rate(txidem_consumer_dead_letter_failures_total[5m])) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.txidem_source }}: dead letters cannot be stored"
          description: >-
            The messages stay unacknowledged and may block others. The "dead letter not stored" log entry has the
            error. Check that the destination or the dead-letter table exists, is not full and is writable.

      - alert: TxidemRetriesPersist
        expr: sum by (txidem_broker, txidem_source) (rate(txidem_consumer_retries_total[5m])) > 0
        for: 1h
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.txidem_source }}: messages have been retried continuously for an hour"
          description: >-
            Look for "message failed; retrying" in the log. If one message keeps failing, set GiveUpAfter or return
            txidem.Permanent. If occasional retries are normal for this source, raise the threshold.
