package io.herald.persistence.cursor;

/**
 * An immutable sequence of entries, sorted by offset and stored in small chunks at the leaves of a
 * balanced (AVL) tree. A change copies only the chunks that it touches and their paths to the root,
 * and shares the rest with the previous version.
 *
 * <p>A tree is either a {@link Chunk} or a branch. An empty tree is a chunk without entries.
 *
 * @param <C> the type of the chunks
 */
abstract class ChunkTree<C extends ChunkTree.Chunk<C>> {
  /** The most entries per chunk. Larger chunks cost more to copy, and smaller ones more memory. */
  static final int CHUNK_MAX = 128;

  final int size;

  /** The first offset, inclusive; undefined if there are no entries. */
  final long from;

  /** The last offset, exclusive; undefined if there are no entries. */
  final long to;

  /** The number of offsets in all entries. */
  final long offsetCount;

  /** The number of branches on the longest path to a chunk. */
  final int height;

  private ChunkTree(int size, long from, long to, long offsetCount, int height) {
    this.size = size;
    this.from = from;
    this.to = to;
    this.offsetCount = offsetCount;
    this.height = height;
  }

  /** A change to a tree. {@code [low, high)} is the offset range that the given subtree covers. */
  interface Edit<C extends Chunk<C>> {
    /** Whether the change may affect this subtree. */
    boolean touches(ChunkTree<C> part, long low, long high);

    /** Applies the change to a chunk, and returns the resulting entries in {@code [low, high)}. */
    ChunkTree<C> rewrite(C chunk, long low, long high);
  }

  /** A chunk and the index of its first entry in the whole tree. */
  record Place<C extends Chunk<C>>(C chunk, int first) {
    boolean has(int index) {
      return index >= first && index - first < chunk.size;
    }
  }

  /** Up to {@link #CHUNK_MAX} entries. */
  abstract static class Chunk<C extends Chunk<C>> extends ChunkTree<C> {
    Chunk(int size, long from, long to, long offsetCount) {
      super(size, from, to, offsetCount, 0);
    }

    abstract C self();

    /** The number of entries that are entirely below an offset. */
    abstract int countBelow(long offset);

    /** The entries, or parts of entries, in {@code [low, high)}. */
    abstract ChunkTree<C> slice(long low, long high);

    /** Whether this chunk's last entry and the next chunk's first entry must be merged. */
    abstract boolean continuesIn(C next);

    abstract ChunkTree<C> followedBy(C next);
  }

  private static final class Branch<C extends Chunk<C>> extends ChunkTree<C> {
    final ChunkTree<C> left;
    final ChunkTree<C> right;

    Branch(ChunkTree<C> left, ChunkTree<C> right) {
      super(
          left.size + right.size,
          left.from,
          right.to,
          left.offsetCount + right.offsetCount,
          Math.max(left.height, right.height) + 1);
      this.left = left;
      this.right = right;
    }

    ChunkTree<C> withoutFirst() {
      return left instanceof Branch<C> branch ? join(branch.withoutFirst(), right) : right;
    }

    ChunkTree<C> withoutLast() {
      return right instanceof Branch<C> branch ? join(left, branch.withoutLast()) : left;
    }
  }

  final Place<C> place(int index) {
    ChunkTree<C> part = this;
    int first = 0;
    while (part instanceof Branch<C> branch) {
      boolean isLeft = index - first < branch.left.size;
      first += isLeft ? 0 : branch.left.size;
      part = isLeft ? branch.left : branch.right;
    }
    return new Place<>(part.chunk(), first);
  }

  /** The index of the first entry that ends after an offset; {@link #size} if there is none. */
  final int indexAt(long offset) {
    ChunkTree<C> part = this;
    int first = 0;
    while (part instanceof Branch<C> branch) {
      boolean isLeft = offset < branch.left.to;
      first += isLeft ? 0 : branch.left.size;
      part = isLeft ? branch.left : branch.right;
    }
    return first + part.chunk().countBelow(offset);
  }

  /** The entries, or parts of entries, in {@code [low, high)}. */
  final ChunkTree<C> within(long low, long high) {
    if (size == 0 || (low <= from && to <= high)) {
      return this;
    }
    if (!(this instanceof Branch<C> branch)) {
      return chunk().slice(low, high);
    }
    if (high <= branch.right.from) {
      return branch.left.within(low, high);
    }
    if (low >= branch.left.to) {
      return branch.right.within(low, high);
    }
    return concat(branch.left.within(low, high), branch.right.within(low, high));
  }

  final ChunkTree<C> edited(Edit<C> edit) {
    return edited(edit, Long.MIN_VALUE, Long.MAX_VALUE);
  }

  private ChunkTree<C> edited(Edit<C> edit, long low, long high) {
    if (!edit.touches(this, low, high)) {
      return this;
    }
    if (!(this instanceof Branch<C> branch)) {
      return edit.rewrite(chunk(), low, high);
    }
    long middle = branch.right.from;
    return concat(branch.left.edited(edit, low, middle), branch.right.edited(edit, middle, high));
  }

  /**
   * Joins two trees. Merges the last chunk of the left tree with the first chunk of the right tree
   * where possible, so that small chunks do not accumulate.
   */
  private static <C extends Chunk<C>> ChunkTree<C> concat(ChunkTree<C> left, ChunkTree<C> right) {
    if (left.size == 0 || right.size == 0) {
      return join(left, right);
    }
    C last = left.place(left.size - 1).chunk();
    C first = right.place(0).chunk();
    if (last.size + first.size > CHUNK_MAX && !last.continuesIn(first)) {
      return join(left, right);
    }
    ChunkTree<C> seam = last.followedBy(first);
    ChunkTree<C> head = left instanceof Branch<C> branch ? join(branch.withoutLast(), seam) : seam;
    return right instanceof Branch<C> branch ? join(head, branch.withoutFirst()) : head;
  }

  /** The chunks of one tree, followed by those of another. */
  static <C extends Chunk<C>> ChunkTree<C> join(ChunkTree<C> left, ChunkTree<C> right) {
    if (left.size == 0 || right.size == 0) {
      return left.size == 0 ? right : left;
    }
    if (left.height > right.height + 1 && left instanceof Branch<C> tall) {
      return balanced(tall.left, join(tall.right, right));
    }
    if (right.height > left.height + 1 && right instanceof Branch<C> tall) {
      return balanced(join(left, tall.left), tall.right);
    }
    return new Branch<>(left, right);
  }

  /** Joins two trees whose heights differ by at most two, with an AVL rotation if necessary. */
  private static <C extends Chunk<C>> ChunkTree<C> balanced(ChunkTree<C> left, ChunkTree<C> right) {
    if (left.height > right.height + 1 && left instanceof Branch<C> tall) {
      return tall.right.height > tall.left.height && tall.right instanceof Branch<C> inner
          ? new Branch<>(new Branch<>(tall.left, inner.left), new Branch<>(inner.right, right))
          : new Branch<>(tall.left, new Branch<>(tall.right, right));
    }
    if (right.height > left.height + 1 && right instanceof Branch<C> tall) {
      return tall.left.height > tall.right.height && tall.left instanceof Branch<C> inner
          ? new Branch<>(new Branch<>(left, inner.left), new Branch<>(inner.right, tall.right))
          : new Branch<>(new Branch<>(left, tall.left), tall.right);
    }
    return new Branch<>(left, right);
  }

  private C chunk() {
    return ((Chunk<C>) this).self();
  }
}
