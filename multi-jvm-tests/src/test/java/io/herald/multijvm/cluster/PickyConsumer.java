package io.herald.multijvm.cluster;

import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Finishes messages with acceptable bodies and requeues the others immediately. A FIN or REQ is
 * rejected if the partition has moved, and the message is then redelivered.
 */
final class PickyConsumer implements AutoCloseable {
  private static final int READY = 20;
  private static final Duration QUIET = Duration.ofMillis(200);

  private final NsqConnection connection;
  private final Predicate<String> liked;
  private final Map<String, String> finished = new TreeMap<>();
  private final Map<String, Integer> requeues = new TreeMap<>();

  PickyConsumer(NsqConnection connection, String topic, String channel, Predicate<String> liked)
      throws IOException {
    this.connection = connection;
    this.liked = liked;
    connection.sub(topic, channel);
    connection.rdy(READY);
  }

  /** Consumes up to {@code most} messages, and stops early if none arrives for a moment. */
  void consume(int most) throws IOException {
    int consumed = 0;
    Optional<Frame> frame = connection.poll(QUIET);
    while (frame.isPresent()) {
      if (frame.get().type() == Frame.MESSAGE) {
        consume(frame.get().delivery());
        consumed++;
      } else if (frame.get().isHeartbeat()) {
        connection.nop();
      }
      frame = consumed < most ? connection.poll(QUIET) : Optional.empty();
    }
  }

  private void consume(ReceivedMessage delivery) throws IOException {
    if (liked.test(delivery.text())) {
      connection.fin(delivery.id());
      finished.put(delivery.id(), delivery.text());
    } else {
      connection.req(delivery.id(), Duration.ZERO);
      requeues.merge(delivery.text(), 1, Integer::sum);
    }
  }

  /** The bodies of the finished messages, by message ID. */
  Map<String, String> finished() {
    return finished;
  }

  /** How often it has requeued each body. */
  Map<String, Integer> requeues() {
    return requeues;
  }

  @Override
  public void close() throws IOException {
    connection.close();
  }
}
