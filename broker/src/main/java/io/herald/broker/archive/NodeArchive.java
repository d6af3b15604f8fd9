package io.herald.broker.archive;

import akka.Done;
import akka.NotUsed;
import akka.actor.Scheduler;
import akka.persistence.query.EventEnvelope;
import akka.stream.Materializer;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.ArchiveStats.Operation;
import io.herald.config.LogLimit;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.replicated.status.PeerArchives;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The archive, as all partitions of a node use it. It counts and logs failures; the callers retry.
 * Without {@code --archive}, only {@link #read} may be used, and it fails. Thread-safe.
 */
public final class NodeArchive {
  /** How long a request waits for archived data that it can do without. */
  public static final Duration OPTIONAL_WAIT = Duration.ofSeconds(5);

  private static final Logger LOG = LoggerFactory.getLogger(NodeArchive.class);
  private static final int CONCURRENT_DELETES = 4;

  /** During an outage, further reads fail at once when a read has been waiting this long. */
  private static final long HANGING_NANOS = Duration.ofSeconds(1).toNanos();

  /** After the archive has failed to verify an object, evictions pause for this long. */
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
  private volatile long evictsFromNanos = System.nanoTime();
  private final AtomicReference<Probe> probe = new AtomicReference<>();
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
    this.monitor = new ArchiveMonitor(objects, peers, stats, System::nanoTime);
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

  /** The archive failure that caused this one, which has then been logged already. */
  public static Optional<ArchiveException> causeOf(Throwable failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof ArchiveException found) {
        return Optional.of(found);
      }
    }
    return Optional.empty();
  }

  /** The result of a read, or {@code fallback} if the archive fails it. */
  public static <T> CompletableFuture<T> orElse(CompletionStage<T> read, T fallback) {
    return read.toCompletableFuture()
        .exceptionallyCompose(
            failure ->
                causeOf(failure).isPresent()
                    ? CompletableFuture.completedFuture(fallback)
                    : CompletableFuture.failedFuture(failure));
  }

  private static ArchiveException classify(Throwable failure) {
    return causeOf(failure)
        .orElseGet(() -> new ArchiveException(Kind.UNAVAILABLE, failure.toString(), failure));
  }

  public boolean isConfigured() {
    return objects != null;
  }

  /** The owner of the objects that this node uploads and may delete. */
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
   * Whether a partition may evict segments now: the archive responds, and every replica has proved
   * that it can read it. A replica that has been down for 20 seconds does not count. Each object
   * must still pass {@link #verify}.
   */
  public boolean canEvict(PartitionId id) {
    return objects != null
        && System.nanoTime() - evictsFromNanos >= 0
        && objects.stall().isEmpty()
        && monitor.isReadableByReplicas(id.manifestPersistenceId());
  }

  /** Downloads the object of an archived segment and verifies its content. */
  public CompletionStage<Done> verify(PartitionId id, Segment segment) {
    String log = id.segmentPersistenceId(segment.number());
    return checked(id, objects.verify(ObjectKeys.of(id, segment), segment.archived().bytes(), log));
  }

  /** Verifies that the object of an archived segment exists and has the right size. */
  public CompletionStage<Done> verifySize(PartitionId id, Segment segment) {
    return checked(id, objects.verifySize(ObjectKeys.of(id, segment), segment.archived().bytes()));
  }

  /** Verifies that this node has all messages of a sealed segment on its disk. */
  public CompletionStage<Done> verifyLocal(PartitionId id, Segment segment) {
    return objects.verifyLocal(id.segmentPersistenceId(segment.number()), segment);
  }

  /** Reports an outage. The caller reports a bad object, because it knows the consequences. */
  private CompletionStage<Done> checked(PartitionId id, CompletionStage<Done> check) {
    return check.whenComplete(
        (done, failure) -> {
          if (failure == null) {
            checks.succeeded();
            return;
          }
          monitor.suspect(); // a missing object may mean a different archive
          if (isLost(failure)) {
            stats.failed(Operation.CHECK);
          } else {
            evictsFromNanos = System.nanoTime() + EVICTION_PAUSE_NANOS;
            checks.failed(id, classify(failure), "");
          }
        });
  }

  /** Logs that a segment is uploaded again, because its object is missing or corrupt. */
  public void reportRepair(PartitionId id, Segment segment, Throwable failure) {
    String suffix = repairLines.suffix(System.nanoTime());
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

  /** Whether a failure means that an object is missing or corrupt, as opposed to an outage. */
  public static boolean isLost(Throwable failure) {
    Kind kind = classify(failure).kind();
    return kind == Kind.MISSING || kind == Kind.CORRUPT;
  }

  /** Fails unless the latest probe could write and read, so that useless objects never pile up. */
  private CompletionStage<Integer> writableId() {
    return monitor
        .probed()
        .thenCompose(
            access ->
                access.canUpload()
                    ? CompletableFuture.completedStage(access.archiveId())
                    : CompletableFuture.failedStage(
                        new ArchiveException(Kind.UNAVAILABLE, access.problem())));
  }

  /** Whether the object store failed the last upload on this node. */
  public boolean isFailingUploads() {
    return uploads.outage() != null;
  }

  /**
   * Uploads and verifies a sealed segment. The caller passes a failure to {@link #uploadFailed}.
   */
  public CompletionStage<ArchivedCopy> upload(PartitionId id, Segment segment, long attempt) {
    long own = owner();
    String key = ObjectKeys.of(id, segment.baseOffset(), own, attempt);
    String log = id.segmentPersistenceId(segment.number());
    return writableId()
        .thenCompose(
            archiveId ->
                objects
                    .upload(log, segment, key)
                    .thenApply(
                        uploaded ->
                            uploaded(
                                new ArchivedCopy(
                                    own, attempt, uploaded.bytes(), false, archiveId))));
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

  /** Why a read should fail at once instead of waiting behind others that hang; otherwise null. */
  public ArchiveException readRefusal() {
    Probe waiting = probe.get();
    boolean isHanging = waiting != null && System.nanoTime() - waiting.startNanos() > HANGING_NANOS;
    return isHanging ? reads.outage() : null;
  }

  /**
   * Streams the events of an archived segment; run it once. It never ends early, but fails with an
   * {@link ArchiveException}.
   *
   * @param current the segment's entry in the manifest; null once it has been deleted
   */
  public Source<EventEnvelope, NotUsed> read(
      String persistenceId, Segment segment, long fromSequenceNr, Supplier<Segment> current) {
    Probe own = new Probe(System.nanoTime());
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
              if (current.get() != null) { // otherwise retention has deleted the object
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

  private Source<EventEnvelope, NotUsed> events(String log, Segment segment, long from) {
    return objects == null
        ? Source.failed(new ArchiveException(Kind.UNAVAILABLE, "this node has no --archive"))
        : objects.read(
            ObjectKeys.of(PartitionId.of(log), segment), segment.archived().bytes(), log, from);
  }

  private void readFailed(String persistenceId, Segment segment, ArchiveException reason) {
    PartitionId where = PartitionId.of(persistenceId);
    String advice =
        ("Channels that need offsets %d to %d wait. Put the object back, or give up on these"
                + " messages with: herald channel seek %s CHANNEL --partition %d --to offset:%d")
            .formatted(
                segment.baseOffset(),
                segment.endOffset() - 1,
                where.topic(),
                where.index(),
                segment.endOffset());
    monitor.suspect();
    reads.failed(where, reason, advice);
  }

  /** The keys of this owner's objects for a partition. */
  public CompletionStage<List<String>> list(PartitionId id) {
    return cleanUp(
        id,
        () ->
            objects
                .list(ObjectKeys.prefix(owner(), id))
                .map(SegmentArchive.Listed::key)
                .runWith(Sink.seq(), materializer));
  }

  /** Deletes objects that no manifest refers to. The objects of other owners are left alone. */
  public CompletionStage<Done> delete(PartitionId id, List<String> obsolete) {
    String prefix = ObjectKeys.prefix(owner(), id);
    return cleanUp(
        id,
        () ->
            Source.from(obsolete)
                .filter(key -> key.startsWith(prefix))
                .mapAsyncUnordered(CONCURRENT_DELETES, objects::delete)
                .runForeach(done -> deletes.succeeded(), materializer));
  }

  /** Runs one cleanup at a time, so that many partitions leave connections for reads. */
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
