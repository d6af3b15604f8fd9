package io.herald.broker.archive;

import akka.Done;
import akka.NotUsed;
import akka.actor.Cancellable;
import akka.actor.Scheduler;
import akka.persistence.query.EventEnvelope;
import akka.stream.Materializer;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.herald.broker.archive.ArchiveAudit.BadObject;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.ArchiveStats.Operation;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.ObjectKeys;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.archive.SegmentArchive.Access;
import io.herald.persistence.archive.SegmentArchive.Damage;
import io.herald.persistence.archive.SegmentArchive.Listed;
import io.herald.persistence.archive.SegmentArchive.Uploaded;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.replicated.status.PeerArchives;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Access to the archive, shared by all partitions of a node. This class counts and logs failures;
 * the callers retry. Without {@code --archive}, only {@link #read} may be called, and it fails.
 * Thread-safe.
 */
public final class NodeArchive {
  /** How long a request waits for optional data from the archive before continuing without it. */
  public static final Duration OPTIONAL_WAIT = Duration.ofSeconds(5);

  private static final Logger LOG = LoggerFactory.getLogger(NodeArchive.class);
  private static final int CONCURRENT_DELETES = 4;
  private static final int SUSPECTS_MAX = 1000;

  /** During an outage, new reads fail at once if an earlier read has been waiting this long. */
  private static final long HANGING_NANOS = Duration.ofSeconds(1).toNanos();

  /** How long evictions pause when an archive outage has prevented an object's verification. */
  private static final long EVICTION_PAUSE_NANOS = Duration.ofSeconds(3).toNanos();

  private final SegmentArchive objects; // null without --archive
  private final ArchiveMonitor monitor;
  private final LongSupplier owner;
  private final Materializer materializer;
  private final ArchiveHealth uploads;
  private final ArchiveHealth reads;
  private final ArchiveHealth deletes;
  private final ArchiveHealth checks;
  private final ArchiveStats stats;
  private final LogLimit repairLines = new LogLimit(Duration.ofSeconds(10));
  private final LogLimit lossLines = new LogLimit(10, Duration.ofMinutes(1));
  private volatile long evictsFromNanos = NodeClock.monotonicNanos();
  private volatile ArchiveException listFailure;
  private final AtomicReference<Probe> probe = new AtomicReference<>();
  private final Set<String> suspects = new LinkedHashSet<>(); // object keys, oldest first
  private CompletableFuture<?> lastCopy = CompletableFuture.completedFuture(null);
  private CompletableFuture<?> lastCleanup = CompletableFuture.completedFuture(null);

  /** A read that started during an outage and has no result yet. */
  private record Probe(long startNanos) {}

  /** Creates the archive of a node without replicas. */
  public NodeArchive(
      SegmentArchive objects, LongSupplier owner, Materializer materializer, ArchiveStats stats) {
    this(objects, owner, PeerArchives.NONE, materializer, stats);
  }

  /** Creates the archive and starts probing it; {@code owner} supplies {@link ObjectKeys#owner}. */
  public NodeArchive(
      SegmentArchive objects,
      LongSupplier owner,
      PeerArchives peers,
      Materializer materializer,
      ArchiveStats stats) {
    this.objects = objects;
    this.monitor = new ArchiveMonitor(objects, peers, stats, NodeClock::monotonicNanos);
    this.owner = owner;
    this.materializer = materializer;
    this.stats = stats;
    this.uploads = new ArchiveHealth(Operation.UPLOAD, stats);
    this.reads = new ArchiveHealth(Operation.READ, stats);
    this.deletes = new ArchiveHealth(Operation.DELETE, stats);
    this.checks = new ArchiveHealth(Operation.CHECK, stats);
    if (objects != null) {
      Scheduler scheduler = materializer.system().scheduler();
      scheduler.scheduleWithFixedDelay(
          Duration.ZERO, ArchiveMonitor.TICK, monitor::tick, materializer.executionContext());
    }
  }

  /** For a node without {@code --archive}. */
  public static NodeArchive none(ArchiveStats stats) {
    return new NodeArchive(null, null, null, stats);
  }

  /** Finds the {@link ArchiveException} among a failure's causes. Callers need not log it again. */
  public static Optional<ArchiveException> causeOf(Throwable failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof ArchiveException found) {
        return Optional.of(found);
      }
    }
    return Optional.empty();
  }

  /** The result of a read, or {@code fallback} if the read fails because of the archive. */
  public static <T> CompletableFuture<T> orElse(CompletionStage<T> read, T fallback) {
    return read.toCompletableFuture()
        .exceptionallyCompose(
            failure ->
                causeOf(failure).isPresent()
                    ? CompletableFuture.completedFuture(fallback)
                    : CompletableFuture.failedFuture(failure));
  }

  /** Converts any failure to an archive exception; an unrecognized failure counts as an outage. */
  public static ArchiveException classify(Throwable failure) {
    return causeOf(failure)
        .orElseGet(() -> new ArchiveException(Kind.UNAVAILABLE, failure.toString(), failure));
  }

  public boolean isConfigured() {
    return objects != null;
  }

  /** The ID that prefixes the keys of this node's archive objects. It can change at any time. */
  public long owner() {
    return owner.getAsLong();
  }

  public ArchiveStats stats() {
    return stats;
  }

  /** The ID that is stored in the archive; 0 while it cannot be read. */
  public int id() {
    return monitor.access().archiveId();
  }

  /**
   * Whether a partition may delete its local copies of archived segments now. The archive must be
   * responding, and every replica must have proved that it can read the archive. Replicas that have
   * been down for 20 seconds are ignored. Each object must still pass {@link #verify}.
   */
  public boolean canEvict(PartitionId id) {
    return objects != null
        && NodeClock.monotonicNanos() - evictsFromNanos >= 0
        && objects.stall().isEmpty()
        && monitor.access().canRead()
        && isSharedByReplicas(id);
  }

  /** Whether the other replicas of a partition have proved that they can read this archive. */
  public boolean isSharedByReplicas(PartitionId id) {
    return monitor.isReadableByReplicas(id.manifestPersistenceId());
  }

  /**
   * Downloads and verifies the object of an archived segment, ignoring damage to events that have
   * already been declared lost.
   */
  public CompletionStage<Done> verify(PartitionId id, Segment segment) {
    String key = ObjectKeys.of(id, segment);
    String log = id.segmentPersistenceId(segment.number());
    OffsetRanges known = segment.archived().loss().events();
    CompletionStage<Done> check =
        known.isEmpty()
            ? objects.verify(key, segment.archived().bytes(), log)
            : objects
                .findDamage(key, segment, log)
                .thenCompose(
                    damage ->
                        damage.loss().events().without(known).isEmpty()
                            ? CompletableFuture.completedStage(Done.getInstance())
                            : CompletableFuture.failedStage(moreDamage(key)));
    return checked(id, check)
        .whenComplete((done, failure) -> suspect(key, failure != null && isLost(failure)));
  }

  private ArchiveException moreDamage(String key) {
    return new ArchiveException(
        Kind.CORRUPT,
        "cannot read %s/%s: the object has further damage".formatted(location(), key));
  }

  public CompletionStage<Damage> findDamage(PartitionId id, Segment segment) {
    return objects.findDamage(
        ObjectKeys.of(id, segment), segment, id.segmentPersistenceId(segment.number()));
  }

  private void suspect(String key, boolean isBad) {
    synchronized (suspects) {
      suspects.remove(key);
      if (isBad && suspects.add(key) && suspects.size() > SUSPECTS_MAX) {
        suspects.remove(suspects.iterator().next());
      }
    }
  }

  /** Whether a recent read on this node has found this object missing or corrupt. */
  public boolean isSuspect(String key) {
    synchronized (suspects) {
      return suspects.contains(key);
    }
  }

  /** Reads the archive's ID now, because {@link #id} may be half a minute old. */
  public CompletionStage<Integer> currentId() {
    return objects.probe().thenCompose(access -> idIf(access.canRead(), access));
  }

  /** The value of {@code --archive}, for use in error and log messages. */
  public String location() {
    return objects.location();
  }

  /** The error to report if reads from the archive are hanging or failing; otherwise empty. */
  public Optional<ArchiveException> stall() {
    return objects == null
        ? Optional.empty()
        : objects.stall().or(() -> Optional.ofNullable(reads.outage()));
  }

  /** Verifies that this node has all messages of a sealed segment on its disk. */
  public CompletionStage<Done> verifyLocal(PartitionId id, Segment segment) {
    return objects.verifyLocal(id.segmentPersistenceId(segment.number()), segment);
  }

  /** Counts a check's outcome and logs outages. The caller reports missing or corrupt objects. */
  private CompletionStage<Done> checked(PartitionId id, CompletionStage<Done> check) {
    return check.whenComplete(
        (done, failure) -> {
          if (failure == null) {
            checks.succeeded();
            return;
          }
          monitor.suspect(); // the archive may have been replaced, so probe it early
          if (isLost(failure)) {
            stats.failed(Operation.CHECK);
          } else {
            evictsFromNanos = NodeClock.monotonicNanos() + EVICTION_PAUSE_NANOS;
            checks.failed(id, classify(failure), "");
          }
        });
  }

  /** Logs that a segment is uploaded again, because its object is missing or corrupt. */
  public void reportRepair(PartitionId id, Segment segment, Throwable failure) {
    Incident.ARCHIVE_DAMAGE.report();
    String suffix = repairLines.suffix(NodeClock.monotonicNanos());
    if (suffix != null) {
      LOG.warn(
          "partition {}: {}. {}The segment is still on the disk, and is uploaded again{}",
          id,
          classify(failure).getMessage(),
          isElsewhere(segment) ? "It was uploaded to a different archive. " : "",
          suffix);
    }
  }

  /** Whether a segment is known to have been uploaded to an archive with another ID. */
  private boolean isElsewhere(Segment segment) {
    int uploadedTo = segment.archived().archiveId();
    return uploadedTo != 0 && id() != 0 && uploadedTo != id();
  }

  /**
   * Reports the evicted segments of a partition whose objects are missing or corrupt. The problem
   * remains in the statistics until the next call for that partition.
   */
  public void reportLost(PartitionId id, Collection<BadObject> bad) {
    String problem = "";
    if (!bad.isEmpty()) {
      Incident.ARCHIVE_DAMAGE.report();
      BadObject first = bad.iterator().next();
      problem =
          "partition %s: %s missing or corrupt (%s). %s"
              .formatted(
                  id,
                  bad.size() == 1
                      ? "the object of 1 evicted segment is"
                      : "the objects of " + bad.size() + " evicted segments are",
                  first.reason(),
                  advice(id, first.segment()));
    }
    String suffix =
        stats.setProblem(id, problem) && !bad.isEmpty()
            ? lossLines.suffix(NodeClock.monotonicNanos())
            : null;
    if (suffix != null) {
      LOG.error("{}{}", problem, suffix);
    }
  }

  private String advice(PartitionId id, Segment segment) {
    return isElsewhere(segment)
        ? "They were uploaded to a different archive, whose ID is %s. Channels that need them wait until you copy them here or restore the previous --archive"
            .formatted(ArchiveMonitor.name(segment.archived().archiveId()))
        : "Channels that need offsets %d to %d wait. Check --archive, or put the object back. If it is permanently lost, give up on its messages with: herald topic skip-lost %s"
            .formatted(segment.baseOffset(), segment.endOffset() - 1, id.topic());
  }

  /** Reports that an object exists but was missing from a listing, and returns the error text. */
  public String reportUnlisted(PartitionId id, Segment segment) {
    String problem =
        "the listing of %s is incomplete: it lacks %s, which exists"
            .formatted(location(), ObjectKeys.of(id, segment));
    deletes.failed(id, new ArchiveException(Kind.UNAVAILABLE, problem), "");
    return problem;
  }

  /** Whether a failure means that an object is missing or corrupt, as opposed to an outage. */
  public static boolean isLost(Throwable failure) {
    Kind kind = classify(failure).kind();
    return kind == Kind.MISSING || kind == Kind.CORRUPT;
  }

  /**
   * The archive's ID. Fails unless the latest probe could both write to and read from the archive,
   * so that the node does not keep uploading objects that it cannot read back.
   */
  private CompletionStage<Integer> writableId() {
    return monitor.probed().thenCompose(access -> idIf(access.canUpload(), access));
  }

  private static CompletionStage<Integer> idIf(boolean isUsable, Access access) {
    return isUsable
        ? CompletableFuture.completedStage(access.archiveId())
        : CompletableFuture.failedStage(new ArchiveException(Kind.UNAVAILABLE, access.problem()));
  }

  /** Whether this node's last upload failed because the object store was unavailable. */
  public boolean isFailingUploads() {
    return uploads.outage() != null;
  }

  /** Uploads and verifies a sealed segment. Pass any failure to {@link #uploadFailed}. */
  public CompletionStage<ArchivedCopy> upload(PartitionId id, Segment segment, long attempt) {
    String log = id.segmentPersistenceId(segment.number());
    return write(
        id, segment, attempt, key -> objects.upload(log, segment, key).thenApply(Uploaded::bytes));
  }

  /**
   * Copies an object from another owner's key prefix to this node's. Only one copy runs at a time,
   * so that copies do not block uploads.
   */
  public synchronized CompletionStage<ArchivedCopy> copy(
      PartitionId id, Segment segment, long attempt) {
    long bytes = segment.archived().bytes();
    Function<String, CompletionStage<Long>> copy =
        key -> objects.copy(ObjectKeys.of(id, segment), bytes, key).thenApply(done -> bytes);
    CompletableFuture<ArchivedCopy> copied =
        lastCopy.thenComposeAsync(
            any -> write(id, segment, attempt, copy), materializer.executionContext());
    lastCopy = copied.exceptionally(failure -> null);
    return copied;
  }

  /**
   * Writes an object. Waits for the first probe of the archive, because that probe may change this
   * node's owner ID, which is part of the object's key.
   */
  private CompletionStage<ArchivedCopy> write(
      PartitionId id, Segment segment, long attempt, Function<String, CompletionStage<Long>> put) {
    return writableId()
        .thenCompose(
            archiveId -> {
              long own = owner();
              return put.apply(ObjectKeys.of(id, segment.baseOffset(), own, attempt))
                  .thenApply(
                      bytes -> uploaded(new ArchivedCopy(own, attempt, bytes, false, archiveId)));
            });
  }

  private ArchivedCopy uploaded(ArchivedCopy copy) {
    uploads.succeeded();
    stats.addUploadedBytes(copy.bytes());
    return copy;
  }

  /** Reports the failed upload of a segment that still exists, and returns the kind of failure. */
  public Kind uploadFailed(PartitionId id, Throwable failure) {
    ArchiveException reason = classify(failure);
    monitor.suspect();
    uploads.failed(id, reason, "The segment stays on the disk, and the upload is retried later");
    return reason.kind();
  }

  /** Fails a read if the archive hangs, so that the client sees the cause instead of a timeout. */
  public <T> CompletionStage<T> unlessHanging(CompletionStage<T> read) {
    if (objects == null) {
      return read;
    }
    CompletableFuture<T> result = read.toCompletableFuture().copy();
    Cancellable timer =
        materializer
            .system()
            .scheduler()
            .scheduleWithFixedDelay(
                Timeouts.ARCHIVE_WAIT,
                Duration.ofSeconds(1),
                () -> stall().ifPresent(result::completeExceptionally),
                materializer.executionContext());
    return result.whenComplete((value, failure) -> timer.cancel());
  }

  /** The error for a new read while an earlier one is hanging; null if the read may proceed. */
  public ArchiveException readRejection() {
    Probe waiting = probe.get();
    boolean isHanging =
        waiting != null && NodeClock.monotonicNanos() - waiting.startNanos() > HANGING_NANOS;
    return isHanging ? reads.outage() : null;
  }

  /**
   * Streams the events of an archived segment, or fails with an {@link ArchiveException} if any is
   * missing. The stream may be run only once.
   *
   * @param current supplies the segment's manifest entry, or null once the segment is deleted
   */
  public Source<EventEnvelope, NotUsed> read(
      String persistenceId, Segment segment, long fromSequenceNr, Supplier<Segment> current) {
    Probe own = new Probe(NodeClock.monotonicNanos());
    if (reads.outage() != null) {
      probe.compareAndSet(null, own);
    }
    AtomicBoolean hasStarted = new AtomicBoolean();
    return events(persistenceId, segment, fromSequenceNr)
        .map(
            event -> {
              if (!hasStarted.getAndSet(true)) {
                probe.compareAndSet(own, null);
                reads.succeeded();
              }
              return event;
            })
        .mapError(
            Throwable.class,
            failure -> {
              ArchiveException reason = classify(failure);
              if (current.get() != null) { // if the segment was deleted, a failure is expected
                readFailed(persistenceId, segment, reason);
              }
              return reason;
            })
        .watchTermination(
            (value, end) -> {
              var unused = end.whenComplete((done, failure) -> probe.compareAndSet(own, null));
              return value;
            });
  }

  /** Streams a segment's events, except those that have been declared lost. */
  private Source<EventEnvelope, NotUsed> events(String log, Segment segment, long from) {
    OffsetRanges intact = segment.archived().loss().intactEvents(from);
    if (objects == null && !intact.isEmpty()) {
      return Source.failed(new ArchiveException(Kind.UNAVAILABLE, "this node has no --archive"));
    }
    String key = ObjectKeys.of(PartitionId.of(log), segment);
    IntFunction<Source<EventEnvelope, NotUsed>> run =
        n -> objects.read(key, segment.archived().bytes(), log, intact.start(n), intact.end(n) - 1);
    return intact.rangeCount() == 1
        ? run.apply(0)
        : Source.from(IntStream.range(0, intact.rangeCount()).boxed().toList())
            .flatMapConcat(run::apply);
  }

  private void readFailed(String persistenceId, Segment segment, ArchiveException reason) {
    PartitionId where = PartitionId.of(persistenceId);
    if (isLost(reason)) {
      suspect(ObjectKeys.of(where, segment), true);
    }
    monitor.suspect();
    reads.failed(where, reason, advice(where, segment));
  }

  /** The sizes, by key, of a partition's objects under the key prefixes of these owners. */
  public CompletionStage<Map<String, Long>> list(PartitionId id, Set<Long> owners) {
    return cleanUp(
        id,
        () ->
            Source.from(owners)
                .flatMapConcat(each -> objects.list(ObjectKeys.prefix(each, id)))
                .runWith(Sink.seq(), materializer)
                .thenApply(
                    all ->
                        all.stream()
                            .collect(Collectors.toMap(Listed::key, Listed::bytes, Math::max)))
                .whenComplete((all, failure) -> listed(failure)));
  }

  /**
   * Records the outcome of listing objects. A successful listing clears only an earlier listing
   * failure. It does not clear a failed deletion, because the archive may still deny deletions.
   */
  private void listed(Throwable failure) {
    if (failure == null) {
      deletes.recoveredFrom(listFailure);
    } else {
      listFailure = classify(failure);
    }
  }

  /** Whether a key names an object that Herald wrote under this node's current owner ID. */
  public boolean isOwn(PartitionId id, String key) {
    return key.startsWith(ObjectKeys.prefix(owner(), id)) && ObjectKeys.baseOffset(key) >= 0;
  }

  /**
   * Deletes the given objects, skipping any that this node does not own. First waits for
   * confirmation that no other data directory uses the same ID as this node's.
   */
  public CompletionStage<Done> delete(PartitionId id, List<String> obsolete) {
    Supplier<CompletionStage<Done>> step =
        () ->
            Source.from(obsolete)
                .filter(key -> isOwn(id, key))
                .mapAsyncUnordered(CONCURRENT_DELETES, objects::delete)
                .runForeach(done -> deletes.succeeded(), materializer);
    return objects.whenConfirmed().thenCompose(confirmed -> cleanUp(id, step));
  }

  /** Runs one cleanup at a time, so that cleanups do not use up the connections that reads need. */
  private synchronized <T> CompletionStage<T> cleanUp(
      PartitionId id, Supplier<CompletionStage<T>> step) {
    CompletableFuture<T> result =
        lastCleanup.thenComposeAsync(any -> step.get(), materializer.executionContext());
    lastCleanup =
        result.exceptionally(
            failure -> {
              deletes.failed(id, classify(failure), "The deletion is retried later");
              return null;
            });
    return result;
  }
}
