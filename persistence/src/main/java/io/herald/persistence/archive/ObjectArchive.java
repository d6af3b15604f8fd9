package io.herald.persistence.archive;

import akka.Done;
import akka.NotUsed;
import akka.actor.ClassicActorSystemProvider;
import akka.japi.Pair;
import akka.persistence.query.EventEnvelope;
import akka.stream.javadsl.Source;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.concurrent.Failures;
import io.herald.common.file.IoCallable;
import io.herald.common.format.LaterFormatException;
import io.herald.config.ArchiveSettings;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.ObjectStore.Digest;
import io.herald.persistence.archive.ObjectStore.Page;
import io.herald.persistence.journal.ByteThrottle;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.LogBundle;
import io.herald.persistence.journal.LogBundleReader;
import io.herald.persistence.journal.LogSource;
import io.herald.persistence.journal.PieceStream;
import io.herald.persistence.journal.RecordBlocks;
import io.herald.persistence.partition.ArchivedCopy.Loss;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.message.MessageBatch;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Archives the segments of the {@link EmbeddedStore} in an {@link ObjectStore}, each as one {@link
 * LogBundle}. Uploads, reads and other requests have separate threads, so that a backlog of one
 * kind does not delay the others. Only uploads and copies have a rate limit.
 */
public final class ObjectArchive implements SegmentArchive {
  /** How long an operation may make no progress. */
  static final String TIMEOUT = "herald.archive.timeout";

  /** A request without progress for this long counts as hanging, well before it times out. */
  private static final Duration STALL = Duration.ofSeconds(5);

  private static final int PAGE_OBJECTS = 1000;
  private static final int COPY_RANGE_BYTES = 1000 << 10;

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_=-][A-Za-z0-9._=-]{0,199}");

  private final ClassicActorSystemProvider system;
  private final String location;
  private final ObjectStore store;
  private final Workers uploads;
  private final Workers localChecks;
  private final Workers reads;
  private final Workers checks;
  private final Workers requests;
  private final ArchiveOwner owner;
  private final ArchiveProbe probe;
  private final RangeReader.Shared shared;

  ObjectArchive(
      ClassicActorSystemProvider system,
      String location,
      ObjectStore store,
      Duration timeout,
      HeapBudget budget,
      long uploadRate,
      ArchiveOwner owner) {
    this.system = system;
    this.location = location;
    this.store = store;
    this.uploads = new Workers("herald-archive-upload", 4, timeout, pauses(uploadRate));
    this.localChecks = new Workers("herald-archive-local", 2, timeout);
    this.reads = new Workers("herald-archive-read", 8, timeout);
    this.checks = new Workers("herald-archive-check", 4, timeout);
    this.requests = new Workers("herald-archive", 4, timeout);
    this.owner = owner;
    this.probe = new ArchiveProbe(store, requests, location, owner);
    this.shared = RangeReader.Shared.of(store, timeout, budget);
    system.classicSystem().registerOnTermination(this::close);
  }

  private static LongUnaryOperator pauses(long bytesPerSecond) {
    if (bytesPerSecond == 0) {
      return bytes -> 0;
    }
    var throttle = new ByteThrottle(bytesPerSecond, NodeClock.monotonicNanos());
    return bytes -> throttle.charge(bytes, NodeClock.monotonicNanos());
  }

  /**
   * Opens the configured archive, if any, without contacting it. The archive is closed when the
   * actor system terminates.
   *
   * @param owner reads the data directory's owner ID; called only if there is an archive
   */
  public static Optional<SegmentArchive> open(
      ClassicActorSystemProvider system, ArchiveSettings settings, Supplier<ArchiveOwner> owner) {
    if (!settings.isEnabled()) {
      return Optional.empty();
    }
    Duration timeout = system.classicSystem().settings().config().getDuration(TIMEOUT);
    Path seen = directory(system).resolve("archive");
    ObjectStore store =
        settings.directory().isPresent()
            ? new DirectoryStore(settings.directory().orElseThrow(), seen)
            : s3(settings, timeout);
    return Optional.of(
        new ObjectArchive(
            system,
            settings.location(),
            store,
            timeout,
            HeapBudget.READS,
            settings.archiveUploadRate(),
            owner.get()));
  }

  private static Path directory(ClassicActorSystemProvider system) {
    return EmbeddedStore.of(system).dataDirectory().path();
  }

  static ObjectStore s3(ArchiveSettings settings, Duration timeout) {
    try {
      return S3Store.of(settings, timeout);
    } catch (NoClassDefFoundError e) {
      throw new IllegalStateException(
          "an archive in S3 needs s3 and url-connection-client"
              + " from software.amazon.awssdk on the class path",
          e);
    }
  }

  @Override
  public String location() {
    return location;
  }

  @Override
  public String directoryId() {
    return owner.id();
  }

  @Override
  public CompletionStage<Done> whenConfirmed() {
    return owner.whenConfirmed();
  }

  @Override
  public CompletionStage<Access> probe() {
    return probe.run();
  }

  @Override
  public CompletionStage<Done> verifyProof(String proof) {
    return run(requests, "read", proof.split(" ", -1)[0], () -> probe.verify(proof));
  }

  @Override
  public Optional<ArchiveException> stall() {
    return Stream.of(reads, checks, requests)
        .map(Workers::silence)
        .max(Comparator.naturalOrder())
        .filter(silence -> silence.compareTo(STALL) >= 0)
        .map(silence -> "%s has not responded for %d s".formatted(location, silence.toSeconds()))
        .map(message -> new ArchiveException(Kind.UNAVAILABLE, message));
  }

  static boolean isKey(String key) {
    return Stream.of(key.split("/", -1)).allMatch(NAME.asMatchPredicate());
  }

  private static void checkKey(String key) {
    if (!isKey(key)) {
      throw new IllegalArgumentException("invalid archive key: " + key);
    }
  }

  @Override
  public CompletionStage<Uploaded> upload(String persistenceId, Segment segment, String key) {
    checkKey(key);
    CompletableFuture<Uploaded> uploaded =
        bundle(persistenceId)
            .thenCompose(bundle -> uploads.submit(() -> upload(bundle, segment, key)));
    return reported("upload", key, uploaded);
  }

  private CompletableFuture<LogBundle> bundle(String persistenceId) {
    return LogBundle.of(system, persistenceId)
        .exceptionallyCompose(failure -> CompletableFuture.failedFuture(local(failure)));
  }

  private Uploaded upload(LogBundle bundle, Segment segment, String key) throws IOException {
    try (bundle) {
      Digest digest = load(bundle, segment);
      store.put(key, bundle::stream, digest);
      shared.indexes().forget(key);
      return new Uploaded(digest.bytes());
    }
  }

  /** Reads the local segment and checks that it has every message that the manifest lists. */
  private static Digest load(LogBundle bundle, Segment segment) throws ArchiveException {
    var found = new AtomicLong();
    try {
      bundle.load(
          event -> {
            // Ignore batches past the segment's end: a former leader's unacknowledged writes.
            MessageBatch batch = ((MessagesAppended) event).batch();
            found.addAndGet(batch.baseOffset() < segment.endOffset() ? batch.count() : 0);
            Workers.progress();
          });
      if (found.get() < segment.messageCount()) {
        throw new IOException(
            "it has %d of %d messages".formatted(found.get(), segment.messageCount()));
      }
      return Digest.of(bundle::stream);
    } catch (IOException | RuntimeException e) {
      throw local(e);
    }
  }

  private static ArchiveException local(Throwable failure) {
    Throwable cause = Failures.unwrap(failure);
    return new ArchiveException(
        Kind.LOCAL, "the local segment is unusable: " + FileErrors.describe(cause), cause);
  }

  @Override
  public CompletionStage<Done> verifyLocal(String persistenceId, Segment segment) {
    return bundle(persistenceId)
        .thenCompose(bundle -> localChecks.submit(() -> verifyLocal(bundle, segment)));
  }

  private static Done verifyLocal(LogBundle bundle, Segment segment) throws IOException {
    try (bundle) {
      var unused = load(bundle, segment);
      return Done.getInstance();
    }
  }

  @Override
  public CompletionStage<Done> verify(String key, long bytes, String persistenceId) {
    checkKey(key);
    return run(checks, "read", key, () -> verify(shared, key, bytes, persistenceId));
  }

  static Done verify(RangeReader.Shared shared, String key, long bytes, String persistenceId)
      throws IOException {
    shared.indexes().forget(key); // verify the stored object, not a cached index
    try (var ranges = new RangeReader(shared, key, bytes)) {
      LogBundleReader.verify(ranges, persistenceId);
      return Done.getInstance();
    } catch (LogBundleReader.CorruptException e) {
      throw new ArchiveException(Kind.CORRUPT, e.getMessage(), e);
    } finally {
      shared.indexes().forget(key);
    }
  }

  @Override
  public CompletionStage<Damage> findDamage(String key, Segment segment, String persistenceId) {
    checkKey(key);
    return run(checks, "read", key, () -> salvage(key, segment, persistenceId));
  }

  private Damage salvage(String key, Segment segment, String persistenceId) throws IOException {
    shared.indexes().forget(key);
    try (var ranges = new RangeReader(shared, key, segment.archived().bytes())) {
      var finder = new DamageFinder(segment);
      new LogBundleReader(system, ranges, persistenceId, 1, Long.MAX_VALUE).salvage(finder);
      return finder.result();
    } catch (LogBundleReader.CorruptException e) {
      return new Damage(Loss.of(segment), 0);
    } catch (ArchiveException e) {
      if (e.kind() == Kind.UNAVAILABLE) {
        throw e;
      }
      return new Damage(Loss.of(segment), 0);
    }
  }

  @Override
  public CompletionStage<Done> copy(String key, long bytes, String newKey) {
    checkKey(key);
    checkKey(newKey);
    ObjectStore.Content content = () -> download(key, bytes);
    return run(
        uploads,
        "copy",
        key,
        () -> {
          store.put(newKey, content, Digest.of(content));
          return Done.getInstance();
        });
  }

  @Override
  public Source<EventEnvelope, NotUsed> read(
      String key, long bytes, String persistenceId, long fromSequenceNr, long toSequenceNr) {
    checkKey(key);
    return Source.<List<EventEnvelope>, Pair<RangeReader, LogBundleReader>>unfoldResourceAsync(
            () -> {
              var ranges = new RangeReader(shared, key, bytes);
              var events =
                  new LogBundleReader(system, ranges, persistenceId, fromSequenceNr, toSequenceNr);
              return CompletableFuture.completedFuture(Pair.create(ranges, events));
            },
            reader -> run(reads, "read", key, () -> nextChunk(reader, key)),
            reader -> {
              reader.first().close();
              return CompletableFuture.completedFuture(Done.getInstance());
            })
        .mapConcat(chunk -> chunk);
  }

  private Optional<List<EventEnvelope>> nextChunk(
      Pair<RangeReader, LogBundleReader> reader, String key) throws IOException {
    try {
      return Optional.of(reader.second().next()).filter(events -> !events.isEmpty());
    } catch (LogBundleReader.CorruptException e) {
      shared.indexes().forget(key); // the operator may replace the corrupt object
      throw new ArchiveException(Kind.CORRUPT, e.getMessage(), e);
    } catch (LaterFormatException e) {
      shared.indexes().forget(key);
      throw e; // counts as unavailable, so the object is neither replaced nor declared lost
    } catch (IOException e) {
      if (reader.first().isClosed()) {
        return Optional.empty(); // the stream was canceled; the store has not failed
      }
      throw e;
    }
  }

  @Override
  public LogSource records(String key, long bytes, String persistenceId, long from, long to) {
    checkKey(key);
    var ranges = new RangeReader(shared, key, bytes);
    var records = new LogBundleReader(ranges, persistenceId, from, to);
    return records(
        ranges,
        records,
        copy -> Workers.await(run(checks, "read", key, copy).toCompletableFuture()));
  }

  /** Runs a read with a timeout, and names the object if it fails. */
  interface Reads {
    boolean await(IoCallable<Boolean> read) throws IOException;
  }

  static LogSource records(RangeReader ranges, LogBundleReader records, Reads reads) {
    return new LogSource() {
      @Override
      public boolean read(RecordBlocks.Writer target) throws IOException {
        IoCallable<Boolean> copy =
            () -> {
              try {
                return records.copyTo(target);
              } catch (LogBundleReader.CorruptException e) {
                throw new ArchiveException(Kind.CORRUPT, e.getMessage(), e);
              }
            };
        return reads.await(copy);
      }

      @Override
      public String damage() {
        return "";
      }

      @Override
      public void close() {
        ranges.close();
      }
    };
  }

  @Override
  public CompletionStage<Done> delete(String key) {
    checkKey(key);
    return run(
        requests,
        "delete",
        key,
        () -> {
          store.delete(key);
          shared.indexes().forget(key);
          return Done.getInstance();
        });
  }

  @Override
  public Source<Listed, NotUsed> list(String prefix) {
    checkKey(prefix.isEmpty() || prefix.endsWith("/") ? prefix + "any" : "");
    return Source.<Optional<Page>, List<Listed>>unfoldAsync(
            Optional.empty(),
            last ->
                last.isPresent() && last.get().next().isEmpty()
                    ? CompletableFuture.completedFuture(Optional.empty())
                    : run(requests, "list", prefix, () -> nextPage(prefix, last)))
        .mapConcat(objects -> objects);
  }

  private Optional<Pair<Optional<Page>, List<Listed>>> nextPage(String prefix, Optional<Page> last)
      throws IOException {
    Page page = store.list(prefix, last.flatMap(Page::next), PAGE_OBJECTS);
    return Optional.of(Pair.create(Optional.of(page), page.objects()));
  }

  private <T> CompletionStage<T> run(Workers workers, String verb, String key, IoCallable<T> work) {
    return reported(verb, key, workers.submit(work));
  }

  /** Turns any failure into an exception that names the object. */
  private <T> CompletionStage<T> reported(String verb, String key, CompletableFuture<T> outcome) {
    var result = new CompletableFuture<T>();
    var unused =
        outcome.whenComplete(
            (value, failure) -> {
              if (failure == null) {
                result.complete(value);
                return;
              }
              Throwable cause = Failures.unwrap(failure);
              Kind kind = cause instanceof ArchiveException known ? known.kind() : Kind.UNAVAILABLE;
              String message =
                  "cannot %s %s/%s: %s".formatted(verb, location, key, FileErrors.describe(cause));
              result.completeExceptionally(new ArchiveException(kind, message, cause));
            });
    return result;
  }

  void close() {
    Stream.of(uploads, localChecks, reads, checks, requests, shared.ahead())
        .forEach(Workers::close);
    store.close();
    shared.indexes().clear();
  }

  /** The bytes of an object, one range at a time. */
  private InputStream download(String key, long bytes) {
    var position = new AtomicLong();
    IoCallable<ByteBuffer> next =
        () -> {
          long from = position.getAndAdd(COPY_RANGE_BYTES);
          int count = (int) Math.min(COPY_RANGE_BYTES, bytes - from);
          return count > 0 ? ByteBuffer.wrap(store.get(key, bytes, from, count)) : null;
        };
    return new PieceStream(List.of(next));
  }
}
