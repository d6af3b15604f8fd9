package io.herald.client;

import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/**
 * A value that is loaded again when the contents of its files change, such as a token or a TLS
 * context. While the files are missing or invalid, the previous value stays in effect. It has no
 * thread: callers check the files, at most once a second. Thread-safe.
 *
 * @param <T> the type of the value
 */
public final class Reloaded<T> {
  /** Only this many bytes of each file are compared. */
  static final int FILE_BYTES_MAX = 1 << 20;

  private static final long CHECK_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * Reads the files.
   *
   * @param <T> the type of the value
   */
  @FunctionalInterface
  public interface Loader<T> {
    /** Throws an IOException or IllegalArgumentException if a file is unusable. */
    T load() throws IOException;
  }

  private final List<Path> files;
  private final Loader<T> loader;

  // Guarded by this.
  private T value;
  private List<ByteBuffer> contents = List.of(); // of the files, just before the last reload
  private long checkedNanos = System.nanoTime();
  private boolean isStale;

  /** Starts with a value that the caller has loaded, and has thereby validated. */
  public Reloaded(T first, List<Path> files, Loader<T> loader) {
    this.value = first;
    this.files = List.copyOf(files);
    this.loader = loader;
  }

  /** The newest valid value. */
  public synchronized T current() {
    long now = System.nanoTime();
    if (now - checkedNanos >= CHECK_NANOS) {
      checkedNanos = now;
      try {
        reloadIfChanged();
        isStale = false;
      } catch (IOException | IllegalArgumentException unusable) {
        if (!isStale) { // creating the logger any earlier would slow down short commands
          LoggerFactory.getLogger(Reloaded.class)
              .warn("{}; using its previous contents", unusable.getMessage());
        }
        isStale = true;
      }
    }
    return value;
  }

  private void reloadIfChanged() throws IOException {
    List<ByteBuffer> now = new ArrayList<>();
    for (Path file : files) {
      if (!FileStatus.isRegularFile(file)) {
        return; // it is being replaced, or is a pipe, which can be read only once
      }
      try (InputStream in = Files.newInputStream(file)) {
        now.add(ByteBuffer.wrap(in.readNBytes(FILE_BYTES_MAX)));
      } catch (IOException unreadable) {
        throw new IOException("cannot read " + file, unreadable);
      }
    }
    if (!now.equals(contents)) {
      value = loader.load();
      contents = now;
    }
  }
}
