package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A copy of some logs and snapshots of a running store, each as it was at one moment. Their files
 * are append-only, so a hard link and a length are enough: that takes no time and no space, and
 * stays when the store deletes the file. Blocks, and is for one thread at a time.
 *
 * <pre>
 * a page is a row of pieces:
 *  0  name size  2
 *  2  name          of a file below the data directory, in ASCII
 *     size       4
 *     content       which follows that of the previous piece of this file
 * </pre>
 */
public final class Checkpoint implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Checkpoint.class);
  static final int PAGE_BYTES = 1 << 20;

  /** Of directories with links, which keep deleted files on the disk. */
  private static final String PREFIX = "backup-";

  /** Each keeps a page in memory. A backup of three copies has one for each of its groups. */
  static final int RUNNING_MAX = 12;

  /** Enough for a piece with a name of any length. */
  private static final int PIECE_BYTES_MIN = 1 << 10;

  private final EmbeddedStore store;
  private final Path links; // in the trash, which the next start empties
  private final Map<String, List<Part>> byId = new LinkedHashMap<>();
  private final Queue<Part> unread = new ArrayDeque<>();
  private long linkCount;
  private Storage.File reading; // the first of the unread; null: it is to be opened
  private long position;

  /** The beginning of a file. */
  private record Part(Path link, String name, long bytes) {}

  public Checkpoint(EmbeddedStore store) {
    this.store = store;
    this.links = store.dataDirectory().trash().resolve(PREFIX + UUID.randomUUID());
  }

  /**
   * Adds the current files of a persistence id, in place of those added before.
   *
   * @return its highest sequence number; 0 if there is nothing
   */
  public long add(String persistenceId) throws IOException {
    byId.remove(persistenceId);
    DataDirectory data = store.dataDirectory();
    Path directory = data.journal().resolve(EscapedName.of(persistenceId));
    if (Files.notExists(directory)) {
      store.checkIsWhole(persistenceId);
      return 0;
    }
    EventLog log = afterWrites(persistenceId);
    List<Part> parts = new ArrayList<>();
    long highest =
        log.withDeletionLock(
            () -> {
              addSnapshots(persistenceId, parts);
              EventLog.View view = log.view(); // after the snapshots, which must not be ahead of it
              log.writeBack();
              for (LogFile file : view.files()) {
                long bytes = view.isLast(file) ? view.end() : Files.size(file.path());
                parts.add(link(file.path(), bytes));
              }
              addOther(directory.resolve(DeletionMark.FILE), parts);
              addOther(directory.resolve(EscapedName.ID_FILE), parts);
              return view.highestSequenceNr();
            });
    byId.put(persistenceId, parts);
    return highest;
  }

  private EventLog afterWrites(String persistenceId) throws IOException {
    try {
      return store.afterWrites(persistenceId).join();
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
          addOther(directory.resolve(EscapedName.ID_FILE), parts);
        });
  }

  private void addOther(Path file, List<Part> parts) throws IOException {
    if (Files.exists(file)) {
      parts.add(link(file, Files.size(file)));
    }
  }

  private Part link(Path file, long bytes) throws IOException {
    if (linkCount == 0) {
      checkLimit();
    }
    Files.createDirectories(links);
    Path link = links.resolve(Long.toString(linkCount++));
    Files.createLink(link, file);
    return new Part(link, store.dataDirectory().path().relativize(file).toString(), bytes);
  }

  private void checkLimit() throws IOException {
    try (Stream<Path> trash = Files.list(store.dataDirectory().trash())) {
      if (trash.filter(path -> path.getFileName().toString().startsWith(PREFIX)).count()
          >= RUNNING_MAX) {
        throw new IOException("too many backups are being made; try again when one is complete");
      }
    }
  }

  /** The size of everything that has been added and not been read. */
  public long bytes() {
    return byId.values().stream().flatMap(List::stream).mapToLong(Part::bytes).sum();
  }

  /** The next page; empty at the end. Nothing can be added after the first one. */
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
        Files.deleteIfExists(part.link()); // see endAll
      }
    }
    return page.flip();
  }

  private void read(Part part, ByteBuffer target) throws IOException {
    if (reading == null) {
      if (Files.notExists(part.link())) {
        throw new IOException("the disk is too full to keep deleted messages for a backup");
      }
      reading = Storage.Disk.openToRead(part.link());
    }
    position += reading.readFully(target, position);
    if (target.hasRemaining()) {
      throw new EOFException(part.name() + " ends at " + position + ", not at " + part.bytes());
    }
  }

  /** Gives up all backups of a store, because their space is needed. */
  static synchronized void endAll(DataDirectory data) {
    try (DirectoryStream<Path> all = Files.newDirectoryStream(data.trash(), PREFIX + "*")) {
      for (Path links : all) {
        PrivateDirectory.delete(links);
      }
    } catch (IOException | DirectoryIteratorException e) {
      LOG.warn("Cannot delete what a backup keeps on the disk: {}", e.toString());
    }
  }

  private void closeFile() throws IOException {
    if (reading != null) {
      reading.close();
    }
    reading = null;
    position = 0;
  }

  /** Lets the store delete the files. Closing twice does nothing. */
  @Override
  public void close() throws IOException {
    closeFile();
    PrivateDirectory.delete(links);
  }
}
