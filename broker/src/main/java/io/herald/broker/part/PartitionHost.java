package io.herald.broker.part;

import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.topic.TopicState;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;

/**
 * What a {@link PartitionPart} may use of its partition. Callbacks run in the partition's actor.
 */
public interface PartitionHost {
  Log log();

  /** The latest state of the topic that the partition has received. */
  TopicState topic();

  /** No message below this offset is both unfinished and published as deferred. */
  long deferredFrom();

  /** The appends that are waiting or being written. */
  Stream<Append> unstored();

  /** Queues messages without a publisher to reply to; returns why they were rejected, or null. */
  String append(FramedMessages messages);

  /** Starts a timer, which replaces the one with the same key. */
  void after(Object key, Duration delay, Runnable next);

  /**
   * Reads or replaces a block, for {@link BlockStore}. A replacement is fsynced.
   *
   * @param replacement empty to read the block
   * @param retries gets the reason for each failed attempt, and returns whether to make another
   * @param ended gets the block's keys; empty after the last attempt, or after a failed fsync
   */
  void accessBlock(
      String persistenceId,
      Optional<KeyLog> replacement,
      Predicate<String> retries,
      Consumer<Optional<KeyLog>> ended);

  /** The partition's stored state. */
  interface Log {
    /** A segment with this many marks is sealed, because its state is snapshotted as a whole. */
    int SEGMENT_MARKS_MAX = 65_536;

    PartitionId id();

    Logger logger();

    /** Null until it has been recovered, while the log is down. */
    ManifestState manifest();

    /** The state of the open segment. */
    SegmentState segmentState();

    /** Whether files of the open segment are missing, so that the tail is only an estimate. */
    boolean findsOpenSegmentMissing();

    /** The offset of the next message. */
    long tail();

    /** Whether writes are blocked because the log is being recovered, sealed or closed. */
    boolean isDown();

    /** Whether the node is frozen, so that no part may start to change the store. */
    boolean isFrozen();

    int eventBytesMax();

    /** Drops deduplication keys from the open segment's state, and so from its snapshots. */
    void dropOpenKeysBelow(long offset);

    /** Stores events atomically. If {@code onFailed} runs, they may or may not be stored. */
    void persist(List<ManifestEvent> events, Runnable onPersisted, Runnable onFailed);

    /** Deletes logs, and retries until that succeeds. */
    void purge(List<String> persistenceIds, Runnable purged);
  }
}
