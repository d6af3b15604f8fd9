package io.herald.broker.delivery;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * Detects the slow consumers of a channel. In an ordered channel, it withholds messages from them
 * while a faster consumer has capacity (decision 56). It never limits the consumers of an unordered
 * channel.
 *
 * <p>A consumer is <em>slow</em> if each of its last {@value #SAMPLES} messages took {@value
 * #SLOW_FACTOR} times as long as any of the last {@value #SAMPLES} messages of another ready
 * consumer with the same filter. A single long job therefore does not make a consumer slow, unless
 * the job has timed out and the consumer has not responded since.
 *
 * <p>Times are in milliseconds. Not thread-safe.
 */
final class SlowConsumers {
  static final int NO_LIMIT = Integer.MAX_VALUE;

  private static final int SAMPLES = 4;
  private static final int SLOW_FACTOR = 4;

  /** Shorter latencies are scheduling noise. This is also how often the limits are recalculated. */
  private static final long RESOLUTION_MILLIS = 20;

  /**
   * How long messages wait for a faster consumer to have capacity before a slow consumer gets them.
   * The faster consumer can gain capacity through a FIN, its next HTTP request, or by moving its
   * ready count from another partition.
   */
  private static final long ROOM_MILLIS = 250;

  /**
   * A slow consumer gets an occasional probe message, which tests whether it has recovered. Probes
   * are spaced so that, on average, they make up only one in this many of the messages in flight.
   */
  private static final int PROBE_FACTOR = 16;

  /** The recent responses of a connection, or of all requests of one polling client. */
  static final class Client {
    private final Object poller; // null for a connection
    private final long[] latencies = new long[SAMPLES];
    private long samples;
    private int consumers;
    private int held;
    private int requeues; // REQs since the last FIN, up to SAMPLES
    private long changedMillis; // when a delivery last ended, or the client became busy
    private boolean hasTimedOut; // a message timed out, and there was no response since
    private boolean isSlow;
    private boolean wasLate; // its last message was slow, and it is too early to retest it

    /**
     * When this client last had a timeout, or last sent {@value #SAMPLES} REQs in a row; 0 after a
     * FIN, and 1 for a new client. Redeliveries prefer the client with the lowest value.
     */
    long failedMillis = 1;

    private Client(Object poller) {
      this.poller = poller;
    }

    boolean hasFailed() {
      return failedMillis > 1;
    }

    /**
     * Breaks a tie between consumers with equally many keys in flight; 0 to 2, and the lowest wins.
     * A new client wins, because otherwise a client in another zone would never be measured.
     */
    int tieBreak() {
      return samples == 0 ? 0 : wasLate ? 2 : 1;
    }

    boolean isSlow() {
      return isSlow || hasTimedOut;
    }

    private long latest() {
      return latencies[(int) (samples % SAMPLES)];
    }

    private long shortest() {
      long shortest = latest();
      for (long latency : latencies) {
        shortest = Math.min(shortest, latency);
      }
      // Inflate the latency after a timeout, so that any responsive consumer counts as faster.
      return hasTimedOut ? SLOW_FACTOR * latest() : shortest;
    }

    /**
     * The longest recent latency. The current period without a response also counts, as long as the
     * client has messages in flight or messages are waiting.
     */
    private long longest(long now, long waitingSinceMillis) {
      long longest = now - (held > 0 ? changedMillis : Math.max(changedMillis, waitingSinceMillis));
      for (long latency : latencies) {
        longest = Math.max(longest, latency);
      }
      return longest;
    }
  }

  private final Map<Object, Client> pollers = new HashMap<>();
  private long now;
  private long revisedMillis;
  private boolean isStale;
  private boolean isAnyLimited;
  private long waitingSinceMillis = Long.MAX_VALUE; // start of the current backlog, if any

  /** Sets the wall-clock time of the calls that follow. */
  void timeIs(long millis) {
    now = millis;
  }

  /** See {@link ChannelLedger#addConsumer(long, long, int, Proximity, Object)}. */
  Client add(Object poller) {
    Client client =
        poller == null ? new Client(null) : pollers.computeIfAbsent(poller, Client::new);
    client.consumers++;
    isStale = true;
    return client;
  }

  void remove(Client client) {
    if (--client.consumers == 0) {
      pollers.remove(client.poller);
    }
    isStale = true;
  }

  /** Adjusts a client's in-flight count: positive for deliveries, negative when they end. */
  void held(Client client, int change) {
    if (change < 0 || client.held == 0) {
      client.changedMillis = now;
    }
    client.held += change;
  }

  void finished(Client client, long deliveredMillis) {
    measure(client, now - deliveredMillis);
    client.requeues = 0;
    client.failedMillis = 0;
    alive(client);
  }

  /**
   * Records a REQ. Its latency is not measured, because a consumer that fails quickly must not
   * attract more messages.
   */
  void requeued(Client client) {
    client.requeues = Math.min(SAMPLES, client.requeues + 1);
    client.failedMillis = client.requeues == SAMPLES ? now : client.failedMillis;
    alive(client);
  }

  void timedOut(ConsumerShare consumer) {
    measure(consumer.client, consumer.msgTimeoutMillis);
    consumer.client.failedMillis = now;
    consumer.client.hasTimedOut = true;
    isStale = true;
  }

  /** Records any FIN, REQ or TOUCH, even for a message that has timed out. */
  void alive(Client client) {
    isStale |= client.hasTimedOut;
    client.hasTimedOut = false;
  }

  private static void measure(Client client, long latency) {
    client.latencies[(int) (++client.samples % SAMPLES)] = latency;
  }

  /**
   * Records the end of a round of deliveries, and returns when {@link #revise} must be called next;
   * Long.MAX_VALUE = not before the next event.
   */
  long roundEnded(boolean isAnyWaiting) {
    waitingSinceMillis = isAnyWaiting ? Math.min(waitingSinceMillis, now) : Long.MAX_VALUE;
    return isAnyWaiting && isAnyLimited ? now + RESOLUTION_MILLIS : Long.MAX_VALUE;
  }

  /**
   * Sets the consumers' limits if a revision is due; returns whether a client has become slow or is
   * no longer slow.
   */
  boolean revise(Dispatcher dispatcher, int inFlight, boolean isAnyFailedWaiting) {
    boolean isRecent = Math.abs(now - revisedMillis) < RESOLUTION_MILLIS;
    if (!isStale && (isRecent || dispatcher.consumerCount() < 2)) {
      return false;
    }
    revisedMillis = now;
    isStale = false;
    isAnyLimited = false;
    Map<Integer, Long> measured = fastestByFilter(dispatcher.consumers(), false);
    Map<Integer, Long> orNew = fastestByFilter(dispatcher.consumers(), true);
    boolean hasChanged = false;
    for (ConsumerShare consumer : dispatcher.consumers()) {
      Client client = consumer.client;
      Long other = (client.hasTimedOut ? orNew : measured).get(consumer.filter);
      long usualMax =
          other == null ? Long.MAX_VALUE : Math.max(RESOLUTION_MILLIS, SLOW_FACTOR * other);
      boolean isSlow = client.shortest() > usualMax;
      boolean isProbeDue =
          client.held == 0
              && now - client.changedMillis
                  >= PROBE_FACTOR * client.latest() / Math.max(1, inFlight);
      client.wasLate = client.latest() > usualMax && !isProbeDue;
      hasChanged |= isSlow != client.isSlow;
      client.isSlow = isSlow;
      // While failed messages wait for redelivery, also limit a consumer that has not finished a
      // message yet. It may be a new connection from the same process that just timed out.
      boolean isUnproven = client.samples == 0 && other != null && isAnyFailedWaiting;
      int limit =
          (isSlow || isUnproven) && dispatcher.isOrdered
              ? limit(consumer, isSlow && isProbeDue, isAnyFailedWaiting)
              : NO_LIMIT;
      isAnyLimited |= limit != NO_LIMIT;
      dispatcher.limit(consumer, limit);
    }
    return hasChanged;
  }

  /**
   * For each filter, the latency of the fastest healthy, ready consumer, as measured by {@link
   * Client#longest}. Other consumers with that filter are compared with it.
   */
  private Map<Integer, Long> fastestByFilter(Collection<ConsumerShare> consumers, boolean orNew) {
    Map<Integer, Long> fastest = new HashMap<>();
    for (ConsumerShare consumer : consumers) {
      Client client = consumer.client;
      boolean isReady =
          consumer.readyCount > 0 || consumer.isReadyElsewhere || client.poller != null;
      if (isReady
          && !client.hasFailed()
          && (orNew || client.samples > 0)
          && consumer.sampleRate == 0) {
        fastest.merge(consumer.filter, client.longest(now, waitingSinceMillis), Math::min);
      }
    }
    return fastest;
  }

  /**
   * The in-flight limit for a slow consumer. The limit is lifted if faster consumers have not taken
   * the waiting messages in time. Otherwise, the consumer gets only an occasional probe message,
   * which shows whether it has recovered. If both the consumer and some waiting messages have
   * failed before, the limit lasts longer, so that the consumer does not use up those messages'
   * attempts.
   */
  private int limit(ConsumerShare consumer, boolean isProbeDue, boolean isAnyFailedWaiting) {
    Client client = consumer.client;
    long waitMillis =
        client.hasFailed() && isAnyFailedWaiting ? consumer.msgTimeoutMillis : ROOM_MILLIS;
    if (now - Math.max(waitingSinceMillis, client.failedMillis) >= waitMillis) {
      return NO_LIMIT;
    }
    return isProbeDue && now - client.changedMillis >= waitMillis ? 1 : 0;
  }
}
