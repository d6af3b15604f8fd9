package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.DiskIdentity.Restored;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Joins the cluster at startup, and then keeps this node in the groups that are assigned to it. It
 * has its own thread, which creates and deletes replicas, and may block on the disk and on other
 * nodes.
 */
final class JoinTask {
  private static final Logger LOG = LoggerFactory.getLogger(JoinTask.class);

  private static final Duration INTERVAL = Duration.ofMillis(200);

  /** Once this node has joined its groups, the task does its work only on every fifth run. */
  private static final int RUNS_PER_CHECK = 5;

  private final KnownNodes nodes;
  private final GroupMembership members;
  private final LocalReplicas replicas;
  private final StatusReporter reporter;
  private final StartupProgress startup;
  private final HealthTask health;
  private final TaskThreads calls;
  private final ReplicaSettings settings;
  private final EmbeddedStore store;
  private final StoredIdentity identity;
  private final List<LocalReplica> groups;
  private final RaftLeadership leadership;
  private final PeerStatuses statuses;
  private final Optional<Restored> restored; // as of the start
  private final TaskThreads thread = TaskThreads.single("herald-replica-join");
  private final LogLimit joinLog = new LogLimit(Duration.ofMinutes(1));
  private int runs;

  JoinTask(
      ReplicaSettings settings,
      EmbeddedStore store,
      StoredIdentity identity,
      List<LocalReplica> groups,
      RaftLeadership leadership,
      PeerStatuses statuses,
      KnownNodes nodes,
      GroupMembership members,
      LocalReplicas replicas,
      StatusReporter reporter,
      StartupProgress startup,
      HealthTask health,
      TaskThreads calls) {
    this.nodes = nodes;
    this.members = members;
    this.replicas = replicas;
    this.reporter = reporter;
    this.startup = startup;
    this.health = health;
    this.calls = calls;
    this.settings = settings;
    this.store = store;
    this.identity = identity;
    this.groups = groups;
    this.leadership = leadership;
    this.statuses = statuses;
    this.restored = identity.current().restored();
  }

  void start() {
    thread.repeat(Duration.ZERO, INTERVAL, this::run);
  }

  void stop() {
    thread.shutDown();
  }

  private void run() {
    if (startup.isBalancing()) {
      balanceAtStart();
    }
    if ((startup.isAdmitted() && ++runs % RUNS_PER_CHECK != 0) || startup.hasFailed()) {
      return;
    }
    try {
      Optional<String> fatalReason = groups.isEmpty() ? enter() : Optional.empty();
      if (!groups.isEmpty()) {
        // Deleting the other nodes' share of a backup would make the start time grow with its size.
        members.update(restored.isPresent() && !startup.isComplete());
        split();
        fatalReason = startup.isAdmitted() ? Optional.empty() : discover();
      }
      if (replicas.tryAdmit()) {
        health.update();
      }
      fatalReason.ifPresent(startup::fail);
      store.diskTimer().run("storing the membership in", settings.directory(), identity::flush);
    } catch (IOException | RuntimeException e) {
      LOG.debug("Cannot join the Raft groups yet", e);
      if (e instanceof IOException
          && !thread.isShutDown()
          && joinLog.allows(NodeClock.monotonicNanos())) {
        LOG.warn("Cannot store this node's membership; retrying: {}", e.toString());
      }
    }
  }

  private void split() {
    int next = identity.map().keys().nextToSplit();
    if (identity.map().wantsSplit(next)
        && groups.get(next).leads()
        && !leadership.damper().isLoading()) {
      var unused =
          calls.async(
              () -> {
                leadership.trySplit(next);
                return Done.getInstance();
              });
    }
  }

  /** Bootstraps or finds this node's cluster. Returns a reason if the node must not start. */
  private Optional<String> enter() throws IOException {
    boolean mayJoin = startup.mayJoin();
    Map<Endpoint, NodeStatus> answers = reporter.askSeeds();
    Admission.Entry entry =
        Admission.enter(reporter.ownStatus(), !store.ids().isEmpty(), settings.seeds(), answers);
    boolean isNew =
        entry.cluster().isPresent()
            && answers.values().stream().allMatch(other -> other.cluster().isEmpty());

    boolean mayBootstrap =
        startup.mayBootstrap(isNew, settings.seeds(), NodeClock.monotonicNanos());
    if (!mayJoin) { // the wait before a bootstrap overlaps the check of the settings
      if (mayBootstrap) {
        startup.obstacle("Comparing the settings with those of the other nodes");
      }
      return Optional.empty();
    }
    if (entry.cluster().isEmpty() || (isNew && !mayBootstrap)) {
      Optional<String> id =
          answers.values().stream()
              .flatMap(other -> other.cluster().stream())
              .map(Cluster::id)
              .filter(any -> !entry.isFatal())
              .findFirst();
      startup.awaited(new StartupProgress.Awaited(id, Survey.layoutAmong(answers)));
      startup.obstacle(
          isNew ? "Checking that no running cluster includes the seeds" : entry.reason());
      return entry.isFatal() ? Optional.of(entry.reason()) : Optional.empty();
    }
    identity.update(own -> own.in(entry.cluster().get()).learning(answers.values()));
    restored.ifPresent(from -> logRestored(entry.cluster().get(), from));
    var unused = statuses.fetch(answers.keySet());
    statuses.announce();
    return Optional.empty();
  }

  private void logRestored(Cluster cluster, Restored from) {
    LOG.info(
        identity.current().bootstraps()
            ? "This node bootstraps cluster {} with the data of backup point {}"
            : "Cluster {} has already started from backup point {}; this node joins it,"
                + " and continues with the cluster's current data",
        cluster.id(),
        from.point());
  }

  /** Records what this node's startup is waiting for. Returns a reason if it must not start. */
  private Optional<String> discover() {
    statuses.request(nodes.neighbors());
    Map<Endpoint, NodeStatus> answers =
        statuses.all(); // includes untrusted nodes, such as those with a new disk
    NodeStatus own = reporter.ownStatus();
    if (Admission.isGone(own, nodes.others(), answers)) {
      return Optional.of(
          "the cluster that this node was about to join no longer exists. Restart this node");
    }
    Map<Endpoint, NodeStatus> peers = statuses.trusted();
    replicas.limitChanges(peers);
    startup.obstacle(nodes.obstacle(own, answers));
    return peers.isEmpty() // a seed from another cluster is fatal only if there are no peers
        ? Admission.otherCluster(settings.cluster(), identity.current().cluster(), answers)
            .map(Admission.Entry::reason)
        : identity.current().removalReason();
  }

  /**
   * Spreads the groups' leaders over the nodes before startup completes, because one node may have
   * won all elections. Balancing later would move topics just as their first messages arrive.
   */
  private void balanceAtStart() {
    boolean isBalanced = false;
    try {
      isBalanced = leadership.spread();
    } catch (IOException | RuntimeException e) {
      LOG.debug("Cannot balance Raft leadership yet", e);
    }
    startup.onBalancing(isBalanced, NodeClock.monotonicNanos());
  }
}
