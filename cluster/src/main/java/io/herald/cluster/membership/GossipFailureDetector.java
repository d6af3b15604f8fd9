package io.herald.cluster.membership;

import akka.event.EventStream;
import akka.remote.DeadlineFailureDetector;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigValueFactory;

/**
 * The failure detector of the gossip system, which {@link LookupGossip} feeds with the node's
 * heartbeats. Its deadline does not grow with the interval of the Akka heartbeats, so those can be
 * rare. Akka loads it by name.
 */
public final class GossipFailureDetector extends DeadlineFailureDetector {
  /** Creates a detector whose deadline is {@code acceptable-heartbeat-pause}. */
  public GossipFailureDetector(Config config, EventStream events) {
    super(config.withValue("heartbeat-interval", ConfigValueFactory.fromAnyRef("1ms")), events);
  }
}
