package io.herald.persistence.replicated;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.DiskTimer;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.persistence.replicated.disk.ReplicaRestarter;
import io.herald.persistence.replicated.membership.NodeHealth;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import io.herald.persistence.replicated.membership.NodeHealth.DiskWait;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.ReplicaGroup.PendingIo;
import java.time.Duration;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Measures this node's health and applies the {@link LeaderPolicy}, several times a second. It has
 * its own thread, which never blocks, so that it notices a stalled disk. Any thread may call {@link
 * #update}.
 */
final class HealthTask {
  /** A neighbor's report is fresh if it has arrived within this time. */
  private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(1500);

  private final ReplicaRestarter restarter;
  private final KnownNodes nodes;
  private final LocalReplicas replicas;
  private final HealthMonitor health;
  private final Standings standings;
  private final Contacts contacts;
  private final StartupProgress startup;
  private final DiskMonitor disk;
  private final PeerTask peerTask;
  private final EmbeddedStore store;
  private final List<LocalReplica> groups;
  private final RaftLeadership leadership;
  private final PeerStatuses statuses;
  private final TaskThreads thread = TaskThreads.single("herald-replica-health");
  private final Map<LocalReplica, Map<PendingIo, DiskTimer.Operation>> pending = new HashMap<>();

  private int samples;

  HealthTask(
      EmbeddedStore store,
      List<LocalReplica> groups,
      RaftLeadership leadership,
      PeerStatuses statuses,
      ReplicaRestarter restarter,
      KnownNodes nodes,
      LocalReplicas replicas,
      HealthMonitor health,
      Standings standings,
      Contacts contacts,
      StartupProgress startup,
      DiskMonitor disk,
      PeerTask peerTask) {
    this.restarter = restarter;
    this.nodes = nodes;
    this.replicas = replicas;
    this.health = health;
    this.standings = standings;
    this.contacts = contacts;
    this.startup = startup;
    this.disk = disk;
    this.peerTask = peerTask;
    this.store = store;
    this.groups = groups;
    this.leadership = leadership;
    this.statuses = statuses;
  }

  void start() {
    thread.repeat(
        Duration.ZERO, Duration.ofSeconds(1).dividedBy(DiskWindow.SAMPLES_PER_SECOND), this::run);
  }

  void stop() {
    thread.shutDown();
  }

  private void run() {
    long now = NodeClock.monotonicNanos();
    groups.forEach(each -> each.group().queue().expire(now));
    groups.forEach(this::timeRaft);
    Set<Endpoint> neighbors = groups.isEmpty() ? Set.of() : nodes.neighbors();
    List<DiskWait> others = diskWaits(statuses.trusted(), neighbors);
    boolean areFresh =
        diskWaits(statuses.receivedSince(now - FRESH_NANOS), neighbors).equals(others);
    health.sample(
        TimeUnit.NANOSECONDS.toMillis(store.diskTimer().longestWaitNanos()), others, areFresh);
    update();
    if (++samples % DiskWindow.SAMPLES_PER_SECOND == 0) {
      standings.round(groups);
      if (health.health().disk().isMuchLongerThan(NodeHealth.INITIAL.disk())) {
        statuses.request(neighbors);
      }
    }
    leadership.review();
  }

  private static List<DiskWait> diskWaits(Map<Endpoint, NodeStatus> reports, Set<Endpoint> nodes) {
    return nodes.stream()
        .filter(node -> reports.containsKey(node) && !reports.get(node).isDown())
        .map(node -> reports.get(node).activity().health().disk())
        .toList();
  }

  /** Keeps the operations that Raft is waiting for registered with the {@link DiskTimer}. */
  private void timeRaft(LocalReplica replica) {
    Map<PendingIo, DiskTimer.Operation> ended = pending.getOrDefault(replica, new HashMap<>());
    Map<PendingIo, DiskTimer.Operation> running = new HashMap<>();
    for (PendingIo io : replica.group().pendingIo()) {
      running.put(
          io,
          ended.containsKey(io)
              ? ended.remove(io)
              : store.diskTimer().begin(io.name(), replica.files()));
    }
    ended.values().forEach(DiskTimer.Operation::close);
    pending.put(replica, running);
  }

  /** Collects this node's problems into its health, and tells the other nodes of a change. */
  void update() {
    Map<Condition, String> problems = new EnumMap<>(Condition.class);
    synchronized (health) { // so that an older list of problems cannot overwrite a newer one
      peerTask.lagging().ifPresent(lag -> problems.put(Condition.CATCHING_UP, lag));
      if (!startup.isAdmitted()) {
        problems.put(Condition.STARTING, NodeHealth.INITIAL.detail());
      }
      if (peerTask.lacksArchive()) {
        problems.put(Condition.LACKS_ARCHIVE, "it has not read the --archive of the other nodes");
      }
      if (disk.hasYielded()) {
        problems.put(Condition.DISK_FULL, "its disk is full");
      }
      if (leadership.isLeaving()) {
        problems.put(Condition.STOPPING, "it is stopping");
      }
      store
          .stall()
          .ifPresent(
              stall -> problems.put(Condition.DISK_STALLED, "its disk is stalled. " + stall));
      restarter
          .failure()
          .or(disk::failure)
          .ifPresent(
              error -> problems.put(Condition.DISK_FAILING, "its disk is failing (" + error + ")"));
      replicas.stopReason().ifPresent(reason -> problems.put(Condition.STOPPED, reason));
      if (health.update(problems, contacts.nodes(), NodeClock.monotonicNanos())) {
        statuses.announce();
      }
    }
  }
}
