package io.herald.cluster.membership;

import io.herald.config.DataSettings;
import io.herald.config.Endpoint;
import java.util.Map;
import java.util.Optional;

/** What the nodes of a shared store compare in their heartbeats. No method may block. */
public interface SharedState {
  /** The empty state of independent nodes, which share no store. */
  SharedState NONE = new SharedState() {};

  /**
   * With the replicated store, the cluster's ID, or an empty string until this node has learned it.
   * With the other stores, an empty Optional.
   */
  default Optional<String> clusterId() {
    return Optional.empty();
  }

  default Optional<DataSettings> settings() {
    return Optional.empty();
  }

  /** Called periodically with the settings of the other nodes of this cluster that respond. */
  default void received(Map<Endpoint, DataSettings> others) {}
}
