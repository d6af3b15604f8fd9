package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Runs producers for an ordered topic, distinguished by client_id, and consumers that occasionally
 * disconnect. Each producer's messages must arrive in order and without gaps.
 */
public final class OrderedLoad implements AutoCloseable {
  /** The topic and the channel, which must exist. */
  public static final String TOPIC = "ordered";

  public static final String CHANNEL = "channel";

  private static final int PRODUCERS = 8;
  private static final int CONSUMERS = 6;
  private static final int READY = 5;
  private static final int VANISHES_ONE_IN = 500;
  private static final Duration LIMIT = Duration.ofMinutes(8);
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofMillis(50);

  private final int messagesPerProducer;
  private final Function<Random, InetSocketAddress> node;
  private final long seed;
  private final OrderLedger ledger;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<Future<Void>> parts = new ArrayList<>();

  /**
   * Creates the load without starting it.
   *
   * @param node where to connect next
   * @param seed decides which consumers disconnect when
   */
  public OrderedLoad(int messagesPerProducer, Function<Random, InetSocketAddress> node, long seed) {
    this.messagesPerProducer = messagesPerProducer;
    this.node = node;
    this.seed = seed;
    this.ledger = new OrderLedger(PRODUCERS, messagesPerProducer);
  }

  /** Starts all producers and consumers. */
  public void start() {
    for (int i = 0; i < PRODUCERS; i++) {
      int producer = i;
      parts.add(threads.submit((Callable<Void>) () -> produce(producer)));
    }
    for (int i = 0; i < CONSUMERS; i++) {
      Random random = new Random(seed + PRODUCERS + i);
      parts.add(threads.submit((Callable<Void>) () -> consume(random)));
    }
  }

  /** Waits until this fraction (0 to 1) of all messages has arrived. */
  public void awaitArrived(double part) throws Exception {
    long due = (long) (part * total());
    Await.until(due + " messages have arrived", LIMIT, ledger::arrived, arrived -> arrived >= due);
  }

  /** Call before killing a node: recently finished messages may be redelivered. */
  public void killing() {
    ledger.killed();
  }

  /** Waits for all messages, and fails if they arrived out of order. */
  public void assertInOrder() throws Exception {
    for (Future<Void> part : parts) {
      part.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    }
    assertThat(ledger.violations()).as("seed %d", seed).isEmpty();
    assertThat(ledger.arrived()).isEqualTo(total());
  }

  private long total() {
    return (long) PRODUCERS * messagesPerProducer;
  }

  /** Publishes one message at a time, and retries if there is no response. */
  private Void produce(int producer) {
    Random random = new Random(seed + producer);
    int next = 0;
    while (next < messagesPerProducer) {
      try (NsqConnection connection = NsqConnection.open(node.apply(random))) {
        connection.readTimeout(LIMIT); // a timed-out publish could be stored after later ones
        connection.identify("{\"client_id\":\"producer-" + producer + "\"}");
        while (next < messagesPerProducer) {
          connection.pub(TOPIC, producer + ":" + next);
          next++;
        }
      } catch (IOException killed) {
        Await.pass(PAUSE_AFTER_FAILURE);
      }
    }
    return null;
  }

  private Void consume(Random random) {
    while (!ledger.isComplete()) {
      try (NsqConnection connection = NsqConnection.open(node.apply(random))) {
        connection.sub(TOPIC, CHANNEL);
        connection.rdy(READY);
        while (!ledger.isComplete()) {
          Optional<ReceivedMessage> delivery = connection.delivery(Duration.ofSeconds(1));
          if (delivery.isEmpty()) {
            continue;
          }
          ledger.arrived(new String(delivery.get().body(), UTF_8));
          if (random.nextInt(VANISHES_ONE_IN) == 0) {
            connection.reset();
            break;
          }
          connection.fin(delivery.get().id());
        }
      } catch (IOException killed) {
        Await.pass(PAUSE_AFTER_FAILURE);
      }
    }
    return null;
  }

  @Override
  public void close() {
    threads.shutdownNow();
  }
}
