package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Deletes the old points of a {@link Destination}. Blocking; it may run while points are stored.
 */
record PointExpiry(Destination destination, DestinationLease lease) {
  /** Bounds the memory of one run. The next run deletes the rest. */
  private static final int DELETIONS_MAX = 200_000;

  /** Whether {@link #expire} has anything to consider. */
  boolean isDue(PointKey newest) {
    return lease
        .head()
        .filter(head -> nowMillis(newest) - head.expiredMillis() >= lease.periodMillis())
        .isPresent();
  }

  /**
   * The earlier of the node's time at the newest point and this clock, so a stall expires nothing.
   */
  private static long nowMillis(PointKey newest) {
    return Math.min(newest.endedMillis(), NodeClock.millis());
  }

  /**
   * Expires the chains that are not needed to restore any moment within the time to keep. Their
   * objects are deleted by the next run, so that a restore in progress can complete. Does nothing
   * once the site has been superseded.
   */
  void expire(PointKey newest) throws IOException {
    if (!isDue(newest) || destination.promoted().isPresent()) {
      return;
    }
    long now = nowMillis(newest);
    Head before = lease.check();
    List<PointKey> points = destination.list(PointKey.PREFIX);
    Map<Long, Long> counts =
        points.stream().collect(Collectors.groupingBy(PointKey::number, Collectors.counting()));
    long first =
        points.stream()
            // All later points descend from one that has its number to itself.
            .filter(point -> point.startsChain() && counts.get(point.number()) == 1)
            .filter(point -> point.number() < before.last())
            .filter(point -> point.endedMillis() <= now - before.keepMillis())
            .mapToLong(PointKey::number)
            .reduce(before.first(), Math::max);
    // A late write can restore an old head, whose first point another follower has since expired.
    if (first == before.first() || points.get(0).number() <= before.first()) {
      deleteObjects(points, before.first());
    }
    lease.update(current -> current.withFirst(first, now));
    destination
        .bucket()
        .deleteAll(points.stream().filter(old -> old.number() < first).map(PointKey::key).toList());
  }

  /**
   * Deletes the objects of earlier points that the first point does not use. No later point does,
   * because a point only uses its own objects and those of its parent.
   */
  private void deleteObjects(List<PointKey> points, long first) throws IOException {
    List<PointKey> oldest = points.stream().filter(point -> point.number() == first).toList();
    if (oldest.isEmpty()) {
      throw destination.missingIndex(first);
    } else if (oldest.size() > 1) {
      return;
    }
    Set<DataKey> used = PointReader.objectsOf(destination, oldest.get(0));
    Bucket bucket = destination.bucket();
    List<String> unused = new ArrayList<>();
    bucket.list(
        DataKey.PREFIX,
        page ->
            page.stream()
                .flatMap(object -> DataKey.parse(object.key()).stream())
                .filter(object -> object.number() < first && !used.contains(object))
                .limit(Math.max(0, DELETIONS_MAX - unused.size()))
                .forEach(object -> unused.add(object.key())));
    bucket.deleteAll(unused);
  }
}
