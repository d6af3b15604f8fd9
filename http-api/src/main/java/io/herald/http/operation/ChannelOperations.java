package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Section;

/** Creating, changing, moving and deleting channels, and their keys and dead letters. */
public final class ChannelOperations {
  private static final String PARTITION =
      "partition?: 0..32767 The only partition to move; 0 includes the overflow, unless the position is an offset. It cannot be combined with a message ID.";
  private static final String NOT_FOUND =
      "404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND PARTITION_NOT_FOUND MESSAGE_NOT_FOUND";

  public static final Operation CREATE =
      Operation.nsq("POST /channel/create", "createChannel", Access.MANAGE_TOPIC, Reach.SEEK)
          .titled(Section.CHANNELS, "Create a channel")
          .explained(
              "Without `from`, the channel starts at the next message and may already exist, and the response is empty.")
          .takes(
              Shared.CHANNEL,
              "from?: Position Where the channel starts.",
              "dry_run?: boolean=false With `from`, only report where the channel would start.",
              "confirm?: boolean=false Proceed even if the topic's first channel skips messages that were waiting for it.")
          .with(Part.GUARDED, "from", "dry_run", "CHANNEL_SETTINGS")
          .responds(
              "200?: CreatedChannel", Shared.NO_TOPIC, "409: CHANNEL_EXISTS CONFIRMATION_REQUIRED")
          .auditedAs("create", "created", "%s");
  public static final Operation SETTINGS =
      Operation.own("GET /channel/config", "getChannelSettings", Access.MONITOR_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Get a channel's settings")
          .takes(Shared.CHANNEL)
          .responds("200: Settings", Shared.NO_CHANNEL);
  public static final Operation CONFIGURE =
      Operation.own(
              "POST /channel/config", "updateChannelSettings", Access.ADMIN_TOPIC, Reach.SETTINGS)
          .titled(Section.CHANNELS, "Change a channel's settings")
          .explained("At least one setting is required. An empty value resets a setting.")
          .takes(Shared.CHANNEL, Shared.CONFIRMED, "CHANNEL_SETTINGS: string")
          .with(Part.HEADERS, Shared.RESTORED)
          .responds("200: Settings", Shared.NO_CHANNEL, "409: CONFIRMATION_REQUIRED")
          .auditedAs("change", "changed", "settings of %s");
  public static final Operation PAUSE =
      Operation.nsq("POST /channel/pause", "pauseChannel", Access.MANAGE_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Stop delivering a channel's messages")
          .takes(Shared.CHANNEL)
          .with(Part.GUARDED, "dry_run")
          .responds(Shared.NO_CHANNEL)
          .auditedAs("pause", "paused", "%s");
  public static final Operation UNPAUSE =
      Operation.nsq("POST /channel/unpause", "unpauseChannel", Access.MANAGE_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Resume a paused channel")
          .takes(Shared.CHANNEL)
          .with(Part.GUARDED, "dry_run")
          .responds(Shared.NO_CHANNEL)
          .auditedAs("unpause", "unpaused", "%s");
  public static final Operation EMPTY =
      Operation.nsq("POST /channel/empty", "emptyChannel", Access.MANAGE_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Discard a channel's messages")
          .takes(Shared.CHANNEL)
          .with(Part.GUARDED, "dry_run")
          .responds(Shared.NO_CHANNEL)
          .auditedAs("empty", "emptied", "%s");
  public static final Operation DELETE =
      Operation.nsq("POST /channel/delete", "deleteChannel", Access.MANAGE_TOPIC, Reach.DELETION)
          .titled(Section.CHANNELS, "Delete a channel")
          .takes(Shared.CHANNEL)
          .with(Part.GUARDED, "dry_run")
          .responds(Shared.NO_CHANNEL)
          .auditedAs("delete", "deleted", "%s");
  public static final Operation SEEK =
      Operation.own("POST /channel/seek", "seekChannel", Access.ADMIN_TOPIC, Reach.SEEK)
          .titled(Section.CHANNELS, "Replay or skip messages")
          .takes(
              Shared.CHANNEL,
              "to: Position Where the channel continues.",
              PARTITION,
              Shared.CONFIRMED)
          .responds("200: SeekResult", NOT_FOUND, "409: CONFIRMATION_REQUIRED")
          .auditedAs("move", "moved", "%s to another message");
  public static final Operation SET_OFFSET =
      Operation.youzan(
              "POST /channel/setoffset", "setChannelOffset", Access.ADMIN_TOPIC, Reach.NONE)
          .titled(Section.CHANNELS, "Replay or skip messages (Youzan's form of /channel/seek)")
          .takes(
              Shared.CHANNEL, PARTITION, "dry_run?: boolean=false Only report what would happen.")
          .with(Part.GUARDED, "dry_run", "partition")
          .with(
              Part.BODY,
              "text/plain: string `timestamp:SECONDS`, `msgcount:N`, or `special:-1` for the end.")
          .responds("200: SeekResult", NOT_FOUND)
          .auditedAs("move", "moved", "%s to another message");
  public static final Operation CANCEL =
      Operation.own("POST /channel/cancel", "cancelDeferred", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Cancel deferred messages")
          .takes(Shared.CHANNEL, "id: MessageId[] Up to 100 messages.")
          .responds(
              "200: Cancellation",
              "404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND MESSAGE_NOT_FOUND MESSAGE_NOT_DEFERRED")
          .auditedAs("cancel", "canceled", "a deferred message in %s");
  public static final Operation KEYS =
      Operation.own("GET /channel/keys", "listKeys", Access.SEARCH_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "List the busiest keys of an ordered channel")
          .takes(Shared.CHANNEL, "limit?: 1..100=20 The maximum number of keys.")
          .responds("200: ChannelKeys", Shared.NO_CHANNEL);
  public static final Operation UNBLOCK =
      Operation.own("POST /channel/unblock", "unblockKeys", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Retry or skip messages that block their keys")
          .explained("The response is sent after the change and any dead letters are stored.")
          .takes(
              Shared.CHANNEL,
              "action: enum(retry,skip) `retry` redelivers the message and resets its attempt count; `skip` dead-letters it.",
              "id?: MessageId The blocked message; defaults to all of them.")
          .responds(
              "200: UnblockResult",
              "404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND PARTITION_NOT_FOUND MESSAGE_NOT_BLOCKED")
          .auditedAs("unblock", "unblocked", "keys in %s");
  public static final Operation REDRIVE =
      Operation.own("POST /channel/redrive", "redrive", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Redrive dead letters to their channel")
          .takes(
              Shared.CHANNEL,
              Shared.DEAD_LETTERS,
              Shared.CONTENT,
              "limit?: 1..10000=1000 The maximum number of messages.",
              "dry_run?: boolean=false Only count the messages.")
          .responds("200: RedriveResult", Shared.NO_CHANNEL)
          .auditedAs("redrive", "redrove", "dead letters to %s");
  public static final Operation REPLAY =
      Operation.own("POST /channel/replay", "replay", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Deliver some past messages again to one channel")
          .explained(
              "Republishes the matching messages for this channel only, in the order of each partition. While `more` is true, repeat the request with `skip`. After 503 or 504, repeat it with the same `once`.")
          .takes(
              Shared.CHANNEL,
              Shared.CONTENT,
              "from: Position The start of the range.",
              Shared.RANGE_END,
              "partition?: 0..1024 The only partition to replay; 0 includes the overflow, which is 1024.",
              "limit?: 1..10000=1000 The maximum number of messages in this page.",
              "skip?: string The `next` field of the previous page, from the same node if nodes are independent.",
              "once?: Key Requests with the same key replay no message twice within `--dedup-window`.",
              "dry_run?: boolean=false Only count the messages.")
          .responds(
              "200: ReplayResult", "404: TOPIC_NOT_FOUND CHANNEL_NOT_FOUND PARTITION_NOT_FOUND")
          .auditedAs("replay", "replayed", "messages to %s");
  public static final Operation DEAD_REASONS =
      Operation.own(
              "GET /channel/dead/reasons", "countDeadLetters", Access.SEARCH_TOPIC, Reach.TOPIC)
          .titled(Section.CHANNELS, "Count a channel's dead letters by reason")
          .takes(Shared.CHANNEL, Shared.DEAD_LETTERS, Shared.CONTENT)
          .responds("200: DeadLetterReasons", Shared.NO_CHANNEL);

  private ChannelOperations() {}
}
