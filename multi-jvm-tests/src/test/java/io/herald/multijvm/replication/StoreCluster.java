package io.herald.multijvm.replication;

import static io.herald.multijvm.simulation.Records.with;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.ClusterSettings;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.multijvm.raft.RaftNetwork;
import io.herald.multijvm.replication.Faults.Harm;
import io.herald.multijvm.replication.Ledger.Change;
import io.herald.multijvm.replication.Ledger.Group;
import io.herald.multijvm.replication.Ledger.Log;
import io.herald.multijvm.simulation.Job;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.journal.SimulatedLogs;
import io.herald.persistence.journal.SimulatedLogs.Content;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

/**
 * One seed: a few rounds of faults, after each of which the cluster must converge. This class
 * restarts the processes, drives their topics and checks their logs.
 */
final class StoreCluster {
  static final long SECOND = 1_000_000_000;
  static final long DISK_BYTES = 4L << 30;
  private static final Settings DEFAULTS = Settings.ofFlags();
  private static final long TICK = SECOND / 10;

  /** How long the cluster may take to converge once the faults have ended. */
  private static final long SETTLE_LIMIT = 300 * SECOND;

  /** Longer than a call for a node's status may take. */
  private static final long STALE = Timeouts.RAFT_CALL.toNanos() + SECOND / 2;

  final Simulation simulation;
  final SplittableRandom random;
  final Host client = Host.running();
  final RaftNetwork network;
  final Ledger ledger = new Ledger(this);
  final Audit audit = new Audit(this);
  final Faults faults;
  final Operator operator;
  final List<Machine> machines = new ArrayList<>(); // except those that are gone permanently
  final List<String> log = new ArrayList<>();
  final Duration replaceAfter;
  final boolean compresses;
  boolean isWriting = true;
  private final Map<String, Integer> situations;
  private final CompletableFuture<String> failure = new CompletableFuture<>();
  private final Map<Endpoint, Machine> everyMachine = new LinkedHashMap<>();
  private final int zones;
  private final int seeds;
  private final int keptLogBytes;
  private int catchUpRate;
  private final boolean rejoins;
  private long serial;
  private int ticks;

  StoreCluster(Simulation simulation, Map<String, Integer> situations) {
    this.simulation = simulation;
    this.situations = situations;
    random = simulation.random();
    network = new RaftNetwork(simulation);
    network.observe(ledger);
    zones = simulation.oneOf(1, 1, 2, 3);
    seeds = simulation.oneOf(3, 3, 7);
    keptLogBytes = simulation.oneOf(4, 4, 16, 1024) << 10;
    catchUpRate = simulation.oneOf(16, 100_000) << 10;
    replaceAfter = Duration.ofSeconds(simulation.oneOf(0, 15));
    rejoins = random.nextInt(4) == 0;
    compresses = random.nextBoolean();
    faults = new Faults(this);
    operator = new Operator(this);
  }

  /** Throws an AssertionError if a check fails. */
  void run(long seed) throws Exception {
    if (seed % 48 == 13) { // a wiped disk then needs several requests to catch up
      ledger.addChannels(300);
      catchUpRate = 100_000 << 10;
    }
    growTo(simulation.oneOf(3, 3, 3, 3, 4, 5));
    tick();
    if (random.nextInt(4) == 0) {
      faults.inject(Harm.NONE, false); // during the bootstrap
    }
    settle(0);
    // Any few consecutive seeds have the dangerous rounds, however Herald's timing changes.
    int rounds = seed % 3 == 0 ? 2 : 1;
    for (int round = 0; round < rounds; round++) {
      Collections.rotate(machines, random.nextInt(machines.size()));
      Harm harm = Harm.values()[Math.floorMod(seed + 3L * round, Harm.values().length)];
      faults.inject(harm, (seed + round) % 5 != 0);
      settle(round == rounds - 1 ? 12 * SECOND : 0); // rebalancing begins after 10 s of calm
      if (round < rounds - 1 && seed % 6 == 0) {
        operator.startOver(seed % 12 == 0);
        faults.inject(Harm.NONE, false);
        settle(0);
      }
    }
    operator.checkAtEnd();
    pass(0);
  }

  // What the other classes use

  long now() {
    return simulation.nanos();
  }

  long nextSerial() {
    return ++serial;
  }

  <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  void note(String format, Object... arguments) {
    log.add("%.3f ".formatted(now() / 1e9) + format.formatted(arguments));
  }

  void count(String situation) {
    situations.merge(situation, 1, Integer::sum);
  }

  /** Does not throw, because Herald's code may be the caller. The seed ends a moment later. */
  void check(boolean holds, String format, Object... arguments) {
    if (!holds && failure.complete(format.formatted(arguments))) {
      note("FAILED: %s", failure.join());
    }
  }

  /** Lets time pass for the main task, and throws if a check has failed. */
  void pass(long nanos) {
    if (client.await(failure, Duration.ofNanos(nanos))) {
      throw new AssertionError(failure.join());
    }
  }

  Optional<Machine> machine(RaftMember member) {
    return Optional.ofNullable(everyMachine.get(member.node()))
        .filter(it -> member.equals(it.member));
  }

  boolean isUnharmed(RaftMember member) {
    return machine(member).filter(it -> !it.isHarmed).isPresent();
  }

  List<Machine> running() {
    return machines.stream().filter(Machine::isRunning).toList();
  }

  List<Machine> seeds() {
    return machines.stream().limit(seeds).toList();
  }

  SimulatedDisk newDisk() {
    return new SimulatedDisk(simulation, "disk" + nextSerial(), DISK_BYTES);
  }

  void growTo(int size) {
    while (machines.size() < size) {
      var address = new Endpoint("10.0.0." + (everyMachine.size() + 1), 4550);
      var machine =
          new Machine(address, zones == 1 ? "" : "zone" + random.nextInt(zones), newDisk());
      machines.add(machine);
      everyMachine.put(address, machine);
      note("%s is added", machine);
    }
  }

  Settings settings(Machine machine) {
    ClusterSettings own = with(DEFAULTS.cluster(), "clusterAddress", Optional.of(machine.address));
    own = with(own, "clusterSeed", seeds().stream().map(each -> each.address).toList());
    own = with(with(own, "replaceAfter", replaceAfter), "clusterRejoin", rejoins);
    Settings all = with(DEFAULTS, "cluster", own);
    all = with(all, "broker", with(all.broker(), "topologyZone", machine.zone));
    return with(all, "store", with(all.store(), "catchUpRate", catchUpRate));
  }

  /** A seed is too short and too small for the real values. */
  ReplicaSettings tuned(ReplicaSettings real) {
    return with(with(real, "cooldown", Duration.ofSeconds(5)), "keptLogBytes", keptLogBytes);
  }

  Set<Endpoint> reachableFrom(Machine from) {
    return everyMachine.values().stream()
        .filter(to -> to != from && to.isRunning() && faults.areConnected(from, to))
        .map(to -> to.address)
        .collect(Collectors.toSet());
  }

  // Events

  private void tick() {
    client.after(TICK, this::tick);
    simulation.failures().stream()
        .findFirst()
        .ifPresent(thrown -> check(false, "a task has thrown %s", thrown));
    Log used = any(ledger.logs);
    ticks++;
    for (Machine machine : machines) {
      if (!machine.isAlive() && now() >= machine.downUntil) {
        start(machine);
      } else if (machine.isRunning()) {
        StoreNode node = machine.node;
        node.topics.use(used);
        observeReplicas(machine);
        if (ticks % 20 == 0) {
          node.host.after(simulation.delay(1_000_000), node::poll);
        }
      }
    }
    if (random.nextInt(50) == 0 && !machines.isEmpty()) {
      audit.checkReplicas(any(machines));
    } else if (random.nextInt(150) == 0) {
      audit.checkMajorities();
    }
  }

  void start(Machine machine) {
    note("%s starts", machine);
    machine.node = new StoreNode(this, machine);
  }

  private void observeReplicas(Machine machine) {
    StoreNode node = machine.node;
    if (node.service.health().condition().canLead()) {
      Set<String> damaged = node.store.damaged().keySet();
      for (Group group : ledger.groups) {
        if (node.raft.has(group.id)
            && (damaged.isEmpty()
                || ledger.logs.stream()
                    .noneMatch(log -> damaged.contains(log.id) && ledger.groupOf(log) == group))) {
          machine.intactNanos.put(group.id, now());
        }
      }
    }
  }

  /** Checks that a working replica is removed only while three intact ones stay. */
  void onChangeRequested(Machine caller, UUID id, List<RaftMember> from, List<RaftMember> to) {
    boolean resigns = !to.contains(caller.member) && !caller.node.raft.has(id);
    if (from.stream().map(RaftMember::node).distinct().count() > to.size()
        && !resigns
        && now() - caller.suspendedUntil > STALE
        && ledger.group(id).isPresent()) {
      count("removal of a replica");
      running().forEach(this::observeReplicas);
      List<RaftMember> intact =
          to.stream()
              .filter(
                  each ->
                      now() - machine(each).map(it -> it.intactNanos.get(id)).orElse(0L) < STALE)
              .toList();
      check(
          intact.size() >= Placement.REPLICATION_FACTOR,
          "%s shrinks group %d to %s, of which only %s are intact",
          caller,
          ledger.group(id).orElseThrow().number,
          to,
          intact);
    }
  }

  /** Ends a process that has stopped by itself. {@code reason} is null unless it has failed. */
  void onExit(Machine machine, StoreNode node, Throwable reason) {
    if (machine.node != node || !machine.isAlive()) {
      return;
    }
    note("%s exits: %s", machine, reason);
    machine.kill();
    machine.downUntil = Math.max(machine.downUntil, now() + SECOND);
    String text = String.valueOf(reason);
    if (text.contains("has been removed from")) {
      count("rejection of a removed node");
      check(machine.isDismissed, "%s has been removed without a request", machine);
      machines.remove(machine);
    } else if (reason != null
        && !text.contains("Restart this node")
        && !(machine.isHarmed && isDiskError(reason))) {
      simulation.failures().add(reason);
    }
  }

  private static boolean isDiskError(Throwable error) {
    return error != null && (error instanceof IOException || isDiskError(error.getCause()));
  }

  void onLog(ILoggingEvent event) {
    Machine machine = everyMachine.get(new Endpoint(Host.running().name, 4550));
    if (machine == null) {
      return;
    }
    String line = Job.describe(event);
    note("%s", line);
    if (!event.getLevel().isGreaterOrEqual(Level.INFO)) {
      return;
    }
    check(
        event.getThrowableProxy() == null || SimulatedDisk.ERRORS.matcher(line).find(), "%s", line);
    check(!line.contains("has stopped replicating because"), "%s", line);
    check(machine.isHarmed || !line.contains("Raft did not stop cleanly"), "%s", line);
    Moment moment = Moment.of(event.getMessage()).orElse(null);
    if (line.contains("No node has an intact replica")) {
      check(ledger.recoveries > 0, "%s", line);
    } else if (moment == Moment.DELETION || (moment == Moment.QUARANTINE && !machine.isHarmed)) {
      // A crash while a node's only replica is created or deleted looks like the loss of its files.
      check(moment == Moment.DELETION || line.contains("the Raft logs are missing"), "%s", line);
      Object number = event.getArgumentArray()[0];
      check(
          ledger.groups.stream()
              .noneMatch(it -> number.equals(it.number) && it.members.contains(machine.member)),
          "%s, although it is a member",
          line);
    }
    if (moment != null) {
      onMoment(moment, machine);
    }
  }

  void onMoment(Moment moment, Machine machine) {
    count(moment.name());
    machine.hasQuarantined |= moment == Moment.QUARANTINE;
    if (EnumSet.of(
            Moment.SPLIT, Moment.CAUGHT_UP, Moment.NEW_MEMBERS, Moment.REPAIRED, Moment.RECOVERED)
        .contains(moment)) {
      client.after(0, () -> audit.checkReplicas(machine));
    } else if (moment == Moment.DELETION) {
      client.after(TICK, audit::checkMajorities);
    }
    client.after(0, () -> faults.aimAt(moment, machine));
  }

  // Convergence

  /** Waits until the cluster has converged and has stayed so, and then compares all replicas. */
  void settle(long calmNanos) throws Exception {
    long firstSerial = serial;
    long began = now();
    for (long calmSince = now(); ; ) {
      pass(SECOND);
      operator.followAdvice();
      Optional<String> obstacle = faults.isActive() ? Optional.of("faults") : obstacle(firstSerial);
      if (obstacle.isEmpty() && now() - calmSince >= calmNanos) {
        long compared = now(); // an aimed fault may begin during the comparison
        obstacle =
            difference().or(() -> Optional.of("faults").filter(any -> faults.end > compared));
        if (obstacle.isEmpty()) {
          break;
        }
        note("the replicas differ: %s", obstacle.get());
      }
      calmSince = obstacle.isEmpty() ? calmSince : now();
      check(
          now() - Math.max(began, faults.end) < SETTLE_LIMIT,
          "the cluster does not converge: %s",
          obstacle);
    }
    note("the cluster has converged");
    ledger.groups.forEach(group -> group.survived = -1);
    faults.onConverged();
    audit.checkMajorities();
  }

  private Optional<String> obstacle(long firstSerial) {
    Assignment assignment = ledger.assignment;
    if (running().size() < machines.size() || operator.isBusy()) {
      return Optional.of(
          "only %s of %s are running, or the operator is busy".formatted(running(), machines));
    } else if (assignment == null
        || assignment.groups() > ledger.groups.size()
        || !assignment.nodes().stream()
            .filter(node -> node.state() == NodeState.ACTIVE)
            .map(Assignment.Node::member)
            .collect(Collectors.toSet())
            .equals(machines.stream().map(each -> each.member).collect(Collectors.toSet()))) {
      return Optional.of("the nodes are not registered, or a split is missing: " + assignment);
    }
    for (Group group : ledger.groups) {
      if (group.members.size() < Placement.REPLICATION_FACTOR
          || !group.members.stream()
              .allMatch(each -> machine(each).filter(machines::contains).isPresent())
          || !group.members.stream()
              .map(RaftMember::node)
              .collect(Collectors.toSet())
              .equals(Set.copyOf(assignment.of(group.number)))) {
        return Optional.of(
            "group %d is on %s, and is assigned to %s"
                .formatted(group.number, group.members, assignment.of(group.number)));
      }
    }
    for (Machine machine : machines) {
      List<ReplicaSummary> replicas = machine.node.service.replicaStatuses();
      if (!machine.node.service.whenComplete().toCompletableFuture().isDone()
          || !replicas.stream().allMatch(ReplicaSummary::inSync)) {
        return Optional.of(machine + " is not ready: " + replicas);
      }
    }
    List<Log> idle =
        ledger.logs.stream().filter(log -> log.acknowledged.serial() <= firstSerial).toList();
    idle.forEach(log -> machines.forEach(machine -> machine.node.topics.use(log)));
    return idle.stream().findFirst().map(log -> log + " accepts no writes");
  }

  /** Pauses the writes, and compares each store with the ledger. */
  private Optional<String> difference() throws Exception {
    isWriting = false;
    try {
      pass(2 * SECOND);
      for (Machine machine : List.copyOf(machines)) {
        Optional<String> found = machine.node.call(() -> differenceOn(machine));
        if (found.isPresent()) {
          return found;
        }
      }
      return Optional.empty();
    } catch (IOException | TimeoutException unreadable) {
      return Optional.of(unreadable.toString());
    } finally {
      isWriting = true;
    }
  }

  private Optional<String> differenceOn(Machine machine) throws IOException {
    for (Log log : ledger.logs) {
      boolean isMember = ledger.groupOf(log).members.contains(machine.member);
      Change expected = log.committed;
      Content found = SimulatedLogs.read(machine.node.store, log.id);
      if (!found.equals(isMember ? expected.after() : Content.EMPTY)) {
        // Later changes could hide the difference, so only a replica that lags may have one.
        check(
            !isMember
                || faults.end > now() - 4 * SECOND
                || expected != log.committed
                || !isCurrent(machine, ledger.groupOf(log)),
            "%s has%n  %s in %s instead of%n  %s",
            machine,
            found,
            log,
            expected.after());
        return Optional.of("%s has %s in %s".formatted(machine, found, log));
      }
    }
    return machine.node.service.unavailableReason();
  }

  private static boolean isCurrent(Machine machine, Group group) {
    return machine.node.service.replicaStatuses().stream()
        .anyMatch(
            it ->
                it.group() == group.number
                    && it.inSync()
                    && it.lag() == 0
                    && it.commitIndex() >= group.committed());
  }
}
