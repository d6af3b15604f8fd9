package io.herald.persistence.replicated;

import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreCopy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Copies another node's store page by page. A page is a sequence of changes, each preceded by its
 * length of 4 bytes; the last page is empty. A page that gets lost is asked for again, so pages
 * have numbers.
 */
final class Copying {
  private static final int PAGE_BYTES = 2 << 20;

  /** Maximum number of concurrent copies, of whole groups or of damaged logs. */
  private static final int COPIES_MAX = 4;

  /** A node that has not asked for a page for so long has ended, or has copied everything. */
  private static final long SILENCE_NANOS = TimeUnit.MINUTES.toNanos(1);

  private Copying() {}

  /** Asks the other node for a page, by its number from 1 on. */
  interface Peer {
    ByteBuffer ask(long page) throws IOException;
  }

  /** Serves the copies that other nodes read from this one. */
  static final class Source {
    private final EmbeddedStore store;
    private final Map<Long, Reading> reading = // least recently read first
        new LinkedHashMap<>(COPIES_MAX, 1, true);
    private long copyNumber;

    private static final class Reading {
      private final StoreCopy copy;
      private final long bytes; // about
      private long pages;
      private ByteBuffer last; // kept in case it gets lost
      private long askedNanos = System.nanoTime();

      Reading(StoreCopy copy) throws IOException {
        this.copy = copy;
        this.bytes = copy.bytes();
      }
    }

    Source(EmbeddedStore store) {
      this.store = store;
    }

    /** Begins a copy of some persistence ids, and returns its number. */
    synchronized long begin(Predicate<String> isWanted) throws IOException {
      if (reading.size() == COPIES_MAX) {
        reading.remove(reading.keySet().iterator().next()); // it has ended, or been given up
      }
      reading.put(++copyNumber, new Reading(new StoreCopy(store, isWanted)));
      return copyNumber;
    }

    /**
     * The size of the largest copy that another node is making. After it, that node needs Raft's
     * log from where the copy has begun.
     */
    synchronized long bytesInUse() {
      long now = System.nanoTime();
      return reading.values().stream()
          .filter(copy -> now - copy.askedNanos < SILENCE_NANOS)
          .mapToLong(copy -> copy.bytes)
          .max()
          .orElse(0);
    }

    /** The approximate size of a copy that has just begun. */
    synchronized long bytes(long number) {
      return reading.get(number).bytes;
    }

    synchronized ByteBuffer page(long number, long page) throws IOException {
      Reading copy = reading.get(number);
      if (copy == null) {
        throw new IOException("other copies have been begun since");
      }
      copy.askedNanos = System.nanoTime();
      if (page > copy.pages) {
        copy.last = next(copy.copy);
        copy.pages = page;
      }
      return copy.last.duplicate();
    }

    private static ByteBuffer next(StoreCopy copy) throws IOException {
      List<ByteBuffer> changes = new ArrayList<>();
      int size = 0;
      ByteBuffer change = null;
      while (size < PAGE_BYTES && (change = copy.next()) != null) {
        changes.add(change);
        size += Integer.BYTES + change.remaining();
      }
      ByteBuffer page = ByteBuffer.allocate(size);
      changes.forEach(each -> page.putInt(each.remaining()).put(each));
      return page.flip();
    }
  }

  /** A copy that this node reads from another one. */
  static final class Pages {
    private final Peer peer;
    private long pages;
    private long bytes;
    private ByteBuffer page = ByteBuffer.allocate(0);

    Pages(Peer peer) {
      this.peer = peer;
    }

    /**
     * The next change; null at the end.
     *
     * @throws UncheckedIOException if the other node does not answer
     */
    ByteBuffer next() {
      if (isAtPageEnd()) {
        try {
          page = peer.ask(++pages);
        } catch (IOException silent) {
          throw new UncheckedIOException(silent);
        }
        bytes += page.remaining();
      }
      if (isAtPageEnd()) {
        return null;
      }
      int size = page.getInt();
      ByteBuffer change = page.slice(page.position(), size);
      page.position(page.position() + size);
      return change;
    }

    /** Whether the next change has to be asked for. */
    boolean isAtPageEnd() {
      return !page.hasRemaining();
    }

    long bytes() {
      return bytes;
    }
  }
}
