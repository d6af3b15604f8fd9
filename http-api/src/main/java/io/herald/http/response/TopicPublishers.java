package io.herald.http.response;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.herald.broker.limit.BusiestPublishers.PublisherRate;
import io.herald.broker.limit.TopicTraffic;
import io.herald.broker.limit.TopicTraffic.Counts;
import io.herald.protocol.name.TopicName;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * {@code GET /topic/publishers}: the publishes that a node receives for a topic.
 *
 * @param publishers the busiest ones, with the highest message rate first
 */
public record TopicPublishers(
    TopicName topic, @JsonUnwrapped Counts counts, List<PublisherRate> publishers) {

  /** The traffic is null if the node has not opened the topic. */
  public static TopicPublishers of(TopicName topic, TopicTraffic traffic) {
    return traffic == null
        ? new TopicPublishers(topic, new Counts(0, 0, 0), List.of())
        : new TopicPublishers(topic, traffic.counts(), traffic.busiest());
  }

  /** Adds the publishes that another node receives. */
  public TopicPublishers plus(TopicPublishers other) {
    Map<String, PublisherRate> byName = new LinkedHashMap<>();
    Stream.concat(publishers.stream(), other.publishers.stream())
        .forEach(each -> byName.merge(each.publisher(), each, PublisherRate::plus));
    return new TopicPublishers(
        topic,
        counts.plus(other.counts),
        byName.values().stream().sorted(PublisherRate.ORDER).toList());
  }
}
