package io.herald.persistence.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.Done;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.FileStatus;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.journal.PrivateDirectory;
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
 * new ID, so that it never modifies the original's objects; see decision 80. Thread-safe.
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
   * is still running, it increments the ID's counter in the archive twice in this time, exposing
   * the copy.
   */
  static final Duration WATCH = Duration.ofMinutes(1);

  private static final Logger LOG = LoggerFactory.getLogger(ArchiveOwner.class);
  private static final String ID = "archive-owner";
  private static final String CLAIM = "archive-claim";

  /**
   * The largest increment of the counter that detects copied data directories. Increments are
   * random, so that a copy and its original do not reach the same value.
   */
  private static final int STEP_MAX = 1 << 24;

  /**
   * The local counter's value if the claim file is missing; the archive's value is then adopted.
   */
  private static final long UNKNOWN = -1;

  /**
   * Called, possibly more than once, when the data directory turns out to be a copy. The listener
   * must durably replace any other ID under which the original directory owns archive objects.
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
      mayRunElsewhere = !lines[1].equals(mount); // on the same mount, the lock prevents it
    }
  }

  /**
   * Reads or creates the ID of a locked data directory.
   *
   * @throws UncheckedIOException if its files cannot be used
   */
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
    return FileStatus.exists(file) ? new String(Files.readAllBytes(file), UTF_8) : "";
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
   * Whether this data directory must still wait to rule out that it is a copy. A fresh disk
   * snapshot has the same counter as its original, so it is detected only once the original raises
   * the counter in the archive.
   */
  private boolean isWatching() {
    long now = nanos.getAsLong();
    watchedSinceNanos = OptionalLong.of(watchedSinceNanos.orElse(now));
    return mayRunElsewhere && now - watchedSinceNanos.getAsLong() < WATCH.toNanos();
  }

  /**
   * Saves the next counter value in the claim file and returns it, or returns empty if the write
   * fails. A failure is tolerated, because a node with a full disk must still be able to evict its
   * segments.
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
      confirmed = new CompletableFuture<>(); // stop archive deletions, even if the rest fails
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

  /**
   * Generates and stores a new owner ID. The claim file is written last, so that after a crash in
   * between, a copied directory is detected again.
   */
  private void takeNewId() throws IOException {
    String next = RandomName.of("");
    write(ID, next);
    claim(0);
    id = next;
    mayRunElsewhere = false;
  }

  private void write(String name, String text) throws IOException {
    PrivateDirectory.replace(directory.resolve(name), (text + "\n").getBytes(UTF_8));
    PrivateDirectory.sync(directory);
  }
}
