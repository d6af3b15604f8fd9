package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.leadership.Ownership;
import io.herald.persistence.lease.FakeNode;
import io.herald.persistence.lease.LeaseWorld;
import io.herald.testkit.Volume;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests write fencing with the real lease and writer rules on a model of the Raft log. Nodes pause,
 * often along with their clocks, so a former owner still considers itself the owner; entries arrive
 * late or twice. Whatever was acknowledged must be in the log that the next owner reads, and in the
 * end some node must be able to publish. A failure prints its seed; {@code -Dseed=N} repeats it.
 */
@Tag("fast")
class OwnerSimulationTest {
  private static final Duration LEASE = Duration.ofSeconds(8);
  private static final long SECOND = 1_000_000_000L;
  private static final long TROUBLED = 300 * SECOND;
  private static final String KEY = "partition|orders/0";
  private static final int SEEDS = Volume.of(200, 5000);

  /**
   * A committed Raft log entry.
   *
   * @param number the sender's proposal number
   * @param change a lease operation; null for a message
   * @param event the number that the sender assigns to the message
   */
  private record Entry(
      Node sender,
      long number,
      ByteBuffer change,
      int event,
      String message,
      CompletableFuture<Object> made) {}

  private final List<Entry> log = new ArrayList<>();
  private final List<Node> nodes = new ArrayList<>();
  private LeaseWorld world;
  private boolean isFenced;
  private int sessions;
  private int acknowledged;
  private final List<String> lost = new ArrayList<>();

  /** A node and the state it has built from the log. */
  private final class Node {
    private final long run = nodes.size() + 1L;
    private final LeaseRows rows = new LeaseRows();
    private final List<String> messages = new ArrayList<>();
    private final FakeNode process =
        new FakeNode(
            world,
            new LeaseRows.Table(
                change -> propose(change, 0, ""),
                query -> catchUp().thenApply(done -> rows.run(query.position(1), 0, 0)),
                query -> CompletableFuture.completedFuture(rows.run(query.position(1), 0, 0))),
            "node" + run,
            LEASE,
            () -> "session" + sessions++);
    private final FencedLeases leases =
        new FencedLeases(
            process.leases(),
            (key, epoch) ->
                propose(LeaseRows.writerOf(key, epoch), 0, "").thenApply(Long.class::cast),
            task -> process.after(Duration.ofMillis(200), task));
    private int applied;
    private int lives;
    private long proposals;

    private CompletableFuture<Object> propose(ByteBuffer change, int event, String message) {
      var entry = new Entry(this, ++proposals, change, event, message, new CompletableFuture<>());
      boolean isLate = world.now() < TROUBLED && world.random().nextInt(20) == 0;
      long delay = world.span(isLate ? 40_000 : 20);
      world.at(world.now() + delay, () -> commit(entry));
      if (world.random().nextInt(20) == 0) { // its response was lost
        world.at(world.now() + delay + world.span(5_000), () -> commit(entry));
      }
      return entry.made();
    }

    private CompletableFuture<?> catchUp() {
      var caughtUp = new CompletableFuture<Void>();
      process.execute(
          () -> {
            apply();
            caughtUp.complete(null);
          });
      return caughtUp;
    }

    private void apply() {
      while (applied < log.size()) {
        Entry entry = log.get(applied++);
        Object result = apply(entry);
        if (entry.sender() == this && result instanceof RuntimeException refused) {
          entry.made().completeExceptionally(refused);
        } else if (entry.sender() == this) {
          entry.made().complete(result);
        }
      }
    }

    /** Mirrors {@link Proposal#apply} and the store. */
    private Object apply(Entry entry) {
      if (entry.change() != null) {
        try {
          return rows.run(
              entry.change().duplicate().position(1), entry.sender().run, entry.number());
        } catch (IllegalStateException refused) {
          return refused;
        }
      } else if (isFenced && !rows.mayWrite(KEY, entry.sender().run, entry.number(), false)) {
        return new IllegalStateException("another node owns it now");
      } else if (entry.event() > messages.size() + 1) {
        return new IllegalStateException("events before it are missing");
      } else if (entry.event() == messages.size() + 1) {
        messages.add(entry.message());
      }
      return "made, now or before";
    }

    /** Like a {@code LeasedEntity}, reacquires a lease only after losing it permanently. */
    private void acquire() {
      int life = ++lives;
      var unused =
          leases
              .acquire(KEY)
              .thenAccept(
                  ownership -> {
                    ownership.whenLost(() -> process.execute(this::acquire));
                    publish(ownership, life);
                  });
    }

    private void publish(Ownership ownership, int life) {
      if (life != lives) {
        return;
      } else if (!ownership.isValid()) {
        process.after(Duration.ofMillis(500), () -> publish(ownership, life));
        return;
      }
      int event = messages.size() + 1;
      String message = run + "/" + event + "/" + world.now();
      var unused =
          propose(null, event, message)
              .handle(
                  (made, refused) -> {
                    if (refused == null && ownership.isValid()) {
                      acknowledged++;
                      if (!messages.get(event - 1).equals(message)) {
                        lost.add(message);
                      }
                    }
                    process.after(
                        Duration.ofNanos(world.span(2_000)), () -> publish(ownership, life));
                    return null;
                  });
    }

    private void trouble() {
      world.at(
          world.now() + world.span(30_000),
          () -> {
            if (world.random().nextBoolean()) {
              process.suspend(world.span(60_000));
            } else {
              process.pause(world.span(20_000));
            }
            if (world.now() < TROUBLED) {
              trouble();
            }
          });
    }
  }

  private void commit(Entry entry) {
    log.add(entry);
    nodes.forEach(node -> node.process.execute(node::apply));
  }

  private int run(long seed, boolean fenced) {
    world = new LeaseWorld(new Random(seed));
    isFenced = fenced;
    log.clear();
    nodes.clear();
    acknowledged = 0;
    lost.clear();
    for (int i = 0; i < 3; i++) {
      Node node = new Node();
      nodes.add(node);
      node.process.leases().start();
      node.acquire();
      node.trouble();
    }
    if (world.random().nextBoolean()) { // the topic was deleted, and a node's clock was ahead
      ByteBuffer later = LeaseRows.writerOf(KEY, Long.MAX_VALUE / 2);
      commit(new Entry(nodes.get(0), 0, later, 0, "", new CompletableFuture<>()));
    }
    world.runTo(TROUBLED + 150 * SECOND, () -> {});
    int before = acknowledged;
    world.runTo(TROUBLED + 180 * SECOND, () -> {});
    if (acknowledged == before) {
      lost.add("no node can publish anymore");
    }
    return acknowledged;
  }

  @Test
  void acknowledgedMessagesAreInTheNextOwnersLog() {
    long first = Long.getLong("seed", System.nanoTime());
    long all = 0;
    for (long seed = first; seed < first + SEEDS; seed++) {
      all += run(seed, true);
      assertThat(lost).as("acknowledged and lost, -Dseed=%d", seed).isEmpty();
    }
    System.out.printf("-Dseed=%d: %d messages%n", first, all);
    assertThat(all).isGreaterThan(50L * SEEDS);
  }

  /** Otherwise the test above would prove little. */
  @Test
  void withoutWritersInTheLogAFormerOwnerLosesMessages() {
    for (long seed = 0; seed < 1000; seed++) {
      run(seed, false);
      if (!lost.isEmpty()) {
        System.out.printf("found with seed %d%n", seed);
        return;
      }
    }
    throw new AssertionError("nothing was lost");
  }

  @Test
  void aDuplicateDeletionSparesRecreatedData() throws IOException {
    var rows = new LeaseRows();
    long node = 1;
    long deletion = 6;
    rows.run(LeaseRows.writerOf(KEY, 1).position(1), node, 5);
    assertThat(rows.mayWrite(KEY, node, deletion, true)).isTrue();
    rows.deleted(KEY);
    assertThat(rows.mayWrite(KEY, node, deletion, true)).isTrue();
    rows.run(LeaseRows.writerOf(KEY, 2).position(1), node, 7);
    var restarted = new LeaseRows();
    restarted.read(new DataInputStream(new ByteArrayInputStream(rows.toBytes())));
    assertThat(restarted.mayWrite(KEY, node, deletion, true)).isFalse();
    assertThat(restarted.mayWrite(KEY, node, 8, true)).isTrue();
  }
}
