package io.herald.persistence.replicated;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.Recovery;
import io.herald.persistence.replicated.membership.Removal;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteReplica;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Routes an operator's removal or recovery request to the one node that may decide it. Removals go
 * to the controller. Recoveries cannot rely on an election, so the responding node with the lowest
 * address runs them one at a time. All methods block.
 *
 * @param survey supplies the latest statuses of all nodes
 * @param seeds polls the seeds and other known nodes while this node has not joined a cluster
 */
record OperatorRequests(
    ReplicaSettings settings,
    EmbeddedStore store,
    StoredIdentity identity,
    List<LocalReplica> groups,
    RaftLeadership leadership,
    PeerStatuses statuses,
    KnownNodes nodes,
    Controller controller,
    Contacts contacts,
    StatusExchange exchange,
    Supplier<Survey> survey,
    Supplier<Map<Endpoint, NodeStatus>> seeds) {
  private static final Logger LOG = LoggerFactory.getLogger(OperatorRequests.class);

  /** Long enough for an election, or for a new cluster map to reach all nodes. */
  private static final long RETRY_NANOS = Timeouts.FAILOVER.toNanos();

  enum Kind {
    REMOVE,
    DRY_RUN,
    RECOVER,
    LIST_TOPICS,
    MEASURE_GROUPS,
    CANCEL_REMOVAL
  }

  /**
   * An operator's request. {@code group} is used only by {@code LIST_TOPICS}, and {@code disk} only
   * by {@code REMOVE} and {@code CANCEL_REMOVAL}.
   */
  record Request(Kind kind, List<Endpoint> nodes, int group, Optional<RaftMember> disk) {
    Request(Kind kind, List<Endpoint> nodes, int group) {
      this(kind, nodes, group, Optional.empty());
    }
  }

  /** Either the reason why the request was rejected, or its result as JSON. */
  record Response(Optional<String> rejection, ByteBuffer result) {}

  ClusterLayout.Removal remove(Endpoint node) throws IOException {
    RaftMember disk = change(Kind.REMOVE, node);
    try {
      return progress(disk);
    } catch (IllegalStateException notLeaving) {
      throw new IOException("this node has not seen the removal start", notLeaving);
    }
  }

  RaftMember cancelRemoval(Endpoint node) throws IOException {
    return change(Kind.CANCEL_REMOVAL, node);
  }

  /**
   * Sends the removal of a node, or its cancellation, to the controller. The request names the
   * node's disk ID, so that a retry cannot affect a new node at the same address.
   */
  private RaftMember change(Kind kind, Endpoint node) throws IOException {
    RaftMember disk = Removal.diskAt(freshSurvey().map(), node);
    var request = new Request(kind, List.of(), 0, Optional.of(disk));
    var unused =
        RemoteReplica.withRetries(
            () -> send(controllerAddress(), request, Integer.class),
            RETRY_NANOS,
            IOException.class::isInstance);
    return disk;
  }

  ClusterLayout.Removal progress(RaftMember disk) {
    Survey all = freshSurvey();
    return Removal.progress(all, disk, controller.plan(all));
  }

  /** Refreshes the statuses of the responsive nodes only; the others would delay every request. */
  private Survey freshSurvey() {
    var unused = statuses.fetch(statuses.trusted().keySet());
    return survey.get();
  }

  private Endpoint controllerAddress() throws IOException {
    Optional<ReplicaStatus> leader = survey.get().leader(KeySpace.METADATA);
    Optional<String> problem = leadership.unavailableReason(KeySpace.METADATA);
    if (leader.isEmpty() && problem.isPresent()) {
      throw new IllegalStateException("the members cannot be changed. " + problem.get());
    }
    return leader
        .orElseThrow(() -> new IOException("the metadata group has no leader"))
        .self()
        .node();
  }

  /** Sends a recovery request to the responding node with the lowest address, which runs it. */
  RecoveryReport recover(Set<Endpoint> lost, boolean isDryRun) throws IOException {
    Stream<Endpoint> survivors =
        groups.isEmpty()
            ? seeds.get().values().stream()
                .filter(node -> !node.clusterId().isEmpty())
                .map(node -> node.self().node())
            : Stream.concat(
                Stream.of(settings.self()), statuses.fetch(nodes.all()).keySet().stream());
    Endpoint coordinator =
        survivors
            .min(Comparator.comparing(Endpoint::toString))
            .orElseThrow(
                () ->
                    new IllegalStateException(
                        "no node that has the cluster's data is responding."
                            + " Start one, or restore a backup"));
    return send(
        coordinator,
        new Request(isDryRun ? Kind.DRY_RUN : Kind.RECOVER, List.copyOf(lost), 0),
        RecoveryReport.class);
  }

  private <T> T send(Endpoint node, Request request, Class<T> result) throws IOException {
    Response response =
        node.equals(settings.self())
            ? handle(request)
            : exchange.call(node, request, Response.class);
    if (response.rejection().isPresent()) {
      throw new IllegalStateException(response.rejection().get());
    }
    return Json.read(response.result(), result);
  }

  Response handle(Request request) throws IOException {
    try {
      Object result =
          switch (request.kind()) {
            case REMOVE -> {
              controller.change(all -> Removal.start(all, request.disk().orElseThrow()));
              yield 0;
            }
            case CANCEL_REMOVAL -> {
              controller.change(all -> Removal.cancel(all.map(), request.disk().orElseThrow()));
              yield 0;
            }
            case DRY_RUN, RECOVER ->
                coordinate(Set.copyOf(request.nodes()), request.kind() == Kind.DRY_RUN);
            case LIST_TOPICS -> topicsIn(request.group());
            case MEASURE_GROUPS -> storedBytes();
          };
      return new Response(Optional.empty(), ByteBuffer.wrap(Json.write(result)));
    } catch (IllegalStateException rejected) {
      return new Response(Optional.of(rejected.getMessage()), ByteBuffer.allocate(0));
    }
  }

  private List<String> topicsIn(int group) throws IOException {
    KeySpace keys = identity.map().keys();
    return store.ids().stream()
        .filter(id -> keys.groupOf(id) == group)
        .map(id -> TopicOrPartition.of(id).topic())
        .distinct()
        .sorted()
        .toList();
  }

  /** The bytes in this node's store, by Raft group, including damaged and former replicas. */
  private long[] storedBytes() throws IOException {
    KeySpace keys = identity.map().keys();
    var bytes = new long[keys.groups()];
    for (String id : store.ids()) {
      bytes[keys.groupOf(id)] += StoreCopy.originalBytes(store, List.of(id));
    }
    return bytes;
  }

  private synchronized RecoveryReport coordinate(Set<Endpoint> lost, boolean isDryRun)
      throws IOException {
    Set<Endpoint> responding =
        RemoteReplica.withRetries(
            () -> awaitAgreement(lost), RETRY_NANOS, IOException.class::isInstance);
    lost.stream().filter(contacts::hears).forEach(responding::add);
    Survey all = survey.get();
    Map<Endpoint, long[]> stored = new HashMap<>();
    for (Endpoint node : all.statuses().keySet()) {
      stored.put(node, send(node, new Request(Kind.MEASURE_GROUPS, List.of(), 0), long[].class));
    }
    Recovery recovery = Recovery.of(all, lost, responding, stored, NodeClock.millis());
    List<RecoveryReport.Group> groups = new ArrayList<>();
    for (Recovery.Restart restart : recovery.restarts()) {
      Endpoint node = restart.founder().node();
      String[] topics =
          send(node, new Request(Kind.LIST_TOPICS, List.of(), restart.group()), String[].class);
      groups.add(
          new RecoveryReport.Group(
              restart.group(),
              KeySpace.hasMessages(restart.group()),
              node.toString(),
              restart.source(),
              List.of(topics),
              restart.survivors()));
    }
    if (!isDryRun) {
      identity.update(own -> own.learning(recovery.map()));
      statuses.announce();
      groups.forEach(
          group ->
              LOG.warn(
                  "Recovering Raft group {} on {}; its newest changes may be lost",
                  group.number(),
                  group.address()));
    }
    return new RecoveryReport(groups, responding.size());
  }

  /** Polls all nodes and returns those that respond. Throws if their cluster maps still differ. */
  private Set<Endpoint> awaitAgreement(Set<Endpoint> lost) throws IOException {
    Set<Endpoint> asked = new HashSet<>(nodes.all());
    asked.addAll(lost);
    Survey known = survey.get(); // also finds members that are not registered yet
    known.map().groups().forEach(group -> asked.addAll(known.involved(group.number())));
    Optional<String> removal = identity.current().removalReason();
    if (removal.isPresent()) {
      throw new IllegalStateException(removal.get());
    }
    if (statuses.fetch(asked).values().stream().anyMatch(node -> node.map().isPresent())) {
      statuses.announce();
      throw new IOException("the nodes are still applying an earlier change");
    }
    asked.retainAll(statuses.all().keySet());
    asked.add(settings.self());
    return asked;
  }
}
