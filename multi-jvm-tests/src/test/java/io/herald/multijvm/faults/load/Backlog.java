package io.herald.multijvm.faults.load;

import io.herald.multijvm.faults.history.ChannelKey;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.StampedMessage;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;

/** Checks a copy of the data, such as a restored backup, without recording its deliveries. */
public final class Backlog {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration SILENCE = Duration.ofSeconds(10);
  private static final int READY = 200;

  private Backlog() {}

  /**
   * Consumes a channel until it has delivered, intact, every message of its topic that was
   * acknowledged before a time in epoch milliseconds.
   */
  public static void verify(
      History history, InetSocketAddress node, ChannelKey channel, long before) {
    Set<Long> missing = history.acknowledgedBefore(channel.topic(), before);
    Await.until(
        channel + " delivers all acknowledged messages",
        LIMIT,
        () -> consume(node, channel, missing),
        Optional::isEmpty);
  }

  /**
   * Removes what one connection receives from {@code missing}; returns the reason if any remain.
   */
  private static Optional<String> consume(
      InetSocketAddress node, ChannelKey channel, Set<Long> missing) {
    try (NsqConnection connection = NsqConnection.open(node)) {
      connection.sub(channel.topic(), channel.channel());
      connection.rdy(READY);
      while (!missing.isEmpty()) {
        Optional<ReceivedMessage> next = connection.delivery(SILENCE);
        if (next.isEmpty()) {
          return Optional.of("missing: " + missing.stream().map(StampedMessage::text).toList());
        }
        StampedMessage message =
            StampedMessage.decode(next.get().body())
                .filter(each -> each.topic().equals(channel.topic()))
                .orElseThrow(() -> new AssertionError(channel + " delivered " + next.get()));
        missing.remove(message.id());
        connection.fin(next.get().id());
      }
      return Optional.empty();
    } catch (IOException moved) { // such as a FIN after a leader change
      return Optional.of(moved.toString());
    }
  }
}
