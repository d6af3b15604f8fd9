package io.herald.persistence.backup;

import io.herald.persistence.journal.RecordBlocks;
import io.herald.persistence.journal.RecordFollower.Stored;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.topic.TopicState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** Checks a backup without restoring it. Blocking. */
public final class PointCheck implements PointSink {
  private final boolean readsMessages;
  private final Map<String, ManifestState> manifests = new TreeMap<>();
  private final Map<String, TopicState> topics = new TreeMap<>();
  private final Set<String> withRecords = new HashSet<>();
  private final Map<String, String> damage = new TreeMap<>();

  /**
   * What a check or a restore has found.
   *
   * @param topics the names of the point's topics
   * @param damage one line for each problem
   * @param omitted the number of segments that the backup leaves in the original's archive
   */
  public record Result(Point point, List<String> topics, List<String> damage, int omitted) {}

  PointCheck(boolean readsMessages) {
    this.readsMessages = readsMessages;
  }

  /**
   * Reads a backup file to its end.
   *
   * @param readsMessages whether to verify each record too, and not just the stream's checksums
   * @throws IOException if it is not a complete and intact stream
   */
  public static Result of(BackupStream backup, boolean readsMessages, Progress progress)
      throws IOException {
    var check = new PointCheck(readsMessages);
    return check.result(backup.read(check, progress));
  }

  /**
   * Verifies every index and every object that a point uses, and each record of the newest point.
   *
   * @throws BackupException if the list of points or the newest point is damaged
   */
  public static Result of(Destination destination, Progress progress) throws IOException {
    while (true) {
      long first = firstNumber(destination);
      try {
        return verify(destination, progress);
      } catch (BackupException failure) {
        if (firstNumber(destination) == first) { // otherwise it may just have expired
          throw failure;
        }
      }
    }
  }

  private static long firstNumber(Destination destination) throws IOException {
    return destination.head().orElseThrow(destination::noPoint).first();
  }

  private static Result verify(Destination destination, Progress progress) throws IOException {
    var unused = destination.promoted();
    PointKey newest = destination.select(Optional.empty());
    var reader = new PointReader(destination);
    Set<DataKey> objects = objectsOfAllPoints(destination, reader, newest);
    reader.moveTo(newest);
    var check = new PointCheck(true);
    long total = objects.stream().mapToLong(DataKey::bytes).sum();
    Progress ofAll = (bytes, ofNewest) -> progress.advanced(bytes, total);
    objects.removeAll(reader.read(reader.index().entries().toList(), check, ofAll));
    Map<DataKey, List<String>> problems = new TreeMap<>();
    long[] left = {objects.stream().mapToLong(DataKey::bytes).sum()};
    Bucket.inOrder(
        objects,
        DataKey::bytes,
        object -> problem(destination.bucket(), object),
        (object, problem) -> {
          problems.putAll(problem.isEmpty() ? Map.of() : Map.of(object, problem));
          left[0] -= object.bytes();
          progress.advanced(total - left[0], total);
        });
    if (!problems.isEmpty()) { // points may have expired meanwhile
      PointKey oldest = destination.points().get(0);
      Set<DataKey> used = PointReader.objectsOf(destination, oldest);
      problems.keySet().removeIf(each -> each.number() < oldest.number() && !used.contains(each));
    }
    Result result = check.result(reader.point());
    List<String> damage = new ArrayList<>(result.damage());
    problems.values().forEach(damage::addAll);
    return new Result(result.point(), result.topics(), damage, result.omitted());
  }

  private static Set<DataKey> objectsOfAllPoints(
      Destination destination, PointReader reader, PointKey newest) throws IOException {
    long expected = firstNumber(destination);
    Set<DataKey> objects = new TreeSet<>();
    Runnable collect = () -> objects.addAll(reader.index().lastObjects());
    List<PointKey> run = new ArrayList<>(); // each continues the one before it
    for (PointKey point : destination.points()) {
      if (point.number() > newest.number()) {
        break;
      } else if (point.number() > expected) {
        throw destination.missingIndex(expected);
      }
      expected = point.number() + 1;
      boolean continues = !run.isEmpty() && run.get(run.size() - 1).id() == point.parent();
      run.addAll(continues ? List.of(point) : destination.chain(point, 0));
    }
    reader.apply(run, collect);
    return objects;
  }

  private static CompletableFuture<List<String>> problem(Bucket bucket, DataKey object) {
    return bucket
        .getVerified(object.key(), object.bytes(), object.checksum())
        .thenApply(intact -> List.<String>of())
        .exceptionallyCompose(
            failure ->
                failure.getCause() instanceof BackupException damaged
                    ? CompletableFuture.completedFuture(List.of(damaged.getMessage()))
                    : CompletableFuture.failedFuture(failure));
  }

  @Override
  public void piece(Piece piece, ByteBuffer blocks) throws IOException {
    String id = piece.id();
    if (piece.after() == 0) {
      deleted(id);
    }
    if (piece.isDamaged()) {
      damage.put(id, piece.damage());
    }
    if (blocks.hasRemaining()) {
      withRecords.add(id);
    }
    boolean isState = LogKind.MANIFEST.has(id) || LogKind.TOPIC.has(id);
    if (isState || readsMessages) {
      replay(id, records(blocks, isState));
    }
  }

  /** Verifies the records of a piece, and returns those that a replay needs, if any. */
  private static List<Stored> records(ByteBuffer blocks, boolean isState) throws IOException {
    List<Stored> needed = new ArrayList<>();
    var reader = new RecordBlocks.Reader(blocks);
    long covered = 0;
    while (reader.next()) {
      if (isState && reader.sequenceNr() > covered) {
        needed.add(reader.stored());
        covered = reader.sequenceNr();
      }
    }
    return needed;
  }

  /** Applies the next snapshot and events of a log, if it is a manifest or a topic. */
  void replay(String id, List<Stored> records) throws IOException {
    try {
      if (LogKind.MANIFEST.has(id)) {
        manifests.put(
            id, StoredState.manifest(manifests.getOrDefault(id, ManifestState.EMPTY), records));
      } else if (LogKind.TOPIC.has(id)) {
        topics.put(id, StoredState.topic(topics.getOrDefault(id, TopicState.NONE), records));
      }
    } catch (RuntimeException inconsistent) {
      damage.putIfAbsent(id, "its events cannot be replayed: " + inconsistent);
    }
  }

  @Override
  public void deleted(String id) {
    manifests.remove(id);
    topics.remove(id);
    withRecords.remove(id);
    damage.remove(id);
  }

  /** Adds what is known without the pieces. */
  void add(Set<String> logsWithRecords, Map<String, String> moreDamage) {
    withRecords.addAll(logsWithRecords);
    damage.putAll(moreDamage);
  }

  Map<String, ManifestState> manifests() {
    return new HashMap<>(manifests);
  }

  List<ListedSegment> segments() {
    return manifests.entrySet().stream()
        .flatMap(each -> ListedSegment.all(each.getKey(), each.getValue()).stream())
        .toList();
  }

  /** The segments that a point leaves in the archive. Their eviction may not be recorded yet. */
  List<ListedSegment> omitted(Point point) {
    return segments().stream()
        .filter(each -> point.isFileCopy() && each.hasObject() && !withRecords.contains(each.id()))
        .filter(each -> isLive(PartitionId.of(each.id())))
        .toList();
  }

  Result result(Point point) {
    Map<String, String> all = new TreeMap<>(damage);
    Set<String> omitted =
        omitted(point).stream().map(ListedSegment::id).collect(Collectors.toSet());
    manifests.forEach(
        (id, manifest) -> {
          PartitionId partition = PartitionId.of(id);
          for (Segment segment : isLive(partition) ? manifest.segments() : List.<Segment>of()) {
            String log = partition.segmentPersistenceId(segment.number());
            boolean isThere = withRecords.contains(log) || omitted.contains(log);
            if (segment.bytes() > 0 && segment.readableCount() > 0 && !isThere) {
              all.putIfAbsent(log, "its manifest lists it, but it is missing");
            }
          }
        });
    List<String> names =
        topics.keySet().stream()
            .filter(id -> topics.get(id).isLive())
            .map(LogKind::topicOf)
            .toList();
    return new Result(point, names, lines(all), omitted.size());
  }

  /** Describes what a node could not read, given by persistence ID. */
  public static List<String> lines(Map<String, String> damage) {
    return damage.entrySet().stream()
        .map(each -> "damage in %s: %s".formatted(each.getKey(), each.getValue()))
        .toList();
  }

  /** A topic that was being deleted may have lost some of its segments already. */
  private boolean isLive(PartitionId partition) {
    TopicState topic =
        topics.getOrDefault(TopicState.persistenceId(partition.topic()), TopicState.NONE);
    return topic.isLive() && topic.incarnation() == partition.incarnation();
  }
}
