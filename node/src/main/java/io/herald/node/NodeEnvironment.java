package io.herald.node;

import akka.actor.typed.ActorSystem;
import io.herald.broker.loop.EventLoops;
import io.herald.node.store.NodeStore;
import io.herald.persistence.journal.DataDirectory;

/** What a {@link NodeCore} needs from its host, which is a process or the simulation. */
public interface NodeEnvironment {
  NodeStore store(DataDirectory directory) throws Exception;

  EventLoops loops();

  /** Starts the actor system with the store's setup and configuration. */
  ActorSystem<Void> actorSystem(EventLoops loops, NodeStore store);
}
