package io.herald.persistence.replicated;

import io.herald.cluster.membership.ReplicaSummary;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.PollSchedule;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the statuses of the other nodes current, and measures the replicas' lag and the links. It
 * has its own thread, and any thread may read its results.
 */
final class PeerTask {
  private static final Logger LOG = LoggerFactory.getLogger(PeerTask.class);

  private static final Duration LOG_INTERVAL = Duration.ofSeconds(5);

  private final StoredIdentity identity;
  private final KnownNodes nodes;
  private final StatusReporter reporter;
  private final Controller controller;
  private final ReplicaMonitor monitor;
  private final LinkReadiness links;
  private final Contacts contacts;
  private final StartupProgress startup;
  private final PeerCalls peers;
  private final ReplicaSettings settings;
  private final List<LocalReplica> groups;
  private final PeerStatuses statuses;
  private final TaskThreads thread = TaskThreads.single("herald-replica-monitor");
  private final LogLimit archiveLog = new LogLimit(Duration.ofHours(1));
  private long measuredNanos = NodeClock.monotonicNanos();
  private volatile boolean lacksArchive;

  PeerTask(
      ReplicaSettings settings,
      StoredIdentity identity,
      List<LocalReplica> groups,
      PeerStatuses statuses,
      KnownNodes nodes,
      StatusReporter reporter,
      Controller controller,
      ReplicaMonitor monitor,
      LinkReadiness links,
      Contacts contacts,
      StartupProgress startup,
      PeerCalls peers) {
    this.identity = identity;
    this.nodes = nodes;
    this.reporter = reporter;
    this.controller = controller;
    this.monitor = monitor;
    this.links = links;
    this.contacts = contacts;
    this.startup = startup;
    this.peers = peers;
    this.settings = settings;
    this.groups = groups;
    this.statuses = statuses;
  }

  void start() {
    thread.repeat(Duration.ZERO, PollSchedule.TICK, this::run);
    thread.repeat(LOG_INTERVAL, LOG_INTERVAL, this::logObstacle);
  }

  void stop() {
    thread.shutDown();
  }

  /** Whether this node has not read the archive that the other nodes use. */
  boolean lacksArchive() {
    return lacksArchive;
  }

  /** See {@link ReplicaMonitor#lagging}. */
  Optional<String> lagging() {
    return monitor.lagging();
  }

  private void run() {
    if (groups.isEmpty()) {
      return;
    }
    NodeStatus.Activity own = reporter.activity();
    long since = measuredNanos;
    measuredNanos = NodeClock.monotonicNanos();
    monitor.measure(statuses.receivedSince(since), startup.isComplete(), own.health().condition());
    observe();
    Set<Endpoint> neighbors = nodes.neighbors();
    boolean isController = controller.isActive();
    statuses.poll(
        Stream.concat(nodes.others().stream(), neighbors.stream()).toList(),
        node -> isController || neighbors.contains(node));
    if (!monitor.statuses().stream().allMatch(ReplicaSummary::inSync)
        || !contacts.nodes().containsAll(neighbors)) {
      statuses.request(neighbors);
    }
    Map<Endpoint, NodeStatus.Activity> responding = new HashMap<>(Map.of(settings.self(), own));
    statuses.trusted().forEach((node, status) -> responding.put(node, status.activity()));
    lacksArchive = Survey.withoutArchive(responding).contains(settings.self());
    if (lacksArchive && !contacts.isStarting() && archiveLog.allows(NodeClock.monotonicNanos())) {
      LOG.warn(
          "This node has not read the --archive that the other nodes use,"
              + " so it is transferring leadership of its topics to them");
    }
    // Keep polling unresponsive seeds. A seed that returns with an empty disk then
    // learns of this cluster before it can bootstrap a new one.
    statuses.request(
        settings.seeds().stream().filter(seed -> !responding.containsKey(seed)).toList());
    contacts.update(peers.takeBroken());
    checkLinks(reporter.survey());
  }

  private void checkLinks(Survey all) {
    links.update(all.links(), NodeClock.monotonicNanos());
    statuses.request(all.withMissingLinks());
  }

  private void logObstacle() {
    if (startup.isJoining()) {
      LOG.info("{}{}", startup.obstacle(peers), Endpoint.unresolvedAmong(settings.seeds()));
    }
  }

  /** Tells each local replica what the other nodes report about its group. Does not block. */
  private void observe() {
    if (!groups.isEmpty()) {
      var survey = new Survey(identity.map(), statuses.trusted());
      groups.stream()
          .limit(survey.map().groups().size())
          .forEach(
              group -> {
                group.observe(survey.replicas(group.number()));
                group
                    .group()
                    .observe(
                        group.hasSuspectTail()
                            ? survey.mostRecentLog(group.number(), group.otherVoters())
                            : Optional.empty());
              });
    }
  }
}
