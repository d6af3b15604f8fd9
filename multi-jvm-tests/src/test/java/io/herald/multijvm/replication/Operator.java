package io.herald.multijvm.replication;

import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.config.Endpoint;
import io.herald.multijvm.replication.Ledger.Change;
import io.herald.multijvm.replication.Ledger.Group;
import io.herald.multijvm.replication.Ledger.Log;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.SimulatedLogs;
import io.herald.persistence.journal.SimulatedLogs.Content;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.ratis.RatisLogFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Sends commands at bad times, follows Herald's advice afterward, and checks the responses. */
final class Operator {
  private static final long SECOND = StoreCluster.SECOND;

  /** Whether so many disks are gone that a group may have lost its majority. */
  boolean mayRecover;

  private final StoreCluster cluster;
  private final List<Machine> lost = new ArrayList<>(); // and still registered
  private final List<Machine> banned = new ArrayList<>();
  private final Set<Machine> removing = new HashSet<>();
  private int commands; // in progress
  private boolean isRecovering;

  private interface Command {
    void run(StoreNode node) throws Exception;
  }

  Operator(StoreCluster cluster) {
    this.cluster = cluster;
  }

  boolean isBusy() {
    return commands > 0 || !lost.isEmpty();
  }

  /** Starts a random command. */
  void act(Machine machine, boolean mayRemove) {
    switch (cluster.random.nextInt(mayRemove ? 8 : 6)) {
      case 0, 1 -> start("backup", node -> backUp(node, cluster.newDisk()));
      case 2 -> start("listing", this::list);
      case 3 -> start("comparison", node -> node.call(() -> node.service.compareReplicas(true)));
      case 4 -> moveAwayAndBack(machine);
      case 5 -> start("mistaken recovery", node -> recoverByMistake(node, machine));
      default -> {
        cluster.growTo(Math.min(7, 4 + removing.size()));
        remove(machine, cluster.random.nextInt(3) == 0);
      }
    }
  }

  /** Runs a command in the background. Herald may reject it, but only with a clear error. */
  private void start(String name, Command command) {
    commands++;
    cluster.client.after(
        0,
        () -> {
          var unused = attempt(name, command);
          commands--;
        });
  }

  private boolean attempt(String name, Command command) {
    if (cluster.running().isEmpty()) {
      return false;
    }
    StoreNode node = cluster.any(cluster.running()).node;
    try {
      command.run(node);
      cluster.count(name);
      return true;
    } catch (Exception failure) {
      Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
      cluster.note("the %s on %s has failed: %s", name, node.host.name, cause);
      if (!(cause instanceof IOException
          || cause instanceof IllegalStateException
          || cause instanceof TimeoutException
          || !node.hasStarted)) {
        cluster.simulation.failures().add(cause);
      }
      return false;
    }
  }

  void startBackup(Machine machine, long earliestEnd) {
    start(
        "backup",
        any -> {
          backUp(machine.node, cluster.newDisk());
          cluster.check(cluster.now() >= earliestEnd, "%s has taken a backup alone", machine);
        });
  }

  /** Restores a backup, and checks that it has everything that was acknowledged before it began. */
  private void backUp(StoreNode node, SimulatedDisk target) throws Exception {
    List<Change> expected = cluster.ledger.logs.stream().map(log -> log.acknowledged).toList();
    int recoveries = cluster.ledger.recoveries;
    boolean hasManifests = // without which a backup leaves out a partition's segments
        expected.stream()
            .noneMatch(it -> it.log().id.startsWith("manifest") && it.after().highest() == 0);
    byte[] bytes =
        node.call(
            () -> {
              try (InputStream backup = node.backups.open(Set.of())) {
                return backup.readAllBytes();
              }
            });
    List<String> damage =
        Restore.run(new ByteArrayInputStream(bytes), target.path(), Set.of(), Progress.NONE)
            .damage();
    cluster.check(
        damage.isEmpty() || cluster.machines.stream().anyMatch(machine -> machine.isHarmed),
        "a backup of intact disks has %s",
        damage);
    if (hasManifests && damage.isEmpty() && recoveries == cluster.ledger.recoveries) {
      cluster.client.await(
          cluster.audit.open(
              target.copy(),
              (store, raft) -> {
                store.expectRestored();
                for (Change each : expected) {
                  checkRestored(store, each);
                }
              }));
    }
  }

  /** A backup omits the events that a snapshot covers, and the snapshots of segments. */
  private void checkRestored(EmbeddedStore store, Change change) throws IOException {
    String id = change.log().id;
    Content found = SimulatedLogs.read(store, id);
    Content wanted = change.after();
    var events = new TreeMap<>(wanted.events());
    events
        .entrySet()
        .removeIf(it -> it.getKey() > found.deletedTo() || it.getValue() > found.snapshot());
    events.putAll(found.events());
    long deletedTo =
        found.snapshot() > 0 ? Math.min(found.deletedTo(), wanted.deletedTo()) : found.deletedTo();
    long snapshot = PartitionId.isSegment(id) ? wanted.snapshot() : found.snapshot();
    cluster.check(
        change.log().includes(new Content(found.highest(), deletedTo, events, snapshot), change),
        "after a restore, %s has%n  %s instead of%n  %s",
        id,
        found,
        wanted);
  }

  private void list(StoreNode node) throws Exception {
    var unused = node.ask(service -> node.store.persistenceIds());
  }

  void moveAllTo(Machine target) {
    for (Machine machine : cluster.running()) {
      forEachLed(
          machine,
          shard -> any -> machine.node.ask(it -> it.leadership().transfer(shard, target.address)));
    }
  }

  void moveAwayAndBack(Machine home) {
    List<Machine> others = cluster.running();
    forEachLed(home, shard -> any -> moveAwayAndBack(shard, home, others));
  }

  private void forEachLed(Machine home, IntFunction<Command> transfer) {
    for (int n = 0; home.isRunning() && n < home.node.service.leadership().shards(); n++) {
      if (home.node
          .service
          .leadership()
          .leader(n)
          .filter(it -> it.node().equals(home.address))
          .isPresent()) {
        start("transfer", transfer.apply(n));
      }
    }
  }

  private void moveAwayAndBack(int shard, Machine home, List<Machine> others) throws Exception {
    StoreNode node = home.node;
    List<Endpoint> candidates = node.call(() -> node.service.leadership().candidates(shard));
    for (Machine other : others) {
      if (other != home && candidates.contains(other.address)) {
        node.ask(service -> service.leadership().transfer(shard, other.address));
        cluster.client.pause(SECOND);
        if (other.isRunning()) {
          other.node.ask(service -> service.leadership().transfer(shard, home.address));
        }
        return;
      }
    }
  }

  /** Runs {@code herald cluster remove}, and shuts the node down as soon as that allows it. */
  private void remove(Machine machine, boolean regrets) {
    if (!removing.add(machine)) {
      return;
    }
    commands++;
    machine.isDismissed = true;
    cluster.client.after(
        0,
        () -> {
          ClusterLayout.Removal[] progress = {null};
          if (attempt(
              "removal request",
              node -> progress[0] = node.ask(it -> it.remove(machine.address)))) {
            RaftMember disk = RaftMember.parse(progress[0].disk());
            cluster.note("%s is being removed", disk);
            for (int n = 0; n < 15 && progress[0].remainingReplicas() > 0 && isLeaving(disk); n++) {
              cluster.client.pause(SECOND);
              var unused =
                  regrets
                      ? attempt(
                          "canceled removal",
                          node -> node.ask(it -> it.cancelRemoval(machine.address)))
                      : attempt(
                          "removal query", node -> progress[0] = node.ask(it -> it.removal(disk)));
            }
            if (progress[0].remainingReplicas() == 0) {
              onRemoved(machine, disk);
            } else if (!isLeaving(disk)) {
              var unused = attempt("removal query", node -> node.ask(it -> it.removal(disk)));
              cluster.check(!isLeaving(disk), "a query has restarted the removal of %s", disk);
            }
          }
          removing.remove(machine);
          commands--;
        });
  }

  private boolean isLeaving(RaftMember disk) {
    return cluster.ledger.assignment.nodes().stream()
        .anyMatch(node -> node.member().equals(disk) && node.state() == NodeState.LEAVING);
  }

  private void onRemoved(Machine machine, RaftMember disk) {
    cluster.count("removal");
    for (Group group : cluster.ledger.groups) {
      cluster.check(
          !group.members.contains(disk)
              || machine.isHarmed
              || group.members.size() > Placement.REPLICATION_FACTOR,
          "%s may be shut down, although group %d needs it",
          disk,
          group.number);
    }
    if (disk.equals(machine.member)) {
      cluster.note("%s is shut down", machine);
      machine.kill();
      if (cluster.machines.remove(machine)) {
        lost.add(machine); // a recovery asks for it until the cluster has forgotten it
      }
    }
  }

  void onLost(Machine machine) {
    cluster.machines.remove(machine);
    machine.isDismissed = true;
    lost.add(machine);
    cluster.growTo(Placement.REPLICATION_FACTOR);
  }

  /** Provides enough nodes, recovers the groups that need it, and removes the lost nodes. */
  void followAdvice() {
    Assignment assignment = cluster.ledger.assignment;
    if (assignment == null) {
      return;
    }
    List<Machine> leaving =
        cluster.machines.stream().filter(it -> it.member != null && isLeaving(it.member)).toList();
    cluster.growTo(leaving.size() + Math.max(3, (cluster.ledger.groups.size() + 3) / 4));
    if (cluster.random.nextInt(3) > 0) {
      return;
    }
    leaving.forEach(machine -> remove(machine, false));
    for (Machine machine : cluster.running()) { // its command may have missed the end
      if (cluster.ledger.removed.contains(machine.member) && !removing.contains(machine)) {
        onRemoved(machine, machine.member);
      }
    }
    if (mayRecover
        && !isRecovering
        && cluster.running().stream().anyMatch(Operator::reportsUnavailableGroup)) {
      isRecovering = true;
      Machine mistaken = cluster.any(cluster.running());
      start("mistaken recovery", node -> recoverByMistake(node, mistaken));
      start("recovery", this::recover);
    }
    lost.removeIf(
        machine ->
            assignment.nodes().stream().noneMatch(it -> it.address().equals(machine.address))
                && !isMember(machine));
    if (cluster.replaceAfter.isZero() || cluster.random.nextInt(8) == 0) {
      lost.forEach(machine -> remove(machine, false));
    }
  }

  private boolean isMember(Machine machine) {
    return cluster.ledger.groups.stream()
        .anyMatch(
            group -> group.members.stream().anyMatch(it -> it.node().equals(machine.address)));
  }

  private static boolean reportsUnavailableGroup(Machine machine) {
    Leadership leadership = machine.node.service.leadership();
    return IntStream.range(0, leadership.shards())
        .anyMatch(shard -> leadership.unavailableReason(shard).isPresent());
  }

  private Set<Endpoint> lostAddresses() {
    return lost.stream().map(machine -> machine.address).collect(Collectors.toSet());
  }

  private void recover(StoreNode node) throws Exception {
    try {
      cluster.audit.recordSurvivors();
      List<Machine> named = // a disk that the cluster has never seen may join as a new node
          lost.stream()
              .filter(
                  machine ->
                      cluster.ledger.groups.stream()
                          .anyMatch(group -> group.members.contains(machine.member)))
              .toList();
      Set<Endpoint> addresses = lostAddresses();
      RecoveryReport report = node.ask(service -> service.recover(addresses, false));
      cluster.note("%s", report);
      banned.addAll(named);
    } finally {
      isRecovering = false;
    }
  }

  private void recoverByMistake(StoreNode node, Machine mistaken) throws Exception {
    boolean isCalm = !cluster.faults.isActive() && mistaken.isRunning();
    long began = cluster.now();
    Set<Endpoint> addresses = lostAddresses();
    addresses.add(mistaken.address);
    var unused = node.ask(service -> service.recover(addresses, true));
    cluster.check(
        !isCalm || cluster.faults.end >= began || !mistaken.isRunning(),
        "running node %s is accepted as lost",
        mistaken);
  }

  /** Bootstraps a new cluster from a backup, or from one node's disk after a detachment. */
  void startOver(boolean prefersBackup) {
    Machine first = cluster.machines.get(0);
    SimulatedDisk disk = cluster.newDisk();
    boolean isRestored = prefersBackup && attempt("restore", node -> backUp(node, disk));
    cluster.note("a new cluster starts from %s", isRestored ? "a backup" : first);
    List<Change> expected =
        cluster.ledger.logs.stream()
            .filter(
                log -> !isRestored && cluster.ledger.groupOf(log).members.contains(first.member))
            .flatMap(
                log ->
                    cluster
                        .ledger
                        .groupOf(log)
                        .changeAt(log, committedOn(first, cluster.ledger.groupOf(log)))
                        .stream())
            .toList();
    SimulatedDisk source = isRestored ? disk : first.disk.copy();
    for (Machine machine : cluster.machines) {
      boolean hasPoint = isRestored && cluster.random.nextInt(4) > 0;
      machine.replaceDisk(machine == first ? source : hasPoint ? disk.copy() : cluster.newDisk());
      machine.downUntil = cluster.now() + SECOND;
    }
    Map<Log, Content> contents = new HashMap<>();
    cluster.client.await(
        cluster.audit.open(
            source,
            (store, raft) -> {
              if (!isRestored) {
                var unused = Detachment.run(store, new RatisLogFiles(), raft, false);
                Detachment.complete(store, raft, false);
                expected.forEach(
                    each -> cluster.audit.checkHas(store, each, "a detachment", false, false));
                cluster.count("detachment");
              }
              for (Log log : cluster.ledger.logs) {
                contents.put(log, SimulatedLogs.read(store, log.id));
              }
              store.close();
            }));
    cluster.pass(0);
    cluster.ledger.restart(contents);
    banned.clear();
  }

  private static long committedOn(Machine machine, Group group) {
    return machine.node.service.replicaStatuses().stream()
        .filter(it -> it.group() == group.number)
        .mapToLong(ReplicaSummary::commitIndex)
        .max()
        .orElse(-1);
  }

  /** Compares the replicas, and starts the nodes that a recovery has declared lost. */
  void checkAtEnd() throws Exception {
    for (Machine machine : cluster.running()) {
      StoreNode node = machine.node;
      ReplicaReport report = node.call(() -> node.service.compareReplicas(true));
      for (int n = 0; n < 10 * cluster.ledger.logs.size() && !report.isComplete(); n++) {
        cluster.pass(SECOND / 5);
        report = node.call(() -> node.service.compareReplicas(false));
      }
      cluster.check(
          report.isComplete() && report.differences().isEmpty(), "%s reports %s", machine, report);
    }
    for (Machine machine : banned) {
      RaftMember member = machine.member;
      cluster.start(machine);
      cluster.pass(10 * SECOND);
      cluster.check(
          !machine.isAlive()
              || !Objects.equals(member, machine.member)
              || machine.node.service.clusterId().isEmpty(),
          "lost node %s has returned",
          machine);
    }
  }
}
