package io.herald.persistence.replicated.replica;

import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.NodeStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;

/** The current {@link DiskIdentity} of a running node, and its file. Thread-safe. */
public final class StoredIdentity {
  private final Path directory;
  private final Runnable onChange;
  private final AtomicReference<DiskIdentity> current;
  private DiskIdentity written; // guarded by this
  private volatile Digest digest = new Digest(Optional.empty(), "");

  private record Digest(Optional<ClusterMap> map, String text) {}

  /**
   * Starts from {@code written}, the file's current content. {@code onChange} runs on the thread
   * that makes a change, and must not block.
   */
  public StoredIdentity(Path directory, DiskIdentity written, Runnable onChange) {
    this.directory = directory;
    this.written = written;
    this.current = new AtomicReference<>(written);
    this.onChange = onChange;
  }

  public DiskIdentity current() {
    return current.get();
  }

  /** The current cluster map. Requires that this node knows its cluster. */
  public ClusterMap map() {
    return current().map().orElseThrow();
  }

  /** A hash of this node's cluster map; empty without a cluster. */
  public String digest() {
    Optional<ClusterMap> map = current().map();
    Digest last = digest;
    if (!last.map().equals(map)) {
      last = new Digest(map, map.map(ClusterMap::digest).orElse(""));
      digest = last;
    }
    return last.text();
  }

  /**
   * Merges a cluster map in memory only, so that routing keeps working on a bad disk. The next
   * {@link #flush} persists it.
   */
  public void learn(ClusterMap other) {
    current.updateAndGet(own -> own.learning(other));
    onChange.run();
  }

  /**
   * Merges another node's cluster map in memory. Also adopts that node's {@code copiedMillis}, the
   * time when a copied data directory was last detected, if it is newer.
   */
  public void learn(NodeStatus other) {
    current.updateAndGet(own -> own.copiedAt(other.copiedMillis()));
    other.map().ifPresent(this::learn);
  }

  /** Makes a change durable before it takes effect. The function may be applied repeatedly. */
  public void update(UnaryOperator<DiskIdentity> change) throws IOException {
    synchronized (this) {
      DiskIdentity before;
      do {
        before = current();
        write(change.apply(before));
      } while (!current.compareAndSet(before, written));
    }
    onChange.run();
  }

  /** Persists the identity, including any cluster maps that were merged only in memory. */
  public synchronized void flush() throws IOException {
    write(current());
  }

  private void write(DiskIdentity next) throws IOException {
    if (!next.equals(written)) {
      written = null; // the file's content is unknown if the write fails
      next.write(directory);
    }
    written = next;
  }
}
