package io.herald.multijvm.replication;

import io.herald.cluster.runtime.Timeouts;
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
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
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
    /** One or two disks have them. */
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
  private long twoStoresFailUntil;
  private Machine failing; // null unless the round has DISK_ERRORS
  private Machine alsoFailing; // may be the same machine
  private boolean aimsAtMove;
  private boolean aimsAtSplit;
  private int shots; // how many more faults may be aimed
  private int growthShots; // how many more power cuts may hit a group that is growing from one

  Faults(StoreCluster cluster) {
    this.cluster = cluster;
    this.simulation = cluster.simulation;
    this.random = cluster.random;
    always("kill", this::kill);
    always("crash at a disk operation", machine -> machine.disk.crashAt(random.nextInt(1, 40)));
    always("power cut", this::cutPower);
    always("power cut of all nodes", machine -> cluster.machines.forEach(this::cutPower));
    always("suspend", machine -> suspend(machine, duration()));
    always("stalled disk", machine -> machine.disk.stall(lasting(duration())));
    always("slow disk", this::slowDown);
    always("one-way cut", machine -> cut(machine, cluster.any(cluster.machines), duration()));
    always("isolation", machine -> isolate(machine, duration()));
    always("bad network", machine -> degradeNetwork());
    kinds.add(new Kind("stop", this::stop));
    kinds.add(new Kind("late proposal", this::delayProposal));
    kinds.add(new Kind("disk errors", any -> failDisk(anyFailing())));
    kinds.add(new Kind("full disk", any -> fillDisk(anyFailing())));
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
    } else if (harm == Harm.NONE && cluster.ledger.assignment != null) {
      timeOutProposal(cluster.any(cluster.machines).node);
    } else if (harm == Harm.LOST_NODE && cluster.machines.size() == 3) {
      backUpIsolatedLeader(cluster.any(cluster.machines));
    } else if (harm == Harm.DISASTER
        && cluster.seeds().size() < cluster.machines.size()
        && random.nextBoolean()) {
      wipeSeeds();
    } else if (harm == Harm.DISK_ERRORS && cluster.machines.size() < NODES_MAX) {
      failDiskDuringMove();
    }
    shots = random.nextInt(8);
    growthShots = simulation.oneOf(0, 1, 3);
    aimsAtMove = true;
    aimsAtSplit = true;
    Machine old = cluster.any(cluster.machines);
    if (changesNodes) {
      cluster.growTo(Math.min(NODES_MAX, cluster.machines.size() + simulation.oneOf(1, 1, 1, 2)));
    }
    if (harm == Harm.DISK_ERRORS) {
      failing = Objects.requireNonNullElse(failing, old);
      failing.isHarmed = true;
      int candidates = random.nextInt(3) > 0 ? 3 : cluster.machines.size(); // or a new node
      alsoFailing =
          random.nextInt(3) == 0 ? failing : cluster.machines.get(random.nextInt(candidates));
      alsoFailing.isHarmed = true;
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
      case DISK_ERRORS -> failing == alsoFailing ? failDisk(failing) : failTwoStores();
      case DISASTER -> causeDisaster();
      case CORRUPT_STORE ->
          switch (random.nextInt(4)) {
            case 0 -> shortenLogs(machine);
            case 1 ->
                corrupt(machine, random.nextInt(5) == 0 ? "snapshots/.*snap" : "journal/.*log")
                    && readWhileAlone(machine);
            default -> corruptLatest(machine, "journal/.*log");
          };
      case CORRUPT_RAFT_LOG ->
          random.nextInt(3) > 0
              ? corruptLatest(machine, "raft/.*/log_inprogress.*")
              : corrupt(machine, "raft/.*/(log_.*|applied)");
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
    if (moment == Moment.SUSPECT_TAIL && (harm == Harm.LOST_NODE || harm == Harm.WIPED_DISK)) {
      cluster.operator.mayRecover = true; // this replica votes only if the lost disk responds
    }
    if (moment == Moment.SPLIT && cluster.now() < twoStoresFailUntil) {
      cluster.operator.mayRecover = true; // neither of them starts the new group
    }
    if (moment == Moment.SPLITTING && aimsAtSplit) {
      aimsAtSplit = false;
      if (failing != null) {
        failStore(failing);
      } else if (random.nextInt(3) == 0) { // it may skip the split in a catch-up
        Machine member = cluster.any(others(subject));
        cutPower(member);
        keepDown(member, 14 * SECOND);
      }
    }
    if (growthShots > 0 && isGrowthStep(moment) && random.nextInt(4) == 0) {
      growthShots--;
      cluster.client.after(lasting(simulation.delay(10_000)), this::interruptGrowth);
    }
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

  private boolean isGrowthStep(Moment moment) {
    return (moment == Moment.CAUGHT_UP || moment == Moment.NEW_MEMBERS)
        && cluster.ledger.groups.stream().anyMatch(group -> group.members.size() == 1);
  }

  /** A group of one or two has no member to spare, and Ratis has special rules for it. */
  private void interruptGrowth() {
    cluster.count("power cut during growth");
    for (Machine machine : cluster.machines) {
      if (random.nextInt(3) > 0) {
        cluster.note("FAULT cuts the power of %s while a group grows", machine);
        cutPower(machine);
      }
    }
  }

  /** Adds a node while nothing else fails, so that {@link #onMove} is sure to hit. */
  private void failDiskDuringMove() {
    cluster.growTo(cluster.machines.size() + 1);
    aimsAtMove = true;
    for (int seconds = 0; seconds < 30 && (aimsAtMove || isActive()); seconds++) {
      cluster.pass(SECOND);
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
    if (harm == Harm.DISK_ERRORS) {
      failing = machine;
      machine.isHarmed = true;
      machine.disk.fail(EnumSet.of(Call.WRITE, Call.FSYNC), Errno.EIO, 100, false);
      undo(15 * SECOND, machine.disk::repair);
    } else {
      cluster.client.after(0, () -> keepDown(machine, 12 * SECOND));
    }
    cluster.machines.stream()
        .filter(it -> it.address.equals(target))
        .forEach(it -> cluster.client.after(0, () -> suspend(it, 6 * SECOND)));
  }

  boolean isActive() {
    return cluster.now() <= end;
  }

  void onConverged() {
    shots = 0;
    growthShots = 0;
    failing = null;
    aimsAtMove = false;
    aimsAtSplit = false;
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
    keepDown(machine, duration());
  }

  private void keepDown(Machine machine, long nanos) {
    machine.kill();
    machine.downUntil = cluster.now() + lasting(nanos);
  }

  private List<Machine> others(Machine machine) {
    return cluster.machines.stream().filter(other -> other != machine).toList();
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

  private void suspend(Machine machine, long nanos) {
    if (machine.isAlive() && machine.suspendedUntil < cluster.now()) {
      machine.node.host.suspend();
      machine.suspendedUntil = cluster.now() + nanos;
      undo(nanos, machine.node.host::resume);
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

  /** Lets a change fail, and then commit in the same term. */
  private void timeOutProposal(StoreNode node) {
    long nanos = Timeouts.RAFT_COMMIT.toNanos() + 5 * SECOND;
    cluster.count("proposal timeout");
    node.beforeProposal =
        () -> {
          node.beforeProposal = () -> {};
          node.host.pause(lasting(nanos));
        };
    cluster.pass(nanos + 2 * SECOND);
  }

  /** An isolated node cannot know whether it still leads, so its backup must wait. */
  private void backUpIsolatedLeader(Machine machine) {
    cluster.isWriting = false; // Raft confirms a leader only for the first read after a write
    cluster.operator.moveAllTo(machine);
    cluster.pass(SECOND / 2);
    cluster.operator.startBackup(machine, 0);
    cluster.pass(SECOND / 10);
    cluster.note("FAULT isolates %s before a backup", machine);
    isolate(machine, 2 * SECOND);
    cluster.operator.startBackup(machine, cluster.now() + 2 * SECOND);
    cluster.pass(SECOND);
    cluster.isWriting = true;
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
      others(machine).forEach(other -> keepDown(other, 6 * SECOND));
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
    } else if (random.nextInt(3) == 0) {
      machine.disk.failOnlyIn("journal");
    }
    cluster.note("%s fails at %s", machine, calls);
    undo(duration(), machine.disk::repair);
    return true;
  }

  /** Damages a replica and prevents its repair, while its Raft log continues to grow. */
  private void failStore(Machine machine) {
    cluster.note("FAULT fails the fsyncs in the store of %s", machine);
    machine.disk.fail(EnumSet.of(Call.FSYNC), Errno.EIO, 100, false);
    machine.disk.failOnlyIn("journal");
    undo(15 * SECOND, machine.disk::repair);
  }

  private Machine anyFailing() {
    return failing == null || random.nextBoolean() ? failing : alsoFailing;
  }

  /** Damages two replicas while the third needs a catch-up, so that no node can repair them. */
  private boolean failTwoStores() {
    others(failing).stream()
        .filter(machine -> machine != alsoFailing)
        .findFirst()
        .ifPresent(lagging -> keepDown(lagging, 25 * SECOND));
    cluster.pass(20 * SECOND);
    for (Machine machine : List.of(failing, alsoFailing)) {
      failStore(machine);
    }
    twoStoresFailUntil = cluster.now() + 15 * SECOND;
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
  private boolean corrupt(Machine machine, String paths) {
    List<Path> files = files(machine, paths);
    if (!files.isEmpty()) {
      flip(machine, cluster.any(files), bytes -> random.nextInt(bytes.length));
      undo(simulation.oneOf(0, 8, 8, 20) * SECOND, () -> kill(machine));
    }
    return !files.isEmpty();
  }

  /**
   * Corrupts the last record of each file, which resembles a torn write. Then only this node and
   * one that lacks those records run for a while, so they must not elect a leader without them.
   */
  private boolean corruptLatest(Machine machine, String paths) {
    cluster.pass(Math.max(0, end - cluster.now()) + 2 * SECOND);
    Machine lagging = cluster.any(others(machine));
    keepDown(lagging, 10 * SECOND);
    cluster.pass(10 * SECOND - 1);
    cutPower(machine);
    cluster.machines.forEach(it -> keepDown(it, it == machine || it == lagging ? 0 : 15 * SECOND));
    files(machine, paths).forEach(file -> flip(machine, file, Faults::inLastRecord));
    cluster.count("corruption while a node lags");
    cluster.pass(10 * SECOND);
    return true;
  }

  /** Truncates or deletes some files of a stopped node, which no checksum reveals. */
  private boolean shortenLogs(Machine machine) {
    kill(machine);
    machine.isHarmed = true;
    for (Path copy : files(machine, "journal/.*log")) {
      Path file = machine.disk.path().resolve(copy.toString());
      int dice = random.nextInt(8);
      try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
        if (dice == 0) {
          cluster.note("%s is deleted", file);
          Files.delete(file);
        } else if (dice == 1) {
          cluster.note("%s is truncated", file);
          channel.truncate(random.nextLong(channel.size())).force(true);
        }
      } catch (IOException unexpected) {
        throw new UncheckedIOException(unexpected);
      }
    }
    return true;
  }

  private static int inLastRecord(byte[] bytes) {
    int last = bytes.length - 1;
    while (last > 0 && bytes[last] == 0) {
      last--;
    }
    return Math.max(0, last - 5);
  }

  private static List<Path> files(Machine machine, String paths) {
    Path root = machine.disk.copy().path();
    try (Stream<Path> all =
        Files.find(root, 9, (file, it) -> it.isRegularFile() && it.size() > 0)) {
      return all.filter(file -> root.relativize(file).toString().matches(paths)).sorted().toList();
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
  }

  private void flip(Machine machine, Path copy, ToIntFunction<byte[]> offset) {
    machine.isHarmed = true;
    cluster.note("%s is corrupted", copy);
    try {
      machine.disk.corrupt(
          machine.disk.path().resolve(copy.toString()),
          offset.applyAsInt(Files.readAllBytes(copy)));
    } catch (IOException unexpected) {
      throw new UncheckedIOException(unexpected);
    }
  }

  /** Only a running leader can detect this, so nothing else fails meanwhile; see "Known gaps". */
  private void rollBack(Machine machine) {
    SimulatedDisk old = machine.disk.copy();
    long acknowledged = committedWith(machine);
    cluster.pass(6 * SECOND);
    boolean losesEntries = committedWith(machine) > acknowledged;
    cluster.pass(2 * SECOND);
    cluster.note("FAULT rolls back the disk of %s", machine);

    machine.replaceDisk(old);
    machine.isHarmed = true;
    machine.hasQuarantined = false;
    cluster.pass(2 * SECOND);
    cluster.check(machine.hasQuarantined || !losesEntries, "%s trusts its old disk", machine);
  }

  private long committedWith(Machine machine) {
    return cluster.ledger.groups.stream()
        .filter(group -> group.members.contains(machine.member))
        .mapToLong(Group::committed)
        .sum();
  }

  /** The other nodes must contact the seeds in time, so nothing else fails meanwhile. */
  private void wipeSeeds() {
    cluster.note("FAULT wipes all seeds");
    cluster.seeds().forEach(seed -> seed.replaceDisk(cluster.newDisk()));
    harm = Harm.NONE; // this is the disaster
    cluster.operator.mayRecover = true;
    cluster.pass(10 * SECOND);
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

  /** Destroys two or three disks. The first seed is only offline, so no new cluster may form. */
  private boolean causeDisaster() {
    List<Machine> others = new ArrayList<>(cluster.machines.subList(1, cluster.machines.size()));
    for (int n = Math.min(others.size(), simulation.oneOf(2, 2, 3)); n > 0; n--) {
      Machine victim = others.remove(random.nextInt(others.size()));
      cluster.note("%s is destroyed", victim);
      var unused = random.nextBoolean() ? wipe(victim) : lose(victim);
    }
    cutPower(cluster.machines.get(0)); // so that it needs its Raft log
    keepDown(cluster.machines.get(0), simulation.oneOf(1, 20) * SECOND);
    cluster.operator.mayRecover = true;
    return true;
  }
}
