package io.herald.persistence.journal;

import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The disk that a store writes to. Thread-safe; asking it costs about a microsecond. */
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
   * How full a disk is.
   *
   * <pre>
   * free:   all ─────────────── reserve ───────────────────────── last ─────────────── 0
   *         messages are stored │ finished ones are deleted early │ only progress is stored
   * </pre>
   *
   * @param node the cluster address of its node; empty for this node
   * @param reserveBytes by that node's {@code --min-free-space}
   */
  record Level(String node, long freeBytes, long reserveBytes) {
    private static final long LAST_MAX = 64L << 20;

    private long lastBytes() {
      return Math.min(reserveBytes / 2, LAST_MAX);
    }

    /** How much messages may still take; negative if they have taken more. */
    public long writableBytes() {
      return freeBytes - lastBytes();
    }

    /**
     * Bytes to delete; 0 if the reserve is free. Once it is not, twice the reserve is to be free
     * again, so that this is not needed all the time.
     */
    public long missingBytes() {
      return freeBytes >= reserveBytes ? 0 : 2 * reserveBytes - freeBytes;
    }

    /** Whether little more than the space for the progress of channels is left. */
    public boolean isExhausted() {
      return writableBytes() < lastBytes() / 4;
    }
  }

  /** How many bytes this process can still write. */
  long freeBytes();

  long totalBytes();

  /** Frees what is only kept for backups that are being made, soon and on another thread. */
  default void endBackups() {}

  /** The reason why written data would be lost, such as a deleted directory; usually empty. */
  default Optional<String> absence() {
    return Optional.empty();
  }

  /** The disk that holds a directory; unlimited if its file system does not tell its size. */
  static DiskSpace of(Path directory) {
    return directory.toFile().getTotalSpace() == 0 ? UNLIMITED : new DiskOf(directory);
  }

  /** The disk of an open store, which notices when its files are no longer where they were. */
  static DiskSpace of(DataDirectory data) {
    DiskSpace disk = of(data.path());
    Optional<Object> opened = FileTrouble.identity(data.journal());
    return new DiskSpace() {
      @Override
      public long freeBytes() {
        return disk.freeBytes();
      }

      @Override
      public long totalBytes() {
        return disk.totalBytes();
      }

      @Override
      public void endBackups() {
        var unused = CompletableFuture.runAsync(() -> Checkpoint.endAll(data));
      }

      /** Checked because writes to open files succeed even after these have been deleted. */
      @Override
      public Optional<String> absence() {
        return FileTrouble.identity(data.journal()).equals(opened)
            ? Optional.empty()
            : Optional.of(
                ("the data directory %s has been deleted, moved, replaced or unmounted; bring it"
                        + " back, or restart the node")
                    .formatted(data.path()));
      }
    };
  }

  record DiskOf(Path directory) implements DiskSpace {
    @Override
    public long freeBytes() {
      return directory.toFile().getUsableSpace();
    }

    @Override
    public long totalBytes() {
      return directory.toFile().getTotalSpace();
    }
  }
}
