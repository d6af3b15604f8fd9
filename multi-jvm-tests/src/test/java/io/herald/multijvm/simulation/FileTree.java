package io.herald.multijvm.simulation;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The files and directories of a {@link SimulatedDisk}. Each has a cached state, which calls see, a
 * durable state, and the pending changes that lead from the durable state to the cached one.
 */
final class FileTree {
  private static final int BLOCK_BYTES = 256;
  private static final int SECTOR_BYTES = 512;

  final Directory root;
  private final List<NameChange> pendingNames = new ArrayList<>();
  private long inodes;
  private long changes;
  private long usedBytes;

  /** A name in a directory. */
  record Entry(Directory directory, String name) {
    /** The node that has this name now, or null. */
    Node node() {
      return directory.cached.get(name);
    }
  }

  /**
   * An atomic change of one or two entries. It reaches the disk only after the earlier changes of
   * those entries, and of the entries that it {@code needs}.
   *
   * @param removed null for a creation
   * @param added null for a deletion
   */
  private record NameChange(long number, Entry removed, Entry added, Node node, List<Entry> needs) {
    List<Entry> entries() {
      return removed == null
          ? List.of(added)
          : added == null ? List.of(removed) : List.of(removed, added);
    }
  }

  /** A write or, if the bytes are null, a new length. */
  private record Write(long number, int position, byte[] bytes) {
    void applyTo(Pages pages) {
      if (bytes == null) {
        pages.setLength(position);
      } else {
        pages.write(position, bytes, 0, bytes.length);
      }
    }
  }

  abstract static class Node {
    final long inode;
    long modifiedMillis; // always durable

    Node(long inode) {
      this.inode = inode;
    }

    @Override
    public final boolean equals(Object other) {
      return other instanceof Node node && node.inode == inode;
    }

    @Override
    public final int hashCode() {
      return Long.hashCode(inode);
    }
  }

  static final class Directory extends Node {
    final Map<String, Node> cached = new TreeMap<>();
    private final Map<String, Node> durable = new TreeMap<>();

    private Directory(long inode) {
      super(inode);
    }
  }

  final class File extends Node {
    private final Deque<Write> pending = new ArrayDeque<>();
    private Pages cached = new Pages();
    private Pages durable = new Pages();
    private ByteBuffer mapping; // null unless it is memory-mapped
    private int references; // names and open channels

    /** The number of failed fsyncs. */
    int failures;

    private File(long inode) {
      super(inode);
    }

    int length() {
      return cached.length();
    }

    /** The additional space that it needs to be at least this long. */
    long growthTo(long length) {
      return Math.max(0, blocks(length) - blocks(length()));
    }

    /** It takes up space while it has a name or an open channel. */
    void addReferences(int count) {
      usedBytes -= references > 0 ? blocks(length()) : 0;
      references += count;
      usedBytes += references > 0 ? blocks(length()) : 0;
    }

    void read(int position, ByteBuffer target, int count) {
      collectMappedWrites();
      cached.read(position, target, count);
    }

    void write(int position, byte[] bytes) {
      change(position, bytes);
      updateMapping(position, bytes);
    }

    void setLength(int length) {
      change(length, null);
    }

    private void change(int position, byte[] bytes) {
      Write write = new Write(++changes, position, bytes);
      long before = blocks(length());
      write.applyTo(cached);
      usedBytes += blocks(length()) - before;
      pending.add(write);
    }

    /** Maps the start of the file, and extends the file if it is shorter. */
    ByteBuffer map(int bytes) {
      setLength(Math.max(length(), bytes));
      mapping = ByteBuffer.allocateDirect(bytes);
      cached.read(0, mapping, bytes);
      return mapping.clear().duplicate();
    }

    void unmap() {
      collectMappedWrites();
      mapping = null;
    }

    private void updateMapping(int position, byte[] bytes) {
      if (mapping != null && position < mapping.capacity()) {
        mapping.put(position, bytes, 0, Math.min(bytes.length, mapping.capacity() - position));
      }
    }

    /** Writes to mapped memory make no call, so they are found by comparison. */
    private void collectMappedWrites() {
      for (int at = 0; mapping != null && at < mapping.capacity(); at += SECTOR_BYTES) {
        ByteBuffer sector = mapping.slice(at, Math.min(SECTOR_BYTES, mapping.capacity() - at));
        byte[] bytes = cached.read(at, sector.capacity());
        if (!sector.equals(ByteBuffer.wrap(bytes))) {
          sector.get(bytes);
          change(at, bytes);
        }
      }
    }

    private void sync(long through) {
      while (!pending.isEmpty() && pending.element().number <= through) {
        pending.remove().applyTo(durable);
      }
    }

    /** As on Linux, the dirty data then counts as written. Only its length reaches the disk. */
    void failSync(boolean dropsCache) {
      collectMappedWrites();
      failures++;
      pending.stream().filter(each -> each.bytes == null).forEach(each -> each.applyTo(durable));
      pending.clear();
      setLength(length());
      if (dropsCache) {
        int length = length();
        cached = durable.copy();
        cached.setLength(length);
        updateMapping(0, cached.read(0, mapping == null ? 0 : length));
      }
    }

    /** Changes a byte on the disk and in the cache. */
    void corrupt(int position) {
      sync(beginSync(this));
      byte[] flipped = {(byte) ~cached.read(position, 1)[0]};
      write(position, flipped);
      sync(changes);
    }

    private void cutPower(BooleanSupplier keeps) {
      for (Write write : pending) {
        if (write.bytes == null && keeps.getAsBoolean()) {
          write.applyTo(durable);
        }
        for (int from = 0; write.bytes != null && from < write.bytes.length; ) {
          int at = write.position + from;
          int count = Math.min(write.bytes.length - from, SECTOR_BYTES - at % SECTOR_BYTES);
          if (keeps.getAsBoolean()) {
            durable.write(at, write.bytes, from, count);
          }
          from += count;
        }
      }
      pending.clear();
    }
  }

  FileTree() {
    root = newDirectory();
  }

  /** Copies a tree, with or without what is not durable. Open channels are not copied. */
  FileTree(FileTree original, boolean isOnlyDurable) {
    inodes = original.inodes;
    Copier copier = new Copier(isOnlyDurable);
    root = (Directory) copier.copy(original.root);
    if (!isOnlyDurable) {
      original.pendingNames.forEach(change -> pendingNames.add(copier.copy(change)));
    }
    changes = original.changes;
    forEachFile(root, file -> file.addReferences(1));
  }

  private final class Copier {
    private final Map<Node, Node> copies = new HashMap<>();
    private final boolean isOnlyDurable;

    Copier(boolean isOnlyDurable) {
      this.isOnlyDurable = isOnlyDurable;
    }

    Node copy(Node node) {
      if (!copies.containsKey(node)) {
        Node copy = node instanceof File ? new File(node.inode) : new Directory(node.inode);
        copy.modifiedMillis = node.modifiedMillis;
        copies.put(node, copy);
        if (node instanceof File file) {
          fill((File) copy, file);
        } else {
          fill((Directory) copy, (Directory) node);
        }
      }
      return copies.get(node);
    }

    private void fill(File copy, File file) {
      if (!isOnlyDurable) {
        file.collectMappedWrites();
        copy.pending.addAll(file.pending);
      }
      copy.durable = file.durable.copy();
      copy.cached = (isOnlyDurable ? file.durable : file.cached).copy();
    }

    private void fill(Directory copy, Directory directory) {
      directory.durable.forEach((name, child) -> copy.durable.put(name, copy(child)));
      if (isOnlyDurable) {
        copy.cached.putAll(copy.durable);
      } else {
        directory.cached.forEach((name, child) -> copy.cached.put(name, copy(child)));
      }
    }

    NameChange copy(NameChange change) {
      List<Entry> needs = change.needs.stream().map(this::copy).toList();
      return new NameChange(
          change.number, copy(change.removed), copy(change.added), copy(change.node), needs);
    }

    private Entry copy(Entry entry) {
      return entry == null ? null : new Entry((Directory) copy(entry.directory), entry.name);
    }
  }

  private static void forEachFile(Node node, Consumer<File> action) {
    if (node instanceof Directory directory) {
      directory.cached.values().forEach(child -> forEachFile(child, action));
    } else {
      action.accept((File) node);
    }
  }

  private static long blocks(long bytes) {
    return (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
  }

  long usedBytes() {
    return usedBytes;
  }

  File newFile() {
    return new File(++inodes);
  }

  Directory newDirectory() {
    return new Directory(++inodes);
  }

  /**
   * Removes an entry, adds or replaces one, or both at once.
   *
   * @param needs the entries without which a renamed node would be lost
   */
  void changeNames(Entry removed, Entry added, Node node, List<Entry> needs, long nowMillis) {
    NameChange change = new NameChange(++changes, removed, added, node, needs);
    for (Entry entry : change.entries()) {
      entry.directory.modifiedMillis = nowMillis;
      if (entry.directory.cached.remove(entry.name) instanceof File unlinked) {
        unlinked.addReferences(-1);
      }
    }
    if (added != null) {
      added.directory.cached.put(added.name, node);
      if (node instanceof File file) {
        file.addReferences(1);
      }
    }
    pendingNames.add(change);
  }

  /** The number of the latest change, which an fsync that begins now must make durable. */
  long beginSync(Node node) {
    if (node instanceof File file) {
      file.collectMappedWrites();
    }
    return changes;
  }

  void sync(Node node, long through) {
    if (node instanceof File file) {
      file.sync(through);
    } else {
      syncNames(
          change ->
              change.number <= through
                  && ((change.removed != null && change.removed.directory.equals(node))
                      || (change.added != null && change.added.directory.equals(node))));
    }
  }

  void syncAll() {
    syncNames(any -> true);
    forEachFile(root, file -> file.sync(beginSync(file)));
  }

  /** Makes some changes durable, and the earlier ones that they depend on. */
  private void syncNames(Predicate<NameChange> isWanted) {
    Set<Entry> needed = new HashSet<>();
    List<NameChange> newestFirst = new ArrayList<>();
    for (int n = pendingNames.size() - 1; n >= 0; n--) {
      NameChange change = pendingNames.get(n);
      if (isWanted.test(change) || !Collections.disjoint(needed, change.entries())) {
        needed.addAll(change.entries());
        needed.addAll(change.needs);
        newestFirst.add(pendingNames.remove(n));
      }
    }
    Collections.reverse(newestFirst);
    for (NameChange change : newestFirst) {
      change.entries().forEach(entry -> entry.directory.durable.remove(entry.name));
      if (change.added != null) {
        change.added.directory.durable.put(change.added.name, change.node);
      }
    }
  }

  /** What a power cut leaves if it keeps the chosen changes and sectors. This tree is used up. */
  FileTree cutPower(BooleanSupplier keeps) {
    syncNames(any -> keeps.getAsBoolean());
    cutPower(root, keeps);
    return new FileTree(this, true);
  }

  private static void cutPower(Node node, BooleanSupplier keeps) {
    if (node instanceof Directory directory) {
      directory.durable.values().forEach(child -> cutPower(child, keeps));
    } else {
      ((File) node).cutPower(keeps);
    }
  }
}
