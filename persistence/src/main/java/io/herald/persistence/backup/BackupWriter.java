package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.common.file.IoCallable;
import io.herald.persistence.archive.Workers;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Stores successive points of a site in a {@link Destination}. It keeps no state outside the
 * destination, so it can be killed at any time. Blocking; one thread takes the points.
 */
public final class BackupWriter {
  /** Rewrites may exceed the size of the previous point by this much, so that they catch up. */
  private static final long REWRITE_BYTES = 16 << 20;

  private final Destination destination;
  private final DestinationLease lease;
  private final Set<String> unreadable = new HashSet<>(); // logs that the node has lost part of
  private Index index;
  private volatile PointKey newest; // null if there is none
  private PointKey chainStart;
  private OptionalLong previous = OptionalLong.empty(); // the point that the index is exactly at
  private long firstNumber;
  private long objects;
  private long lastBytes;
  private long checkedLapses;
  private final AtomicReference<LostObjects> lost = new AtomicReference<>(LostObjects.NONE);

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
   * @param repair says which lost objects the point has replaced
   */
  public record Stored(
      PointKey key, long addedBytes, Map<String, String> damage, Optional<String> repair) {}

  BackupWriter(Destination destination, DestinationLease lease) {
    this.destination = destination;
    this.lease = lease;
  }

  /** The newest point in the destination; empty if there is none or it has not been read yet. */
  Optional<PointKey> newest() {
    return Optional.ofNullable(newest);
  }

  /**
   * Takes a point and stores it. After a failure, call it again to continue.
   *
   * @throws BackupException if that cannot help
   */
  Stored takePoint(Source source, PointSink.Progress progress) throws IOException {
    if (index == null) {
      load();
    }
    OptionalLong base = previous;
    previous = OptionalLong.empty();
    LostObjects missing = lost.get();
    List<Position> rewinds = rewinds(missing);
    Set<String> intact = intact(rewinds, missing);
    for (Position rewind : rewinds) {
      index.forgetEmptyDamage(rewind);
    }
    try (InputStream in = open(source, base, rewinds)) {
      BackupStream stream = inTransit(() -> new BackupStream(in));
      long number = newest == null ? firstNumber : newest.number() + 1;
      if (!lease.claim(stream.site(), number - 1)) {
        throw outdated();
      }
      lease.allow(stream.format());
      index.allow(stream.format());
      destination.reserve();
      var uploads =
          new Uploads(
              destination.bucket(),
              index,
              content -> DataKey.of(number, lease.id(), objects++, content));
      Point point = inTransit(() -> stream.read(guarded(uploads, intact), progress));
      uploads.finish();
      Stored stored = commit(number, point, uploads.bytes(), missing);
      lost.compareAndSet(missing, LostObjects.NONE);
      previous = OptionalLong.of(point.id());
      return stored;
    }
  }

  /** A search for what the newest point has lost. It may run on another thread. */
  IoCallable<LostObjects> lossSearch() {
    PointKey point = newest;
    Set<DataKey> used = index.objects();
    return () -> {
      LostObjects found = LostObjects.find(destination, point, used);
      lost.set(found);
      return found;
    };
  }

  private List<Position> rewinds(LostObjects missing) {
    unreadable.retainAll(index.logs().keySet());
    long due = NodeClock.millis() - lease.periodMillis();
    return Rewrites.choose(index, due, REWRITE_BYTES + lastBytes, unreadable, missing);
  }

  private Set<String> intact(List<Position> rewinds, LostObjects missing) {
    Set<String> intact = rewinds.stream().map(Position::id).collect(Collectors.toSet());
    intact.removeAll(rewinds.isEmpty() ? Set.of() : index.damage().keySet());
    intact.removeIf(id -> index.logs().get(id).stream().anyMatch(missing::has));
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

  /** If an index of the newest point has vanished, the next point has all the data again. */
  private void load() throws IOException {
    lease.awaitVacancy();
    var reader = new PointReader(destination);
    Optional<Head> head = destination.head();
    PointKey found = destination.points().stream().reduce((older, newer) -> newer).orElse(null);
    boolean lacksIndex = (found == null ? 0 : found.number()) < head.map(Head::last).orElse(0L);
    Set<DataKey> missing = Set.of();
    if (found != null && destination.hasChain(found)) {
      reader.moveTo(found);
      missing = LostObjects.find(destination, found, reader.index().objects()).data();
    } else if (found != null) {
      lacksIndex = true;
    }
    newest = found;
    firstNumber = head.map(Head::first).orElse(1L);
    chainStart = reader.chainStart();
    lost.set(new LostObjects(missing, lacksIndex));
    index = reader.index();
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

  private IOException outdated() {
    index = null;
    return new IOException(destination.location() + " has been written to since it was read");
  }

  /** After a lapse, another follower may have deleted objects that this one's index still lists. */
  private void checkIsNewest() throws IOException {
    long lapses = lease.lapses();
    if (lapses != checkedLapses && !destination.newest().equals(newest())) {
      throw outdated();
    }
    checkedLapses = lapses;
  }

  private Stored commit(long number, Point point, long addedBytes, LostObjects missing)
      throws IOException {
    if (!missing.data().isEmpty() && index.entries().anyMatch(missing::has)) {
      throw new IOException("the node has not sent the data of the missing objects");
    }
    boolean startsChain =
        chainStart == null
            || missing.lacksIndex()
            || point.endedMillis() - chainStart.endedMillis() >= lease.periodMillis()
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
    store(key, encoded);
    lastBytes = addedBytes;
    return new Stored(
        key, addedBytes + encoded.remaining(), damage, missing.describe(destination.location()));
  }

  private void store(PointKey key, ByteBuffer encoded) throws IOException {
    lease.check();
    checkIsNewest();
    var unused = Workers.await(destination.bucket().put(key.key(), encoded));
    index.markStored();
    newest = key;
    chainStart = key.startsChain() ? key : chainStart;
    lease.update(before -> before.withLast(key.number()));
    checkIsNewest();
  }
}
