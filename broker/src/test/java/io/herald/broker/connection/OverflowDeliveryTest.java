package io.herald.broker.connection;

import static io.herald.protocol.message.MessageId.OVERFLOW_PARTITION;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumers of different speeds and an endless overflow, in simulated milliseconds. */
class OverflowDeliveryTest {
  private static final int ENDLESS = Integer.MAX_VALUE;

  private record Message(Channel channel, int publishedAt) {}

  private record Running(Message message, int endsAt) {}

  private static final class Channel {
    final int partition;
    final Deque<Integer> published = new ArrayDeque<>(); // times, of the messages to be timed
    int waiting;
    int ready;
    int inFlight;
    int finished;
    boolean isListening;
    boolean isUnreadable;

    Channel(int partition) {
      this.partition = partition;
    }
  }

  /** A connection whose client handles messages in the order of their arrival. */
  private static final class World implements ReadyShares.Output {
    final Channel normal = new Channel(0);
    final Channel low = new Channel(OVERFLOW_PARTITION);
    final ReadyShares shares = new ReadyShares(this);
    final Deque<Runnable> inTransit = new ArrayDeque<>();
    final Deque<Message> buffered = new ArrayDeque<>();
    final List<Running> running = new ArrayList<>();
    final int readyCount;
    int handlers = 1;
    int handlerMillis;
    int batch = 1; // it starts only with this many messages, or after 30 s
    int now;
    int latencyMax;

    World(int readyCount, int handlerMillis) {
      this.readyCount = readyCount;
      this.handlerMillis = handlerMillis;
      low.waiting = ENDLESS;
      shares.overflowShare(5);
      shares.join(OVERFLOW_PARTITION);
      shares.join(0);
      shares.ready(readyCount);
    }

    @Override
    public void alone(int partition, long reservation) {
      throw new AssertionError("no partition has reserved the connection");
    }

    @Override
    public void ready(int partition, int count, boolean toBeAnswered) {
      Channel channel = partition == 0 ? normal : low;
      inTransit.add(
          () -> {
            channel.ready = count;
            deliver(channel);
            int inFlight = channel.inFlight;
            boolean moreWaits = channel.waiting > 0;
            channel.isListening = !moreWaits;
            inTransit.add(() -> shares.readySet(partition, inFlight, moreWaits));
          });
    }

    private void deliver(Channel channel) {
      int count = Math.min(channel.waiting, channel.ready - channel.inFlight);
      if (count > 0 && !channel.isUnreadable) {
        channel.waiting -= count;
        channel.inFlight += count;
        assertThat(normal.inFlight + low.inFlight).isLessThanOrEqualTo(readyCount);
        for (int n = 0; n < count; n++) {
          Integer at = channel.published.poll();
          buffered.add(new Message(channel, at == null ? -1 : at));
        }
        inTransit.add(() -> shares.delivered(channel.partition, count));
      }
      if (channel.waiting > 0 && channel.isListening) {
        channel.isListening = false;
        inTransit.add(() -> shares.moreWaits(channel.partition));
      }
    }

    private void finish(Channel channel, List<Running> ended) {
      int count = (int) ended.stream().filter(it -> it.message.channel.equals(channel)).count();
      if (count > 0) {
        channel.finished += count;
        inTransit.add(() -> channel.inFlight -= count);
        shares.settling(channel.partition);
        inTransit.add(() -> deliver(channel));
      }
    }

    private void handle() {
      List<Running> ended = running.stream().filter(it -> it.endsAt <= now).toList();
      running.removeIf(it -> it.endsAt <= now);
      finish(normal, ended);
      finish(low, ended);
      boolean starts = buffered.size() >= batch || now % 30_000 == 0;
      while (starts && !buffered.isEmpty() && running.size() < handlers) {
        Message next = buffered.remove();
        latencyMax = Math.max(latencyMax, next.publishedAt < 0 ? 0 : now - next.publishedAt);
        running.add(new Running(next, now + handlerMillis));
      }
    }

    /** Runs with a normal message at the given interval, and returns the overflow finished. */
    int run(int millis, int normalEveryMillis) {
      int before = low.finished;
      for (int end = now + millis; now < end; ) {
        if (++now % normalEveryMillis == 0) {
          normal.published.add(now);
          normal.waiting++;
          deliver(normal);
        }
        if (now % 100 == 0 && shares.needsTick()) {
          shares.tick();
        }
        handle();
        while (!inTransit.isEmpty()) {
          inTransit.remove().run();
        }
      }
      return low.finished - before;
    }
  }

  @ParameterizedTest
  @CsvSource({"1,20", "2,20", "10,20", "200,20", "2500,2"})
  void aNormalMessageWaitsOnlyBehindTheReadyCountAndTheConsumerIsNeverIdle(int ready, int millis) {
    World world = new World(ready, millis);
    int low = world.run(20_000, 5 * millis + 1);
    assertThat(world.latencyMax).isLessThanOrEqualTo((ready + 1) * millis);
    assertThat(world.normal.waiting).isLessThanOrEqualTo(1);
    assertThat(low + world.normal.finished).isGreaterThan(20_000 / (millis + 1) * 95 / 100);
  }

  @Test
  void theOverflowFillsTheReadyCountAtOnce() {
    World world = new World(2500, 20_000);
    world.run(1, ENDLESS);
    assertThat(world.low.inFlight).isEqualTo(2500);
  }

  @Test
  void aFastConsumerDrainsTheOverflowAtFullSpeedBesideNormalMessages() {
    World world = new World(200, 1);
    world.handlers = 50;
    world.run(500, 3);
    assertThat(world.run(2000, 3)).isGreaterThan(2000 * 50 * 9 / 10);
    assertThat(world.latencyMax).isLessThan(20);
  }

  @ParameterizedTest
  @CsvSource({"200,10", "170,10", "200,600"})
  void aConsumerThatFinishesOnlyFullBatchesGetsThem(int batch, int millis) {
    World world = new World(200, millis);
    world.handlers = 200;
    world.batch = batch;
    assertThat(world.run(15_000, 500)).isGreaterThan(15_000 / millis * batch * 8 / 10);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 7, 200})
  void theOverflowGetsItsShareOfABusyConsumer(int ready) {
    World world = new World(ready, 1);
    world.normal.waiting = ENDLESS;
    int low = world.run(10_000, ENDLESS);
    assertThat(100.0 * low / (low + world.normal.finished)).isBetween(4.0, 6.0);
    world.shares.overflowShare(0);
    world.run(1000, ENDLESS);
    assertThat(world.run(3000, ENDLESS)).isZero();
  }

  @Test
  void aNormalBacklogThatIsNotDeliveredDoesNotBlockTheOverflow() {
    World world = new World(10, 1);
    world.normal.isUnreadable = true;
    world.normal.waiting = ENDLESS;
    assertThat(world.run(1000, ENDLESS)).isGreaterThan(500);
  }

  @Test
  void anUnreadableOverflowDoesNotBlockNormalMessages() {
    World world = new World(1, 1);
    world.low.isUnreadable = true;
    world.normal.waiting = 100;
    world.run(2000, ENDLESS);
    assertThat(world.normal.finished).isEqualTo(100);
  }
}
