package io.herald.persistence.replicated;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.persistence.replicated.replica.Proposal;
import io.herald.persistence.replicated.replica.ProposalQueue;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs the real {@link LeaderRules}, {@link ProposalQueue} and fence ({@link Proposal#apply}) on a
 * model of Raft. Any thread may pause, so deposed leaders keep writing, and proposals arrive late,
 * time out, or reach Raft after their node has been elected again. Transfers fail, and the topic is
 * restarted, deleted and re-created. Nothing acknowledged may be lost, no write may be out of
 * sequence, and in the end some node must be able to publish. A failure prints its seed; {@code
 * -Dseed=N} repeats it.
 */
class LeaderSimulationTest {
  private static final long TROUBLED_MILLIS = 300_000;
  private static final int SEEDS = Volume.of(40, 5000);
  private static final String DELETE = "delete";

  /** A rule that the simulation can leave out. */
  enum Rule {
    EPOCH_CHECK,
    AWAIT_WRITES
  }

  @Test
  void acknowledgedMessagesAreInTheNextLeadersLog() {
    long first = Long.getLong("seed", System.nanoTime());
    long acknowledged = 0;
    for (long seed = first; seed < first + SEEDS; seed++) {
      World world = new World(seed, null).run();
      assertThat(world.violations).as("-Dseed=%d", seed).isEmpty();
      acknowledged += world.acknowledged;
    }
    System.out.printf("-Dseed=%d: %d messages%n", first, acknowledged);
    assertThat(acknowledged).isGreaterThan(50L * SEEDS);
  }

  /** Otherwise the test above would prove little. */
  @ParameterizedTest
  @CsvSource({"EPOCH_CHECK, lost", "AWAIT_WRITES, out of sequence"})
  @Tag("long")
  void theSimulationFindsTheBugIfARuleIsRemoved(Rule omitted, String violation) {
    Stream<World> runs = LongStream.range(0, 5000).mapToObj(seed -> new World(seed, omitted).run());
    assertThat(
            runs.flatMap(run -> run.violations.stream()).anyMatch(any -> any.startsWith(violation)))
        .isTrue();
  }

  private record Event(long millis, long order, Runnable task) {}

  private record Entry(long term, Node proposer, Proposal proposal) {}

  /** The clock, and Raft: one log, of which a prefix is committed. */
  private static final class World {
    final Random random;
    final Rule omitted; // null if all rules apply
    final Queue<Event> events =
        new PriorityQueue<>(Comparator.comparingLong(Event::millis).thenComparing(Event::order));
    final List<Node> nodes = new ArrayList<>();
    final List<Entry> log = new ArrayList<>();
    final List<String> violations = new ArrayList<>();

    /** The messages that were acknowledged after the last deletion was requested. */
    final List<String> promised = new ArrayList<>();

    /** A replica that applies each entry when it is committed. */
    final Replica reference = new Replica(this);

    long now;
    long order;
    long term;
    Node leader;
    int committed;
    int acknowledged;
    long deletions;

    World(long seed, Rule omitted) {
      this.random = new Random(seed);
      this.omitted = omitted;
    }

    World run() {
      for (int i = 0; i < 3; i++) {
        nodes.add(new Node(this));
      }
      nodes.forEach(node -> node.rules.listen(node));
      elect(anyNode());
      trouble();
      runTo(TROUBLED_MILLIS + 200_000);
      int before = acknowledged;
      runTo(now + 30_000);
      if (acknowledged == before) {
        violations.add("no node can publish anymore");
      }
      return this;
    }

    void runTo(long millis) {
      while (!events.isEmpty() && events.peek().millis() <= millis) {
        Event next = events.remove();
        now = next.millis();
        next.task().run();
      }
      now = millis;
    }

    void after(long millis, Runnable task) {
      events.add(new Event(now + millis, order++, task));
    }

    boolean happens(int oneIn) {
      return now < TROUBLED_MILLIS && random.nextInt(oneIn) == 0;
    }

    /** A few milliseconds, or sometimes longer than a proposal's timeout. */
    long delay() {
      return random.nextInt(happens(60) ? 60_000 : 20);
    }

    Node anyNode() {
      return nodes.get(random.nextInt(nodes.size()));
    }

    void trouble() {
      Node node = anyNode();
      switch (random.nextInt(4)) {
        case 0 -> elect(node);
        case 1 -> leader.transferTo(node);
        case 2 -> leader.restartTopic();
        default -> nodes.forEach(all -> all.queue.expire(TimeUnit.MILLISECONDS.toNanos(now)));
      }
      if (now < TROUBLED_MILLIS) {
        after(random.nextInt(5000), this::trouble);
      }
    }

    /** The new leader has only some of the uncommitted entries; the old one is not told at once. */
    void elect(Node next) {
      log.subList(committed + random.nextInt(log.size() - committed + 1), log.size()).clear();
      Node deposed = leader;
      long deposedTerm = term;
      if (deposed != null) {
        after(deposed == next ? 0 : delay(), () -> deposed.stepDown(deposedTerm));
      }
      leader = next;
      next.raftTerm = ++term;
      next.isReady = false;
      append(new Entry(term, next, null));
    }

    void append(Entry entry) {
      log.add(entry);
      int end = log.size();
      after(delay(), () -> commit(entry.term(), end));
    }

    void commit(long ofTerm, int end) {
      while (ofTerm == term && committed < end) {
        Entry entry = log.get(committed++);
        var unused = reference.apply(entry);
        checkPromises();
        nodes.forEach(node -> node.applier.execute(() -> node.apply(entry)));
      }
    }

    void checkPromises() {
      if (!reference.messages.containsAll(promised)) {
        violations.add("lost one of " + promised);
        promised.clear();
      }
    }
  }

  /** A thread: it runs tasks in order, and may pause before any of them. */
  private static final class Lane implements Executor {
    private final World world;
    private final Queue<Runnable> tasks = new ArrayDeque<>();

    Lane(World world) {
      this.world = world;
    }

    @Override
    public void execute(Runnable task) {
      tasks.add(task);
      if (tasks.size() == 1) {
        world.after(world.delay(), this::runNext);
      }
    }

    private void runNext() {
      tasks.element().run();
      tasks.remove();
      if (!tasks.isEmpty()) {
        world.after(world.delay(), this::runNext);
      }
    }
  }

  /** A store with one log, whose events have sequence numbers. */
  private static final class Replica {
    final World world;
    final List<String> messages = new ArrayList<>();

    Replica(World world) {
      this.world = world;
    }

    List<CompletableFuture<?>> apply(Entry entry) {
      if (entry.proposal() == null) {
        return List.of();
      }
      long term = world.omitted == Rule.EPOCH_CHECK ? entry.proposal().term() : entry.term();
      return Proposal.apply(term, entry.proposal().content(), this::store, map -> {});
    }

    private CompletableFuture<?> store(ByteBuffer change) {
      String text = UTF_8.decode(change).toString();
      if (text.equals(DELETE)) {
        messages.clear();
      } else if (text.startsWith((messages.size() + 1) + " ")) {
        messages.add(text);
      } else {
        world.violations.add("out of sequence: " + text);
        return CompletableFuture.failedFuture(new IOException("wrong sequence number"));
      }
      return CompletableFuture.completedFuture(Done.getInstance());
    }
  }

  /** Connects the rules to Raft as {@code ReplicaGroup} does, and runs a topic as a broker does. */
  private static final class Node implements Leadership.Listener {
    final World world;
    final Lane thread;
    final Lane proposer;
    final Lane applier;
    final Replica replica;
    final ProposalQueue queue = new ProposalQueue(0, 1000);
    final LeaderRules rules;
    long raftTerm; // 0 unless Raft on this node considers it the leader
    boolean isReady;
    boolean isTransferring;
    LeaderEpoch leaderEpoch; // null unless elected
    boolean isStopping;
    long starts; // of the topic; a stopped topic ignores the results of its writes
    int length; // of the log, according to the topic

    Node(World world) {
      this.world = world;
      this.thread = new Lane(world);
      this.proposer = new Lane(world);
      this.applier = new Lane(world);
      this.replica = new Replica(world);
      this.rules = new LeaderRules(0, queue, () -> 0, thread);
    }

    void refresh() {
      thread.execute(() -> rules.update(isReady ? raftTerm : 0));
    }

    void stepDown(long ofTerm) {
      raftTerm = raftTerm == ofTerm ? 0 : raftTerm;
      refresh();
    }

    void apply(Entry entry) {
      List<CompletableFuture<?>> results = replica.apply(entry);
      if (entry.proposal() != null) {
        Proposal own = queue.proposalOf(entry.proposal().content());
        for (int i = 0; own != null && i < results.size(); i++) {
          own.complete(i, results.get(i));
        }
      }
      if (entry.proposer() != this || entry.term() != raftTerm) {
        return;
      } else if (entry.proposal() == null) {
        isReady = true;
        refresh();
      } else {
        queue.ended(entry.proposal());
        propose();
      }
    }

    void propose() {
      Proposal next = queue.next();
      if (next != null) {
        proposer.execute(
            () -> {
              if (world.leader == this && isReady) { // otherwise it is never committed
                world.append(new Entry(raftTerm, this, next));
              }
            });
      }
    }

    void transferTo(Node next) {
      if (isTransferring) {
        return;
      }
      isTransferring = true;
      var deadline = new CompletableFuture<Done>();
      world.after(2000, () -> deadline.complete(Done.getInstance()));
      thread.execute(
          () -> {
            var unused =
                rules.transfer(deadline, () -> askRaft(next)).thenRun(() -> isTransferring = false);
          });
    }

    CompletableFuture<Boolean> askRaft(Node next) {
      boolean hasMoved = world.leader == this && next != this && world.random.nextBoolean();
      if (hasMoved) {
        raftTerm = 0;
        world.elect(next);
      }
      var reply = new CompletableFuture<Boolean>();
      world.after(world.delay(), () -> reply.complete(hasMoved));
      return reply;
    }

    @Override
    public void elected(int shard, LeaderEpoch granted) {
      if (leaderEpoch != null || isStopping) {
        world.violations.add("elected before the topic has stopped");
      }
      leaderEpoch = granted;
      restartTopic();
    }

    @Override
    public CompletionStage<Done> resigned(int shard) {
      if (leaderEpoch == null) {
        world.violations.add("resigned twice");
      }
      leaderEpoch = null;
      isStopping = true;
      var stopped = new CompletableFuture<Done>();
      world.after(
          world.delay(), // the topic keeps writing until then
          () -> {
            starts++;
            isStopping = false;
            stopped.complete(Done.getInstance());
          });
      return stopped;
    }

    @Override
    public void leaderChanged(int shard) {}

    void restartTopic() {
      LeaderEpoch own = leaderEpoch;
      if (own == null) {
        return;
      }
      long start = ++starts;
      CompletionStage<Done> settled =
          world.omitted == Rule.AWAIT_WRITES
              ? CompletableFuture.completedFuture(Done.getInstance())
              : own.awaitWrites();
      var unused =
          settled.thenRun(
              () -> {
                if (start == starts) {
                  length = replica.messages.size();
                  write(own, start);
                }
              });
    }

    /** Publishes, or deletes the topic, which the next message creates again. */
    void write(LeaderEpoch own, long start) {
      boolean deletes = world.happens(10);
      if (deletes) {
        world.deletions++;
        world.promised.clear();
      }
      long deletions = world.deletions;
      String text = deletes ? DELETE : (length + 1) + " " + world.order++;
      var unused =
          queue
              .add(UTF_8.encode(text), TimeUnit.MILLISECONDS.toNanos(world.now))
              .whenComplete(
                  (done, failure) -> {
                    if (start != starts) {
                      return;
                    } else if (failure != null) {
                      world.after(100, () -> recover(own, start));
                      return;
                    }
                    length = deletes ? 0 : length + 1;
                    if (!deletes && own.isValid() && deletions == world.deletions) {
                      world.acknowledged++;
                      world.promised.add(text);
                    }
                    world.after(world.random.nextInt(2000), () -> next(own, start));
                  });
      propose();
    }

    void recover(LeaderEpoch own, long start) {
      if (start == starts && own.isValid()) {
        restartTopic();
      }
    }

    void next(LeaderEpoch own, long start) {
      if (start == starts) {
        write(own, start);
      }
    }
  }
}
