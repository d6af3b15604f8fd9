package io.herald.broker.partition;

import io.herald.broker.capacity.DiskPressure;
import io.herald.broker.capacity.DiskPressure.Reclaimable;
import io.herald.broker.capacity.DiskPressure.Step;
import io.herald.broker.history.Retention;
import io.herald.broker.history.SegmentAges;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongBinaryOperator;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Decides what happens to the segments of one partition. {@link #plan} is a pure function, and
 * {@link SegmentLifecycle} carries out its result. Every plan follows three rules:
 *
 * <ol>
 *   <li>The last verified copy of an unfinished message is never deleted.
 *   <li>Every action that could free space is triggered at some level of {@link DiskPressure}.
 *   <li>Deletion starts at the oldest segment, so that the replayable history is as long as
 *       possible.
 * </ol>
 *
 * <p>Finished messages leave the log in a bounded time, whatever the traffic
 * (docs/design/retention.md). The open segment is sealed once its first message is as old as the
 * retention age, and a segment whose last message is that old loses its finished messages, however
 * few they are.
 */
final class SegmentPlanner {
  /** The most segments that a partition reports as reclaimable at once when disk space is low. */
  private static final int RECLAIMABLE_MAX = 1024;

  /** The minimum size for sealing a segment early to free disk space. Tiny segments waste heap. */
  private static final long SEALED_EARLY_FROM_BYTES = 1 << 20;

  private static final int SEGMENTS_PER_LIMIT = 4;

  // These limit the work and the segments that a very short retention age causes; see period().
  private static final long PERIOD_MILLIS_PER_SEGMENT = 1_000;
  private static final long COMPACTED_BYTES_PER_MILLI = 1_000;

  // A compaction that is not overdue must free at least 1/n of a segment's bytes; these are the
  // values of n.
  private static final int WORTHWHILE = 2;
  private static final int WORTHWHILE_WHEN_FULL = 8;

  /**
   * The state of a partition's log.
   *
   * @param hasHeldTtl whether the topic has a TTL and no channel, so that its messages expire a
   *     segment at a time
   * @param diskBytes the space that a sealed segment takes, which may be compressed
   * @param copyBytesMax how much a compaction may write before it deletes the original
   */
  record Log(
      ManifestState manifest,
      long tail,
      SegmentAges ages,
      boolean hasHeldTtl,
      Predicate<Segment> isBeingDeleted,
      ToLongFunction<Segment> diskBytes,
      long copyBytesMax) {
    long openBytes() {
      return ages.open().bytes();
    }
  }

  /**
   * The progress of all channels.
   *
   * @param finishedTo all messages below this offset are finished
   * @param needs the unfinished messages; empty until a plan has requested them with {@link
   *     Compact.Kind#QUERY}
   */
  record Cursors(long finishedTo, Optional<Needs> needs) {}

  /**
   * The messages that channels still need. Channels can count these messages, but do not know their
   * sizes.
   *
   * @param readTo all messages at or after this offset are needed
   * @param count returns the number of needed messages in a segment
   * @param isEstimate whether that number may be wrong
   * @param measured the sizes of the needed messages, by segment number, where already measured
   */
  record Needs(
      long readTo,
      ToLongFunction<Segment> count,
      Predicate<Segment> isEstimate,
      Map<Long, Usage> measured) {}

  /**
   * The needed messages of a segment, as found by reading it.
   *
   * @param count their number according to the channels at that time
   * @param foundCount their exact number
   */
  record Usage(long count, long foundCount, long bytes, long largestBytes) {}

  /**
   * The settings of a partition.
   *
   * @param segmentBytes the node's segment size
   * @param localAgeMillis the age at which archived segments are evicted, whether finished or not
   * @param localBytesMax archived segments are evicted while the uncompressed size of the local
   *     segments exceeds this; 0 = no limit
   */
  record Rules(
      Retention retention,
      long segmentBytes,
      boolean isArchiving,
      long localAgeMillis,
      long localBytesMax) {
    /**
     * The size at which the open segment is sealed. A partition with a small size limit has smaller
     * segments, so that old segments can be deleted. The segment size grows with the backlog,
     * because a tiny {@code retention-bytes} would otherwise create a segment for every publish.
     */
    long sealAtBytes(long sealedBytes) {
      long limit = retention.limit().bytes() > 0 ? retention.limit().bytes() : Long.MAX_VALUE;
      long bound = retention.bytesMax() > 0 ? Math.min(limit, retention.bytesMax()) : limit;
      long wanted = Math.max(bound / SEGMENTS_PER_LIMIT, Math.min(sealedBytes, limit) / 8);
      return Math.max(1, Math.min(segmentBytes, wanted));
    }
  }

  /**
   * The health of the archive.
   *
   * @param owner the owner of the objects that this node uploads
   * @param canEvict whether every replica can read the archive now
   * @param isEvicting whether an eviction is in progress
   * @param isSkipped whether a segment is being evicted, or its eviction has just failed
   */
  record Archive(
      boolean isConfigured,
      long owner,
      boolean canEvict,
      boolean isEvicting,
      Predicate<Segment> isSkipped) {
    static final Archive NONE = new Archive(false, 0, false, false, segment -> false);
  }

  /**
   * The actions to take now. All lists are ordered oldest first.
   *
   * @param evict the archived segments whose local copies are to be deleted
   * @param dropTo with {@code when-full=drop-oldest}, channels must skip to this offset; 0 = none
   * @param reclaimable the space that could be freed if the disk fills up further; empty unless the
   *     disk pressure is {@link Step#LOW}
   */
  record Plan(
      boolean seals,
      List<Segment> upload,
      List<Segment> evict,
      Optional<Compact> compact,
      List<Segment> delete,
      long dropTo,
      List<Reclaimable> reclaimable) {
    static final Plan NOTHING =
        new Plan(false, List.of(), List.of(), Optional.empty(), List.of(), 0, List.of());
  }

  /** The next step of a compaction, after which the planner is asked again. */
  record Compact(Kind kind, Segment segment) {
    enum Kind {
      /** Ask the channels for their {@link Needs}. */
      QUERY,
      /** Seal the open segment, because it has old finished messages among unfinished ones. */
      SEAL,
      /** Read the segment to find its {@link Usage}. */
      MEASURE,
      /** Replace the segment with its needed messages. */
      REWRITE
    }
  }

  private record Deletion(Segment segment, Reclaimable at) {}

  private final Log log;
  private final Cursors cursors;
  private final Rules rules;
  private final Archive archive;
  private final Retention retention;
  private final long storedBytes;
  private final boolean isArchiving;

  // The sealed segments that are not being deleted, oldest first.
  private final List<Segment> finished = new ArrayList<>();
  private final List<Segment> unfinished = new ArrayList<>();
  private final List<Segment> unarchived = new ArrayList<>();
  private final List<Segment> evictable = new ArrayList<>();

  private SegmentPlanner(Log log, Cursors cursors, Rules rules, Archive archive) {
    this.log = log;
    this.cursors = cursors;
    this.rules = rules;
    this.archive = archive;
    this.retention = rules.retention();
    this.isArchiving = archive.isConfigured() && rules.isArchiving();
    for (Segment each : log.manifest().segments()) {
      if (!each.isOpen() && !log.isBeingDeleted().test(each)) {
        classify(each);
      }
    }
    this.storedBytes = bytes(finished) + bytes(unfinished) + log.openBytes();
  }

  private void classify(Segment segment) {
    (isFinished(segment) ? finished : unfinished).add(segment);
    if (!isArchiving || !isLocal(segment) || segment.endOffset() <= log.manifest().droppedTo()) {
      return;
    }
    if (!segment.isArchived() && !segment.archived().loss().events().isEmpty()) {
      return; // a segment with lost messages cannot be uploaded
    }
    // After a restore from a backup, a segment's archived object may belong to another
    // cluster. That cluster may delete the object, so upload the segment again.
    if (!segment.isArchived() || segment.archived().owner() != archive.owner()) {
      unarchived.add(segment);
    } else if (archive.canEvict() && !archive.isSkipped().test(segment)) {
      evictable.add(segment);
    }
  }

  /** Plans the next actions. Under disk pressure, it plans only uploads and freeing space. */
  static Plan plan(Log log, Cursors cursors, Rules rules, DiskPressure pressure, Archive archive) {
    SegmentPlanner planner = new SegmentPlanner(log, cursors, rules, archive);
    return pressure.step() == Step.NONE ? planner.routine() : planner.under(pressure);
  }

  /**
   * The times at which a segment's age may change the plan, in epoch milliseconds.
   *
   * @param expiry maps a start time and a maximum age to the time of expiry
   */
  static LongStream deadlines(Log log, Rules rules, LongBinaryOperator expiry) {
    SegmentAges ages = log.ages();
    long ageMillis = rules.retention().ageMillis();
    long periodMillis = period(log, rules);
    LongStream.Builder times = LongStream.builder();
    for (Segment each : log.manifest().segments()) {
      if (!each.isOpen()) {
        times.add(expiry.applyAsLong(ages.retainedFromMillis(each, ageMillis), ageMillis));
      }
      if (each.isCompacted()) {
        times.add(expiry.applyAsLong(ages.compactedMillis(each), periodMillis));
      }
      if (each.isArchived() && isLocal(each)) {
        times.add(expiry.applyAsLong(ages.writtenMillis(each), rules.localAgeMillis()));
      }
    }
    if (log.openBytes() > 0) {
      times.add(expiry.applyAsLong(ages.open().firstMillis(), ageMillis));
      times.add(expiry.applyAsLong(ages.open().firstMillis(), periodMillis));
    }
    return times.build();
  }

  /**
   * How often segments that stay in the log are sealed or compacted to meet the retention age, in
   * milliseconds. This is the retention age, but at least a second for each segment and for each
   * megabyte of compacted segments. An age of 0 would otherwise create a segment and rewrite all
   * deferred messages at every check.
   */
  private static long period(Log log, Rules rules) {
    List<Segment> all = log.manifest().segments();
    long compactedBytes = bytes(all.stream().filter(Segment::isCompacted).toList());
    long millis =
        all.size() * PERIOD_MILLIS_PER_SEGMENT + compactedBytes / COMPACTED_BYTES_PER_MILLI;
    return Math.max(rules.retention().ageMillis(), millis);
  }

  private Plan routine() {
    List<Segment> due = due();
    List<Segment> expired = due.stream().takeWhile(this::isFinished).toList();
    List<Segment> pinned = due.subList(expired.size(), due.size());
    Stream<Segment> replaced = log.manifest().replaced().stream().filter(each -> !each.isOpen());
    long periodMillis = period(log, rules);
    boolean seals = sealsRoutinely(periodMillis);
    Optional<Compact> forSpace =
        retention.isFull(bytes(unfinished) + log.openBytes())
            ? compactWhenFull()
            : inOrder(pinned, WORTHWHILE);
    return new Plan(
        seals,
        unarchived,
        archive.isEvicting() ? List.of() : beyondLocalRetention(),
        forSpace
            .or(() -> overdue(pinned, periodMillis))
            .or(() -> seals ? Optional.empty() : sealIfAnyFinished(periodMillis)),
        Stream.concat(expired.stream(), replaced).toList(),
        dropTo(),
        List.of());
  }

  private boolean sealsRoutinely(long periodMillis) {
    if (log.ages().endsInFuture()) {
      return true;
    } else if (log.openBytes() == 0) {
      return false;
    }
    long finishedTo = cursors.finishedTo();
    return log.openBytes() >= rules.sealAtBytes(log.manifest().sealedBytes())
        || (finishedTo >= log.tail() && retention.isFull(storedBytes))
        || (finishedTo > open().baseOffset() && isOpenFor(retention.ageMillis()))
        || (log.hasHeldTtl() && isOpenFor(periodMillis));
  }

  private Segment open() {
    return log.manifest().openSegment().closedAt(log.tail(), log.ages().open());
  }

  private boolean isOpenFor(long millis) {
    return log.openBytes() > 0 && log.ages().hasPassed(log.ages().open().firstMillis(), millis);
  }

  /** Leaves the segment open if all of its messages are needed, so that a backlog adds no files. */
  private Optional<Compact> sealIfAnyFinished(long periodMillis) {
    if (!isOpenFor(periodMillis)) {
      return Optional.empty();
    }
    Needs needs = cursors.needs().orElse(null);
    return needs == null || mayHaveFinished(open(), needs)
        ? Optional.of(new Compact(needs == null ? Compact.Kind.QUERY : Compact.Kind.SEAL, open()))
        : Optional.empty();
  }

  /**
   * Picks a segment that still has finished messages although it has outlived the retention age.
   */
  private Optional<Compact> overdue(List<Segment> segments, long periodMillis) {
    SegmentAges ages = log.ages();
    return segments.stream()
        .filter(each -> ages.isOlder(each, retention.ageMillis()))
        .filter(
            each -> !each.isCompacted() || ages.hasPassed(ages.compactedMillis(each), periodMillis))
        .flatMap(each -> removeFinished(each).stream())
        .findFirst();
  }

  private Optional<Compact> removeFinished(Segment segment) {
    if (cursors.needs().isEmpty()) {
      return Optional.of(new Compact(Compact.Kind.QUERY, segment));
    }
    Needs needs = cursors.needs().get();
    if (!mayCompact(segment, needs.readTo()) || !mayHaveFinished(segment, needs)) {
      return Optional.empty();
    } else if (!needs.isEstimate().test(segment) && segment.bytes() <= log.copyBytesMax()) {
      return Optional.of(new Compact(Compact.Kind.REWRITE, segment));
    }
    Usage usage = needs.measured().get(segment.number());
    if (usage == null || usage.count() != needs.count().applyAsLong(segment)) {
      return Optional.of(new Compact(Compact.Kind.MEASURE, segment));
    }
    return usage.foundCount() < segment.readableCount() && usage.bytes() <= log.copyBytesMax()
        ? Optional.of(new Compact(Compact.Kind.REWRITE, segment))
        : Optional.empty();
  }

  private static boolean mayHaveFinished(Segment segment, Needs needs) {
    return needs.readTo() > segment.baseOffset()
        && (needs.count().applyAsLong(segment) < segment.readableCount()
            || needs.isEstimate().test(segment));
  }

  /**
   * Whether the channels can list the needed messages of a segment. They need every unread offset,
   * so its unread part must have no gaps.
   */
  static boolean mayCompact(Segment segment, long readTo) {
    return readTo >= segment.endOffset()
        || (readTo > segment.baseOffset()
            && readTo >= segment.completeFrom()
            && segment.readableCount() == segment.messageCount());
  }

  /**
   * The oldest segments that exceed the retention age or size, even if channels still need them. A
   * compacted segment with unfinished messages is unlikely to be deleted, so it keeps counting
   * toward the size limit.
   */
  private List<Segment> due() {
    List<Segment> due = new ArrayList<>();
    long bytes = storedBytes;
    for (Segment each : sealed()) {
      boolean remains = each.isCompacted() && !isFinished(each);
      boolean isDue =
          log.ages().isOlder(each, retention.ageMillis())
              || (retention.bytesMax() > 0 && bytes >= retention.bytesMax())
              || retention.isFull(bytes)
              || each.endOffset() <= log.manifest().droppedTo()
              || (each.isCompacted() && !log.ages().awaitsUndo(each, retention.ageMillis()));
      if (!isDue) {
        break;
      }
      due.add(each);
      bytes -= remains ? 0 : each.bytes();
    }
    return due;
  }

  private long dropTo() {
    long upTo = retention.limit().dropTo(sealed(), storedBytes);
    return upTo > Math.max(cursors.finishedTo(), log.manifest().droppedTo()) ? upTo : 0;
  }

  private List<Segment> beyondLocalRetention() {
    SegmentAges ages = log.ages();
    List<Segment> due = new ArrayList<>();
    long bytes = bytes(unarchived) + bytes(evictable) + log.openBytes();
    for (Segment each : evictable) {
      boolean isTooLarge = rules.localBytesMax() > 0 && bytes > rules.localBytesMax();
      boolean isOld =
          rules.localAgeMillis() == 0
              || ages.hasPassed(ages.writtenMillis(each), rules.localAgeMillis());
      if (!isTooLarge && !isOld) {
        break;
      }
      due.add(each);
      bytes -= each.bytes();
    }
    return due;
  }

  private Plan under(DiskPressure pressure) {
    Step step = pressure.step();
    Predicate<Reclaimable> isReached =
        each -> each.step() == step && each.writtenMillis() <= pressure.untilMillis();
    List<Deletion> deletions = deletions();
    long deleteTo =
        deletions.stream()
            .filter(each -> isReached.test(each.at()))
            .mapToLong(each -> each.segment().endOffset())
            .max()
            .orElse(-1);
    List<Segment> candidates =
        pressure.missingBytes() > 0 ? compactable(step, deletions) : List.of();
    return new Plan(
        seals(step),
        unarchived,
        evictable.stream().filter(each -> isReached.test(at(Step.EVICT, each))).toList(),
        step == Step.COMPACT
            ? inOrder(candidates, WORTHWHILE)
            : anyOf(candidates, WORTHWHILE_WHEN_FULL),
        finished.stream().takeWhile(each -> each.endOffset() <= deleteTo).toList(),
        0,
        step == Step.LOW ? reclaimable(deletions) : List.of());
  }

  private boolean seals(Step step) {
    Segment open = log.manifest().openSegment();
    if (open == null || log.openBytes() == 0) {
      return false;
    }
    boolean isLarge =
        log.openBytes() >= Math.min(SEALED_EARLY_FROM_BYTES, rules.segmentBytes() / 16);
    long finishedTo = cursors.finishedTo();
    return step == Step.LOW
        ? finishedTo >= log.tail() || (finishedTo > open.baseOffset() && isLarge)
        : step == Step.SEAL && isLarge;
  }

  /**
   * Decides at which level of disk pressure each finished local segment is deleted. Deleting a
   * segment also deletes all older segments, even from the archive. The oldest archived segment and
   * all newer segments are therefore deleted only as a last resort.
   */
  private List<Deletion> deletions() {
    List<Deletion> deletions = new ArrayList<>();
    Step step = Step.DELETE;
    long millis = Long.MIN_VALUE; // never decreases, even if the clock was set back
    for (Segment each : finished) {
      step = isInArchive(each) ? Step.LAST_RESORT : step;
      millis = Math.max(millis, log.ages().writtenMillis(each));
      if (deletions.size() == RECLAIMABLE_MAX || (step == Step.LAST_RESORT && mayEvict())) {
        break;
      } else if (isLocal(each)) {
        long bytes = log.diskBytes().applyAsLong(each);
        deletions.add(new Deletion(each, new Reclaimable(step, millis, bytes)));
      }
    }
    return deletions;
  }

  private boolean mayEvict() {
    return archive.isEvicting() || !evictable.isEmpty();
  }

  /**
   * The segments to compact to free disk space. Archived ones are compacted only as a last resort.
   */
  private List<Segment> compactable(Step step, List<Deletion> deletions) {
    if (step == Step.COMPACT && bytes(finished) == 0) {
      return unfinished.stream().takeWhile(each -> !isInArchive(each)).toList();
    }
    return step == Step.LAST_RESORT && deletions.isEmpty() && !mayEvict()
        ? unfinishedOnDisk()
        : List.of();
  }

  private List<Reclaimable> reclaimable(List<Deletion> deletions) {
    List<Reclaimable> all = new ArrayList<>();
    evictable.stream().limit(RECLAIMABLE_MAX).forEach(each -> all.add(at(Step.EVICT, each)));
    deletions.forEach(each -> all.add(each.at()));
    for (Step step : List.of(Step.COMPACT, Step.LAST_RESORT)) {
      List<Segment> candidates = compactable(step, deletions);
      if (!candidates.isEmpty()) {
        all.add(new Reclaimable(step, log.ages().writtenMillis(candidates.get(0)), Long.MAX_VALUE));
      }
    }
    if (seals(Step.SEAL)) {
      all.add(new Reclaimable(Step.SEAL, 0, 0)); // frees nothing by itself
    }
    return all;
  }

  private Reclaimable at(Step step, Segment segment) {
    long bytes = log.diskBytes().applyAsLong(segment);
    return new Reclaimable(step, log.ages().writtenMillis(segment), bytes);
  }

  /**
   * Picks a compaction for a full partition. During an archive outage, local segments are tried
   * first, so that they do not wait for older segments that exist only in the archive.
   */
  private Optional<Compact> compactWhenFull() {
    boolean isCutOff = !archive.canEvict() && unfinished.stream().anyMatch(Segment::isEvicted);
    return anyOf(isCutOff ? unfinishedOnDisk() : List.of(), WORTHWHILE_WHEN_FULL)
        .or(() -> inOrder(unfinished, WORTHWHILE_WHEN_FULL));
  }

  /**
   * Picks the next compaction. Segments that are already compacted are considered one by one.
   * Uncompacted segments are rewritten oldest first, so that the replayable history stays as long
   * as possible. An old segment may thus be rewritten only because a newer one would free enough
   * space.
   */
  private Optional<Compact> inOrder(List<Segment> segments, int freedOneIn) {
    List<Segment> complete = segments.stream().filter(each -> !each.isCompacted()).toList();
    return anyOf(segments.stream().filter(Segment::isCompacted).toList(), freedOneIn)
        .or(() -> firstOf(complete, freedOneIn));
  }

  private Optional<Compact> anyOf(List<Segment> segments, int freedOneIn) {
    return segments.stream()
        .flatMap(each -> firstOf(List.of(each), freedOneIn).stream())
        .findFirst();
  }

  /**
   * Finds the shortest prefix of {@code segments} that compaction would shrink by at least {@code
   * 1/freedOneIn} of its size. Returns the next step in compacting that prefix.
   */
  private Optional<Compact> firstOf(List<Segment> segments, int freedOneIn) {
    if (cursors.needs().isEmpty()) {
      return segments.stream().findFirst().map(each -> new Compact(Compact.Kind.QUERY, each));
    }
    Needs needs = cursors.needs().get();
    Segment uncertain = null;
    long bytes = 0;
    long least = 0;
    for (Segment each : segments) {
      Bounds bounds = bounds(each, needs);
      if (each.endOffset() > needs.readTo() || bounds.least() > log.copyBytesMax()) {
        break;
      }
      uncertain = uncertain == null && !bounds.isExact() ? each : uncertain;
      bytes += each.bytes();
      least += bounds.least();
      if ((bytes - least) * freedOneIn >= bytes) {
        return Optional.of(
            uncertain == null
                ? new Compact(Compact.Kind.REWRITE, segments.get(0))
                : new Compact(Compact.Kind.MEASURE, uncertain));
      }
    }
    return Optional.empty();
  }

  private record Bounds(long least, boolean isExact) {}

  /** A lower bound on the size of a segment's needed messages. Does not read the segment. */
  private static Bounds bounds(Segment segment, Needs needs) {
    long count = needs.count().applyAsLong(segment);
    if (count == 0 || count >= segment.messageCount()) {
      return new Bounds(count == 0 ? 0 : segment.bytes(), true);
    }
    Usage usage = needs.measured().get(segment.number());
    if (usage == null || count > usage.count()) { // a higher count means that a channel has rewound
      return new Bounds(0, false);
    }
    long since = usage.count() - count;
    return new Bounds(Math.max(0, usage.bytes() - since * usage.largestBytes()), since == 0);
  }

  private List<Segment> sealed() {
    return Stream.concat(finished.stream(), unfinished.stream()).toList();
  }

  private List<Segment> unfinishedOnDisk() {
    return unfinished.stream().filter(SegmentPlanner::isLocal).toList();
  }

  private boolean isFinished(Segment segment) {
    return segment.endOffset() <= cursors.finishedTo();
  }

  private boolean isInArchive(Segment segment) {
    return segment.isEvicted() || (isArchiving && segment.isArchived());
  }

  private static boolean isLocal(Segment segment) {
    return !segment.isEvicted() && segment.bytes() > 0 && !segment.archived().loss().isTotal();
  }

  static long bytes(List<Segment> segments) {
    return segments.stream().mapToLong(Segment::bytes).sum();
  }
}
