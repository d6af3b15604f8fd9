package io.herald.broker.delivery;

import static io.herald.protocol.message.MessageId.OVERFLOW_PARTITION;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.ConsumerSimulation.Job;
import io.herald.broker.delivery.ConsumerSimulation.Worker;
import io.herald.testkit.Volume;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the same workers and jobs on an unordered channel of Herald and of nsqd, in simulated time.
 * nsqd has a single queue, however many partitions Herald has. {@code -Dseed=N} selects other
 * workloads; the default is fixed, because one threshold is statistical.
 */
class NsqdComparisonTest {
  private static final int WORKLOADS = Volume.of(200, 10_000);

  /** In one workload, chance decides who gets a long job. This much of it remains in the mean. */
  private static final double NOISE = Volume.isLong() ? 1.03 : 1.08;

  /** Two round trips to each of nine partitions, and the FIN before them. */
  private static final int MOVE_MILLIS_MAX = 40;

  private final long seed = Long.getLong("seed", 1);

  /** Any consumer with spare RDY takes the next message, the nearest and longest waiting first. */
  private static final class Nsqd extends ConsumerSimulation {
    final Deque<Job> queue = new ArrayDeque<>();
    final List<Client> waiting = new ArrayList<>();

    Nsqd(long seed) {
      super(seed);
    }

    @Override
    Connection connect(Worker worker) {
      return new Client(worker);
    }

    @Override
    void append(int partition, List<Job> batch) {
      queue.addAll(batch);
      dispatch();
    }

    void dispatch() {
      while (!queue.isEmpty() && !waiting.isEmpty()) {
        Client next =
            waiting.stream().min(Comparator.comparing(each -> each.worker.proximity)).orElseThrow();
        waiting.remove(next);
        next.worker.deliver(new Message(queue.remove(), next::responded));
        next.update(1);
      }
    }

    private final class Client implements Connection {
      final Worker worker;
      int ready;
      int inFlight;

      Client(Worker worker) {
        this.worker = worker;
      }

      void update(int inFlightChange) {
        inFlight += inFlightChange;
        if (inFlight >= ready) {
          waiting.remove(this);
        } else if (!waiting.contains(this)) {
          // Go's scheduler decides the order in which new clients start to wait.
          waiting.add(
              inFlightChange == 0 ? random.nextInt(waiting.size() + 1) : waiting.size(), this);
        }
      }

      void responded(Response response) {
        if (response == Response.FIN) {
          update(-1);
          dispatch();
        }
      }

      @Override
      public void ready(int count) {
        ready = count;
        update(0);
        dispatch();
      }

      @Override
      public void close() {}

      @Override
      public int inFlight() {
        return inFlight;
      }
    }
  }

  /**
   * The times of one run, in milliseconds.
   *
   * @param meanWait from a job's publish until a handler starts it
   * @param completion from the first publish until the last job is done
   */
  private record Times(double meanWait, double completion) {
    static Times of(ConsumerSimulation world) {
      for (int n = 0; world.jobs.stream().anyMatch(job -> job.doneMillis == 0); n++) {
        assertThat(n).as("all jobs get done").isLessThan(100_000);
        world.run(10_000);
      }
      List<Job> jobs = world.jobs;
      long end = jobs.stream().mapToLong(job -> job.doneMillis).max().orElseThrow();
      long waited = jobs.stream().mapToLong(job -> job.startedMillis - job.publishedMillis).sum();
      return new Times((double) waited / jobs.size(), (double) end - jobs.get(0).publishedMillis);
    }
  }

  /** Herald's times as multiples of nsqd's. A wait includes one job, because it can be zero. */
  private record Ratios(double meanWait, double completion) {}

  /** Random workers and jobs. Each call to {@link #run} has the same ones. */
  private static final class Workload {
    final long seed;
    final List<Integer> partitions = new ArrayList<>();
    final Set<String> traits = new TreeSet<>();
    final int hopMillis;
    final int jobMillis;
    final int sizes;

    Workload(long seed) {
      this.seed = seed;
      SplittableRandom random = new SplittableRandom(~seed);
      IntStream.range(0, oneOf(random, 1, 1, 2, 4, 8)).forEach(partitions::add);
      traits.add(partitions.size() == 1 ? "one partition" : "partitions");
      if (has("overflow", random.nextInt(5) == 0)) {
        partitions.add(OVERFLOW_PARTITION);
      }
      hopMillis = has("remote partitions", random.nextBoolean()) ? 1 : 0;
      jobMillis = oneOf(random, 50, 200, 2000, 20_000);
      sizes = random.nextInt(3);
    }

    private boolean has(String trait, boolean isPresent) {
      if (isPresent) {
        traits.add(trait);
      }
      return isPresent;
    }

    Times run(ConsumerSimulation world) {
      SplittableRandom random = new SplittableRandom(seed);
      boolean areEqual = has("equal workers", random.nextBoolean());
      long kind = random.nextLong();
      int handlers = 0;
      for (int left = 1 + random.nextInt(6); left > 0; left--) {
        SplittableRandom ofKind = new SplittableRandom(areEqual ? kind : random.nextLong());
        boolean isLate = has("late joiner", handlers > 0 && random.nextInt(4) == 0);
        long joins = isLate ? 1000 + random.nextInt(10 * jobMillis) : 0;
        handlers += addWorker(world, ofKind, joins, has("zones", random.nextInt(8) == 0));
      }
      long at = 1000;
      for (int left = 1 + random.nextInt(4); left > 0; left--) {
        at = addJobs(world, random, at, handlers) + (long) oneOf(random, 0, 1, 10) * jobMillis;
      }
      world.run(at);
      return Times.of(world);
    }

    /** Returns the number of its handlers. */
    private int addWorker(
        ConsumerSimulation world, SplittableRandom random, long joins, boolean isNear) {
      int handlers = oneOf(random, 1, 1, 4, 20, 60);
      int ready = handlers * oneOf(random, 1, 1, 2, 10);
      int millis = jobMillis * oneOf(random, 1, 1, 1, 5);
      boolean batches = has("batching", random.nextInt(6) == 0);
      boolean polls = has("HTTP", !batches && random.nextInt(6) == 0);
      world.after(
          joins,
          () -> {
            Worker worker =
                batches
                    ? addBatching(world, ready, handlers, millis)
                    : world.add(ready, handlers, millis);
            worker.proximity = isNear ? Proximity.ZONE : Proximity.ELSEWHERE;
            worker.poller = polls ? "worker " + world.workers.size() : null;
            world.every(40_000, worker::touch);
          });
      return handlers;
    }

    /** Schedules a burst or a trickle, and returns the time of its last publish. */
    private long addJobs(
        ConsumerSimulation world, SplittableRandom random, long from, int handlers) {
      boolean isBurst = random.nextBoolean();
      int count = 1 + random.nextInt(Math.min(400, oneOf(random, 2, 10) * handlers));
      int batch = isBurst ? oneOf(random, 1, 10, count) : 1;
      long at = from;
      for (int left = count; left > 0; left -= batch) {
        List<Job> jobs = Stream.generate(() -> job(random)).limit(Math.min(left, batch)).toList();
        int partition = partitions.get(random.nextInt(partitions.size()));
        at += isBurst ? 0 : (long) (random.nextExponential() * 2 * jobMillis / handlers);
        world.after(at, () -> world.publish(partition, jobs));
      }
      return at;
    }

    private Job job(SplittableRandom random) {
      return switch (sizes) {
        case 0 -> new Job(1);
        case 1 -> new Job(random.nextDouble(.5, 1.5));
        default -> new Job(random.nextInt(10) == 0 ? 5 : .5);
      };
    }

    private static int oneOf(SplittableRandom random, int... values) {
      return values[random.nextInt(values.length)];
    }
  }

  /** Like nsq_to_file, it sends its FINs at 85% of its ready count, and every 30 seconds. */
  private static Worker addBatching(ConsumerSimulation world, int ready, int handlers, int millis) {
    Worker worker = world.add(ready, handlers, millis);
    worker.batch = Math.max(1, ready * 85 / 100);
    world.every(30_000, worker::flush);
    return worker;
  }

  @Test
  @Tag("long")
  void randomWorkloadsNeverWaitForSpareReadyCountAndAreNoSlowerThanWithNsqd() {
    System.out.println("-Dseed=" + seed);
    Map<String, List<Ratios>> byTrait = new TreeMap<>();
    for (long each = seed * WORKLOADS; each < (seed + 1) * WORKLOADS; each++) {
      Workload load = new Workload(each);
      SimulatedChannel herald = new SimulatedChannel(each);
      herald.hopMillis = load.hopMillis;
      load.partitions.forEach(index -> herald.addPartition(index, SimulatedChannel.UNORDERED));
      Times ours = load.run(herald);
      Times theirs = load.run(new Nsqd(each));

      boolean isInstant = load.hopMillis == 0;
      assertThat(herald.withheldMillisMax)
          .as("milliseconds with spare RDY in workload %d %s", each, load.traits)
          .isLessThanOrEqualTo(isInstant ? 0 : MOVE_MILLIS_MAX);
      Ratios ratios =
          new Ratios(
              (ours.meanWait + load.jobMillis) / (theirs.meanWait + load.jobMillis),
              ours.completion / theirs.completion);
      load.traits.forEach(it -> byTrait.computeIfAbsent(it, any -> new ArrayList<>()).add(ratios));
    }
    byTrait.forEach(NsqdComparisonTest::assertNoSlower);
  }

  private static void assertNoSlower(String trait, List<Ratios> all) {
    double wait = geometricMean(all, Ratios::meanWait);
    double completion = geometricMean(all, Ratios::completion);
    System.out.printf("%s (%d): wait %.3f, completion %.3f%n", trait, all.size(), wait, completion);
    assertThat(wait).as("mean wait with %s", trait).isLessThan(NOISE);
    assertThat(completion).as("completion time with %s", trait).isLessThan(NOISE);
  }

  private static double geometricMean(List<Ratios> all, ToDoubleFunction<Ratios> ratio) {
    return Math.exp(all.stream().mapToDouble(ratio).map(Math::log).average().orElseThrow());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void idleHandlersAllStartAfterOneLongJobEach(int partitions) {
    assertSameTimes(
        partitions,
        world -> {
          world.add(20, 20, 20_000);
          world.add(20, 20, 20_000);
          world.run(1000);
          world.publish(0, jobs(2, 1));
          world.run(21_000);
          world.publish(partitions - 1, jobs(40, 1));
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void batchingConsumersTakeABurstAfterATrickle(int partitions) {
    assertSameTimes(
        partitions,
        world -> {
          addBatching(world, 200, 1, 1);
          addBatching(world, 200, 1, 1);
          for (int second = 0; second < 65; second++) {
            world.run(1000);
            world.publish(second % partitions, jobs(1, 1));
          }
          world.publish(0, jobs(10_000, 1));
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void aWorkerThatTouchesLongJobsUsesItsOtherHandlers(int partitions) {
    assertSameTimes(
        partitions,
        world -> {
          world.every(10_000, world.add(60, 60, 2000)::touch);
          world.run(1000);
          world.publish(0, jobs(30, 50));
          world.run(20_000);
          world.add(1, 1, 2000);
          world.run(1000);
          world.publish(partitions - 1, jobs(20, 1));
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 4, 8})
  void jobsThatAreSpreadOverPartitionsAreSpreadOverWorkers(int partitions) {
    assertSameTimes(
        partitions,
        world -> {
          IntStream.range(0, 8).forEach(n -> world.add(10, 1, 10_000));
          world.run(1000);
          IntStream.range(0, partitions).forEach(n -> world.publish(n, jobs(1, 1)));
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {198, 398})
  void aReadyCountOfOneServesTheBacklogsOfAllPartitionsInTurn(int jobMillis) {
    SimulatedChannel herald = new SimulatedChannel(seed);
    IntStream.range(0, 4).forEach(n -> herald.addPartition(n, SimulatedChannel.UNORDERED));
    IntStream.range(0, 4).forEach(n -> herald.publish(n, jobs(100, 1)));
    herald.add(1, 1, jobMillis);
    herald.run(42L * jobMillis);
    assertThat(herald.partitions.values()).allMatch(each -> each.ledger.finishCount() >= 9);
  }

  private static List<Job> jobs(int count, double size) {
    return Stream.generate(() -> new Job(size)).limit(count).toList();
  }

  private void assertSameTimes(int partitions, Consumer<ConsumerSimulation> workload) {
    SimulatedChannel herald = new SimulatedChannel(seed);
    IntStream.range(0, partitions).forEach(n -> herald.addPartition(n, SimulatedChannel.UNORDERED));
    Nsqd nsqd = new Nsqd(seed);
    workload.accept(herald);
    workload.accept(nsqd);
    Times ours = Times.of(herald);
    Times theirs = Times.of(nsqd);
    assertThat(ours.meanWait).as("mean wait").isLessThanOrEqualTo(theirs.meanWait + 1);
    assertThat(ours.completion).as("completion").isLessThanOrEqualTo(theirs.completion + 10);
  }
}
