# The HTTP API. This file is the source of /openapi.json and docs/reference/http-api.md, and it
# decides which query parameters are accepted. Tests compare it with the routes and with real
# responses. After a change, run make reference.
#
# A parameter, header or field is one line, "NAME: TYPE Description."; a ? marks it as optional.
#
#   string  boolean  integer  int64  number  time  binary  any  null  or the name of a schema
#   1..1000    a range             enum(a,b)   one of these words
#   TYPE[]     an array            TYPE{}      an object with any keys
#   A|B        either type         TYPE=VALUE  a default
#
# TOPIC_SETTINGS and CHANNEL_SETTINGS stand for all runtime settings. An operation has these keys:
#
#   id, tag, summary, description
#   role       none, any (authenticated), monitor, read, publish, consume or admin
#   origin     nsq, youzan or otlp; absent for Herald's own endpoints
#   cluster    true if it accepts cluster=true
#   relayed    true for an operation of the lookup port that port 4151 passes on
#   guarded    for an endpoint that ignores unknown parameters: names whose misspellings it rejects
#   path, query, headers, body (by media type)
#   returns    a type for JSON, or types by media type; absent for an empty response
#   returnsHeaders, errors (codes by status, in addition to the common ones)
#   errorBody  types by media type, if errors have neither Herald's nor NSQ's form

description: |
  Each HTTP port serves its own description at `/openapi.json`, because some paths exist on both ports with different meanings. The console port is not described: it serves nsqadmin's API, and endpoints that are private to the console's pages.

  **Errors.** Herald's own endpoints return `{"code":…,"message":…}`, and their headers start with `Herald-`. Endpoints that come from NSQ or Youzan's NSQ keep the form `{"message":CODE}`, and `/v1/logs` has the errors of OTLP. Any endpoint may return 400 for an invalid request, 401 or 403 if the caller lacks access, 503 if nothing was changed and the request can be retried, or 504 if the outcome is unknown.

  **Access.** Without `--auth`, other machines need the node's admin token as a bearer token for the role `read`, and for the role `admin` except in NSQ's own API.

  **Compressed requests.** Every endpoint that takes a body accepts `Content-Encoding: gzip`, `deflate` or `zstd`. Size limits apply to the decompressed body. A truncated or corrupt body gets 400 `BAD_ENCODING`, and any other encoding gets 415 `UNSUPPORTED_ENCODING` with an `Accept-Encoding` header.

  **Unknown parameters.** Herald's own endpoints reject them with 400. NSQ's endpoints ignore them, as nsqd does, unless they resemble one of that endpoint's own parameters, such as `onec` or `delay` in a publish. Requests to publish or consume also reject unknown `Herald-` headers.

  **All nodes.** Some operations accept `cluster=true`. The node then forwards the request to every node that is concerned, or only to `node=HOST:PORT`, and returns `{"answers":{NODE:RESPONSE},"problems":[NodeError]}`. The status is 207 if there are problems, and errors always have Herald's form. Because the response type differs, these variants are described separately, at `/openapi.json?scope=cluster`.

  **Compatibility.** Responses may gain fields, and errors may gain codes. Timestamps in nanoseconds exceed the precision of a JavaScript number; use `published_at` there.

# An anchor that is defined after << must not contain << itself: SnakeYAML would drop those keys
# from its later uses.
shared: # anchors only
  - &topic {topic: TopicName The topic.}
  - &channel {topic: TopicName The topic., channel: ChannelName The channel.}
  - &body {'body?': 'enum(preview,full,none)=preview How much of each body to return; a preview is the first 1 KiB.'}
  - &noTopic {404: TOPIC_NOT_FOUND}
  - &noChannel {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND}
  - &receipts {text/plain: 'string Receipts, one per line, in addition to those in the query; at most 64 KiB.'}
  - &settled {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND MESSAGE_NOT_IN_FLIGHT, 413: BODY_TOO_BIG}
  - &noDryRun [dry_run]

both:
  GET /ping:
    id: ping
    tag: Health
    role: none
    origin: nsq
    summary: Check the node's health
    description: An unhealthy node returns 500 with the text `NOK - REASON`.
    returns: {text/plain: string `OK`.}
    errors: {500: {text/plain: string `NOK - REASON`.}}
  GET /ready:
    id: checkReady
    tag: Health
    role: none
    summary: Check whether the node should receive traffic
    query:
      access?: enum(r,w)=r With `w`, the node must also accept publishes, which it does not with a full disk.
    returns: Readiness
    errors: {503: NOT_READY}
  GET /alive:
    id: checkAlive
    tag: Health
    role: none
    summary: Check whether the process is responding
    returns: Liveness
    errors: {503: NOT_ALIVE}
  GET /openapi.json:
    id: getOpenApi
    tag: Node
    role: any
    summary: Get the OpenAPI description of this port
    query:
      scope?: enum(node,cluster)=node With `cluster`, describes the operations as they are with `cluster=true`.
    returns: any{}
  POST /topic/apply:
    id: applyTopic
    tag: Topics
    role: admin
    cluster: true
    summary: Create or update a topic and its channels
    description: No channel or schedule is deleted, and settings that the body omits keep their values.
    query:
      <<: *topic
      this_node?: &thisNode boolean=false Accept that only this node runs the schedules. A node that has independent peers requires it.
      <<: &confirmed
        dry_run?: boolean=false Only report what would happen.
        confirm?: boolean=false Proceed even if this discards unfinished messages.
    headers: &restored
      Herald-Restored?: string Set by `herald restore`, to keep stored values that are otherwise rejected as likely mistakes, such as `dead-letter-topic=-`.
    body: {application/json: TopicDeclaration At most 64 KiB.}
    returns: AppliedTopic
    errors: {409: TOPIC_NOT_ORDERED CONFIRMATION_REQUIRED THIS_NODE_REQUIRED, 413: BODY_TOO_BIG}
  POST /loglevel/set:
    id: setLogLevel
    tag: Node
    role: admin
    origin: youzan
    summary: Set the log level by number
    query:
      loglevel: 0..4 0 is error, 1 is warn, 2 is info, and 3 and 4 are debug.
  GET /debug/pprof/profile:
    id: recordProfile
    tag: Diagnostics
    role: admin
    origin: nsq
    summary: Record the JVM with Java Flight Recorder
    query:
      seconds?: integer=30 The duration, which is clamped to between 1 and 50.
    returns: {application/octet-stream: binary A `.jfr` file.}
    errors: {503: PROFILE_RUNNING PROFILE_UNAVAILABLE}
  GET /debug/pprof/heap:
    id: getHeapUsage
    tag: Diagnostics
    role: admin
    origin: nsq
    guarded: [histogram]
    summary: Show memory pools and garbage collectors
    query:
      histogram?: boolean=false Also count the instances of each class, which pauses the JVM.
    returns: {text/plain: string}
  GET /debug/pprof/goroutine:
    id: getThreadDump
    tag: Diagnostics
    role: admin
    origin: nsq
    summary: Show all threads with their stacks
    returns: {text/plain: string}

nsqd:
  POST /pub: &pub
    id: publish
    tag: Publishing
    role: publish
    origin: nsq
    cluster: true
    summary: Publish a message
    description: The topic is created if necessary. The response is sent after the message is stored. A request with `ce-*` headers or the content type `application/cloudevents+json` publishes a CloudEvent. One with `application/cloudevents-batch+json` is handled like an `/mpub`.
    query: &publishing
      <<: *topic
      defer?: int64=0 The delay before delivery in milliseconds, up to `--max-defer-timeout`.
      at?: string The time of delivery, in RFC 3339 or Unix milliseconds, up to `--max-defer-timeout` ahead. A past time means now. Not allowed with `defer`.
      replace?: boolean=false Also cancel the undelivered deferred messages with this `key`, in the same write.
      key?: Key The partition key. Messages with the same key go to the same partition.
      once?: Key The deduplication key. A repeated publish with this key is not stored again.
      headers?: HeaderParameters Message headers, each sent as `header.NAME=VALUE`.
      partition?: 0..1023 The partition of an existing topic, as in Youzan's NSQ. Not allowed with `key`, `once`, `defer` or `at`.
      ext?: string Message headers as a JSON object, as in Youzan's NSQ. Request headers named `X-Nsqext-NAME` also become message headers.
    headers:
      Idempotency-Key?: Key The same as `once`.
      Herald-Key?: string The partition key, URL-encoded, if the query has neither `key` nor `partition`.
      Content-Encoding?: &encoding enum(gzip,deflate,zstd,identity) The compression of the body. Messages are stored and delivered decompressed.
      traceparent?: string W3C trace context, which becomes a message header.
      tracestate?: string W3C trace state, which becomes a message header.
    body:
      text/plain: string The message, up to `--max-msg-size`.
      application/octet-stream: binary
    returns: {text/plain: string `OK`.}
    returnsHeaders: &published
      Herald-Message-Id?: MessageId The ID of the message, or of the first one in a batch.
      Herald-Duplicate?: enum(true) Present if the deduplication key was already known.
    errorHeaders:
      Retry-After?: integer With status 429, the seconds until the publish limit may allow a retry.
    errors:
      400: MISSING_ARG_TOPIC INVALID_TOPIC MSG_EMPTY INVALID_DEFER BAD_KEY BAD_OPTION INVALID_JSON_HEADER INVALID_REQUEST BAD_ENCODING INVALID_EVENT
      413: MSG_TOO_BIG BODY_TOO_BIG
      415: UNSUPPORTED_ENCODING UNSUPPORTED_EVENT_FORMAT
      429: RATE_LIMITED
  POST /mpub:
    id: publishBatch
    tag: Publishing
    role: publish
    origin: nsq
    summary: Publish several messages
    description: Up to 5 MiB is stored atomically. If a larger body fails partway, the response header `Herald-Published` gives the number of messages that were stored. The keys and headers apply to the whole batch. With the content type `application/cloudevents-batch+json`, the body is a JSON array of CloudEvents.
    query:
      <<: *publishing
      binary?: boolean=false Whether the body has the binary format.
      skip_oversized?: boolean=false Whether to discard the messages above `--max-msg-size` and store the others, instead of rejecting the request.
    headers:
      Idempotency-Key?: Key The same as `once`.
      Herald-Key?: string The partition key, URL-encoded, if the query has neither `key` nor `partition`.
      Content-Encoding?: *encoding
    body:
      text/plain: string One message per line.
      application/octet-stream: binary With `binary=true`, a 4-byte count, and then each message after its 4-byte size.
    returns: {text/plain: string `OK`.}
    returnsHeaders:
      <<: *published
      Herald-Skipped?: &skipped int64 The number of messages that `skip_oversized` has discarded.
      Herald-Skipped-Positions?: &skippedPositions string The line or message numbers of the first 100 of them, counted from 1 and separated by commas.
    errorHeaders:
      Herald-Skipped?: *skipped
      Herald-Skipped-Positions?: *skippedPositions
      Herald-Published?: int64 The number of messages that were stored before the error.
      Retry-After?: integer With status 429, the seconds until the publish limit may allow a retry.
    errors:
      400: MISSING_ARG_TOPIC INVALID_TOPIC INVALID_DEFER BAD_KEY BAD_OPTION INVALID_JSON_HEADER INVALID_REQUEST BAD_ENCODING INVALID_EVENT
      413: MSG_TOO_BIG BODY_TOO_BIG BAD_BODY BAD_MESSAGE
      415: UNSUPPORTED_ENCODING UNSUPPORTED_EVENT_FORMAT
      429: RATE_LIMITED
  POST /pub_ext:
    <<: *pub
    id: publishExt
    origin: youzan
    cluster: false
    summary: Publish a message (Youzan's name for /pub)
  POST /message/cancel:
    id: cancelByKey
    tag: Publishing
    role: publish
    cluster: true
    summary: Cancel the deferred messages with a key
    description: Applies to the earlier deferred publishes with this partition key, in every channel that has not delivered them. It succeeds even if there are none. They count as deferred until they are due.
    query: {<<: *topic, key: Key The partition key.}
    returns: KeyCancellation
    errors: *noTopic
  POST /v1/logs:
    id: exportLogs
    tag: Publishing
    role: publish
    origin: otlp
    summary: Publish OpenTelemetry logs
    description: Implements OTLP/HTTP. Each log record becomes a JSON message, whose publisher and partition key are its `service.name`. The response has the encoding of the request. After 503 or 504, some records may be stored; send the same request again. Unknown parameters are rejected.
    query:
      topic?: TopicName The topic. Required unless the header names it.
    headers:
      Herald-Topic?: TopicName The topic, if the query has none.
      Content-Encoding?: *encoding
    body:
      application/x-protobuf: binary An `ExportLogsServiceRequest`, up to 20 MiB or a larger `--max-body-size`.
      application/json: any{}
    returns:
      application/x-protobuf: binary An `ExportLogsServiceResponse`. Its partial success counts the rejected records, and warns of ignored content.
      application/json: any{}
    returnsHeaders:
      Herald-Message-Id?: MessageId The ID of the first message, unless an earlier attempt stored it.
    errorBody: {application/x-protobuf: binary, application/json: OtlpStatus}
    errorHeaders:
      Retry-After?: integer With the code `RATE_LIMITED`, the seconds until the publish limit may allow a retry.
    errors:
      400: MISSING_ARG_TOPIC INVALID_ARG_TOPIC INVALID_ARG BAD_BODY BAD_ENCODING
      413: BODY_TOO_BIG
      415: UNSUPPORTED_MEDIA_TYPE UNSUPPORTED_ENCODING

  POST /channel/receive:
    id: receive
    tag: Consuming
    role: consume
    summary: Receive messages
    description: Waits for at least one message. The topic and channel are created if necessary; ephemeral channels are not supported.
    query:
      <<: *channel
      max?: 1..1000=10 The maximum number of messages. A response is also limited to about 4 MiB.
      wait?: Duration=20s How long to wait for the first message, from 1s to 50s.
      timeout?: Duration The time until unfinished messages are redelivered, from 1s to the channel's or the node's `max-msg-timeout`. Defaults to their `msg-timeout`.
    returns: ReceivedMessages
  POST /channel/finish:
    id: finish
    tag: Consuming
    role: consume
    summary: Finish received messages
    query: &settling
      <<: *channel
      receipt?: string[] Receipts from `/channel/receive`. At least one is required, here or in the body.
    body?: *receipts
    returns: Settlement
    errors: *settled
  POST /channel/requeue:
    id: requeue
    tag: Consuming
    role: consume
    cluster: true
    summary: Requeue, postpone or dead-letter messages
    description: Takes receipts, or the `id` of a message that a TCP consumer has in flight; only the latter accepts `cluster=true`. With `dead`, the response is sent after the dead letter is stored.
    query:
      <<: *settling
      delay?: Duration=0s The time until redelivery, up to `--max-req-timeout`. It cannot be combined with `dead` or `id`.
      reason?: string Why the message failed.
      dead?: string Dead-letter the message now, with this reason.
      postpone?: boolean=false The message has not failed. It uses no attempt, and waits only for its delay.
      id?: MessageId A message in flight to a TCP consumer, which must still send FIN or REQ. Requires `dead`, `reason` or `postpone`.
      timestamp?: string With `id`, the message's timestamp in nanoseconds. Required if several independent nodes have the topic.
    body?: *receipts
    returns: Settlement
    errors: {<<: *settled, 403: FORBIDDEN}
  POST /channel/touch:
    id: touch
    tag: Consuming
    role: consume
    summary: Extend the timeout of received messages
    query: *settling
    body?: *receipts
    returns: Settlement
    errors: *settled

  POST /topic/create:
    id: createTopic
    tag: Topics
    role: admin
    origin: nsq
    cluster: true
    guarded: [partition_num, partitions, ordered, orderedmulti, channels, TOPIC_SETTINGS]
    summary: Create a topic
    description: Succeeds if the topic already exists. To include settings and channels, use `/topic/apply`.
    query:
      <<: *topic
      partition_num?: 1..1024 The number of partitions of a new topic.
      ordered?: boolean=false Whether messages with the same key are delivered in order.
      orderedmulti?: boolean=false Youzan's name for `ordered`.
    errors: {409: TOPIC_NOT_ORDERED}
  POST /topic/partition/expand:
    id: expandTopic
    tag: Topics
    role: admin
    origin: youzan
    cluster: true
    guarded: [partition_num, partitions, remap-keys]
    summary: Add partitions to a topic
    description: If the topic or one of its channels is ordered, keys stay on their partitions. A topic with a channel that is ordered by a header, a JSON field or the publisher cannot be expanded.
    query:
      <<: *topic
      partition_num: 1..1024 The new total number of partitions.
      remap-keys?: boolean=false Whether to spread the keys over all partitions, even if they are ordered. Stop the publishers first. Rejected while an ordered channel has unfinished messages.
    returns: ExpandedTopic
    errors: *noTopic
  GET /topic/describe:
    id: describeTopic
    tag: Topics
    role: monitor
    cluster: true
    summary: Describe a topic's partitions and the lag of its channels
    query: *topic
    returns: TopicDescription
    errors: *noTopic
  GET /topic/publishers:
    id: listPublishers
    tag: Topics
    role: read
    cluster: true
    summary: List a topic's busiest publishers
    description: Covers the publishes that this node receives, wherever they are stored.
    query: *topic
    returns: TopicPublishers
    errors: *noTopic
  GET /connections:
    id: listConnections
    tag: Connections
    role: monitor
    cluster: true
    summary: List the connections of publishers and consumers
    description: Covers this node's TCP connections, and its open HTTP connections that have published or consumed. A caller that is limited to some topics sees those that use any of them.
    query:
      topic?: TopicName Only connections that use this topic.
      contains?: string Only connections with this text in their client ID, identity, hostname, address, user agent, topics or `TOPIC/CHANNEL`, ignoring case.
      limit?: 1..1000=100 The maximum number of connections.
    returns: ConnectionList
  POST /connection/close:
    id: closeConnection
    tag: Connections
    role: admin
    cluster: true
    summary: Close a connection
    description: Its messages in flight are delivered again. A caller that is limited to some topics may close only a connection that uses no others.
    query: {id: string The ID from `/connections`.}
    returns: Connection
    errors: {404: CONNECTION_NOT_FOUND}
  GET /topic/config:
    id: getTopicSettings
    tag: Topics
    role: monitor
    cluster: true
    summary: Get a topic's settings
    query: *topic
    returns: Settings
    errors: *noTopic
  POST /topic/config:
    id: updateTopicSettings
    tag: Topics
    role: admin
    cluster: true
    summary: Change a topic's settings
    description: At least one setting is required. An empty value resets a setting.
    query: {<<: [*topic, *confirmed], TOPIC_SETTINGS: string}
    returns: Settings
    errors: {404: TOPIC_NOT_FOUND, 409: CONFIRMATION_REQUIRED}
  GET /topic/schedule:
    id: listSchedules
    tag: Topics
    role: read
    cluster: true
    summary: List a topic's schedules
    query: {<<: *topic, 'name?': string Only this schedule.}
    returns: ScheduleList
    errors: &noSchedule {404: TOPIC_NOT_FOUND SCHEDULE_NOT_FOUND}
  POST /topic/schedule:
    id: setSchedule
    tag: Topics
    role: admin
    cluster: true
    summary: Create or replace a schedule
    description: The topic is created if necessary.
    query:
      <<: &schedule
        topic: TopicName The topic.
        name: string The schedule's name, of 1 to 64 letters, digits, `.`, `_` or `-`.
      cron: &cron string Minute, hour, day, month and weekday, such as `30 2 * * *`.
      zone?: &zone string=UTC The time zone of `cron`, such as `Europe/Berlin`.
      this_node?: *thisNode
    body: {text/plain: 'string The body of each message, up to 16 KiB of UTF-8.'}
    returns: ScheduleList
    errors: {409: THIS_NODE_REQUIRED, 413: BODY_TOO_BIG}
  POST /topic/schedule/delete:
    id: deleteSchedule
    tag: Topics
    role: admin
    cluster: true
    summary: Delete a schedule
    query: *schedule
    returns: ScheduleResult
    errors: *noSchedule
  POST /topic/schedule/run:
    id: runSchedule
    tag: Topics
    role: admin
    cluster: true
    summary: Publish a schedule's message now
    description: The schedule's next time does not change.
    query: *schedule
    returns: ScheduleResult
    errors: {<<: *noSchedule, 429: RATE_LIMITED}
  POST /topic/pause: &onTopic
    id: pauseTopic
    tag: Topics
    role: admin
    origin: nsq
    cluster: true
    guarded: *noDryRun
    summary: Stop passing messages to a topic's channels
    query: *topic
    errors: *noTopic
  POST /topic/unpause: {<<: *onTopic, id: unpauseTopic, summary: Resume a paused topic}
  POST /topic/empty:
    <<: *onTopic
    id: emptyTopic
    summary: Discard the messages that have not reached a channel
    description: These are the messages of a topic that has no channel, and those that a paused topic holds. The channels keep their backlogs.
    guarded: [dry_run, channels]
    query:
      <<: *topic
      channels?: boolean Also discard the messages of all channels.
      dry_run?: boolean Optional, and must be `false`. Emptying has no preview.
  GET /topic/undo:
    id: describeUndo
    tag: Topics
    role: monitor
    cluster: true
    summary: Tell whether emptying a topic or channel, or deleting a channel, could be undone
    query:
      <<: *topic
      channel?: ChannelName Without it, the whole topic.
      action: enum(empty,delete) Deleting a topic can never be undone, so `delete` needs a channel.
    returns: Undo
    errors: {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND}
  POST /topic/skip-lost:
    id: skipLost
    tag: Topics
    role: admin
    cluster: true
    summary: Skip the messages that are permanently lost
    description: All channels skip the messages whose only copy is missing from the store, or is a missing or corrupt object in the archive. It fails with 503 while the store or the archive cannot be read.
    query:
      <<: [*topic, *confirmed]
      archive_lost?: boolean=false Proceed even if the objects were uploaded to a different archive, because that one is permanently lost.
    returns: LostMessages
    errors: {404: TOPIC_NOT_FOUND, 409: CONFIRMATION_REQUIRED DIFFERENT_ARCHIVE}
  POST /topic/delete:
    <<: *onTopic
    id: deleteTopic
    summary: Delete a topic with its channels and messages
    errors: {404: TOPIC_NOT_FOUND, 409: TOPIC_IS_SHARED}

  POST /channel/create:
    id: createChannel
    tag: Channels
    role: admin
    origin: nsq
    cluster: true
    guarded: [from, dry_run, CHANNEL_SETTINGS]
    summary: Create a channel
    description: Without `from`, the channel starts at the next message and may already exist, and the response is empty.
    query:
      <<: *channel
      from?: Position Where the channel starts.
      dry_run?: boolean=false With `from`, only report where the channel would start.
      confirm?: boolean=false Proceed even if the topic's first channel skips messages that were waiting for it.
    returns?: CreatedChannel
    errors: {404: TOPIC_NOT_FOUND, 409: CHANNEL_EXISTS CONFIRMATION_REQUIRED}
  GET /channel/config:
    id: getChannelSettings
    tag: Channels
    role: monitor
    cluster: true
    summary: Get a channel's settings
    query: *channel
    returns: Settings
    errors: *noChannel
  POST /channel/config:
    id: updateChannelSettings
    tag: Channels
    role: admin
    cluster: true
    summary: Change a channel's settings
    description: At least one setting is required. An empty value resets a setting.
    query: {<<: [*channel, *confirmed], CHANNEL_SETTINGS: string}
    headers: *restored
    returns: Settings
    errors: {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND, 409: CONFIRMATION_REQUIRED}
  POST /channel/pause: &onChannel
    <<: *onTopic
    id: pauseChannel
    tag: Channels
    summary: Stop delivering a channel's messages
    query: *channel
    errors: *noChannel
  POST /channel/unpause: {<<: *onChannel, id: unpauseChannel, summary: Resume a paused channel}
  POST /channel/empty: {<<: *onChannel, id: emptyChannel, summary: Discard a channel's messages}
  POST /channel/delete: {<<: *onChannel, id: deleteChannel, summary: Delete a channel}
  POST /channel/seek:
    id: seekChannel
    tag: Channels
    role: admin
    cluster: true
    summary: Replay or skip messages
    query:
      <<: *channel
      to: Position Where the channel continues.
      <<: &seeking
        partition?: 0..32767 The only partition to move; 0 includes the overflow, unless the position is an offset. It cannot be combined with a message ID.
        dry_run?: boolean=false Only report what would happen.
      confirm?: boolean=false Proceed even if this discards unfinished messages.
    returns: SeekResult
    errors:
      404: &notSought TOPIC_NOT_FOUND CHANNEL_NOT_FOUND PARTITION_NOT_FOUND MESSAGE_NOT_FOUND
      409: CONFIRMATION_REQUIRED
  POST /channel/setoffset:
    id: setChannelOffset
    tag: Channels
    role: admin
    origin: youzan
    guarded: [dry_run, partition]
    summary: Replay or skip messages (Youzan's form of /channel/seek)
    query: {<<: [*channel, *seeking]}
    body: {text/plain: 'string `timestamp:SECONDS`, `msgcount:N`, or `special:-1` for the end.'}
    returns: SeekResult
    errors: {404: *notSought}
  POST /channel/cancel:
    id: cancelDeferred
    tag: Channels
    role: admin
    cluster: true
    summary: Cancel deferred messages
    query:
      <<: *channel
      id: MessageId[] Up to 100 messages.
    returns: Cancellation
    errors: {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND MESSAGE_NOT_FOUND MESSAGE_NOT_DEFERRED}
  GET /channel/keys:
    id: listKeys
    tag: Channels
    role: read
    cluster: true
    summary: List the busiest keys of an ordered channel
    query:
      <<: *channel
      limit?: 1..100=20 The maximum number of keys.
    returns: ChannelKeys
    errors: *noChannel
  POST /channel/unblock:
    id: unblockKeys
    tag: Channels
    role: admin
    cluster: true
    summary: Retry or skip messages that block their keys
    description: The response is sent after the change and any dead letters are stored.
    query:
      <<: *channel
      action: enum(retry,skip) `retry` redelivers the message and resets its attempt count; `skip` dead-letters it.
      id?: MessageId The blocked message; defaults to all of them.
    returns: UnblockResult
    errors: {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND PARTITION_NOT_FOUND MESSAGE_NOT_BLOCKED}
  GET /import/store:
    id: getImportStore
    tag: Import
    role: monitor
    summary: Get the store's identity and free space
    description: The endpoints under `/import` serve `herald import` and `herald restore --topic`. Each is safe to repeat.
    returns: ImportStore
  GET /import/status:
    id: getImportStatus
    tag: Import
    role: monitor
    summary: Check whether a topic or channel exists and is paused
    query: &importTarget {topic: TopicName The topic., 'channel?': 'ChannelName The channel; without it, the topic itself.'}
    returns: ImportStatus
  GET /import/markers:
    id: listImportMarkers
    tag: Import
    role: read
    summary: List the cancellations by key that a partition retains
    description: A restore leaves out the reminders that they cancel.
    query:
      topic: TopicName The topic.
      partition?: 0..1024=0 The partition; 1024 is the overflow.
      segment?: int64 The `next_segment` of the previous page.
      event?: int64 The `next_event` of the previous page.
    returns: ImportMarkers
    errors: {404: TOPIC_NOT_FOUND PARTITION_NOT_FOUND}
  POST /import/declare:
    id: declareImport
    tag: Import
    role: admin
    summary: Create a topic or channel unless it exists
    description: A new channel starts at the topic's oldest message.
    query:
      <<: *importTarget
      <<: &importSite
        site_id: string The store that the import has begun in.
      pause?: boolean=false Also pause it.
    errors: {409: DIFFERENT_STORE}
  POST /import/messages:
    id: importMessages
    tag: Import
    role: admin
    summary: Store messages for one channel, or for all channels of a topic
    description: The messages keep their timestamps, and the topic's publish limit does not apply. Messages that would exceed its `limit-bytes` get 400.
    query:
      <<: *importTarget
      <<: *importSite
      once: string A deduplication key of up to 128 characters. With `layout=full`, one of letters, digits, dots, dashes and underscores also appears in the `published_by` of the messages.
      partition?: 0..1024=0 The partition, which must exist; 1024 is the overflow.
      layout?: enum(plain,full,dead_letters)=plain With `full`, messages also have due times, partition keys and headers. `dead_letters` is the same for dead letters that can be redriven. It allows no `channel`, and the caller must be allowed to use the topics that the dead letters name.
      origins?: boolean=false Whether each message ends with when it was first stored in nanoseconds (8 bytes), when its TTL began in milliseconds or 0 (8 bytes), its attempts (2 bytes) and its failures (2 bytes). It needs another layout than `plain`.
    body: {application/octet-stream: 'binary Each message is its size (4 bytes), its timestamp in nanoseconds (8 bytes) and its body, with big-endian numbers. Unless the layout is `plain`, each body is followed by a due time in milliseconds (8 bytes), a partition key and headers as JSON, the last two each after its size (2 bytes). A request has at most 1 MiB plus one message, and 16,384 messages.'}
    returnsHeaders: {Herald-Message-Id: MessageId The ID of the first message.}
    errors: {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND, 409: DIFFERENT_STORE, 413: BODY_TOO_BIG}
  POST /channel/redrive:
    id: redrive
    tag: Channels
    role: admin
    cluster: true
    summary: Redrive dead letters to their channel
    query:
      <<: *channel
      <<: &deadLetters
        id?: MessageId[] Only dead letters with one of these IDs, either the original's or the dead letter's; up to 100.
        reason?: string[] Only dead letters with exactly one of these reasons or reason shapes; up to 100.
      <<: &content
        contains?: string Text that the body must contain, ignoring case; up to 4,096 characters, as for the other filters.
        field?: string The path of a JSON field, such as `a.b`. Requires `value`.
        value?: string The value that the field must have.
        key?: string The partition key that the message must have.
        header?: string A header that the message must have, as `NAME=VALUE`.
      limit?: 1..10000=1000 The maximum number of messages.
      dry_run?: boolean=false Only count the messages.
    returns: RedriveResult
    errors: *noChannel
  POST /channel/replay:
    id: replay
    tag: Channels
    role: admin
    cluster: true
    summary: Deliver some past messages again to one channel
    description: Republishes the matching messages for this channel only, in the order of each partition. While `more` is true, repeat the request with `skip`. After 503 or 504, repeat it with the same `once`.
    query:
      <<: [*channel, *content]
      from: Position The start of the range.
      to?: &rangeEnd string The last time in the range, in one of the forms of `Position`. A time without a fraction includes its whole second.
      partition?: 0..1024 The only partition to replay; 0 includes the overflow, which is 1024.
      limit?: 1..10000=1000 The maximum number of messages in this page.
      skip?: string The `next` field of the previous page, from the same node if nodes are independent.
      once?: Key Requests with the same key replay no message twice within `--dedup-window`.
      dry_run?: boolean=false Only count the messages.
    returns: ReplayResult
    errors: {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND PARTITION_NOT_FOUND}
  GET /channel/dead/reasons:
    id: countDeadLetters
    tag: Channels
    role: read
    cluster: true
    summary: Count a channel's dead letters by reason
    query: {<<: [*channel, *deadLetters, *content]}
    returns: DeadLetterReasons
    errors: *noChannel

  GET /channel/peek:
    id: peek
    tag: Messages
    role: read
    cluster: true
    summary: List a channel's messages without consuming them
    description: The filters `id` and `reason` require `state=dead`. A filtered page can be empty although more follow.
    query:
      <<: *channel
      state?: enum(ready,inflight,deferred,waiting_for_key,blocked,dead,gave_up)=ready The messages to list; `ready` includes `waiting_for_key` and `blocked`, and `gave_up` lists the latest ones that clients may have abandoned, since the partition was last loaded.
      limit?: 1..1000=10 The maximum number of messages.
      skip?: string The `next` field of the previous page.
      <<: [*body, *deadLetters, *content]
    returns: PeekedMessages
    errors: *noChannel
  GET /message/search:
    id: searchMessages
    tag: Messages
    role: read
    cluster: true
    summary: Search a topic's retained messages
    query:
      <<: *topic
      partition?: 0..1024 The only partition to search; 1024 is the overflow.
      from?: Position=beginning The start of the range; also `last:N`, for the last N messages of each partition.
      to?: *rangeEnd
      order?: enum(oldest,newest)=oldest Which end of the range is searched and listed first.
      limit?: 1..1000=100 The maximum number of messages from each partition, or in total with `order=newest`.
      scan?: 1..67108864=67108864 The maximum number of bytes to search in each partition.
      <<: [*content, *body]
    returns: SearchResult
    errors: {404: TOPIC_NOT_FOUND PARTITION_NOT_FOUND MESSAGE_NOT_FOUND}
  GET /message/trace:
    id: traceMessage
    tag: Messages
    role: read
    cluster: true
    summary: Get a message and its state in every channel
    query: {<<: *topic, id: MessageId The message., <<: *body}
    returns: TracedMessage
    errors: {404: TOPIC_NOT_FOUND MESSAGE_NOT_FOUND}
  POST /message/trace/enable:
    id: enableTracing
    tag: Messages
    role: admin
    cluster: true
    summary: Record the timelines of new messages
    query:
      <<: &traced {topic: TopicName The topic., 'channel?': ChannelName The channel; defaults to the whole topic.}
      one_in?: 1..999999999=1 Trace one in this many messages.
    returns: Settings
    errors: *noChannel
  POST /message/trace/disable:
    id: disableTracing
    tag: Messages
    role: admin
    cluster: true
    summary: Stop recording timelines
    query: *traced
    returns: Settings
    errors: *noChannel
  GET /message/read:
    id: readMessages
    tag: Messages
    role: read
    summary: Read a partition in bulk
    query:
      <<: *topic
      partition?: 0..1024=0 The partition; 1024 is the overflow.
      from?: Position=beginning Where to start; also `last:N`.
      keys?: boolean=false Whether messages with a partition key include it, in frames of type 4.
    returns: {application/octet-stream: binary About 1 MiB of message frames.}
    returnsHeaders:
      Herald-From: int64 The offset of the first message.
      Herald-Next: int64 The offset to continue from.
      Herald-End: int64 The end of the partition.
    errors: {404: TOPIC_NOT_FOUND PARTITION_NOT_FOUND MESSAGE_NOT_FOUND}

  GET /stats:
    id: getStats
    tag: Monitoring
    role: monitor
    origin: nsq
    cluster: true
    guarded: [local]
    summary: Get the statistics of topics, channels and clients
    query:
      format?: enum(text,json)=text The format of the response.
      <<: &filters {'topic?': string Only this topic., 'channel?': string Only this channel.}
      include_clients?: boolean=true Whether to list the clients.
      include_mem?: boolean=true Whether to include memory statistics.
      local?: boolean=false With `topic` and a shared store, report only this node's partitions even if it has none.
    returns: {application/json: Stats, text/plain: string}
    errors: {502: NODE_UNAVAILABLE}
  GET /diagnosis:
    id: getDiagnosis
    tag: Monitoring
    role: monitor
    summary: Explain the backlogs of channels
    description: Lists one diagnosis for each channel that has a growing or old backlog, using the statistics of all nodes. Healthy channels are omitted.
    query:
      <<: *filters
      local?: boolean=false Use only this node's statistics.
    returns: Diagnoses
    errors: {404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND, 502: NODE_UNAVAILABLE}
  GET /stats/history:
    id: getStatsHistory
    tag: Monitoring
    role: monitor
    cluster: true
    summary: Get past message rates and backlogs
    query:
      topic?: string[] Up to 200 topics; defaults to the whole node.
      channel?: string A channel. Requires exactly one topic.
      span?: enum(hour,day,weeks)=hour The period.
      points?: 1..2147483647=360 The maximum number of values in each series.
      others?: boolean=false Return the history that other nodes have sent to this one.
      without?: string[] With `others`, the nodes to omit.
    returns: StatsHistory
  GET /metrics:
    id: getMetrics
    tag: Monitoring
    role: monitor
    summary: Get Prometheus metrics
    query:
      <<: *filters
      topics?: string Only topics whose whole name matches this regular expression.
      detail?: enum(channels,topics,totals) Series for each channel, sums for each topic, or sums for the node. Defaults to `--metrics-detail`.
      format?: enum(nsq_exporter) Use the metric names of nsq_exporter.
    returns: {text/plain: string, application/openmetrics-text: string}
  GET /verify:
    id: verify
    tag: Monitoring
    role: read
    cluster: true
    summary: Check that every message is accounted for
    query:
      topic?: TopicName The topic; defaults to all topics.
      idle?: boolean=true With `false` and no topic, checks only the topics that are running on this node, and starts no idle ones.
    returns: ConsistencyReport
    errors: *noTopic
  GET /verify/replicas:
    id: verifyReplicas
    tag: Monitoring
    role: read
    cluster: true
    summary: Compare the replicas
    query: {'start?': boolean=false Start a comparison unless one is in progress.}
    returns: ReplicaReport
    errors: {404: NOT_REPLICATED}
  GET /audit:
    id: getAuditLog
    tag: Monitoring
    role: read
    cluster: true
    summary: List recent administrative requests
    query: {'limit?': 1..500=500 The maximum number of entries.}
    returns: AuditLog

  GET /info:
    id: getInfo
    tag: Node
    role: monitor
    origin: nsq
    cluster: true
    summary: Get the node's version, addresses and limits
    returns: NodeInfo
  GET /config/{option}:
    id: getOption
    tag: Node
    role: monitor
    origin: nsq
    cluster: true
    guarded: [logger]
    summary: Get a setting of the node
    path: {option: 'string The name with underscores, such as `log_level`.'}
    query: &logger {'logger?': 'string For `log_level`, a class or package name; defaults to the root logger.'}
    returns: {application/json: 'number|boolean|any[]', text/plain: string}
  PUT /config/{option}:
    id: setOption
    tag: Node
    role: admin
    origin: nsq
    cluster: true
    guarded: [logger]
    summary: Change a setting of the node until it restarts
    path: {option: 'enum(log_level,nsqlookupd_tcp_addresses) The setting.'}
    query: *logger
    body: {text/plain: 'string `debug`, `info`, `warn`, `error`, `fatal` or `reset`; or a JSON array of addresses.'}
    returns: integer|string[] The new value.
    errors: {413: INVALID_VALUE}
  GET /backup:
    id: backUp
    tag: Node
    role: admin
    summary: Download a backup
    description: The stream is one [point](storage-format.md#backups). If the node fails to complete it, the stream ends with the reason, so check a download with `herald verify --backup`.
    query: {'topic?': 'string[] The topics, to which their dead-letter topics are added; defaults to all.'}
    returns: {application/octet-stream: binary The point.}
    errors: {409: NO_BACKUP, 503: NO_BACKUP NOT_AVAILABLE}
  POST /backup:
    id: continueBackup
    tag: Node
    role: admin
    summary: Download what a continuous backup lacks
    description: '`herald backup` sends this request for each point in a directory or a bucket. It is not audited.'
    query: {'after?': 'string The ID of the previous point, in 16 hexadecimal digits. The body then has only the positions that differ from that point.'}
    body: {application/octet-stream: 'binary The position of each log that the backup has.'}
    returns: {application/octet-stream: binary The changes that make up the point.}
    errors: {404: POINT_NOT_FOUND, 409: NO_BACKUP, 413: BODY_TOO_BIG, 503: NO_BACKUP NOT_AVAILABLE}
  POST /backup/stored:
    id: recordBackup
    tag: Node
    role: admin
    summary: Record that a backup of all topics has been stored
    description: '`herald backup` sends this request. All nodes of a replicated cluster then export the time, and warn if it gets too old. The request is not audited.'
    query:
      began: int64 When the capture began, in milliseconds since 1970.
      interval?: string How often a continuous backup stores a point, such as `5s`. Without it, the last known interval stays in effect.
    headers:
      Herald-Destination?: string 16 hexadecimal digits that identify the directory with the backup. The site remembers the last 16.
    errors: {409: NO_BACKUP, 504: OUTCOME_UNKNOWN}
  DELETE /backup/stored:
    id: forgetBackups
    tag: Node
    role: admin
    summary: Forget the time, the interval and the directories of the last backups
    description: This ends the warning and the alert after you have stopped making backups, or have replaced a continuous backup with daily ones. It deletes no backup.
    errors: {409: NO_BACKUP, 504: OUTCOME_UNKNOWN}

  GET /debug/pprof/: &diagnostics
    id: listDiagnostics
    tag: Diagnostics
    role: admin
    origin: nsq
    summary: List the diagnostic pages
    returns: {text/html: string}
  PUT /debug/setblockrate:
    id: setBlockRate
    tag: Diagnostics
    role: admin
    origin: nsq
    summary: Turn lock contention monitoring on or off
    query: {rate: integer A positive number turns it on.}
    errors: {400: {text/plain: string The rate is not a number.}}
  POST /debug/freememory:
    id: freeMemory
    tag: Diagnostics
    role: admin
    origin: nsq
    summary: Run the garbage collector

lookup:
  GET /lookup:
    id: lookUp
    tag: Discovery
    role: any
    relayed: true
    origin: nsq
    guarded: [standby]
    summary: Find the nodes of a topic
    query:
      <<: *topic
      <<: &access {'access?': 'enum(r,w)=r `r` lists the nodes to consume from, and `w` those to publish to.', 'nsqds?': 'boolean=true Include the nsqds that are registered with the cluster; always true with `metainfo=true`.'}
      standby?: boolean=false With a shared store, list at least two nodes, so that a consumer stays connected during a failover.
      metainfo?: boolean=false Add `partitions` and `meta` for Youzan's clients.
      partition?: 0..32767 With `metainfo=true`, list only this partition.
    returns: Lookup
    errors: *noTopic
  GET /topics:
    id: listTopics
    tag: Discovery
    role: any
    relayed: true
    origin: nsq
    summary: List the caller's topics
    returns: TopicList
  GET /channels:
    id: listChannels
    tag: Discovery
    role: monitor
    origin: nsq
    summary: List a topic's channels
    description: A request from the address of an nsqd that is registered with this node needs no token.
    query: *topic
    returns: ChannelList
  GET /nodes:
    id: listNodes
    tag: Discovery
    role: any
    relayed: true
    origin: nsq
    summary: List the nodes and their topics
    query: *access
    returns: NodeList
  GET /listlookup:
    id: listLookups
    tag: Discovery
    role: any
    origin: youzan
    summary: List the lookup servers, which is only this node
    returns: LookupList

  POST /topic/create: &register
    id: registerTopic
    tag: Registry
    role: admin
    origin: nsq
    guarded: [ordered, partitions]
    summary: Register a topic name
    query:
      <<: *topic
      partition_num?: 1..1024 Creates the topic on this node with this number of partitions, as in Youzan's NSQ.
      orderedmulti?: boolean=false With `partition_num`, whether the topic is ordered.
    errors: {503: REGISTRY_FULL}
  POST /channel/create:
    <<: *register
    id: registerChannel
    guarded: [from, dry_run, CHANNEL_SETTINGS]
    summary: Register a channel name
    query: *channel
  POST /topic/delete: &unregister
    id: unregisterTopic
    tag: Registry
    role: admin
    origin: nsq
    guarded: *noDryRun
    summary: Remove a topic from the registry
    query: *topic
  POST /channel/delete:
    <<: *unregister
    id: unregisterChannel
    summary: Remove a channel from the registry
    query: *channel
    errors: {404: CHANNEL_NOT_FOUND}
  POST /topic/tombstone:
    <<: *unregister
    id: tombstoneTopic
    summary: Temporarily hide one node of a topic from lookups
    query: {<<: *topic, node: 'string The node, as `BROADCAST_ADDRESS:HTTP_PORT`.'}
    errors: {503: REGISTRY_FULL}

  GET /cluster:
    id: getCluster
    tag: Cluster
    role: monitor
    relayed: true
    summary: List the cluster's members and replicas
    returns: Cluster
  POST /cluster/drain:
    id: drainNode
    tag: Cluster
    role: admin
    relayed: true
    summary: Drain this node and stop it
    description: A drain that would leave a Raft group without a quorum, or stop the last node on Cassandra, gets 409 with the reason unless it is confirmed.
    query:
      until?: enum(empty) Wait until consumers have finished all its messages, unless other nodes can take them over.
      confirm?: boolean=false Proceed even if topics become unavailable.
    errors: {409: CONFIRMATION_REQUIRED}
  POST /cluster/freeze:
    id: freezeSite
    tag: Cluster
    role: admin
    relayed: true
    summary: Freeze the site for a switchover
    description: A site is a replicated cluster, or one node with the embedded store. It rejects publishes and changes, and stops deliveries and deletions, even after a restart. The response is 200 once no message is in flight and all nodes have stored their progress. If that takes more than 4 seconds, the response is 503 `FREEZE_PENDING` with the reason, and the freeze continues. Repeat the request until it succeeds.
    query:
      superseded?: boolean=false A standby has been promoted, so unfreezing needs a confirmation. `herald backup --follow` sets this. Such a freeze starts even if the node reaches no majority.
    headers:
      Herald-Promotion?: string 16 hexadecimal digits that identify that promotion. Once an operator has unfrozen the site, the same promotion cannot freeze it again.
    errors: {409: CANNOT_FREEZE PROMOTION_OVERRULED, 503: FREEZE_PENDING NOT_AVAILABLE}
  POST /cluster/unfreeze:
    id: unfreezeSite
    tag: Cluster
    role: admin
    relayed: true
    summary: Resume a frozen site, or cancel its freeze
    description: The response is 200 once all reachable nodes, which must be a majority, have resumed. The others resume when they return. After a 503, nothing has changed. After 504 `UNFREEZE_PENDING`, some nodes may have resumed; repeat the request until it succeeds.
    query:
      confirm?: boolean=false Proceed even if a standby has been promoted.
    errors: {409: CANNOT_FREEZE CONFIRMATION_REQUIRED, 503: NOT_AVAILABLE NOT_STORED, 504: UNFREEZE_PENDING}
  POST /cluster/remove:
    id: removeNode
    tag: Cluster
    role: admin
    relayed: true
    summary: Remove a node from the cluster
    description: With the replicated store, the node may be running or dead, and its replicas move to other nodes first. `GET /cluster/removal` reports the progress. With the other stores, the node must have stopped. Once it is no longer listed, its name gets 404.
    query: {node: string The node's name or cluster address.}
    returns: RemovalProgress
    errors: {404: NODE_NOT_FOUND, 409: NODE_IS_REACHABLE CANNOT_LEAVE}
  GET /cluster/removal:
    id: getRemoval
    tag: Cluster
    role: admin
    relayed: true
    summary: Show the progress of a node's removal
    description: Only with the replicated store. The removal is complete when no replicas remain. It gets 409 if it has been canceled.
    query: {disk: string The value that `POST /cluster/remove` has returned.}
    returns: RemovalProgress
    errors: {409: CANNOT_LEAVE}
  POST /cluster/removal/cancel:
    id: cancelRemoval
    tag: Cluster
    role: admin
    relayed: true
    summary: Let a node that is being removed stay
    description: Only with the replicated store, and only while the node is listed.
    query: {node: string The node's name or cluster address.}
    errors: {404: NODE_NOT_FOUND, 409: CANNOT_CANCEL}
  POST /cluster/recover:
    id: recoverCluster
    tag: Cluster
    role: admin
    relayed: true
    summary: Restart the Raft groups that have lost their quorum
    description: Each group restarts from its best surviving replica, and may lose acknowledged messages. Without `execute=true`, this is a dry run.
    query:
      lost?: string The names or cluster addresses of all unresponsive nodes, separated by commas. Their disks can never rejoin.
      execute?: boolean=false Carry out the recovery.
    returns: RecoveryReport
    errors: {404: NODE_NOT_FOUND, 409: CANNOT_RECOVER}

  GET /info:
    id: getInfo
    tag: Node
    role: monitor
    origin: nsq
    summary: Get the NSQ version that the node implements
    returns: LookupInfo
  GET /debug:
    id: dumpRegistry
    tag: Diagnostics
    role: monitor
    origin: nsq
    summary: Show the whole registry
    returns: Registration[]{} The nodes of each registration, by `CATEGORY:TOPIC:CHANNEL`.
  GET /debug/pprof: *diagnostics

# A schema is a line as above, or has a description and either fields (optionally after those of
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
      state: enum(before_start,held,unread,waiting,waiting_for_key,blocked,fetching,in_flight,deferred,other_channel,dead_lettering,finished,dead_lettered,expired,gave_up,canceled,redriven,filtered,emptied,skipped,dropped,lost,ended) Only `finished` means that a consumer finished it; `ended` means that the outcome is unknown.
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
      cron: *cron
      zone?: *zone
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
  KeyCancellation:
    fields: {topic: TopicName, key: string}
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
  Undo:
    fields:
      undo: string Whether, for how long and how the discarded messages could be replayed.
      from?: Position Where to seek to get them back; absent if there are none, or if that would not get all of them back.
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
  TopicList:
    fields: {topics: 'string[]'}
  ChannelList:
    fields: {channels: 'string[]'}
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
  LookupInfo:
    fields: {version: string}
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
  ImportStatus:
    fields:
      exists: boolean
      paused: boolean
      available_bytes: int64|null What the topic can receive within its `limit-bytes`; null without a limit.
      incarnation: int64 Changes each time the topic is created again; 0 if it is unknown.
      trimmed: boolean Whether retention or a size limit has removed any of the topic's messages.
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
