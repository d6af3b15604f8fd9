package io.herald.persistence.replicated;

import akka.Done;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.ReplicaGroup;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Updates the {@link Assignment} of replicas to nodes while this node leads the metadata group. The
 * controller has no durable state apart from the cluster map, so the next leader can continue its
 * work. Thread-safe.
 */
final class Controller {
  private static final Logger LOG = LoggerFactory.getLogger(Controller.class);

  /**
   * Rebalancing waits until the set of responding nodes has been unchanged for this long, because
   * nodes are often added or removed together.
   */
  private static final long CALM_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final Duration COMMIT_LIMIT = Duration.ofSeconds(10);

  private final Duration replaceAfter;
  private final StoredIdentity identity;
  private final List<LocalReplica> groups;
  private final RaftLeadership leadership;
  private final PeerStatuses statuses;
  private final KnownNodes nodes;
  private final Supplier<Survey> survey;

  // The following fields are guarded by this object's lock.
  private long term; // the last leader term in which this node polled all nodes
  private Set<Endpoint> responding = Set.of();
  private long changedNanos;
  private List<String> warnings = List.of();

  Controller(
      ReplicaSettings settings,
      StoredIdentity identity,
      List<LocalReplica> groups,
      RaftLeadership leadership,
      PeerStatuses statuses,
      KnownNodes nodes,
      Supplier<Survey> survey) {
    this.replaceAfter = settings.replaceAfter();
    this.identity = identity;
    this.groups = groups;
    this.leadership = leadership;
    this.statuses = statuses;
    this.nodes = nodes;
    this.survey = survey;
  }

  private ReplicaGroup group() {
    return groups.get(KeySpace.METADATA).group();
  }

  /** Whether this node is the controller. Does not block. */
  boolean isActive() {
    return !groups.isEmpty() && group().leadingTerm() > 0;
  }

  /** The next assignment of replicas, without rebalancing. Works on any node; does not block. */
  Placement.Plan plan(Survey all) {
    return plan(all, false);
  }

  private Placement.Plan plan(Survey all, boolean isCalm) {
    return Placement.plan(all, statuses.silences(), replaceAfter, isCalm);
  }

  /** If this node is the controller, plans where the replicas belong and commits any change. */
  synchronized void round() {
    if (!isActive()) {
      return;
    }
    try {
      begin();
      Set<Endpoint> now = statuses.trusted().keySet();
      changedNanos = now.equals(responding) ? changedNanos : NodeClock.monotonicNanos();
      responding = now;
      Survey all = survey.get();
      boolean isStable = NodeClock.monotonicNanos() - changedNanos >= CALM_NANOS;
      Placement.Plan plan = plan(all, isStable && leadership.damper().mayBalance());
      commit(all.map(), plan.map());
      if (isStable) {
        plan.warnings().stream()
            .filter(each -> !warnings.contains(each))
            .forEach(each -> LOG.warn("{}", each));
        warnings = plan.warnings();
      }
    } catch (IOException e) {
      LOG.debug("Cannot change the assignment of replicas", e);
    }
  }

  /** Commits the change of the cluster map that an operator has requested. */
  synchronized void change(Function<Survey, ClusterMap> rule) throws IOException {
    begin();
    Survey all = survey.get();
    commit(all.map(), rule.apply(all));
  }

  /**
   * Fails unless this node leads the metadata group. Call this before reading the cluster map. The
   * first call after an election polls all nodes, because their cached statuses may be stale.
   */
  private void begin() throws IOException {
    long now = group().leadingTerm();
    if (now == 0) {
      throw new IOException("this node does not lead the metadata group");
    }
    if (now != term) {
      var unused = statuses.fetch(nodes.all());
      term = now;
      changedNanos = NodeClock.monotonicNanos();
    }
  }

  private void commit(ClusterMap before, ClusterMap after) throws IOException {
    if (after.equals(before)) {
      return;
    }
    NodeRuntime runtime = NodeRuntime.current();
    runtime.await(
        runtime.completeAfter(COMMIT_LIMIT, group().commit(term, after), Done.getInstance()));
    if (!identity.map().assignment().equals(after.assignment())) {
      throw new IOException("the metadata group has not confirmed the change");
    }
    statuses.announce();
    if (before.assignment().version() > 0) {
      after.nodes().stream()
          .filter(node -> !before.nodes().contains(node))
          .forEach(Controller::log);
      for (int group = 0; group < after.groups().size(); group++) {
        logMove(group, before.assignment().of(group), after.assignment().of(group));
      }
    }
  }

  private static void log(Assignment.Node node) {
    switch (node.state()) {
      case ACTIVE -> LOG.info("{} is available for replicas", node.address());
      case LEAVING ->
          LOG.info("{} is being removed; moving its replicas to other nodes", node.address());
      case REPLACED ->
          LOG.warn(
              "{} has been down for longer than --replace-after; rebuilding its replicas on other"
                  + " nodes. It can still return",
              node.address());
    }
  }

  private static void logMove(int group, List<Endpoint> before, List<Endpoint> after) {
    String from =
        Admission.names(before.stream().filter(node -> !after.contains(node)).toList(), " and ");
    String to =
        Admission.names(after.stream().filter(node -> !before.contains(node)).toList(), " and ");
    if (!from.isEmpty() && !to.isEmpty()) {
      LOG.info("Moving a replica of Raft group {} from {} to {}", group, from, to);
    } else if (!before.isEmpty() && !from.equals(to)) {
      LOG.info("Raft group {} is now assigned to {}", group, Admission.names(after, " and "));
    }
  }
}
