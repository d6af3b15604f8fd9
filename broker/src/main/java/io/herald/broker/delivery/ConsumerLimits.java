package io.herald.broker.delivery;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Keeps a consumer from holding messages that others would finish sooner (decision 56). Its
 * <em>peers</em> are the other ready consumers that accept all of its messages. Without peers, only
 * its ready count applies.
 *
 * <ul>
 *   <li>A consumer that responds may hold a share of the available work, in proportion to its
 *       {@link ConsumerSpeed}. With a large backlog, that exceeds its ready count.
 *   <li>One that does not respond is either hung or waiting for a full batch. Its limit doubles at
 *       intervals, as far as its peers can spare the messages.
 *   <li>One that is too slow for a single message receives an occasional probe.
 *   <li>A message that timed out, or whose consumer left, goes only to the healthiest consumers. If
 *       they do not keep up, an idle one gets a probe.
 * </ul>
 */
final class ConsumerLimits {
  static final int NONE = Integer.MAX_VALUE;

  /** Shares are this much too large, so that a consumer can show that it has become faster. */
  private static final double HEADROOM = 1.25;

  /** Unless keys are scarce, a consumer may always hold this much work. */
  private static final long HORIZON_MIN_MILLIS = 100;

  private static final long COLD_DOUBLING_MILLIS = 100; // while no peer has responded either
  private static final long DOUBLING_MILLIS = 500;

  /** A consumer that does not respond may receive one message for this many that others finish. */
  private static final int RESPONSES_PER_TRIAL = 8;

  /** At most one in this many keys is used to fill the batches of slower consumers. */
  private static final int KEYS_PER_BATCHED = 4;

  private static final int FAILURES_MIN = 4;
  private static final int SLOW_FACTOR = 4;
  private static final long SLOW_MIN_MILLIS = 20;

  /** On average, probes hold up at most one in this many of the available messages. */
  private static final int PROBE_FACTOR = 8;

  /** Messages wait at least this long for a consumer that has stopped taking any. */
  private static final long SILENT_MILLIS = 5000;

  /** A polling client is expected to send its next request within this time. */
  private static final long POLL_GAP_MILLIS = 1000;

  private static final long REVISION_MILLIS = 50; // while a limit holds back messages
  private static final long IDLE_REVISION_MILLIS = 1000;

  /** Limits the average cost of a call to {@link #revise}. */
  private static final int CONSUMERS_PER_CALL = 4;

  /** From worst to best. */
  private enum Health {
    /** A message has timed out since its last response. */
    TIMED_OUT,
    /** It has not responded for a long time. */
    SILENT,
    /** It has not responded yet. */
    NEW,
    /** Its next response is overdue. */
    LATE,
    RESPONSIVE;

    boolean isBelow(Health other) {
      return compareTo(other) < 0;
    }
  }

  /** A connection, or all requests of one polling client. */
  static final class Client {
    private final Object key;
    private final boolean isPolling;
    private final List<ConsumerShare> consumers = new ArrayList<>(1);
    private final ConsumerSpeed speed = new ConsumerSpeed(1);
    private Health health = Health.NEW;
    private boolean hasTimedOut;
    private long timedOutMillis;
    private boolean wasFull; // at that timeout, so it was not waiting for a batch
    private long responsesBefore; // of all clients, when its silence began
    private long absentMillis; // for how long messages have waited for its ready count
    private long passedOverMillis; // for how long messages have waited while it held none
    private long room; // unused ready count
    private int active; // consumers that are ready or hold messages
    private int failures; // recent REQs minus FINs, from 0 to twice FAILURES_MIN
    boolean isSlow;

    private Client(Object key, boolean isPolling) {
      this.key = key;
      this.isPolling = isPolling;
    }

    /** Whether it mostly requeues. That is fast, but must not attract messages. */
    boolean isFailing() {
      return failures >= FAILURES_MIN;
    }

    /** Whether a message is at risk of losing another attempt here. */
    boolean mayFail() {
      return isSlow || failures > 0;
    }

    /** Clients that have all timed out take turns, because any of them may have recovered. */
    private boolean isLessHealthyThan(Client other) {
      return (hasTimedOut && other.hasTimedOut)
          ? timedOutMillis > other.timedOutMillis
          : health.isBelow(other.health);
    }

    private ConsumerShare newest() {
      return consumers.get(consumers.size() - 1);
    }
  }

  /** The ready clients that accept all messages that pass one filter. */
  private static final class Peers {
    boolean hasTag;
    Client best;
    Client second;
    Client fastest; // of the responsive ones
    double rate;
    long room; // what the responsive ones can take now, and one more each
    int unresponsive;

    void add(Client client) {
      if (best == null || best.isLessHealthyThan(client)) {
        second = best;
        best = client;
      } else if (second == null || second.isLessHealthyThan(client)) {
        second = client;
      }
      if (client.isFailing()) {
        return;
      }
      rate += client.health.isBelow(Health.LATE) ? 0 : client.speed.rate();
      if (client.health != Health.RESPONSIVE) {
        unresponsive++;
        return;
      }
      room += client.isSlow ? 0 : client.room + 1;
      if (fastest == null || client.speed.rate() > fastest.speed.rate()) {
        fastest = client;
      }
    }

    /** The healthiest one except this client, or null. */
    Client bestExcept(Client client) {
      return client.equals(best) ? second : best;
    }
  }

  /**
   * The messages that a channel could have in flight.
   *
   * @param known messages that are in flight or ready, or will be ready after the next flush
   * @param ready those of them that wait only for a consumer
   * @param unread messages that can be read now; in an ordered channel, their keys may be taken
   * @param hasSpareAttempt whether the next redelivery may fail without becoming a dead letter
   */
  record Work(
      long known,
      long ready,
      long unread,
      long waitingForKey,
      boolean isOrdered,
      boolean hasSpareAttempt) {
    boolean areKeysScarce() {
      return waitingForKey > known;
    }

    /** The unread messages that are expected not to wait for their key. */
    double deliverableUnread() {
      return unread * (known + 1.0) / (known + 1.0 + waitingForKey);
    }
  }

  private final Dispatcher dispatcher;
  private final Map<Object, Client> clients = new LinkedHashMap<>();
  private long now; // monotonic, and excludes pauses of this node
  private long wallMillis;
  private long wakeMillis = Long.MAX_VALUE; // wall-clock time
  private long revisedMillis;
  private int calls; // since the last revision
  private boolean isStale;
  private long responses;

  ConsumerLimits(Dispatcher dispatcher) {
    this.dispatcher = dispatcher;
  }

  // ---- events

  /** Adds a consumer; see {@link ChannelLedger#addConsumer(long, long, int, Proximity, Object)}. */
  void add(ConsumerShare consumer, Object poller) {
    consumer.client =
        clients.computeIfAbsent(
            poller == null ? consumer : poller, key -> new Client(key, poller != null));
    consumer.client.consumers.add(consumer);
    isStale = true;
  }

  void remove(ConsumerShare consumer) {
    consumer.client.consumers.remove(consumer);
    if (consumer.client.consumers.isEmpty()) {
      clients.remove(consumer.client.key);
    }
    isStale = true;
  }

  /** Advances the clock. If this node was paused, its consumers must not appear silent. */
  void timeIs(long millis) {
    long passed = Math.max(0, millis - wallMillis);
    now +=
        wakeMillis == Long.MAX_VALUE
            ? passed
            : Math.min(passed, IDLE_REVISION_MILLIS + REVISION_MILLIS);
    wallMillis = millis;
  }

  void delivered(Client client, int count) {
    if (client.speed.held() == 0) {
      client.responsesBefore = responses;
      client.passedOverMillis = 0;
    }
    client.speed.delivered(count, now);
  }

  void responded(Client client, boolean isFinished) {
    client.failures =
        isFinished
            ? Math.max(0, client.failures - 1)
            : Math.min(2 * FAILURES_MIN, client.failures + 1);
    client.speed.responded(1, now);
    client.responsesBefore = ++responses;
    isStale |= client.hasTimedOut;
    client.hasTimedOut = false;
    client.wasFull = false;
  }

  /** See {@link ChannelLedger#busy}. */
  void busy(Client client) {
    client.wasFull = false;
    client.speed.active(now);
  }

  /** Records a timeout, before its message is {@link #withdrawn}. */
  void timedOut(ConsumerShare consumer) {
    Client client = consumer.client;
    client.hasTimedOut = true;
    client.timedOutMillis = now;
    client.wasFull |= client.isPolling || (consumer.readyCount > 0 && consumer.room() == 0);
    isStale = true;
  }

  void withdrawn(Client client) {
    client.speed.withdrawn(1, now);
  }

  // ---- revisions

  /** Whether {@link #revise} should precede this round of deliveries. */
  boolean isRevisionDue() {
    int consumers = dispatcher.consumerCount();
    return isStale
        || (consumers > 1
            && (++calls * CONSUMERS_PER_CALL >= consumers
                || now - revisedMillis >= REVISION_MILLIS / 2));
  }

  /** Schedules the next revision, and returns its wall-clock time; Long.MAX_VALUE = none. */
  long schedule(boolean isAnyWaiting, boolean isAnyInFlight) {
    if (isAnyWaiting && dispatcher.isWithholding()) {
      wakeMillis = wallMillis + REVISION_MILLIS;
    } else {
      wakeMillis =
          isAnyInFlight && clients.size() > 1 ? wallMillis + IDLE_REVISION_MILLIS : Long.MAX_VALUE;
    }
    return wakeMillis;
  }

  /** Sets all limits; returns whether a client has become slow or is no longer slow. */
  boolean revise(Work work) {
    // With filters, the spare capacity may be of no use for the waiting messages.
    boolean haveWaited =
        work.ready + work.unread > 0 && (!dispatcher.hasTrustedSpare() || dispatcher.isSelective());
    long passedMillis = Math.min(now - revisedMillis, REVISION_MILLIS);
    Peers[] byFilter = findPeers(haveWaited ? passedMillis : 0);
    boolean hasChanged = false;
    for (Client client : clients.values()) {
      Peers peers = byFilter[client.newest().filter];
      boolean isSlow = isSlow(client, peers.fastest);
      hasChanged |= isSlow != client.isSlow;
      client.isSlow = isSlow;
      client.passedOverMillis =
          work.ready > 0 && client.speed.held() == 0 ? client.passedOverMillis + passedMillis : 0;
      Client peer = peers.bestExcept(client);
      if (peer == null) {
        apply(client, NONE, true, work);
      } else {
        boolean isTrusted = !client.isLessHealthyThan(peer) && (!isSlow || peers.fastest == null);
        if (!isTrusted && isPassedOver(client) && work.hasSpareAttempt) {
          apply(client, 1, true, work);
        } else {
          apply(client, limit(client, peer.health, peers, work), isTrusted, work);
        }
      }
    }
    revisedMillis = now;
    calls = 0;
    isStale = false;
    return hasChanged;
  }

  /** If all waiting messages are abandoned, only one of those can show that a client is healthy. */
  private static boolean isPassedOver(Client client) {
    return client.passedOverMillis
        > Math.max(SILENT_MILLIS, client.hasTimedOut ? client.newest().msgTimeoutMillis : 0);
  }

  private Peers[] findPeers(long waitedMillis) {
    Peers[] byFilter = new Peers[dispatcher.isSelective() ? Long.SIZE : 1];
    for (Client client : clients.values()) {
      int filter = client.newest().filter;
      byFilter[filter] = byFilter[filter] == null ? new Peers() : byFilter[filter];
      byFilter[filter].hasTag = client.newest().hasTag;
    }
    for (Client client : clients.values()) {
      client.health = health(client);
      if (checkReady(client, waitedMillis)) {
        int own = client.newest().filter;
        for (int filter = 0; filter < byFilter.length; filter++) {
          if (byFilter[filter] != null
              && (own == filter || (own == 0 && !byFilter[filter].hasTag))) {
            byFilter[filter].add(client);
          }
        }
      }
    }
    return byFilter;
  }

  private Health health(Client client) {
    long silent = client.speed.silentMillis(now);
    if (client.hasTimedOut) {
      return Health.TIMED_OUT;
    } else if (silent > silenceMaxMillis(client)) {
      return Health.SILENT;
    } else if (client.speed.responses() == 0) {
      return Health.NEW;
    }
    // If it waits for a batch, there must be time to fill it.
    double dueMillis =
        Math.min(2 * client.speed.latencyMillis(), client.newest().msgTimeoutMillis / 2.0);
    return silent > Math.max(ConsumerSpeed.QUICK_MILLIS, dueMillis)
        ? Health.LATE
        : Health.RESPONSIVE;
  }

  private static double silenceMaxMillis(Client client) {
    // The latency is no measure for this, because it grows with the client's queue.
    double gapMillis = client.speed.responses() == 0 ? 0 : 1 / client.speed.rate();
    return Math.max(SILENT_MILLIS, SLOW_FACTOR * Math.max(gapMillis, client.speed.serviceMillis()));
  }

  /** Counts a client's capacity, and returns whether it can be expected to take more messages. */
  private boolean checkReady(Client client, long waitedMillis) {
    boolean isReady = client.isPolling && client.speed.idleMillis(now) < POLL_GAP_MILLIS;
    client.room = 0;
    client.active = 0;
    for (ConsumerShare consumer : client.consumers) {
      boolean asks = consumer.readyCount > 0 || consumer.isReadyElsewhere;
      isReady |= asks;
      client.room += consumer.room();
      client.active += asks || consumer.inFlight > 0 ? 1 : 0;
    }
    client.absentMillis =
        client.room + client.speed.held() > 0 ? 0 : client.absentMillis + waitedMillis;
    return client.room > 0
        || (isReady
            && (Health.SILENT.isBelow(client.health) || client.speed.held() == 0)
            && client.absentMillis <= silenceMaxMillis(client));
  }

  private boolean isSlow(Client client, Client fastest) {
    if (client.hasTimedOut || fastest == null) {
      return client.hasTimedOut;
    }
    ConsumerSpeed speed = client.speed;
    double usualMillis = fastest.speed.serviceMillis();
    boolean isStuck =
        client.health != Health.RESPONSIVE
            && speed.silentMillis(now) > Math.max(IDLE_REVISION_MILLIS, SLOW_FACTOR * usualMillis);
    return isStuck
        || (SLOW_FACTOR * speed.rate() < fastest.speed.rate()
            && speed.latencyMillis() > Math.max(SLOW_MIN_MILLIS, 2 * usualMillis));
  }

  private int limit(Client client, Health ofBestPeer, Peers peers, Work work) {
    if (client.health.isBelow(ofBestPeer)) {
      return client.hasTimedOut && awaitsProbe(client, peers, work)
          ? 0
          : trialLimit(client, peers, work);
    } else if (ofBestPeer.isBelow(Health.NEW)) {
      return NONE;
    }
    // Without a slow start, the first consumer to respond would take a whole burst.
    double started =
        2.0 * client.speed.responses() + trialCount(client, COLD_DOUBLING_MILLIS, work);
    if (ofBestPeer == Health.NEW) {
      return (int) started;
    }
    double share = share(client, peers, work);
    boolean delaysKeys =
        work.areKeysScarce()
            && peers.fastest != null
            && client.speed.latencyMillis() > 2 * (peers.fastest.speed.latencyMillis() + 1);
    if ((client.isSlow || delaysKeys) && share < 1 && awaitsProbe(client, peers, work)) {
      return 0;
    }
    return (int) Math.min(started, Math.max(1, client.isSlow ? share : Math.ceil(share)));
  }

  /** What a client finishes in the time that all need for the available work. */
  private static double share(Client client, Peers peers, Work work) {
    ConsumerSpeed speed = client.speed;
    double part = HEADROOM * speed.rate() / Math.max(speed.rate(), peers.rate);
    double share = part * (work.known + work.deliverableUnread());
    if (work.isOrdered) { // the unread messages may all belong to the known keys
      long likely = work.known + (work.areKeysScarce() ? 0 : work.known);
      share = Math.min(share, Math.max(part * likely, speed.quickCount()));
    }
    if (!work.areKeysScarce()) {
      double usualMillis = peers.fastest == null ? 0 : peers.fastest.speed.serviceMillis();
      share = Math.max(share, speed.rate() * Math.max(HORIZON_MIN_MILLIS, 2 * usualMillis));
    }
    int batch = speed.burst();
    if (batch > 1
        && (!work.areKeysScarce()
            || (batch >= client.newest().readyCount && batch <= work.known / KEYS_PER_BATCHED))) {
      share = Math.max(share, batch); // it might not respond to fewer
    }
    double beforeTimeout = speed.rate() * client.newest().msgTimeoutMillis / 2;
    return Math.min(share, Math.max(beforeTimeout, speed.quickCount()));
  }

  /** The limit of a client that may be hung, or waiting for a full batch. */
  private int trialLimit(Client client, Peers peers, Work work) {
    if (client.wasFull) {
      return 1;
    }
    long spared = (work.known + work.unread) / 2;
    if (work.isOrdered) { // so many keys are worth the risk only if they fill the batch
      long keys = work.known / KEYS_PER_BATCHED / Math.max(1, peers.unresponsive);
      spared = client.newest().readyCount <= keys ? keys : keys / 4;
    }
    if (2 * work.waitingForKey < client.speed.held()) { // its messages delay hardly any others
      spared = Math.max(spared, (responses - client.responsesBefore) / RESPONSES_PER_TRIAL);
    }
    // A second message shows whether only one of its handlers is stuck.
    int least =
        client.speed.responses() > 0 && !client.hasTimedOut && !work.areKeysScarce() ? 2 : 1;
    return (int) Math.max(least, Math.min(spared, trialCount(client, DOUBLING_MILLIS, work)));
  }

  /** A poll returns with its first messages, so it cannot wait for its limit to grow. */
  private int trialCount(Client client, long doublingMillis, Work work) {
    return client.isPolling && !work.isOrdered
        ? NONE
        : client.speed.trialCount(doublingMillis, now);
  }

  /** Whether a slow client receives nothing for now, because its peers keep up without it. */
  private boolean awaitsProbe(Client client, Peers peers, Work work) {
    double probeMillis =
        client.hasTimedOut
            ? (double) client.newest().msgTimeoutMillis
            : client.speed.latencyMillis();
    return peers.fastest != null
        && work.ready + work.deliverableUnread() <= peers.room
        && client.speed.idleMillis(now) < PROBE_FACTOR * probeMillis / Math.max(1, work.known);
  }

  /**
   * Divides a client's limit among its consumers. The requests of a polling client may come from
   * several processes, so none of them may take all keys or shut out the others.
   */
  private void apply(Client client, int limit, boolean isTrusted, Work work) {
    boolean isResponsive = client.health == Health.RESPONSIVE;
    long most =
        isResponsive && client.active > 1 && work.areKeysScarce()
            ? work.known / client.active + 1
            : NONE;
    int least = isResponsive && !client.isSlow ? 1 : 0;
    for (ConsumerShare consumer : client.consumers) {
      int left = limit - (client.speed.held() - consumer.inFlight);
      dispatcher.limit(consumer, (int) Math.min(most, Math.max(least, left)), isTrusted);
    }
  }
}
