package io.herald.broker.partition;

import io.herald.broker.delivery.CanceledKeys;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.SealedMarks;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentMarks;
import io.herald.persistence.topic.Schedule;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.Marks.Occurrence;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Keeps the {@link Marks} of a partition's batches after their segments are gone: the markers that
 * may still cancel a message, and the latest occurrence of each schedule. Part of the actor {@link
 * TopicPartition}.
 *
 * <pre>
 * batch ─► state of the open segment ─► manifest, with the seal ─► {@link MarkerBlocks}
 * </pre>
 *
 * <p>All needed markers are also in memory. When their budget is full, new ones are rejected.
 */
final class StoredMarks {
  /** A segment with this many marks is sealed, because its state is snapshotted as a whole. */
  static final int SEGMENT_MARKS_MAX = 65_536;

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

  final CanceledKeys canceled = new CanceledKeys();
  final MarkerBlocks blocks;
  private final PartitionLog log;
  private final HeapBudget budget;
  private long chargedBytes;
  private long endedTo; // the deferred messages below it had ended at endedMillis
  private long endedMillis = NodeClock.monotonicMillis();
  private boolean isShort; // a marker was rejected since the last housekeeping

  StoredMarks(PartitionLog log) {
    this.log = log;
    this.blocks = new MarkerBlocks(log, canceled);
    this.budget = HeapBudget.KEYS.of("the markers of topic " + log.id.topic());
  }

  private SealedMarks sealed() {
    return log.manifest().marks();
  }

  /** Adds the markers of the manifest and of the open segment, which has just been recovered. */
  void recovered() {
    sealed().markers().values().forEach(canceled::addAll);
    canceled.addAll(log.openMarks().markers());
    count();
  }

  /** Adds the markers of a batch that has just been stored. */
  void written(Marks marks) {
    if (log.id.topic().isEphemeral()) {
      marks.markers().forEach(each -> canceled.add(each.key(), each.before()));
    } else {
      canceled.addAll(log.openMarks().markers().newest(marks.markers().size())); // already hashed
    }
    count();
  }

  /** The latest stored occurrence with this schedule's name, or null. */
  Occurrence occurrence(String schedule) {
    Occurrence recent = log.openMarks().occurrences().get(schedule);
    return recent == null ? sealed().occurrences().get(schedule) : recent;
  }

  /** Why these marks cannot be stored now, or null. */
  String rejection(Marks marks) {
    if (marks.markers().isEmpty() || log.manifest() == null) {
      return null;
    } else if (sealed().markerCount() > 2 * SEGMENT_MARKS_MAX) {
      return "the store is behind with the markers of topic %s, so nothing is stored; retry later"
          .formatted(log.id.topic());
    } else if (hasRoom()
        || marks.markers().stream().allMatch(it -> canceled.before(DedupKey.of(it.key())) > 0)) {
      return null;
    }
    isShort = true;
    String ending = REJECTIONS.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      log.context
          .getLog()
          .warn(
              "partition {}: rejecting cancellations of new keys until older deferred messages"
                  + " have ended; {}. Raise HERALD_HEAP{}",
              log.id,
              budget.describe(),
              ending);
    }
    return ("topic %s has too many canceled or replaced keys, so nothing is stored or canceled;"
            + " retry when its channels have finished older deferred messages")
        .formatted(log.id.topic());
  }

  private boolean hasRoom() {
    long free = budget.limitBytes() - budget.bytes();
    return budget.ownBytes() < TIMES_FREE * free || budget.isGuaranteed(0);
  }

  private void count() {
    long stored = (long) sealed().markerCount() + log.openMarks().markers().size();
    charge(canceled.heapBytes() + stored * STORED_BYTES);
  }

  private void charge(long bytes) {
    budget.add(bytes - chargedBytes);
    chargedBytes = bytes;
  }

  /** The event, if any, that keeps the marks of the open segment when it is sealed. */
  List<ManifestEvent> sealEvents(TopicState topic) {
    SegmentMarks open = log.openMarks();
    if (open.size() == 0) {
      return List.of();
    }
    Map<String, Occurrence> occurrences = new LinkedHashMap<>(sealed().occurrences());
    occurrences.putAll(open.occurrences());
    occurrences.values().removeIf(each -> isDeleted(each, topic));
    KeyLog markers = open.markers().where(blocks::isNeeded);
    long segment = log.manifest().openSegment().number();
    return List.of(new ManifestEvent.MarksKept(segment, new SegmentMarks(markers, occurrences)));
  }

  /** A state from a former leader may be older than the schedule. */
  private static boolean isDeleted(Occurrence occurrence, TopicState topic) {
    Schedule schedule = topic.schedules().get(occurrence.schedule());
    return topic.revision() >= occurrence.revision()
        && (schedule == null || schedule.revision() != occurrence.revision());
  }

  /**
   * No message below the result is both unfinished and published as deferred.
   *
   * @param finishedTo the offset below which no channel needs any message
   */
  long deferredFrom(long finishedTo) {
    if (log.id.topic().isEphemeral()) {
      return Math.min(log.tail(), Math.max(finishedTo, log.firstOffset()));
    }
    for (Segment each : log.manifest().segments()) {
      long lastDue = each.isOpen() ? log.openLastDueMillis() : each.times().lastDueMillis();
      if (lastDue > 0 && each.endOffset() > finishedTo) {
        return Math.min(log.tail(), Math.max(finishedTo, each.baseOffset()));
      }
    }
    return log.tail();
  }

  /** Forgets the markers whose messages have ended, and frees their space in the store. */
  void housekeep(LongSupplier finishedTo) {
    if (log.isDown() || (canceled.isEmpty() && sealed().blocks().all().isEmpty())) {
      return;
    }
    long now = NodeClock.monotonicMillis();
    if (isShort || now - endedMillis >= GRACE_MILLIS) {
      long ended = deferredFrom(finishedTo.getAsLong());
      blocks.expire(isShort ? ended : Math.min(ended, endedTo)); // a channel may have been rewound
      endedTo = ended;
      endedMillis = now;
      isShort = false;
    }
    blocks.proceed();
    count();
  }

  /** Whether the partition may be passivated, after which its markers are not charged. */
  boolean isQuiet() {
    return !blocks.isBusy()
        && sealed().blocks().all().isEmpty()
        && canceled.size() < MarkerBlocks.MARKERS_MIN;
  }

  void release() {
    charge(0);
  }
}
