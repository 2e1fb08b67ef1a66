# Alerts for the metrics of contrib/otel, as OpenTelemetry's exporter names them for Prometheus. Each says the next step.
# A series begins with its first event, which increase() does not see: hence "unless … offset" in the alerts on single events.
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
          summary: "{{ $labels.txidem_consumer }}: messages that no redelivery helps ({{ $labels.error_type }})"
          description: >-
            They were not processed. Look at them in the dead letter queue, and at their errors in the log or the traces.
            invalid_id and no_message_time are for the producer to correct, misuse for the handler's author. too_old may have
            been processed before: compare with its effects, and use Guard.Replay if it is to run. Then deliver them again.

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
            Nothing of them is stored, and the broker delivers them again, for as long as it does. See "Errors by cause" on the
            dashboard: connection means that the server is away, no_table that the migrations are missing, five characters are
            the server's SQLSTATE, and _OTHER is the handler's own error, which the log has.

      - alert: TxidemCommitUnknown
        expr: |
          sum by (txidem_consumer) (increase(txidem_delivery_duration_seconds_count{error_type="commit_unknown"}[15m])) > 0
          or sum by (txidem_consumer) (
            txidem_delivery_duration_seconds_count{error_type="commit_unknown"}
            unless txidem_delivery_duration_seconds_count{error_type="commit_unknown"} offset 15m) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: COMMITs without an answer, of which it was not found out what became"
          description: >-
            The redelivery of a message with an id finds out: see that the queue is being worked on. A message without an id
            runs again: look for its effect twice. The cause is a server, pooler or network that went away: see their logs of
            that time.

      - alert: TxidemCopiesInFlight
        expr: |
          sum by (txidem_consumer) (rate(txidem_delivery_duration_seconds_count{txidem_outcome="in_flight"}[15m]))
          / sum by (txidem_consumer) (rate(txidem_delivery_duration_seconds_count[15m])) > 0.1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: {{ $value | humanizePercentage }} of the deliveries meet a copy at work"
          description: >-
            The broker delivers messages again while they are being processed. Compare its ack deadline, or visibility timeout,
            with "Time of a processed message" on the dashboard, and make it longer. If that time is short, a worker is stuck:
            look for old transactions in pg_stat_activity, and for a lock on the table.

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
            Nothing is doubled, but most of the work is for nothing. Either somebody replays a queue, or acks do not arrive:
            see whether the consumer acks what has no error, in time, and on the connection that the message came from.

      - alert: TxidemNotRemembered
        expr: |
          sum by (txidem_consumer) (increase(txidem_delivery_duration_seconds_count{error_type="not_remembered"}[15m])) > 0
          or sum by (txidem_consumer) (
            txidem_delivery_duration_seconds_count{error_type="not_remembered"}
            unless txidem_delivery_duration_seconds_count{error_type="not_remembered"} offset 15m) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: messages were processed and could not be remembered"
          description: >-
            Another copy of them would run the handler again. Take their ids from the traces, where error.type is
            not_remembered, or from the warnings of txidem.SlogObserver, and call Remember for each when the store is back.

      - alert: TxidemSweeperStopped
        expr: sum by (txidem_consumer) (increase(txidem_sweeps_total{txidem_outcome="done"}[1d])) == 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.txidem_consumer }}: no sweep has ended well for a day"
          description: >-
            Expired records stay, and the table grows; deliveries are not affected. See txidem_sweeps_total by error_type:
            42501 means that the role lacks DELETE or UPDATE on the table. Without an error, no instance runs
            Guard.RunSweeper any more, or it is run less often than once a day: then this alert needs a longer time.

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
            Each dead letter carries its reason. Fix the producer or the handler, then send the messages back as the adapter's
            README describes.

      - alert: TxidemDeadLettersNotStored
        expr: sum by (txidem_broker, txidem_source) (rate(txidem_consumer_dead_letter_failures_total[5m])) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.txidem_source }}: dead letters cannot be stored"
          description: >-
            The messages stay unacknowledged and may block others. The "dead letter not stored" log entry has the broker's
            error. Check that the destination exists, has room and is writable.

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
