package io.herald.persistence.replicated;

import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskStatus;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds this node's status, and combines it with those of the other nodes. Thread-safe. */
final class StatusReporter {

  private final DiskMonitor disk;
  private final HealthMonitor health;
  private final Contacts contacts;
  private final ArchiveExchange archives;
  private final StartupProgress startup;
  private final StatusExchange exchange;
  private final ReplicaSettings settings;
  private final StoredIdentity identity;
  private final List<LocalReplica> groups;
  private final RaftLeadership leadership;
  private final PeerStatuses statuses;
  private final DiskSpace space;
  private final BooleanSupplier isStopping;
  private volatile Optional<DiskStatus> diskStatus = Optional.empty(); // as last measured

  StatusReporter(
      ReplicaSettings settings,
      EmbeddedStore store,
      StoredIdentity identity,
      List<LocalReplica> groups,
      RaftLeadership leadership,
      PeerStatuses statuses,
      DiskMonitor disk,
      HealthMonitor health,
      Contacts contacts,
      ArchiveExchange archives,
      StartupProgress startup,
      StatusExchange exchange,
      BooleanSupplier isStopping) {
    this.isStopping = isStopping;
    this.disk = disk;
    this.health = health;
    this.contacts = contacts;
    this.archives = archives;
    this.startup = startup;
    this.exchange = exchange;
    this.settings = settings;
    this.identity = identity;
    this.groups = groups;
    this.leadership = leadership;
    this.statuses = statuses;
    this.space = DiskSpace.of(store);
  }

  /** Measures the free space for {@link #ownStatus()}, which must not block on the disk. */
  void measureDisk() {
    diskStatus = disk.status(space);
  }

  /**
   * Returns this node's status. Throws until the startup check of its data is complete. The node
   * would otherwise appear empty, and the other nodes could bootstrap a new cluster.
   */
  StatusExchange.Report answer(StatusExchange.Poll poll) throws IOException {
    if (!poll.digest().isEmpty() && identity.current().cluster().isEmpty()) {
      identity.update(own -> own.contacted(List.of(poll.from())));
    }
    if (!startup.hasStarted()) {
      throw new IllegalStateException("this node has not checked its data yet");
    }
    statuses.onPoll(poll);
    NodeStatus own = ownStatus(disk.status(space));
    return exchange.report(poll, poll.digest().equals(identity.digest()) ? own.withoutMap() : own);
  }

  NodeStatus ownStatus() {
    return ownStatus(diskStatus);
  }

  private NodeStatus ownStatus(Optional<DiskStatus> ownDisk) {
    List<ReplicaStatus> replicas =
        groups.stream().flatMap(group -> group.status().stream()).toList();
    Set<Integer> quarantined = numbers(LocalReplica::isQuarantined);
    return identity
        .current()
        .status(settings.cluster(), settings.zone(), ownDisk, replicas, quarantined)
        .with(activity());
  }

  NodeStatus.Activity activity() {
    ArchiveExchange.Own own = archives.own();
    return new NodeStatus.Activity(
        leadership.localLeaders(),
        health.health(),
        contacts.unstable(),
        own.proof(),
        own.id(),
        numbers(LocalReplica::hasSuspectTail),
        isStopping.getAsBoolean());
  }

  private Set<Integer> numbers(Predicate<LocalReplica> which) {
    return groups.stream().filter(which).map(LocalReplica::number).collect(Collectors.toSet());
  }

  /** The latest statuses of all nodes, including this one, which must have joined a cluster. */
  Survey survey() {
    Map<Endpoint, NodeStatus> all = statuses.trusted();
    all.put(settings.self(), ownStatus());
    return new Survey(identity.map(), all);
  }

  /** Polls the seeds and the nodes that they know, while this node has no cluster. Blocks. */
  Map<Endpoint, NodeStatus> askSeeds() {
    Map<Endpoint, NodeStatus> answers = exchange.pollTransitively(settings.seeds());
    answers.putAll(
        exchange.pollTransitively(Admission.contacts(ownStatus(), settings.seeds(), answers)));
    return answers;
  }

  /** The cluster's nodes and groups; requires that this node knows them. Does not block. */
  ClusterLayout layout(Controller controller) {
    Survey all = survey();
    Map<Endpoint, Duration> silences = statuses.silences();
    return new ClusterLayout(
        all.map().nodes().stream()
            .map(node -> all.layout(node, silences.getOrDefault(node.address(), Duration.ZERO)))
            .toList(),
        all.map().groups().stream()
            .map(ClusterMap.Group::number)
            .map(
                group ->
                    all.layout(
                        group,
                        leadership.leader(group).map(Leadership.Leader::node),
                        leadership.unavailableReason(group)))
            .toList(),
        Stream.concat(all.diskProblems().stream(), controller.plan(all).warnings().stream())
            .toList());
  }
}
