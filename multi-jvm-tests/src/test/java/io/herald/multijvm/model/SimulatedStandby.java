package io.herald.multijvm.model;

import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.simulation.MemoryStore;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.backup.BackupException;
import io.herald.persistence.backup.Destination;
import io.herald.persistence.backup.Point;
import io.herald.persistence.backup.PointCheck;
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Standby;
import io.herald.persistence.backup.StopRequest;
import io.herald.persistence.journal.DataDirectoryException;
import java.io.IOException;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Runs the real {@link Standby}, as {@code herald restore --follow} under a supervisor does. It
 * kills the process on request, and checks the directory at each point that it reaches.
 */
final class SimulatedStandby implements Standby.Listener {
  private final Run run;
  private final Tally situations;
  private final NavigableMap<String, byte[]> objects;
  private final Simulation simulation = Host.running().simulation();
  private final SimulatedDisk disk = new SimulatedDisk(simulation, "standby", 1L << 30);
  private Host host;
  private PointKey reached; // null until this process has reached a point
  private PointKey promoted; // null until a promotion has completed
  private String problem = "";

  SimulatedStandby(Run run, Tally situations, NavigableMap<String, byte[]> objects) {
    this.run = run;
    this.situations = situations;
    this.objects = objects;
    start();
  }

  private void start() {
    reached = null;
    host = simulation.new Host("standby", 64 << 20);
    disk.mount(host, this::crash);
    host.after(0, this::follow);
  }

  /** Kills the process just before one of its next changes or fsyncs, counted from 1. */
  void killAt(int operation) {
    disk.crashAt(operation);
  }

  private void crash() {
    Host killed = host;
    disk.unmount();
    if (simulation.random().nextBoolean()) {
      disk.cutPower();
    }
    situations.count("killed standby", true);
    run.note("the standby is killed");
    start();
    killed.kill();
  }

  private void follow() {
    try {
      var standby = new Standby(new MemoryStore(objects).open(), disk.path(), null, this);
      var unused = standby.follow(new StopRequest());
    } catch (IOException failure) {
      fail("the standby exits", failure);
    }
  }

  /**
   * Runs {@code herald restore --promote} on another directory, and waits. The following standby
   * must end at the same point.
   */
  void promote() {
    Host operator = simulation.new Host("promotion", 64 << 20);
    var other = new SimulatedDisk(simulation, "promoted", 1L << 30);
    other.mount(operator, operator::kill);
    Host.running()
        .await(CompletableFuture.runAsync(() -> promoteTo(other), operator.lane("main", 1)));
    operator.kill();
  }

  private void promoteTo(SimulatedDisk other) {
    Destination destination = new MemoryStore(objects).open();
    try {
      PointCheck.Result result =
          new Standby(destination, other.path(), null, this).promote(Progress.NONE);
      promoted = destination.promoted().orElseThrow();
      run.note("the standby is promoted at " + promoted);
      new RestoredPoint(run, other.path(), result.point()).check(promoted.isDamaged());
      situations.count(promoted.isFinal() ? "planned switchover" : "unplanned switchover", true);
    } catch (Finding finding) {
      run.fail(finding);
    } catch (IOException failure) {
      if (objects.keySet().stream().anyMatch(key -> key.startsWith("points/"))) {
        fail("the promotion fails", failure);
      }
    }
  }

  boolean isPromoted() {
    return promoted != null;
  }

  private void fail(String what, IOException failure) {
    var finding = new Finding(Invariant.I16_BACKED_UP, what + ": " + failure);
    finding.addSuppressed(failure);
    run.fail(finding);
  }

  @Override
  public Progress attempting() {
    return Progress.NONE;
  }

  @Override
  public void reached(PointKey key, Point point) {
    reached = key;
    try {
      new RestoredPoint(run, disk.path(), point).check(reached.isDamaged());
      situations.count("standby at a point", true);
    } catch (Finding finding) {
      run.fail(finding);
    } catch (IOException failure) {
      fail("the standby's directory is unreadable", failure);
    }
  }

  @Override
  public void waiting(IOException failure) {
    failed(failure);
  }

  /** Its requests never fail, but a point may not exist yet, or expire while it is read. */
  @Override
  public void failed(IOException failure) {
    problem = failure.toString();
    if (!(failure instanceof BackupException)) {
      fail("the standby cannot apply a point", failure);
    }
  }

  @Override
  public void locked(DataDirectoryException failure) {
    run.note("the promotion waits: " + failure.getMessage());
  }

  /** Ends the process once it has caught up with a destination that no longer changes. */
  void stop() throws Exception {
    Destination destination = new MemoryStore(objects).open();
    Optional<PointKey> newest = isPromoted() ? Optional.of(promoted) : destination.newest();
    run.await(
        () -> "the standby stays at " + reached + "; " + problem,
        () ->
            newest.equals(Optional.ofNullable(reached))
                || (reached != null && !isPromoted() && !destination.hasMovedOn(reached.number())));
    host.kill();
  }
}
