package io.herald.broker.topic;

import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Looks up the channels that a topic has on other nodes. A new topic on this node starts with them,
 * so that they receive messages published here before their consumers connect.
 */
@FunctionalInterface
public interface KnownChannels {
  /** For a node that is not part of a cluster. */
  KnownChannels NONE = topic -> CompletableFuture.completedFuture(Set.of());

  /**
   * The topic's durable channels on other nodes. The topic accepts no messages until this
   * completes, so it takes at most a few seconds and never fails.
   */
  CompletionStage<Set<ChannelName>> of(TopicName topic);
}
