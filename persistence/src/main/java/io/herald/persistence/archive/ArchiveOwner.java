package io.herald.persistence.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.Done;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.DurableFile;
import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.RestoreMark;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The ID under which a data directory owns objects in the archive. A copy of the directory takes a
 * new ID, so that it never modifies the original's objects; see docs/design/retention.md.
 * Thread-safe.
 *
 * <p>A directory is a copy if its path, inodes or time of its last restore differ from the recorded
 * ones. To detect other copies, a counter is stored both in the directory and, under the ID, in the
 * archive. Each periodic check of the archive raises the counter, first in the directory and then
 * in the archive, so a higher value in the archive can only come from another directory with this
 * ID.
 *
 * <pre>
 * DIR/archive-owner   the random ID
 * DIR/archive-claim   three lines: the counter, the boot and device that raised it, the location
 * </pre>
 *
 * <p>Neither file is part of a backup. To confirm that a directory was moved rather than copied,
 * the operator deletes the claim file.
 */
public final class ArchiveOwner {
  /**
   * How long a data directory that may be a copy waits before it uses its owner ID. If the original
   * is still running, it raises the ID's counter in the archive meanwhile, which exposes the copy.
   */
  static final Duration WATCH = Duration.ofMinutes(1);

  private static final Logger LOG = LoggerFactory.getLogger(ArchiveOwner.class);
  private static final String ID = "archive-owner";
  private static final String CLAIM = "archive-claim";

  /**
   * The largest counter increment. Increments are random, so a copied directory's counter differs.
   */
  private static final int STEP_MAX = 1 << 24;

  /** The local counter if the claim file is missing. The counter in the archive is then used. */
  private static final long UNKNOWN = -1;

  /**
   * Called, possibly more than once, when the data directory turns out to be a copy. If the
   * listener has its own owner ID for archive objects, it must durably replace that ID too.
   */
  public interface CopyListener {
    CopyListener NONE = () -> {};

    void onCopy() throws IOException;
  }

  private final Path directory;
  private final CopyListener listener;
  private final LongSupplier nanos;
  private final String mount;
  private final String location;
  private volatile String id;
  private volatile CompletableFuture<Done> confirmed = new CompletableFuture<>();
  private long counter = UNKNOWN;
  private boolean mayRunElsewhere;
  private OptionalLong watchedSinceNanos = OptionalLong.empty();

  /** Opens the files; {@code boot} is unique to this machine and its current boot. */
  ArchiveOwner(Path directory, CopyListener listener, String boot, LongSupplier nanos)
      throws IOException {
    this.directory = directory;
    this.listener = listener;
    this.nanos = nanos;
    this.mount = boot + " " + Files.getAttribute(directory, "unix:dev");
    this.location =
        Files.getAttribute(directory, "unix:ino")
            + " "
            + Files.getAttribute(directory.resolve(DataDirectory.FORMAT_FILE), "unix:ino")
            + " "
            + RestoreMark.millis(directory)
            + " "
            + directory;
    this.id = read(directory.resolve(ID)).strip();
    String claim = read(directory.resolve(CLAIM));
    String[] lines = claim.split("\n", 3);
    if (claim.isEmpty() && id.isEmpty()) {
      takeNewId();
    } else if (claim.isEmpty()) {
      var unused = tryClaim(UNKNOWN);
    } else if (id.isEmpty()
        || !claim.matches("(?s)-?[0-9]{1,18}\n.*\n.*")
        || !lines[2].equals(location + "\n")) {
      becomeCopy("it has been copied, moved or restored");
    } else {
      counter = Long.parseLong(lines[0]);
      mayRunElsewhere = !lines[1].equals(mount); // the directory lock covers only one mount
    }
  }

  /** Reads or creates the ID of a locked data directory, or throws UncheckedIOException. */
  public static ArchiveOwner open(Path directory, CopyListener listener) {
    try {
      return new ArchiveOwner(directory, listener, boot(), NodeClock::monotonicNanos);
    } catch (IOException failure) {
      throw new UncheckedIOException(
          "cannot use " + directory.resolve(ID) + ": " + FileErrors.describe(failure), failure);
    }
  }

  /** Returns the Linux boot ID. If there is none, returns a random ID, as if after a reboot. */
  private static String boot() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
    } catch (IOException unknown) {
      return RandomName.of("");
    }
  }

  private static String read(Path file) throws IOException {
    return FileStatus.exists(file) ? new String(FileFormat.read(file), UTF_8) : "";
  }

  String id() {
    return id;
  }

  /** Completes once the archive has shown that no other directory uses the {@link #id}. */
  CompletionStage<Done> whenConfirmed() {
    return confirmed.minimalCompletionStage();
  }

  /**
   * Compares the archive's counter for an ID (0 if it has none) with the local counter, and takes a
   * new ID if that shows this directory to be a copy.
   *
   * @return the counter to store in the archive next, if any
   */
  OptionalLong compare(String readId, long archived) throws IOException {
    OptionalLong next = OptionalLong.empty();
    CompletableFuture<Done> waiting;
    synchronized (this) {
      if (!readId.equals(id)) {
        return next;
      } else if (counter != UNKNOWN && archived > counter) {
        becomeCopy("another copy of it has used the archive");
      } else if (isWatching()) {
        return next;
      } else {
        next =
            tryClaim(
                Math.max(counter, archived) + ThreadLocalRandom.current().nextInt(1, STEP_MAX));
      }
      waiting = confirmed;
    }
    waiting.complete(Done.getInstance());
    return next;
  }

  /**
   * Whether this data directory must keep waiting, because it may be a copy. A copy made from a
   * recent disk snapshot is detected only when the original next raises the counter in the archive.
   */
  private boolean isWatching() {
    long now = nanos.getAsLong();
    watchedSinceNanos = OptionalLong.of(watchedSinceNanos.orElse(now));
    return mayRunElsewhere && now - watchedSinceNanos.getAsLong() < WATCH.toNanos();
  }

  /**
   * Saves the next counter value. Returns empty instead of throwing, because segments must still be
   * evicted when the disk is full.
   */
  private OptionalLong tryClaim(long next) {
    try {
      claim(next);
      return OptionalLong.of(next);
    } catch (IOException failure) {
      LOG.debug("Cannot write {}", directory.resolve(CLAIM), failure);
      return OptionalLong.empty();
    }
  }

  private void claim(long next) throws IOException {
    write(CLAIM, next + "\n" + mount + "\n" + location);
    counter = next;
  }

  private void becomeCopy(String reason) throws IOException {
    if (confirmed.isDone()) {
      confirmed = new CompletableFuture<>(); // stops archive deletions even if this method fails
    }
    listener.onCopy();
    takeNewId();
    LOG.warn(
        "The data directory {} has a new owner ID for the archive, because {}. Herald copies the"
            + " objects that it needs, and never deletes those of the former owner. If the original"
            + " is gone, delete them yourself once herald_archive_pending_bytes is 0",
        directory,
        reason);
  }

  /** Stores a new owner ID. The claim file is written last, so an interrupted call is repeated. */
  private void takeNewId() throws IOException {
    String next = RandomName.of("");
    write(ID, next);
    claim(0);
    id = next;
    mayRunElsewhere = false;
  }

  private void write(String name, String text) throws IOException {
    DurableFile.replace(directory.resolve(name), (text + "\n").getBytes(UTF_8));
  }
}
