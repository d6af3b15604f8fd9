package io.herald.broker.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.message.MessageId;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/**
 * A seeded model of one connection's ready counts across several channels, with arbitrary message
 * delays in both directions. {@code -Dseed=N} replays a run.
 */
class ReadySharesModelTest {
  private static final int STEPS = Volume.of(100_000, 1_000_000);
  private static final int STEPS_PER_RUN = 2000;

  /** A message from a connection to a channel. */
  private record Told(int ready, boolean toBeAnswered, int finished) {}

  /** A message from a channel to a connection. */
  private record Said(int delivered, boolean isAnswer, int inFlight, boolean moreWaits) {}

  /** A channel, its queues in both directions, and the connection's view of it. */
  private static final class ModelChannel {
    final Deque<Told> toChannel = new ArrayDeque<>();
    final Deque<Said> toConnection = new ArrayDeque<>();
    int waiting;
    int inFlight;
    int ready;
    boolean isListening;
    long reservation;
    boolean isAlone;
    int atClient;
    int stale; // received by the client but timed out, so a FIN has no effect

    void hear(Told told) {
      inFlight -= Math.min(inFlight, told.finished());
      if (told.ready() >= 0) {
        ready = told.ready();
      }
      deliver();
      if (told.toBeAnswered()) {
        toConnection.add(new Said(0, true, inFlight, waiting > 0));
        isListening = waiting == 0;
      }
    }

    void deliver() {
      int count = Math.min(waiting, Math.max(0, ready - inFlight));
      if (count > 0) {
        waiting -= count;
        inFlight += count;
        toConnection.add(new Said(count, false, 0, false));
      }
      if (waiting > 0 && isListening) {
        isListening = false;
        toConnection.add(new Said(0, false, 0, true));
      }
    }
  }

  private static final class World implements ReadyShares.Output {
    final SplittableRandom random;
    final List<ModelChannel> channels = new ArrayList<>();
    final ReadyShares shares = new ReadyShares(this);
    int readyCount;
    int bound; // in-flight limit; exceeds readyCount after RDY was lowered
    int controls;
    int overflowAt = -1; // the position of the overflow among the channels

    World(long seed) {
      random = new SplittableRandom(seed);
    }

    @Override
    public void alone(int partition, long reservation) {
      ModelChannel holder =
          channels.get(partition == MessageId.OVERFLOW_PARTITION ? overflowAt : partition);
      assertThat(reservation).isEqualTo(holder.reservation);
      holder.isAlone = true;
    }

    void reserve(int partition, long reservation) {
      channels.get(partition).reservation = reservation;
      channels.get(partition).isAlone = false;
      shares.reserve(index(partition), reservation);
    }

    /** Checks that every reservation gets its turn, and ends them all. */
    void serveReservations() {
      for (int turns = 0; channels.stream().anyMatch(each -> each.reservation > 0); turns++) {
        assertThat(turns).as("turns until all reservations are confirmed").isLessThan(1000);
        exchange();
        turn();
        for (int partition = 0; partition < channels.size(); partition++) {
          if (channels.get(partition).isAlone) {
            reserve(partition, 0);
          }
        }
      }
    }

    @Override
    public void ready(int partition, int count, boolean toBeAnswered) {
      controls++;
      channels
          .get(partition == MessageId.OVERFLOW_PARTITION ? overflowAt : partition)
          .toChannel
          .add(new Told(count, toBeAnswered, 0));
    }

    /** The partition of the channel at this position. */
    private int index(int at) {
      return at == overflowAt ? MessageId.OVERFLOW_PARTITION : at;
    }

    void join() {
      channels.add(new ModelChannel());
      shares.join(index(channels.size() - 1));
    }

    /** Moves the partition to another channel, where its in-flight messages are requeued. */
    void move(int partition) {
      ModelChannel before = channels.get(partition);
      before.isAlone = false;
      shares.leave(index(partition));
      ModelChannel after = new ModelChannel();
      after.waiting = before.waiting + before.inFlight;
      channels.set(partition, after);
      shares.join(index(partition));
    }

    void ready(int count) {
      readyCount = count;
      bound = Math.max(bound, count);
      shares.ready(count);
    }

    void step() {
      int partition = random.nextInt(channels.size());
      ModelChannel channel = channels.get(partition);
      switch (random.nextInt(9)) {
        case 0, 1 -> toChannel(channel);
        case 2, 3 -> toConnection(partition);
        case 4, 5 -> finish(partition, 1 + random.nextInt(3));
        case 6 -> publish(channel, random.nextInt(4));
        case 7 -> timeOut(channel);
        default -> {
          if (random.nextInt(20) == 0) {
            turn();
          }
        }
      }
      check();
    }

    void toChannel(ModelChannel channel) {
      if (!channel.toChannel.isEmpty()) {
        channel.hear(channel.toChannel.remove());
      }
    }

    void toConnection(int partition) {
      Said said = channels.get(partition).toConnection.poll();
      if (said == null) {
        return;
      }
      if (said.delivered() > 0) {
        channels.get(partition).atClient += said.delivered();
        shares.delivered(index(partition), said.delivered());
      } else if (said.isAnswer()) {
        shares.readySet(index(partition), said.inFlight(), said.moreWaits());
      } else {
        shares.moreWaits(index(partition));
      }
    }

    void finish(int partition, int count) {
      ModelChannel channel = channels.get(partition);
      int finished = Math.min(count, channel.atClient);
      if (finished > 0 || channel.stale > 0) {
        channel.stale = Math.max(0, channel.stale - 1);
        channel.atClient -= finished;
        channel.toChannel.add(new Told(-1, false, finished));
        shares.settling(index(partition)); // may query again, after the finished messages
      }
    }

    void publish(ModelChannel channel, int count) {
      channel.waiting += count;
      channel.deliver();
    }

    /** Times out one message without notifying the connection. */
    void timeOut(ModelChannel channel) {
      if (channel.inFlight > 0 && channel.atClient > 0 && random.nextInt(10) == 0) {
        channel.inFlight--;
        channel.atClient--;
        channel.stale++;
        channel.waiting++;
        channel.deliver();
      }
    }

    void turn() {
      if (shares.needsTick()) {
        shares.tick();
      }
    }

    void check() {
      int inFlight = channels.stream().mapToInt(channel -> channel.inFlight).sum();
      bound = Math.max(readyCount, Math.min(bound, possible()));
      assertThat(inFlight).isLessThanOrEqualTo(bound);
      for (ModelChannel channel : channels) {
        assertThat(!channel.isAlone || channel.inFlight == inFlight).as("it is alone").isTrue();
      }
    }

    /** The most that can be in flight before channels receive a lower ready count. */
    private int possible() {
      int sum = 0;
      for (ModelChannel channel : channels) {
        int most = Math.max(channel.inFlight, channel.ready);
        for (Told told : channel.toChannel) {
          most = Math.max(most, told.ready());
        }
        sum += most;
      }
      return sum;
    }

    long left() {
      return channels.stream().mapToLong(channel -> channel.waiting + channel.inFlight).sum();
    }

    /** Delivers all pending messages and lets the client finish everything that it has. */
    void exchange() {
      transmit();
      for (int partition = 0; partition < channels.size(); partition++) {
        finish(partition, Integer.MAX_VALUE);
      }
    }

    void transmit() {
      boolean isQuiet = false;
      while (!isQuiet) {
        isQuiet = true;
        for (int partition = 0; partition < channels.size(); partition++) {
          ModelChannel channel = channels.get(partition);
          isQuiet &= channel.toChannel.isEmpty() && channel.toConnection.isEmpty();
          toChannel(channel);
          toConnection(partition);
          check();
        }
      }
    }

    /** Consumes the whole backlog. Ticks occur only when nothing else happens. */
    int turnsToDrain(int max) {
      for (int turns = 0; turns < max; turns++) {
        long before = Long.MIN_VALUE;
        for (int quiet = 0; quiet < 10; quiet = before == controls - left() ? quiet + 1 : 0) {
          before = controls - left();
          exchange();
          if (left() == 0) {
            return turns;
          }
        }
        assertThat(shares.needsTick()).as("something is to be done").isTrue();
        shares.tick();
      }
      throw new AssertionError(left() + " messages wait after " + max + " turns");
    }
  }

  @Test
  void inFlightNeverExceedsTheReadyCountAndEverythingIsConsumed() {
    long first = Seeds.first();
    boolean isReplay = Seeds.isReplay();
    for (int run = 0; run < (isReplay ? 1 : STEPS / STEPS_PER_RUN); run++) {
      long seed = first + run;
      try {
        run(new World(seed));
      } catch (AssertionError failure) {
        throw new AssertionError("-Dseed=" + seed, failure);
      }
    }
  }

  private static void run(World world) {
    int partitions = 1 + world.random.nextInt(6);
    world.overflowAt = world.random.nextBoolean() ? -1 : world.random.nextInt(partitions);
    world.shares.overflowShare(world.random.nextInt(3) * 25);
    world.join();
    boolean hasReservations = world.random.nextBoolean();
    for (int step = 0; step < STEPS_PER_RUN; step++) {
      if (world.channels.size() < partitions && world.random.nextInt(50) == 0) {
        world.join();
      }
      if (world.random.nextInt(400) == 0) {
        world.move(world.random.nextInt(world.channels.size()));
      }
      if (step == 0 || world.random.nextInt(300) == 0) {
        world.ready(world.random.nextInt(world.random.nextBoolean() ? 4 : 30));
      }
      if (hasReservations && world.random.nextInt(100) == 0) {
        int partition = world.random.nextInt(world.channels.size());
        world.reserve(partition, world.random.nextInt(3) == 0 ? step + 1 : 0);
      }
      world.step();
    }
    world.ready(Math.max(1, world.readyCount));
    world.serveReservations();
    world.turnsToDrain(10_000);
  }

  private static World world(int partitions, int readyCount) {
    World world = new World(1);
    for (int n = 0; n < partitions; n++) {
      world.join();
    }
    world.ready(readyCount);
    world.exchange();
    return world;
  }

  @Test
  void aSinglePartitionGetsEveryReadyCountUnchangedAndIsNeverQueried() {
    World world = world(1, 5);
    world.ready(200);
    world.ready(0);
    assertThat(world.channels.get(0).toChannel)
        .containsExactly(new Told(200, false, 0), new Told(0, false, 0));
    assertThat(world.shares.needsTick()).isFalse();
  }

  @Test
  void sharesAreEqualUntilMessagesWait() {
    World world = world(4, 102);
    world.exchange();
    assertThat(world.channels).extracting(channel -> channel.ready).containsExactly(26, 26, 25, 25);
    assertThat(world.shares.needsTick()).isFalse();
  }

  @Test
  void sharesMoveImmediatelyToBusyPartitionsAndIdleOnesKeepNothing() {
    World world = world(4, 100);
    world.publish(world.channels.get(2), 1000);
    world.exchange();
    world.exchange();
    assertThat(world.channels).extracting(channel -> channel.ready).containsExactly(0, 0, 100, 0);
  }

  @Test
  void aMovingBacklogFillsAnyReadyCount() {
    for (int partitions : new int[] {2, 3, 8, 32}) {
      for (int ready = 1; ready <= 70; ready++) {
        World world = world(partitions, ready);
        for (int published = 0, at = 0; published < ready; at = (at + 5) % partitions) {
          int count = 1 + world.random.nextInt(ready);
          published += count;
          world.publish(world.channels.get(at), count);
          for (int tick = 0; tick < 4; tick++) {
            world.turn();
            world.transmit();
          }
          assertThat(world.channels.stream().mapToInt(each -> each.inFlight).sum())
              .as("%d partitions, RDY %d", partitions, ready)
              .isEqualTo(Math.min(published, ready));
        }
      }
    }
  }

  @Test
  void aLoweredShareIsReassignedOnlyAfterItsChannelReplies() {
    World world = world(2, 2);
    world.publish(world.channels.get(0), 1);
    world.shares.ready(1);
    world.toChannel(world.channels.get(1));
    world.exchange();
    assertThat(world.channels).extracting(channel -> channel.ready).containsExactly(1, 0);
  }

  @Test
  void idleConnectionsSendNothing() {
    World world = world(4, 1);
    world.publish(world.channels.get(3), 1);
    world.turnsToDrain(1);
    for (int n = 0; n < 3; n++) {
      world.turn();
      world.exchange();
    }
    int before = world.controls;
    assertThat(world.shares.needsTick()).isFalse();
    world.exchange();
    assertThat(world.controls).isEqualTo(before);
  }

  @Test
  void withRdyOneAndFourPartitionsMessagesArriveWithoutWaitingForATick() {
    World world = world(4, 1);
    for (ModelChannel channel : world.channels) {
      world.publish(channel, 1);
    }
    assertThat(world.turnsToDrain(2)).isZero();
  }

  @Test
  void withRdyOneAndFourPartitionsEachGetsItsTurn() {
    World world = world(4, 1);
    for (ModelChannel channel : world.channels) {
      world.publish(channel, 1_000_000);
    }
    int[] consumed = new int[4];
    for (int turn = 0; turn < 40; turn++) {
      for (int n = 0; n < 100; n++) {
        world.exchange();
      }
      world.shares.tick();
    }
    for (int n = 0; n < 4; n++) {
      consumed[n] = 1_000_000 - world.channels.get(n).waiting;
    }
    for (int count : consumed) {
      assertThat(count).isBetween(800, 1100);
    }
  }

  @Test
  void aPartitionWhoseBacklogWasGoneBeforeItsShareWasFullGivesUpTheRest() {
    World world = world(2, 20);
    world.publish(world.channels.get(1), 10);
    world.transmit();
    world.shares.moreWaits(0);
    world.transmit();
    world.publish(world.channels.get(1), 5);
    world.transmit();
    assertThat(world.channels.get(1).inFlight).isEqualTo(15);
  }

  @Test
  void anOverflowThatJoinsFirstWaitsForTheOtherPartitionsButNotForever() {
    World world = new World(1);
    world.overflowAt = 0;
    world.shares.expect(2);
    world.join();
    world.publish(world.channels.get(0), 100);
    world.ready(10);
    world.transmit();
    assertThat(world.channels.get(0).inFlight).isZero();
    assertThat(world.turnsToDrain(20)).isEqualTo(10);
  }

  @Test
  void aRemovedPartitionsShareGoesToTheOthers() {
    World world = world(3, 9);
    world.shares.leave(1);
    world.exchange();
    assertThat(world.channels.get(0).ready + world.channels.get(2).ready).isEqualTo(9);
  }

  @Test
  void timedOutMessagesFreeCapacityForOtherPartitions() {
    World world = world(2, 1);
    world.publish(world.channels.get(0), 1);
    world.toConnection(0);
    world.publish(world.channels.get(1), 1);
    world.toConnection(1);
    world.channels.get(0).inFlight = 0; // timed out and went to another consumer
    world.channels.get(0).atClient = 0;
    world.turnsToDrain(5);
    assertThat(world.channels.get(1).waiting).isZero();
  }
}
