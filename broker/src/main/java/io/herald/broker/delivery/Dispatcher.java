package io.herald.broker.delivery;

import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Distributes messages among the consumers that have capacity, which is their unused ready count
 * unless {@link SlowConsumers} or {@link Isolation} limits it.
 *
 * <p>As in nsqd, consumers take turns, so a batch is divided into equal runs. The nearest consumers
 * are served first. When a message is assigned individually, a redelivery goes to the consumer that
 * failed least recently, a message in an ordered channel goes to the consumer with the fewest in
 * flight, and any other message goes to an idle consumer.
 */
@SuppressWarnings("EnumOrdinal") // Proximity ordinals only serve as array indexes
final class Dispatcher {
  /** Returned by {@link #wanted} if sampling excludes every consumer whose filter matches. */
  private static final long SAMPLED_AWAY = Long.MIN_VALUE;

  /** The number of consumers that are compared for a single message. */
  private static final int CHOICES = 4;

  final SlowConsumers slow = new SlowConsumers();
  boolean isOrdered;
  private final long sampleSeed; // determines which messages sampling consumers receive
  private final Map<Long, ConsumerShare> byId = new HashMap<>();
  private ConsumerShare[] bySlot = new ConsumerShare[8];
  private final Ring[] rings = {new Ring(), new Ring(), new Ring()}; // indexed by proximity
  private long spare; // capacity of all consumers
  private int sampling; // number of sampling consumers
  private int sampleRateMax;
  private ChannelLedger.Filters filters = ChannelLedger.Filters.NONE;
  private boolean finishesUnwanted;
  BooleanSupplier yieldsWhen = () -> false;

  Dispatcher(long sampleSeed) {
    this.sampleSeed = sampleSeed;
  }

  /** A round-robin of the consumers at the same distance: same zone, same region or elsewhere. */
  static final class Ring {
    private long[] hasCapacity = new long[1]; // bit i is set if consumer bySlot[i] has capacity
    private int withCapacity;
    private int next; // index of the consumer whose turn it is
    private long spare; // capacity of all its consumers
  }

  static final class ConsumerShare {
    final long id;
    final int slot; // index in bySlot; each in-flight message records it
    long msgTimeoutMillis;
    final int sampleRate; // percent; 0 = no sampling
    final Ring ring;
    final Answers answers = new Answers();

    SlowConsumers.Client client;
    int filter; // filter number; 0 = none
    int readyCount; // RDY: the upper limit for inFlight
    boolean isReadyElsewhere; // its whole RDY count is assigned to other partitions
    int limit = SlowConsumers.NO_LIMIT; // caps inFlight of a slow consumer
    int inFlight;
    int inFlightPeak; // since it last had nothing in flight
    boolean isOutputFull;
    boolean mayGiveUp; // whether its client may have an attempt limit
    int groupMax = Integer.MAX_VALUE; // the smallest group size among its suspects in flight
    private NavigableMap<Integer, Integer> suspects; // their number by group size; null = none yet
    boolean isHeld; // this field and the next three belong to Isolation
    boolean isWithheld; // it gets only suspects
    long reservation = Isolation.NONE;
    boolean isConfirmed;

    ConsumerShare(long id, int slot, long msgTimeoutMillis, int sampleRate, Ring ring) {
      this.id = id;
      this.slot = slot;
      this.msgTimeoutMillis = msgTimeoutMillis;
      this.sampleRate = sampleRate;
      this.ring = ring;
    }

    int spare() {
      int most = Math.min(readyCount, Math.min(limit, groupMax));
      return isOutputFull || isWithheld ? 0 : Math.max(0, most - inFlight);
    }

    boolean hasSuspects() {
      return groupMax != Integer.MAX_VALUE;
    }

    /** Whether this slow consumer may get messages only because faster ones have no capacity. */
    boolean isLastResort() {
      return client.isSlow() && limit == SlowConsumers.NO_LIMIT;
    }
  }

  interface Allotment {
    /** Delivers messages to a consumer, whose in-flight count already includes them. */
    void give(ConsumerShare consumer, long firstOffset, int count);

    /** Drops a message that no consumer wants. */
    void drop(long offset);

    /**
     * Sets aside a message whose matching consumers are all busy, so that later messages can
     * overtake it. Returns false if no more messages can be set aside.
     */
    boolean setAside(long offset, long passed);
  }

  ConsumerShare add(
      long id, long msgTimeoutMillis, int sampleRate, Proximity proximity, Object poller) {
    if (byId.containsKey(id)) {
      throw new IllegalArgumentException("consumer " + id + " has already been added");
    }
    int slot = freeSlot();
    ConsumerShare consumer =
        new ConsumerShare(id, slot, msgTimeoutMillis, sampleRate, rings[proximity.ordinal()]);
    byId.put(id, consumer);
    bySlot[slot] = consumer;
    consumer.client = slow.add(poller);
    countSampling();
    return consumer;
  }

  void staggerTurns(int partition) {
    for (Ring ring : rings) {
      ring.next = partition % byId.size();
    }
  }

  void remove(ConsumerShare consumer) {
    update(consumer, 0, consumer.inFlight, true);
    byId.remove(consumer.id);
    slow.remove(consumer.client);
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

  /** The exclusive upper bound of the indexes that {@link #at} accepts. */
  int slotCount() {
    return bySlot.length;
  }

  void filter(ChannelLedger.Filters wanted, boolean finishUnwanted) {
    filters = wanted;
    finishesUnwanted = finishUnwanted;
  }

  boolean isFiltering() {
    return filters != ChannelLedger.Filters.NONE;
  }

  boolean mustYield() {
    return yieldsWhen.getAsBoolean();
  }

  /** Whether any consumer accepts only some messages. */
  boolean isSelective() {
    return sampling > 0 || isFiltering();
  }

  /**
   * A bit mask of the consumer filters that match a message. For a first delivery, a filter counts
   * only if one of its consumers would not skip the message because of its sample rate.
   */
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

  Collection<ConsumerShare> consumers() {
    return byId.values();
  }

  int consumerCount() {
    return byId.size();
  }

  long spare() {
    return spare;
  }

  void limit(ConsumerShare consumer, int limit) {
    int before = consumer.spare();
    consumer.limit = limit;
    recount(consumer, before);
  }

  void withhold(ConsumerShare consumer, boolean isWithheld) {
    int before = consumer.spare();
    consumer.isWithheld = isWithheld;
    recount(consumer, before);
  }

  /** Adds or removes a suspect, whose group size limits the consumer while it is in flight. */
  void countSuspect(ConsumerShare consumer, int group, int change) {
    int before = consumer.spare();
    consumer.suspects = consumer.suspects == null ? new TreeMap<>() : consumer.suspects;
    consumer.suspects.merge(group, change, (count, more) -> count == -more ? null : count + more);
    consumer.groupMax =
        consumer.suspects.isEmpty() ? Integer.MAX_VALUE : consumer.suspects.firstKey();
    recount(consumer, before);
  }

  void ready(long id, int count, boolean isReadyElsewhere) {
    ConsumerShare consumer = find(id);
    if (consumer != null) {
      consumer.isReadyElsewhere = isReadyElsewhere;
      update(consumer, count, consumer.inFlight, consumer.isOutputFull);
    }
  }

  void outputFull(long id, boolean isOutputFull) {
    ConsumerShare consumer = find(id);
    if (consumer != null) {
      update(consumer, consumer.readyCount, consumer.inFlight, isOutputFull);
    }
  }

  void delivered(ConsumerShare consumer, int count) {
    int peak = consumer.inFlight == 0 ? 0 : consumer.inFlightPeak;
    consumer.inFlightPeak = Math.max(peak, consumer.inFlight + count);
    slow.inFlightChanged(consumer.client, count);
    update(consumer, consumer.readyCount, consumer.inFlight + count, consumer.isOutputFull);
  }

  /** Decrements a consumer's in-flight count, for a message with these {@link Losses}. */
  void released(ConsumerShare consumer, int losses) {
    delivered(consumer, -1);
    if (Losses.group(losses) > 0) {
      countSuspect(consumer, Losses.group(losses), -1);
    }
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
    if (isSelective()) {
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
   * consumer with a filter in the bit mask {@code wanted} has capacity.
   */
  ConsumerShare pick(long offset, boolean firstDelivery, long wanted) {
    ConsumerShare inTurn = null;
    ConsumerShare best = null;
    for (Ring ring : rings) {
      int choices = 0;
      int slot = ring.next - 1;
      for (int left = ring.withCapacity; left > 0 && choices < CHOICES; left--) {
        slot = nextWithCapacity(ring, slot + 1);
        ConsumerShare consumer = bySlot[slot];
        if ((wanted >> consumer.filter & 1) != 0
            && (!firstDelivery || takesSample(consumer.sampleRate, offset))) {
          inTurn = inTurn == null ? consumer : inTurn;
          best = best == null || isBetter(consumer, best, firstDelivery) ? consumer : best;
          choices += firstDelivery || consumer.client.isHealthy() ? 1 : 0;
        }
      }
      if (choices > 0 && !isOrdered) {
        break;
      }
    }
    if (best != null) {
      // If an idle consumer was chosen out of turn, the round-robin position stays where it is.
      if (best.equals(inTurn) || isOrdered || !firstDelivery) {
        best.ring.next = best.slot + 1;
      }
      delivered(best, 1);
    }
    return best;
  }

  /** Whether a consumer should receive a message instead of one whose turn comes earlier. */
  private boolean isBetter(ConsumerShare one, ConsumerShare earlier, boolean firstDelivery) {
    int byFailures = firstDelivery ? 0 : one.client.compareFailures(earlier.client);
    if (byFailures != 0) {
      return byFailures < 0;
    }
    // Do not prefer a failing consumer: one that requeues everything always looks idle.
    return isLessBusy(one, earlier) && !one.client.hasFailed();
  }

  private boolean isLessBusy(ConsumerShare one, ConsumerShare other) {
    if (!isOrdered) {
      // Distinguish only idle from busy: a consumer with more in flight may have more handlers.
      return one.inFlight == 0 && other.inFlight > 0;
    } else if (one.isLastResort() || other.isLastResort()) {
      return !one.isLastResort();
    } else if (one.inFlight != other.inFlight) {
      return one.inFlight < other.inFlight;
    }
    return one.client.winsTie(other.client);
  }

  /** Whether a message is finished without delivery, because no consumer would accept it. */
  boolean isUnwanted(long offset, boolean firstDelivery, long wanted) {
    return isFiltering()
        ? wanted == SAMPLED_AWAY || (wanted == 0 && finishesUnwanted)
        : firstDelivery && isSampledAway(offset);
  }

  /**
   * Whether a message's first delivery must wait, because all consumers with capacity skip it due
   * to sampling, but a busy consumer would accept it.
   */
  boolean waitsForSampler(long offset) {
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
   * Whether a consumer with this sample_rate (percent; 0 = all) receives the message. It hashes the
   * offset instead of drawing a random number, so that offering a message again gives the same
   * result.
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

  /** Gives the consumers equal numbers of messages, as far as their capacities allow. */
  private void shareRuns(Ring ring, long firstOffset, int count, Allotment allotment) {
    long offset = firstOffset;
    long end = firstOffset + count;
    while (offset < end && end - offset >= ring.withCapacity) {
      long each = end - offset == ring.spare ? ring.spare : (end - offset) / ring.withCapacity;
      for (int left = ring.withCapacity; left > 0; left--) {
        int slot = nextWithCapacity(ring, ring.next);
        ring.next = slot + 1;
        int run = (int) Math.min(each, bySlot[slot].spare());
        delivered(bySlot[slot], run);
        allotment.give(bySlot[slot], offset, run);
        offset += run;
      }
    }
    for (; offset < end; offset++) {
      allotment.give(pick(offset, true, ChannelLedger.Filters.ALL), offset, 1);
    }
  }

  /** Like {@link #share}, but selects a consumer for each message. */
  int shareSingly(long firstOffset, int count, int room, Allotment allotment) {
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

  private void update(ConsumerShare consumer, int readyCount, int inFlight, boolean isOutputFull) {
    int before = consumer.spare();
    consumer.readyCount = readyCount;
    consumer.inFlight = inFlight;
    consumer.isOutputFull = isOutputFull;
    recount(consumer, before);
  }

  /** Updates the totals after a consumer's capacity has changed. */
  private void recount(ConsumerShare consumer, int before) {
    int after = consumer.spare();
    Ring ring = consumer.ring;
    spare += after - before;
    ring.spare += after - before;
    if ((before > 0) != (after > 0)) {
      ring.withCapacity += after > 0 ? 1 : -1;
      ring.hasCapacity[consumer.slot >> 6] ^= 1L << consumer.slot;
    }
  }

  /** The index of the next consumer with capacity, wrapping around; -1 if there is none. */
  private int nextWithCapacity(Ring ring, int from) {
    long[] hasCapacity = ring.hasCapacity;
    int start = from < bySlot.length ? from : 0;
    int word = start >> 6;
    long bits = hasCapacity[word] & (-1L << start);
    for (int i = 0; i <= hasCapacity.length; i++) {
      if (bits != 0) {
        return (word << 6) + Long.numberOfTrailingZeros(bits);
      }
      word = word + 1 == hasCapacity.length ? 0 : word + 1;
      bits = hasCapacity[word];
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
      ring.hasCapacity = Arrays.copyOf(ring.hasCapacity, (bySlot.length + 63) >> 6);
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
