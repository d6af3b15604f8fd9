# The cases of AlertRulesTest. Each must raise exactly its alerts. The failures are the rows of
# docs/reference/alerts.md, which gives the alert and its deadline.
#
# A series is "NODES METRIC{LABELS}". Nodes a, b and c are one cluster, x is a node with the same
# name as a in another cluster, p is a pipe, f a backup's follower and s a standby. Its values are
# by minute since the failure began.
# A value is "gone", or a sum of constants, rates ("5/s") and sawtooth rates ("5/s%70", in seconds).
# While a node's "up" is not 1, its other series are gone. The failure begins at Unix time 900.
healthy:
  abcx up: 1
  abcx process_start_time_seconds: -86400
  abcx herald_healthy: 1
  abcx herald_topics_loading: 0
  abcx herald_clock_seconds: 1/s
  abcx herald_disk_free_bytes: 69e9
  abcx herald_disk_min_free_bytes: 1073741824
  abcx herald_cluster_unreachable_members: 0
  abcx herald_raft_group_failures_tolerated{group="1"}: 1
  abcx herald_raft_term{group="1"}: 7
  x herald_disk_reclaimable_bytes{group="1"}: 900e9

cases:
  - failures:
      - "Embedded store: Process crash"
      - "Embedded store: Power loss"
      - "Replicated store: One node crashes"
    series:
      a up: {0: 0, 3: 1}
      a herald_recent_incident{kind="crash"}: {before: 0, 3: 1}

  - failures:
      - "Other failures: A node keeps crashing, every two minutes"
    series:
      a process_start_time_seconds: {0: 900, 2: 1020, 4: 1140}

  - failures:
      - "Embedded store: Permanent node or disk loss"
      - "Replicated store: One node stops responding"
      - "Replicated store: Permanent loss of one node or disk"
      - "Cassandra: A Herald node crashes or is lost"
    also: [HeraldMemberUnreachable]
    minutes: 6
    series:
      a up: {0: 0}
      bc herald_cluster_unreachable_members: {0: 1}

  - failures:
      - "Cassandra: All Herald nodes are down"
    series:
      abc up: {0: 0}

  - failures:
      - "Other failures: A node restarts every ten minutes, and never gets in sync"
    minutes: 45
    series:
      a process_start_time_seconds: {0: 900, 10: 1500, 20: 2100, 30: 2700, 40: 3300}
      abc herald_raft_group_failures_tolerated{group="1"}: {0: 0}

  - failures:
      - "Other failures: All targets of one cluster disappear from service discovery"
    series:
      abc up: {0: gone}

  - failures:
      - "Other failures: Prometheus has no Herald target"
    minutes: 6
    series:
      abcx up: {0: gone}

  - failures:
      - "Embedded store: Disk corruption"
      - "Embedded store: A segment is missing"
      - "Replicated store: Disk corruption on one node"
    series:
      a herald_recent_incident{kind="disk_damage"}: {before: 0, 0: 1}

  - failures:
      - "The archive: An object is lost or corrupted, or `--archive` changes, before the eviction"
      - "The archive: An object is lost or corrupted after the eviction"
    series:
      a herald_recent_incident{kind="archive_damage"}: {before: 0, 0: 1}

  - failures:
      - "Dropped messages: A restore or `herald cluster recover` loses the newest messages"
    series:
      a herald_recent_incident{kind="restore"}: {before: 0, 0: 1}

  - failures:
      - "Embedded store: Full disk"
      - "Replicated store: Full disk on one node"
    also: [HeraldCannotWrite, HeraldDiskFilling]
    minutes: 6
    series:
      a herald_disk_free_bytes: {0: 60e6}
      a herald_healthy: {0: 0}

  - failures:
      - "Embedded store: Network partition"
      - "Replicated store: Network partition"
      - "Replicated store: One cut link, blocked port, or link that keeps resetting connections"
      - "Cassandra: Network partition between Herald nodes"
      - "Cassandra: One cut link between Herald nodes"
    series:
      ab herald_cluster_unreachable_members: {0: 1}
      x process_start_time_seconds: {1: 960}

  - failures:
      - "Replicated store: Failed writes on one node"
      - "Replicated store: Slow disk on one node"
    series:
      a herald_disk_slow: {before: 0, 0: 1}

  - failures:
      - "Replicated store: Two replicas are down, or all nodes lose power"
      - "Replicated store: Permanent loss of two replicas"
    also: [HeraldDown]
    minutes: 5
    series:
      bc up: {0: 0}
      a herald_raft_group_unavailable{group="1",topics="orders",survivors="a",silent="b,c"}: {0: 1}

  - failures:
      - "The archive: The archive is down, hangs or denies access"
    series:
      a herald_archive_failures_total{operation="upload"}: {before: 0, 0: 0.017/s}

  - failures:
      - "Cassandra: Cassandra is unavailable"
    also: [HeraldLeaseRenewalFailing]
    series:
      abc herald_healthy: {0: 0}
      abc herald_lease_renewal_failures_total: {before: 0, 0: 0.5/s}

  - failures:
      - "Other failures: A node loses its Cassandra lease"
    series:
      a herald_leases_lost_total: {before: 0, 0: 20}

  - failures:
      - "Other failures: A replica stays out of sync"
    series:
      abc herald_raft_group_failures_tolerated{group="1"}: {0: 0}

  - failures:
      - "Other failures: A replica makes no progress, as with a blocked Raft port"
    series:
      a herald_raft_replica_stalled_seconds{group="1"}: {before: 0, 0: 1/s}

  - failures:
      - "Other failures: A Raft group elects a leader every 30 seconds"
    series:
      abc herald_raft_elections_total{group="1"}: {before: 3, 0: 3 0.034/s}

  - failures:
      - "Other failures: Publishes take over a second"
    series:
      a herald_publish_duration_seconds_bucket{le="1.0"}: 0
      a herald_publish_duration_seconds_bucket{le="2.5"}: {before: 0, 0: 9/s}
      a herald_publish_duration_seconds_bucket{le="+Inf"}: {before: 0, 0: 9/s}

  - failures:
      - "Other failures: The heap is nearly full"
    series:
      a jvm_memory_pool_collection_used_bytes{pool="G1 Old Gen"}: {before: 50, 0: 85}
      a jvm_memory_pool_collection_max_bytes{pool="G1 Old Gen"}: 100

  - failures:
      - "Other failures: Deduplication keys are near their limit"
    series:
      a herald_memory_budget_bytes{budget="keys"}: {before: 50, 0: 75}
      a herald_memory_budget_max_bytes{budget="keys"}: 100

  - failures:
      - "Other failures: A clock is wrong by over 30 seconds"
    series:
      a herald_clock_seconds: {0: 4500 1/s}

  - failures:
      - "Other failures: A node's certificate or CA expires in 14 days"
    series:
      a herald_certificate_expiry_timestamp_seconds{file="ca.pem"}: 1210500

  - failures:
      - "Other failures: A pipe's certificate or CA has expired"
    series:
      p up: 1
      p herald_pipe_certificate_expiry_timestamp_seconds{file="cert.pem"}: {before: 9e6, 0: 800}

  - failures:
      - "Other failures: A continuous backup with the default interval stalls"
    series:
      a herald_backup_last_point_timestamp_seconds: {before: 1/s, 0: 900}
      a herald_backup_interval_seconds: 5

  - failures:
      - "Other failures: The last daily backup is 30 hours old"
    series:
      a herald_backup_last_point_timestamp_seconds: -107100

  - failures:
      - "Other failures: A continuous backup lacks records that the node could not read"
    series:
      f up: 1
      f herald_backup_follower_damaged_logs: {before: 0, 0: 1}

  - failures:
      - "Other failures: A standby is down"
    series:
      s up: {before: 1, 0: 0}

  - failures:
      - "Other failures: A standby applies no more points"
    series:
      s up: 1
      s herald_standby_last_point_timestamp_seconds: {before: 1/s, 0: 900}

  - failures:
      - "Other failures: A changed certificate, key or CA file is invalid"
    series:
      a herald_certificate_reload_failed: {before: 0, 0: 1}

  - failures:
      - "Other failures: A changed callers file is invalid"
    series:
      a herald_callers_reload_failed: {before: 0, 0: 1}

  - failures:
      - "Other failures: A changed callers file does not reach every node"
    series:
      abc herald_callers_differ: {before: 0, 0: 1}

  - failures:
      - "Disk space: A storm fills 2.4 GB in 4 minutes"
    minutes: 3
    series:
      a herald_disk_free_bytes: {before: 2.4e9, 0: 2.4e9 -9.5e6/s -37e6/s%7}

  - failures:
      - "Disk space: A storm fills 5 GB in 9 minutes"
    minutes: 8
    series:
      a herald_disk_free_bytes: {before: 5e9, 0: 5e9 -9.5e6/s -37e6/s%7}

  - failures:
      - "Disk space: The same, while another node cannot load its topics"
    series:
      a herald_disk_free_bytes: {before: 5e9, 0: 5e9 -9.5e6/s -37e6/s%7}
      b herald_topics_loading: {-10: 1}

  - failures:
      - "Disk space: A storm fills 69 GB in 2 hours"
    not-before: 50
    minutes: 100
    series:
      a herald_disk_free_bytes: {0: 69e9 -9.5e6/s -37e6/s%7}

  - failures:
      - "Disk space: A storm displaces 20 GB of finished messages in 35 minutes"
    minutes: 30
    series:
      a herald_disk_free_bytes: 2.1e9 -9.5e6/s%110
      a herald_disk_reclaimable_bytes: {before: 18e9 9.5e6/s%110, 0: 18e9 -9.5e6/s 9.5e6/s%110}

  - failures:
      - "Disk space: The same on a follower, while its leader fails over"
    minutes: 30
    series:
      c herald_disk_free_bytes: 2e9
      a herald_disk_reclaimable_bytes{group="1"}: {before: 18e9, 0: 18e9 -9.5e6/s, 12: gone}
      b herald_disk_reclaimable_bytes{group="1"}: {12.5: 0, 13.5: 10.3e9 -9.5e6/s}

  - failures:
      - "Disk space: A storm fills 410 GB in 12 hours"
    series:
      a herald_disk_free_bytes: {before: 410e9, 0: 410e9 -9.5e6/s -37e6/s%7}

  - failures:
      - "Disk space: A slow backlog fills 10 GB in 20 hours"
    minutes: 145
    series:
      a herald_disk_free_bytes: {before: 10e9, 0: 10e9 -139e3/s -500e3/s%110}

  - failures:
      - "Dropped messages: A channel skips corrupt messages, or `skip-lost` does"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="lost"}: {0: 1}

  - failures:
      - "Dropped messages: A message is dead-lettered"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="dead_lettered"}: {0: 1}

  - failures:
      - "Dropped messages: A message or a dead letter outlives its `ttl`"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="expired"}: {0: 1}

  - failures:
      - "Dropped messages: A full topic or overflow has `drop-oldest`"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="topic_full"}: {0: 1}

  - failures:
      - "Dropped messages: A channel finds that an ephemeral topic has evicted messages"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="ephemeral"}: {0: 1}

  - failures:
      - "Dropped messages: A client gives up on a message of an ephemeral topic or channel"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="gave_up"}: {0: 1}

  - failures:
      - "Dropped messages: Consumers sample, or filter with `unwanted=finish`"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="filtered"}: {0: 1}

  - failures:
      - "Dropped messages: A channel has `skip=true`"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="skipped"}: {0: 1}

  - failures:
      - "Dropped messages: A deferred message is canceled"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="canceled"}: {0: 1}

  - failures:
      - "Dropped messages: An empty, delete, seek or `expire-unused` removes a backlog"
    series:
      a herald_recently_discarded_messages{topic="orders",channel="billing",reason="removed"}: {0: 1}

  - failures:
      - "Dropped messages: A pipe rejects a message permanently"
    series:
      p up: {0: 1}
      p herald_pipe_rejected_total: {0: 1}

  - failures:
      - "Unconsumed messages: A channel has no consumer, even if its topic is idle"
      - "Unconsumed messages: Consumers are slow, hang, stay at RDY 0 or match no message"
      - "Unconsumed messages: A rate limit or the overflow delays messages"
      - "Unconsumed messages: Messages cannot be read, or their dead letters cannot be stored"
    series:
      a herald_stuck_messages{topic="orders",channel="billing",reason="lag"}: {5: 9}

  - failures:
      - "Unconsumed messages: A lagging channel keeps failing over"
    minutes: 16
    series:
      a herald_stuck_messages{topic="orders",channel="billing",reason="lag"}: {5: 9, 6: gone, 14: 9}
      b herald_stuck_messages{topic="orders",channel="billing",reason="lag"}: {8: 9, 9: gone}
      c herald_stuck_messages{topic="orders",channel="billing",reason="lag"}: {11: 9, 12: gone}

  - failures:
      - "Unconsumed messages: Without `max-attempts`, a message is deferred after its eleventh attempt"
    series:
      a herald_stuck_messages{topic="orders",channel="billing",reason="retrying"}: {0: 9}

  - failures:
      - "Unconsumed messages: An ordered channel stops reading ahead"
    series:
      a herald_stuck_messages{topic="orders",channel="billing",reason="order_limit"}: {0: 9}

  - failures:
      - "Unconsumed messages: A key is blocked"
    series:
      a herald_stuck_messages{topic="orders",channel="billing",reason="blocked_keys"}: {0: 9}

  - failures:
      - "Unconsumed messages: A topic has no channel"
    series:
      a herald_stuck_messages{topic="orders",reason="no_channel"}: {0: 9}

  - failures:
      - "Unconsumed messages: A topic or channel stays paused"
    series:
      a herald_stuck_messages{topic="orders",channel="billing",reason="paused"}: {0: 9, 20: gone}
      b herald_stuck_messages{topic="orders",channel="billing",reason="paused"}: {22: 9}

  - failures:
      - "Unconsumed messages: Dead letters are not redriven"
    series:
      a herald_stuck_messages{topic="orders",channel="redrive",reason="dead_letters"}: {0: 9}

  - failures:
      - "Unconsumed messages: Topics do not finish loading"
    series:
      a herald_topics_loading: {0: 1}

  - failures:
      - "Unconsumed messages: The files of a topic or channel cannot be opened"
      - "Embedded store: Files cannot be read or opened"
    series:
      a herald_store_errors_total: {before: 0, 0: 0.1/s}

  - failures:
      - "Unconsumed messages: A memory budget stays exhausted"
    series:
      a herald_memory_budget_bytes{budget="channels"}: {before: 5, 0: 100}
      a herald_memory_budget_max_bytes{budget="channels"}: 100

  - failures:
      - "Unconsumed messages: A pipe is down"
    series:
      p up: {before: 1, 0: 0}

  - failures:
      - "Unconsumed messages: A pipe's output fails"
    series:
      p up: 1
      p herald_pipe_retries_total: {before: 0, 0: 0.1/s}

  - failures:
      - "Unconsumed messages: A pipe falls five minutes behind"
    series:
      p up: 1
      p herald_pipe_lag_seconds: {before: 0, 0: 301}

  - failures:
      - "Rejected requests: Publishes keep failing, because a topic or disk is full or memory is short"
    series:
      a herald_rejected_requests_total{port="http",reason="unavailable",topic="logs"}: {0: 1 0.02/s}

  - failures:
      - "Rejected requests: Publishes keep timing out"
    series:
      a herald_rejected_requests_total{port="http",reason="outcome_unknown",topic="logs"}: {0: 1 1/s}

  - failures:
      - "Rejected requests: One request is too large, invalid or unauthorized"
    series:
      a herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: {0: 1}

  - failures:
      - "Rejected requests: The same, just after a restart"
    series:
      a process_start_time_seconds: {0: 890}
      a herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: 1

  - failures:
      - "Rejected requests: A publish limit rejects a request"
    series:
      a herald_rejected_requests_total{port="http",reason="rate_limited",topic="logs"}: {before: 7, 0: 8}

  - failures:
      - "Rejected requests: TLS handshakes fail, as with an expired certificate"
    series:
      a herald_rejected_requests_total{port="tcp",reason="tls_handshake"}: {before: 0, 0: 1}

  - failures:
      - "Rejected requests: A connection limit is reached"
    series:
      a herald_rejected_requests_total{port="http",reason="connection_limit"}: {before: 0, 0: 1}

  - harmless: a rolling restart with static targets
    minutes: 30
    series:
      a up: {1: 0, 3: 1}
      a process_start_time_seconds: {3: 1060}
      a herald_healthy: {3: 0, 4: 1}
      a herald_topics_loading: {3: 1, 4: 0}
      a herald_raft_elections_total{group="1"}: {before: 40, 0.5: 41, 3: 1, 4: 2}
      a herald_rejected_requests_total{port="http",reason="unavailable",topic="logs"}: {0: 1 9/s, 3: 1 9/s, 4: 541}
      a herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: {before: 5, 3: gone}
      b up: {5: 0, 7: 1}
      b process_start_time_seconds: {7: 1300}
      b herald_healthy: {7: 0, 8: 1}
      b herald_topics_loading: {7: 1, 8: 0}
      b herald_raft_elections_total{group="1"}: {before: 40, 4.5: 41, 7: 1, 8: 2}
      b herald_rejected_requests_total{port="http",reason="unavailable",topic="logs"}: {4: 1 9/s, 7: 1 9/s, 8: 541}
      b herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: {before: 5, 7: gone}
      c up: {9: 0, 11: 1}
      c process_start_time_seconds: {11: 1540}
      c herald_healthy: {11: 0, 12: 1}
      c herald_topics_loading: {11: 1, 12: 0}
      c herald_raft_elections_total{group="1"}: {before: 40, 8.5: 41, 11: 1, 12: 2}
      c herald_rejected_requests_total{port="http",reason="unavailable",topic="logs"}: {8: 1 9/s, 11: 1 9/s, 12: 541}
      c herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: {before: 5, 11: gone}
      abc herald_raft_group_failures_tolerated{group="1"}: {1: 0, 13: 1}
      abc herald_cluster_unreachable_members: {1: 1, 11: 0}
      abc herald_disk_free_bytes: 2e9
      a herald_disk_reclaimable_bytes{group="1"}: {before: 60e9, 1: gone, 5.5: 0, 6.5: 60e9}
      b herald_disk_reclaimable_bytes{group="1"}: {1.5: 0, 2.5: 60e9, 5: gone}
      b herald_stuck_messages{topic="orders",channel="billing",reason="lag"}: {2: 9, 3: gone}

  - harmless: a rolling restart with pods that leave service discovery
    minutes: 30
    series:
      a up: {1: gone, 3: 1}
      a process_start_time_seconds: {3: 1060}
      a herald_healthy: {3: 0, 4: 1}
      a herald_topics_loading: {3: 1, 4: 0}
      a herald_raft_elections_total{group="1"}: {before: 40, 0.5: 41, 3: 1, 4: 2}
      a herald_rejected_requests_total{port="http",reason="unavailable",topic="logs"}: {0: 1 9/s, 3: 1 9/s, 4: 541}
      a herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: {before: 5, 3: gone}
      b up: {5: gone, 7: 1}
      b process_start_time_seconds: {7: 1300}
      b herald_healthy: {7: 0, 8: 1}
      b herald_topics_loading: {7: 1, 8: 0}
      b herald_raft_elections_total{group="1"}: {before: 40, 4.5: 41, 7: 1, 8: 2}
      b herald_rejected_requests_total{port="http",reason="unavailable",topic="logs"}: {4: 1 9/s, 7: 1 9/s, 8: 541}
      b herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: {before: 5, 7: gone}
      c up: {9: gone, 11: 1}
      c process_start_time_seconds: {11: 1540}
      c herald_healthy: {11: 0, 12: 1}
      c herald_topics_loading: {11: 1, 12: 0}
      c herald_raft_elections_total{group="1"}: {before: 40, 8.5: 41, 11: 1, 12: 2}
      c herald_rejected_requests_total{port="http",reason="unavailable",topic="logs"}: {8: 1 9/s, 11: 1 9/s, 12: 541}
      c herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: {before: 5, 11: gone}
      abc herald_raft_group_failures_tolerated{group="1"}: {1: 0, 13: 1}
      abc herald_cluster_unreachable_members: {1: 1, 11: 0}
      abc herald_disk_free_bytes: 2e9
      a herald_disk_reclaimable_bytes{group="1"}: {before: 60e9, 1: gone, 5.5: 0, 6.5: 60e9}
      b herald_disk_reclaimable_bytes{group="1"}: {1.5: 0, 2.5: 60e9, 5: gone}
      b herald_stuck_messages{topic="orders",channel="billing",reason="lag"}: {2: 9, 3: gone}

  - harmless: a storm on a disk that is full of finished or archived messages
    minutes: 30
    series:
      abc herald_disk_free_bytes: 2.1e9 -9.5e6/s%110
      a herald_disk_reclaimable_bytes{group="1"}: 60e9 9.5e6/s%110

  - harmless: finished messages fill the disk up to its reserve
    minutes: 25
    series:
      a herald_disk_free_bytes: {before: 12e9, 0: 12e9 -9.5e6/s, 19: 1.17e9}
      a herald_disk_reclaimable_bytes: {before: 0, 0: 9.5e6/s, 19: 10.83e9}

  - harmless: the sawtooth of compression and retention
    minutes: 90
    series:
      a herald_disk_free_bytes: 5e9 -9.5e6/s%61 -37e6/s%7

  - harmless: two failovers in a row, on disks that are full of finished messages
    minutes: 12
    series:
      abc herald_disk_free_bytes: 2e9
      abc herald_raft_term{group="1"}: {0: 8}
      abc herald_raft_term{group="2"}: {before: 7, 1: 8}
      a herald_disk_reclaimable_bytes{group="1"}: {before: 10e9, 0: gone}
      a herald_disk_reclaimable_bytes{group="2"}: {before: 50e9, 1: gone}
      b herald_disk_reclaimable_bytes{group="1"}: {1: 10e9}
      b herald_disk_reclaimable_bytes{group="2"}: {2: 50e9}

  - harmless: a storm that is consumed, while finished messages are measured once a minute
    minutes: 6
    series:
      a herald_disk_free_bytes: {before: 5e9, 0: 5e9 -9.5e6/s -37e6/s%7}
      a herald_disk_reclaimable_bytes: {before: 0, 0: 9.5e6/s -9.5e6/s%60}

  - harmless: a certificate that is renewed 15 days before it expires
    minutes: 15
    series:
      a herald_certificate_expiry_timestamp_seconds{file="cert.pem"}: {before: 1296900, 0: 9e6}

  - harmless: changed callers and certificates that take some minutes to copy
    minutes: 20
    series:
      abc herald_callers_differ: {before: 0, 0: 1, 10: 0}
      a herald_callers_reload_failed: {before: 0, 0: 1, 1: 0}
      a herald_certificate_reload_failed: {before: 0, 0: 1, 1: 0}

  - harmless: a continuous backup that restarts, and a daily one that is an hour late
    minutes: 15
    series:
      a herald_backup_last_point_timestamp_seconds: {before: 1/s, 0: 900, 2: 900 1/s}
      a herald_backup_interval_seconds: 5
      x herald_backup_last_point_timestamp_seconds: -89100
      s up: 1
      s herald_standby_last_point_timestamp_seconds: {before: 1/s, 0: 900, 2: 900 1/s}

  - harmless: one large file
    minutes: 90
    series:
      a herald_disk_free_bytes: {0: 9e9}

  - harmless: a failed scrape, long after a rejection
    minutes: 15
    series:
      a up: {0: 0, 1: 1}
      a herald_rejected_requests_total{port="http",reason="too_large",topic="logs"}: 5

  - harmless: a short pause, a full cache and late FINs
    minutes: 35
    series:
      a herald_stuck_messages{topic="orders",channel="billing",reason="paused"}: {0: 9, 20: gone}
      a herald_memory_budget_bytes{budget="cache"}: 100
      a herald_memory_budget_max_bytes{budget="cache"}: 100
      a herald_rejected_requests_total{port="http",reason="not_in_flight",topic="logs"}: 1/s
