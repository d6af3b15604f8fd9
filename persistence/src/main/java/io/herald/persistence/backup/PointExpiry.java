package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.archive.Workers;
import java.io.IOException;
import java.nio.ByteBuffer;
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
    if (isDue(newest) && destination.promotion().isEmpty()) {
      run(newest);
    }
  }

  /**
   * Frees all space that the time to keep allows, for a destination that may be full. Unlike {@link
   * #expire}, it waits neither for a restore in progress nor for the end of a chain.
   */
  void reclaim(PointKey newest) throws IOException {
    if (destination.promotion().isEmpty()) {
      run(newest);
      run(newest); // first, because a complete index may need more space than the reserve had
      if (startChainAtOldestNeeded(newest)) {
        run(newest);
        run(newest);
      }
    }
  }

  /**
   * Replaces the index of the oldest point that must be kept with a complete one, if it has none.
   */
  private boolean startChainAtOldestNeeded(PointKey newest) throws IOException {
    Head head = lease.check();
    List<PointKey> points = destination.list(PointKey.PREFIX);
    Map<Long, Long> counts = countsByNumber(points);
    PointKey oldest =
        points.stream()
            .filter(
                point ->
                    isOldEnough(point, head, nowMillis(newest)) && point.number() > head.first())
            .filter(point -> !point.startsChain() && counts.get(point.number()) == 1)
            .reduce((older, newer) -> newer)
            .orElse(null);
    if (oldest == null) {
      return false;
    }
    var reader = new PointReader(destination);
    reader.moveTo(oldest);
    var index = ByteBuffer.wrap(reader.index().encode(reader.point().site(), true));
    lease.check();
    var unused = Workers.await(destination.bucket().put(oldest.startingChain(index).key(), index));
    destination.bucket().deleteAll(List.of(oldest.key()));
    return true;
  }

  /** A failed write can leave two points with one number. No chain may start at either. */
  private static Map<Long, Long> countsByNumber(List<PointKey> points) {
    return points.stream().collect(Collectors.groupingBy(PointKey::number, Collectors.counting()));
  }

  /** Whether the points before this one may expire. */
  private static boolean isOldEnough(PointKey point, Head head, long nowMillis) {
    return point.number() < head.last() && point.endedMillis() <= nowMillis - head.keepMillis();
  }

  private void run(PointKey newest) throws IOException {
    long now = nowMillis(newest);
    Head before = lease.check();
    List<PointKey> points = destination.list(PointKey.PREFIX);
    Map<Long, Long> counts = countsByNumber(points);
    long first =
        points.stream()
            // All later points descend from one that has its number to itself.
            .filter(point -> point.startsChain() && counts.get(point.number()) == 1)
            .filter(point -> isOldEnough(point, before, now))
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
