package io.herald.multijvm;

/** Tests of what clients see, which {@link ClientSuite} runs against every store. */
abstract class ClientScenario {
  SuiteBroker broker;

  /** A new topic name for each test. */
  String topic;

  final void use(SuiteBroker running) {
    broker = running;
    topic = running.topic();
  }
}
