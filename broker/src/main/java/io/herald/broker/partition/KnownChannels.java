package io.herald.broker.partition;

import io.herald.broker.api.OtherNodes;
import io.herald.lookup.announce.Listing;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Looks up the channels that a topic has on other nodes. A new topic on this node starts with them,
 * so that they receive messages published here before their consumers connect.
 */
@FunctionalInterface
public interface KnownChannels {
  /**
   * Looks up the topic's durable channels, settings and paused state on other nodes. It never fails
   * and takes at most a few seconds, because the topic accepts no messages until it completes.
   */
  CompletionStage<Listing> of(TopicName topic);

  /** Like {@link #of}, but repeats the lookup for a topic whose first lookup was incomplete. */
  default CompletionStage<Listing> retry(TopicName topic) {
    return of(topic);
  }

  /** How long after its start a topic keeps retrying an incomplete lookup. */
  default Duration retryTimeout() {
    return Duration.ZERO;
  }

  /** The nodes that may have their own part of any topic; empty if there are none. */
  default Optional<OtherNodes> otherNodes() {
    return Optional.empty();
  }
}
