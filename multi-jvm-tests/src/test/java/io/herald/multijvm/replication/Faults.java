package io.herald.multijvm.replication;

import io.herald.config.Endpoint;
import io.herald.multijvm.replication.Ledger.Group;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.multijvm.simulation.SimulatedDisk.Call;
import io.herald.multijvm.simulation.SimulatedDisk.Errno;
import io.herald.multijvm.simulation.Simulation;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.RaftMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Injects a random subset of the kinds of faults, at random times and at dangerous moments. Each
 * fault ends by itself. A round also has at most one kind of {@link Harm}.
 */
final class Faults {
  private static final long SECOND = StoreCluster.SECOND;
  private static final int NODES_MAX = 7;

  /** What happens to the disks' data in a round. Herald promises to survive one at a time. */
  enum Harm {
    NONE,
    /** Only one disk has them; see "Known gaps" in docs/reliability.md. */
    DISK_ERRORS,
    DISASTER,
    CORRUPT_STORE,
    CORRUPT_RAFT_LOG,
    WIPED_DISK,
    LOST_NODE,
    ROLLED_BACK_DISK
  }

  private record Kind(String name, Predicate<Machine> injection) {}

  /** When the last fault ends. */
  long end;

  private final StoreCluster cluster;
  private final Simulation simulation;
  private final SplittableRandom random;
  private final List<Kind> kinds = new ArrayList<>();

  private final List<List<Machine>> cuts = new ArrayList<>();

  private final Set<Moment> targets = EnumSet.noneOf(Moment.class);
  private Harm harm = Harm.NONE;
  private Machine failing; // null unless the round has DISK_ERRORS
  private boolean aimsAtMove;
  private int shots; // how many more faults may be aimed

  Faults(StoreCluster cluster) {
    this.cluster = cluster;
    this.simulation = cluster.simulation;
    this.random = cluster.random;
    always("kill", this::kill);
    always("crash at a disk operation", machine -> machine.disk.crashAt(random.nextInt(1, 40)));
    always("power cut", this::cutPower);
    always("power cut of all nodes", machine -> cluster.machines.forEach(this::cutPower));
    always("freeze", machine -> freeze(machine, duration()));
    always("stalled disk", machine -> machine.disk.stall(lasting(duration())));
    always("slow disk", this::slowDown);
    always("one-way cut", machine -> cut(machine, cluster.any(cluster.machines), duration()));
    always("isolation", machine -> isolate(machine, duration()));
    always("bad network", machine -> degradeNetwork());
    kinds.add(new Kind("stop", this::stop));
    kinds.add(new Kind("late proposal", this::delayProposal));
    kinds.add(new Kind("disk errors", any -> failDisk(failing)));
    kinds.add(new Kind("full disk", any -> fillDisk(failing)));
    kinds.removeIf(kind -> random.nextBoolean() && !kind.name.equals("kill"));
    Stream.of(Moment.values()).filter(any -> random.nextBoolean()).forEach(targets::add);
  }

  private void always(String name, Consumer<Machine> injection) {
    kinds.add(
        new Kind(
            name,
            machine -> {
              injection.accept(machine);
              return true;
            }));
  }

  /** Runs a round of faults and operator commands. Aimed faults continue afterward. */
  void inject(Harm chosen, boolean changesNodes) {
    harm = chosen;
    if (harm == Harm.ROLLED_BACK_DISK) {
      rollBack(cluster.any(cluster.machines));
    }
    shots = random.nextInt(8);
    aimsAtMove = true;
    Machine old = cluster.any(cluster.machines);
    if (changesNodes) {
      cluster.growTo(Math.min(NODES_MAX, cluster.machines.size() + simulation.oneOf(1, 1, 1, 2)));
    }
    if (harm == Harm.DISK_ERRORS) {
      failing = random.nextInt(5) == 0 ? cluster.any(cluster.machines) : old;
      failing.isHarmed = true;
    }
    int steps = random.nextInt(3, 14);
    int harmful = random.nextInt(steps);
    for (int step = 0; step < steps; step++) {
      cluster.pass(random.nextLong(3 * SECOND));
      Machine machine = cluster.any(cluster.machines);
      if (step == harmful && harm != Harm.NONE) {
        var unused =
            apply(new Kind(harm.name(), this::doHarm), random.nextInt(5) == 0 ? machine : old);
      } else if (random.nextInt(3) == 0) {
        cluster.operator.act(machine, changesNodes);
      } else {
        var unused = apply(cluster.any(kinds), machine);
      }
    }
  }

  private boolean doHarm(Machine machine) {
    return switch (harm) {
      case NONE, ROLLED_BACK_DISK -> true;
      case DISK_ERRORS -> failDisk(failing);
      case DISASTER -> causeDisaster();
      case CORRUPT_STORE ->
          corrupt(machine, random.nextInt(5) == 0 ? "snapshots" : "journal", ".*\\.(log|snap)")
              && readWhileAlone(machine);
      case CORRUPT_RAFT_LOG -> corrupt(machine, StoreNode.RAFT, "log_.*|applied");
      case WIPED_DISK -> wipe(machine);
      case LOST_NODE -> lose(machine);
    };
  }

  private boolean apply(Kind kind, Machine machine) {
    boolean isApplied = kind.injection.test(machine);
    if (isApplied) {
      cluster.note("FAULT %s on %s", kind.name, machine);
      cluster.count(kind.name);
      var unused = lasting(0);
    }
    return isApplied;
  }

  void aimAt(Moment moment, Machine subject) {
    if (shots > 0
        && targets.contains(moment)
        && random.nextInt(moment == Moment.ELECTION ? 10 : 2) == 0) {
      shots--;
      cluster.client.after(
          lasting(random.nextLong(1 + simulation.oneOf(0, 2, 50, 1000) * 1_000_000L)),
          () -> {
            Machine machine = random.nextInt(3) > 0 ? subject : cluster.any(cluster.machines);
            if (cluster.machines.contains(machine) && apply(cluster.any(kinds), machine)) {
              cluster.count("fault at " + moment);
            }
          });
    }
  }

  /** Disables a member of a group that is about to move, and delays the new member until then. */
  void onMove(Group group, Endpoint target) {
    cluster.count("move");
    if (aimsAtMove
        && KeySpace.hasMessages(group.number)
        && (harm == Harm.DISK_ERRORS || random.nextInt(8) == 0)) {
      List<RaftMember> staying =
          group.members.stream()
              .filter(each -> cluster.ledger.assignment.of(group.number).contains(each.node()))
              .toList();
      staying.stream()
          .flatMap(each -> cluster.machine(each).stream())
          .filter(machine -> failing == null || machine == failing)
          .findFirst()
          .ifPresent(machine -> disable(machine, target));
    }
  }

  private void disable(Machine machine, Endpoint target) {
    cluster.note("FAULT disables %s during a move to %s", machine, target);
    cluster.count("fault at a move");
    aimsAtMove = false;
    if (machine == failing) {
      machine.disk.fail(EnumSet.of(Call.WRITE, Call.FSYNC), Errno.EIO, 100, false);
      undo(15 * SECOND, machine.disk::repair);
    } else {
      machine.downUntil = cluster.now() + lasting(12 * SECOND);
      cluster.client.after(0, machine::kill);
    }
    cluster.machines.stream()
        .filter(it -> it.address.equals(target))
        .forEach(it -> cluster.client.after(0, () -> freeze(it, 6 * SECOND)));
  }

  boolean isActive() {
    return cluster.now() <= end;
  }

  void onConverged() {
    shots = 0;
    failing = null;
    aimsAtMove = false;
    cluster.machines.forEach(machine -> machine.disk.crashAt(0));
  }

  private long duration() {
    return 1 + random.nextLong(simulation.oneOf(1, 5, 5, 12, 25) * SECOND);
  }

  private long lasting(long nanos) {
    end = Math.max(end, cluster.now() + nanos);
    return nanos;
  }

  private void undo(long nanos, Runnable repair) {
    cluster.client.after(lasting(nanos), repair);
  }

  // Processes

  private void kill(Machine machine) {
    machine.kill();
    machine.downUntil = cluster.now() + lasting(duration());
  }

  private boolean stop(Machine machine) {
    boolean isRunning = machine.isRunning() && machine.downUntil < cluster.now();
    if (isRunning) {
      machine.node.stop();
      machine.downUntil = cluster.now() + lasting(duration());
    }
    return isRunning;
  }

  private void cutPower(Machine machine) {
    cluster.network.powerOff(machine.address);
    kill(machine);
    machine.disk.cutPower();
  }

  private void freeze(Machine machine, long nanos) {
    if (machine.isAlive() && machine.frozenUntil < cluster.now()) {
      machine.node.host.freeze();
      machine.frozenUntil = cluster.now() + nanos;
      undo(nanos, machine.node.host::thaw);
    }
  }

  /** Holds back a leader's next proposal while its groups move to another node and back. */
  private boolean delayProposal(Machine machine) {
    StoreNode node = machine.node;
    if (machine.isRunning()) {
      node.beforeProposal =
          () -> {
            node.beforeProposal = () -> {};
            cluster.client.after(0, () -> cluster.operator.moveAwayAndBack(machine));
            node.host.pause(lasting(8 * SECOND));
          };
    }
    return machine.isRunning();
  }

  // Links

  boolean areConnected(Machine one, Machine other) {
    return !cuts.contains(List.of(one, other)) && !cuts.contains(List.of(other, one));
  }

  private void cut(Machine from, Machine to, long nanos) {
    if (from != to) {
      cuts.add(List.of(from, to));
      cluster.network.cut(from.address, to.address);
      undo(
          nanos,
          () -> {
            cuts.remove(List.of(from, to));
            heal();
          });
    }
  }

  private void heal() {
    cluster.network.heal();
    cuts.forEach(link -> cluster.network.cut(link.get(0).address, link.get(1).address));
  }

  private void isolate(Machine machine, long nanos) {
    for (Machine other : cluster.machines) {
      cut(machine, other, nanos);
      cut(other, machine, nanos);
    }
  }

  private void degradeNetwork() {
    switch (random.nextInt(3)) {
      case 0 -> cluster.network.delay(simulation.oneOf(20, 400) * 1_000_000L);
      case 1 -> cluster.network.resetPercent(simulation.oneOf(1, 10));
      default ->
          cluster.network.loseLargePackets(
              cluster.any(cluster.machines).address, cluster.any(cluster.machines).address);
    }
    undo(duration(), this::heal);
  }

  // Disks

  private void slowDown(Machine machine) {
    SimulatedDisk disk = machine.disk;
    disk.slow(simulation.oneOf(20, 300) * 1_000_000L);
    undo(duration(), () -> disk.slow(0));
  }

  /** Lets a node find its damage while no other node can repair it. */
  private boolean readWhileAlone(Machine machine) {
    if (machine.isRunning()) {
      for (Machine other : cluster.machines) {
        if (other != machine) {
          other.kill();
          other.downUntil = cluster.now() + lasting(6 * SECOND);
        }
      }
      cluster.ledger.logs.forEach(machine.node.topics::read);
    }
    return true;
  }

  private boolean failDisk(Machine machine) {
    if (machine == null) {
      return false;
    }
    Set<Call> calls = EnumSet.of(cluster.any(List.of(Call.values())));
    Stream.of(Call.values()).filter(any -> random.nextInt(3) == 0).forEach(calls::add);
    machine.disk.fail(
        calls, cluster.any(List.of(Errno.values())), simulation.oneOf(2, 20, 100), true);
    if (random.nextInt(3) == 0) {
      machine.disk.failOnly(random.nextInt(1, 20));
    }
    cluster.note("%s fails at %s", machine, calls);
    undo(duration(), machine.disk::repair);
    return true;
  }

  private boolean fillDisk(Machine machine) {
    if (machine == null) {
      return false;
    }
    SimulatedDisk disk = machine.disk;
    disk.leaveFree(random.nextInt(20_000));
    undo(duration(), () -> disk.leaveFree(StoreCluster.DISK_BYTES));
    return true;
  }

  /** Changes a byte, and restarts the node later, so that the damage is found in this round. */
  private boolean corrupt(Machine machine, String directory, String names) {
    Path root = machine.disk.copy().path();
    try (Stream<Path> all = Files.walk(root)) {
      List<Path> files =
          all.filter(file -> file.startsWith(root.resolve(directory)))
              .filter(file -> file.getFileName().toString().matches(names))
              .sorted()
              .toList();
      Path file = files.isEmpty() ? null : cluster.any(files);
      if (file == null || Files.size(file) == 0) {
        return false;
      }
      machine.isHarmed = true;
      cluster.note("%s is corrupted", file);
      machine.disk.corrupt(
          machine.disk.path().resolve(root.relativize(file).toString()),
          random.nextLong(Files.size(file)));
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
    undo(simulation.oneOf(0, 8, 8, 20) * SECOND, () -> kill(machine));
    return true;
  }

  /** Only a running leader can detect this, so nothing else fails meanwhile; see "Known gaps". */
  private void rollBack(Machine machine) {
    SimulatedDisk old = machine.disk.copy();
    cluster.pass(8 * SECOND);
    cluster.note("FAULT rolls back the disk of %s", machine);

    machine.replaceDisk(old);
    machine.isHarmed = true;

    cluster.pass(2 * SECOND);
  }

  private boolean wipe(Machine machine) {
    machine.replaceDisk(cluster.newDisk());
    kill(machine);
    return true;
  }

  private boolean lose(Machine machine) {
    cutPower(machine);
    machine.isHarmed = true;
    cluster.operator.onLost(machine);
    return true;
  }

  /** Destroys two or three disks. The first seed survives, so no second cluster may form. */
  private boolean causeDisaster() {
    List<Machine> others = new ArrayList<>(cluster.machines.subList(1, cluster.machines.size()));
    for (int n = Math.min(others.size(), simulation.oneOf(2, 2, 3)); n > 0; n--) {
      Machine victim = others.remove(random.nextInt(others.size()));
      cluster.note("%s is destroyed", victim);
      var unused = random.nextBoolean() ? wipe(victim) : lose(victim);
    }
    cluster.operator.mayRecover = true;
    return true;
  }
}
