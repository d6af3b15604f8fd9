package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;

import com.sproutsocial.nsq.Client;
import com.sproutsocial.nsq.Message;
import com.sproutsocial.nsq.Subscriber;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.regex.Pattern;

/**
 * A process that publishes numbered events, or consumes them with the unmodified nsq-j.
 *
 * <pre>
 *   publish NODES LOOKUPS KEYS EVENTS_PER_KEY
 *   consume NODES LOOKUPS JOURNAL
 * </pre>
 *
 * <p>A consumer appends {@code key:number} to the journal, which all consumers share.
 */
final class OrderedAccounts {
  static final String TOPIC = "accounts";
  static final String CHANNEL = "ledger";

  private static final int IN_FLIGHT = 100;
  private static final int FLUSH_MILLIS = 10; // by default, nsq-j buffers FINs for two seconds
  private static final Duration PACE = Duration.ofMillis(10);
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofMillis(100);
  private static final Pattern EVENT = Pattern.compile("\\{\"key\":(\\d+),\"number\":(\\d+)}");

  private OrderedAccounts() {}

  public static void main(String[] args) throws InterruptedException {
    if (args[0].equals("publish")) {
      publish(args[1].split(",", -1), Integer.parseInt(args[3]), Integer.parseInt(args[4]));
    } else {
      consume(args[2].split(",", -1), Path.of(args[3]));
    }
  }

  /**
   * Publishes one event of every key at a time, and retries until they are acknowledged. It does
   * not use nsq-j, which waits ten seconds for each message of a failed batch.
   */
  private static void publish(String[] nodes, int keys, int count) {
    int number = 0;
    for (int attempt = 0; number < count; attempt++) {
      URI node = URI.create("tcp://" + nodes[attempt % nodes.length]);
      try (NsqConnection connection =
          NsqConnection.open(new InetSocketAddress(node.getHost(), node.getPort()))) {
        connection.readTimeout(Duration.ofMinutes(3)); // or it could be stored after later ones
        for (; number < count; number++) {
          List<byte[]> events = new ArrayList<>();
          for (int key = 0; key < keys; key++) {
            events.add("{\"key\":%d,\"number\":%d}".formatted(key, number).getBytes(UTF_8));
          }
          connection.mpub(TOPIC, events);
          Await.pass(PACE);
        }
      } catch (IOException failed) {
        Await.pass(PAUSE_AFTER_FAILURE);
      }
    }
  }

  private static void consume(String[] lookups, Path journal) throws InterruptedException {
    Client client = new Client();
    client.setExecutor(Executors.newCachedThreadPool());
    Subscriber subscriber = new Subscriber(client, 1, Integer.MAX_VALUE, lookups);
    subscriber.setMaxFlushDelayMillis(FLUSH_MILLIS);
    subscriber.subscribe(TOPIC, CHANNEL, IN_FLIGHT, (Message message) -> handle(message, journal));
    new CountDownLatch(1).await();
  }

  private static void handle(Message message, Path journal) {
    String line = EVENT.matcher(new String(message.getData(), UTF_8)).replaceAll("$1:$2\n");
    try {
      Files.writeString(journal, line, APPEND);
    } catch (IOException failed) {
      throw new UncheckedIOException(failed);
    }
    Await.pass(PACE);
    message.finish();
  }
}
