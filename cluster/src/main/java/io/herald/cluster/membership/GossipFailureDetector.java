package io.herald.cluster.membership;

import akka.event.EventStream;
import akka.remote.DeadlineFailureDetector;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigValueFactory;

/**
 * The failure detector of the gossip actor system. {@link LookupGossip} passes Herald's heartbeats
 * to it. This subclass removes the Akka heartbeat interval from the detector's deadline, so that
 * the interval can be long. Akka loads this class by name.
 */
public final class GossipFailureDetector extends DeadlineFailureDetector {
  public GossipFailureDetector(Config config, EventStream events) {
    super(config.withValue("heartbeat-interval", ConfigValueFactory.fromAnyRef("1ms")), events);
  }
}
