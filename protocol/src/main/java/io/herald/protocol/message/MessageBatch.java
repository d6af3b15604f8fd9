package io.herald.protocol.message;

import io.herald.protocol.message.Origins.Origin;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Consecutive messages of one partition as complete wire frames in one array. The same bytes go to
 * disk and, as slices, to all consumers, so they never change after {@link #stamped}.
 *
 * @param baseOffset offset of the first message
 * @param count the number of messages; 0 only in a stored batch of {@link Marks}, which no reader
 *     of messages gets
 * @param bytes contains the frames from {@code from} to {@code to}
 */
public record MessageBatch(
    long baseOffset,
    int count,
    byte[] bytes,
    int from,
    int to,
    Deferrals deferrals,
    BatchMetadata metadata) {

  /** Fixed heap overhead of a batch and its metadata. */
  private static final int OVERHEAD_BYTES = 256;

  private static final int DEFERRAL_BYTES = 16;

  /** Heap usage of a deduplication key or a publisher address. */
  private static final int ENTRY_BYTES = 64;

  public MessageBatch(
      long baseOffset, int count, byte[] bytes, int from, int to, Deferrals deferrals) {
    this(baseOffset, count, bytes, from, to, deferrals, BatchMetadata.UNKNOWN);
  }

  /**
   * Stamps {@code count} frames with their IDs and timestamps, and returns them as a batch without
   * metadata.
   *
   * @param deferrals the deferred messages, by zero-based index
   */
  public static MessageBatch stamped(
      int partition,
      long baseOffset,
      int count,
      byte[] frames,
      Deferrals deferrals,
      long timestampNanos) {
    int at = 0;
    for (int index = 0; index < count; index++) {
      MessageFrame.stamp(
          frames, at, MessageId.of(partition, baseOffset + index), timestampNanos + index);
      at = MessageFrame.next(frames, at);
    }
    return new MessageBatch(baseOffset, count, frames, 0, at, deferrals.shifted(baseOffset));
  }

  public MessageBatch with(BatchMetadata known) {
    return new MessageBatch(baseOffset, count, bytes, from, to, deferrals, known);
  }

  /** The address that the message at {@code offset} came from; empty = unknown. */
  public String publisher(long offset) {
    return PublishMetadata.addressOf(metadata.publishers().of((int) (offset - baseOffset)));
  }

  /** The client ID of a message's publisher, if it sent one. */
  public Optional<String> publisherClientId(long offset) {
    return PublishMetadata.clientIdOf(metadata.publishers().of((int) (offset - baseOffset)));
  }

  /** The name under which a message's publisher authenticated, if it did. */
  public Optional<String> publisherIdentity(long offset) {
    return PublishMetadata.identityOf(metadata.publishers().of((int) (offset - baseOffset)));
  }

  /**
   * The client ID of a message's publisher or, if it sent none, its IP address; empty = unknown.
   * Unlike the address, it stays the same when the client reconnects.
   */
  public String publisherName(long offset) {
    return PublishMetadata.nameOf(metadata.publishers().of((int) (offset - baseOffset)));
  }

  /**
   * Whether the broker itself stored the message as a dead letter. Only dead letters have neither a
   * publisher (unlike messages from clients) nor an audience (unlike redriven messages).
   */
  public boolean isDeadLetter(long offset) {
    return metadata.audience().isEmpty() && publisher(offset).isEmpty();
  }

  /** When the first message was published, in milliseconds since the epoch. */
  public long publishedMillis() {
    return MessageFrame.timestampNanos(bytes, from) / 1_000_000;
  }

  /**
   * The timestamp that consumers receive with the message whose frame is at {@code position}, in
   * nanoseconds since the epoch; see {@link Timestamps}.
   */
  public long deliveredNanos(long offset, int position) {
    return metadata.headers().timestamps().of(offset, MessageFrame.timestampNanos(bytes, position));
  }

  /** The offset after the last message. */
  public long endOffset() {
    return baseOffset + count;
  }

  /** The size of the frames and their headers, in bytes. */
  public int sizeBytes() {
    return to - from + metadata.headers().sizeBytes();
  }

  /** Estimates the heap retained by this batch, including its entire array. */
  public long heapBytes() {
    long entries = (long) metadata.keys().entries().size() + metadata.publishers().runCount();
    return (long) OVERHEAD_BYTES
        + bytes.length
        + metadata.headers().sizeBytes()
        + metadata.marks().sizeBytes()
        + (long) DEFERRAL_BYTES * deferrals.size()
        + ENTRY_BYTES * entries;
  }

  /** The first messages that fit in this many bytes, and at least one. Copies nothing. */
  public MessageBatch prefix(int bytesMax) {
    int taken = 1;
    int end = MessageFrame.next(bytes, from);
    for (; taken < count && MessageFrame.next(bytes, end) - from <= bytesMax; taken++) {
      end = MessageFrame.next(bytes, end);
    }
    return new MessageBatch(baseOffset, taken, bytes, from, end, deferrals, metadata);
  }

  /** Copies the messages to a new array, omitting any that {@link #from(long)} skipped. */
  public MessageBatch compacted() {
    return new MessageBatch(
        baseOffset,
        count,
        Arrays.copyOfRange(bytes, from, to),
        0,
        to - from,
        deferrals.within(baseOffset, endOffset()),
        new BatchMetadata(
            metadata.publishers(),
            metadata.keys(),
            metadata.audience(),
            metadata.headers().within(baseOffset, endOffset())));
  }

  /**
   * When a message became deliverable, in milliseconds since the epoch: its publish time or, if it
   * was deferred, its due time. Its TTL begins then, which for a restored message may have been
   * before the restore.
   */
  public long deliverableMillis(long offset) {
    Origin origin = origin(offset);
    return origin != null && origin.ttlFromMillis() > 0
        ? origin.ttlFromMillis()
        : Math.max(publishedMillis(), deferrals.dueMillisOf(offset));
  }

  /** The past of a restored message; null for any other. */
  public Origin origin(long offset) {
    Origins all = metadata.headers().origins();
    return all.isEmpty() ? null : all.of(offset);
  }

  public boolean contains(long offset) {
    return offset >= baseOffset && offset < endOffset();
  }

  /** The position of the frame for {@code offset}, which may be {@link #endOffset}. */
  public int position(long offset) {
    if (offset == endOffset()) {
      return to;
    }
    return skip(from, (int) (offset - baseOffset));
  }

  /** The position {@code frames} frames after {@code position}. */
  public int skip(int position, int frames) {
    int at = position;
    for (int left = frames; left > 0; left--) {
      at = MessageFrame.next(bytes, at);
    }
    return at;
  }

  /** The messages starting at {@code offset}, which must be in this batch. */
  public MessageBatch from(long offset) {
    if (offset == baseOffset) {
      return this;
    }
    int passed = (int) (offset - baseOffset);
    return new MessageBatch(
        offset,
        count - passed,
        bytes,
        skip(from, passed),
        to,
        deferrals,
        metadata.from(passed, offset));
  }

  /**
   * The deferred messages of a batch and when each is due (NSQ protocol, DPUB). Sparse, because
   * most batches have none. Offsets are partition offsets, or zero-based indexes until offsets have
   * been assigned.
   */
  public static final class Deferrals {
    public static final Deferrals NONE = new Deferrals(new long[0], new long[0]);

    private final long[] offsets;
    private final long[] dueMillis;

    /**
     * Uses the arrays without copying them.
     *
     * @param offsets the offsets of the deferred messages, strictly increasing
     * @param dueMillis their due times, in milliseconds since the epoch
     */
    public Deferrals(long[] offsets, long[] dueMillis) {
      if (offsets.length != dueMillis.length) {
        throw new IllegalArgumentException("every deferred offset needs a due time");
      }
      this.offsets = offsets;
      this.dueMillis = dueMillis;
    }

    /** How many messages are deferred. */
    public int size() {
      return offsets.length;
    }

    public long offset(int n) {
      return offsets[n];
    }

    /** When the {@code n}th deferred message is due, in milliseconds since the epoch. */
    public long dueMillis(int n) {
      return dueMillis[n];
    }

    /**
     * When the message at {@code offset} is due, in milliseconds since the epoch; 0 if it is not
     * deferred.
     */
    public long dueMillisOf(long offset) {
      int found = Arrays.binarySearch(offsets, offset);
      return found < 0 ? 0 : dueMillis[found];
    }

    /** The latest due time, in milliseconds since the epoch; 0 if no message is deferred. */
    public long latestDueMillis() {
      long latest = 0;
      for (long due : dueMillis) {
        latest = Math.max(latest, due);
      }
      return latest;
    }

    /** The deferrals of the messages in {@code [from, to)}. */
    public Deferrals within(long from, long to) {
      int first = insertionPoint(from);
      int end = insertionPoint(to);
      return first == end
          ? NONE
          : new Deferrals(
              Arrays.copyOfRange(offsets, first, end), Arrays.copyOfRange(dueMillis, first, end));
    }

    private int insertionPoint(long offset) {
      int found = Arrays.binarySearch(offsets, offset);
      return found >= 0 ? found : -found - 1;
    }

    /** The same deferrals with {@code distance} added to each offset. */
    public Deferrals shifted(long distance) {
      if (offsets.length == 0 || distance == 0) {
        return this;
      }
      long[] moved = offsets.clone();
      for (int n = 0; n < moved.length; n++) {
        moved[n] += distance;
      }
      return new Deferrals(moved, dueMillis);
    }

    /**
     * A delay that ends at a positive time in milliseconds since the epoch, however late its
     * message is stored. Such delays are negative. Since data format 9.
     */
    public static long until(long atMillis) {
      return -atMillis;
    }

    /** Converts delays that begin at {@code millis} to due times, none of which is earlier. */
    public Deferrals startingAt(long millis) {
      if (offsets.length == 0) {
        return this;
      }
      long[] dues = new long[dueMillis.length];
      Arrays.setAll(
          dues, n -> dueMillis[n] < 0 ? Math.max(millis, -dueMillis[n]) : millis + dueMillis[n]);
      return new Deferrals(offsets, dues);
    }

    /** Concatenates these deferrals with {@code later}, whose offsets must all be larger. */
    public Deferrals and(Deferrals later) {
      if (later.offsets.length == 0) {
        return this;
      }
      if (offsets.length == 0) {
        return later;
      }
      long[] allOffsets = Arrays.copyOf(offsets, offsets.length + later.offsets.length);
      long[] allDues = Arrays.copyOf(dueMillis, allOffsets.length);
      System.arraycopy(later.offsets, 0, allOffsets, offsets.length, later.offsets.length);
      System.arraycopy(later.dueMillis, 0, allDues, offsets.length, later.offsets.length);
      return new Deferrals(allOffsets, allDues);
    }

    /**
     * The first entry at or after {@code n} whose offset is at least {@code fromOffset} and which
     * is not due yet; {@link #size} if there is none.
     */
    public int nextWaiting(int n, long fromOffset, long nowMillis) {
      int next = n;
      if (next == 0 && offsets.length > 0 && offsets[0] < fromOffset) {
        next = insertionPoint(fromOffset);
      }
      while (next < offsets.length && dueMillis[next] <= nowMillis) {
        next++;
      }
      return next;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Deferrals that
          && Arrays.equals(offsets, that.offsets)
          && Arrays.equals(dueMillis, that.dueMillis);
    }

    @Override
    public int hashCode() {
      return 31 * Arrays.hashCode(offsets) + Arrays.hashCode(dueMillis);
    }
  }

  /**
   * The {@link PublishMetadata} of all appends in a batch.
   *
   * @param audience the only channel that receives the batch; empty = all channels
   */
  public record BatchMetadata(
      Publishers publishers,
      DedupKeys keys,
      Optional<ChannelName> audience,
      Headers headers,
      Marks marks) {

    public static final BatchMetadata UNKNOWN =
        new BatchMetadata(Publishers.UNKNOWN, DedupKeys.NONE, Optional.empty(), Headers.NONE);

    /** Metadata without marks. */
    public BatchMetadata(
        Publishers publishers, DedupKeys keys, Optional<ChannelName> audience, Headers headers) {
      this(publishers, keys, audience, headers, Marks.NONE);
    }

    public boolean isUnknown() {
      return publishers.runCount() == 0
          && keys.isEmpty()
          && audience.isEmpty()
          && headers.isEmpty()
          && marks.isEmpty();
    }

    public boolean isFor(ChannelName channel) {
      return audience.isEmpty() || audience.get().equals(channel);
    }

    /**
     * The metadata for the messages starting at {@code offset}, which skips the first {@code
     * passed} messages.
     */
    BatchMetadata from(int passed, long offset) {
      return isUnknown()
          ? this
          : new BatchMetadata(
              publishers.from(passed),
              keys.from(offset),
              audience,
              headers); // includes earlier messages, which does no harm
    }

    /**
     * The deduplication keys of a batch, each with the offset of its first message. Immutable; most
     * batches have none.
     *
     * @param entries the keys, in ascending offset order
     * @param keptFrom the offset below which keys had been evicted when the batch was written; 0 if
     *     there are no entries
     */
    public record DedupKeys(List<Entry> entries, long keptFrom) {
      public static final DedupKeys NONE = new DedupKeys(List.of(), 0);

      public record Entry(long offset, DedupKey key) {}

      public boolean isEmpty() {
        return entries.isEmpty();
      }

      /** Whether the message at this offset was stored with this key. */
      public boolean has(long offset, DedupKey key) {
        return !isEmpty() && entries.contains(new Entry(offset, key));
      }

      DedupKeys from(long offset) {
        if (isEmpty()) {
          return this;
        }
        List<Entry> rest = new ArrayList<>(entries);
        rest.removeIf(entry -> entry.offset() < offset);
        return rest.isEmpty() ? NONE : new DedupKeys(List.copyOf(rest), keptFrom);
      }
    }

    /**
     * Who sent each message of a batch, run-length encoded. An address may include a client ID; see
     * {@link PublishMetadata#publisher}. Immutable.
     */
    public static final class Publishers {
      public static final Publishers UNKNOWN = new Publishers(List.of(), new int[0]);

      private final List<String> addresses; // one for each run
      private final int[] ends; // end of each run, relative to the batch's first message

      private Publishers(List<String> addresses, int[] ends) {
        this.addresses = addresses;
        this.ends = ends;
      }

      /** Collects the addresses in the order of the messages. */
      public static final class Builder {
        private final List<String> addresses = new ArrayList<>(1);
        private int[] ends = new int[1];
        private boolean isAnyKnown;

        /**
         * Adds {@code count} messages from one address.
         *
         * @param address the publisher's address; empty if unknown
         * @param count the number of messages, at least 1
         */
        public void add(String address, int count) {
          int runs = addresses.size();
          int end = (runs == 0 ? 0 : ends[runs - 1]) + count;
          if (runs > 0 && addresses.get(runs - 1).equals(address)) {
            ends[runs - 1] = end;
            return;
          }
          if (runs == ends.length) {
            ends = Arrays.copyOf(ends, 2 * runs);
          }
          addresses.add(address);
          ends[runs] = end;
          isAnyKnown |= !address.isEmpty();
        }

        /** The collected addresses; the builder must not be used after this. */
        public Publishers build() {
          return isAnyKnown ? new Publishers(addresses, ends) : UNKNOWN;
        }
      }

      /** The number of runs; 0 if no address is known. */
      public int runCount() {
        return addresses.size();
      }

      /** The address of run {@code n}; empty = unknown. */
      public String address(int n) {
        return addresses.get(n);
      }

      /** The number of messages in run {@code n}. */
      public int messages(int n) {
        return ends[n] - (n == 0 ? 0 : ends[n - 1]);
      }

      /** The address of the message with this index in the batch; empty = unknown. */
      public String of(int index) {
        int found = Arrays.binarySearch(ends, 0, addresses.size(), index + 1);
        int run = found >= 0 ? found : -found - 1;
        return run < addresses.size() ? addresses.get(run) : "";
      }

      /** The publishers of all but the first {@code passed} messages. */
      Publishers from(int passed) {
        Builder rest = new Builder();
        for (int n = 0; n < addresses.size(); n++) {
          if (ends[n] > passed) {
            rest.add(address(n), Math.min(messages(n), ends[n] - passed));
          }
        }
        return rest.build();
      }

      @Override
      public boolean equals(Object other) {
        return other instanceof Publishers that
            && addresses.equals(that.addresses)
            && Arrays.equals(ends, 0, addresses.size(), that.ends, 0, that.addresses.size());
      }

      @Override
      public int hashCode() {
        return addresses.hashCode();
      }
    }
  }
}
