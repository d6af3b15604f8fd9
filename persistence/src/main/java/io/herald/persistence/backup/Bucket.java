package io.herald.persistence.backup;

import io.herald.common.file.IoCallable;
import io.herald.common.format.DataFormat;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ObjectStore;
import io.herald.persistence.archive.SegmentArchive.Listed;
import io.herald.persistence.archive.Workers;
import io.herald.persistence.journal.FileErrors;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;

/**
 * The objects of a {@link Destination}. Requests run in parallel and have a timeout, and their
 * failures name the object. Thread-safe.
 */
final class Bucket implements AutoCloseable {
  /** The requests that one operation runs at a time, which hides the latency of a remote site. */
  private static final int PARALLEL = 8;

  /** The memory that those requests may use, unless a single one needs more. */
  private static final long PARALLEL_BYTES = 40 << 20;

  private static final int PAGE_OBJECTS = 1000;

  /**
   * Small objects have a fixed size, because a read must know the size in advance. No version may
   * change it or the first 8 bytes, or earlier releases would take the object for damaged.
   */
  private static final int SMALL_BYTES = 256;

  private final ObjectStore store;
  private final String location;
  private final Workers workers;

  Bucket(ObjectStore store, String location, Duration timeout) {
    this.store = store;
    this.location = location;
    this.workers = new Workers("herald-backup", 2 * PARALLEL, timeout);
  }

  String location() {
    return location;
  }

  BackupException damaged(String key, String problem) {
    return new BackupException(
        BackupException.Kind.DAMAGED, "%s/%s is damaged: %s".formatted(location, key, problem));
  }

  BackupException missing(String key) {
    return new BackupException(
        BackupException.Kind.DAMAGED, "%s/%s is missing".formatted(location, key));
  }

  private <T> CompletableFuture<T> submit(String verb, String key, IoCallable<T> request) {
    return workers
        .submit(request)
        .exceptionallyCompose(failure -> CompletableFuture.failedFuture(named(verb, key, failure)));
  }

  private IOException named(String verb, String key, Throwable failure) {
    if (verb.equals("read") && failure instanceof ArchiveException known) {
      return known.kind() == ArchiveException.Kind.MISSING
          ? missing(key)
          : damaged(key, known.getMessage());
    }
    String message =
        "cannot %s %s/%s: %s".formatted(verb, location, key, FileErrors.describe(failure));
    return verb.equals("write")
        ? new WriteException(message, failure)
        : new IOException(message, failure);
  }

  /** A write has failed, perhaps for lack of space. Each vendor has its own error for that. */
  static final class WriteException extends IOException {
    private static final long serialVersionUID = 1L;

    private WriteException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  CompletableFuture<?> put(String key, ByteBuffer heap) {
    int start = heap.arrayOffset() + heap.position();
    return put(key, () -> new ByteArrayInputStream(heap.array(), start, heap.remaining()));
  }

  CompletableFuture<?> put(String key, ObjectStore.Content content) {
    return submit(
        "write",
        key,
        () -> {
          store.put(key, content, ObjectStore.Digest.of(content));
          return key;
        });
  }

  /** Reads a range of an object, without verifying it. */
  CompletableFuture<byte[]> get(String key, long objectBytes, int from, int bytes) {
    return submit("read", key, () -> store.get(key, objectBytes, from, bytes));
  }

  /** Reads a whole object and verifies it. */
  CompletableFuture<byte[]> getVerified(String key, int bytes, int checksum) {
    return (bytes == 0 ? CompletableFuture.completedFuture(new byte[0]) : get(key, bytes, 0, bytes))
        .thenCompose(
            content ->
                bytes > 0 && Frames.checksum(ByteBuffer.wrap(content)) == checksum
                    ? CompletableFuture.completedFuture(content)
                    : CompletableFuture.failedFuture(wrongChecksum(key)));
  }

  BackupException wrongChecksum(String key) {
    return damaged(key, "it does not match its checksum");
  }

  void putSmall(String key, DataFormat format, Frames.Content content) throws IOException {
    var unused = Workers.await(put(key, ByteBuffer.wrap(small(format, content))));
  }

  void putSmallIfAbsent(String key, DataFormat format, Frames.Content content) throws IOException {
    byte[] bytes = small(format, content);
    ObjectStore.Content object = () -> new ByteArrayInputStream(bytes);
    IoCallable<String> request =
        () -> {
          store.putIfAbsent(key, object, ObjectStore.Digest.of(object));
          return key;
        };
    var unused = Workers.await(submit("write", key, request));
  }

  private static byte[] small(DataFormat format, Frames.Content content) {
    ByteBuffer object = ByteBuffer.allocate(SMALL_BYTES);
    object.putInt(0).putInt(Frames.version(format)).put(Frames.encode(content));
    object.putInt(0, Frames.checksum(object.slice(Integer.BYTES, SMALL_BYTES - Integer.BYTES)));
    return object.array();
  }

  record Small(DataFormat format, DataInputStream content) {}

  /** What {@link #putSmall} has stored; empty if there is no such object. */
  Optional<Small> getSmall(String key) throws IOException {
    IoCallable<Optional<byte[]>> request =
        () -> {
          try {
            return Optional.of(store.get(key, SMALL_BYTES, 0, SMALL_BYTES));
          } catch (ArchiveException failure) {
            if (failure.kind() != ArchiveException.Kind.MISSING) {
              throw failure;
            }
            return Optional.empty();
          }
        };
    Optional<byte[]> found = Workers.await(submit("read", key, request));
    if (found.isEmpty()) {
      return Optional.empty();
    }
    ByteBuffer object = ByteBuffer.wrap(found.get());
    if (object.getInt() != Frames.checksum(object)) {
      throw wrongChecksum(key);
    }
    DataFormat format = Frames.format(object.getInt(), location + "/" + key);
    var content = new ByteArrayInputStream(found.get(), object.position(), object.remaining());
    return Optional.of(new Small(format, new DataInputStream(content)));
  }

  /** Lists the objects under a prefix that ends with a slash. */
  List<Listed> list(String prefix) throws IOException {
    List<Listed> all = new ArrayList<>();
    list(prefix, all::addAll);
    return all;
  }

  interface Pages {
    void accept(List<Listed> page) throws IOException;
  }

  /** Like {@link #list(String)}, for more objects than fit in memory. */
  void list(String prefix, Pages pages) throws IOException {
    Optional<String> next = Optional.empty();
    do {
      Optional<String> token = next;
      ObjectStore.Page page =
          Workers.await(submit("list", prefix, () -> store.list(prefix, token, PAGE_OBJECTS)));
      pages.accept(page.objects());
      next = page.next();
    } while (next.isPresent());
  }

  void deleteAll(Collection<String> keys) throws IOException {
    inOrder(
        keys,
        key -> 0,
        key ->
            submit(
                "delete",
                key,
                () -> {
                  store.delete(key);
                  return key;
                }),
        (key, deleted) -> {});
  }

  interface Request<T, R> {
    CompletableFuture<R> start(T item);
  }

  interface Response<T, R> {
    void accept(T item, R result) throws IOException;
  }

  /** Sends a request for each item, several at a time, and handles the results in order. */
  static <T, R> void inOrder(
      Collection<T> items, ToLongFunction<T> size, Request<T, R> request, Response<T, R> response)
      throws IOException {
    Queue<T> unsent = new ArrayDeque<>(items);
    Queue<CompletableFuture<R>> running = new ArrayDeque<>();
    long bytes = 0;
    for (T item : items) {
      while (!unsent.isEmpty()
          && hasRoom(running.size(), bytes + size.applyAsLong(unsent.element()))) {
        bytes += size.applyAsLong(unsent.element());
        running.add(request.start(unsent.remove()));
      }
      response.accept(item, Workers.await(running.remove()));
      bytes -= size.applyAsLong(item);
    }
  }

  /** Whether another request may start, with which the running ones would have this size. */
  static boolean hasRoom(int running, long bytes) {
    return running == 0 || (running < PARALLEL && bytes <= PARALLEL_BYTES);
  }

  @Override
  public void close() {
    workers.close();
    store.close();
  }
}
