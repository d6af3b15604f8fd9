package io.herald.broker.delivery;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * Detects the slow consumers of a channel. In an ordered channel, it withholds messages from them
 * while a faster consumer has capacity (docs/design/delivery.md). It never limits the consumers of
 * an unordered channel.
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

  /**
   * Latencies below this are ignored as noise. The limits are also recalculated at this interval.
   */
  private static final long RESOLUTION_MILLIS = 20;

  /**
   * How long messages wait for a faster consumer before a slow one gets them. In that time, the
   * faster one may send a FIN, poll again, or move its ready count here from another partition.
   */
  private static final long WAIT_FOR_FASTER_MILLIS = 250;

  /**
   * A slow consumer occasionally gets a probe message, which tests whether it has recovered. On
   * average, probes make up {@code 1 / PROBE_FACTOR} of the channel's in-flight messages.
   */
  private static final int PROBE_FACTOR = 16;

  /** The recent responses of one consumer connection, or of all requests of one HTTP consumer. */
  static final class Client {
    private final Object poller; // null for a connection
    private final long[] latencies = new long[SAMPLES];
    private long samples;
    private int consumers;
    private int inFlight;
    private int requeues; // REQs since the last FIN, up to SAMPLES
    private long changedMillis; // when inFlight last decreased, or rose from 0
    private boolean hasTimedOut; // a message timed out, and there was no response since
    private boolean isSlow;
    private boolean wasLate; // its last message was slow, and no probe message is due yet
    private boolean isNew = true; // it has neither finished a message nor failed
    private long failedMillis; // when failed() was last called; reset to 0 by a FIN

    private Client(Object poller) {
      this.poller = poller;
    }

    boolean hasFailed() {
      return failedMillis > 0;
    }

    boolean isHealthy() {
      return !isNew && !hasFailed();
    }

    /**
     * Sorts healthy clients first, then new clients, then failing clients (oldest failure first).
     */
    int compareFailures(Client other) {
      int byTime = Long.compare(failedMillis, other.failedMillis);
      return byTime != 0 ? byTime : Boolean.compare(isNew, other.isNew);
    }

    /**
     * Whether to prefer this client when both have equally many messages in flight. A client whose
     * latency is unknown is preferred. Otherwise, a client in another zone would never get a
     * message, and its latency could never be measured.
     */
    boolean winsTie(Client other) {
      if (samples == 0 || other.samples == 0) {
        return other.samples > 0;
      }
      return !wasLate && other.wasLate;
    }

    private void failed(long millis) {
      isNew = false;
      failedMillis = millis;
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
      // After a timeout, inflate the latency so that any responsive consumer counts as faster.
      return hasTimedOut ? SLOW_FACTOR * latest() : shortest;
    }

    /**
     * The client's longest recent latency. The time for which it has had work without responding
     * also counts as a latency.
     */
    private long longest(long now, long waitingSinceMillis) {
      long longest =
          now - (inFlight > 0 ? changedMillis : Math.max(changedMillis, waitingSinceMillis));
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

  /** Registers a consumer; {@code poller} identifies an HTTP consumer, and is otherwise null. */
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

  void inFlightChanged(Client client, int change) {
    if (change < 0 || client.inFlight == 0) {
      client.changedMillis = now;
    }
    client.inFlight += change;
  }

  void finished(Client client, long deliveredMillis) {
    measure(client, now - deliveredMillis);
    client.requeues = 0;
    client.isNew = false;
    client.failedMillis = 0;
    alive(client);
  }

  /** Records a REQ, but not its latency: failing quickly must not attract more messages. */
  void requeued(Client client) {
    client.requeues = Math.min(SAMPLES, client.requeues + 1);
    if (client.requeues == SAMPLES) {
      client.failed(now);
    }
    alive(client);
  }

  void timedOut(ConsumerShare consumer) {
    measure(consumer.client, consumer.msgTimeoutMillis);
    consumer.client.failed(now);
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
   * Call this after delivering. Returns the time of the next {@link #revise}, or Long.MAX_VALUE.
   */
  long roundEnded(boolean isAnyWaiting) {
    waitingSinceMillis = isAnyWaiting ? Math.min(waitingSinceMillis, now) : Long.MAX_VALUE;
    return isAnyWaiting && isAnyLimited ? now + RESOLUTION_MILLIS : Long.MAX_VALUE;
  }

  /** Updates the consumers' in-flight limits; returns whether the set of slow ones has changed. */
  boolean revise(Dispatcher dispatcher, int channelInFlight, boolean isAnyFailedWaiting) {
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
      long probeGapMillis = PROBE_FACTOR * client.latest() / Math.max(1, channelInFlight);
      boolean isProbeDue = client.inFlight == 0 && now - client.changedMillis >= probeGapMillis;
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

  /** The latency of the fastest healthy, ready consumer for each message filter. */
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
   * The in-flight limit for a slow consumer: 0, or 1 if it is time to test whether the consumer has
   * recovered. The limit is lifted if faster consumers leave messages waiting for too long. While
   * failed messages await redelivery, a failing consumer stays limited for longer, so that it does
   * not use up those messages' attempts.
   */
  private int limit(ConsumerShare consumer, boolean isProbeDue, boolean isAnyFailedWaiting) {
    Client client = consumer.client;
    long waitMillis =
        client.hasFailed() && isAnyFailedWaiting
            ? consumer.msgTimeoutMillis
            : WAIT_FOR_FASTER_MILLIS;
    if (now - Math.max(waitingSinceMillis, client.failedMillis) >= waitMillis) {
      return NO_LIMIT;
    }
    return isProbeDue && now - client.changedMillis >= waitMillis ? 1 : 0;
  }
}
