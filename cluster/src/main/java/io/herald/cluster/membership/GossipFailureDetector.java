package io.herald.cluster.membership;

import akka.event.EventStream;
import akka.remote.DeadlineFailureDetector;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigValueFactory;

/**
 * The failure detector of the gossip actor system. {@link LookupGossip} feeds it with Herald's own
 * heartbeats. Its deadline is independent of the Akka heartbeat interval, so that interval can be
 * long. Akka loads this class by name.
 */
public final class GossipFailureDetector extends DeadlineFailureDetector {
  /** Creates a detector whose deadline is {@code acceptable-heartbeat-pause}. */
  public GossipFailureDetector(Config config, EventStream events) {
    super(config.withValue("heartbeat-interval", ConfigValueFactory.fromAnyRef("1ms")), events);
  }
}
