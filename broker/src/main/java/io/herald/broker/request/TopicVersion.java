package io.herald.broker.request;

import io.herald.persistence.topic.TopicState;

/** Identifies one state of a topic; see {@link TopicRequest#isConditional}. */
public record TopicVersion(long incarnation, long revision) {
  /** Matches no topic that exists. */
  public static final TopicVersion UNKNOWN = of(TopicState.NONE);

  public static TopicVersion of(TopicState topic) {
    return new TopicVersion(topic.incarnation(), topic.revision());
  }
}
