package io.herald.broker.request;

import io.herald.broker.request.BrokerException.Reason;
import io.herald.config.ChannelSettings;
import io.herald.config.ChannelSettings.OnFailure;
import io.herald.config.OrderBy;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * How ordering constrains a topic's partitions. A channel orders each partition separately, so all
 * messages with the same key must be in one partition. Changes that would break this are rejected.
 * What Herald cannot prevent is reported as a warning.
 */
public final class OrderingRules {
  private static final String INDEPENDENT_NODES =
      "Order is guaranteed only within each node, because nodes store their messages independently."
          + " Publish all messages of a key to the same node, or use --store=replicated.";

  private static final String MOVED_KEYS =
      "Keys were remapped when partitions were added. A key's newer messages can overtake any"
          + " unfinished or replayed messages from before that.";

  private OrderingRules() {}

  /**
   * Checks that the channels' ordering and max-in-flight work on a topic with this many partitions.
   *
   * @throws BrokerException INVALID if messages with the same key could be in different partitions
   */
  public static void requireOnePartition(Map<ChannelName, SettingValues> channels, int partitions) {
    channels.forEach(
        (channel, values) -> {
          OrderBy orderBy = orderBy(values);
          if (partitions > 1 && orderBy.needsOnePartition()) {
            throw new BrokerException(
                Reason.INVALID,
                ("order-by=%s on channel %s needs a topic with one partition, not %d, because"
                        + " messages with the same key could go to different partitions; with"
                        + " several partitions, publish with key= and use order-by=key")
                    .formatted(orderBy, channel, partitions));
          } else if (partitions > 1 && limitsInFlight(values)) {
            throw new BrokerException(
                Reason.INVALID,
                ("max-in-flight on channel %s needs a topic with one partition, not %d, because"
                        + " each partition delivers independently")
                    .formatted(channel, partitions));
          }
        });
  }

  /** Whether any of these channels limits its topic to one partition. */
  public static boolean needsOnePartition(Map<ChannelName, SettingValues> channels) {
    return orders(channels).anyMatch(OrderBy::needsOnePartition)
        || channels.values().stream().anyMatch(OrderingRules::limitsInFlight);
  }

  static boolean limitsInFlight(SettingValues values) {
    return ChannelSettings.maxInFlightIn(values.byName()) > 0;
  }

  /** Whether partition keys determine the order of delivery, so that they must not move. */
  public static boolean ordersByKey(TopicState topic) {
    return topic.spec().isOrdered()
        || orders(topic.config().channels())
            .anyMatch(each -> each.equals(OrderBy.KEY) || each.equals(OrderBy.PARTITION));
  }

  /** The partition of a key, if keys are spread over this many. */
  public static int partitionOf(String key, int keyPartitions) {
    return TopicSpec.of(keyPartitions).partitionOf(key);
  }

  private static Stream<OrderBy> orders(Map<ChannelName, SettingValues> channels) {
    return channels.values().stream().map(OrderingRules::orderBy);
  }

  private static OrderBy orderBy(SettingValues values) {
    return ChannelSettings.orderByIn(values.byName());
  }

  /**
   * Warns the operator who has just configured a channel's ordering or limits about their scope.
   *
   * @param hasIndependentNodes whether other nodes may store their own part of the topic
   */
  public static List<String> warnings(
      TopicSpec topic, ChannelSettings channel, boolean hasIndependentNodes) {
    return Stream.concat(
            orderWarnings(topic, channel, hasIndependentNodes).stream(),
            DeliveryRules.warnings(channel, hasIndependentNodes).stream())
        .toList();
  }

  private static List<String> orderWarnings(
      TopicSpec topic, ChannelSettings channel, boolean hasIndependentNodes) {
    if (!topic.isOrdered() && !channel.orderBy().isSet()) {
      return channel.orderOnFailure() == OnFailure.BLOCK
          ? List.of("The setting order-on-failure has no effect unless order-by is set.")
          : List.of();
    }
    List<String> warnings = new ArrayList<>();
    if (hasIndependentNodes) {
      warnings.add(INDEPENDENT_NODES);
    }
    if (topic.hasMovedKeys()) {
      warnings.add(MOVED_KEYS);
    }
    if (channel.orderOnFailure() == OnFailure.BLOCK && channel.maxAttempts().isEmpty()) {
      warnings.add(
          "Set max-attempts too. Without it, a message that a standard NSQ client keeps"
              + " requeuing never blocks its key, and the client may discard it.");
    }
    if (channel.orderBy().equals(OrderBy.PARTITION)
        && !topic.isOrdered()
        && topic.partitions() > 1) {
      warnings.add(
          "Messages without a key can go to any of the %d partitions, even from one publisher."
              .formatted(topic.partitions()));
    }
    return warnings;
  }

  /**
   * A topic's partitions after an expansion.
   *
   * @param keyPartitions the number of partitions that keys are spread over
   * @param warnings what the expansion means for ordering, as sentences
   */
  public record Expanded(int partitions, int keyPartitions, List<String> warnings)
      implements PartitionResult {

    public static Expanded of(TopicState topic) {
      TopicSpec spec = topic.spec();
      List<String> warnings = new ArrayList<>();
      if (spec.keyPartitions() < spec.partitions()) {
        warnings.add(
            ("%s, keys stay on %d of the %d partitions. The others receive"
                    + " only messages %s. To spread the keys, stop the publishers, let the"
                    + " channels drain, and expand the topic again with remap-keys.")
                .formatted(
                    ordersByKey(topic)
                        ? "To preserve their order"
                        : "So that deferred messages can be canceled",
                    spec.keyPartitions(),
                    spec.partitions(),
                    spec.isOrdered() ? "that specify a partition" : "without a key"));
      } else if (spec.hasMovedKeys() && ordersByKey(topic)) {
        warnings.add(MOVED_KEYS);
      }
      return new Expanded(spec.partitions(), spec.keyPartitions(), warnings);
    }
  }
}
