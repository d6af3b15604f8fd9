package io.herald.persistence.backup;

import io.herald.persistence.backup.Index.Entry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Reads the points of a {@link Destination}. Moving to a later point reads only the indexes in
 * between. Blocking and not thread-safe.
 */
final class PointReader {
  private final Destination destination;
  private final Bucket bucket;
  private final Index index = new Index();
  private PointKey key; // null unless the index is that of a point
  private PointKey chainStart;
  private String site;

  PointReader(Destination destination) {
    this.destination = destination;
    this.bucket = destination.bucket();
  }

  /** The objects that a point uses. */
  static Set<DataKey> objectsOf(Destination destination, PointKey point) throws IOException {
    var reader = new PointReader(destination);
    reader.moveTo(point);
    return reader.index.objects();
  }

  Index index() {
    return index;
  }

  Point point() {
    return key.of(site);
  }

  long number() {
    return key.number();
  }

  PointKey chainStart() {
    return chainStart;
  }

  /** Makes the index that of a point. */
  void moveTo(PointKey point) throws IOException {
    if (!point.equals(key)) {
      apply(destination.chain(point, key == null ? 0 : key.id()), () -> {});
    }
  }

  /** Applies consecutive indexes, and runs {@code applied} after each. */
  void apply(List<PointKey> chain, Runnable applied) throws IOException {
    Bucket.inOrder(
        chain,
        PointKey::indexBytes,
        destination::index,
        (each, encoded) -> {
          var unused = Index.formatOf(encoded); // a later one leaves the reader at its point
          key = null;
          site = index.apply(encoded, each.startsChain());
          key = each;
          chainStart = each.startsChain() ? each : chainStart;
          applied.run();
        });
  }

  /** The part of an object that has the wanted entries. */
  private record Range(DataKey object, List<Entry> entries, int from, int to) {
    /** Reads all of the object if that costs little more, so that all of it is verified. */
    static Range of(DataKey object, List<Entry> entries) {
      int from = entries.stream().mapToInt(Entry::offset).min().orElseThrow();
      int to = entries.stream().mapToInt(each -> each.offset() + each.bytes()).max().orElseThrow();
      boolean isMost = to - from >= object.bytes() / 2;
      return new Range(object, entries, isMost ? 0 : from, isMost ? object.bytes() : to);
    }

    boolean isWhole() {
      return to - from == object.bytes();
    }
  }

  /**
   * Passes pieces to a sink, with those of each log in order. Reads each object once.
   *
   * @return the objects that have been verified in full
   */
  Set<DataKey> read(Collection<Entry> wanted, PointSink sink, PointSink.Progress progress)
      throws IOException {
    Map<DataKey, List<Entry>> byObject = new TreeMap<>();
    for (Entry entry : wanted) {
      entry
          .object()
          .ifPresent(its -> byObject.computeIfAbsent(its, any -> new ArrayList<>()).add(entry));
    }
    List<Range> ranges =
        byObject.entrySet().stream().map(each -> Range.of(each.getKey(), each.getValue())).toList();
    long total = wanted.stream().mapToLong(Entry::bytes).sum();
    long[] done = {0};
    Set<DataKey> verified = new HashSet<>();
    Bucket.inOrder(
        ranges,
        range -> range.to() - range.from(),
        this::fetch,
        (range, content) -> {
          for (Entry entry : range.entries()) {
            ByteBuffer blocks =
                ByteBuffer.wrap(content, entry.offset() - range.from(), entry.bytes());
            if (Frames.checksum(blocks) != entry.checksum()) {
              throw bucket.wrongChecksum(range.object().key());
            }
            sink.piece(entry.piece(), blocks.slice());
            done[0] += entry.bytes();
          }
          verified.addAll(range.isWhole() ? Set.of(range.object()) : Set.of());
          progress.advanced(done[0], total);
        });
    for (Entry empty : wanted.stream().filter(each -> each.object().isEmpty()).toList()) {
      sink.piece(empty.piece(), ByteBuffer.allocate(0));
    }
    return verified;
  }

  private CompletableFuture<byte[]> fetch(Range range) {
    DataKey object = range.object();
    return range.isWhole()
        ? bucket.getVerified(object.key(), object.bytes(), object.checksum())
        : bucket.get(object.key(), object.bytes(), range.from(), range.to() - range.from());
  }
}
