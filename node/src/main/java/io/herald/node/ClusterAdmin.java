package io.herald.node;

import akka.Done;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.request.DiscardPolicy;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.Membership;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.membership.RemovalResult;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.GroupResponse;
import io.herald.http.response.HttpError;
import io.herald.http.response.MemberResponse;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import io.herald.persistence.replicated.ReplicationService;
import io.herald.persistence.replicated.membership.RaftMember;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Describes and changes the cluster for operators. It combines the member list, the replicated
 * store's layout and the lookup registry's topics. Thread-safe.
 */
final class ClusterAdmin {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterAdmin.class);

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);

  private final Settings settings;
  private final Membership view;
  private final Optional<ReplicationService> replicas;
  private final Supplier<List<String>> settingWarnings;
  private final Supplier<Optional<ClusterResponse.Format>> format;
  private final IntFunction<List<String>> topicsInShard;

  /** Caches the topic names of each unavailable Raft group, because listing them is slow. */
  private final Map<Integer, List<String>> unavailableTopics = new ConcurrentHashMap<>();

  private final Set<Integer> loggedGroups = ConcurrentHashMap.newKeySet();

  /** Creates the instance; {@code replicas} is empty unless the store is replicated. */
  ClusterAdmin(
      Settings settings,
      Membership view,
      Optional<ReplicationService> replicas,
      Supplier<List<String>> settingWarnings,
      Supplier<Optional<ClusterResponse.Format>> format,
      IntFunction<List<String>> topicsInShard) {
    this.settings = settings;
    this.format = format;
    this.settingWarnings = settingWarnings;
    this.view = view;
    this.replicas = replicas;
    this.topicsInShard = topicsInShard;
  }

  /** With the replicated store, keeps the member list in sync with the store and logs outages. */
  void start(ActorSystem<?> system) {
    if (replicas.isPresent()) {
      view.follow(
          () ->
              layout().nodes().stream()
                  .map(node -> Endpoint.parse(node.address()))
                  .collect(Collectors.toSet()));
      var executor = system.dispatchers().lookup(DispatcherSelector.blocking());
      system
          .scheduler()
          .scheduleWithFixedDelay(CHECK_INTERVAL, CHECK_INTERVAL, this::logOutages, executor);
    }
  }

  Optional<String> restartReason() {
    return replicas.flatMap(ReplicationService::restartReason);
  }

  private ClusterLayout layout() {
    return replicas.map(ReplicationService::layout).orElse(ClusterLayout.NONE);
  }

  /**
   * Logs the topics of each unavailable Raft group, once per outage. The store logs the cause of
   * the outage, but does not know which topics it affects.
   */
  private void logOutages() {
    unavailableTopics.clear();
    for (GroupResponse group : describe().groups()) {
      if (group.problem().isEmpty()) {
        loggedGroups.remove(group.number());
      } else if (group.topicCount() > 0 && loggedGroups.add(group.number())) {
        LOG.warn(
            "These topics are unavailable until Raft group {} has a quorum: {}. See herald cluster status",
            group.number(),
            group.topicSummary());
      }
    }
  }

  ClusterResponse describe() {
    List<MemberResponse> all = view.members().stream().map(ClusterAdmin::response).toList();
    String first =
        all.stream().filter(MemberResponse::reachable).findFirst().orElseThrow().address();
    return new ClusterResponse(
            settings.cluster().clusterName(),
            view.self().endpoint(),
            settings.store().store().isShared() ? first : "",
            all)
        .with(layout(), group -> unavailableTopics.computeIfAbsent(group, topicsInShard::apply))
        .withFormat(format.get())
        .withWarnings(
            Stream.of(view.warnings(), settingWarnings.get(), callerWarnings(view.members()))
                .flatMap(List::stream)
                .toList());
  }

  /**
   * Warns if the nodes' auth files differ or cannot be loaded. A token may then be valid on only
   * some nodes, or remain valid after it has been revoked.
   */
  private static List<String> callerWarnings(List<ClusterView.Member> members) {
    List<String> warnings = new ArrayList<>();
    Map<Long, List<String>> namesByChecksum = new LinkedHashMap<>();
    for (ClusterView.Member member : members) {
      ClusterView.NodeProfile profile = member.profile();
      if (hasKnownCallers(member)) {
        String name = profile.name() + " (" + profile.http() + ")";
        namesByChecksum
            .computeIfAbsent(profile.callersChecksum(), any -> new ArrayList<>())
            .add(name);
        if (profile.hasUnusableCallers()) {
          warnings.add(
              "node %s cannot load its --auth-file, so its previous callers still have access; see its log"
                  .formatted(name));
        }
      }
    }
    if (callersDiffer(members)) {
      warnings.add(
          "the nodes differ in --auth or in the content of --auth-file: %s. Give all nodes the same file"
              .formatted(
                  namesByChecksum.values().stream()
                      .map(names -> String.join(", ", names))
                      .collect(Collectors.joining(" versus "))));
    }
    return warnings;
  }

  /** Whether the reachable nodes admit different callers. */
  static boolean callersDiffer(List<ClusterView.Member> members) {
    return members.stream()
            .filter(ClusterAdmin::hasKnownCallers)
            .map(member -> member.profile().callersChecksum())
            .distinct()
            .count()
        > 1;
  }

  private static boolean hasKnownCallers(ClusterView.Member member) {
    return member.isReachable() && member.profile().callersChecksum() != 0;
  }

  private static MemberResponse response(ClusterView.Member node) {
    boolean isLost = node.isLost();
    ClusterView.NodeProfile profile = isLost ? node.profile().withoutLoad() : node.profile();
    return new MemberResponse(
        profile.name(),
        node.endpoint(),
        status(node),
        isLost ? List.of() : List.of("broker"),
        !isLost && node.isReachable(),
        isLost ? "" : node.version(),
        profile.tcp(),
        profile.http(),
        profile.lookupTcp(),
        profile.lookupHttp(),
        profile.partitions(),
        profile.load(),
        profile.replicas());
  }

  private static String status(ClusterView.Member node) {
    if (node.hasLeft()) {
      return "away";
    } else if (node.isLost()) {
      return "lost";
    }
    return node.isReachable() ? "up" : "unreachable";
  }

  /**
   * Fails if stopping this node would cause an outage that is not confirmed. The node announces its
   * stop before it asks the others, so two overlapping drains cannot each count on the other node.
   */
  CompletionStage<Done> permitStop(boolean isConfirmed) {
    replicas.ifPresent(ReplicationService::announceStop);
    CompletionStage<Optional<String>> unconfirmed =
        isConfirmed ? CompletableFuture.completedStage(Optional.empty()) : outageWithoutSelf();
    return unconfirmed
        .thenApply(
            outage -> {
              if (outage.isPresent()) {
                throw new HttpError(
                    409, "CONFIRMATION_REQUIRED", outage.get() + DiscardPolicy.UNCONFIRMED);
              }
              return Done.getInstance();
            })
        .whenComplete(
            (done, failure) ->
                replicas
                    .filter(any -> failure != null)
                    .ifPresent(ReplicationService::withdrawStop));
  }

  private CompletionStage<Optional<String>> outageWithoutSelf() {
    if (replicas.isPresent()) {
      return replicas
          .get()
          .stayingNodes()
          .thenApply(
              nodes -> describe().outageWithoutSelf(it -> nodes.contains(Endpoint.parse(it))));
    }
    return CompletableFuture.completedStage(
        Optional.of(
                "this node reaches no other node, so stopping it would make all topics unavailable")
            .filter(any -> settings.store().store().isShared() && view.reachable().isEmpty()));
  }

  /** Whether one of this node's Raft groups has no quorum without it, as far as it knows. */
  boolean isNeededForQuorum() {
    return !describe().groupsThatNeedSelf(any -> true).isEmpty();
  }

  CompletionStage<RemovalProgress> remove(String node) {
    if (replicas.isEmpty()) {
      return forget(node);
    }
    return replicas.get().remove(addressOf(node)).thenApply(ClusterAdmin::progress);
  }

  CompletionStage<RemovalProgress> removal(String disk) {
    RaftMember member;
    try {
      member = RaftMember.parse(disk);
    } catch (IllegalArgumentException | IndexOutOfBoundsException malformed) {
      throw HttpError.invalid("disk: must be the value returned by POST /cluster/remove");
    }
    return ifReplicated(store -> store.removal(member).thenApply(ClusterAdmin::progress));
  }

  CompletionStage<Done> cancelRemoval(String node) {
    return ifReplicated(
        store -> store.cancelRemoval(addressOf(node)).thenApply(disk -> Done.getInstance()));
  }

  private <T> CompletionStage<T> ifReplicated(
      Function<ReplicationService, CompletionStage<T>> request) {
    return replicas
        .map(request)
        .orElseGet(
            () ->
                CompletableFuture.failedFuture(
                    new IllegalStateException("only --store=replicated has removals in progress")));
  }

  private static RemovalProgress progress(ClusterLayout.Removal removal) {
    return new RemovalProgress(
        removal.remainingReplicas(),
        removal.running(),
        removal.obstacles().stream().map(ClusterResponse::sentence).toList(),
        Optional.of(removal.disk()));
  }

  private CompletionStage<RemovalProgress> forget(String node) {
    List<MemberResponse> meant = matching(node);
    return view.forget(meant.size() == 1 ? meant.get(0).address() : node)
        .thenApply(
            result -> {
              if (result == RemovalResult.DONE) {
                return new RemovalProgress(0, false, List.of(), Optional.empty());
              }
              throw meant.isEmpty()
                  ? notFound(node)
                  : new HttpError(
                      409,
                      "NODE_IS_REACHABLE",
                      node + " is running; drain or stop it, and it leaves the cluster by itself");
            });
  }

  CompletionStage<RecoveryReport> recover(List<String> lost, boolean isDryRun) {
    if (replicas.isEmpty()) {
      return CompletableFuture.failedFuture(
          new IllegalStateException("only --store=replicated has Raft groups to recover"));
    }
    Set<Endpoint> addresses = lost.stream().map(this::addressOf).collect(Collectors.toSet());
    // List the topics now, because the recovery removes lost topics from the registry.
    Map<Integer, List<String>> known = new HashMap<>();
    describe().unavailableGroups().forEach(group -> known.put(group, topicsInShard.apply(group)));
    return replicas
        .get()
        .recover(addresses, isDryRun)
        .thenApply(
            report ->
                report.withTopics(group -> known.computeIfAbsent(group, topicsInShard::apply)));
  }

  /**
   * Resolves a node's name or address. A {@code host:port} that is not in the member list is
   * accepted too, because the store remembers removed nodes.
   */
  private Endpoint addressOf(String node) {
    List<String> addresses = matching(node).stream().map(MemberResponse::address).toList();
    if (addresses.size() > 1) {
      throw HttpError.invalid(
          "%s: several nodes have this name; use %s"
              .formatted(node, String.join(" or ", addresses)));
    }
    return addresses.stream()
        .findFirst()
        .map(Endpoint::parse)
        .or(() -> parse(node).filter(any -> node.contains(":")))
        .orElseThrow(() -> notFound(node));
  }

  private List<MemberResponse> matching(String node) {
    String address = parse(node).map(Endpoint::toString).orElse(node);
    return describe().members().stream()
        .filter(each -> each.displayName().equals(node) || each.address().equals(address))
        .toList();
  }

  private static Optional<Endpoint> parse(String node) {
    try {
      return Optional.of(Endpoint.parseNode(node));
    } catch (IllegalArgumentException notAnAddress) {
      return Optional.empty();
    }
  }

  private static HttpError notFound(String node) {
    return new HttpError(
        404,
        "NODE_NOT_FOUND",
        "no node has the name or address " + node + "; herald cluster status lists the nodes");
  }
}
