package io.herald.persistence.archive;

import com.typesafe.config.ConfigFactory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.common.file.IoCallable;
import io.herald.config.ArchiveSettings;
import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.LogBundleReader;
import io.herald.persistence.journal.LogSource;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/** Reads an archive without a running node. It never writes to the archive. */
public final class OfflineArchive implements AutoCloseable {
  private final String location;
  private final Workers reads;
  private final RangeReader.Shared shared;

  /** Creates a reader without contacting the archive. The settings must specify an archive. */
  public OfflineArchive(ArchiveSettings settings) {
    Duration timeout = timeout();
    ObjectStore store = open(settings);
    this.location = settings.location();
    this.reads = new Workers("herald-archive-check", 1, timeout);
    this.shared = RangeReader.Shared.of(store, timeout, HeapBudget.READS);
  }

  /** How long a request to an object store may make no progress. */
  public static Duration timeout() {
    return ConfigFactory.load().getDuration(ObjectArchive.TIMEOUT);
  }

  /** Opens a bucket, or a directory that is in use already, without contacting it. */
  public static ObjectStore open(ArchiveSettings settings) {
    return settings.directory().isPresent()
        ? DirectoryStore.existing(settings.directory().orElseThrow())
        : ObjectArchive.s3(settings, timeout());
  }

  /**
   * Prepares a directory for {@link #open}, unless it is in use already. It must be empty, and is
   * created if its parent exists.
   */
  public static void initialize(Path directory) throws IOException {
    DirectoryStore.initialize(directory);
  }

  /**
   * The file that {@link #initialize} creates, and without which a directory is new or unmounted.
   */
  public static Path marker(Path directory) {
    return directory.resolve(DirectoryStore.MARKER);
  }

  /** Like {@link SegmentArchive#verify}, but blocks. */
  public void verify(String key, long bytes, String persistenceId) throws ArchiveException {
    var unused = await(key, () -> ObjectArchive.verify(shared, key, bytes, persistenceId));
  }

  /** Like {@link SegmentArchive#records}. */
  public LogSource records(String key, long bytes, String persistenceId, long from, long to) {
    var ranges = new RangeReader(shared, key, bytes);
    var records = new LogBundleReader(ranges, persistenceId, from, to);
    return ObjectArchive.records(ranges, records, read -> await(key, read));
  }

  private <T> T await(String key, IoCallable<T> read) throws ArchiveException {
    try {
      return Workers.await(reads.submit(read));
    } catch (IOException e) {
      Kind kind = e instanceof ArchiveException known ? known.kind() : Kind.UNAVAILABLE;
      throw new ArchiveException(
          kind, "cannot read %s/%s: %s".formatted(location, key, FileErrors.describe(e)), e);
    }
  }

  @Override
  public void close() {
    reads.close();
    shared.ahead().close();
    shared.store().close();
  }
}
