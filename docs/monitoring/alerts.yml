# Prometheus alerting rules. They expect the Herald nodes under the job name "herald".
# docs/guide/monitoring.md explains how to respond to each alert.
groups:
  - name: herald
    rules:
      - alert: HeraldDown
        expr: up{job="herald"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is not responding"

      - alert: HeraldCannotWrite
        expr: herald_healthy == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write to its store"

      - alert: HeraldStoreErrors
        expr: increase(herald_store_errors_total[5m]) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot read or write some of its files"

      - alert: HeraldChannelLag
        # Dead letters wait in channels named redrive until an operator redrives them.
        expr: herald_channel_lag_seconds{channel!="redrive"} > 300 unless herald_channel_paused{channel!=""} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.topic }}/{{ $labels.channel }} is {{ $value | humanizeDuration }} behind"

      - alert: HeraldMessagesRejected
        expr: increase(herald_topic_rejected_messages_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is rejecting publishes to {{ $labels.topic }}"

      - alert: HeraldDiskNearlyFull
        expr: herald_disk_free_bytes < 0.75 * herald_disk_min_free_bytes
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left"

      - alert: HeraldSlowPublishes
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(herald_publish_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to store a message"

      - alert: HeraldDeadLetters
        expr: increase(herald_channel_dead_lettered_messages_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.topic }}/{{ $labels.channel }} is dead-lettering messages"

      - alert: HeraldClientGaveUp
        # go-nsq and pynsq finish a message unprocessed after five attempts, unless configured otherwise.
        expr: increase(herald_channel_gave_up_messages_total[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Consumers of {{ $labels.topic }}/{{ $labels.channel }} are probably discarding messages after five attempts"
          description: "Set MaxAttempts (go-nsq) or max_tries (pynsq) to 0. List the messages with: herald channel peek {{ $labels.topic }} {{ $labels.channel }} --state=gave_up"

      - alert: HeraldKeysBlocked
        # Only channels with order-on-failure=block have blocked keys.
        expr: herald_channel_blocked_keys > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.topic }}/{{ $labels.channel }} has {{ $value }} blocked keys"
          description: "List them with: herald channel keys {{ $labels.topic }} {{ $labels.channel }}"

      - alert: HeraldOrderLimitReached
        expr: herald_channel_order_limit_reached == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.topic }}/{{ $labels.channel }} has stopped reading, because too many messages wait for their keys"
          description: "Find the key with: herald channel keys {{ $labels.topic }} {{ $labels.channel }}"

      - alert: HeraldMemberUnreachable
        expr: herald_cluster_unreachable_members > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} cluster nodes (use herald cluster remove to remove permanently lost nodes)"

      - alert: HeraldGroupUnavailable
        # Replicated store only. An ordinary election does not set the metric.
        expr: max without (instance, pod) (herald_raft_group_unavailable) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Raft group {{ $labels.group }} has no quorum; unavailable topics: {{ or $labels.topics `none known` }}"
          description: "Surviving replicas: {{ or $labels.survivors `none` }}. Start the other nodes. If they are lost permanently, begin with a dry run: herald cluster recover --lost={{ $labels.silent }}"

      - alert: HeraldUnderReplicated
        # Only nodes with --store=replicated have this metric.
        expr: herald_in_sync_replicas < 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "some messages have only {{ $value }} of 3 replicas in sync"
          description: "See the repair, or what blocks it, with: herald cluster status"

      - alert: HeraldReplicaStalled
        # Replicated store only. Does not fire for a replica that is catching up, however slowly.
        expr: herald_raft_replica_stalled_seconds > 60
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "the replica of Raft group {{ $labels.group }} on {{ $labels.instance }} is out of sync and not making progress"

      - alert: HeraldFrequentElections
        # Replicated store only. A rolling restart causes about two elections per group.
        expr: increase(herald_raft_elections_total[15m]) > 10
        labels: { severity: warning }
        annotations:
          summary: "Raft group {{ $labels.group }} keeps changing its leader, as seen by {{ $labels.instance }}"

      - alert: HeraldDiskSlow
        # Replicated store only. A single disk stall sets the metric to 1 for a minute.
        expr: herald_disk_slow == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a slow disk; other nodes are running its topics"

      - alert: HeraldArchiveFailing
        # Failed operations are retried at least once a minute, so a short outage does not fire.
        expr: increase(herald_archive_failures_total[3m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.operation }} requests from {{ $labels.instance }} to the archive keep failing"

      - alert: HeraldLeaseRenewalFailing
        # Nodes with the Cassandra store renew their leases every two seconds.
        expr: increase(herald_lease_renewal_failures_total[5m]) > 5 or increase(herald_leases_lost_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot renew its lease in time"

      - alert: HeraldHeapNearlyFull
        # The pool's name depends on HERALD_GC. A node can run out of memory at 0.9.
        expr: >-
          jvm_memory_pool_collection_used_bytes{pool=~".*Old Gen.*|Tenured Gen|ZHeap"}
          > 0.8 * jvm_memory_pool_collection_max_bytes{pool=~".*Old Gen.*|Tenured Gen|ZHeap"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs more heap"
