package io.herald.cluster.membership;

import io.herald.config.DataSettings;
import io.herald.config.Endpoint;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The state that nodes with a shared store compare through heartbeats. No method may block. */
public interface SharedState {
  /** The empty state of independent nodes, which share no store. */
  SharedState NONE = new SharedState() {};

  /** The replicated store's cluster ID, which is "" until it is known. Absent with other stores. */
  default Optional<String> clusterId() {
    return Optional.empty();
  }

  default Optional<DataSettings> settings() {
    return Optional.empty();
  }

  /** Called periodically with the settings of all other reachable nodes of this cluster. */
  default void received(Map<Endpoint, DataSettings> others) {}

  /** Absent unless the store is replicated. */
  default Optional<SiteState.Report> site() {
    return Optional.empty();
  }

  /** Like {@link #received}, for the {@link #site} of the other nodes. */
  default void receivedSites(Map<Endpoint, SiteState.Report> others) {}

  default Optional<FormatState> formats() {
    return Optional.empty();
  }

  /**
   * Like {@link #received}, for the {@link #formats} of the other nodes.
   *
   * @param listed the other nodes in the member list, including the unreachable ones
   */
  default void receivedFormats(Map<Endpoint, FormatState> others, Set<Endpoint> listed) {}
}
