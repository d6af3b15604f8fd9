package io.herald.multijvm.model;

import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.simulation.MemoryStore;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.backup.BackupException;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Standby;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Runs {@code herald restore --promote}, and checks that all promotions end at one point. The step
 * {@code promote} has these options:
 *
 * <pre>
 * count   how many promotions overlap, each in its own directory
 * same    the first one uses the directory of the running standby
 * free    first, one is tried on a disk with so many bytes. If it fails, it must fence nothing
 * </pre>
 */
final class SimulatedPromotion {
  private static final long DISK_BYTES = 1L << 30;

  private final Run run;
  private final Tally situations;
  private final NavigableMap<String, byte[]> objects;
  private final DestinationFaults faults;
  private final SimulatedStandby standby;
  private final Duration keep;
  private final Simulation simulation = Host.running().simulation();
  private PointKey promoted; // null until a promotion has completed

  SimulatedPromotion(
      Run run,
      Tally situations,
      NavigableMap<String, byte[]> objects,
      DestinationFaults faults,
      SimulatedStandby standby,
      Duration keep) {
    this.keep = keep;
    this.run = run;
    this.situations = situations;
    this.objects = objects;
    this.faults = faults;
    this.standby = standby;
  }

  Optional<PointKey> point() {
    return Optional.ofNullable(promoted);
  }

  /** Blocks until all promotions have ended. */
  void run(Step step) {
    if (step.options().containsKey("free")) {
      Host.running().await(start(step.number("free", 0), false));
    }
    List<CompletableFuture<Void>> all = new ArrayList<>();
    for (int n = 0; n < step.number("count", 1); n++) {
      all.add(start(DISK_BYTES, n == 0 && step.is("same")));
      Host.running().pause(simulation.delay(300_000)); // so that they see different points
    }
    all.forEach(Host.running()::await);
    situations.count("overlapping promotions", all.size() > 1 && promoted != null);
  }

  private CompletableFuture<Void> start(long freeBytes, boolean usesStandby) {
    Host operator = simulation.new Host("promotion", 64 << 20);
    var disk = new SimulatedDisk(simulation, "promoted", DISK_BYTES);
    disk.mount(operator, operator::kill);
    disk.leaveFree(freeBytes);
    Path directory = usesStandby ? standby.share() : disk.path();
    return CompletableFuture.runAsync(
        () -> promote(operator, directory, freeBytes < DISK_BYTES), operator.lane("main", 1));
  }

  private void promote(Host operator, Path directory, boolean isSmall) {
    boolean hadPoint = objects.keySet().stream().anyMatch(key -> key.startsWith("points/"));
    Destination destination = new SlowStore(operator).open();
    try {
      PointCheck.Result result =
          new Standby(destination, directory, null, standby)
              .promote(Optional.empty(), Progress.NONE);
      PointKey agreed = destination.promoted().orElseThrow();
      run.note("the standby is promoted at " + agreed);
      if (result.point().id() != agreed.id() || (promoted != null && !promoted.equals(agreed))) {
        throw new Finding(
            Invariant.I16_BACKED_UP,
            "promotions disagree: %s, %s and %s".formatted(promoted, agreed, result.point()));
      }
      promoted = agreed;
      new RestoredPoint(run, directory, result.point()).check(agreed.isDamaged());
      situations.count(agreed.isFinal() ? "planned switchover" : "unplanned switchover", true);
      situations.count("promotion of a full destination", faults.isFull());
    } catch (Finding finding) {
      run.fail(finding);
    } catch (IOException | UncheckedIOException failure) {
      run.note("the promotion fails: " + failure);
      boolean isExpected =
          isSmall || !hadPoint || (faults.hasLostObjects() && failure instanceof BackupException);
      situations.count("promotion on a full disk", isSmall && hadPoint);
      if (!isExpected) {
        standby.fail("the promotion fails", failure);
      } else if (isSmall && promoted == null && objects.containsKey("state/superseded")) {
        standby.fail("a promotion has failed, and fenced the site", failure);
      }
    }
  }

  private final class SlowStore extends MemoryStore {
    private final Host operator;

    SlowStore(Host operator) {
      super(objects);
      this.operator = operator;
    }

    @Override
    protected void beforeRead(String key) {
      operator.pause(simulation.delay(5000));
    }

    @Override
    protected void change(String key, int bytes, Runnable effect) throws IOException {
      // A point can expire during a write that takes as long as points are kept.
      operator.pause(Math.min(simulation.oneOf(1, 500, 2000) * 1_000_000L, keep.toNanos() / 10));
      if (bytes != DELETION && !faults.hasRoom(bytes)) {
        throw new IOException("No space left on device");
      }
      effect.run();
    }
  }
}
