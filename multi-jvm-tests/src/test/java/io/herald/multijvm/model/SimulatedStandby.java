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
import io.herald.persistence.backup.PointKey;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Standby;
import io.herald.persistence.backup.StopRequest;
import io.herald.persistence.journal.DataDirectoryException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.NavigableMap;
import java.util.Optional;

/**
 * Runs the real {@link Standby}, as {@code herald restore --follow} under a supervisor does. It
 * kills the process on request, and checks the directory at each point that it reaches.
 */
final class SimulatedStandby implements Standby.Listener {
  private static final long RESTART_NANOS = 1_000_000_000;

  private final Run run;
  private final Tally situations;
  private final NavigableMap<String, byte[]> objects;
  private final Simulation simulation = Host.running().simulation();
  private final SimulatedDisk disk = new SimulatedDisk(simulation, "standby", 1L << 30);
  private Host host;
  private PointKey reached; // null until this process has reached a point
  private boolean isFull; // at some time
  private boolean isShared;
  private boolean hasHandedOver;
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
    disk.crashAt(isShared ? 0 : operation);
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
      hasHandedOver = standby.follow(new StopRequest()).isEmpty();
      situations.count("standby hands over", hasHandedOver);
    } catch (IOException | UncheckedIOException | DataDirectoryException failure) {
      if (isNoSpace(failure)
          || (isShared && failure instanceof DataDirectoryException in && in.isLocked())) {
        host.after(RESTART_NANOS, this::follow);
      } else {
        fail("the standby exits", failure);
      }
    }
  }

  /** Fills its disk, except for so many bytes. */
  void fill(int freeBytes) {
    isFull = true;
    disk.leaveFree(freeBytes);
  }

  /** Returns its directory for a promotion, which has no faults there. */
  Path share() {
    isShared = true;
    disk.crashAt(0);
    grow();
    return disk.path();
  }

  private void grow() {
    disk.leaveFree(Long.MAX_VALUE);
  }

  void fail(String what, Exception failure) {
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
    situations.count("full standby", isNoSpace(failure));
    if (!(failure instanceof BackupException) && !isNoSpace(failure)) {
      fail("the standby cannot apply a point", failure);
    }
  }

  private boolean isNoSpace(Exception failure) {
    return isFull && failure.toString().contains("No space left");
  }

  @Override
  public void locked(DataDirectoryException failure) {
    run.note("the promotion waits"); // the message has the real process ID
  }

  /** Ends the process once it has caught up with a destination that no longer changes. */
  void stop(Optional<PointKey> promoted) throws Exception {
    grow();
    Destination destination = new MemoryStore(objects).open();
    Optional<PointKey> newest = promoted.isPresent() ? promoted : destination.newest();
    run.await(
        () -> "the standby stays at " + reached + "; " + problem,
        () ->
            hasHandedOver
                || newest.equals(Optional.ofNullable(reached))
                || (reached != null
                    && promoted.isEmpty()
                    && !destination.hasMovedOn(reached.number())));
    host.kill();
  }
}
