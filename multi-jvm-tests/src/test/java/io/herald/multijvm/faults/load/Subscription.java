package io.herald.multijvm.faults.load;

import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.ChannelKey;
import io.herald.multijvm.faults.history.History;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.locks.LockSupport;

/**
 * Consumes one channel. It discovers the topic's producers by lookup, connects to each, and
 * reconnects after failures.
 */
final class Subscription implements Runnable {
  private static final Duration LOOK = Duration.ofMillis(200);
  private static final int LOOKS_LEFT_OUT = 4;

  private final TestCluster cluster;
  private final ChannelKey channel;
  private final History history;
  private final ExecutorService threads;
  private final Random random;
  private final Map<InetSocketAddress, FaultConsumer> connections = new ConcurrentHashMap<>();
  private final ConsumerBehavior usual;
  private volatile ConsumerBehavior manner;
  private volatile boolean stopped;

  Subscription(
      TestCluster cluster,
      ChannelKey channel,
      History history,
      ConsumerBehavior manner,
      ExecutorService threads,
      Random random) {
    this.cluster = cluster;
    this.channel = channel;
    this.history = history;
    this.usual = manner;
    this.manner = manner;
    this.threads = threads;
    this.random = random;
  }

  /** Reconnects, and handles messages in this manner from now on. */
  void behave(ConsumerBehavior now) {
    manner = now;
    connections.values().forEach(FaultConsumer::stop);
  }

  void behaveAsUsual() {
    behave(usual);
  }

  /** Resets all connections, which are then reopened. */
  void reset() {
    connections.values().forEach(FaultConsumer::reset);
  }

  void stop() {
    stopped = true;
    connections.values().forEach(FaultConsumer::stop);
  }

  @Override
  public void run() {
    try {
      while (!stopped) {
        Set<InetSocketAddress> producers = cluster.producers(channel.topic(), random);
        producers.forEach(this::connect);
        pause();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Pauses briefly if a connection is missing; otherwise, lookup is polled once a second. */
  private void pause() {
    int before = connections.size();
    int leftOut = 0;
    do {
      LockSupport.parkNanos(LOOK.toNanos());
    } while (leftOut++ < LOOKS_LEFT_OUT && !stopped && before > 0 && connections.size() == before);
  }

  private void connect(InetSocketAddress producer) {
    if (stopped || connections.containsKey(producer)) {
      return;
    }
    ConsumerBehavior given = manner;
    FaultConsumer consumer =
        new FaultConsumer(producer, channel, history, given, new Random(random.nextLong()));
    connections.put(producer, consumer);
    if (stopped || !manner.equals(given)) {
      consumer.stop();
    }
    threads.execute(
        () -> {
          try {
            consumer.run();
          } finally {
            connections.remove(producer);
          }
        });
  }
}
