package io.herald.persistence.journal;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * An LRU cache of at most {@code openFilesMax} open files, which bounds the number of file
 * descriptors even with thousands of persistence IDs. Only idle handles are evicted, and an evicted
 * file is reopened on next use. A compressed file is opened as a {@link CompressedFile}.
 */
final class FileHandles implements AutoCloseable {
  private final Storage storage;
  private final int openFilesMax;
  private final Map<Path, Handle> handles = new LinkedHashMap<>(64, 0.75f, true);
  private long openings; // guarded by this

  FileHandles(Storage storage, int openFilesMax) {
    this.storage = storage;
    this.openFilesMax = openFilesMax;
  }

  /** Opens an existing file or reuses its open handle. Close the lease after use. */
  Lease open(Path path) throws IOException {
    return lease(path, false);
  }

  /** Creates a file that must not exist. */
  Lease create(Path path) throws IOException {
    forget(path);
    return lease(path, true);
  }

  private Lease lease(Path path, boolean create) throws IOException {
    List<Handle> evicted = new ArrayList<>();
    Handle handle;
    synchronized (this) {
      handle = handles.computeIfAbsent(path, any -> new Handle(path, ++openings));
      handle.users++;
      evict(evicted);
    }
    try {
      closeAll(evicted);
      return new Lease(handle, handle.file(storage, create));
    } catch (IOException | RuntimeException e) {
      release(handle);
      forget(path);
      throw e;
    }
  }

  private void evict(List<Handle> evicted) {
    Iterator<Handle> oldestFirst = handles.values().iterator();
    while (handles.size() > openFilesMax && oldestFirst.hasNext()) {
      Handle candidate = oldestFirst.next();
      if (candidate.users == 0) {
        oldestFirst.remove();
        evicted.add(candidate);
      }
    }
  }

  private void release(Handle handle) throws IOException {
    boolean last;
    synchronized (this) {
      handle.users--;
      last = handle.users == 0 && handle.forgotten;
    }
    if (last) {
      handle.close();
    }
  }

  /**
   * Closes the handle of a deleted file once it is idle. Call it after the deletion: otherwise a
   * reader may open the file again.
   */
  void forget(Path path) throws IOException {
    closeAll(remove(List.of(path)));
  }

  void forgetAll(Path directory) throws IOException {
    List<Handle> idle;
    synchronized (this) {
      idle = remove(handles.keySet().stream().filter(path -> path.startsWith(directory)).toList());
    }
    closeAll(idle);
  }

  /** Removes handles from the cache and returns the idle ones. The last user closes the others. */
  private synchronized List<Handle> remove(List<Path> paths) {
    List<Handle> idle = new ArrayList<>();
    for (Path path : paths) {
      Handle handle = handles.remove(path);
      if (handle != null) {
        handle.forgotten = true;
        if (handle.users == 0) {
          idle.add(handle);
        }
      }
    }
    return idle;
  }

  /** Closes all handles even if some fail, because a deleted file takes space while it is open. */
  private static void closeAll(List<Handle> all) throws IOException {
    IOException failure = null;
    for (Handle handle : all) {
      try {
        handle.close();
      } catch (IOException e) {
        failure = e;
      }
    }
    if (failure != null) {
      throw failure;
    }
  }

  synchronized int openCount() {
    return handles.size();
  }

  @Override
  public void close() throws IOException {
    List<Handle> all;
    synchronized (this) {
      all = new ArrayList<>(handles.values());
      handles.clear();
    }
    closeAll(all);
  }

  /** A path and its file, which is opened without holding the FileHandles lock. */
  private static final class Handle {
    private final Path path;
    private final long opening;
    private int users; // guarded by the FileHandles lock
    private boolean forgotten; // guarded by the FileHandles lock
    private Storage.File file; // guarded by this

    Handle(Path path, long opening) {
      this.path = path;
      this.opening = opening;
    }

    synchronized Storage.File file(Storage storage, boolean create) throws IOException {
      if (file == null) {
        file = create ? storage.createNew(path) : CompressedFile.original(storage.open(path));
      }
      return file;
    }

    synchronized void close() throws IOException {
      if (file != null) {
        file.close();
        file = null;
      }
    }
  }

  final class Lease implements AutoCloseable {
    private final Handle handle;
    private final Storage.File file;

    private Lease(Handle handle, Storage.File file) {
      this.handle = handle;
      this.file = file;
    }

    Storage.File file() {
      return file;
    }

    /** Identifies this opening of the file. It changes if the file is evicted and opened again. */
    long opening() {
      return handle.opening;
    }

    @Override
    public void close() throws IOException {
      release(handle);
    }
  }
}
