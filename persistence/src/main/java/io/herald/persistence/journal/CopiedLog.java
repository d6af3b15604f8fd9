package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.persistence.journal.SnapshotFiles.SnapshotName;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.ReadOnlyFileSystemException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A log whose files are scattered over one large file, as in a backup of format 4. It supplies what
 * a {@link PinnedLog} does for a whole log, and describes damage in the same words.
 */
public final class CopiedLog implements LogSource {
  private static final int READ_BYTES = 1 << 20;
  private static final int WINDOW_BYTES = 256 << 10;

  private final String id;
  private final Map<Path, Storage.File> named;
  private final NavigableMap<Long, Storage.File> unread = new TreeMap<>(); // by first event
  private long position = LogFile.HEADER_BYTES; // in the first unread file
  private long readTo = -1; // -1 until the first read
  private long deletedTo;
  private boolean hasSnapshot;
  private long newestMillis;
  private String damage = "";
  private String missing = "";

  private CopiedLog(String id, Map<Path, Storage.File> named) {
    this.id = id;
    this.named = named;
  }

  /** Collects where the files of a data directory are. It keeps none of their content. */
  public static final class Locations {
    private final FileChannel container;
    private final Map<String, Map<Path, Storage.File>> byDirectory = new HashMap<>();

    public Locations(FileChannel container) {
      this.container = container;
    }

    /**
     * Extends a file by a range of the container.
     *
     * @param name relative to the data directory
     * @return false if no log has such a file
     */
    public boolean add(String name, long start, int bytes) {
      if (!name.matches("(journal|snapshots)/[!-.0-~]+/[!-.0-~]+")) {
        return false;
      }
      String[] parts = name.split("/", -1);
      Storage.File file =
          byDirectory
              .computeIfAbsent(parts[1], any -> new HashMap<>())
              .computeIfAbsent(Path.of(parts[0], parts[2]), any -> new Scattered(container));
      ((Scattered) file).add(start, bytes);
      return true;
    }

    /** The logs by persistence ID. */
    public NavigableMap<String, CopiedLog> logs() throws IOException {
      NavigableMap<String, CopiedLog> logs = new TreeMap<>();
      for (var directory : byDirectory.entrySet()) {
        String name = directory.getKey();
        Map<Path, Storage.File> files = directory.getValue();
        Storage.File full =
            files.getOrDefault(
                Path.of("journal", EscapedName.ID_FILE),
                files.get(Path.of("snapshots", EscapedName.ID_FILE)));
        if (full != null) {
          var text =
              ByteBuffer.allocate((int) Math.min(full.bytes(), LogRecord.Header.NAME_BYTES_MAX));
          name = new String(text.array(), 0, full.readFully(text, 0), US_ASCII);
        }
        String id =
            EscapedName.unescape(name)
                .orElseThrow(() -> new IOException("no log is named " + directory.getKey()));
        logs.put(id, new CopiedLog(id, files));
      }
      return logs;
    }
  }

  /** The size of its files. */
  public long storedBytes() throws IOException {
    long bytes = 0;
    for (Storage.File file : named.values()) {
      bytes += file.bytes();
    }
    return bytes;
  }

  /** The highest sequence number that is omitted. Known after the first read. */
  public long deletedTo() {
    return deletedTo;
  }

  /** Whether the first record is a snapshot. Known after the first read. */
  public boolean hasSnapshot() {
    return hasSnapshot;
  }

  /** When the newest event so far was written, in epoch milliseconds; 0 if there was none. */
  public long newestMillis() {
    return newestMillis;
  }

  @Override
  public boolean read(RecordBlocks.Writer target) throws IOException {
    if (readTo < 0) {
      start(target);
    }
    if (!unread.isEmpty()) {
      skipTo(unread.firstKey() - 1);
      Storage.File file = CompressedFile.original(unread.firstEntry().getValue());
      long salt = LogFile.salt(id, unread.firstKey());
      scan(new RecordScanner(file, salt, position, file.bytes(), 0, WINDOW_BYTES), target);
      if (position >= file.bytes()) {
        unread.pollFirstEntry();
        position = LogFile.HEADER_BYTES;
      }
    }
    return !unread.isEmpty();
  }

  private void start(RecordBlocks.Writer target) throws IOException {
    named.forEach(
        (name, file) -> LogFile.firstSequenceNrOf(name).ifPresent(nr -> unread.put(nr, file)));
    noteMissingFiles();
    Storage.File mark = named.get(Path.of("journal", DeletionMark.FILE));
    long marked = mark == null ? 0 : Math.max(0, DeletionMark.read(mark));
    long covered = LogMarker.isUsedBy(id) ? 0 : readSnapshot(target);
    if (covered < marked) {
      damage = PinnedLog.MISSING_SNAPSHOT;
    }
    hasSnapshot = covered > 0;
    // Keep the last event that the snapshot covers, because it may be the one that ends the log.
    deletedTo = Math.max(marked, covered - 1);
    readTo = deletedTo;
  }

  private void noteMissingFiles() {
    long last =
        named.keySet().stream()
            .flatMap(name -> LogMarker.firstSequenceNrOf(name).stream())
            .filter(first -> !unread.containsKey(first))
            .reduce(0L, Math::max);
    if (last > 0) {
      missing = unread.higherKey(last) == null ? PinnedLog.MISSING_END : PinnedLog.MISSING_FILES;
    }
  }

  /** Passes on the newest intact snapshot, and returns its sequence number; 0 if there is none. */
  private long readSnapshot(RecordBlocks.Writer target) throws IOException {
    List<SnapshotName> newestFirst =
        named.keySet().stream()
            .flatMap(name -> SnapshotName.of(name).stream())
            .sorted(
                Comparator.comparingLong(SnapshotName::sequenceNr)
                    .thenComparingLong(SnapshotName::timestamp)
                    .reversed())
            .toList();
    for (SnapshotName name : newestFirst) {
      Optional<RecordScanner> intact = SnapshotFiles.intact(named.get(name.path()), id, name);
      if (intact.isPresent()) {
        target.addSnapshot(intact.get().header(), intact.get().body());
        return name.sequenceNr();
      }
    }
    return 0;
  }

  private void scan(RecordScanner scanner, RecordBlocks.Writer target) throws IOException {
    for (long until = position + READ_BYTES; position < until; position = scanner.nextPosition()) {
      RecordScanner.Found found = scanner.next();
      if (found == RecordScanner.Found.END) {
        return;
      } else if (found == RecordScanner.Found.DAMAGE) {
        long following = scanner.peekSequenceNr();
        skipTo(following > 0 ? following - 1 : endOfFile());
      } else if (!scanner.isBodyIntact()) {
        skipTo(scanner.header().sequenceNr());
      } else if (scanner.header().sequenceNr() > readTo) {
        readTo = scanner.header().sequenceNr();
        newestMillis = Math.max(newestMillis, scanner.header().timestamp());
        if (!scanner.header().isFiller()) {
          target.addEvent(scanner.header(), scanner.body());
        }
      }
    }
  }

  /** The last event of a file whose end is unreadable. The last file has lost at least one. */
  private long endOfFile() {
    Long next = unread.higherKey(unread.firstKey());
    return next == null ? readTo + 1 : next - 1;
  }

  private void skipTo(long last) {
    if (last > readTo) {
      damage = PinnedLog.damagedFrom(readTo + 1);
      readTo = last;
    }
  }

  @Override
  public String damage() {
    return missing.isEmpty() ? damage : missing;
  }

  /** Does nothing, because the container belongs to the caller. */
  @Override
  public void close() {}

  /** A read-only file that consists of ranges of another. */
  private static final class Scattered implements Storage.File {
    private final FileChannel container;
    private final NavigableMap<Long, Long> starts = new TreeMap<>(); // by position in this file
    private long bytes;

    Scattered(FileChannel container) {
      this.container = container;
    }

    void add(long start, int more) {
      starts.put(bytes, start);
      bytes += more;
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      if (position >= bytes) {
        return -1;
      }
      Map.Entry<Long, Long> range = starts.floorEntry(position);
      long end = Optional.ofNullable(starts.higherKey(position)).orElse(bytes);
      ByteBuffer part =
          target.slice(target.position(), (int) Math.min(target.remaining(), end - position));
      int count = container.read(part, range.getValue() + position - range.getKey());
      target.position(target.position() + part.position());
      return count;
    }

    @Override
    public long bytes() {
      return bytes;
    }

    @Override
    public int write(ByteBuffer source, long position) {
      throw new ReadOnlyFileSystemException();
    }

    @Override
    public void truncate(long length) {
      throw new ReadOnlyFileSystemException();
    }

    @Override
    public void force() {}

    @Override
    public void close() {}

    /** Error messages name a file by this. */
    @Override
    public String toString() {
      return "a file in the backup";
    }
  }
}
