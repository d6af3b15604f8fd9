package io.herald.multijvm.suite;

import io.herald.multijvm.harness.HeraldOnly;
import org.junit.jupiter.api.Nested;

/**
 * The behavior that clients can expect from every store. Each subclass registers a {@link
 * SuiteBroker} for one store, and runs all scenarios against it. A test that needs an exception for
 * a store marks a difference, which belongs in docs/differences-from-nsqd.md.
 */
abstract class ClientSuite {
  @Nested
  class Publish extends ProtocolV2PublishScenario {}

  @Nested
  class Subscribe extends ProtocolV2SubscribeScenario {}

  @Nested
  class Finish extends ProtocolV2FinishScenario {}

  @Nested
  class Delivery extends DeliveryScenario {}

  @Nested
  @HeraldOnly("has no such endpoints")
  class HttpConsume extends HttpConsumeScenario {}

  @Nested
  @HeraldOnly("has no partition keys")
  class JavaKeys extends JavaKeyScenario {}

  @Nested
  class Stats extends HttpStatsScenario {}

  @Nested
  class Lookup extends LookupHttpScenario {}

  @Nested
  class Nsqadmin extends NsqadminScenario {}

  @Nested
  @HeraldOnly("has no settings of channels")
  class ChannelLimits extends ChannelLimitsScenario {}

  @Nested
  @HeraldOnly("has no limits of topics")
  class TopicLimits extends TopicLimitsScenario {}

  @Nested
  @HeraldOnly("asks for no confirmations")
  class Confirmations extends ConfirmationScenario {}

  @Nested
  @HeraldOnly("has no publish limits")
  class PublishLimits extends PublishLimitsScenario {}

  @Nested
  @HeraldOnly("has no overflow")
  class Overflow extends OverflowScenario {}

  @Nested
  @HeraldOnly("has no partitions")
  class Youzan extends YouzanScenario {}

  @Nested
  @HeraldOnly("has no dead letters")
  class DeadLetters extends DeadLetterScenario {}

  @Nested
  @HeraldOnly("has no ordering")
  class OrderingKeys extends OrderingKeysScenario {}

  @Nested
  @HeraldOnly("has no ordered channels")
  class KeyOperations extends KeyOperationsScenario {}

  @Nested
  @HeraldOnly("has no partitions")
  class Keda extends KedaScenario {}

  @Nested
  @HeraldOnly("has no search")
  class Browse extends BrowseScenario {}

  @Nested
  @HeraldOnly("has no reminders or schedules")
  class Jobs extends JobsScenario {}

  @Nested
  @HeraldOnly("imports nothing")
  class Import extends ImportScenario {}
}
