package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Port;
import io.herald.http.operation.Operation.Section;

/** Creating, describing, changing and deleting topics. */
public final class TopicOperations {
  public static final Operation CREATE =
      Operation.nsq("POST /topic/create", "createTopic", Access.MANAGE_TOPIC, Reach.ONE_OF_TOPIC)
          .titled(Section.TOPICS, "Create a topic")
          .explained(
              "Succeeds if the topic already exists. To include settings and channels, use `/topic/apply`.")
          .takes(
              Shared.TOPIC,
              "partition_num?: 1..1024 The number of partitions of a new topic.",
              "ordered?: boolean=false Whether messages with the same key are delivered in order.",
              "orderedmulti?: boolean=false Youzan's name for `ordered`.")
          .with(
              Part.GUARDED,
              "partition_num",
              "partitions",
              "ordered",
              "orderedmulti",
              "channels",
              "TOPIC_SETTINGS")
          .responds("409: TOPIC_NOT_ORDERED")
          .auditedAs("create", "created", "%s");
  public static final Operation APPLY =
      Operation.own("POST /topic/apply", "applyTopic", Access.ADMIN_TOPIC, Reach.SETTINGS)
          .on(Port.BOTH)
          .titled(Section.TOPICS, "Create or update a topic and its channels")
          .explained(
              "No channel or schedule is deleted, and settings that the body omits keep their values.")
          .takes(Shared.TOPIC, Shared.THIS_NODE, Shared.CONFIRMED)
          .with(Part.HEADERS, Shared.RESTORED)
          .with(Part.BODY, "application/json: TopicDeclaration At most 64 KiB.")
          .responds(
              "200: AppliedTopic",
              "409: TOPIC_NOT_ORDERED CONFIRMATION_REQUIRED THIS_NODE_REQUIRED",
              "413: BODY_TOO_BIG");
  public static final Operation EXPAND =
      Operation.youzan(
              "POST /topic/partition/expand", "expandTopic", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Add partitions to a topic")
          .explained(
              "If the topic or one of its channels is ordered, keys stay on their partitions. A topic with a channel that is ordered by a header, a JSON field or the publisher cannot be expanded.")
          .takes(
              Shared.TOPIC,
              "partition_num: 1..1024 The new total number of partitions.",
              "remap-keys?: boolean=false Whether to spread the keys over all partitions, even if they are ordered. Stop the publishers first. Rejected while an ordered channel has unfinished messages.")
          .with(Part.GUARDED, "partition_num", "partitions", "remap-keys")
          .responds("200: ExpandedTopic", Shared.NO_TOPIC)
          .auditedAs("add", "added", "partitions to %s");
  public static final Operation DESCRIBE =
      Operation.own("GET /topic/describe", "describeTopic", Access.MONITOR_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Describe a topic's partitions and the lag of its channels")
          .takes(Shared.TOPIC)
          .responds("200: TopicDescription", Shared.NO_TOPIC);
  public static final Operation PUBLISHERS =
      Operation.own("GET /topic/publishers", "listPublishers", Access.READ_TOPIC, Reach.RECEIVERS)
          .titled(Section.TOPICS, "List a topic's busiest publishers")
          .explained("Covers the publishes that this node receives, wherever they are stored.")
          .takes(Shared.TOPIC)
          .responds("200: TopicPublishers", Shared.NO_TOPIC);
  public static final Operation SETTINGS =
      Operation.own("GET /topic/config", "getTopicSettings", Access.MONITOR_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Get a topic's settings")
          .takes(Shared.TOPIC)
          .responds("200: Settings", Shared.NO_TOPIC);
  public static final Operation CONFIGURE =
      Operation.own("POST /topic/config", "updateTopicSettings", Access.ADMIN_TOPIC, Reach.SETTINGS)
          .titled(Section.TOPICS, "Change a topic's settings")
          .explained("At least one setting is required. An empty value resets a setting.")
          .takes(Shared.TOPIC, Shared.CONFIRMED, "TOPIC_SETTINGS: string")
          .responds("200: Settings", Shared.NO_TOPIC, "409: CONFIRMATION_REQUIRED")
          .auditedAs("change", "changed", "settings of %s");
  public static final Operation PAUSE =
      Operation.nsq("POST /topic/pause", "pauseTopic", Access.MANAGE_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Stop passing messages to a topic's channels")
          .takes(Shared.TOPIC)
          .with(Part.GUARDED, "dry_run")
          .responds(Shared.NO_TOPIC)
          .auditedAs("pause", "paused", "%s");
  public static final Operation UNPAUSE =
      Operation.nsq("POST /topic/unpause", "unpauseTopic", Access.MANAGE_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Resume a paused topic")
          .takes(Shared.TOPIC)
          .with(Part.GUARDED, "dry_run")
          .responds(Shared.NO_TOPIC)
          .auditedAs("unpause", "unpaused", "%s");
  public static final Operation EMPTY =
      Operation.nsq("POST /topic/empty", "emptyTopic", Access.MANAGE_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Discard the messages that have not reached a channel")
          .explained(
              "These are the messages of a topic that has no channel, and those that a paused topic holds. The channels keep their backlogs.")
          .takes(
              Shared.TOPIC,
              "channels?: boolean Also discard the messages of all channels.",
              "dry_run?: boolean Optional, and must be `false`. Emptying has no preview.")
          .with(Part.GUARDED, "dry_run", "channels")
          .responds(Shared.NO_TOPIC)
          .auditedAs("empty", "emptied", "%s");
  public static final Operation UNDO =
      Operation.own("GET /topic/undo", "describeUndo", Access.MONITOR_TOPIC, Reach.TOPIC)
          .titled(
              Section.TOPICS,
              "Tell whether emptying a topic or channel, or deleting a channel, could be undone")
          .takes(
              Shared.TOPIC,
              "channel?: ChannelName Without it, the whole topic.",
              "action: enum(empty,delete) Deleting a topic can never be undone, so `delete` needs a channel.")
          .responds("200: Undo", Shared.NO_CHANNEL)
          .with(
              Part.FIELDS,
              "undo: string Whether, for how long and how the discarded messages could be replayed.",
              "from?: Position Where to seek to get them back; absent if there are none, or if that would not get all of them back.");
  public static final Operation SKIP_LOST =
      Operation.own("POST /topic/skip-lost", "skipLost", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Skip the messages that are permanently lost")
          .explained(
              "All channels skip the messages whose only copy is missing from the store, or is a missing or corrupt object in the archive. It fails with 503 while the store or the archive cannot be read.")
          .takes(
              Shared.TOPIC,
              Shared.CONFIRMED,
              "archive_lost?: boolean=false Proceed even if the objects were uploaded to a different archive, because that one is permanently lost.")
          .responds(
              "200: LostMessages", Shared.NO_TOPIC, "409: CONFIRMATION_REQUIRED DIFFERENT_ARCHIVE")
          .auditedAs("skip", "skipped", "lost messages in %s");
  public static final Operation DELETE =
      Operation.nsq("POST /topic/delete", "deleteTopic", Access.MANAGE_TOPIC, Reach.DELETION)
          .titled(Section.TOPICS, "Delete a topic with its channels and messages")
          .takes(Shared.TOPIC)
          .with(Part.GUARDED, "dry_run")
          .responds(Shared.NO_TOPIC, "409: TOPIC_IS_SHARED")
          .auditedAs("delete", "deleted", "%s");

  private TopicOperations() {}
}
