package io.herald.broker.reminder;

import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.part.BlockStore;
import io.herald.broker.part.PartitionHost;
import io.herald.broker.part.PartitionPart;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.SealedMarks;
import io.herald.persistence.partition.SegmentMarks;
import io.herald.persistence.topic.Schedule;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.Marks.Occurrence;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.PublishMetadata;
import java.time.Duration;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Keeps the {@link Marks} of a partition's batches after their segments are gone: the markers that
 * may still cancel a message, and the latest occurrence of each schedule.
 *
 * <pre>
 * batch ─► state of the open segment ─► manifest, with the seal ─► {@link MarkerBlocks}
 * </pre>
 *
 * <p>All needed markers are also in memory. When their budget is full, new ones are rejected.
 */
public final class StoredMarks implements PartitionPart {
  /** The heap for a marker in the state of the manifest or the open segment. */
  private static final int STORED_BYTES = 40;

  /** A topic's markers may use this many times what is still free, which leaves a third. */
  private static final int TIMES_FREE = 2;

  /**
   * Markers outlive their messages by this long. A backup copies the cursors first, and a power
   * failure can take their latest writes, so those messages may become unfinished again.
   */
  private static final long GRACE_MILLIS = Duration.ofMinutes(1).toMillis();

  private static final LogLimit REJECTIONS = new LogLimit(Duration.ofMinutes(1));

  private final PartitionHost host;
  private final CanceledKeys canceled;
  private final BlockStore store;
  private final MarkerBlocks blocks;
  private final PartitionHost.Log log;
  private final HeapBudget budget;
  private long chargedBytes;
  private long endedTo; // the deferred messages below it had ended at endedMillis
  private long endedMillis = NodeClock.monotonicMillis();
  private boolean isShort; // a marker was rejected since the last housekeeping

  public StoredMarks(PartitionHost host, CanceledKeys canceled) {
    this.host = host;
    this.log = host.log();
    this.canceled = canceled;
    this.store = new BlockStore(host, log.id()::markersPersistenceId);
    this.blocks = new MarkerBlocks(log, store, canceled);
    this.budget = HeapBudget.KEYS.of("the markers of topic " + log.id().topic());
  }

  private SealedMarks sealed() {
    return log.manifest().marks();
  }

  @Override
  public void load(long tail, Runnable loaded, Consumer<String> unreadable) {
    blocks.load(loaded, unreadable);
  }

  @Override
  public void recovered() {
    sealed().markers().values().forEach(canceled::addAll);
    canceled.addAll(log.segmentState().marks().markers());
    count();
    blocks.proceed();
  }

  @Override
  public void written(MessageBatch batch) {
    Marks marks = batch.metadata().marks();
    if (marks.isEmpty()) {
      return;
    } else if (log.id().topic().isEphemeral()) {
      marks.markers().forEach(each -> canceled.add(each.key(), each.before()));
    } else {
      canceled.addAll(
          log.segmentState().marks().markers().newest(marks.markers().size())); // already hashed
    }
    count();
  }

  @Override
  public String rejection(PublishMetadata publish) {
    Marks marks = publish.marks();
    if (marks.markers().isEmpty() || log.manifest() == null) {
      return null;
    } else if (sealed().markerCount() > 2 * PartitionHost.Log.SEGMENT_MARKS_MAX) {
      return "the store is behind with the markers of topic %s, so nothing is stored; retry later"
          .formatted(log.id().topic());
    } else if (hasRoom()
        || marks.markers().stream().allMatch(it -> canceled.before(DedupKey.of(it.key())) > 0)) {
      return null;
    }
    isShort = true;
    String ending = REJECTIONS.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      log.logger()
          .warn(
              "partition {}: rejecting cancellations of new keys until older deferred messages"
                  + " have ended; {}. Raise HERALD_HEAP{}",
              log.id(),
              budget.describe(),
              ending);
    }
    return ("topic %s has too many canceled or replaced keys, so nothing is stored or canceled;"
            + " retry when its channels have finished older deferred messages")
        .formatted(log.id().topic());
  }

  private boolean hasRoom() {
    long free = budget.limitBytes() - budget.bytes();
    return budget.ownBytes() < TIMES_FREE * free || budget.isGuaranteed(0);
  }

  private void count() {
    long stored = (long) sealed().markerCount() + log.segmentState().marks().markers().size();
    charge(canceled.heapBytes() + stored * STORED_BYTES);
  }

  private void charge(long bytes) {
    budget.add(bytes - chargedBytes);
    chargedBytes = bytes;
  }

  @Override
  public void sealing(Deque<ManifestEvent> events) {
    SegmentMarks open = log.segmentState().marks();
    if (open.size() == 0) {
      return;
    }
    Map<String, Occurrence> occurrences = new LinkedHashMap<>(sealed().occurrences());
    occurrences.putAll(open.occurrences());
    occurrences.values().removeIf(each -> isDeleted(each, host.topic()));
    KeyLog markers = open.markers().where(blocks::isNeeded);
    long segment = log.manifest().openSegment().number();
    events.addFirst(new ManifestEvent.MarksKept(segment, new SegmentMarks(markers, occurrences)));
  }

  /** A state from a former leader may be older than the schedule. */
  private static boolean isDeleted(Occurrence occurrence, TopicState topic) {
    Schedule schedule = topic.schedules().get(occurrence.schedule());
    return topic.revision() >= occurrence.revision()
        && (schedule == null || schedule.revision() != occurrence.revision());
  }

  /** Forgets the markers whose messages have ended, and frees their space in the store. */
  @Override
  public void housekeep(long nowMillis) {
    if (log.isDown() || (canceled.isEmpty() && sealed().blocks().all().isEmpty())) {
      return;
    }
    long now = NodeClock.monotonicMillis();
    if (isShort || now - endedMillis >= GRACE_MILLIS) {
      long ended = host.deferredFrom();
      blocks.expire(isShort ? ended : Math.min(ended, endedTo)); // a channel may have been rewound
      endedTo = ended;
      endedMillis = now;
      isShort = false;
    }
    blocks.proceed();
    count();
  }

  /** Passivated markers are not charged, so they must be few. */
  @Override
  public Activity activity() {
    if (store.isBusy()) {
      return Activity.WRITING;
    }
    boolean areMany = canceled.size() >= MarkerBlocks.MARKERS_MIN;
    return log.isDown() || areMany || !sealed().blocks().all().isEmpty()
        ? Activity.RESIDENT
        : Activity.IDLE;
  }

  /** Only a manifest with many markers starts the first block. */
  @Override
  public List<String> persistenceIds() {
    boolean hasNone = sealed().blocks().next() == 0 && sealed().markers().isEmpty();
    return hasNone ? List.of() : store.persistenceIds(sealed().blocks());
  }

  @Override
  public long nextWorkMillis() {
    return Long.MAX_VALUE;
  }

  @Override
  public void stop() {
    store.stop();
  }

  @Override
  public void release() {
    charge(0);
  }
}
