package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.Subject;
import io.herald.broker.stats.Count;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.diagnosis.Diagnosis;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.StatsReading;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A channel's counters and clients, from the {@code /stats} of the nodes. */
record NodeStats(NodeResponses responses, ChannelSum total, Map<String, JsonNode> parts) {
  static NodeStats of(NodeOptions node, Subject subject) throws NodeException {
    NodeResponses responses =
        node.call(
            subject.at(MonitorOperations.STATS).with("format", "json").with("include_mem", false));
    for (ChannelSum sum : responses.sums()) {
      if (sum.isSelectedBy(subject.topic(), subject.channel())) {
        NodeStats stats = new NodeStats(responses, sum, new LinkedHashMap<>());
        responses.byNode().forEach(stats::addParts);
        return stats;
      }
    }
    responses.requireAll();
    throw node.missing(subject);
  }

  private void addParts(String node, JsonNode stats) {
    for (JsonNode topic : stats.path("topics")) {
      for (JsonNode channel : topic.path("channels")) {
        if (channel.path("channel_name").asText().equals(total.channel())) {
          parts.put(StatsReading.leader(topic, node), channel);
        }
      }
    }
  }

  Optional<Diagnosis> diagnosis(NodeOptions node) {
    return Diagnosis.of(responses.channels(node.isThisNode(), Map.of()), Instant.now()).stream()
        .findFirst();
  }

  /** The channel's stats over all nodes, in the format of {@code /stats}. */
  ObjectNode sum() {
    ObjectNode json = JsonNodeFactory.instance.objectNode();
    parts.values().forEach(part -> json.setAll((ObjectNode) part));
    json.remove(List.of("backlog", ChannelPart.CLIENT_IDS));
    if (parts.size() > 1) { // percentiles cannot be summed
      json.remove(List.of("e2e_processing_latency", "finish_delay"));
    }
    for (Count count : Count.values()) {
      if (json.has(count.field())) {
        json.put(count.field(), total.counts().value(count));
      }
    }
    json.putArray("clients").addAll(ChannelSum.clients(parts.values()));
    return json.put(
            Count.DEPTH.field(), total.waiting() - total.counts().value(Count.BLOCKED_DEPTH))
        .put("client_count", total.consumers())
        .put("paused", total.isPaused());
  }
}
