package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Point-in-time copies of selected logs and snapshots in a running store. The files are
 * append-only, so a hard link and a length are enough. A link is instant, uses no space, and
 * survives deletion of the original. Blocking and not thread-safe.
 *
 * <pre>
 * a page is a sequence of chunks:
 *  0  name size  2
 *  2  name          of a file in the data directory, in ASCII
 *     size       4
 *     content       continues the previous chunk of this file
 * </pre>
 */
public final class Checkpoint implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Checkpoint.class);
  static final int PAGE_BYTES = 1 << 20;

  /** Name prefix of the directories that contain a backup's hard links to the store's files. */
  private static final String PREFIX = "backup-";

  /**
   * The most checkpoints at a time, each of which buffers 1 MiB. A backup takes one per Raft group,
   * so this allows four concurrent backups on a node with twelve groups.
   */
  static final int RUNNING_MAX = 48;

  /** The free space that a page needs for another chunk, even with the longest file name. */
  private static final int PIECE_BYTES_MIN = 1 << 10;

  private final EmbeddedStore store;
  private final Path links; // in the trash, which is emptied at the next startup
  private final Map<String, List<Part>> byId = new LinkedHashMap<>();
  private final Queue<Part> unread = new ArrayDeque<>();
  private long linkCount;
  private Storage.File reading; // the first file in unread; null until it is opened
  private long position;

  /** The first {@code bytes} of a store file, which the backup reads through a hard link. */
  private record Part(Path link, String name, long bytes, FileTask beforeCopy) {}

  public Checkpoint(EmbeddedStore store) {
    this.store = store;
    this.links = store.dataDirectory().trash().resolve(RandomName.of(PREFIX));
  }

  /**
   * Adds the current files of a persistence ID, replacing any added earlier.
   *
   * @return its highest sequence number; 0 if it has no data
   */
  public long add(String persistenceId) throws IOException {
    byId.remove(persistenceId);
    DataDirectory data = store.dataDirectory();
    Path directory = data.journal().resolve(EscapedName.of(persistenceId));
    if (!FileStatus.exists(directory)) {
      store.checkIsComplete(persistenceId);
      if (!LogMarker.isUsedBy(persistenceId)
          || !FileStatus.exists(data.snapshots().resolve(directory.getFileName()))) {
        return 0;
      }
    }
    EventLog log = afterWrites(persistenceId);
    List<Part> parts = new ArrayList<>();
    long highest =
        log.withDeletionLock(
            () -> {
              addSnapshots(persistenceId, parts);
              EventLog.View view = log.view(); // read last, so that no snapshot is newer
              log.writeBack();
              for (LogFile file : view.files()) {
                boolean isGrowing = view.isLast(file) && !file.isCompressed();
                long bytes = isGrowing ? view.end() : Files.size(file.path());
                parts.add(link(file.path(), bytes, log.beforeCopy(file, bytes)));
              }
              if (log.lacksFiles()) {
                addMissing(log, view, directory, parts);
              }
              addOther(directory.resolve(DeletionMark.FILE), parts);
              addOther(directory.resolve(EscapedName.ID_FILE), parts);
              return view.highestSequenceNr();
            });
    byId.put(persistenceId, parts);
    return highest;
  }

  /**
   * Adds to the backup the marker files that record which of a log's files are missing. Without the
   * markers, a restored node would consider the log complete and skip the missing messages. Also
   * adds any missing file that an operator has put back since.
   */
  private void addMissing(EventLog log, EventLog.View view, Path directory, List<Part> parts)
      throws IOException {
    for (long first : log.missingFiles()) {
      addOther(LogMarker.path(store.dataDirectory(), log.persistenceId(), first), parts);
      if (view.files().stream().noneMatch(file -> file.firstSequenceNr() == first)) {
        addOther(directory.resolve(LogFile.name(first)), parts);
      }
    }
  }

  private EventLog afterWrites(String persistenceId) throws IOException {
    try {
      return NodeRuntime.current().await(store.afterWrites(persistenceId));
    } catch (CompletionException unreadable) {
      throw new IOException(EmbeddedStore.unwrap(unreadable).getMessage(), unreadable);
    }
  }

  private void addSnapshots(String persistenceId, List<Part> parts) throws IOException {
    SnapshotFiles snapshots = store.snapshots();
    snapshots.exclusively(
        persistenceId,
        () -> {
          for (SnapshotFiles.SnapshotName name : snapshots.find(persistenceId, any -> true)) {
            addOther(name.path(), parts);
          }
          Path directory = store.dataDirectory().snapshots().resolve(EscapedName.of(persistenceId));
          for (Path kept : KeptBatches.in(directory)) {
            addOther(kept, parts);
          }
          addOther(directory.resolve(EscapedName.ID_FILE), parts);
        });
  }

  private void addOther(Path file, List<Part> parts) throws IOException {
    if (FileStatus.exists(file)) {
      parts.add(link(file, Files.size(file), () -> {}));
    }
  }

  private Part link(Path file, long bytes, FileTask beforeCopy) throws IOException {
    if (linkCount == 0) {
      checkLimit();
    }
    Files.createDirectories(links);
    Path link = links.resolve(Long.toString(linkCount++));
    FileSupport.link(link, file);
    return new Part(
        link, store.dataDirectory().path().relativize(file).toString(), bytes, beforeCopy);
  }

  private void checkLimit() throws IOException {
    if (linkDirectories(store.dataDirectory()).size() >= RUNNING_MAX) {
      throw new IOException("too many backups are in progress; retry when one has completed");
    }
  }

  private static List<Path> linkDirectories(DataDirectory data) throws IOException {
    return FileStatus.list(data.trash()).stream()
        .filter(path -> path.getFileName().toString().startsWith(PREFIX))
        .toList();
  }

  /** The number of bytes added but not yet read. */
  public long bytes() {
    return byId.values().stream().flatMap(List::stream).mapToLong(Part::bytes).sum();
  }

  /** The next page; empty at the end. Nothing can be added once reading has started. */
  public ByteBuffer page() throws IOException {
    byId.values().forEach(unread::addAll);
    byId.clear();
    ByteBuffer page = ByteBuffer.allocate(PAGE_BYTES);
    while (!unread.isEmpty() && page.remaining() >= PIECE_BYTES_MIN) {
      Part part = unread.element();
      page.putShort((short) part.name().length()).put(part.name().getBytes(US_ASCII));
      int room = page.remaining() - Integer.BYTES;
      int bytes = (int) Math.min(room, part.bytes() - position);
      page.putInt(bytes);
      read(part, page.slice(page.position(), bytes));
      page.position(page.position() + bytes);
      if (position == part.bytes()) {
        unread.remove();
        closeFile();
        Files.deleteIfExists(part.link()); // already gone if the backup was aborted
      }
    }
    return page.flip();
  }

  private void read(Part part, ByteBuffer target) throws IOException {
    if (reading == null) {
      part.beforeCopy().run(); // fsyncs the file once; add() may run several times
      if (!FileStatus.exists(part.link())) {
        throw new IOException("the disk is too full to retain deleted messages for a backup");
      }
      reading = Storage.Disk.openToRead(part.link());
    }
    position += reading.readFully(target, position);
    if (target.hasRemaining()) {
      throw new EOFException(part.name() + " ends at " + position + ", not at " + part.bytes());
    }
  }

  /** Aborts all backups of a store to free disk space. */
  static synchronized void endAll(DataDirectory data) {
    try {
      for (Path links : linkDirectories(data)) {
        PrivateDirectory.delete(links);
      }
    } catch (IOException e) {
      LOG.warn("Cannot delete the files retained for a backup: {}", e.toString());
    }
  }

  private void closeFile() throws IOException {
    if (reading != null) {
      reading.close();
    }
    reading = null;
    position = 0;
  }

  /** Releases the files so that the store can delete them. Idempotent. */
  @Override
  public void close() throws IOException {
    try {
      closeFile();
    } finally {
      store.discard(links);
    }
  }
}
