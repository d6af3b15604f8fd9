package io.herald.broker.delivery;

import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;

/**
 * Distributes messages among the consumers that have capacity.
 *
 * <p>A batch is divided into one contiguous run per consumer, in proportion to their capacities.
 * Each batch starts with a different consumer, so that single messages are distributed round-robin.
 * If a consumer samples or filters, messages are distributed one by one. The nearest consumers come
 * first; the others receive the overflow.
 */
@SuppressWarnings("EnumOrdinal") // only an index, in the order of preference
final class Dispatcher {
  /**
   * Used in place of a filter mask: every consumer whose filter matches the message uses sampling
   * and skips it.
   */
  private static final long SAMPLED_AWAY = Long.MIN_VALUE;

  private final long sampleSeed; // determines which messages sampling consumers receive
  private final Map<Long, ConsumerShare> byId = new HashMap<>();
  private ConsumerShare[] bySlot = new ConsumerShare[8];
  private final Ring[] rings = {new Ring(), new Ring(), new Ring()}; // indexed by proximity
  private long spare; // capacity of all consumers
  private int sampling; // number of sampling consumers
  private int sampleRateMax;
  private ChannelLedger.Filters filters = ChannelLedger.Filters.NONE;
  private boolean finishesUnwanted;
  private BooleanSupplier mustYield = () -> false;

  Dispatcher(long sampleSeed) {
    this.sampleSeed = sampleSeed;
  }

  /** The consumers with the same proximity. */
  static final class Ring {
    private long[] open = new long[1]; // one bit per slot, set if its consumer has capacity
    private int next; // the slot to start with
    private long spare; // capacity of all its consumers
  }

  static final class ConsumerShare {
    final long id;
    final int slot; // index in the dispatcher; identifies the consumer of in-flight messages
    final long msgTimeoutMillis;
    final int sampleRate; // percent; 0 = no sampling
    final Ring ring; // the consumers with the same proximity

    int filter; // filter number; 0 = none
    int readyCount; // RDY: the upper limit for inFlight
    int inFlight;
    boolean held; // whether its output buffer is full

    ConsumerShare(long id, int slot, long msgTimeoutMillis, int sampleRate, Ring ring) {
      this.id = id;
      this.slot = slot;
      this.msgTimeoutMillis = msgTimeoutMillis;
      this.sampleRate = sampleRate;
      this.ring = ring;
    }

    int spare() {
      return held ? 0 : Math.max(0, readyCount - inFlight);
    }
  }

  interface Allotment {
    /** Delivers messages to a consumer, whose counts already include them. */
    void give(ConsumerShare consumer, long firstOffset, int count);

    /** Drops a message that no consumer wants. */
    void drop(long offset);

    /**
     * Sets aside a message that no consumer with capacity wants, so that others can overtake it;
     * returns whether there was space for it.
     */
    boolean setAside(long offset, long passed);
  }

  ConsumerShare add(long id, long msgTimeoutMillis, int sampleRate, Proximity proximity) {
    if (byId.containsKey(id)) {
      throw new IllegalArgumentException("consumer " + id + " has already been added");
    }
    int slot = freeSlot();
    ConsumerShare consumer =
        new ConsumerShare(id, slot, msgTimeoutMillis, sampleRate, rings[proximity.ordinal()]);
    byId.put(id, consumer);
    bySlot[slot] = consumer;
    countSampling();
    return consumer;
  }

  void remove(ConsumerShare consumer) {
    update(consumer, 0, consumer.inFlight, true);
    byId.remove(consumer.id);
    bySlot[consumer.slot] = null;
    countSampling();
  }

  /** The consumer with this ID, or null. */
  ConsumerShare find(long id) {
    return byId.get(id);
  }

  ConsumerShare at(int slot) {
    return bySlot[slot];
  }

  /** The number of slots, including empty ones. */
  int slotCount() {
    return bySlot.length;
  }

  /** Sets the filters, and whether messages that pass none are finished. */
  void filter(ChannelLedger.Filters wanted, boolean finishUnwanted) {
    filters = wanted;
    finishesUnwanted = finishUnwanted;
  }

  boolean isFiltering() {
    return filters != ChannelLedger.Filters.NONE;
  }

  void yieldWhen(BooleanSupplier condition) {
    mustYield = condition;
  }

  boolean mustYield() {
    return mustYield.getAsBoolean();
  }

  /** A bit mask of the filters that match a message and whose sampling does not skip it. */
  long wanted(long offset, boolean firstDelivery) {
    long passed = filters.passed(offset);
    if (!isFiltering() || !firstDelivery || sampling == 0 || passed == 0) {
      return passed;
    }
    long takers = 0;
    for (ConsumerShare consumer : byId.values()) {
      takers |= takesSample(consumer.sampleRate, offset) ? 1L << consumer.filter : 0;
    }
    return (passed & takers) == 0 ? SAMPLED_AWAY : passed & takers;
  }

  /** How many messages the consumers with this filter could receive. */
  int spare(int filter) {
    int sum = 0;
    for (ConsumerShare consumer : byId.values()) {
      sum += consumer.filter == filter ? consumer.spare() : 0;
    }
    return sum;
  }

  int consumerCount() {
    return byId.size();
  }

  long spare() {
    return spare;
  }

  void ready(long id, int count) {
    ConsumerShare consumer = find(id);
    if (consumer != null) {
      update(consumer, count, consumer.inFlight, consumer.held);
    }
  }

  void hold(long id, boolean held) {
    ConsumerShare consumer = find(id);
    if (consumer != null) {
      update(consumer, consumer.readyCount, consumer.inFlight, held);
    }
  }

  void released(ConsumerShare consumer) {
    update(consumer, consumer.readyCount, consumer.inFlight - 1, consumer.held);
  }

  /**
   * Distributes consecutive new messages.
   *
   * @param room the number of messages that may be delivered, at most {@link #spare}
   * @return the number delivered or dropped
   */
  int share(long firstOffset, int count, int room, Allotment allotment) {
    if (room <= 0 || count == 0) {
      return 0;
    }
    if (sampling > 0 || isFiltering()) {
      return shareSingly(firstOffset, count, room, allotment);
    }
    int wanted = Math.min(count, room);
    int given = 0;
    for (Ring ring : rings) {
      int part = (int) Math.min(wanted - given, ring.spare);
      if (part > 0) {
        shareRuns(ring, firstOffset + given, part, allotment);
        given += part;
      }
    }
    return given;
  }

  /**
   * Selects the consumer for a single message and counts the message as in flight; null if no
   * matching consumer has capacity.
   *
   * @param wanted see {@link #wanted}
   */
  ConsumerShare pick(long offset, boolean firstDelivery, long wanted) {
    for (Ring ring : rings) {
      int slot = nextOpen(ring, ring.next);
      for (int asked = 0; slot >= 0 && asked < byId.size(); asked++) {
        ConsumerShare consumer = bySlot[slot];
        boolean isWanted = (wanted >> consumer.filter & 1) != 0;
        if (isWanted && (!firstDelivery || takesSample(consumer.sampleRate, offset))) {
          ring.next = slot + 1;
          update(consumer, consumer.readyCount, consumer.inFlight + 1, consumer.held);
          return consumer;
        }
        slot = nextOpen(ring, slot + 1);
      }
    }
    return null;
  }

  /** Whether a message is finished without delivery, because no consumer would accept it. */
  boolean isUnwanted(long offset, boolean firstDelivery, long wanted) {
    return isFiltering()
        ? wanted == SAMPLED_AWAY || (wanted == 0 && finishesUnwanted)
        : firstDelivery && isSampledAway(offset);
  }

  /**
   * Whether the first delivery of a message waits for a consumer whose sampling does not skip it.
   */
  boolean isHeldBySampling(long offset) {
    return sampling > 0
        && !isFiltering()
        && !isSampledAway(offset)
        && byId.values().stream()
            .noneMatch(each -> each.spare() > 0 && takesSample(each.sampleRate, offset));
  }

  private boolean isSampledAway(long offset) {
    return sampling > 0 && sampling == byId.size() && !takesSample(sampleRateMax, offset);
  }

  /**
   * Whether a consumer's sample includes this message. The sample is {@code rate} percent of all
   * messages (NSQ's sample_rate), or every message if the rate is 0. The result depends on a hash
   * of the offset, so it does not change when a message is offered again, and the rate stays exact.
   */
  private boolean takesSample(int rate, long offset) {
    return rate == 0 || percentile(offset) < rate;
  }

  private long percentile(long offset) {
    long mixed = (offset + sampleSeed) * 0x9E3779B97F4A7C15L; // the finalizer of SplitMix64
    mixed = (mixed ^ (mixed >>> 30)) * 0xBF58476D1CE4E5B9L;
    mixed = (mixed ^ (mixed >>> 27)) * 0x94D049BB133111EBL;
    return Long.remainderUnsigned(mixed ^ (mixed >>> 31), 100);
  }

  private void shareRuns(Ring ring, long firstOffset, int room, Allotment allotment) {
    int left = room;
    long spareLeft = ring.spare;
    int slot = nextOpen(ring, ring.next);
    ring.next = slot + 1;
    while (true) {
      ConsumerShare consumer = bySlot[slot];
      int spareHere = consumer.spare();
      // Rounded up, so that batches smaller than the number of consumers are also distributed.
      long product = (long) left * spareHere;
      int share = (int) ((product + spareLeft - 1) / spareLeft);
      update(consumer, consumer.readyCount, consumer.inFlight + share, consumer.held);
      allotment.give(consumer, firstOffset + room - left, share);
      if (share * spareLeft != product) {
        ring.next =
            slot + 1; // the next batch starts after the last consumer that received a message
      }
      left -= share;
      spareLeft -= spareHere;
      if (left == 0) {
        return;
      }
      slot = nextOpen(ring, slot + 1);
    }
  }

  private int shareSingly(long firstOffset, int count, int room, Allotment allotment) {
    int given = 0;
    for (int i = 0; i < count; i++) {
      if (i > 0 && mustYield()) {
        return i;
      }
      long offset = firstOffset + i;
      long wanted = wanted(offset, true);
      if (isUnwanted(offset, true, wanted)) {
        allotment.drop(offset);
        continue;
      }
      ConsumerShare consumer = given < room ? pick(offset, true, wanted) : null;
      if (consumer != null) {
        given++;
        allotment.give(consumer, offset, 1);
      } else if (given == room || !isFiltering() || !allotment.setAside(offset, wanted)) {
        return i;
      }
    }
    return count;
  }

  private void update(ConsumerShare consumer, int readyCount, int inFlight, boolean held) {
    int before = consumer.spare();
    consumer.readyCount = readyCount;
    consumer.inFlight = inFlight;
    consumer.held = held;
    int after = consumer.spare();
    spare += after - before;
    Ring ring = consumer.ring;
    ring.spare += after - before;
    if (after > 0) {
      ring.open[consumer.slot >> 6] |= 1L << consumer.slot;
    } else {
      ring.open[consumer.slot >> 6] &= ~(1L << consumer.slot);
    }
  }

  /** The next slot with capacity, wrapping around; -1 if there is none. */
  private int nextOpen(Ring ring, int from) {
    long[] open = ring.open;
    int start = from < bySlot.length ? from : 0;
    int word = start >> 6;
    long bits = open[word] & (-1L << start);
    for (int i = 0; i <= open.length; i++) {
      if (bits != 0) {
        return (word << 6) + Long.numberOfTrailingZeros(bits);
      }
      word = word + 1 == open.length ? 0 : word + 1;
      bits = open[word];
    }
    return -1;
  }

  private int freeSlot() {
    for (int slot = 0; slot < bySlot.length; slot++) {
      if (bySlot[slot] == null) {
        return slot;
      }
    }
    int slot = bySlot.length;
    bySlot = Arrays.copyOf(bySlot, 2 * slot);
    for (Ring ring : rings) {
      ring.open = Arrays.copyOf(ring.open, (bySlot.length + 63) >> 6);
    }
    return slot;
  }

  private void countSampling() {
    sampling = 0;
    sampleRateMax = 0;
    for (ConsumerShare consumer : byId.values()) {
      sampling += consumer.sampleRate > 0 ? 1 : 0;
      sampleRateMax = Math.max(sampleRateMax, consumer.sampleRate);
    }
  }
}
