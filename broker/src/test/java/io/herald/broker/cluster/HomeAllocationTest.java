package io.herald.broker.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.Address;
import io.herald.persistence.lease.NodeCalls;
import io.herald.persistence.lease.PeerDisks;
import io.herald.persistence.lease.RaftGroups;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class HomeAllocationTest {
  private static final String SHARD = "0";

  private long now;
  private String unfit = "";
  private final HomeAllocation homes =
      new HomeAllocation(
          new Address("akka", "herald"),
          new AtHomeOnA(),
          HomeAllocation.PARTITIONS_AWAY_MAX,
          () -> now);

  @Test
  void onlyNodesThatCanUseAShardGetIt() {
    assertThat(homes.choose(SHARD, Set.of("a:1", "b:1", "c:1"))).contains("a:1");
    assertThat(homes.choose(SHARD, Set.of("b:1", "c:1"))).contains("b:1");
    assertThat(homes.choose(SHARD, Set.of("c:1"))).isEmpty();
  }

  @Test
  void aShardReturnsToItsPreferredNodeAfterADelay() {
    assertThat(toMove()).isEmpty();
    now += TimeUnit.SECONDS.toNanos(24);
    assertThat(toMove()).isEmpty();
    now += TimeUnit.SECONDS.toNanos(1);
    assertThat(toMove()).containsExactly(SHARD);
    assertThat(toMove(SHARD)).isEmpty();
  }

  @Test
  void aShardLeavesAnUnfitNodeImmediately() {
    unfit = "a:1";
    assertThat(toMove()).isEmpty();
    unfit = "b:1";
    assertThat(toMove()).containsExactly(SHARD);
  }

  private Set<String> toMove(String... inProgress) {
    Map<String, Set<String>> shards = Map.of("a:1", Set.of(), "b:1", Set.of(SHARD));
    return homes.shardsToMove(shards, Set.of(inProgress)).toCompletableFuture().join();
  }

  /** The first node is preferred for every shard, but the second can also host them. */
  private final class AtHomeOnA implements RaftGroups {
    @Override
    public int groupOf(String leaseKey) {
      return 0;
    }

    @Override
    public Optional<String> leaderOf(int part) {
      return Optional.of("a:1");
    }

    @Override
    public List<String> eligibleNodes(int part) {
      return List.of("a:1", "b:1");
    }

    @Override
    public CompletionStage<Boolean> isFit(String node, int part) {
      return CompletableFuture.completedFuture(!node.equals(unfit));
    }

    @Override
    public NodeCalls calls() {
      return null; // placement never calls this
    }

    @Override
    public boolean isDiskSlow() {
      return false;
    }

    @Override
    public PeerDisks peerDisks() {
      return PeerDisks.NONE;
    }

    @Override
    public CompletionStage<Done> leave() {
      return CompletableFuture.completedFuture(Done.getInstance());
    }

    @Override
    public ComparisonResult compareReplicas(boolean isNew) {
      return new ComparisonResult(true, List.of(), List.of());
    }
  }
}
