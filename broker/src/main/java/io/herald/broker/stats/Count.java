package io.herald.broker.stats;

import io.herald.broker.delivery.Proximity;
import java.util.List;
import java.util.stream.Stream;

/**
 * All counters for topics, channels and clients. Unless noted otherwise, they start at zero when
 * the node starts. For counters that survive a partition move, see {@link Counts#total}.
 */
public enum Count {
  /** Messages waiting for delivery, or waiting in a topic that is paused or has no channel. */
  DEPTH("depth"),
  /** Delivered and not finished. */
  IN_FLIGHT("in_flight_count"),
  /** Not yet due (DPUB, or REQ with a delay). */
  DEFERRED("deferred_count"),
  /** Published to a topic, received by a channel, or sent (and resent) to a client. */
  MESSAGES("message_count"),
  /** Size of the bodies of published messages. */
  MESSAGE_BYTES("message_bytes"),
  /** Deliveries to consumers in this node's zone. Stays 0 if the node has no zone or region. */
  ZONE_LOCAL("zone_local_msg_count"),
  REGION_LOCAL("region_local_msg_count"),
  GLOBAL("global_msg_count"),
  REQUEUED("requeue_count", "requeued", "Messages requeued by consumers (REQ)."),
  TIMED_OUT("timeout_count", "timed_out", "Messages requeued because they timed out."),
  /** Finished by consumers (FIN). */
  FINISHED("finish_count"),
  /** Unfinished messages dropped because the topic was full. Counts from the channel's creation. */
  DROPPED("dropped_count"),
  /** Moved to the dead-letter topic since the channel was created. */
  DEAD_LETTERED("dead_lettered_count"),
  /** Messages that expired before delivery. Counts from the channel's creation. */
  EXPIRED("expired_count"),
  /** FINs with which a client library may have abandoned a message at its own attempt limit. */
  GAVE_UP("gave_up_count"),
  /** When {@link #GAVE_UP} last increased, in nanoseconds since the epoch; 0 = never. */
  GAVE_UP_AT("gave_up_timestamp"),
  /** When a repeatedly failing message was last delivered, in epoch nanoseconds; 0 = never. */
  RETRIED_AT("retried_timestamp"),
  /**
   * The publish time of the oldest waiting or in-flight message, in nanoseconds since the epoch; 0
   * if there is none. Deferred messages use their due time. The value lags by at most one second.
   */
  OLDEST("oldest_timestamp"),
  /** When an unused channel will be deleted, in epoch nanoseconds; 0 unless that is soon. */
  EXPIRES("expires_timestamp"),
  /** Keys of an ordered channel that have an unfinished message. */
  ACTIVE_KEYS("active_key_count"),
  /** The part of {@link #DEPTH} that waits for an earlier message with the same key. */
  WAITING_FOR_KEY("waiting_for_key_count"),
  /** Keys that wait for an operator to retry or skip their failed message. */
  BLOCKED_KEYS("blocked_key_count"),
  /**
   * The part of {@link #DEPTH} that waits behind blocked keys. The JSON of {@code /stats} excludes
   * it from {@code depth}, because autoscalers would start consumers that have nothing to do.
   */
  BLOCKED_DEPTH("blocked_depth"),
  /** Partitions in which an ordered channel has stopped reading ahead to limit its memory use. */
  ORDER_LIMIT("order_limit_count"),
  /** A bit mask with one bit for each {@link Obstacle} that prevents delivery. */
  OBSTACLES("obstacles"),
  /** Messages that an ordered channel has read and does not order, because they have no key. */
  UNKEYED("unkeyed_count"),
  /** Messages in the topic's log; 0 for an ephemeral topic. */
  STORED("stored_count"),
  /** Uncompressed size of the messages in the topic's log, whether local or archived. */
  STORED_BYTES("stored_bytes"),
  /** The space that the topic's log takes on this node's disk; 0 with Cassandra. */
  DISK_BYTES("disk_bytes"),
  /** The part of {@link #DISK_BYTES} that can be freed, because it is finished or archived. */
  RECLAIMABLE_BYTES("reclaimable_bytes"),
  /** The space that the topic's log takes in the archive. */
  ARCHIVED_BYTES("archived_bytes"),
  /** Messages rejected because there was no space or the store failed. */
  REJECTED("rejected_count"),
  /**
   * The part of the {@link #MESSAGES} total that earlier leaders counted. It jumps when a partition
   * moves, so rates exclude it. This and the next three values are derived when statistics are
   * read.
   */
  INHERITED("inherited_count"),
  /** The part of {@link #DEPTH} that nsqd would keep on disk. */
  BACKEND_DEPTH("backend_depth"),
  /** The part of {@link #DEPTH} that has low priority. */
  OVERFLOW_DEPTH("overflow_depth"),
  /** The estimated stored size of a channel's unfinished messages. */
  BACKLOG_BYTES("backlog_bytes"),
  /** The number of partitions in which this consumer is much slower than another, or times out. */
  SLOW("slow"),
  /** The number of messages that the client may have in flight (RDY). */
  READY("ready_count");

  /**
   * The counts that have a label. They appear automatically, per channel, in {@code /stats}, {@code
   * /metrics}, statsd, the command line and the console. Other counts must be added to each output.
   */
  public static final List<Count> CHANNEL_COUNTERS =
      Stream.of(values()).filter(count -> !count.label.isEmpty()).toList();

  /** The gauges that {@code /stats} and statsd report only for ordered channels. */
  public static final List<Count> OF_ORDERING =
      List.of(ACTIVE_KEYS, WAITING_FOR_KEY, BLOCKED_KEYS, ORDER_LIMIT);

  private final String field;
  private final String label;
  private final String description;

  Count(String field) {
    this(field, "", "");
  }

  Count(String field, String label, String description) {
    this.field = field;
    this.label = label;
    this.description = description;
  }

  /** The name in {@code /stats?format=json} and statsd; nsqd's name, if the meaning is the same. */
  public String field() {
    return field;
  }

  /** The title in tables and in the console, and LABEL in {@code herald_channel_LABEL_messages}. */
  public String label() {
    return label;
  }

  /** The HELP text in {@code /metrics}. */
  public String description() {
    return description;
  }

  /** The counter of deliveries to consumers at this proximity. */
  public static Count deliveries(Proximity proximity) {
    return switch (proximity) {
      case ZONE -> ZONE_LOCAL;
      case REGION -> REGION_LOCAL;
      case ELSEWHERE -> GLOBAL;
    };
  }

  /** Combines the values of two partitions or nodes. */
  public long combine(long one, long other) {
    if (this == GAVE_UP_AT || this == RETRIED_AT) {
      return Math.max(one, other);
    } else if (this == OBSTACLES) {
      return one | other;
    } else if (this != OLDEST && this != EXPIRES) {
      return one + other;
    }
    return one == 0 || (other != 0 && other < one) ? other : one;
  }
}
