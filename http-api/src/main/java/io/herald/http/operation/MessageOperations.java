package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Section;

/** Reading and tracing messages without consuming them. */
public final class MessageOperations {
  private static final String BODY =
      "body?: enum(preview,full,none)=preview How much of each body to return; a preview is the first 1 KiB.";
  private static final String TRACED =
      "channel?: ChannelName The channel; defaults to the whole topic.";

  public static final Operation PEEK =
      Operation.own("GET /channel/peek", "peek", Access.SEARCH_TOPIC, Reach.TOPIC)
          .titled(Section.MESSAGES, "List a channel's messages without consuming them")
          .explained(
              "The filters `id` and `reason` require `state=dead`. A filtered page can be empty although more follow.")
          .takes(
              Shared.CHANNEL,
              "state?: enum(ready,inflight,deferred,waiting_for_key,blocked,dead,gave_up)=ready The messages to list; `ready` includes `waiting_for_key` and `blocked`, and `gave_up` lists the latest ones that clients may have abandoned, since the partition was last loaded.",
              "limit?: 1..1000=10 The maximum number of messages.",
              "skip?: string The `next` field of the previous page.",
              BODY,
              Shared.DEAD_LETTERS,
              Shared.CONTENT)
          .responds("200: PeekedMessages", Shared.NO_CHANNEL);
  public static final Operation SEARCH =
      Operation.own("GET /message/search", "searchMessages", Access.SEARCH_TOPIC, Reach.TOPIC)
          .titled(Section.MESSAGES, "Search a topic's retained messages")
          .takes(
              Shared.TOPIC,
              "partition?: 0..1024 The only partition to search; 1024 is the overflow.",
              "from?: Position=beginning The start of the range; also `last:N`, for the last N messages of each partition.",
              Shared.RANGE_END,
              "order?: enum(oldest,newest)=oldest Which end of the range is searched and listed first.",
              "limit?: 1..1000=100 The maximum number of messages from each partition, or in total with `order=newest`.",
              "scan?: 1..67108864=67108864 The maximum number of bytes to search in each partition.",
              Shared.CONTENT,
              BODY)
          .responds(
              "200: SearchResult", "404: TOPIC_NOT_FOUND PARTITION_NOT_FOUND MESSAGE_NOT_FOUND");
  public static final Operation TRACE =
      Operation.own("GET /message/trace", "traceMessage", Access.SEARCH_TOPIC, Reach.TOPIC)
          .titled(Section.MESSAGES, "Get a message and its state in every channel")
          .takes(Shared.TOPIC, "id: MessageId The message.", BODY)
          .responds("200: TracedMessage", "404: TOPIC_NOT_FOUND MESSAGE_NOT_FOUND");
  public static final Operation ENABLE_TRACING =
      Operation.own("POST /message/trace/enable", "enableTracing", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.MESSAGES, "Record the timelines of new messages")
          .takes(Shared.TOPIC, TRACED, "one_in?: 1..999999999=1 Trace one in this many messages.")
          .responds("200: Settings", Shared.NO_CHANNEL)
          .auditedAs("trace", "traced", "%s");
  public static final Operation DISABLE_TRACING =
      Operation.own(
              "POST /message/trace/disable", "disableTracing", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.MESSAGES, "Stop recording timelines")
          .takes(Shared.TOPIC, TRACED)
          .responds("200: Settings", Shared.NO_CHANNEL)
          .auditedAs("stop", "stopped", "tracing %s");
  public static final Operation READ =
      Operation.own("GET /message/read", "readMessages", Access.SEARCH_TOPIC, Reach.NONE)
          .titled(Section.MESSAGES, "Read a partition in bulk")
          .takes(
              Shared.TOPIC,
              "partition?: 0..1024=0 The partition; 1024 is the overflow.",
              "from?: Position=beginning Where to start; also `last:N`.",
              "keys?: boolean=false Whether messages with a partition key include it, in frames of type 4.")
          .responds(
              "200: application/octet-stream: binary About 1 MiB of message frames.",
              "404: TOPIC_NOT_FOUND PARTITION_NOT_FOUND MESSAGE_NOT_FOUND")
          .with(
              Part.RESPONSE_HEADERS,
              "Herald-From: int64 The offset of the first message.",
              "Herald-Next: int64 The offset to continue from.",
              "Herald-End: int64 The end of the partition.");

  private MessageOperations() {}
}
