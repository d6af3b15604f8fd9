package io.herald.apps;

import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.membership.RemovalResult;
import io.herald.cluster.node.NodeActors;
import io.herald.config.Endpoint;
import io.herald.http.NodeStatus;
import io.herald.http.NodeStatus.HealthResult;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Serves the HTTP API's queries about this node and its cluster.
 *
 * @param readiness the readiness checks by name; while any of them fails, clients should use other
 *     nodes
 * @param end stops this node, as SIGTERM does
 * @param endWhenEmpty stops this node once consumers have finished all messages
 */
public record LocalNodeStatus(
    NodeActors actors,
    Map<String, Supplier<Optional<String>>> readiness,
    ClusterView view,
    Runnable end,
    Runnable endWhenEmpty,
    StoreAdmin copies)
    implements NodeStatus {
  /** Manages the store's backups and replicas. The default implementation supports neither. */
  public interface StoreAdmin {
    /** See {@link NodeStatus#backup}. */
    default InputStream backup(Set<String> topics) {
      throw new IllegalStateException("this node stores nothing");
    }

    /** The cluster addresses of all nodes that hold replicas, running or not. */
    default List<Endpoint> replicaNodes() {
      return List.of();
    }

    /** Removes a permanently lost node from the Raft groups; false if it is not a member. */
    default CompletionStage<Boolean> removeMember(Endpoint node) {
      return CompletableFuture.completedFuture(false);
    }

    /**
     * Moves all of a node's replicas to other nodes. Completes with the number of replicas it still
     * holds; fails with an IllegalStateException for the operator if the move is impossible.
     */
    default CompletionStage<Integer> remove(Endpoint node) {
      return CompletableFuture.failedFuture(
          new IllegalStateException("only nodes with --store=replicated have replicas"));
    }
  }

  @Override
  public CompletionStage<HealthResult> ready() {
    return health(readiness);
  }

  @Override
  public CompletionStage<HealthResult> alive() {
    return health(Map.of());
  }

  private CompletionStage<HealthResult> health(Map<String, Supplier<Optional<String>>> checks) {
    Map<String, String> problems = new TreeMap<>();
    checks.forEach((name, check) -> check.get().ifPresent(found -> problems.put(name, found)));
    return actors
        .checkHealth()
        .thenApply(
            trouble -> {
              trouble.ifPresent(found -> problems.put("actors", found));
              return new HealthResult(problems.isEmpty(), problems);
            });
  }

  @Override
  public ClusterResponse cluster() {
    return members().withAway(copies.replicaNodes().stream().map(Endpoint::toString).toList());
  }

  private ClusterResponse members() {
    List<MemberResponse> all = view.members().stream().map(LocalNodeStatus::response).toList();
    String first =
        all.stream().filter(MemberResponse::reachable).findFirst().orElseThrow().address();
    return new ClusterResponse(
        view.name(), view.self().endpoint(), view.isStoreShared() ? first : "", all);
  }

  private static MemberResponse response(ClusterView.Member node) {
    boolean isLost = node.isLost();
    ClusterView.NodeProfile profile = isLost ? node.profile().withoutLoad() : node.profile();
    return new MemberResponse(
        profile.name(),
        node.endpoint(),
        isLost ? "lost" : "up",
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

  @Override
  public CompletionStage<RemovalResult> forget(String node) {
    return view.forget(node);
  }

  @Override
  public CompletionStage<RemovalResult> removeMember(String node) {
    Optional<MemberResponse> member = member(node);
    if (member.isPresent() && member.get().reachable()) {
      return CompletableFuture.completedFuture(RemovalResult.REACHABLE);
    }
    return copies
        .removeMember(Endpoint.parseNode(member.map(MemberResponse::address).orElse(node)))
        .thenCompose(
            hadPlace ->
                hadPlace
                    ? view.forget(node).thenApply(any -> RemovalResult.DONE)
                    : CompletableFuture.completedFuture(RemovalResult.UNKNOWN));
  }

  private Optional<MemberResponse> member(String node) {
    return members().members().stream()
        .filter(each -> each.name().equals(node) || each.address().equals(node))
        .findFirst();
  }

  @Override
  public CompletionStage<Integer> remove(String node) {
    Optional<MemberResponse> member = member(node);
    return copies
        .remove(Endpoint.parseNode(member.map(MemberResponse::address).orElse(node)))
        .thenCompose(
            left ->
                left == 0 && member.isPresent() && !member.get().reachable()
                    ? view.forget(node).thenApply(any -> left)
                    : CompletableFuture.completedFuture(left));
  }

  @Override
  public InputStream backup(Set<String> topics) {
    return copies.backup(topics);
  }

  @Override
  public void drain() {
    end.run();
  }

  @Override
  public void drainUntilEmpty() {
    endWhenEmpty.run();
  }
}
