# Prometheus alert rules for SluiceMQ. Add this file to `rule_files` and adjust the thresholds to your workload.
# The metrics are documented in docs/reference/metrics.md.
groups:
  - name: sluicemq-flow
    rules:
      - alert: SluiceMQProducersBlocked
        expr: max by (job, instance, virtual_host, address, kind) (sluicemq_address_max_blocked_seconds) > 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A producer has been blocked on {{ $labels.address }} for {{ $value | humanizeDuration }}"
          runbook: >-
            The address is full and its policy blocks producers, which may time out. Run `sluicemq why ADDRESS` to see
            the blocked producers and the consumers that could free capacity. Speed up or add consumers, or raise the
            limit in address-settings (or through the HTTP API).
      - alert: SluiceMQQueueGrowing
        expr: >-
          sluicemq_queue_messages{state="ready"} > 1000
          and on (job, instance, virtual_host, queue) sluicemq_queue_oldest_message_age_seconds > 300
          and on (job, instance, virtual_host, queue) deriv(sluicemq_queue_messages{state="ready"}[15m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Queue {{ $labels.queue }} is growing: {{ $value }} messages, the oldest over five minutes old"
          runbook: >-
            Producers are faster than consumers. Compare sluicemq_queue_published_total with
            sluicemq_queue_acknowledged_total. Check for missing consumers (sluicemq_queue_consumers), unacknowledged
            messages (state="unsettled") and a paused queue. No messages are lost with the block or page policy.
      - alert: SluiceMQQueueWithoutConsumers
        expr: >-
          sluicemq_queue_messages{state="ready"} > 0
          and on (job, instance, virtual_host, queue) sluicemq_queue_consumers == 0
          and on (job, instance, virtual_host, queue) sluicemq_queue_oldest_message_age_seconds > 900
        for: 15m
        labels:
          severity: info
        annotations:
          summary: "Queue {{ $labels.queue }} has messages and no consumer"
          runbook: >-
            If this is a dead-letter queue, inspect it with `sluicemq browse`, then move or purge its messages.
            Otherwise check the consuming application.
      - alert: SluiceMQMessagesDropped
        expr: sum by (job, instance, reason) (increase(sluicemq_messages_dropped_total{reason!="expired"}[10m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} messages were dropped in ten minutes: {{ $labels.reason }}"
          runbook: >-
            `policy`, `ring` and `length-limit` follow from configured limits and may be intended. `rejected`: configure
            a dead-letter address. `reply`: a requester reads its replies too slowly. `unconfirmed`: a blocked producer
            disconnected and must resend its unconfirmed messages.
      - alert: SluiceMQMessagesRefused
        expr: sum by (job, instance) (increase(sluicemq_messages_refused_total[10m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} publishes were rejected in ten minutes"
          runbook: >-
            An address with the fail policy is full, a producer reached block-timeout, or a message exceeds its
            address's limit. sluicemq_address_refused_total identifies the address. The messages were not stored, and
            their producers were notified.
      - alert: SluiceMQDeadLetters
        expr: sum by (job, instance) (rate(sluicemq_messages_dead_lettered_total[10m])) > 1
        for: 10m
        labels:
          severity: info
        annotations:
          summary: "{{ $value | humanize }} messages per second are being dead-lettered"
          runbook: >-
            Messages are being rejected, exceeding their delivery limit or expiring. The x-death header has the queue
            and reason. Check the consumers' logs and sluicemq_messages_redelivered_total.
      - alert: SluiceMQSlowConsumers
        expr: sum by (job, instance) (sluicemq_slow_consumers) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} consumers have crossed their slow-consumer thresholds"
          runbook: >-
            Log event SMQ4001 names each consumer and the action taken. The flow policy blocks producers until the
            consumer catches up; the delete policy disconnects it. Find the application's bottleneck or add instances.
      - alert: SluiceMQConsumersDisconnected
        expr: sum by (job, instance) (increase(sluicemq_consumers_disconnected_total[15m])) > 3
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} slow consumers were disconnected in 15 minutes"
          runbook: >-
            Consumers may be reconnecting and being disconnected repeatedly, which redelivers their unsettled messages
            each time. Fix the consumers or raise the threshold.
  - name: sluicemq-resources
    rules:
      - alert: SluiceMQResourceAlarm
        expr: sluicemq_resource_alarm > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A memory or disk alarm blocks producers on {{ $labels.instance }}"
          runbook: >-
            Run `sluicemq why` to see the alarm and its largest holders. Memory: let consumers catch up, raise
            message-memory, or look for messages that cannot be paged out. Disk: consume or purge those queues, free
            space or raise storage.max-size. Consumers keep running, and producers resume automatically.
      - alert: SluiceMQDiskLow
        expr: sluicemq_disk_free_bytes < 3 * sluicemq_disk_free_limit_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Only {{ $value | humanize1024 }}B of disk space is free for the journal of {{ $labels.instance }}"
          runbook: >-
            Producers are blocked when free space falls below storage.disk-free-limit. If the journal is growing
            (sluicemq_journal_segment_bytes, sluicemq_journal_retained_bytes), drain the largest queues. Otherwise
            remove other files from the disk.
      - alert: SluiceMQJournalNearLimit
        expr: sluicemq_journal_segment_bytes > 0.9 * sluicemq_journal_limit_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The journal of {{ $labels.instance }} is close to storage.max-size"
          runbook: >-
            Durable publishes are blocked at the limit. Drain or purge long queues, or raise the limit. If
            sluicemq_journal_retained_bytes is much lower, compaction will reclaim the space.
      - alert: SluiceMQMemoryHigh
        expr: sluicemq_memory_used_bytes > 0.7 * sluicemq_memory_limit_bytes
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Messages use {{ $value | humanize1024 }}B of memory, over 70 % of the limit"
          runbook: >-
            At 80 % the broker pages messages out and, if that is not enough, blocks producers. Look for very
            long queues, scheduled messages and consumers that hold many unacknowledged messages.
      - alert: SluiceMQSyncsSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(sluicemq_journal_sync_seconds_bucket[10m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The 99th percentile of journal sync time is {{ $value | humanizeDuration }}"
          runbook: >-
            Confirms of durable messages wait for a sync. Check disk latency (iostat), snapshots and other writers.
            Consider a dedicated disk for the journal.
      - alert: SluiceMQLoopLag
        expr: max by (job, instance, loop) (sluicemq_loop_lag_seconds) > 0.5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Event loop {{ $labels.loop }} of {{ $labels.instance }} lags by {{ $value | humanizeDuration }}"
          runbook: >-
            All connections and queues on the loop are delayed. Check CPU usage (process_cpu_seconds_total), GC pauses
            (jvm_gc_collection_seconds) and the balance between loops (sluicemq_loop_connections,
            sluicemq_loop_queues).
      # ZGC and Shenandoah report their concurrent work as "Cycles", which does not pause the broker.
      - alert: SluiceMQGarbageCollection
        expr: sum by (job, instance) (rate(jvm_gc_collection_seconds_sum{gc!~".*Cycles"}[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} spends {{ $value | humanizePercentage }} of its time in GC pauses"
          runbook: >-
            The heap is probably too small; compare jvm_memory_used_bytes with jvm_memory_max_bytes. Increase it or
            lower message-memory.
      - alert: SluiceMQFileDescriptorsLow
        expr: process_open_fds > 0.6 * process_max_fds
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} open file descriptors, over 60 % of the limit"
          runbook: >-
            The largest user is refused at about 70 %. Raise the limit (LimitNOFILE in systemd) or look for a
            connection leak (sluicemq_connections).
  - name: sluicemq-broker
    rules:
      - alert: SluiceMQDown
        expr: absent(sluicemq_start_time_seconds)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No SluiceMQ broker is being scraped"
          runbook: >-
            Check the Prometheus targets page and whether the broker is running. If it exited, its last log lines have
            the cause. A journal failure stops the broker.
      - alert: SluiceMQRestarted
        expr: changes(sluicemq_start_time_seconds[15m]) > 0
        for: 0m
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.instance }} was restarted"
          runbook: >-
            If the restart was unplanned, check the log for a journal failure and the system log for an out-of-memory
            kill.
      - alert: SluiceMQInternalError
        expr: >-
          increase(sluicemq_failed_tasks_total[15m]) > 0
          or increase(sluicemq_failed_checks_total[15m]) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} had an internal error"
          runbook: >-
            Report a bug with the stack trace from the log and a description of the client workload.
      - alert: SluiceMQLoginsRefused
        expr: sum by (job, instance) (rate(sluicemq_logins_refused_total[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} logins per second are failing"
          runbook: >-
            An application has a wrong password, or a brute-force attack is in progress. Log event SMQ7001 has the
            source address.
      - alert: SluiceMQMessagesQuarantined
        expr: sluicemq_messages_quarantined_total > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanize }} corrupt messages were removed from their queues since startup"
          runbook: >-
            Check the disk. Log event SMQ5105 names the queues, and the quarantine directory keeps the segments.
      - alert: SluiceMQConnectionsRefused
        expr: sum by (job, instance, listener) (increase(sluicemq_listener_refused_total[10m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Listener {{ $labels.listener }} refused {{ $value | humanize }} connections in ten minutes"
          runbook: >-
            The broker reached limits.max-connections. Raise the limit, or
            look for a client that opens a connection per message (sluicemq_listener_accepted_total).
      - alert: SluiceMQLinkDown
        expr: sluicemq_link_connections == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Link {{ $labels.link }} has no connection to the other broker"
          runbook: >-
            Run 'sluicemq get links' for the last error. Messages stay in their queues and the link keeps retrying.
      - alert: SluiceMQLinkBlocked
        expr: sluicemq_link_destinations{state=~"refused|no-credit"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Link {{ $labels.link }} has {{ $value }} queues in state {{ $labels.state }}"
          runbook: >-
            Run 'sluicemq why', which follows the cause into the other broker.
      - alert: SluiceMQLinkInDoubt
        expr: sluicemq_link_in_doubt_messages > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Link {{ $labels.link }} holds {{ $value }} in-doubt messages"
          runbook: >-
            Restore the connection. If the other broker is permanently lost, run 'sluicemq link release'.
  - name: sluicemq-shards
    rules:
      - alert: SluiceMQShardDisconnected
        expr: sluicemq_shard_connected == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not connected to shard {{ $labels.shard }}"
          runbook: >-
            Run 'sluicemq get shards' for the reason. Clients cannot reach the virtual hosts of that shard from here.

      - alert: SluiceMQShardDegraded
        expr: sluicemq_shard_degraded == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The shard of {{ $labels.instance }} does not agree with the catalog"
          runbook: >-
            Run 'sluicemq get shards' for the reason and the action. Its data directory may be empty or restored.

  - name: sluicemq-cluster
    rules:
      - alert: SluiceMQClusterNoQuorum
        expr: sluicemq_cluster_state{state="no-quorum"} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot reach a majority and serves no clients"
          runbook: >-
            Run 'sluicemq cluster status', then start or reconnect the members that it names.
      - alert: SluiceMQClusterNodeNotMember
        expr: sluicemq_cluster_state{state=~"unjoined|failed"} == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is {{ $labels.state }} and does not vote"
          runbook: >-
            Run 'sluicemq cluster status' on the node. A wiped member needs 'sluicemq cluster replace'.
      - alert: SluiceMQClusterMemberDown
        expr: sluicemq_cluster_member_up == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Member {{ $labels.member }} is down or catching up"
          runbook: >-
            Restart or replace it. Run 'sluicemq cluster can-stop' before stopping another node.
      - alert: SluiceMQClusterNoRedundancy
        expr: sluicemq_cluster_failures_tolerated == 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "One more failure stops the cluster of {{ $labels.instance }}"
          runbook: >-
            Restore the missing members, or add nodes until there are three.
      - alert: SluiceMQClusterMemberLagging
        expr: sluicemq_cluster_member_lag_entries > 10000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Member {{ $labels.member }} is {{ $value }} entries behind"
          runbook: >-
            Check the member's disk and network.
      - alert: SluiceMQClusterMemberDiskLow
        expr: sluicemq_cluster_member_usable_bytes < 2 * 1024 ^ 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Member {{ $labels.member }} has less than 2 GiB of usable disk space"
          runbook: >-
            Free disk space. A follower stops replicating below 128 MiB. Producers of persistent messages are blocked
            if no majority has space.
      - alert: SluiceMQClusterFrequentElections
        expr: increase(sluicemq_cluster_elections_total[15m]) > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The leader of {{ $labels.instance }} keeps changing"
          runbook: >-
            Check for network loss, slow disks and long pauses, or raise cluster.election-timeout.
