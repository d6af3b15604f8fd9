package io.herald.cluster.leadership;

import akka.Done;
import io.herald.config.Endpoint;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Elects one leader for each shard. A shard is a set of topics and partitions, and they run on its
 * leader. All methods are thread-safe and do not block.
 *
 * <p>A shard can split: its leader resigns, and some of its topics and partitions move to a new
 * shard with the next number. Nodes learn of this at different times. The leader epoch of a topic
 * or partition always increases, even across a split.
 */
public interface Leadership {
  /** The number of shards, which never decreases; 0 until a new node has learned it. */
  int shards();

  /** The zero-based shard of a topic or partition. Call this only once {@link #shards} is not 0. */
  int shardOf(TopicOrPartition key);

  /**
   * The leader that this node knows of, for routing only: it may have been replaced already.
   *
   * @return empty during an election, and while this node is cut off from the shard's leader
   */
  Optional<Leader> leader(int shard);

  /**
   * Why a shard will have no leader until nodes return or an operator acts, as a message for
   * clients and operators. Requests for it should fail at once. Empty during an ordinary election.
   */
  default Optional<String> unavailableReason(int shard) {
    return Optional.empty();
  }

  /** False for a shard that {@link #shardOf} never returns. */
  default boolean mayHaveTopics(int shard) {
    return true;
  }

  /** Sets the single listener, which from now on is told of the shards that this node leads. */
  void listen(Listener listener);

  /** Whether shards may be moved to this node to balance the load. */
  default boolean acceptsShards() {
    return false;
  }

  /** The cluster addresses of all nodes that could lead a shard which this node leads now. */
  default List<Endpoint> candidates(int shard) {
    return List.of();
  }

  /** Whether the store itself balances empty shards, so that the load balancer can ignore them. */
  default boolean spreadsEmptyShards() {
    return false;
  }

  /**
   * Moves a shard that this node leads to another node. The listener is told to resign first.
   *
   * @param to the node's cluster address
   * @return completes when this node no longer leads the shard; fails if it did not lead the shard
   *     or remains its leader
   */
  CompletionStage<Done> transfer(int shard, Endpoint to);

  /**
   * Transfers all shards to other nodes before a shutdown, and accepts no new ones. {@link #leader}
   * keeps working, so this node can still serve its clients.
   *
   * @return completes when all transfers have succeeded or failed
   */
  CompletionStage<Done> leave();

  /** A shard's leader: its cluster address, and an epoch above those of all earlier leaders. */
  record Leader(Endpoint node, long epoch) {}

  /**
   * Receives leadership changes on any thread, and must not block. For each shard, {@link #elected}
   * and {@link #resigned} alternate, and {@code elected} is not called again until the stage
   * returned by {@code resigned} has completed. After a failed transfer, the same epoch may be
   * reported again.
   */
  interface Listener {
    /** This node leads the shard, and can read everything that earlier leaders have stored. */
    void elected(int shard, LeaderEpoch leaderEpoch);

    /**
     * This node must stop the shard's topics and partitions. In a planned transfer, they can still
     * flush their cursors, because the {@code LeaderEpoch} stays valid until they have stopped or a
     * deadline passes. In any other case, it is already invalid.
     *
     * @return completes when the topics and partitions have stopped; never fails
     */
    CompletionStage<Done> resigned(int shard);

    /**
     * Announces that the shard will be transferred soon. The listener stops its unused topics now,
     * so that the transfer interrupts the others more briefly.
     *
     * @return completes within seconds; never fails
     */
    default CompletionStage<Done> prepareTransfer(int shard) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }

    /** The number of shards has grown, so {@link Leadership#shardOf} has changed for some keys. */
    default void shardsChanged() {}

    /** The shard's leader, or its {@link Leadership#unavailableReason}, has changed. */
    void leaderChanged(int shard);
  }
}
