package io.herald.lookup.registry;

import io.herald.lookup.registry.LookupRegistry.NodeResponse;
import io.herald.lookup.registry.LookupRegistry.TopicResponse;
import java.util.List;
import java.util.Optional;

/** The known nsqds and their topics. */
public interface Directory {
  /** The producers that have a topic. */
  Optional<TopicResponse> lookup(String topic);

  /** The names of all topics, sorted. */
  List<String> topics();

  /** The names of a topic's channels, sorted; empty for an unknown topic. */
  List<String> channels(String topic);

  /** All producers with their topics. */
  List<NodeResponse> nodes();

  /** All producers without their topics, which is faster if there are many. */
  List<ProducerInfo> producers();
}
