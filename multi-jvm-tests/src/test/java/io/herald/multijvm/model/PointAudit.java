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
import io.herald.persistence.backup.Restore;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Checks that every point restores, including those that a standby skips. It reads copies of the
 * destination, so an object that is written too late or deleted too early is missing.
 */
final class PointAudit {
  private final Run run;
  private final Tally situations;
  private final Duration keep;
  private final Simulation simulation = Host.running().simulation();
  private final Host host = simulation.new Host("audit", 64 << 20);
  private final SimulatedDisk disk = new SimulatedDisk(simulation, "audit", 1L << 30);
  private final NavigableMap<String, byte[]> visible = new TreeMap<>();
  private final Queue<Copy> unchecked = new ArrayDeque<>();
  private final Set<PointKey> checked = new HashSet<>();
  private CompletableFuture<Void> copyAdded = new CompletableFuture<>();

  private record Copy(Map<String, byte[]> objects, boolean verifiesAllPoints) {}

  PointAudit(Run run, Tally situations, Duration keep) {
    this.run = run;
    this.situations = situations;
    this.keep = keep;
    disk.mount(host, host::kill);
    host.after(0, this::checkAll);
  }

  /** Checks the new points among these objects soon, and optionally runs {@code herald verify}. */
  void check(Map<String, byte[]> objects, boolean verifiesAllPoints) {
    unchecked.add(new Copy(new TreeMap<>(objects), verifiesAllPoints));
    copyAdded.complete(null);
  }

  /** Whether these objects are all that their newest point needs. */
  static boolean newestRestores(Map<String, byte[]> objects) throws IOException {
    var disk = new SimulatedDisk(Host.running().simulation(), "trial", 1L << 30);
    try (Destination destination = new MemoryStore(new TreeMap<>(objects)).open();
        Restore restore = Restore.open(destination, disk.path(), Set.of(), false)) {
      restore.moveTo(destination.select(Optional.empty()), Progress.NONE);
      return true;
    } catch (BackupException missing) {
      return false;
    }
  }

  boolean isIdle() {
    return unchecked.isEmpty();
  }

  void stop() {
    host.kill();
  }

  private void checkAll() {
    Destination destination = new MemoryStore(visible).open();
    try (Restore restore = openAtFirstPoint(destination)) {
      for (; ; unchecked.remove()) {
        List<PointKey> points = awaitCopy(destination);
        for (PointKey point : points.stream().filter(each -> !checked.contains(each)).toList()) {
          restore.moveTo(point, Progress.NONE);
          new RestoredPoint(run, disk.path(), restore.point().orElseThrow())
              .check(point.isDamaged());
          checked.add(point);
          situations.count("checked point", true);
          situations.count("final point", point.isFinal());
        }
        if (!points.isEmpty() && unchecked.element().verifiesAllPoints()) {
          verify(destination, points.get(0), points.get(points.size() - 1));
        }
      }
    } catch (Finding finding) {
      run.fail(finding);
    } catch (IOException failure) {
      var finding = new Finding(Invariant.I16_BACKED_UP, "a point does not restore: " + failure);
      finding.addSuppressed(failure);
      run.fail(finding);
    }
  }

  /** A restore takes its site ID from a point. */
  private Restore openAtFirstPoint(Destination destination) throws IOException {
    while (awaitCopy(destination).isEmpty()) {
      unchecked.remove();
    }
    return Restore.open(destination, disk.path(), Set.of(), false);
  }

  /** Makes the oldest unchecked copy visible, and returns its points. */
  private List<PointKey> awaitCopy(Destination destination) throws IOException {
    if (unchecked.isEmpty()) {
      copyAdded = new CompletableFuture<>();
      host.await(copyAdded);
    }
    visible.clear();
    visible.putAll(unchecked.element().objects());
    return destination.points();
  }

  private void verify(Destination destination, PointKey oldest, PointKey newest)
      throws IOException {
    List<String> damage = PointCheck.of(destination, Progress.NONE).damage();
    boolean isExpected =
        newest.isDamaged() && damage.stream().allMatch(line -> line.startsWith("damage in "));
    if (!damage.isEmpty() && !isExpected) {
      throw new Finding(Invariant.I16_BACKED_UP, "the destination has " + damage);
    } else if (oldest.number() > 1
        && oldest.endedMillis() > newest.endedMillis() - keep.toMillis()) {
      throw new Finding(Invariant.I16_BACKED_UP, "points before " + oldest + " expired too early");
    }
    situations.count("expired point", oldest.number() > 1);
  }
}
