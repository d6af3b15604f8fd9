package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.IoCallable;
import io.herald.common.format.DataFormat;
import io.herald.persistence.archive.Workers;
import io.herald.persistence.backup.BackupException.Kind;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Stores successive points of a site in a {@link Destination}, and expires old ones. It keeps no
 * state outside the destination, so it can be killed at any time. Blocking. One thread takes the
 * points, and another may call {@link #expire}.
 *
 * <p>Its <em>period</em> is an hour, or half of the time for which points are kept if that is less.
 * Once per period it starts a new chain of indexes, rewrites packed pieces and expires points.
 */
public final class Follower {
  public static final Duration KEEP_DEFAULT = Duration.ofDays(7);

  private static final Duration PERIOD_MAX = Duration.ofHours(1);
  private static final Duration LEASE_PERIOD_MAX = Duration.ofSeconds(5);
  private static final Duration RENEWAL_MARGIN = Duration.ofSeconds(2);
  private static final Duration TAKEOVER_POLL = Duration.ofMillis(500);

  /** Bounds the memory of one run of expiry. The next run deletes the rest. */
  private static final int DELETIONS_MAX = 200_000;

  /** Rewrites may exceed the size of the previous point by this much, so that they catch up. */
  private static final long REWRITE_BYTES = 16 << 20;

  private final Destination destination;
  private final Duration interval;
  private final Optional<Duration> keep;
  private final long id = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
  private final Set<String> unreadable = new HashSet<>(); // logs that the node has lost part of
  private Head head; // null until this process has claimed the destination; guarded by this
  private Optional<Head> loadedAt = Optional.empty(); // the head before the index was read
  private long renewedNanos; // guarded by this
  private Index index;
  private volatile PointKey newest; // null if there is none
  private PointKey chainStart;
  private OptionalLong previous = OptionalLong.empty(); // the point that the index is exactly at
  private long objects;
  private long lastBytes;

  /** The site whose points are stored. */
  public interface Source {
    /** See {@link Backups#follow}. */
    Optional<InputStream> open(OptionalLong previous, List<Position> positions) throws IOException;
  }

  /**
   * A point that has been stored.
   *
   * @param addedBytes the size of the objects that the attempt has written
   * @param damage what the node could not read, by persistence ID
   */
  public record Stored(PointKey key, long addedBytes, Map<String, String> damage) {}

  /**
   * Creates a follower without contacting the destination.
   *
   * @param interval how often the caller takes a point; zero if it takes only one
   * @param keep how long points are kept; if empty, as long as before
   */
  public Follower(Destination destination, Duration interval, Optional<Duration> keep) {
    this.destination = destination;
    this.interval = interval;
    this.keep = keep;
  }

  /** The newest point in the destination; empty if there is none or it has not been read yet. */
  public Optional<PointKey> newest() {
    return Optional.ofNullable(newest);
  }

  /**
   * Takes a point and stores it. After a failure, call it again to continue.
   *
   * @throws BackupException if that cannot help
   */
  public Stored takePoint(Source source, PointSink.Progress progress) throws IOException {
    if (index == null) {
      load();
    }
    OptionalLong base = previous;
    previous = OptionalLong.empty();
    unreadable.retainAll(index.logs().keySet());
    long due = NodeClock.millis() - periodMillis();
    List<Position> rewinds = Rewrites.choose(index, due, REWRITE_BYTES + lastBytes, unreadable);
    Set<String> intact = intact(rewinds);
    for (Position rewind : rewinds) {
      index.forgetEmptyDamage(rewind);
    }
    try (InputStream in = open(source, base, rewinds)) {
      BackupStream stream = inTransit(() -> new BackupStream(in));
      claim(stream.site());
      allow(stream.format());
      long number = newest == null ? 1 : newest.number() + 1;
      var uploads =
          new Uploads(
              destination.bucket(), index, content -> DataKey.of(number, id, objects++, content));
      Point point = inTransit(() -> stream.read(guarded(uploads, intact), progress));
      uploads.finish();
      Stored stored = commit(number, point, uploads.bytes());
      previous = OptionalLong.of(point.id());
      return stored;
    }
  }

  private Set<String> intact(List<Position> rewinds) {
    Set<String> intact = rewinds.stream().map(Position::id).collect(Collectors.toSet());
    intact.removeAll(rewinds.isEmpty() ? Set.of() : index.damage().keySet());
    return intact;
  }

  /** Fails the attempt instead of replacing intact pieces with a rewrite that is damaged. */
  private PointSink guarded(PointSink sink, Set<String> intact) {
    return new PointSink() {
      @Override
      public void piece(Piece piece, ByteBuffer blocks) throws IOException {
        if (piece.isDamaged() && intact.contains(piece.id())) {
          unreadable.add(piece.id());
          throw new IOException(
              "the node cannot read %s (%s); the next point keeps the stored copy"
                  .formatted(piece.id(), piece.damage()));
        }
        sink.piece(piece, blocks);
      }

      @Override
      public void deleted(String id) throws IOException {
        sink.deleted(id);
      }
    };
  }

  /** A stream that was damaged or cut on its way is worth another attempt. */
  private static <T> T inTransit(IoCallable<T> read) throws IOException {
    try {
      return read.run();
    } catch (BackupException damaged) {
      throw new IOException(damaged.getMessage(), damaged);
    }
  }

  private void load() throws IOException {
    loadedAt = awaitOtherFollower();
    var reader = new PointReader(destination);
    Optional<PointKey> found = destination.newest();
    if (found.isPresent()) {
      reader.moveTo(found.get());
    }
    newest = found.orElse(null);
    chainStart = reader.chainStart();
    index = reader.index();
  }

  /** Returns the head once it is clear that no other follower is running. */
  private Optional<Head> awaitOtherFollower() throws IOException {
    Optional<Head> seen = destination.head();
    long start = NodeClock.monotonicNanos();
    while (seen.isPresent()
        && isOthers(seen.get().lease())
        && !hasLapsed(seen.get().lease(), start)) {
      NodeRuntime.current().pause(TAKEOVER_POLL.toNanos());
      Optional<Head> now = destination.head();
      if (!now.equals(seen) && now.filter(its -> isOthers(its.lease())).isPresent()) {
        throw otherFollower();
      }
      seen = now;
    }
    return seen;
  }

  private boolean isOthers(Head.Lease lease) {
    return lease.follower() != 0 && lease.follower() != id;
  }

  private static boolean hasLapsed(Head.Lease lease, long seenNanos) {
    Duration wait = Duration.ofMillis(2 * lease.periodMillis()).plus(RENEWAL_MARGIN);
    return NodeClock.monotonicNanos() - seenNanos >= wait.toNanos();
  }

  private BackupException otherFollower() {
    return new BackupException(
        Kind.OTHER_FOLLOWER,
        "another herald backup is writing to %s; a destination can have only one"
            .formatted(destination.location()));
  }

  private InputStream open(Source source, OptionalLong base, List<Position> rewinds)
      throws IOException {
    Optional<InputStream> continued =
        base.isPresent() ? source.open(base, rewinds) : Optional.empty();
    if (continued.isPresent()) {
      return continued.get();
    }
    Map<String, Position> all = new LinkedHashMap<>();
    Stream.concat(index.positions().stream(), rewinds.stream()).forEach(at -> all.put(at.id(), at));
    return source.open(OptionalLong.empty(), List.copyOf(all.values())).orElseThrow();
  }

  private synchronized long periodMillis() {
    return Math.min(PERIOD_MAX.toMillis(), head == null ? Long.MAX_VALUE : head.keepMillis() / 2);
  }

  private synchronized void claim(String site) throws IOException {
    Optional<Head> old = head == null ? destination.head() : Optional.of(head);
    if (head == null && !old.equals(loadedAt)) { // this one may have waited long for its node
      index = null;
      throw new IOException(destination.location() + " has been written to since it was read");
    } else if (old.isPresent() && newest != null && !old.get().site().equals(site)) {
      throw new BackupException(
          Kind.OTHER_SITE,
          ("%s has the backup of site %s, but this node belongs to site %s. If it has been wiped or"
                  + " restored, back it up to a new destination")
              .formatted(destination.location(), old.get().site(), site));
    } else if (head == null || !head.site().equals(site)) {
      long keepMillis =
          keep.map(Duration::toMillis)
              .orElse(old.map(Head::keepMillis).orElse(KEEP_DEFAULT.toMillis()));
      var claimed =
          new Head(
              old.map(Head::format).orElse(DataFormat.OLDEST),
              site,
              new Head.Lease(id, Math.min(interval.toMillis(), LEASE_PERIOD_MAX.toMillis()), 0),
              keepMillis,
              old.map(Head::first).orElse(1L),
              newest == null ? 0 : newest.number(),
              old.map(Head::expiredMillis).orElse(0L));
      destination.write(claimed);
      head = claimed;
      renewedNanos = NodeClock.monotonicNanos();
    }
  }

  /** Raises the format of the destination before it gets any data that needs it. */
  private synchronized void allow(DataFormat format) throws IOException {
    if (!head.format().isAtLeast(format)) {
      update(before -> before.with(format));
    }
    index.allow(format);
  }

  /** Fails if another follower has replaced this one, which it can if this one has stalled. */
  private synchronized void checkClaim() throws IOException {
    if (destination
            .head()
            .orElseThrow(() -> destination.bucket().missing(Destination.HEAD))
            .lease()
            .follower()
        != id) {
      throw otherFollower();
    }
  }

  private synchronized void update(UnaryOperator<Head> change) throws IOException {
    checkClaim();
    Head changed = change.apply(head.with(head.lease().renewed()));
    destination.write(changed);
    head = changed;
    renewedNanos = NodeClock.monotonicNanos();
  }

  /**
   * Shows other followers that this one is running, unless a point has just done so. Call it twice
   * a second, from any thread.
   */
  public synchronized void renew() throws IOException {
    long silentMillis = Duration.ofNanos(NodeClock.monotonicNanos() - renewedNanos).toMillis();
    if (head != null && silentMillis > head.lease().periodMillis() * 3 / 2) {
      update(same -> same);
    }
  }

  private Stored commit(long number, Point point, long addedBytes) throws IOException {
    boolean startsChain =
        chainStart == null
            || point.endedMillis() - chainStart.endedMillis() >= periodMillis()
            || number - chainStart.number() >= Destination.CHAIN_MAX;
    ByteBuffer encoded = ByteBuffer.wrap(index.encode(point.site(), startsChain));
    Map<String, String> damage = index.damage();
    var key =
        new PointKey(
            number,
            point.beganMillis(),
            point.endedMillis(),
            point.id(),
            startsChain ? 0 : newest.id(),
            index.bytes(),
            point.isFinal(),
            !damage.isEmpty(),
            Frames.checksum(encoded),
            encoded.remaining());
    checkClaim();
    var unused = Workers.await(destination.bucket().put(key.key(), encoded));
    index.markStored();
    newest = key;
    chainStart = startsChain ? key : chainStart;
    lastBytes = addedBytes;
    update(before -> before.withLast(number));
    return new Stored(key, addedBytes + encoded.remaining(), damage);
  }

  /** Whether {@link #expire} has anything to consider. */
  public synchronized boolean isExpiryDue() {
    return head != null && newest != null && nowMillis() - head.expiredMillis() >= periodMillis();
  }

  /**
   * The earlier of the node's time at the newest point and this clock, so a stall expires nothing.
   */
  private long nowMillis() {
    return Math.min(newest.endedMillis(), NodeClock.millis());
  }

  /**
   * Expires the chains that are not needed to restore any moment within the time to keep. Their
   * objects are deleted by the next run, so that a restore in progress can complete. Does nothing
   * once the site has been superseded.
   */
  public void expire() throws IOException {
    if (!isExpiryDue() || destination.promoted().isPresent()) {
      return;
    }
    long now = nowMillis();
    Head before = head();
    checkClaim();
    List<PointKey> points = destination.list(PointKey.PREFIX);
    deleteObjects(points, before.first());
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
    update(current -> current.withFirst(first, now));
    destination
        .bucket()
        .deleteAll(points.stream().filter(old -> old.number() < first).map(PointKey::key).toList());
  }

  private synchronized Head head() {
    return head;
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

  /** Lets the next follower start without waiting. */
  public synchronized void release() throws IOException {
    if (head != null) {
      update(current -> current.with(Head.Lease.NONE));
      head = null;
    }
  }
}
