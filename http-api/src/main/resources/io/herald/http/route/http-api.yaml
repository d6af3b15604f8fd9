# The introduction and the schemas of /openapi.json and docs/reference/http-api.md. The operations
# are declared in io.herald.http.operation, where Parameter explains the notation of a field. Tests
# compare the schemas with real responses. After a change, run make reference.

description: |
  Each HTTP port serves its own description at `/openapi.json`, because some paths exist on both ports with different meanings. The console port is not described: it serves nsqadmin's API, and endpoints that are private to the console's pages.

  **Errors.** Herald's own endpoints return `{"code":…,"message":…}`, and their headers start with `Herald-`. Endpoints that come from NSQ or Youzan's NSQ keep the form `{"message":CODE}`, and `/v1/logs` has the errors of OTLP. Any endpoint may return 400 for an invalid request, 401 or 403 if the caller lacks access, 503 if nothing was changed and the request can be retried, or 504 if the outcome is unknown.

  **Access.** Without `--auth`, other machines need the node's admin token as a bearer token for the role `read`, and for the role `admin` except in NSQ's own API.

  **Compressed requests.** Every endpoint that takes a body accepts `Content-Encoding: gzip`, `deflate` or `zstd`. Size limits apply to the decompressed body. A truncated or corrupt body gets 400 `BAD_ENCODING`, and any other encoding gets 415 `UNSUPPORTED_ENCODING` with an `Accept-Encoding` header.

  **Unknown parameters.** Herald's own endpoints reject them with 400. NSQ's endpoints ignore them, as nsqd does, unless they resemble one of that endpoint's own parameters, such as `onec` or `delay` in a publish. Requests to publish or consume also reject unknown `Herald-` headers.

  **All nodes.** Some operations accept `cluster=true`. The node then forwards the request to every node that is concerned, or only to `node=HOST:PORT`, and returns `{"answers":{NODE:RESPONSE},"problems":[NodeError]}`. The status is 207 if there are problems, and errors always have Herald's form. Because the response type differs, these variants are described separately, at `/openapi.json?scope=cluster`.

  **Compatibility.** Responses may gain fields, and errors may gain codes. Timestamps in nanoseconds exceed the precision of a JavaScript number; use `published_at` there.

# A schema is a type with a description, or has a description and either fields (optionally after those of
# the schemas that it extends) or JSON Schema keywords.
schemas:
  TopicName: &name
    description: 1 to 64 letters, digits, `.`, `_` or `-`, including an optional `#ephemeral` suffix.
    type: string
    pattern: ^[.a-zA-Z0-9_-]+(#ephemeral)?$
    maxLength: 64
  ChannelName: *name
  MessageId:
    description: 16 lowercase hex digits.
    type: string
    pattern: ^[0-9a-f]{16}$
  Key: string 1 to 255 bytes of UTF-8 without control characters.
  Duration: string A duration such as `500ms`, `20s` or `1h30m`.
  Position: string `beginning`, `end`, `offset:N`, `id:ID` or a time. A time is `10m` or `2d` (ago), `14:30`, `yesterday`, RFC 3339, or Unix time in seconds, milliseconds, microseconds or nanoseconds.
  HeaderParameters:
    description: Query parameters whose names start with `header.`.
    type: object
    propertyNames: {pattern: ^header\.}
    additionalProperties: {type: string}
  SettingValue: string|number|boolean|null A value as on the command line; null resets the setting.

  Error:
    description: An error of one of Herald's own endpoints.
    fields:
      code: string A stable code, such as `TOPIC_NOT_FOUND`.
      message: string An explanation for people, which may change.
      https_port?: integer With `TLS_REQUIRED`, the port that accepts HTTPS.
      before_retained?: enum(time,offset) Present if a position of this kind precedes the retained messages.
      history?: RetainedRange[] With `MESSAGE_NOT_FOUND` from `/message/trace`, what the topic still has.
      ready?: boolean With `NOT_READY`, false.
      alive?: boolean With `NOT_ALIVE`, false.
      problems?: string{} With `NOT_READY` and `NOT_ALIVE`, the failed checks.
  NsqError:
    description: An error of an endpoint that comes from NSQ.
    fields:
      message: string A code, which may be followed by an explanation, or only an explanation if NSQ has no code for the error.
      code?: string Present only for errors that are detected outside the endpoint, such as `FOREIGN_ORIGIN`.
      https_port?: integer With `TLS_REQUIRED`, the port that accepts HTTPS.
      before_retained?: enum(time,offset) Present if a position of this kind precedes the retained messages.
  OtlpStatus:
    description: An error of `/v1/logs`, as a `google.rpc.Status`.
    fields:
      message: string A code, a colon and an explanation.
  NodeError:
    description: The error of one node, with `cluster=true`.
    fields:
      node: string The node's HTTP address.
      code: string A stable code, such as `NODE_UNAVAILABLE`, or `INCOMPLETE` if the node has responded but knows that topics may be missing.
      message: string An explanation for people.

  Readiness:
    fields:
      ready: boolean
      problems: string{} The failed checks.
  Liveness:
    fields:
      alive: boolean
      problems: string{} The failed checks.

  OfChannel:
    fields: {topic: TopicName, channel: ChannelName}
  OfPartition:
    fields:
      partition: integer The partition's index.
  Message:
    fields:
      id: MessageId
      published_at: time
      timestamp: int64 The publish time in nanoseconds since 1970.
      key?: string The partition key.
      headers?: string{}
      body: string
      body_encoding: enum(utf-8,base64) Binary bodies are base64-encoded.
  ReceivedMessage:
    extends: [Message]
    fields:
      receipt: string Identifies this delivery when you finish, requeue or touch the message.
      attempts: integer Its failures plus one, and at least 2 for a redelivery.
      timeout_at?: time When it is redelivered unless you finish, requeue or touch it.
  ReceivedMessages:
    extends: [OfChannel]
    fields:
      messages: ReceivedMessage[] Empty if none arrived in time.
  Settlement:
    extends: [OfChannel]
    fields:
      done: integer The number of messages that were affected.
      not_in_flight: MessageId[] Messages that were already finished or had timed out.
      timeout_at?: time After a touch, the earliest of the new timeouts.
      at_max_timeout?: boolean Present if a message has reached its `max-msg-timeout`, so that no touch can extend it further.

  StoredMessage:
    extends: [Message, OfPartition]
    fields:
      offset: int64
      restored_at?: time When it was restored from a backup. Searches and seeks then use this time.
      published_by: string The publisher's address, or `unknown`.
      publisher_client_id?: string The publisher's client ID, or the service name of an OTLP record.
      publisher_identity?: string The name under which the publisher authenticated.
      only_for?: ChannelName The only channel that receives the message.
      scheduled_for?: time When a deferred publish is due.
      size: integer The size of the whole body in bytes.
      body_truncated: boolean Whether `body` is only a prefix.
      match?: Excerpt The first match of `contains`, or else of `field`, even if it is beyond `body`.
  Excerpt:
    fields:
      before: string About 40 bytes; starts with an ellipsis if the body starts earlier.
      text: string The match as it is written in the body.
      after: string About 200 bytes; ends with an ellipsis if the body continues.
  MessageState:
    fields:
      state: enum(before_start,held,unread,waiting,waiting_for_key,withheld,blocked,fetching,in_flight,deferred,other_channel,dead_lettering,finished,dead_lettered,expired,gave_up,canceled,redriven,filtered,emptied,skipped,dropped,lost,ended) Only `finished` means that a consumer finished it; `ended` means that the outcome is unknown.
      attempts?: integer The number of deliveries.
      deferred_until?: time
      client_id?: string The client that has the message in flight.
      hostname?: string That client's hostname.
      remote_address?: string That client's address.
      since?: time When it was delivered to that client.
      deadline?: time When it times out.
      finished_at?: string A time, or `unknown` if the message was not traced.
      finished_by?: string A client, or `unknown` if the message was not traced.
  PeekedMessage:
    extends: [StoredMessage, MessageState]
    fields:
      reason?: string Why a dead letter last failed.
      reason_shape?: string The reason with `<*>` in place of its variable parts.
      dead_lettered_at?: time
      dead_letter_id?: MessageId Its ID in the dead-letter topic.
  PeekedMessages:
    fields:
      channel: ChannelName
      total: int64 The number of messages in this state, regardless of the filters.
      messages: PeekedMessage[]
      lost: MessageId[] Messages in this state that cannot be found in the log.
      unreadable?: MessageId[] Messages in this state that the archive cannot return at the moment, or whose segment is missing.
      truncated: boolean Whether a size limit shortened the page.
      next: string The `skip` value for the next page.
      more: boolean Whether more messages may follow, even if this page is empty.
  TracedMessage:
    extends: [StoredMessage]
    fields:
      topic: TopicName
      dead_letter?: TracedDeadLetter Present if the message itself is a dead letter.
      channels: MessageInChannel[]
  MessageInChannel:
    extends: [MessageState]
    fields:
      channel: ChannelName
      ended_at?: time When it was canceled, redriven, dead-lettered, or discarded by a client.
      reason?: string Why it is blocked or dead-lettered.
      note?: string What the state means, if the message was not processed or that is unknown.
      dead_letter?: TracedDeadLetter
      timeline?: TimelineEvent[] Present if the message is traced.
  TracedDeadLetter:
    fields:
      topic: TopicName The dead-letter topic.
      id: MessageId Its ID in that topic.
      original_topic: TopicName
      original_channel: ChannelName
      original_id: MessageId
      attempts: integer
      reason: string Why the message last failed.
      at: time
      state?: string Its state in the channel `redrive`, such as `unread` or `redriven`.
      redriven_as?: MessageId The ID of its copy in the original topic, if it was found.
  ConnectionList:
    fields:
      total: integer The number of matching connections, regardless of the limit.
      connections: Connection[] The busiest first.
  Connection:
    fields:
      id: string 16 hex digits; unique across the cluster.
      protocol: enum(tcp,http)
      client_id: string The ID from IDENTIFY, or else the IP address.
      hostname?: string
      user_agent?: string
      identity?: string The name under which the client has authenticated.
      remote_address: string
      connected_at: time
      tls: boolean
      tls_version?: string
      tls_cipher_suite?: string
      publishes_to: TopicName[] Up to 10 topics that it has published to.
      has_more_topics: boolean Whether it uses topics that are not shown.
      topic?: TopicName The topic that it consumes.
      channel?: ChannelName The channel that it consumes.
      traffic?: ConnectionTraffic Absent if it includes topics that the caller may not read.
  ConnectionTraffic:
    fields:
      published: int64 Messages that the client has sent, whether or not they were stored.
      delivered: int64 Messages that were sent to the client.
      published_per_second: number The average of the last 10 to 20 seconds.
      delivered_per_second: number The average of the last 10 to 20 seconds.
  TimelineEvent:
    fields:
      at: time
      event: string A word such as `delivered`.
      attempts: integer
      client_id?: string
      remote_address?: string
  RetainedRange:
    extends: [OfPartition]
    fields:
      first_offset: int64
      end_offset: int64 The offset after the newest message.
      first_published_at?: time
      last_published_at?: time
  SearchResult:
    fields:
      topic: TopicName
      complete: boolean Whether the whole range was searched.
      messages: StoredMessage[] In the requested order.
      next_to?: time With `order=newest`, the `to` value for the next page; absent on the last one.
      looked_at: SearchedRange[]
  SearchedRange:
    extends: [OfPartition]
    fields:
      from_offset: int64
      next_offset: int64 Where to continue with `order=oldest`.
      from_time: time|null
      to_time: time|null
      messages: int64 The number of messages that were searched.
      bytes: int64 Their size.
      complete: boolean

  TopicDeclaration:
    fields:
      partitions?: 1..1024 The minimum number of partitions.
      ordered?: boolean=false Whether messages with the same key are delivered in order.
      channels?: ChannelDeclaration{}|ChannelName[] Channels with their settings, or only their names.
      schedules?: ScheduleDeclaration{} Schedules by name.
      TOPIC_SETTINGS: SettingValue
  ScheduleDeclaration:
    fields:
      cron: string Minute, hour, day, month and weekday, such as `30 2 * * *`.
      zone?: string=UTC The time zone of `cron`, such as `Europe/Berlin`.
      body: string The body of each message, up to 16 KiB.
  Schedule:
    extends: [ScheduleDeclaration]
    fields:
      name: string
      next_at?: time Its next occurrence; in the past while that cannot be stored.
      last_at?: time Its latest stored occurrence.
  ScheduleList:
    fields:
      topic: TopicName
      schedules: Schedule[] By name.
  ScheduleResult:
    fields:
      topic: TopicName
      name: string
      id?: MessageId The message that a run has published.
  ChannelDeclaration:
    fields: {CHANNEL_SETTINGS: SettingValue}
  AppliedTopic:
    fields:
      topic: TopicName
      changes: string[] Empty if the topic already matched.
      warnings?: string[] The limits of the declared ordering, as sentences.
      discards?: &discards string In a dry run, what the change would discard at once, and whether that can be undone.
  ExpandedTopic:
    fields:
      partitions: integer The total number of partitions.
      key_partitions: integer The number of partitions that receive messages with a key.
      warnings: string[] What the expansion means for ordering, as sentences.
  Settings:
    fields:
      topic: TopicName
      channel?: ChannelName
      settings: Setting[]
      warnings?: string[] After a change to a channel's ordering, its limits, as sentences.
      discards?: *discards
  Setting:
    fields:
      name: string
      value: string|null Null if it is not set.
      effective: string The value that applies, for display.
      source: enum(channel,topic,node,default) Where the effective value comes from.
      description: string
  TopicPublishers:
    fields:
      topic: TopicName
      <<: &limitCounts
        delayed_count: int64 Messages that were delayed because they exceeded the publish limit, since the node started.
        rejected_count: int64 Messages that were rejected because of it, including with status 429.
        overflowed_count: int64 Messages that were sent to the overflow because of it.
      publishers: PublisherRate[] At most 32, with the highest message rate first.
  PublisherRate:
    fields:
      publisher: string Its client ID or, if it has none, its IP address.
      address: string The address of its latest connection.
      messages_per_second: number The rate over the last 10 to 20 seconds, including rejected messages.
      bytes_per_second: number The same for the size of the bodies.
      limited: boolean Whether it has exceeded the publish limit in that time.
  TopicDescription:
    fields:
      topic: TopicName
      paused: boolean
      ordered: boolean Whether the topic is ordered. Channels may be ordered even if it is not.
      order_per_node: boolean Whether there are independent nodes, so that order applies only among the messages published to one node.
      key_partitions: integer The number of partitions that receive messages with a key.
      settings: RetentionSettings
      <<: &contents
        messages: int64 The number of retained messages.
        bytes: int64 Their uncompressed size, which `limit-bytes` and `retention-bytes` apply to.
        disk_bytes: int64 The space that they take on the leader's disk; 0 with Cassandra.
        archived_bytes: int64 The space that they take in the archive.
        held: int64 Messages that wait because the topic is paused or has no channel.
        channels: ChannelLag[]
      partitions: PartitionDescription[]
  RetentionSettings:
    description: The effective settings. A size or time to live of 0 means no limit.
    fields:
      retention_age_ms: int64
      retention_bytes: int64
      limit_bytes: int64
      when_full: string
      ttl_ms: int64
  PartitionDescription:
    extends: [OfPartition]
    fields:
      priority: string Either `normal`, or `low` for the overflow.
      first_offset: int64 The offset of the oldest retained message.
      next_offset: int64 The offset that the next message gets.
      segments: integer
      oldest_message_at: time|null
      <<: *contents
  ChannelLag:
    fields:
      channel: ChannelName
      paused: boolean
      order_by: string The effective `order-by` setting; empty if the channel is not ordered.
      depth: int64 Messages that are ready for delivery.
      in_flight: int64
      deferred: int64
      dropped: int64 Unfinished messages that were dropped because the topic was full.
      lag_messages: int64 Unfinished messages in any state.
      lag_bytes: int64 Their estimated size.
      oldest_unfinished_age_ms: int64|null
  CreatedChannel:
    extends: [OfChannel]
    fields:
      partitions: StartPosition[]
      <<: &replayNotes
        warnings?: string[] Why the channel will not deliver all messages from its position on.
        undo?: string In a dry run that skips messages, whether and how that can be undone.
  StartPosition:
    extends: [OfPartition]
    fields:
      offset: int64 Where the channel starts.
      time: time|null When that message was published.
      first: int64 The oldest retained offset.
      first_time: time|null
      end: int64 The offset after the newest message.
      skipped: int64 Earlier messages that were waiting for the topic's first channel, and will not be delivered.
  SeekResult:
    extends: [OfChannel]
    fields:
      dry_run: boolean
      <<: &moved
        replayed: int64 Finished messages that will be redelivered. Those that expire instead do not count.
        skipped: int64 Unfinished messages that will not be delivered.
        dropped: int64 Messages in flight, whose FIN will be ignored.
      partitions: PartitionSeekResult[]
      <<: *replayNotes
  PartitionSeekResult:
    extends: [OfPartition]
    fields:
      was: int64 The previous offset.
      offset: int64 The new offset.
      end: int64 The offset after the newest message.
      <<: *moved
  LostMessages:
    fields:
      topic: TopicName
      dry_run: boolean
      <<: &lostMessages
        messages: int64 Messages that cannot be read, finished or not.
        discarded: int64 The unfinished ones, summed over the channels.
        remaining: int64 Further segments that appear to be lost. Repeat the request until this is 0.
      partitions: PartitionLostMessages[]
  PartitionLostMessages:
    extends: [OfPartition]
    fields:
      objects: integer Segments that have lost messages, on the disk or in the archive.
      incomplete: boolean The open segment is missing, and may have had more messages than are counted.
      <<: *lostMessages
      offsets: string[] Ranges, as `FIRST..LAST`.
      channels: ChannelLoss[]
  ChannelLoss:
    fields:
      channel: ChannelName
      discarded: int64 Lost messages that the channel had not finished.
  Cancellation:
    extends: [OfChannel]
    fields:
      id: MessageId The first message that was canceled.
      cancelled: boolean
      done: integer The number of canceled messages.
      not_deferred: MessageId[] Messages that were not deferred.
  ChannelKeys:
    extends: [OfChannel]
    fields:
      order_by: string The effective `order-by` setting; empty if the channel is not ordered.
      active_keys: int64 Keys that have an unfinished message.
      waiting_for_key: int64 Messages that wait for an earlier one with the same key.
      blocked_keys: int64 Keys that wait for `/channel/unblock`.
      processable: int64 Messages that are in flight or wait only for a consumer, on any channel, for autoscaling.
      limit_reached: boolean Whether a partition has stopped reading ahead, because too many messages wait for their keys.
      keys: ActiveKey[] First the keys that cause the limit, then blocked keys, then the longest queues.
  ActiveKey:
    description: A key, and the state of the message that its other messages wait for.
    extends: [OfPartition, MessageState]
    fields:
      key: string Empty if the channel is ordered by partition.
      waiting: int64 The key's later messages, as far as the channel has read.
      at_limit: boolean Whether this is the longest queue of a partition that has reached the limit.
      id: MessageId
      reason: string Why the message last failed; empty if unknown.
  UnblockResult:
    extends: [OfChannel]
    fields:
      action: enum(retry,skip)
      unblocked: int64 The number of keys.
  RedriveResult:
    extends: [OfChannel]
    fields:
      dead_letter_topic: TopicName
      dry_run: boolean
      redriven: int64
      left: int64 Dead letters that were read but not selected.
      more: boolean Whether the limit was reached.
  ReplayResult:
    extends: [OfChannel]
    fields:
      dry_run: boolean
      replayed: int64 The copies that were stored.
      duplicates: int64 The copies that an earlier request with the same `once` has stored.
      unfinished: int64 Messages that were left out because the channel has not finished them yet.
      expired: int64 Messages that were left out because they are older than the topic's `ttl`.
      copies: int64 Messages that were left out because an earlier replay or redrive has made them.
      canceled: int64 Deferred messages that were left out because they were canceled or replaced.
      more: boolean Whether more messages may follow, even if this page has none.
      next?: string The `skip` value for the next page.
      warnings?: string[] Why the channel may not deliver all messages, or not in order.
  DeadLetterReasons:
    extends: [OfChannel]
    fields:
      dead_letter_topic: TopicName
      total: int64
      reasons: ReasonCount[] Most frequent first.
      other: int64 Dead letters beyond the first 1,000 distinct reasons.
      complete: boolean False if the counts are only lower bounds.
  ReasonCount:
    fields:
      reason: string The reason or, if the reasons in the group differ, their shape. The `reason` filter accepts both.
      count: int64
      last_at: time

  Stats:
    fields:
      version: string The NSQ version that the node implements.
      health: string `OK`, or `NOK - REASON`, which includes any reason why the node rejects every publish.
      start_time: int64 In seconds since 1970.
      loading?: boolean Present while stored topics are missing after a start or an election.
      incomplete?: string Why topics or partitions may be missing, even from the statistics of all nodes together.
      topics: TopicStats[]|null Null if the requested topic is unknown.
      memory?: int64{} nsqd's memory statistics, as far as the JVM has them.
      producers: ClientStats[]|null Connections that have published.
      connections: ConnectionStats
      disk?: DiskStats
      unreadable?: UnreadableTopic[] Up to 100 topics that this node cannot read, or with a channel that it cannot read. Their numbers may be missing or too low.
      archive_error?: string Why requests to the archive are failing, if they are.
      certificate_warnings?: string[] The certificates and CAs that expire within 14 days, or have expired. Omitted for a caller who is limited to some topics.
      publish_limits?: PublishLimitStats[] The topics that have a publish limit, as far as this node's clients use them.
  UnreadableTopic:
    fields:
      topic_name: TopicName
      reason: string Has no details for a caller who is limited to some topics.
  PublishLimitStats:
    fields:
      topic_name: TopicName
      <<: *limitCounts
  ConnectionStats:
    fields:
      open: int64
      clients: int64 The connections that `/connections` lists. Unlike `open`, it omits those of consoles, probes and other nodes.
      rejected_total: int64
      rejected_per_address: int64
      failed_handshakes: int64
      first_command_timeouts: int64
  DiskStats:
    fields:
      free_bytes: int64
      min_free_bytes: int64
      early_deleted_bytes: int64 The uncompressed size of the finished messages that were deleted to free space.
      compression_input_bytes: int64 The size of the segment files that were compressed since the node started.
      compression_output_bytes: int64 Their size afterward.
      compression_pending_bytes: int64 The size of the sealed segments that are waiting to be compressed.
  TopicStats:
    fields:
      topic_name: TopicName
      node?: string The node that reported it, if that is not the responding node.
      channels: ChannelStats[]
      depth: int64 Messages that wait because the topic is paused or has no channel.
      backend_depth: int64
      message_count: int64
      message_bytes: int64
      paused: boolean
      e2e_processing_latency: Latency
      partitions: integer
      stored_bytes: int64 The uncompressed size of the retained messages.
      disk_bytes: int64 The space that they take on the leader's disk; 0 with Cassandra.
      archived_bytes: int64 The space that they take in the archive.
      total_partitions?: integer With a shared store, the partitions on all nodes, including the overflow.
      inherited_count?: int64 The part of `message_count` that was published before the partitions moved here.
      ordered?: boolean Present if the topic is ordered.
  ChannelStats:
    fields:
      channel_name: ChannelName
      depth: int64 Messages that are ready for delivery.
      backend_depth: int64
      in_flight_count: int64
      deferred_count: int64
      message_count: int64
      zone_local_msg_count?: int64
      region_local_msg_count?: int64
      global_msg_count?: int64
      requeue_count: int64
      timeout_count: int64
      gave_up_count: int64 Messages that a client may have abandoned at its own attempt limit. They become dead letters.
      gave_up_timestamp?: int64 When that last happened, in nanoseconds since 1970.
      client_count: integer
      clients: ClientStats[]|null Null with `include_clients=false`.
      paused: boolean
      e2e_processing_latency: Latency
      dropped_count: int64
      dead_lettered_count: int64
      expired_count: int64
      finish_count: int64
      oldest_timestamp: int64 When the oldest unfinished message was published, in nanoseconds since 1970; 0 if there is none.
      backlog_bytes: int64
      blocked_depth?: int64 Messages that wait behind blocked keys. They are not part of `depth`.
      overflow_depth?: int64 The part of `depth` that has low priority; present if the topic's overflow is on this node.
      expires_timestamp?: int64 When the channel will be deleted if it stays unused, in nanoseconds since 1970.
      finish_delay?: Latency The time from when a message is published or due until it is finished.
      order_by?: string The effective `order-by` setting. This field and the next four are present if the channel is ordered.
      active_key_count?: int64 Keys that have an unfinished message.
      waiting_for_key_count?: int64 The part of `depth` and `blocked_depth` that waits for an earlier message with the same key.
      blocked_key_count?: int64 Keys that wait for `/channel/unblock`.
      order_limit_count?: int64 Partitions that have stopped reading ahead, because too many messages wait for their keys.
      unkeyed_count?: int64 Messages that the channel does not order, because they have no key.
      backlog?: Backlog The input of `/diagnosis`; absent if the channel is idle.
      inherited_count?: int64 The part of `message_count` that was received before the partitions moved here. Subtract it to compute a rate.
      client_ids?: int64[] With a shared store, an ID for each consumer, in the order of `clients`. Each node that leads one of its partitions lists the consumer with the same ID.
  Backlog:
    fields:
      ready_count: int64 The sum of the consumers' ready counts on this node.
      polled: boolean Whether an HTTP consumer has asked for messages in the last 30 seconds.
      obstacles: string[] What keeps the waiting messages from being delivered at this moment.
      trend: BacklogTrend|null Null for up to 20 seconds after a partition has started or moved.
  BacklogTrend:
    fields:
      in_rate: number Messages received per second. All rates are averages over 20 seconds.
      out_rate: number Messages finished per second.
      requeue_rate: number Messages requeued per second.
      growth_rate: number The change in waiting and in-flight messages per second.
      growing: boolean Whether the backlog has grown at each of the last three samples, which are 10 seconds apart.
      was_empty: boolean Whether no message was waiting at one of those samples.
      timing_out: boolean Whether more than one message has timed out per hundred finished ones.
  Diagnoses:
    fields:
      diagnoses: Diagnosis[]
      complete: boolean False if channels or parts of them may be missing, because not all nodes have reported.
  Diagnosis:
    extends: [OfChannel]
    fields:
      cause: enum(partition_unavailable,topic_paused,paused,dead_letters,blocked_keys,no_consumer,unreadable,read_ahead_limit,not_ready,timeouts,requeues,rate_limit,low_memory,dead_letter_topic,busy_keys,filtered,in_flight_limit,slow_consumers,unknown,old_message,catching_up) Why the channel has a backlog.
      urgent: boolean Whether the backlog is unintended and not shrinking.
      summary: string The cause and the trend, in sentences.
      remedy: string What to do; empty if nothing is needed.
      nodes: string[] The nodes on which the cause applies.
      waiting: int64 Messages that wait for delivery.
      in_rate?: number Messages received per second, if known.
      out_rate?: number Messages finished per second, if known.
      seconds_left?: int64 The estimated time until a shrinking backlog is gone.
      complete: boolean False if a part of the channel may be on a node that has not reported it.
  ClientStats:
    fields:
      client_id: string
      hostname: string
      version: string
      remote_address: string
      state: integer
      ready_count: int64
      in_flight_count: int64
      message_count: int64
      finish_count: int64
      requeue_count: int64
      slow?: boolean Present if the consumer is much slower than another, or has not responded since a message timed out.
      connect_ts: int64 In seconds since 1970.
      sample_rate: integer
      deflate: boolean
      snappy: boolean
      user_agent: string
      authed?: boolean
      auth_identity?: string
      auth_identity_url?: string
      topology_zone: string
      topology_region: string
      pub_counts?: PublishCount[]
      tls: boolean
      tls_cipher_suite: string
      tls_version: string
      tls_negotiated_protocol: string
      tls_negotiated_protocol_is_mutual: boolean
  PublishCount:
    fields: {topic: TopicName, count: int64}
  Latency:
    fields:
      count: int64
      percentiles: Percentile[]|null
  Percentile:
    fields: {quantile: number, value: number In nanoseconds.}
  StatsHistory:
    fields:
      node: string
      interval_seconds: integer
      end: int64 The time of the newest value, in seconds since 1970.
      series: Series[]
  Series:
    description: Values over time, newest last.
    fields:
      topic: string Empty for the whole node.
      channel: string Empty for the whole topic.
      published: Sample[] Messages per second.
      finished: Sample[] Messages per second.
      unfinished: Sample[] Messages at the end of each interval.
  Sample: number|null Null if the value is unknown.
  ConsistencyReport:
    fields:
      consistent: boolean
      topics: TopicCounts[]
  TopicCounts:
    fields:
      topic: TopicName
      partitions: PartitionCounts[]
  PartitionCounts:
    extends: [OfPartition]
    fields:
      first_offset: int64
      end_offset: int64
      channels: ChannelCounts[]
      archive: ArchiveCheck
      missing?: Discrepancy Messages of segments that are neither archived nor in the store.
  ArchiveCheck:
    description: The partition's objects in the archive. All are listed, and as many as time allows are read.
    fields:
      objects: integer The number of archived segments.
      read: integer How many objects were downloaded and are intact. The next check continues from there.
      differences: Discrepancy[] Missing or corrupt objects.
      error: string Why the check is incomplete, such as an outage; normally empty.
  ChannelCounts:
    description: The messages since `from_offset`, by state.
    fields:
      channel: ChannelName
      from_offset: int64
      published: int64
      finished: int64
      dropped: int64
      ready: int64
      in_flight: int64
      deferred: int64
      dead_lettering: int64
      dead_lettered: int64
      expired: int64
      skipped: int64 Messages for other channels.
      held: int64
      cursor: enum(current,behind,none) Whether the stored cursor is up to date.
      differences: Discrepancy[] Normally empty.
  Discrepancy:
    fields:
      what: string
      messages: int64
      offsets: string[] Ranges, as `FIRST..LAST`.
  ReplicaReport:
    fields:
      complete: boolean Whether the comparison has ended.
      unreachable: string[] Nodes that could not be compared.
      differences: ReplicaDifference[] At most 1,000.
  ReplicaDifference:
    description: Data that is damaged or missing on one node.
    fields:
      node: string
      topic: string
      partition: integer
      log: string
      from_event: int64
      to_event: int64
      from_offset: int64 -1 if the log has no messages.
      to_offset: int64
      what: string
  AuditLog:
    fields:
      changes: AuditEntry[]
      others: AuditCopy[] The entries that other nodes have sent to this one.
  AuditCopy:
    fields:
      node: string The HTTP address of the node that has logged it.
      entry: AuditEntry
  AuditEntry:
    fields:
      at: time
      who: string The caller's name; empty if unknown.
      what: string The method and path.
      topic: string
      channel: string
      query: string The other parameters.
      value: string
      from: string The caller's address.
      result: integer The HTTP status.
  NodeInfo:
    extends: [NodeAddress]
    fields:
      start_time: int64 In seconds since 1970.
      max_heartbeat_interval: int64 In nanoseconds.
      max_output_buffer_size: int64
      max_output_buffer_timeout: int64 In nanoseconds.
      max_deflate_level: integer

  NodeAddress:
    fields:
      hostname: string
      broadcast_address: string
      tcp_port: integer
      http_port: integer
      version: string The NSQ version that the node implements.
      topology_zone: string
      topology_region: string
  Producer:
    description: A node, in NSQ's terms.
    extends: [NodeAddress]
    fields: {remote_address: string}
  Lookup:
    fields:
      channels: string[]
      producers: Producer[]
      partitions?: Producer{} With `metainfo=true`, the node to use for each partition number.
      meta?: LookupMeta With `metainfo=true`.
  LookupMeta:
    fields:
      partition_num: integer The number of partitions that keys are hashed over.
      extend_support: boolean Always true, because every topic supports headers.
      ordered: boolean Whether the topic was created as ordered.
  NodeList:
    fields: {producers: 'ProducerWithTopics[]'}
  ProducerWithTopics:
    extends: [Producer]
    fields:
      topics: string[] The topics that the caller may read.
      tombstones: boolean[] One for each topic.
  LookupList:
    fields: {lookupdleader: LookupAddress, lookupdnodes: 'LookupAddress[]'}
  LookupAddress:
    fields: {NodeIP: string, HttpPort: string}
  Registration:
    extends: [NodeAddress]
    fields:
      id: string The node's remote address.
      last_update: int64 In nanoseconds since 1970.
      tombstoned: boolean
      tombstoned_at: int64 In nanoseconds since 1970.
  Cluster:
    fields:
      cluster: string The cluster's name.
      self: string The cluster address of the responding node; empty if it is standalone.
      leader: string With a shared store, the node that cleans up the registry. Shards have their own leaders.
      members: Member[]
      nodes: StoreNode[] The members as the replicated store sees them; empty with other stores.
      groups: RaftGroup[] Empty unless the store is replicated.
      warnings: string[] Why repairs or removals cannot proceed.
      site?: Site Absent with Cassandra.
      format?: DataFormat Absent if the node stores nothing.
  DataFormat:
    fields:
      in_use: integer The data format that this node writes.
      allowed: integer The newest format that the store may contain. It is in use moments later.
      newest: integer The newest format that this node reads.
      oldest_release: string The oldest major and minor version to which a node can be rolled back.
      waiting_for: string[] The cluster addresses of the nodes that keep the newest format from being turned on, because they are unreachable or cannot read it.
  Site:
    fields:
      frozen: boolean Whether a freeze has been started.
      superseded: boolean Whether the site is frozen because a standby has been promoted.
      freeze_pending?: string What that freeze waits for; absent once it is complete.
      backup?: LastBackup Absent unless backups are in use.
  LastBackup:
    fields:
      began_ms: int64 When the newest stored backup began, in milliseconds since 1970.
      age_ms: int64
      interval_ms: int64 The interval of the continuous backup; 0 if there is none.
      destinations?: string[] Identifies the directories that have received points, so that `herald backup` notices one that is not mounted.
  StoreNode:
    fields:
      address: string The cluster address.
      zone: string
      state: enum(active,replaced,leaving) A node is `replaced` after `--replace-after`, until it returns.
      responsive: boolean
      silent_seconds: int64
      free_bytes: int64 0 if unknown.
      total_bytes: int64 0 if unknown.
  RaftGroup:
    fields:
      number: integer
      has_messages: boolean False for the metadata group.
      leader?: string The leader's cluster address.
      replicas: GroupReplica[]
      bytes: int64 The approximate size of one replica.
      problem?: string Why the group is unavailable, and what helps.
      topics: string[] If it has a problem, the first 1000 of its topics that the lookup registry knows.
      topic_count: integer The number of those topics, without the limit.
      failures_tolerated: integer How many more of its voters can fail before it loses its quorum, given the links between them.
  GroupReplica:
    fields:
      address: string The node's cluster address.
      state: enum(member,adding,removing) Its part in a move.
      online: boolean
      copied_percent: integer Below 100 while it is being copied.
      unreachable: string[] The nodes with other replicas of the group that its node does not reliably reach. Empty if its node does not respond.
  Member:
    fields:
      name: string
      address: string The cluster address.
      status: string `up`; `unreachable` if the responding node has no contact with it; `lost` if it stopped without leaving; `away` if it has replicas or deferred messages but was stopped.
      roles: string[]
      reachable: boolean
      version: string
      tcp_address: string
      http_address: string
      lookup_tcp_address: string
      lookup_http_address: string
      partitions: integer -1 if unknown.
      load: int64 Publishes, finishes and KiB per second; -1 if unknown.
      replicas: Replica[] One for each Raft group of the node.
  Replica:
    fields:
      group: integer
      role: string `leader`, `follower`, `candidate` or `learner`.
      term: int64
      leader: string The leader's cluster address; empty if unknown.
      commit_index: int64
      lag: int64 Committed entries that are not applied yet.
      elections: int64
      in_sync: boolean
      stalled_seconds: int64 How long it has been out of sync without progress.
  ImportStore:
    fields:
      site_id: string The same on all nodes that share the store.
      max_msg_size: integer In bytes.
      disks: ImportDisk[] The disks that may receive a message; none with Cassandra.
      keeps_origins: boolean Whether `POST /import/messages` accepts `origins`.
      lists_cancellations: boolean Whether `GET /import/markers` is available.
  ImportMarkers:
    fields:
      markers: ImportMarker[]
      next_segment: int64
      next_event: int64
      complete: boolean Whether the end of the log was reached. The next page then has later cancellations.
  ImportMarker:
    fields:
      before: int64 It cancels the deferred publishes below this offset.
      key: string
  ImportDisk:
    fields:
      name: string
      available_bytes: int64|null The free space above the node's reserve; null if the node does not respond.
      log_bytes: int64 What its write-ahead logs need in addition to the messages.
  RemovalProgress:
    fields:
      remaining_replicas: integer
      reachable: boolean Whether the node is still running.
      warnings: string[] Why the removal cannot proceed.
      disk?: string With the replicated store, identifies the removal. A new node at the same address has another disk.
  RecoveryReport:
    fields:
      groups: RecoveredGroup[]
      remaining_nodes: integer A recovered group serves requests once it has two replicas.
  RecoveredGroup:
    fields:
      number: integer
      has_messages: boolean False for the metadata group.
      address: string The node on which the group restarts.
      source: enum(complete,incomplete,none) Its best replica may lack the newest messages, may also lack older ones, or does not exist.
      topics: string[] The affected topics. Very recently created ones may be missing.
      replicas?: SurvivingReplica[] Best first. The others are overwritten.
  SurvivingReplica:
    fields:
      address: string
      source: enum(complete,incomplete,none)
      bytes: int64 The size of its data before sealed segments are compressed.
      last_term: int64 The term of its newest Raft log entry.
      last_index: int64 The index of that entry; -1 if it has none, or its log is damaged.
