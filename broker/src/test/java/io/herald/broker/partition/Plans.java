package io.herald.broker.partition;

import io.herald.broker.capacity.DiskPressure;
import io.herald.broker.history.Retention;
import io.herald.broker.history.SegmentAges;
import io.herald.broker.partition.SegmentPlanner.Archive;
import io.herald.broker.partition.SegmentPlanner.Cursors;
import io.herald.broker.partition.SegmentPlanner.Log;
import io.herald.broker.partition.SegmentPlanner.Plan;
import io.herald.broker.partition.SegmentPlanner.Rules;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.KeyBlocks;
import io.herald.persistence.partition.KeyLog;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.partition.SealedMarks;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentMarks;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.WaitingBacklog;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Inputs for {@link SegmentPlanner}. */
final class Plans {
  private Plans() {}

  static ManifestState manifest(List<Segment> segments) {
    return new ManifestState(
        0,
        segments,
        Map.of(),
        -1,
        KeyLog.EMPTY,
        0,
        List.of(),
        0,
        Restores.NONE,
        0,
        false,
        Map.of(),
        Audiences.NONE,
        KeyBlocks.NONE,
        WaitingBacklog.NONE,
        SealedMarks.NONE);
  }

  static Log log(ManifestState manifest, long tail, long openBytes, long now, long copyBytesMax) {
    var open =
        new SegmentState(
            tail,
            openBytes,
            0,
            OffsetIndex.EMPTY,
            0,
            0,
            KeyLog.EMPTY,
            now,
            now,
            0,
            Audiences.NONE,
            SegmentMarks.NONE);
    var ages = new SegmentAges(manifest, open, 0, now, age -> true);
    return new Log(manifest, tail, ages, false, each -> false, Segment::bytes, copyBytesMax);
  }

  static Rules rules(Retention retention, long segmentBytes) {
    return new Rules(retention, segmentBytes, true, 1_000_000, 0);
  }

  /** The plan without an archive or disk pressure, for a log whose tail is not finished. */
  static Plan routine(
      Retention retention, ManifestState manifest, long finishedTo, long openBytes, long now) {
    return SegmentPlanner.plan(
        log(manifest, Long.MAX_VALUE, openBytes, now, Long.MAX_VALUE),
        new Cursors(finishedTo, Optional.empty()),
        rules(retention, Long.MAX_VALUE),
        DiskPressure.NONE,
        Archive.NONE);
  }
}
