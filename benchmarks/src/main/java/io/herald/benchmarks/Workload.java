package io.herald.benchmarks;

import io.herald.benchmarks.LoadGenerator.Publishing;
import java.io.IOException;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.ExecutionException;

/** The loads for comparing brokers. Bodies are log text, of 200 bytes except in {@link #STORM}. */
enum Workload {
  PUB1("PUB, window 2000, 1 connection", 1_500_000, publish(1, 1, 2000)),
  PUB8("PUB, window 2000, 8 connections", 1_500_000, publish(8, 1, 2000)),
  MPUB1("MPUB of 200, 1 connection", 4_000_000, publish(1, 200, 8)),
  MPUB8("MPUB of 200, 8 connections", 4_000_000, publish(8, 200, 8)),
  DRAIN1("consume a backlog, RDY 2500, 1 connection", 2_000_000, load -> load.drain(1, 2500)),
  DRAIN8("consume a backlog, RDY 2500, 8 connections", 2_000_000, load -> load.drain(8, 2500)),
  STORM(
      "MPUB of log lines, their size on disk, and the drain rate", 5_000_000, LoadGenerator::storm),
  PUBSUB1("PUB and consume, 1 connection each", 1_500_000, publishAndConsume(1, 2000)),
  PUBSUB8("PUB and consume, 8 connections each", 1_500_000, publishAndConsume(8, 2000)),
  SHORT8("PUB, window 500, and consume, 8 connections each", 1_500_000, publishAndConsume(8, 500)),
  KEYS10K(
      "PUB with 10,000 keys, and 8 consumers with order-by=key",
      1_500_000,
      load -> load.orderByKey(10_000, 8)),
  FANOUT5("1 publisher, 5 channels", 300_000, fanOut(5)),
  FANOUT20("1 publisher, 20 channels", 100_000, fanOut(20)),
  PSYNC1("PUB and wait for OK, 1 connection", 100_000, publish(1, 1, 1)),
  PSYNC8("PUB and wait for OK, 8 connections", 200_000, publish(8, 1, 1)),
  PSYNC64("PUB and wait for OK, 64 connections", 300_000, publish(64, 1, 1)),
  RDY1("1 consumer with RDY 1", 100_000, load -> load.drain(1, 1)),
  TOPICS100(
      "PUB and wait for OK, 100 topics with a connection each",
      200_000,
      load -> load.publishToTopics(100)),
  TOPICS1000(
      "PUB and wait for OK, 1,000 topics in turn on 16 connections",
      100_000,
      load -> load.publishAcrossTopics(1000, 16)),
  HTTP16("POST /pub and wait for OK, 16 connections", 300_000, load -> load.publishOverHttp(16, 1)),
  HTTPMPUB4(
      "POST /mpub of 100 and wait for OK, 4 connections",
      2_000_000,
      load -> load.publishOverHttp(4, 100)),
  LATENCY(
      "latency from publish to delivery at 10,000 messages per second",
      50_000,
      load -> load.latency(10_000)),
  NOISY(
      "latency at 500 messages per second, while 200 channels of another topic parse JSON",
      2_500,
      load -> load.latencyWithNoise(500));

  private static final int LEADER_MOVES_MAX = 3;

  private final String description;
  private final long messages;

  @SuppressWarnings("ImmutableEnumChecker") // the lambdas capture only numbers
  private final Run run;

  private interface Run {
    Measurement on(LoadGenerator load) throws Exception;
  }

  Workload(String description, long messages, Run run) {
    this.description = description;
    this.messages = messages;
    this.run = run;
  }

  private static Run publish(int connections, int batch, int window) {
    return load -> load.publish(new Publishing(connections, batch, window));
  }

  private static Run publishAndConsume(int connections, int window) {
    return load -> load.publishAndConsume(new Publishing(connections, 1, window), 1, connections);
  }

  private static Run fanOut(int channels) {
    return load -> load.publishAndConsume(new Publishing(1, 1, 2000), channels, 1);
  }

  String description() {
    return description;
  }

  /** Why this load cannot run against the broker; empty if it can. */
  Optional<String> skipReason(Target target) throws IOException, InterruptedException {
    boolean isOrdered = this == KEYS10K || this == NOISY;
    if ((isOrdered || word().startsWith("http")) && target.httpPort().isEmpty()) {
      return Optional.of("requires the HTTP port, as in name=host:port/httpPort");
    }
    return isOrdered && !target.hasOrderBy()
        ? Optional.of("requires order-by, which this broker does not have")
        : Optional.empty();
  }

  /** The name on the command line. */
  String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** The number of messages in a round at this scale. */
  long messages(double scale) {
    return Math.max(1000, (long) (messages * scale));
  }

  /**
   * Runs one round with {@code count} messages.
   *
   * @param isAtLeader whether to use a topic that the broker leads in its cluster
   * @throws IllegalStateException if the run failed, for example because a message was lost; names
   *     the load, the broker and the reason
   */
  Measurement run(Target target, long count, boolean isAtLeader) {
    String prefix = "bench-" + word() + "-";
    try {
      for (int tried = 0; tried < LEADER_MOVES_MAX; tried++) {
        String topic =
            isAtLeader
                ? target.newLedTopic(prefix, target::createTopic)
                : prefix + System.nanoTime();
        LoadGenerator load = new LoadGenerator(target, topic, count);
        try {
          Measurement measured = run.on(load);
          if (!isAtLeader || target.runs(topic)) {
            return measured;
          }
        } finally {
          load.deleteTopics();
        }
      }
      throw new IllegalStateException("the topic's leader keeps moving");
    } catch (Exception e) {
      Throwable cause = e instanceof ExecutionException ? e.getCause() : e;
      String reason =
          cause instanceof IllegalStateException ? cause.getMessage() : cause.toString();
      throw new IllegalStateException(word() + " on " + target.name() + ": " + reason, e);
    }
  }
}
