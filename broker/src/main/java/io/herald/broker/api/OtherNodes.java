package io.herald.broker.api;

import akka.Done;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The other independent nodes of a cluster, any of which may have a key's deferred messages. */
public interface OtherNodes {
  /** The publisher of a cancellation that comes from another node, and is not passed on. */
  String PUBLISHER = "another node";

  /** Why {@link #cancel} is certain to fail for at least one node. */
  Optional<String> problem();

  /** Cancels by partition keys wherever possible, and fails unless every node has confirmed. */
  CompletionStage<Done> cancel(TopicName topic, List<String> keys);

  /**
   * Lets this node leave the cluster when it stops, because it has no deferred messages. Otherwise,
   * their cancellations fail while it is stopped, because they would miss it.
   */
  void leaveOnStop();
}
