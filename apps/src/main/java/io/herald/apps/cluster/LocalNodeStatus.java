package io.herald.apps.cluster;

import io.herald.config.Endpoint;
import io.herald.http.NodeStatus;
import io.herald.http.NodeStatus.HealthAnswer;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.MemberAnswer;
import io.herald.lookup.actor.NodeActors;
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
 * Answers the HTTP API's questions about this node and its cluster.
 *
 * @param readiness checks by name; while one finds a problem, clients should go to other nodes
 * @param end stops this node, as SIGTERM does
 * @param endWhenEmpty the same, when consumers have finished all messages
 */
public record LocalNodeStatus(
    NodeActors actors,
    Map<String, Supplier<Optional<String>>> readiness,
    ClusterView view,
    Runnable end,
    Runnable endWhenEmpty,
    Copies copies)
    implements NodeStatus {
  /** Backups and replicas of the store; by default, there are neither. */
  public interface Copies {
    /** See {@link NodeStatus#backup}. */
    default InputStream backup(Set<String> topics) {
      throw new IllegalStateException("this node stores nothing");
    }

    /** The cluster addresses of all nodes that keep copies, whether they run or not. */
    default List<Endpoint> replicaNodes() {
      return List.of();
    }

    /** Removes a node that is gone for good from the Raft groups; false if it is no member. */
    default CompletionStage<Boolean> free(Endpoint node) {
      return CompletableFuture.completedFuture(false);
    }

    /**
     * Moves all copies of a node to other nodes. Completes with the number of those that it still
     * has; fails with an IllegalStateException for the operator if that is impossible.
     */
    default CompletionStage<Integer> remove(Endpoint node) {
      return CompletableFuture.failedFuture(
          new IllegalStateException("only nodes with --store=replicated keep copies for others"));
    }
  }

  @Override
  public CompletionStage<HealthAnswer> ready() {
    return health(readiness);
  }

  @Override
  public CompletionStage<HealthAnswer> alive() {
    return health(Map.of());
  }

  private CompletionStage<HealthAnswer> health(Map<String, Supplier<Optional<String>>> checks) {
    Map<String, String> problems = new TreeMap<>();
    checks.forEach((name, check) -> check.get().ifPresent(found -> problems.put(name, found)));
    return actors
        .trouble()
        .thenApply(
            trouble -> {
              trouble.ifPresent(found -> problems.put("actors", found));
              return new HealthAnswer(problems.isEmpty(), problems);
            });
  }

  @Override
  public ClusterAnswer cluster() {
    return view.answer().withAway(copies.replicaNodes().stream().map(Endpoint::toString).toList());
  }

  @Override
  public CompletionStage<Forgotten> forget(String node) {
    return view.forget(node);
  }

  @Override
  public CompletionStage<Forgotten> free(String node) {
    Optional<MemberAnswer> member = member(node);
    if (member.isPresent() && member.get().reachable()) {
      return CompletableFuture.completedFuture(Forgotten.REACHABLE);
    }
    return copies
        .free(Endpoint.parseNode(member.map(MemberAnswer::address).orElse(node)))
        .thenCompose(
            hadPlace ->
                hadPlace
                    ? view.forget(node).thenApply(any -> Forgotten.DONE)
                    : CompletableFuture.completedFuture(Forgotten.UNKNOWN));
  }

  private Optional<MemberAnswer> member(String node) {
    return view.answer().members().stream()
        .filter(each -> each.name().equals(node) || each.address().equals(node))
        .findFirst();
  }

  @Override
  public CompletionStage<Integer> remove(String node) {
    Optional<MemberAnswer> member = member(node);
    return copies
        .remove(Endpoint.parseNode(member.map(MemberAnswer::address).orElse(node)))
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
