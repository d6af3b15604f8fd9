package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.BrokerRejectedException;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/**
 * Publishes numbered messages with distinct deduplication keys, and counts the results. As with a
 * stock client, the key is appended to the topic name.
 */
public final class IdempotentPublisher {
  private static final int PIPELINED = 50;
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofMillis(50);
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final Duration QUIET = Duration.ofSeconds(1);

  private final String topic;
  private final int messages;
  private final AtomicInteger acknowledged = new AtomicInteger();

  /** Creates a publisher for this many messages. */
  public IdempotentPublisher(String topic, int messages) {
    this.topic = topic;
    this.messages = messages;
  }

  /** The number of messages confirmed in this pass. */
  public int acknowledged() {
    return acknowledged.get();
  }

  /** Publishes every message; throws at the first one that is not confirmed. */
  public void pass(InetSocketAddress node) throws IOException {
    acknowledged.set(0);
    try (NsqConnection connection = NsqConnection.open(node)) {
      while (acknowledged.get() < messages) {
        int from = acknowledged.get();
        int to = Math.min(messages, from + PIPELINED);
        ByteArrayOutputStream commands = new ByteArrayOutputStream();
        for (int n = from; n < to; n++) {
          byte[] body = "%-150d".formatted(n).getBytes(UTF_8); // so that they fill segments
          commands.writeBytes(CommandBytes.pub(topic + " once=message-" + n, body));
        }
        connection.send(commands.toByteArray());
        for (int n = from; n < to; n++) {
          Frame reply = connection.reply();
          if (!reply.text().equals("OK")) {
            throw new IOException(reply.text());
          }
          acknowledged.incrementAndGet();
        }
      }
    }
  }

  /** Repeats full passes until every message is confirmed in a single pass. */
  public void passUntilWhole(Supplier<InetSocketAddress> node, Duration limit) throws Exception {
    Await.until(
        "all messages have their OK in one pass",
        limit,
        () -> failure(node.get()),
        Optional::isEmpty);
  }

  /** The failure that aborted a pass, if any. */
  private Optional<IOException> failure(InetSocketAddress node) {
    try {
      pass(node);
      return Optional.empty();
    } catch (IOException failed) {
      Await.pass(PAUSE_AFTER_FAILURE);
      return Optional.of(failed);
    }
  }

  /** Asserts that the topic contains each message exactly once. */
  public void assertEachOnce(InetSocketAddress node) throws IOException {
    Set<String> bodies = new HashSet<>();
    Set<String> ids = new HashSet<>();
    try (NsqConnection consumer = NsqConnection.open(node)) {
      consumer.sub(topic, "all");
      consumer.rdy(200);
      Optional<ReceivedMessage> delivery = next(consumer, Await.scaled(LIMIT));
      while (delivery.isPresent()) {
        consumer.fin(delivery.get().id());
        if (ids.add(delivery.get().id())) { // otherwise it is a redelivery, not a stored duplicate
          String body = new String(delivery.get().body(), UTF_8);
          assertThat(bodies.add(body)).as("message %s is stored once", body).isTrue();
        }
        boolean isWhole = bodies.size() == messages;
        delivery = next(consumer, isWhole ? QUIET : Await.scaled(LIMIT));
      }
    }
    assertThat(bodies).hasSize(messages);
  }

  /** A FIN is rejected if its partition has moved, and the message is then redelivered. */
  private static Optional<ReceivedMessage> next(NsqConnection consumer, Duration limit)
      throws IOException {
    while (true) {
      try {
        return consumer.delivery(limit);
      } catch (BrokerRejectedException refused) {
        assertThat(refused).hasMessageContaining("E_FIN_FAILED");
      }
    }
  }
}
