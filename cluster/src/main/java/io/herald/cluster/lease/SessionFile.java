package io.herald.cluster.lease;

import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the lease session of a node's process in its data directory. The next process to lock the
 * directory knows that the previous one has exited, so it can end that session immediately instead
 * of waiting for it to expire.
 *
 * <p>This would be unsafe in a copy of the directory, because the original may still be in use. To
 * detect copies, the file also contains its own file ID (inode) and the machine's boot ID.
 */
public final class SessionFile {
  private static final Logger LOG = LoggerFactory.getLogger(SessionFile.class);
  private static final String NAME = "session";
  private static final Path LINUX_BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

  private final Path file;
  private final Path bootId;

  /** Uses the session file in {@code directory}. This process must have locked the directory. */
  public SessionFile(Path directory) {
    this(directory, LINUX_BOOT_ID);
  }

  SessionFile(Path directory, Path bootId) {
    this.file = directory.resolve(NAME);
    this.bootId = bootId;
  }

  public void write(String session) {
    try {
      if (!FileStatus.exists(file)) {
        Files.createFile(file);
      }
      Files.write(file, List.of(session, identity()));
    } catch (IOException e) {
      LOG.info(
          "Cannot write {} ({});"
              + " after a crash this node will have to wait for its own lease to expire",
          file,
          e.toString());
    }
  }

  /** The session of the previous process, if that process has definitely exited. */
  public Optional<String> former() {
    try {
      if (!FileStatus.exists(file)) {
        return Optional.empty();
      }
      List<String> lines = FileFormat.readString(file).lines().toList();
      boolean isOriginal = lines.size() == 2 && lines.get(1).equals(identity());
      return isOriginal ? Optional.of(lines.get(0)) : Optional.empty();
    } catch (IOException e) {
      LOG.info(
          "Cannot read {} ({}); waiting for the lease of this node's previous run to expire",
          file,
          e.toString());
      return Optional.empty();
    }
  }

  /** Ends the session of the previous process, and returns whether there was one to end. */
  public CompletionStage<Boolean> endFormer(LeaseTable table) {
    Optional<String> former = former();
    if (former.isEmpty()) {
      return CompletableFuture.completedFuture(false);
    }
    return CompletableFuture.completedFuture(former.get())
        .thenCompose(table::renewals)
        .thenCompose(
            renewals ->
                renewals.isEmpty()
                    ? CompletableFuture.completedFuture(false)
                    : table.end(former.get(), renewals.getAsLong()));
  }

  /** The file's inode and the machine's boot ID, which differ in a copy of the data directory. */
  private String identity() throws IOException {
    Object key = Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    if (key == null) {
      throw new IOException("this file system does not provide file IDs");
    }
    return key + " " + Files.readString(bootId).strip();
  }
}
