package io.herald.http.stats;

import static io.herald.broker.stats.Count.ACTIVE_KEYS;
import static io.herald.broker.stats.Count.BLOCKED_KEYS;
import static io.herald.broker.stats.Count.CHANNEL_COUNTERS;
import static io.herald.broker.stats.Count.DEPTH;
import static io.herald.broker.stats.Count.EXPIRES;
import static io.herald.broker.stats.Count.FINISHED;
import static io.herald.broker.stats.Count.GAVE_UP;
import static io.herald.broker.stats.Count.IN_FLIGHT;
import static io.herald.broker.stats.Count.MESSAGES;
import static io.herald.broker.stats.Count.ORDER_LIMIT;
import static io.herald.broker.stats.Count.READY;
import static io.herald.broker.stats.Count.REQUEUED;
import static io.herald.broker.stats.Count.SLOW;
import static io.herald.broker.stats.Count.WAITING_FOR_KEY;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.diagnosis.ChannelState.Coverage;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * A channel across all nodes.
 *
 * @param consumers the connections; one that several nodes report counts once
 * @param receivedPerSecond initially {@link Rates#UNKNOWN}, as is {@code finishedPerSecond}
 * @param parts by node name
 */
public record ChannelSum(
    String topic,
    String channel,
    boolean isPaused,
    String orderBy,
    @JsonIgnore Counts counts,
    int consumers,
    double receivedPerSecond,
    double finishedPerSecond,
    @JsonIgnore Map<String, ChannelPart> parts)
    implements Unfinished {

  @Override
  public Counts ofChannels() {
    return counts;
  }

  /** One node's part of a channel, without rates. */
  public static ChannelSum of(String node, String topic, ChannelPart part) {
    return of(node, topic, part, part.counts(), 0);
  }

  static ChannelSum of(String node, String topic, ChannelPart now, Counts before, double seconds) {
    return new ChannelSum(
        topic,
        now.channel(),
        now.isPaused(),
        now.orderBy(),
        now.counts(),
        now.consumers(),
        Rates.received(now.counts(), before, seconds),
        Rates.finished(now.counts(), before, seconds),
        Map.of(node, now));
  }

  /** Adds the channel's part on another node. */
  public ChannelSum plus(ChannelSum other) {
    Map<String, ChannelPart> both = new HashMap<>(parts);
    both.putAll(other.parts);
    return new ChannelSum(
        topic,
        channel,
        isPaused || other.isPaused,
        orderBy.isEmpty() ? other.orderBy : orderBy,
        counts.plus(other.counts),
        consumers(both.values()),
        Rates.add(receivedPerSecond, other.receivedPerSecond),
        Rates.add(finishedPerSecond, other.finishedPerSecond),
        both);
  }

  /** The consumers of an independent node have no IDs, and no other node reports them. */
  private static int consumers(Collection<ChannelPart> parts) {
    Set<Long> ids = new HashSet<>();
    int others = 0;
    for (ChannelPart part : parts) {
      ids.addAll(part.consumerIds());
      others += part.consumerIds().isEmpty() ? part.consumers() : 0;
    }
    return ids.size() + others;
  }

  /**
   * Lists each consumer once, with its counters summed over the nodes. Its other fields are those
   * of the first node that lists it.
   *
   * @param parts the channel's object in the {@code /stats?format=json} of each node
   */
  public static List<JsonNode> clients(Collection<JsonNode> parts) {
    List<JsonNode> clients = new ArrayList<>();
    Map<Long, ObjectNode> byId = new HashMap<>();
    for (JsonNode part : parts) {
      for (int n = 0; n < part.path("clients").size(); n++) {
        JsonNode id = part.path(ChannelPart.CLIENT_IDS).path(n);
        JsonNode client = part.path("clients").path(n);
        if (!id.isNumber() || !(client instanceof ObjectNode fields)) {
          clients.add(client);
        } else if (byId.containsKey(id.asLong())) {
          addClient(byId.get(id.asLong()), client);
        } else {
          ObjectNode sum = fields.objectNode().setAll(fields);
          byId.put(id.asLong(), sum);
          clients.add(sum);
        }
      }
    }
    return clients;
  }

  private static void addClient(ObjectNode sum, JsonNode part) {
    for (Count count : List.of(READY, IN_FLIGHT, MESSAGES, FINISHED, REQUEUED)) {
      sum.put(count.field(), sum.path(count.field()).asLong() + part.path(count.field()).asLong());
    }
    if (part.path(SLOW.field()).asBoolean()) {
      sum.put(SLOW.field(), true);
    }
  }

  /**
   * The input of a diagnosis.
   *
   * @param names the display names of the nodes, as far as they are known
   */
  public ChannelState state(Map<String, String> names, Coverage coverage) {
    Map<String, ChannelPart> named = new TreeMap<>();
    parts.forEach((node, part) -> named.put(names.getOrDefault(node, node), part));
    return new ChannelState(topic, named, coverage);
  }

  /** An empty name selects all. */
  public boolean isSelectedBy(String topicName, String channelName) {
    return (topicName.isEmpty() || topicName.equals(topic))
        && (channelName.isEmpty() || channelName.equals(channel));
  }

  @JsonProperty
  public long waiting() {
    return counts.value(DEPTH);
  }

  @JsonProperty
  public long gaveUp() {
    return counts.value(GAVE_UP);
  }

  @JsonProperty
  public long activeKeys() {
    return counts.value(ACTIVE_KEYS);
  }

  @JsonProperty
  public long waitingForKey() {
    return counts.value(WAITING_FOR_KEY);
  }

  @JsonProperty
  public long blockedKeys() {
    return counts.value(BLOCKED_KEYS);
  }

  @JsonProperty("limit_reached")
  public boolean isLimitReached() {
    return counts.value(ORDER_LIMIT) > 0;
  }

  /** {@link Count#EXPIRES} in Unix milliseconds. */
  @JsonProperty
  public long expiresAt() {
    return TimeUnit.NANOSECONDS.toMillis(counts.value(EXPIRES));
  }

  @JsonAnyGetter
  public Map<String, Long> counters() {
    return CHANNEL_COUNTERS.stream().collect(Collectors.toMap(Count::label, counts::value));
  }
}
