package io.herald.broker.archive;

import akka.Done;
import akka.NotUsed;
import akka.persistence.query.EventEnvelope;
import akka.stream.Materializer;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.ArchiveStats.Operation;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The archive, as all partitions of a node use it. It counts and logs failures; the callers retry.
 * Without {@code --archive}, only {@link #read} may be used, and it fails. Thread-safe.
 */
public final class NodeArchive {
  /** How long a request waits for archived data that it can do without. */
  public static final Duration OPTIONAL_WAIT = Duration.ofSeconds(5);

  private static final int CONCURRENT_DELETES = 4;

  /** During an outage, further reads fail at once when a read has been waiting this long. */
  private static final long HANGING_NANOS = Duration.ofSeconds(1).toNanos();

  private final SegmentArchive objects; // null without --archive
  private final LongSupplier owner;
  private final Materializer materializer;
  private final ArchiveHealth uploads;
  private final ArchiveHealth reads;
  private final ArchiveHealth deletes;
  private final ArchiveStats stats;
  private final AtomicReference<Probe> probe = new AtomicReference<>();
  private CompletableFuture<?> lastCleanup = CompletableFuture.completedFuture(null);

  /** A read that started during an outage and has no result yet. */
  private record Probe(long startNanos) {}

  /** Creates the archive; {@code owner} supplies {@link ObjectKeys#owner}. */
  public NodeArchive(
      SegmentArchive objects, LongSupplier owner, Materializer materializer, ArchiveStats stats) {
    this.objects = objects;
    this.owner = owner;
    this.materializer = materializer;
    this.stats = stats;
    this.uploads = new ArchiveHealth(Operation.UPLOAD, stats);
    this.reads = new ArchiveHealth(Operation.READ, stats);
    this.deletes = new ArchiveHealth(Operation.DELETE, stats);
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

  /** Whether the object store failed the last upload on this node. */
  public boolean isFailingUploads() {
    return uploads.outage() != null;
  }

  /**
   * Uploads and verifies a sealed segment. The caller passes a failure to {@link #uploadFailed}.
   */
  public CompletionStage<SegmentArchive.Uploaded> upload(
      PartitionId id, Segment segment, String key) {
    return objects
        .upload(id.segmentPersistenceId(segment.number()), segment, key)
        .thenApply(
            uploaded -> {
              uploads.succeeded();
              stats.addUploadedBytes(uploaded.bytes());
              return uploaded;
            });
  }

  /** Reports the failed upload of a segment that still exists, and returns the kind of failure. */
  public Kind uploadFailed(PartitionId id, Throwable failure) {
    ArchiveException reason = classify(failure);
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
