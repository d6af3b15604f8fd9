package io.herald.multijvm.suite;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;

/** Tests of client-visible behavior, which {@link ClientSuite} runs against every store. */
abstract class ClientScenario {
  SuiteBroker broker;

  /** A new topic name for each test. */
  String topic;

  final void use(SuiteBroker running) {
    broker = running;
    topic = running.topic();
  }

  /**
   * Waits for a value in a channel's statistics, and returns the statistics. FIN, REQ and RDY have
   * no response and may not have reached the topic's leader yet.
   */
  final JsonNode awaitChannel(String channel, String pointer, int value) throws Exception {
    return Await.until(
        pointer + " = " + value,
        () -> broker.http().channelStats(topic, channel),
        stats -> stats.at(pointer).asInt(-1) == value);
  }
}
