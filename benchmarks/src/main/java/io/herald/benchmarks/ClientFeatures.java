package io.herald.benchmarks;

import static io.herald.benchmarks.Trial.LINES;

import io.herald.benchmarks.Feature.Load;
import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.client.TopicReader;
import io.herald.client.TopicReader.Partition;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** The cases that use the Java client. They measure the client and the nodes. */
final class ClientFeatures {
  private static final int N = 10_000;
  private static final int WINDOW = 2000;
  private static final String SEND = "java-send";
  private static final String CONSUME = "java-consume";
  private static final ClientSettings PLAIN =
      ClientSettings.DEFAULTS
          .with(ClientSettings.MAX_IN_FLIGHT, Trial.READY)
          .with(ClientSettings.MAX_BACKOFF_DURATION, Duration.ZERO);

  private interface Options {
    Publication addTo(Publication message, long number);
  }

  static final List<Feature> ALL =
      List.of(
          new Feature(SEND, "tcp-pub", N, send((message, n) -> message)),
          new Feature(
              "java-send-key", SEND, N, send((message, n) -> message.withPartitionKey("k" + n))),
          new Feature(
              "java-send-once", SEND, N, send((message, n) -> message.withDedupKey("o" + n))),
          new Feature(
              "java-send-header", SEND, N, send((message, n) -> message.withHeader("n", "" + n))),
          new Feature("java-reminder-replace", SEND, N, ClientFeatures::replaceReminders),
          new Feature("java-reminder-cancel", "http-reminder-cancel", 500, ClientFeatures::cancel),
          new Feature(CONSUME, "tcp-consume", N, consume(PLAIN)),
          new Feature("java-snappy", CONSUME, N, consume(PLAIN.with(ClientSettings.SNAPPY, true))),
          new Feature(
              "java-deflate", CONSUME, N, consume(PLAIN.with(ClientSettings.DEFLATE, true))),
          new Feature("java-retry-delay", CONSUME, N, ClientFeatures::retry),
          new Feature("java-dead-letter", CONSUME, N, ClientFeatures::deadLetter),
          new Feature("java-topic-reader", CONSUME, N, ClientFeatures::read));

  private ClientFeatures() {}

  private static String broker(Trial trial) {
    return "127.0.0.1:" + trial.node.tcp().getPort();
  }

  private static Load send(Options options) {
    return trial -> {
      measureSending(trial, options);
      trial.consume();
    };
  }

  /** The client's threads must outlive the measurement. */
  private static void measureSending(Trial trial, Options options) throws Exception {
    try (Producer producer = Producer.to(broker(trial))) {
      Queue<CompletableFuture<?>> sent = new ArrayDeque<>();
      trial.measureWithClient(
          () -> {
            for (long n = 0; n < trial.count; n++) {
              sent.add(producer.send(options.addTo(Publication.of(trial.topic, LINES.body(n)), n)));
              if (sent.size() == WINDOW) {
                sent.remove().get();
              }
            }
            sent.forEach(CompletableFuture::join);
          });
    }
  }

  private static void replaceReminders(Trial trial) throws Exception {
    trial.setReminders();
    Instant at = Instant.ofEpochMilli(Trial.tomorrowMillis());
    measureSending(trial, (message, n) -> message.at(at).replacing("k" + n));
    trial.expectReminders("canceled");
  }

  /** Measures only the nodes, like its reference. */
  private static void cancel(Trial trial) throws Exception {
    trial.setReminders();
    try (Producer producer = Producer.to(broker(trial))) {
      trial.measure(() -> Tasks.times(trial.count, n -> producer.cancel(trial.topic, "k" + n)));
    }
    trial.expectReminders("canceled");
  }

  private static Load consume(ClientSettings settings) {
    return trial -> measureConsuming(trial, settings, message -> true, trial::awaitEmpty);
  }

  /**
   * Measures until the node has processed the responses.
   *
   * @param handler returns whether it has ended the message
   */
  private static void measureConsuming(
      Trial trial, ClientSettings settings, Predicate<Message> handler, Tasks.Work awaitNode)
      throws Exception {
    trial.fill();
    Receipts receipts = new Receipts(trial.count, false);
    CountDownLatch left = new CountDownLatch((int) trial.count);
    Consumer.Builder builder =
        Consumer.of(trial.topic, "c")
            .brokers(broker(trial))
            .settings(settings)
            .initialMaxInFlight(0);
    try (Consumer consumer =
        builder.start(
            message -> {
              if (handler.test(message)) {
                receipts.tick(LINES.numberOf(message.body()));
                left.countDown();
              }
            })) {
      trial.measureWithClient(
          () -> {
            consumer.maxInFlight(Trial.READY);
            Trial.require(left.await(2, TimeUnit.MINUTES), "some messages have not arrived");
            awaitNode.run();
          });
    }
    receipts.verify();
  }

  /** Each message is delivered twice. */
  private static void retry(Trial trial) throws Exception {
    trial.declare(TcpFeatures.channel("retry-delay", "1s"));
    Predicate<Message> failsOnce =
        message -> message.attempts() > 1 || !message.requeue(Duration.ZERO);
    measureConsuming(trial, PLAIN, failsOnce, trial::awaitEmpty);
  }

  private static void deadLetter(Trial trial) throws Exception {
    Predicate<Message> rejects =
        message -> {
          message.deadLetter("no such customer");
          return true;
        };
    measureConsuming(trial, PLAIN, rejects, trial::awaitDeadLetters);
  }

  private static void read(Trial trial) throws Exception {
    trial.fill();
    TopicReader reader = new TopicReader(trial.server(), trial.topic, ClientSettings.DEFAULTS);
    Partition all = reader.partitions().get(0);
    Receipts receipts = new Receipts(trial.count, true);
    trial.measureWithClient(
        () -> {
          TopicReader.Cursor cursor = reader.read(all.index(), all.firstOffset(), all.endOffset());
          for (var next = cursor.next(); next.isPresent(); next = cursor.next()) {
            receipts.tick(LINES.numberOf(next.get().body()));
          }
        });
    receipts.verify();
  }
}
