package io.herald.cluster.leadership;

import akka.Done;
import io.herald.config.Endpoint;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The embedded store's leadership: one shard, led by the node that locked the data directory. */
public enum SoleLeader implements Leadership, LeaderEpoch {
  INSTANCE;

  @Override
  public int shards() {
    return 1;
  }

  @Override
  public int shardOf(TopicOrPartition key) {
    return 0;
  }

  /** Always empty, because there is nothing to route to another node. */
  @Override
  public Optional<Leader> leader(int shard) {
    return Optional.empty();
  }

  @Override
  public void listen(Listener listener) {
    listener.elected(0, this);
  }

  @Override
  public CompletionStage<Done> transfer(int shard, Endpoint to) {
    return CompletableFuture.failedFuture(
        new IllegalStateException("no other node can read this node's data directory"));
  }

  @Override
  public CompletionStage<Done> leave() {
    return CompletableFuture.completedFuture(Done.getInstance());
  }

  @Override
  public long epoch() {
    return 0;
  }

  @Override
  public boolean isValid() {
    return true;
  }
}
