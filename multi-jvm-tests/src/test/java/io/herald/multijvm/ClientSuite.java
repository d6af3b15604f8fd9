package io.herald.multijvm;

import org.junit.jupiter.api.Nested;

/**
 * What clients may expect of every store. Each subclass registers a {@link SuiteBroker} for one
 * store, and runs all scenarios against it. A test that needs an exception for a store marks a
 * difference, which belongs in docs/differences-from-nsqd.md.
 */
abstract class ClientSuite {
  @Nested
  @HeraldOnly("has no settings of channels")
  class ChannelLimits extends ChannelLimitsScenario {}

  @Nested
  @HeraldOnly("has no limits of topics")
  class TopicLimits extends TopicLimitsScenario {}

  @Nested
  @HeraldOnly("has no dead letters")
  class DeadLetters extends DeadLetterScenario {}
}
