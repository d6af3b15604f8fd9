package io.herald.persistence.backup;

import io.herald.common.format.DataFormat;
import io.herald.config.ArchiveSettings;
import io.herald.persistence.archive.ObjectStore;
import io.herald.persistence.archive.OfflineArchive;
import io.herald.persistence.archive.Workers;
import io.herald.persistence.backup.BackupException.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The points of one site in a directory or an S3 bucket. Thread-safe and blocking; every
 * IOException has a message for the operator.
 *
 * <pre>
 * state/head          see {@link Head}
 * state/superseded    exists once a standby has been promoted; has the point that it uses
 * state/reserve       filler, whose deletion makes room for a promotion or an expiry
 * points/N/KEY        the {@link Index} of a point, written after its data; see {@link PointKey}
 * data/N/KEY          the blocks of pieces; see {@link DataKey}
 * </pre>
 */
public final class Destination implements AutoCloseable {
  /** The most points in a chain, so that two directories of points contain all of it. */
  static final int CHAIN_MAX = 1000;

  private static final Logger LOG = LoggerFactory.getLogger(Destination.class);

  static final String HEAD = "state/head";
  private static final String SUPERSEDED = "state/superseded";

  private static final String RESERVE = "state/reserve";
  private static final int RESERVE_BYTES = 256 << 10;
  private static final int PROMOTION_ATTEMPTS = 3;
  private static final String WITHOUT_PROMOTION =
      ". A promotion needs a conditional write. To switch over without one, freeze or stop the"
          + " original site yourself, and restore each directory with the same --at";

  private final Bucket bucket;
  private volatile boolean hasReserve;

  /** Uses any object store. {@code location} is for messages. */
  public Destination(ObjectStore store, String location, Duration timeout) {
    this(new Bucket(store, location, timeout));
  }

  private Destination(Bucket bucket) {
    this.bucket = bucket;
  }

  /** Opens a destination without contacting it. */
  public static Destination open(ArchiveSettings where) {
    return new Destination(
        new Bucket(OfflineArchive.open(where), where.location(), OfflineArchive.timeout()));
  }

  Bucket bucket() {
    return bucket;
  }

  public String location() {
    return bucket.location();
  }

  /** Empty if the destination has never been used. */
  Optional<Head> head() throws IOException {
    Optional<Bucket.Small> stored = bucket.getSmall(HEAD);
    if (stored.isEmpty() && !bucket.list(PointKey.PREFIX).isEmpty()) {
      stored = bucket.getSmall(HEAD); // a follower may just have started
      if (stored.isEmpty()) {
        throw bucket.missing(HEAD);
      }
    }
    return stored.isEmpty()
        ? Optional.empty()
        : Optional.of(Head.read(stored.get().format(), stored.get().content()));
  }

  void write(Head head) throws IOException {
    bucket.putSmall(HEAD, head.format(), head::write);
  }

  /** Sets some space aside. Call it before storing data. */
  void reserve() throws IOException {
    if (!hasReserve) {
      var filler = new byte[RESERVE_BYTES];
      new SplittableRandom(0).nextBytes(filler); // a file system may compress it
      var unused = Workers.await(bucket.put(RESERVE, ByteBuffer.wrap(filler)));
      hasReserve = true;
    }
  }

  /** Frees that space. A failure is ignored, because the write that needs the space reports one. */
  void releaseReserve() {
    hasReserve = false;
    try {
      bucket.deleteAll(List.of(RESERVE));
    } catch (IOException failure) {
      LOG.debug("Cannot delete the reserve", failure);
    }
  }

  /** The site ID that the destination belongs to. Fails if it has no point. */
  String site() throws IOException {
    try {
      return head().filter(used -> used.last() > 0).orElseThrow(this::noPoint).site();
    } catch (BackupException withoutHead) { // the indexes have it too
      PointKey whole =
          list(PointKey.PREFIX).stream()
              .filter(PointKey::startsChain)
              .findFirst()
              .orElseThrow(() -> withoutHead);
      return new Index().apply(Workers.await(index(whole)), true);
    }
  }

  /** Reads and verifies a point's own index. */
  CompletableFuture<byte[]> index(PointKey point) {
    return bucket.getVerified(point.key(), (int) point.indexBytes(), point.indexChecksum());
  }

  /**
   * Fails if a later release has written a point. It leaves damage to the operation that needs the
   * object. Call it before changing anything for that point.
   */
  public void checkFormat(PointKey point) throws IOException {
    try {
      var unused = Index.formatOf(Workers.await(index(point)));
    } catch (BackupException damaged) {
      return;
    }
  }

  /** The points that have not expired, oldest first. */
  public List<PointKey> points() throws IOException {
    List<PointKey> all = list(PointKey.PREFIX);
    long first = head().map(Head::first).orElse(0L); // read last, in case points are expiring
    return all.stream().filter(point -> point.number() >= first).toList();
  }

  List<PointKey> list(String prefix) throws IOException {
    return bucket.list(prefix).stream()
        .flatMap(object -> PointKey.parse(object.key(), object.bytes()).stream())
        .sorted(Comparator.comparingLong(PointKey::number).thenComparing(PointKey::endedMillis))
        .toList();
  }

  private List<PointKey> listAround(long number) throws IOException {
    return list(PointKey.directory(PointKey.PREFIX, number));
  }

  /** The newest point; empty if there is none yet. */
  public Optional<PointKey> newest() throws IOException {
    long last = head().map(Head::last).orElse(0L);
    List<PointKey> recent = new ArrayList<>(listAround(last));
    if ((last + 1) % CHAIN_MAX == 0) { // the head can be one point behind
      recent.addAll(listAround(last + 1));
    }
    Optional<PointKey> newest = recent.stream().reduce((older, newer) -> newer);
    if (newest.map(PointKey::number).orElse(0L) < last) {
      throw missingIndex(last);
    }
    return newest;
  }

  /**
   * Whether the newest point may have another number. Cheaper than {@link #newest}, but can lag.
   */
  public boolean hasMovedOn(long number) throws IOException {
    return head().map(Head::last).orElse(0L) != number;
  }

  BackupException missingIndex(long number) {
    return bucket.missing(PointKey.start(PointKey.PREFIX, number) + "*");
  }

  BackupException noPoint() {
    return new BackupException(Kind.NO_POINT, location() + " has no complete backup point");
  }

  /**
   * The newest point, or the newest that ended by a time. The latter also works if the head is
   * damaged.
   */
  public PointKey select(Optional<Instant> at) throws IOException {
    if (at.isEmpty()) {
      return newest().orElseThrow(this::noPoint);
    }
    List<PointKey> all;
    try {
      all = points();
    } catch (BackupException damagedHead) {
      all = list(PointKey.PREFIX);
    }
    Instant oldest =
        Instant.ofEpochMilli(all.stream().findFirst().orElseThrow(this::noPoint).endedMillis());
    return all.stream()
        .filter(point -> !Instant.ofEpochMilli(point.endedMillis()).isAfter(at.get()))
        .reduce((older, newer) -> newer)
        .orElseThrow(
            () ->
                new BackupException(
                    Kind.NO_POINT,
                    "no point ended by %s; the oldest ended at %s".formatted(at.get(), oldest)));
  }

  /** The number and the ID of the point that a standby has been promoted with. */
  record Promotion(long number, long id) {}

  /** Empty unless a standby has been promoted. It needs no index, so damage cannot hide that. */
  Optional<Promotion> promotion() throws IOException {
    Optional<Bucket.Small> stored = bucket.getSmall(SUPERSEDED);
    return stored.isEmpty()
        ? Optional.empty()
        : Optional.of(
            new Promotion(stored.get().content().readLong(), stored.get().content().readLong()));
  }

  /** The point that a standby has been promoted with; empty if none has. */
  public Optional<PointKey> promoted() throws IOException {
    Promotion mark = promotion().orElse(null);
    if (mark == null) {
      return Optional.empty();
    }
    return Optional.of(
        listAround(mark.number()).stream()
            .filter(point -> point.id() == mark.id())
            .findAny()
            .orElseThrow(() -> missingIndex(mark.number())));
  }

  /**
   * Marks the site as superseded, which makes its follower freeze it. Returns the point for all
   * standbys, which is the one that the first call has proposed.
   */
  PointKey promote(PointKey proposed) throws IOException {
    for (int attempt = 1; promotion().isEmpty(); attempt++) {
      if (listAround(proposed.number()).stream().noneMatch(it -> it.id() == proposed.id())) {
        // No other standby could restore it.
        throw new BackupException(Kind.NO_POINT, "the point has expired meanwhile; promote again");
      }
      try {
        bucket.putSmallIfAbsent(
            SUPERSEDED,
            DataFormat.OLDEST, // it only names a point
            out -> {
              out.writeLong(proposed.number());
              out.writeLong(proposed.id());
            });
        break;
      } catch (Bucket.WriteException failure) { // S3 also fails one of two overlapping writes
        if (attempt == PROMOTION_ATTEMPTS) {
          throw new IOException(failure.getMessage() + WITHOUT_PROMOTION, failure);
        }
        releaseReserve();
      }
    }
    return promoted().orElseThrow(() -> bucket.missing(SUPERSEDED));
  }

  /**
   * The points whose indexes make up that of {@code point}, oldest first.
   *
   * @param known the ID of a point at which to stop, without including it; 0 for none
   */
  List<PointKey> chain(PointKey point, long known) throws IOException {
    Map<Long, PointKey> listed = new HashMap<>();
    List<PointKey> chain = new ArrayList<>(List.of(point));
    for (PointKey at = point; !at.startsChain() && at.parent() != known; chain.add(at)) {
      long before = at.number() - 1;
      if (!listed.containsKey(at.parent())) {
        listAround(before).forEach(each -> listed.put(each.id(), each));
      }
      at = Optional.ofNullable(listed.get(at.parent())).orElseThrow(() -> missingIndex(before));
    }
    Collections.reverse(chain);
    return chain;
  }

  /** Whether the indexes that precede that of a point exist. */
  boolean hasChain(PointKey point) throws IOException {
    try {
      return !chain(point, 0).isEmpty();
    } catch (BackupException missingIndex) {
      return false;
    }
  }

  @Override
  public void close() {
    bucket.close();
  }
}
