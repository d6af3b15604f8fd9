package io.herald.benchmarks;

import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Histogram;

/**
 * Measures a cluster as seen by a synchronous publisher, either through each node in turn or while
 * one node is killed, suspended or stopped. A consumer verifies that every acknowledged message is
 * delivered.
 *
 * @param nodes each needs its HTTP port
 * @param time how long each output row is measured
 */
record Failover(List<Target> nodes, Duration time) {
  private static final int BODY_BYTES = 200;
  private static final int READY = 2500;
  private static final int TURNS = 10;
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final Duration BEFORE_SIGNAL = Duration.ofSeconds(2);

  /** The delay between publishes in a failure run, and before retrying a failed publish. */
  private static final Duration PAUSE = Duration.ofMillis(5);

  /**
   * Publishes at full speed to topics that the first node leads, through each node, before and
   * after a warm-up. The first rows are only cold if the cluster has just started.
   */
  void throughEachNode(Duration warmUp) throws Exception {
    publishInTurns("cold", time);
    if (warmUp.toMillis() > 0) {
      publishInTurns("warm-up", warmUp.dividedBy(nodes.size()));
    }
    publishInTurns("warm", time);
  }

  /** Alternates between the nodes, so that all rows see an equally warm cluster. */
  private void publishInTurns(String phase, Duration each) throws Exception {
    Target leader = nodes.get(0);
    List<Publisher> publishers = new ArrayList<>();
    for (Target node : nodes) {
      publishers.add(new Publisher(node, leader));
    }
    for (int turn = 0; turn < TURNS; turn++) {
      publishers.forEach(publisher -> publisher.run(each.dividedBy(TURNS), Duration.ZERO));
    }
    for (Publisher publisher : publishers) {
      String position = publisher.through.equals(leader) ? "at the leader" : "forwarded";
      String label = leader.runs(publisher.topic) ? position : "leader moved";
      publisher.consume();
      System.out.printf("%-8s %-14s ", phase, label);
      publisher.report("");
    }
  }

  /**
   * Sends a signal to one node while publishing through another. Prints one row per topic leader.
   */
  void around(String signal, String name) throws Exception {
    Target victim =
        nodes.stream()
            .filter(node -> node.name().equals(name) && node.pid().isPresent())
            .findFirst()
            .orElseThrow(
                () -> new IllegalArgumentException("specify " + name + " with its process ID"));
    Target through = nodes.get((nodes.indexOf(victim) + 1) % nodes.size());
    List<Publisher> publishers = new ArrayList<>();
    for (Target leader : nodes) {
      publishers.add(new Publisher(through, leader));
    }
    try (Tasks runs = new Tasks(2 * publishers.size())) {
      publishers.forEach(each -> runs.start(() -> each.run(time.plus(BEFORE_SIGNAL), PAUSE)));
      publishers.forEach(each -> runs.start(each::consume));
      Await.until("the first deliveries", () -> publishers.stream().allMatch(each -> each.isFed));
      Await.pass(BEFORE_SIGNAL);
      Publisher affected = publishers.get(nodes.indexOf(victim));
      if (affected.isDone || !victim.runs(affected.topic)) { // the run would show no gap
        throw new IllegalStateException(
            name + " stopped leading its topic before the signal was sent; try again");
      }
      LocalSite.signal(signal, victim.pid().orElseThrow());
      runs.await();
    }
    for (Publisher publisher : publishers) {
      publisher.report(", between deliveries %d ms".formatted(publisher.deliveryGap / 1_000_000));
    }
  }

  /** Publishes numbered messages to a dedicated topic, and retries failed publishes. */
  private static final class Publisher {
    private final Target through;
    private final Target leader;
    private final String topic;
    private final Histogram micros = new Histogram(2);
    private volatile boolean isDone;
    private volatile boolean isFed; // false while the consumer waits for its channel to be created
    private final BitSet received = new BitSet();
    private long lastDelivery;
    private long deliveryGap;
    private int disconnections; // of the consumer
    private int acknowledged = 1; // message 0 created the topic
    private int errors;
    private long longestGap;
    private double seconds;

    Publisher(Target through, Target leader) throws Exception {
      this.through = through;
      this.leader = leader;
      this.topic =
          leader.newLedTopic(
              "bench-failover-",
              name -> { // not with SUB: the consumer's node would also list the topic
                try (NsqConnection connection = NsqConnection.open(through.tcp())) {
                  connection.pub(name, new byte[BODY_BYTES]);
                }
              });
    }

    /** Stops only after an OK, so that the last gap is counted. */
    void run(Duration time, Duration pause) {
      long begun = System.nanoTime();
      long last = begun;
      while (last - begun < time.toNanos()) {
        try (NsqConnection connection = NsqConnection.open(through.tcp()).readTimeout(LIMIT)) {
          while (last - begun < time.toNanos()) {
            long sent = System.nanoTime();
            connection.pub(topic, ByteBuffer.allocate(BODY_BYTES).putInt(acknowledged).array());
            long now = System.nanoTime();
            micros.recordValue((now - sent) / 1000);
            longestGap = Math.max(longestGap, now - last);
            last = now;
            acknowledged++;
            LockSupport.parkNanos(pause.toNanos());
          }
        } catch (IOException failure) {
          if (System.nanoTime() - last > LIMIT.toNanos()) {
            throw new IllegalStateException("no OK for a minute: " + failure.getMessage(), failure);
          }
          errors++;
          LockSupport.parkNanos(PAUSE.toNanos());
        }
      }
      seconds += (last - begun) / 1e9;
      isDone = true;
    }

    /** Returns once every acknowledged message has been delivered; fails on a timeout. */
    void consume() {
      lastDelivery = System.nanoTime();
      while (expectsMore()) {
        try (NsqConnection connection = NsqConnection.open(through.tcp())) {
          connection.sub(topic, "check");
          connection.rdy(READY);
          while (expectsMore()) {
            Optional<ReceivedMessage> message = connection.delivery(BEFORE_SIGNAL);
            if (message.isPresent()) {
              received.set(ByteBuffer.wrap(message.get().body()).getInt());
              long now = System.nanoTime();
              deliveryGap = isFed ? Math.max(deliveryGap, now - lastDelivery) : 0;
              isFed = true;
              lastDelivery = now;
              connection.fin(message.get().id());
            }
          }
        } catch (IOException closed) { // reconnect, as NSQ clients do
          if (disconnections++ == 0) {
            System.err.printf(
                "%tT the consumer of %s's topic: %s%n",
                LocalTime.now(ZoneId.systemDefault()), leader.name(), closed);
          }
          LockSupport.parkNanos(PAUSE.toNanos());
        }
      }
    }

    private boolean expectsMore() {
      boolean isComplete = isDone && received.nextClearBit(0) >= acknowledged;
      if (!isComplete && System.nanoTime() - lastDelivery > LIMIT.toNanos()) {
        throw new IllegalStateException("message " + received.nextClearBit(0) + " is missing");
      }
      return !isComplete;
    }

    void report(String more) throws Exception {
      through.deleteTopic(topic);
      System.out.printf(
          Locale.ROOT,
          "topic on %s, through %s: %,.0f OK/s, p50 %.2f ms, p99 %.2f ms, longest gap %,d ms%s,"
              + " %d errors, %d disconnections, none missing%n",
          leader.name(),
          through.name(),
          micros.getTotalCount() / seconds,
          micros.getValueAtPercentile(50) / 1e3,
          micros.getValueAtPercentile(99) / 1e3,
          longestGap / 1_000_000,
          more,
          errors,
          disconnections);
    }
  }
}
