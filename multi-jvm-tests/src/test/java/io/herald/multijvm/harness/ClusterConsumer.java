package io.herald.multijvm.harness;

import io.herald.testkit.Await;
import io.herald.testkit.BrokerRejectedException;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Function;

/**
 * Consumes from nodes that share a store. A partition may move at any time, in which case the FIN
 * of an in-flight message fails and the message is redelivered.
 */
public final class ClusterConsumer implements Closeable {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private final NsqConnection connection;

  public ClusterConsumer(BrokerProcess node, String topic, String channel, int readyCount)
      throws IOException {
    this(node.tcp(), topic, channel, readyCount);
  }

  public ClusterConsumer(InetSocketAddress node, String topic, String channel, int readyCount)
      throws IOException {
    connection = NsqConnection.open(node).readTimeout(LIMIT);
    connection.sub(topic, channel);
    connection.rdy(readyCount);
  }

  /** Waits for the next message, and sends its FIN. */
  public ReceivedMessage finishNext() throws IOException {
    while (true) {
      try {
        ReceivedMessage message = connection.delivery();
        connection.fin(message.id());
        return message;
      } catch (BrokerRejectedException rejected) {
        if (!rejected.code().equals("E_FIN_FAILED")) {
          throw rejected;
        }
      }
    }
  }

  /** Finishes messages until the expected ones have arrived; returns all that were received. */
  public <T> Set<T> finishUntil(Set<T> expected, Function<ReceivedMessage, T> content)
      throws IOException {
    Set<T> received = new HashSet<>();
    Set<T> missing = new HashSet<>(expected);
    long end = System.nanoTime() + Await.scaled(LIMIT.multipliedBy(2)).toNanos();
    while (!missing.isEmpty()) {
      if (System.nanoTime() - end > 0) { // other messages keep being redelivered
        throw new AssertionError("never delivered: " + missing);
      }
      T next = content.apply(finishNext());
      received.add(next);
      missing.remove(next);
    }
    return received;
  }

  @Override
  public void close() throws IOException {
    connection.close();
  }
}
