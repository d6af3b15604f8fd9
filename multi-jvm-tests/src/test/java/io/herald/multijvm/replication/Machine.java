package io.herald.multijvm.replication;

import io.herald.config.Endpoint;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.RaftMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

/** An address with a disk, on which one process after another runs. */
final class Machine {
  final Endpoint address;
  final String zone;
  SimulatedDisk disk;
  StoreNode node; // the latest process; null before the first
  RaftMember member; // null until Raft has started on this disk
  long downUntil;
  long suspendedUntil;
  boolean hasQuarantined;

  /** Whether its disk has ever failed or lost data, so that it may report damage. */
  boolean isHarmed;

  /** Whether the operator has asked to remove it, or has declared it lost. */
  boolean isDismissed;

  /** By group, when it last had a replica that could lead. */
  final Map<UUID, Long> intactNanos = new HashMap<>();

  Machine(Endpoint address, String zone, SimulatedDisk disk) {
    this.address = address;
    this.zone = zone;
    this.disk = disk;
  }

  boolean isAlive() {
    return node != null && node.host.isAlive();
  }

  /** Whether its process has started Raft, and is not suspended. */
  boolean isRunning() {
    return node != null && node.host.isRunning() && node.hasStarted;
  }

  /** Ends its process. If one of its tasks calls this, it never returns. */
  void kill() {
    if (isAlive()) {
      disk.unmount();
      node.host.kill();
    }
  }

  void replaceDisk(SimulatedDisk other) {
    kill();
    disk = other;
    member = null;
  }

  static DiskIdentity identity(SimulatedDisk image) {
    try {
      return DiskIdentity.read(image.path().resolve(DataDirectory.RAFT));
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
  }

  @Override
  public String toString() {
    return address.host();
  }
}
