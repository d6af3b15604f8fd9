package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.RandomName;
import io.herald.common.concurrent.Failures;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pins logs of a running store in their current state. The files are append-only, so a hard link
 * and a length are enough. A link is instant, uses no space, and survives deletion of the original.
 * Blocking and not thread-safe.
 */
public final class PinnedLogs implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PinnedLogs.class);

  /** Name prefix of the directories that contain a backup's hard links to the store's files. */
  private static final String PREFIX = "backup-";

  /**
   * The most instances with links at a time. A backup takes one per Raft group, so this allows four
   * concurrent backups on a node with twelve groups.
   */
  static final int RUNNING_MAX = 48;

  private final EmbeddedStore store;
  private final Path links; // in the trash, which is emptied at the next startup
  private long linkCount;
  private boolean hasDirectory;

  public PinnedLogs(EmbeddedStore store) {
    this.store = store;
    this.links = store.dataDirectory().trash().resolve(RandomName.of(PREFIX));
  }

  /** The highest sequence number of a log once its pending writes have completed. */
  public long highest(String persistenceId) throws IOException {
    return afterWrites(persistenceId).view().highestSequenceNr();
  }

  /** Whether a log ends with the given event, or has no events if {@code highest} is 0. */
  public boolean endsWith(String persistenceId, long highest, long fingerprint) throws IOException {
    EventLog log = afterWrites(persistenceId);
    return log.view().highestSequenceNr() == highest
        && !log.lacksFiles()
        && (highest == 0 || contains(log, highest, fingerprint));
  }

  private static boolean contains(EventLog log, long sequenceNr, long fingerprint)
      throws IOException {
    try {
      return fingerprint != 0 && StoreCopy.fingerprint(log, sequenceNr) == fingerprint;
    } catch (MissingEventsException unreadable) {
      return false;
    }
  }

  /**
   * Pins what a backup lacks of a log.
   *
   * @param highest the last event that the backup has; 0 if it has none
   * @param fingerprint that event's, from {@link RecordBlocks.Writer}
   * @throws IOException if the disk fails, or the log is a damaged replica
   */
  public PinnedLog pin(String persistenceId, long highest, long fingerprint) throws IOException {
    EventLog log = afterWrites(persistenceId);
    // What a backup has of a missing file is its only copy, so it must not be replaced.
    boolean isPrefix = log.lacksFiles() || contains(log, highest, fingerprint);
    var pinned = new PinnedLog(log);
    var unused =
        log.withDeletionLock(
            () -> {
              List<SnapshotFiles.SnapshotName> snapshots = linkSnapshots(persistenceId);
              EventLog.View view = log.view(); // read last, so that no snapshot is newer
              log.writeBack();
              List<Path> files = new ArrayList<>();
              for (LogFile file : view.files()) {
                files.add(link(file.path()));
              }
              pinned.pin(view, files, snapshots, isPrefix ? highest : 0);
              return 0L;
            });
    return pinned;
  }

  private EventLog afterWrites(String persistenceId) throws IOException {
    try {
      return NodeRuntime.current().await(store.afterWrites(persistenceId));
    } catch (CompletionException unreadable) {
      throw new IOException(Failures.unwrap(unreadable).getMessage(), unreadable);
    }
  }

  /** Links the snapshots, newest first. Those of a segment only save time, so they are omitted. */
  private List<SnapshotFiles.SnapshotName> linkSnapshots(String persistenceId) throws IOException {
    List<SnapshotFiles.SnapshotName> linked = new ArrayList<>();
    SnapshotFiles snapshots = store.snapshots();
    if (!LogMarker.isUsedBy(persistenceId)) {
      snapshots.exclusively(
          persistenceId,
          () -> {
            for (SnapshotFiles.SnapshotName name : snapshots.find(persistenceId, any -> true)) {
              linked.add(
                  new SnapshotFiles.SnapshotName(
                      link(name.path()), name.sequenceNr(), name.timestamp()));
            }
          });
    }
    return linked;
  }

  private Path link(Path file) throws IOException {
    if (!hasDirectory && linkDirectories(store.dataDirectory()).size() >= RUNNING_MAX) {
      throw new IOException("too many backups are in progress; retry when one has completed");
    }
    hasDirectory = true;
    if (!FileStatus.exists(links)) { // also if it was deleted to free space
      Files.createDirectory(links);
    }
    Path link = links.resolve(Long.toString(linkCount++));
    FileSupport.link(link, file);
    return link;
  }

  private static List<Path> linkDirectories(DataDirectory data) throws IOException {
    return FileStatus.list(data.trash()).stream()
        .filter(path -> path.getFileName().toString().startsWith(PREFIX))
        .toList();
  }

  /** Unpins the logs of all backups of a store to free disk space. */
  static synchronized void endAll(DataDirectory data) {
    try {
      for (Path links : linkDirectories(data)) {
        PrivateDirectory.delete(links);
      }
    } catch (IOException e) {
      LOG.warn("Cannot delete the files retained for a backup: {}", e.toString());
    }
  }

  /** Unpins all logs, so that the store can delete their files. It can pin others afterward. */
  @Override
  public void close() {
    if (hasDirectory) {
      hasDirectory = false;
      store.discard(links);
    }
  }
}
