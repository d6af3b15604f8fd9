package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.capacity.DiskPressure;
import io.herald.broker.capacity.DiskPressure.Reclaimable;
import io.herald.broker.capacity.DiskPressure.Step;
import io.herald.broker.history.Retention;
import io.herald.broker.history.Retention.Limit;
import io.herald.broker.partition.SegmentPlanner.Archive;
import io.herald.broker.partition.SegmentPlanner.Compact;
import io.herald.broker.partition.SegmentPlanner.Cursors;
import io.herald.broker.partition.SegmentPlanner.Needs;
import io.herald.broker.partition.SegmentPlanner.Plan;
import io.herald.broker.partition.SegmentPlanner.Usage;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentTimes;
import io.herald.testkit.Volume;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs the planner on every log of up to three sealed segments, until it has nothing left to do at
 * any disk pressure. The checks know only where each message is, and none of the planner's rules.
 */
class SegmentPlannerTest {
  private static final int MESSAGES = 8; // per segment
  private static final int BYTES = 100; // per message
  private static final long OWNER = 1;

  private enum Place {
    LOCAL,
    /** Archived by the cluster that this one was restored from, which may delete the object. */
    FOREIGN,
    BOTH,
    EVICTED
  }

  private enum Progress {
    FINISHED,
    ONE_LEFT,
    /** Like {@link #ONE_LEFT}, and the others have been compacted away. */
    COMPACTED,
    /** No message has been delivered, here or later. */
    UNREAD
  }

  private enum Health {
    NO_ARCHIVE,
    HEALTHY,
    DOWN
  }

  @SuppressWarnings("ImmutableEnumChecker") // Retention is a record of numbers
  private enum Setting {
    KEEP(new Retention(1_000_000, 0, new Limit("", 0, false))),
    EXPIRED(new Retention(1, 0, new Limit("", 0, false))),
    REJECT(new Retention(1_000_000, 0, new Limit("", 1_500, false))),
    DROP(new Retention(1_000_000, 0, new Limit("", 1_500, true)));

    private final Retention retention;

    Setting(Retention retention) {
      this.retention = retention;
    }
  }

  private record Shape(Place place, Progress progress) {}

  @ParameterizedTest
  @EnumSource(Health.class)
  @Tag("long")
  void nothingUnfinishedIsLostAndEverythingElseCanBeFreed(Health health) {
    List<List<Shape>> logs = logs(3);
    int stride = Volume.of(Health.values().length, 1); // a build checks each log with one health
    for (int n = List.of(Health.values()).indexOf(health) % stride; n < logs.size(); n += stride) {
      List<Shape> sealed = logs.get(n);
      for (Progress open : List.of(Progress.FINISHED, Progress.ONE_LEFT, Progress.UNREAD)) {
        for (Setting setting : Setting.values()) {
          if (open == Progress.UNREAD || !isUnread(sealed)) {
            check(sealed, open, setting, health);
          }
        }
      }
    }
  }

  private static void check(List<Shape> sealed, Progress open, Setting setting, Health health) {
    try {
      World world = new World(sealed, open, setting, health);
      world.settle(DiskPressure.NONE);
      world.checkSizeLimit();
      world.fillDisk();
      world.checkNothingCanBeFreed();
    } catch (AssertionError | RuntimeException e) {
      throw new AssertionError("%s, open %s, %s, %s".formatted(sealed, open, setting, health), e);
    }
  }

  @Test
  void archivedHistoryIsDeletedOnlyAsTheLastResortAndNeverLeavesAGap() {
    var evicted = new Shape(Place.EVICTED, Progress.FINISHED);
    var local = new Shape(Place.LOCAL, Progress.FINISHED);
    World world = new World(List.of(evicted, local), Progress.UNREAD, Setting.KEEP, Health.DOWN);
    assertThat(world.plan(highest(Step.DELETE)).delete()).isEmpty();
    assertThat(world.plan(highest(Step.LAST_RESORT)).delete())
        .extracting(Segment::number)
        .containsExactly(1L, 2L);
  }

  private static DiskPressure highest(Step step) {
    return new DiskPressure(step, Long.MAX_VALUE, Long.MAX_VALUE);
  }

  private static boolean isUnread(List<Shape> log) {
    return log.stream().anyMatch(each -> each.progress() == Progress.UNREAD);
  }

  /** All logs up to a length in which compacted segments come first, and unread ones last. */
  private static List<List<Shape>> logs(int lengthMax) {
    List<List<Shape>> all = new ArrayList<>(List.of(List.of()));
    for (int n = 0; all.get(n).size() < lengthMax; n++) {
      List<Shape> start = all.get(n);
      boolean isCompacted = start.stream().allMatch(each -> each.progress() == Progress.COMPACTED);
      for (Place place : Place.values()) {
        for (Progress progress : Progress.values()) {
          if ((progress == Progress.UNREAD || !isUnread(start))
              && (progress != Progress.COMPACTED || isCompacted)) {
            List<Shape> longer = new ArrayList<>(start);
            longer.add(new Shape(place, progress));
            all.add(longer);
          }
        }
      }
    }
    return all;
  }

  /** Carries out plans on sets of offsets. */
  private static final class World {
    private final Setting setting;
    private final Health health;
    private final BitSet unfinished = new BitSet();
    private final BitSet onDisk = new BitSet();
    private final BitSet inArchive = new BitSet(); // in objects that this cluster can rely on
    private final Map<Long, Usage> measured = new HashMap<>();
    private ManifestState manifest;
    private int tail;
    private int readTo = Integer.MAX_VALUE;
    private long lastNumber = 100;

    World(List<Shape> sealed, Progress open, Setting setting, Health health) {
      this.setting = setting;
      this.health = health;
      List<Segment> segments = new ArrayList<>();
      sealed.forEach(each -> segments.add(append(segments.size() + 1, each)));
      segments.add(Segment.open(segments.size() + 1, tail));
      append(0, new Shape(Place.LOCAL, open));
      readTo = Math.min(readTo, tail);
      manifest = Plans.manifest(segments);
    }

    private Segment append(long number, Shape shape) {
      int base = tail;
      tail += MESSAGES;
      switch (shape.progress()) {
        case FINISHED -> {}
        case ONE_LEFT, COMPACTED -> unfinished.set(base);
        case UNREAD -> {
          unfinished.set(base, tail);
          readTo = Math.min(readTo, base);
        }
      }
      boolean isCompacted = shape.progress() == Progress.COMPACTED;
      int count = isCompacted ? 1 : MESSAGES;
      Place place = shape.place();
      onDisk.set(base, base + count, place != Place.EVICTED);
      inArchive.set(base, base + count, place == Place.BOTH || place == Place.EVICTED);
      ArchivedCopy copy =
          place == Place.LOCAL ? ArchivedCopy.NONE : copy(place == Place.FOREIGN ? 2 : OWNER);
      return new Segment(
          isCompacted ? -number : number,
          base,
          tail,
          (long) count * BYTES,
          SegmentTimes.NONE.sealed(number, 0),
          OffsetIndex.EMPTY,
          isCompacted ? count : 0,
          isCompacted ? tail : 0,
          place == Place.EVICTED ? copy.evicted() : copy);
    }

    private static ArchivedCopy copy(long owner) {
      return new ArchivedCopy(owner, 1, 1, false, 0);
    }

    private long openBytes() {
      return (tail - manifest.openSegment().baseOffset()) * BYTES;
    }

    private static BitSet within(BitSet offsets, Segment segment) {
      BitSet part = new BitSet();
      part.set((int) segment.baseOffset(), (int) segment.endOffset());
      part.and(offsets);
      return part;
    }

    Plan plan(DiskPressure pressure) {
      return plan(pressure, Optional.empty());
    }

    private Plan plan(DiskPressure pressure, Optional<Needs> needs) {
      return SegmentPlanner.plan(
          Plans.log(manifest, tail, openBytes(), 1_000, Long.MAX_VALUE),
          new Cursors(unfinished.isEmpty() ? tail : unfinished.nextSetBit(0), needs),
          Plans.rules(setting.retention, 10_000),
          pressure,
          health == Health.NO_ARCHIVE
              ? Archive.NONE
              : new Archive(true, OWNER, health == Health.HEALTHY, false, each -> false));
    }

    /** Returns whether anything has changed. */
    boolean settle(DiskPressure pressure) {
      for (int rounds = 0; ; rounds++) {
        require(rounds < 30, "the plans never end");
        ManifestState before = manifest;
        carryOut(pressure);
        checkCopiesAndHistory();
        if (manifest.equals(before)) {
          return rounds > 0;
        }
      }
    }

    /** Raises the pressure as far as the planner says that it could help. */
    void fillDisk() {
      boolean hasChanged = true;
      while (hasChanged) {
        settle(DiskPressure.LOW);
        hasChanged =
            plan(DiskPressure.LOW).reclaimable().stream()
                .sorted(Comparator.comparing(Reclaimable::step))
                .anyMatch(each -> settle(new DiskPressure(each.step(), each.writtenMillis(), 1)));
      }
    }

    private void carryOut(DiskPressure pressure) {
      Plan plan = plan(pressure);
      for (Segment each : plan.evict()) {
        require(health == Health.HEALTHY, "evicts although the archive cannot be verified");
        onDisk.andNot(within(onDisk, each));
        apply(new ManifestEvent.SegmentEvicted(each.number(), each.baseOffset()));
      }
      for (Segment each : health == Health.HEALTHY ? plan.upload() : List.<Segment>of()) {
        inArchive.or(within(onDisk, each));
        apply(new ManifestEvent.SegmentArchived(each.number(), each.baseOffset(), copy(OWNER)));
      }
      for (Segment each : plan.delete()) {
        require(!isHistoryKept(), "deletes history although eviction frees the same space");
        onDisk.andNot(within(onDisk, each));
        inArchive.andNot(within(inArchive, each));
        apply(new ManifestEvent.SegmentDeleted(each.number()));
      }
      if (plan.dropTo() > 0) {
        require(setting == Setting.DROP, "drops messages");
        unfinished.clear(0, (int) plan.dropTo());
        readTo = Math.max(readTo, (int) plan.dropTo());
        apply(new ManifestEvent.MessagesDropped(plan.dropTo()));
      }
      if (plan.seals()) {
        long next = manifest.nextSegment();
        apply(
            new ManifestEvent.SegmentSealed(
                tail, openBytes(), 10, 0, OffsetIndex.EMPTY, Audiences.NONE));
        apply(new ManifestEvent.SegmentOpened(next, tail));
      }
      if (plan.compact().isPresent()) {
        compact(pressure);
      }
    }

    private boolean isHistoryKept() {
      return health == Health.HEALTHY && setting == Setting.KEEP;
    }

    private void compact(DiskPressure pressure) {
      var needs =
          new Needs(
              readTo, each -> within(unfinished, each).cardinality(), each -> false, measured);
      Compact step = plan(pressure, Optional.of(needs)).compact().orElse(null);
      if (step == null || (step.segment().isEvicted() && health != Health.HEALTHY)) {
        return;
      }
      Segment old = step.segment();
      BitSet kept = within(unfinished, old);
      long count = kept.cardinality();
      if (step.kind() == Compact.Kind.MEASURE) {
        Usage earlier = measured.put(old.number(), new Usage(count, count, count * BYTES, BYTES));
        require(earlier == null, "measures a segment twice");
        compact(pressure);
        return;
      }
      require(old.endOffset() <= readTo, "compacts unread messages, which no channel lists");
      require(!isHistoryKept(), "compacts history although eviction frees the same space");
      onDisk.andNot(within(onDisk, old));
      inArchive.andNot(within(inArchive, old));
      onDisk.or(kept);
      lastNumber++;
      apply(
          new ManifestEvent.SegmentsCarriedOver(
              old.baseOffset(),
              old.endOffset(),
              count == 0 ? 0 : -lastNumber,
              count * BYTES,
              1_000,
              OffsetIndex.EMPTY,
              count,
              kept.previousClearBit((int) old.endOffset() - 1) + 1L));
      apply(new ManifestEvent.SegmentDeleted(old.number()));
    }

    private void apply(ManifestEvent event) {
      manifest = manifest.apply(event);
    }

    private void checkCopiesAndHistory() {
      BitSet stored = (BitSet) onDisk.clone();
      stored.or(inArchive);
      require(unfinished.stream().allMatch(stored::get), "an unfinished message has no copy");
      long historyFrom = Plans.log(manifest, tail, 0, 1_000, 0).ages().historyFrom(0, 0);
      require(stored.nextClearBit((int) historyFrom) == tail, "history has a gap");
    }

    /** A partition at its size limit rejects publishes too. */
    void checkSizeLimit() {
      if (setting.retention.isFull(manifest.sealedBytes() + openBytes())) {
        require(setting != Setting.DROP, "stays full");
        manifest.segments().stream().filter(each -> !each.isOpen()).forEach(this::checkNeeded);
      }
    }

    /** The disk is full, and publishes are about to be rejected. */
    void checkNothingCanBeFreed() {
      require(openBytes() == 0, "the open segment could be sealed and compressed");
      require(health != Health.HEALTHY || onDisk.isEmpty(), "messages could be archived");
      manifest.segments().stream().filter(each -> !each.isOpen()).forEach(this::checkNeeded);
    }

    private void checkNeeded(Segment segment) {
      boolean isNeeded = within(onDisk, segment).stream().allMatch(unfinished::get);
      require(isNeeded, "finished messages take space");
    }

    private void require(boolean condition, String otherwise) {
      if (!condition) {
        throw new AssertionError(otherwise + ": " + manifest.segments());
      }
    }
  }
}
