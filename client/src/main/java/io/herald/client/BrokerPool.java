package io.herald.client;

import static io.herald.client.ClientSettings.*;

import io.herald.common.text.GoDuration;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;

/**
 * Knows a {@link Producer}'s brokers, and assigns its messages to them. Methods that do not take
 * the producer's lock are called with it.
 */
final class BrokerPool {
  final Set<String> unordered = ConcurrentHashMap.newKeySet(); // topics already warned about
  final CompletableFuture<Void> areSitesKnown = new CompletableFuture<>();
  final ClientSettings settings;
  final ClientListener listener;
  volatile Discovery discovery; // null without lookups, and before the start
  private final Map<Lookup, Map<String, Set<String>>> named = new ConcurrentHashMap<>();
  private final PublishBuffer buffer;
  private final ReentrantLock lock;

  // Guarded by the lock.
  final List<BrokerLink> brokers = new ArrayList<>();
  final List<BrokerLink> connected = new ArrayList<>();
  final BatchKeys keys;
  private final ArrayDeque<Pending> stranded = new ArrayDeque<>(); // no broker is connected
  private long turn;

  BrokerPool(
      ClientSettings settings, ClientListener listener, PublishBuffer buffer, ReentrantLock lock) {
    this.settings = settings;
    this.listener = listener;
    this.buffer = buffer;
    this.lock = lock;
    keys = new BatchKeys(settings.value(IDEMPOTENT));
  }

  void begin(List<String> fixed, List<String> lookups) {
    connect(fixed, true);
    if (!lookups.isEmpty()) {
      discovery = new Discovery(lookups, this::ask, settings, this::found);
      if (buffer.isClosed) {
        discovery.stop();
      }
    }
  }

  private Set<String> ask(Lookup lookup) throws IOException {
    Map<String, Set<String>> brokers = lookup.brokersToPublish();
    named.put(lookup, brokers);
    return brokers.keySet();
  }

  private void found(Set<String> addresses, boolean isComplete) {
    lock.lock();
    try {
      if (isComplete) {
        List<BrokerLink> gone = new ArrayList<>(brokers);
        gone.removeIf(broker -> broker.isFixed || addresses.contains(broker.address()));
        gone.removeIf(broker -> broker.connection != null || !reassignAll(broker));
        brokers.removeAll(gone);
        gone.forEach(Link::stop);
      }
    } finally {
      lock.unlock();
    }
    connect(addresses, false);
  }

  /**
   * Adds all brokers before it starts any, so that {@link Producer#siteIds} waits for each of them.
   */
  private void connect(Collection<String> addresses, boolean isFixed) {
    List<BrokerLink> added = new ArrayList<>();
    lock.lock();
    try {
      for (String address : addresses) {
        if (!buffer.isClosed
            && brokers.stream().noneMatch(known -> known.address().equals(address))) {
          BrokerLink broker = new BrokerLink(address, isFixed, this, buffer, lock);
          brokers.add(broker);
          added.add(broker);
        }
      }
    } finally {
      lock.unlock();
    }
    added.forEach(Link::start);
  }

  /** Adds a broker that has connected, and gives it the messages that were waiting for one. */
  void joined(BrokerLink newcomer) {
    checkSites();
    connected.add(newcomer);
    brokers.stream().filter(broker -> broker.failures > 1).forEach(this::reassignAll);
    while (!stranded.isEmpty()) {
      route(stranded.remove(), null);
    }
  }

  Set<String> reachedSites() {
    lock.lock();
    try {
      return brokers.stream()
          .map(broker -> broker.siteId)
          .filter(site -> site != null && !site.isEmpty())
          .collect(Collectors.toUnmodifiableSet());
    } finally {
      lock.unlock();
    }
  }

  /** Called with the lock after each attempt to connect. The callbacks need another thread. */
  void checkSites() {
    if (!areSitesKnown.isDone()
        && brokers.stream().anyMatch(broker -> broker.siteId != null)
        && brokers.stream().allMatch(broker -> broker.siteId != null || broker.failures > 0)) {
      areSitesKnown.completeAsync(
          () -> null, task -> Link.daemon("herald-producer-sites", task).start());
    }
  }

  /**
   * Assigns a message to a broker; returns the broker if its writer must be woken.
   *
   * @param previous the unconfirmed message that it must not overtake, or null. If that message's
   *     broker is disconnected, both wait for it or are reassigned together
   */
  BrokerLink route(Pending message, Pending previous) {
    BrokerLink broker =
        previous != null && previous.broker != null && !previous.broker.isStopped()
            ? previous.broker
            : brokerFor(message.publication.topic(), message.publication.partitionKey());
    if (broker == null) {
      stranded.add(message);
      return null;
    }
    return broker.add(message) ? broker : null;
  }

  /**
   * Picks the same broker for the same key while it is connected, and otherwise the least busy one.
   * Only brokers that host the topic are considered, because its consumers connect to them. For a
   * new topic, all producers pick the same broker.
   */
  private BrokerLink brokerFor(String topic, String partitionKey) {
    if (connected.size() < 2) {
      return connected.isEmpty() ? null : connected.get(0);
    }
    boolean isNew = connected.stream().noneMatch(broker -> hosts(broker, topic));
    String key = isNew ? topic : partitionKey;
    BrokerLink best = null;
    turn++;
    for (int i = 0; i < connected.size(); i++) {
      BrokerLink broker = connected.get(Math.floorMod(turn + i, connected.size()));
      if ((isNew || hosts(broker, topic))
          && (best == null
              || (key.isEmpty()
                  ? broker.outbox.bytes() < best.outbox.bytes()
                  : broker.weight(key) > best.weight(key)))) {
        best = broker;
      }
    }
    return best;
  }

  /** Whether a lookup lists the topic on a broker; always true for a configured broker. */
  private boolean hosts(BrokerLink broker, String topic) {
    return broker.isFixed
        || named.values().stream()
            .anyMatch(topics -> topics.getOrDefault(broker.address(), Set.of()).contains(topic));
  }

  /** Assigns a batch to a connected broker, whose writer the caller must wake. */
  BrokerLink reassign(Batch batch) {
    BrokerLink heir =
        brokerFor(batch.queue.topic, batch.messages.get(0).publication.partitionKey());
    batch.messages.forEach(message -> message.broker = heir);
    heir.outbox.adopt(batch);
    return heir;
  }

  /** Reassigns a broker's messages to the connected brokers; returns false if there are none. */
  boolean reassignAll(BrokerLink from) {
    if (connected.isEmpty()) {
      return false;
    }
    Set<BrokerLink> heirs = new HashSet<>();
    Outbox.Unsent unsent = from.outbox.takeAll();
    unsent.batches().forEach(batch -> heirs.add(reassign(batch)));
    for (Pending message : unsent.queued()) {
      BrokerLink heir = brokerFor(message.publication.topic(), message.publication.partitionKey());
      heir.add(message);
      heirs.add(heir);
    }
    heirs.forEach(BrokerLink::wake);
    return true;
  }

  /** Fails the messages whose deadline has passed, and resends those that are due. */
  void expire(long now) {
    List<Pending> expired = new ArrayList<>();
    lock.lock();
    try {
      Pending.moveExpired(stranded, now, expired);
      for (BrokerLink broker : brokers) {
        broker.expire(now, expired);
        broker.check(now);
      }
      keys.expire(now, expired);
      if (!expired.isEmpty()) {
        buffer.release(expired.stream().mapToLong(Pending::bytes).sum());
      }
      if (!connected.isEmpty()) {
        keys.takeDue(now).forEach(batch -> reassign(batch).wake());
      }
    } finally {
      lock.unlock();
    }
    if (!expired.isEmpty()) {
      buffer.fail(
          expired,
          new UnconfirmedException(
              "not confirmed by a broker within "
                  + GoDuration.format(settings.value(PUBLISH_TIMEOUT))
                  + problems()));
    }
  }

  /** The brokers' most recent errors, for use in exception messages. */
  String problems() {
    List<String> known;
    lock.lock();
    try {
      known = brokers.stream().map(Link::problem).filter(text -> !text.isEmpty()).toList();
      if (brokers.isEmpty() && discovery != null) {
        known = List.of(discovery.problem());
      }
    } finally {
      lock.unlock();
    }
    return known.isEmpty() ? "" : " (" + String.join("; ", known) + ")";
  }

  /** The first message of each queue. */
  List<Pending> oldest() {
    List<Pending> first = new ArrayList<>(stranded.stream().limit(1).toList());
    brokers.forEach(broker -> broker.outbox.addOldest(first));
    keys.waiting().forEach(batch -> first.add(batch.messages.get(0)));
    return first;
  }

  void disconnect(long deadline) {
    if (discovery != null) {
      discovery.stop();
    }
    List<BrokerLink> open;
    lock.lock();
    try {
      open = List.copyOf(brokers);
    } finally {
      lock.unlock();
    }
    open.forEach(Link::cut);
    try {
      for (Link link : open) {
        link.awaitEnd(deadline - System.nanoTime());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  void abandon() {
    List<Pending> left = new ArrayList<>();
    lock.lock();
    try {
      left.addAll(stranded);
      stranded.clear();
      for (BrokerLink broker : brokers) {
        broker.outbox.retryAll();
        Outbox.Unsent unsent = broker.outbox.takeAll();
        unsent.batches().forEach(batch -> left.addAll(batch.messages));
        left.addAll(unsent.queued());
      }
      keys.waiting().forEach(batch -> left.addAll(batch.messages));
      keys.clear();
      buffer.pendingBytes = 0;
    } finally {
      lock.unlock();
    }
    if (!left.isEmpty()) {
      buffer.fail(
          left,
          new UnconfirmedException(
              "the producer was closed before a broker confirmed it" + problems()));
    }
  }
}
