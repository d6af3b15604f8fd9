package io.herald.multijvm.replication;

import akka.Done;
import io.herald.multijvm.replication.Ledger.Change;
import io.herald.multijvm.replication.Ledger.Group;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.SimulatedLogs;
import io.herald.persistence.journal.SimulatedLogs.Content;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.membership.Claim;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.ratis.RatisLogFiles;
import io.herald.persistence.replicated.replica.AppliedState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Checks what the disks would contain after a power cut at this moment, so that a missing fsync is
 * found without the further faults that would turn it into a loss.
 */
record Audit(StoreCluster cluster) {
  /** Reads a store that is not part of the cluster. */
  interface Reader {
    void read(EmbeddedStore store, Path raft) throws IOException;
  }

  /** Checks that each group's last committed entry is durable on a majority of its members. */
  void checkMajorities() {
    Map<Machine, Map<Group, Long>> all = new HashMap<>();
    for (Group group : cluster.ledger.groups) {
      int holders = 0;
      for (RaftMember member : group.members) {
        boolean hasIt =
            !cluster.isUnharmed(member)
                || all.computeIfAbsent(
                            cluster.machine(member).orElseThrow(),
                            machine -> positions(machine, machine.disk.afterPowerCut()))
                        .getOrDefault(group, -1L)
                    >= group.committed();
        holders += hasIt ? 1 : 0;
      }
      cluster.check(
          2 * holders > group.members.size() || isBeingRecovered(group),
          "entry %d of group %d is durable on only %d of %s",
          group.committed(),
          group.number,
          holders,
          group.members);
    }
  }

  /** The ledger learns of a recovery at the first election, but old replicas are deleted before. */
  private boolean isBeingRecovered(Group group) {
    return group.members.stream()
        .flatMap(member -> cluster.machine(member).stream())
        .flatMap(machine -> Machine.identity(machine.disk.copy()).map().stream())
        .flatMap(map -> map.groups().stream())
        .anyMatch(each -> each.number() == group.number && each.generation() > group.generation);
  }

  /**
   * Checks that each of a machine's replicas can rebuild the result of all entries for which it
   * counts, from its store and its Raft log. A harmed disk may report damage instead.
   */
  void checkReplicas(Machine machine) {
    SimulatedDisk image = machine.disk.afterPowerCut();
    List<Change> expected = new ArrayList<>();
    Map<Group, Long> positions = positions(machine, image);
    if (positions.isEmpty()) {
      return;
    }
    DiskIdentity identity = Machine.identity(image);
    positions.forEach(
        (group, index) ->
            cluster.ledger.logs.stream()
                .filter(log -> identity.owns(group.number, log.id))
                .forEach(log -> group.changeAt(log, index).ifPresent(expected::add)));
    String subject = "a power cut at %.3f on %s".formatted(cluster.now() / 1e9, machine);
    boolean isHarmed = machine.isHarmed;
    var unused =
        open(
            image,
            (store, raft) -> {
              boolean isDamaged =
                  !Detachment.run(store, new RatisLogFiles(), raft, true).damage().isEmpty();
              for (Change change : expected) {
                checkHas(store, change, subject, isHarmed, isDamaged);
              }
              cluster.count("audit");
            });
  }

  void checkHas(
      EmbeddedStore store, Change change, String subject, boolean isHarmed, boolean isDamaged) {
    String id = change.log().id;
    try {
      Content found = SimulatedLogs.read(store, id);
      cluster.check(
          change.log().includes(found, change)
              || (isHarmed && (isDamaged || SimulatedLogs.isAccepted(store, id))),
          "after %s, %s has%n  %s instead of%n  %s",
          subject,
          id,
          found,
          change.after());
    } catch (IOException damaged) {
      cluster.check(
          isHarmed || change.log().includes(Content.EMPTY, change),
          "after %s, %s is damaged: %s",
          subject,
          id,
          store.repairReports());
    }
  }

  /** Notes how far the complete replicas reach, because a recovery must keep that much. */
  void recordSurvivors() {
    for (Machine machine : cluster.machines) {
      SimulatedDisk image = machine.disk.afterPowerCut();
      positions(machine, image)
          .forEach(
              (group, index) -> {
                if (!machine.isHarmed && !isCatchingUp(image, group)) {
                  group.survived = Math.max(group.survived, index);
                }
              });
    }
  }

  private static boolean isCatchingUp(SimulatedDisk image, Group group) {
    try {
      return AppliedState.read(files(image, group)).isCatchingUp();
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
  }

  private static Path files(SimulatedDisk image, Group group) {
    return image.path().resolve(DataDirectory.RAFT).resolve(group.id.toString());
  }

  /** For each group of which a machine is a member, the last committed entry that an image has. */
  private Map<Group, Long> positions(Machine machine, SimulatedDisk image) {
    Map<Group, Long> positions = new LinkedHashMap<>();
    if (machine.member == null) {
      return positions;
    }
    DiskIdentity identity = Machine.identity(image);
    for (Group group : cluster.ledger.groups) {
      Optional<Claim> claim = identity.claim(group.number).filter(own -> own.id().equals(group.id));
      cluster.check(
          claim.isEmpty() || identity.covering(group.number).isEmpty(),
          "two replicas on %s claim the logs of group %d",
          machine,
          group.number);
      if (claim.isPresent() && group.members.contains(machine.member)) {
        try {
          boolean inherits =
              claim.get().founds()
                  && identity.map().orElseThrow().group(group.number).inheritsData();
          positions.put(group, Math.max(inherits ? 0 : -1, position(group, files(image, group))));
        } catch (IOException damaged) {
          cluster.check(machine.isHarmed, "a power cut would damage %s: %s", machine, damaged);
        }
      }
    }
    return positions;
  }

  private static long position(Group group, Path files) throws IOException {
    AppliedState applied = AppliedState.read(files);
    long[] last = {applied.index()};
    var unused =
        new RatisLogFiles()
            .read(
                files,
                applied.index(),
                applied.isFromCatchUp(),
                applied.index(),
                entry -> {
                  if (group.terms.getOrDefault(entry.index(), -1L) == entry.term()) {
                    last[0] = entry.index();
                  }
                });
    return last[0];
  }

  /** Opens the store on a disk in a separate process. */
  CompletableFuture<Done> open(SimulatedDisk disk, Reader reader) {
    Host host = cluster.simulation.new Host("audit", 64 << 20);
    var done = new CompletableFuture<Done>();
    host.after(
        0,
        () -> {
          try (DataDirectory data = DataDirectory.open(disk.path())) {
            reader.read(
                SimulatedLogs.open(data, Detachment.NO_OTHERS, Runnable::run),
                data.path().resolve(DataDirectory.RAFT));
          } catch (IOException unexpected) {
            throw new UncheckedIOException(unexpected);
          } finally {
            cluster.client.after(0, host::kill);
            done.complete(Done.getInstance());
          }
        });
    return done;
  }
}
