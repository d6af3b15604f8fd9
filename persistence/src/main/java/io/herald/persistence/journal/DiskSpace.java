package io.herald.persistence.journal;

import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/** The disk that a store writes to. Thread-safe; a call takes about a microsecond. */
public interface DiskSpace {
  /** For stores without a disk on this node. */
  DiskSpace UNLIMITED =
      new DiskSpace() {
        @Override
        public long freeBytes() {
          return Long.MAX_VALUE;
        }

        @Override
        public long totalBytes() {
          return Long.MAX_VALUE;
        }
      };

  /**
   * How full a disk is. {@code last} is half of the reserve, but at most 64 MiB.
   *
   * <pre>
   * free: all ───── reserve ─────────── last ────────────── last / 4 ── last / 16 ──────── 0
   *       messages  │ finished ones are │ only dead letters │ only      │ only cursors and
   *       are stored│ deleted early     │ and redrives      │ redrives  │ manifests
   * </pre>
   *
   * @param node the cluster address of its node; empty for this node
   * @param reserveBytes from that node's {@code --min-free-space}
   * @param isCompressing whether compression may soon free space
   */
  record Level(String node, long freeBytes, long reserveBytes, boolean isCompressing) {
    private static final long LAST_MAX = 64L << 20;

    public Level(String node, long freeBytes, long reserveBytes) {
      this(node, freeBytes, reserveBytes, false);
    }

    private long lastBytes() {
      return Math.min(reserveBytes / 2, LAST_MAX);
    }

    /** The space still available for messages; negative if the limit has been exceeded. */
    public long writableBytes() {
      return freeBytes - lastBytes();
    }

    /**
     * The space still available for dead letters. When publishes start being rejected, there is
     * still room for about one segment of dead letters. That lets a channel finish a whole segment,
     * which can then be deleted to free space.
     */
    public long deadLetterBytes() {
      return freeBytes - lastBytes() / 4;
    }

    /**
     * The space still available for redriving dead letters to their original topic. It exceeds
     * {@link #deadLetterBytes}, so a redrive still works when dead letters have filled the disk.
     */
    public long redriveBytes() {
      return freeBytes - lastBytes() / 16;
    }

    /**
     * The number of bytes to free; 0 if the free space is at least {@code reserveBytes}. Otherwise
     * the goal is to have twice that much free, so that deletion is not triggered again right away.
     */
    public long missingBytes() {
      return freeBytes >= reserveBytes ? 0 : 2 * reserveBytes - freeBytes;
    }

    /** Whether the space for new messages is nearly or completely used up. */
    public boolean isExhausted() {
      return writableBytes() < lastBytes() / 4;
    }
  }

  /** How many bytes this process can still write. */
  long freeBytes();

  long totalBytes();

  default Compression compression() {
    return Compression.NONE;
  }

  /** Asynchronously frees the space that is retained only for backups in progress. */
  default void abortBackups() {}

  /** Why new writes would be lost, such as a deleted data directory; empty if all is well. */
  default Optional<String> absence() {
    return Optional.empty();
  }

  /** The disk that contains a directory; unlimited if its file system does not report a size. */
  static DiskSpace of(Path directory) {
    return new DirectoryDisk(directory);
  }

  /** The disk of an open store. Detects when the store's files have been moved or deleted. */
  static DiskSpace of(EmbeddedStore store) {
    return new StoreDisk(store);
  }

  final class StoreDisk extends DirectoryDisk {
    private final EmbeddedStore store;
    private final DataDirectory data;

    private StoreDisk(EmbeddedStore store) {
      super(store.dataDirectory().path());
      this.store = store;
      this.data = store.dataDirectory();
    }

    @Override
    public Compression compression() {
      return store.compression();
    }

    @Override
    public void abortBackups() {
      store.backups().endHolds();
      var unused =
          store.async(
              () -> {
                PinnedLogs.endAll(data);
                return null;
              });
    }

    /** Checks that the data directory exists, since writes to deleted open files still succeed. */
    @Override
    public Optional<String> absence() {
      try {
        return store.hasItsJournal()
            ? Optional.empty()
            : Optional.of(
                ("the data directory %s has been deleted, moved, replaced or unmounted;"
                        + " restore it or restart the node")
                    .formatted(data.path()));
      } catch (IOException unknown) {
        return Optional.of("the data directory cannot be read: " + FileErrors.describe(unknown));
      }
    }
  }

  /**
   * The disk of a directory, measured through {@link File}. That class reports an error as 0 bytes,
   * which would make the disk look full and cause retained messages to be deleted. No real disk has
   * a total size of 0, so the last known values are returned while the total reads 0. {@link
   * java.nio.file.FileStore} would throw on an error instead, but cannot be obtained in a chroot.
   */
  class DirectoryDisk implements DiskSpace {
    private final File directory;
    private volatile long freeBytes = Long.MAX_VALUE;
    private volatile long totalBytes = Long.MAX_VALUE;

    private DirectoryDisk(Path directory) {
      this.directory = directory.toFile();
    }

    @Override
    public long freeBytes() {
      long free = directory.getUsableSpace();
      if (free > 0) {
        freeBytes = free;
      } else if (directory.getTotalSpace() > 0) {
        freeBytes = directory.getUsableSpace();
      }
      return freeBytes;
    }

    @Override
    public long totalBytes() {
      long total = directory.getTotalSpace();
      if (total > 0) {
        totalBytes = total;
      }
      return totalBytes;
    }
  }
}
