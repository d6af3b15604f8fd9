# Prometheus rules for Herald. docs/guide/monitoring.md explains how to respond to each alert, and
# docs/reference/alerts.md lists what raises them.
#
# They expect the job name "herald", and scrape and evaluation intervals of at most 30 seconds.
# Several Herald clusters must differ in the label cluster, namespace or service.
groups:
  - name: herald-nodes
    interval: 30s
    rules:
      - alert: HeraldDown
        # Service discovery removes the targets of deleted pods, so they are absent instead of down.
        expr: |-
          up{job="herald"} == 0
          or (group by (cluster, namespace, service, job) (last_over_time(up{job="herald"}[1h]))
            unless on (cluster, namespace, service) up{job="herald"})
          or absent_over_time(up{job="herald"}[1h])
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.instance `The whole cluster` }} is not responding"
          description: "Start the node, or check the network and the scrape configuration."

      - alert: HeraldCrashed
        expr: |-
          group by (cluster, namespace, service, job, instance) (
            herald_recent_incident{job="herald",kind="crash"} == 1
            or changes(process_start_time_seconds{job="herald"}[15m]) > 2)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has crashed or keeps restarting"
          description: "Look for the cause in its log, and for out-of-memory kills."

      - alert: HeraldCannotWrite
        expr: herald_healthy{job="herald"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write to its store"
          description: "Its /ping endpoint gives the reason."

      - alert: HeraldStoreErrors
        expr: |-
          increase(herald_store_errors_total{job="herald"}[5m]) > 0
          unless on (cluster, namespace, service) (time() - process_start_time_seconds{job="herald"} < 180
            and changes(process_start_time_seconds{job="herald"}[1h]) < 4)
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot read or write some of its files"
          description: "Its log names the topic or channel."

      - alert: HeraldDataDamaged
        expr: herald_recent_incident{job="herald",kind!="crash"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} may have lost data ({{ $labels.kind }})"
          description: "Its log says what is affected. Check the rest with: herald verify"

      - alert: HeraldTopicsLoading
        expr: |-
          herald_topics_loading{job="herald"} == 1
          unless on (cluster, namespace, service) (time() - process_start_time_seconds{job="herald"} < 180
            and changes(process_start_time_seconds{job="herald"}[1h]) < 4)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has not loaded all its topics, so they are not monitored"
          description: "Check its log for store errors and a lack of memory."

      - alert: HeraldSlowPublishes
        expr: |-
          histogram_quantile(0.99, rate(herald_publish_duration_seconds_bucket{job="herald"}[5m])) > 1
          unless on (cluster, namespace, service) (time() - process_start_time_seconds{job="herald"} < 180
            and changes(process_start_time_seconds{job="herald"}[1h]) < 4)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to store a message"
          description: "Check its disk, CPU usage and GC pauses."

      - alert: HeraldHeapNearlyFull
        # The pool's name depends on HERALD_GC. The other budgets are caches, which may be full.
        # A topic's deduplication keys are rejected from 80% of their budget on.
        expr: |-
          jvm_memory_pool_collection_used_bytes{job="herald",pool=~".*Old Gen.*|Tenured Gen|ZHeap"}
            / jvm_memory_pool_collection_max_bytes{job="herald"} > 0.8
          or herald_memory_budget_bytes{job="herald",budget=~"topics|connections|clients|deliveries|channels"}
            / herald_memory_budget_max_bytes{job="herald"} > 0.9
          or herald_memory_budget_bytes{job="herald",budget="keys"}
            / herald_memory_budget_max_bytes{job="herald"} > 0.7
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs more heap ({{ or $labels.budget $labels.pool }})"
          description: "Raise HERALD_HEAP, or add a node."

      - alert: HeraldClockWrong
        expr: abs(herald_clock_seconds{job="herald"} - timestamp(herald_clock_seconds{job="herald"})) > 30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clocks of {{ $labels.instance }} and Prometheus differ by {{ $value | humanizeDuration }}"
          description: "Check NTP. Delays and expiry depend on the clock."

      - alert: HeraldCertificateExpiring
        expr: |-
          herald_certificate_expiry_timestamp_seconds{job="herald"} - time() < 14 * 86400
          or herald_pipe_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "A certificate in {{ $labels.file }} on {{ $labels.instance }} expires within 14 days, or has expired"
          description: "The log names the certificate. Replace it, or remove it from the file if it is no longer used."

      - alert: HeraldBackupTooOld
        # A continuous backup may miss three points and restart. Any other is expected daily.
        expr: |-
          time() - herald_backup_last_point_timestamp_seconds{job="herald"}
          > (3 * herald_backup_interval_seconds{job="herald"} + 120
            or 0 * herald_backup_last_point_timestamp_seconds{job="herald"} + 30 * 3600)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The last stored backup of {{ $labels.instance }} began {{ $value | humanizeDuration }} ago"
          description: "Check the log of herald backup. If backups are no longer used, send DELETE /backup/stored to the node."

      - alert: HeraldCallersNotReloaded
        expr: herald_callers_reload_failed{job="herald"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot load its callers file, so revoked tokens may still work"
          description: "The log names the invalid line. Fix the file before the node restarts."

      - alert: HeraldCallersDiffer
        # A changed file needs some time to reach all nodes.
        expr: herald_callers_differ{job="herald"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} and another node admit different callers"
          description: "Give all nodes the same --auth and callers file. See which differ with: herald status"

      - alert: HeraldCertificateNotReloaded
        expr: herald_certificate_reload_failed{job="herald"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot load a changed certificate, key or CA file, and still uses the previous one"
          description: "Fix the file before the node restarts. See the reason with: herald status"

      - alert: HeraldArchiveFailing
        # Failed operations are retried at least once a minute, so a short outage does not fire.
        expr: increase(herald_archive_failures_total{job="herald"}[3m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.operation }} requests from {{ $labels.instance }} to the archive keep failing"
          description: "See the reason with: herald status"

  - name: herald-disk
    interval: 30s
    rules:
      - record: herald:disk_headroom:bytes
        # What a node can store before it rejects publishes: its free space, less the reserve for
        # consumers, plus what it would delete or evict first. Leaders report that for their groups.
        expr: |-
          sum by (cluster, namespace, service, job, instance) (
            (herald_disk_free_bytes{job="herald"}
              - clamp_max(0.625 * herald_disk_min_free_bytes{job="herald"}, 80 * 2^20))
            or label_replace(herald_disk_reclaimable_bytes{job="herald",group=""}, "group", "local", "", "")
            or (0 * herald_raft_term{job="herald"} + on (cluster, namespace, service, group) group_left ()
              max by (cluster, namespace, service, group) (herald_disk_reclaimable_bytes{job="herald"})))
          unless on (cluster, namespace, service) (herald_topics_loading{job="herald"} == 1
            unless herald_topics_loading{job="herald"} offset 5m == 1)

      - record: herald:disk_headroom:smoothed
        # Removes the dips from uncompressed segments and failovers.
        expr: |-
          quantile_over_time(0.75, herald:disk_headroom:bytes{job="herald"}[3m])
          and count_over_time(herald:disk_headroom:bytes{job="herald"}[3m]) > 3

      - record: herald:disk_fill:rate1m
        # Smoothing would delay it, so it pauses after a failover instead.
        expr: |-
          (herald:disk_headroom:bytes{job="herald"} offset 1m - herald:disk_headroom:bytes{job="herald"}) / 60
          unless on (cluster, namespace, service, instance) (changes(herald_raft_term{job="herald"}[2m]) > 0)

      - record: herald:disk_fill:rate3m
        expr: |-
          (herald:disk_headroom:smoothed{job="herald"} offset 3m - herald:disk_headroom:smoothed{job="herald"}) / 180
          or 0 * herald:disk_headroom:smoothed{job="herald"}

      - record: herald:disk_fill:rate1h
        expr: |-
          (last_over_time(herald:disk_headroom:smoothed{job="herald"}[10m] offset 1h)
            - herald:disk_headroom:smoothed{job="herald"}) / 3600
          or 0 * herald:disk_headroom:smoothed{job="herald"}

      - record: herald:disk_full:seconds1m
        # A rate counts only if it outlasts its own window, so one large file is not a trend.
        expr: |-
          herald:disk_headroom:bytes{job="herald"}
          / clamp_min(min_over_time(herald:disk_fill:rate1m{job="herald"}[105s]), 1)
          and count_over_time(herald:disk_fill:rate1m{job="herald"}[105s]) > 3

      - record: herald:disk_full:seconds3m
        expr: |-
          herald:disk_headroom:smoothed{job="herald"}
          / clamp_min(min_over_time(herald:disk_fill:rate3m{job="herald"}[4m]), 1)

      - record: herald:disk_full:seconds1h
        expr: |-
          herald:disk_headroom:smoothed{job="herald"}
          / clamp_min(min_over_time(herald:disk_fill:rate1h{job="herald"}[75m]), 1)

      - alert: HeraldDiskNearlyFull
        # The last condition needs no history: the node has failed to restore --min-free-space.
        expr: |-
          min_over_time(herald:disk_full:seconds3m{job="herald"}[15m]) < 3600
          or min_over_time(herald:disk_full:seconds1m{job="herald"}[15m]) < 900
          or 0 * group by (cluster, namespace, service, job, instance) (
            quantile_over_time(0.25, herald_disk_free_bytes{job="herald"}[5m])
            < 0.75 * herald_disk_min_free_bytes{job="herald"})
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} will reject publishes within an hour, because its disk is filling up"
          description: "Let the largest backlogs drain or delete them, limit their publishers, or add space."

      - alert: HeraldDiskFilling
        expr: min_over_time(herald:disk_full:seconds1h{job="herald"}[1h]) < 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} will reject publishes within a day, because its disk is filling up"
          description: "Let the largest backlogs drain or delete them, limit their publishers, or add space."

  # "unless ... process_start_time_seconds" restarts the wait whenever a node starts, because one
  # node after another is missing during a rolling restart. A node that keeps restarting does not
  # count, or it would silence these alerts for the whole cluster.
  - name: herald-cluster
    interval: 30s
    rules:
      - alert: HeraldMemberUnreachable
        expr: |-
          max by (cluster, namespace, service, job) (herald_cluster_unreachable_members{job="herald"}) > 0
          unless on (cluster, namespace, service) (time() - process_start_time_seconds{job="herald"} < 180
            and changes(process_start_time_seconds{job="herald"}[1h]) < 4)
        for: 4m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} nodes cannot be reached by other nodes"
          description: "Find them with: herald cluster status"

      - alert: HeraldGroupUnavailable
        # An ordinary election does not set the metric.
        expr: |-
          max by (cluster, namespace, service, job, group, topics, survivors, silent) (
            herald_raft_group_unavailable{job="herald"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Raft group {{ $labels.group }} has no quorum; unavailable topics: {{ or $labels.topics `none known` }}"
          description: "Surviving replicas: {{ or $labels.survivors `none` }}. Start the other nodes. If they are lost permanently, begin with a dry run: herald cluster recover --lost={{ $labels.silent }}"

      - alert: HeraldUnderReplicated
        expr: |-
          count by (cluster, namespace, service, job) (
            min by (cluster, namespace, service, job, group) (herald_raft_group_failures_tolerated{job="herald"}) < 1)
          unless on (cluster, namespace, service) (time() - process_start_time_seconds{job="herald"} < 180
            and changes(process_start_time_seconds{job="herald"}[1h]) < 4)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} Raft groups would not survive another failure"
          description: "See the missing node or link, and any repair, with: herald cluster status"

      - alert: HeraldReplicaStalled
        expr: herald_raft_replica_stalled_seconds{job="herald"} > 60
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The replica of Raft group {{ $labels.group }} on {{ $labels.instance }} is out of sync and not making progress"
          description: "Check its log and its network. Do not stop another node."

      - alert: HeraldFrequentElections
        expr: |-
          max by (cluster, namespace, service, job, group) (
            increase(herald_raft_elections_total{job="herald"}[15m])) > 10
        labels: { severity: warning }
        annotations:
          summary: "Raft group {{ $labels.group }} keeps changing its leader"
          description: "Look for an overloaded node, a slow disk or packet loss."

      - alert: HeraldDiskSlow
        # A single disk stall sets the metric to 1 for only a few seconds longer.
        expr: herald_disk_slow{job="herald"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a slow, stalled or failing disk; other nodes are running its topics"
          description: "Replace the disk if it stays slow."

      - alert: HeraldLeaseRenewalFailing
        expr: |-
          increase(herald_lease_renewal_failures_total{job="herald"}[5m]) > 5
          or increase(herald_leases_lost_total{job="herald"}[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot renew its lease in time"
          description: "Check Cassandra's latency and the node's CPU usage."

  # These alerts do not name a node and look back three minutes, so they continue across a failover.
  - name: herald-messages
    interval: 30s
    rules:
      - alert: HeraldMessagesRejected
        # Clients retry these, and every restart causes a few.
        expr: |-
          sum by (cluster, namespace, service, job, topic) (
            increase(herald_rejected_requests_total{job="herald",reason=~"unavailable|outcome_unknown"}[3m])) > 0
          unless on (cluster, namespace, service) (time() - process_start_time_seconds{job="herald"} < 180
            and changes(process_start_time_seconds{job="herald"}[1h]) < 4)
        for: 4m
        labels: { severity: critical }
        annotations:
          summary: "Requests for {{ or $labels.topic `some topics` }} keep failing"
          description: "The log gives the reason, such as a full topic or disk, or a lost quorum."

      - alert: HeraldRequestsRejected
        # increase() misses the first rejection of a new series or a new process.
        expr: |-
          group by (cluster, namespace, service, job, topic, reason) (
            herald_rejected_requests_total{job="herald",port!~"cluster|console",
              reason=~"too_large|invalid|unauthorized|not_found|rate_limited|internal_error|tls_handshake|connection_limit|address_limit|memory"} > 0
            and (
              increase(herald_rejected_requests_total{job="herald"}[10m]) > 0
              or (herald_rejected_requests_total{job="herald"} unless herald_rejected_requests_total{job="herald"} offset 10m)
                and on (cluster, namespace, service, instance) (up{job="herald"} offset 10m == 1)
              or herald_rejected_requests_total{job="herald"}
                and on (cluster, namespace, service, instance) (time() - process_start_time_seconds{job="herald"} < 600)))
        labels: { severity: warning }
        annotations:
          summary: "Requests{{ with $labels.topic }} for {{ . }}{{ end }} were rejected ({{ $labels.reason }})"
          description: "The log names the sender, which may drop its messages or retry forever."

      - alert: HeraldMessagesLost
        expr: |-
          max by (cluster, namespace, service, job, topic, channel) (
            max_over_time(herald_recently_discarded_messages{job="herald",reason="lost"}[3m]))
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.topic `other topics` }}{{ with $labels.channel }}/{{ . }}{{ end }} has skipped messages that are corrupt or missing"
          description: "The log has their offsets. Publish them again, or restore a backup."

      - alert: HeraldDeadLetters
        expr: |-
          max by (cluster, namespace, service, job, topic, channel) (
            max_over_time(herald_recently_discarded_messages{job="herald",reason="dead_lettered"}[3m]))
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.topic `other topics` }}{{ with $labels.channel }}/{{ . }}{{ end }} is dead-lettering messages"
          description: "See why with: herald dead-letters {{ $labels.topic }} {{ $labels.channel }} --by-reason"

      - alert: HeraldMessagesDropped
        expr: |-
          max by (cluster, namespace, service, job, topic, channel, reason) (
            max_over_time(herald_recently_discarded_messages{job="herald",reason=~"expired|topic_full|ephemeral|gave_up"}[3m]))
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.topic `other topics` }}{{ with $labels.channel }}/{{ . }}{{ end }} is dropping unconsumed messages ({{ $labels.reason }})"
          description: "Add consumers, or raise the topic's ttl or size limit. For gave_up, use a durable topic and channel."

      - alert: HeraldMessagesSkipped
        expr: |-
          max by (cluster, namespace, service, job, topic, channel, reason) (
            max_over_time(herald_recently_discarded_messages{job="herald",reason=~"filtered|skipped|canceled|removed"}[3m]))
        labels: { severity: info }
        annotations:
          summary: "{{ or $labels.topic `other topics` }}{{ with $labels.channel }}/{{ . }}{{ end }} has discarded messages on request ({{ $labels.reason }})"
          description: "If this was a mistake, replay them before their retention ends."

      - alert: HeraldChannelLag
        expr: |-
          max by (cluster, namespace, service, job, topic, channel) (
            max_over_time(herald_stuck_messages{job="herald",reason=~"lag|order_limit|retrying"}[3m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.topic `other topics` }}{{ with $labels.channel }}/{{ . }}{{ end }} is not finishing its messages in time"
          description: "Find the cause with: herald channel describe {{ $labels.topic }} {{ $labels.channel }}"

      - alert: HeraldKeysBlocked
        expr: |-
          max by (cluster, namespace, service, job, topic, channel) (
            max_over_time(herald_stuck_messages{job="herald",reason="blocked_keys"}[3m]))
        labels: { severity: critical }
        annotations:
          summary: "{{ or $labels.topic `other topics` }}{{ with $labels.channel }}/{{ . }}{{ end }} has blocked keys"
          description: "List them with: herald channel keys {{ $labels.topic }} {{ $labels.channel }}"

      - alert: HeraldMessagesHeld
        expr: |-
          max by (cluster, namespace, service, job, topic, channel, reason) (
            max_over_time(herald_stuck_messages{job="herald",reason=~"no_channel|paused|dead_letters"}[3m]))
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Messages in {{ or $labels.topic `other topics` }}{{ with $labels.channel }}/{{ . }}{{ end }} are waiting for an operator ({{ $labels.reason }})"
          description: "Create a channel, unpause the topic or channel, or redrive the dead letters."

  - name: herald-pipes
    interval: 30s
    rules:
      - alert: HeraldPipeFailing
        expr: |-
          up{job="herald-pipe"} == 0
          or increase(herald_pipe_retries_total[3m]) > 0
          or herald_pipe_lag_seconds > 300
          or increase(herald_pipe_rejected_total[15m]) > 0
          or (herald_pipe_rejected_total > 0 unless herald_pipe_rejected_total offset 15m)
        for: 8m
        labels: { severity: warning }
        annotations:
          summary: "The pipe {{ $labels.instance }} is down, lags, or cannot store some messages"
          description: "Check its log, its output and its rejected messages."

  - name: herald-backups
    interval: 30s
    rules:
      - alert: HeraldBackupDamaged
        expr: herald_backup_follower_damaged_logs > 0
        labels: { severity: critical }
        annotations:
          summary: "The newest backup point of {{ $labels.instance }} lacks records that the node could not read"
          description: "The log of herald backup names the damage. Run herald verify, and restore from an earlier point before it expires."

      - alert: HeraldStandbyStale
        expr: |-
          up{job="herald-standby"} == 0
          or time() - herald_standby_last_point_timestamp_seconds > 300
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "The standby {{ $labels.instance }} is down, or more than five minutes behind"
          description: "Check the logs of herald restore --follow and of herald backup."
