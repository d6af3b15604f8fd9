package io.herald.broker.stats;

import io.herald.protocol.command.SessionPhase;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One connection's entry in /stats. The connection writes identity, auth, phase and publish counts.
 * Its channel writes the rest, separately for each partition.
 */
public final class ClientStats extends PartitionedCounts {
  private final String remoteAddress;
  private final Instant connectedAt;
  private final Map<TopicName, AtomicLong> published = new ConcurrentHashMap<>();
  private final AtomicLong publishedCount = new AtomicLong();
  private final AtomicLong deliveredCount = new AtomicLong();

  private volatile Optional<Consumed> consumed = Optional.empty();
  private volatile boolean hasForgottenTopics;
  private volatile ClientIdentity identity;
  private volatile ClientAuth auth = ClientAuth.NONE;
  private volatile SessionPhase phase = SessionPhase.CONNECTED;
  private volatile Transport transport = Transport.PLAIN;
  private final AtomicInteger handledAttempt = new AtomicInteger();

  /** The channel that a client consumes. */
  public record Consumed(TopicName topic, ChannelName channel) {}

  public ClientStats(String remoteAddress, ClientIdentity identity, Instant connectedAt) {
    this.remoteAddress = remoteAddress;
    this.identity = identity;
    this.connectedAt = connectedAt;
  }

  /** {@code host:port} of the client. */
  public String remoteAddress() {
    return remoteAddress;
  }

  public Instant connectedAt() {
    return connectedAt;
  }

  public ClientIdentity identity() {
    return identity;
  }

  public void identity(ClientIdentity newIdentity) {
    identity = newIdentity;
  }

  /** The highest attempt that the client has requeued or touched, as far as this node knows. */
  public int handledAttempt() {
    return handledAttempt.get();
  }

  public void handled(int attempt) {
    handledAttempt.accumulateAndGet(attempt, Math::max);
  }

  public ClientAuth auth() {
    return auth;
  }

  public void auth(ClientAuth newAuth) {
    auth = newAuth;
  }

  public SessionPhase phase() {
    return phase;
  }

  public void phase(SessionPhase newPhase) {
    phase = newPhase;
  }

  public Transport transport() {
    return transport;
  }

  public void transport(Transport newTransport) {
    transport = newTransport;
  }

  /** The entry for another request of the same HTTP consumer. */
  public ClientStats withoutCounts() {
    ClientStats next = new ClientStats(remoteAddress, identity, connectedAt);
    next.phase = phase;
    return next;
  }

  /** A snapshot of two requests of one HTTP consumer, with the address of the earlier one. */
  ClientStats plus(ClientStats other) {
    ClientStats first = other.connectedAt.isBefore(connectedAt) ? other : this;
    ClientStats sum = new ClientStats(first.remoteAddress, first.identity, first.connectedAt);
    sum.phase = first.phase;
    Counts counts = sum.partition(0);
    for (Count count : Count.values()) {
      counts.set(count, count.combine(total(count), other.total(count)));
    }
    return sum;
  }

  /** Resets the gauges of a partition that the client no longer consumes. Its totals remain. */
  void left(int partition) {
    partition(partition).set(Count.READY, 0);
    partition(partition).set(Count.SLOW, 0);
    partition(partition).set(Count.IN_FLIGHT, 0);
  }

  public void published(TopicName topic, int messages) {
    published.computeIfAbsent(topic, name -> new AtomicLong()).addAndGet(messages);
    publishedCount.addAndGet(messages);
  }

  /** The number of messages that the client has published, including rejected ones. */
  public long publishedCount() {
    return publishedCount.get();
  }

  /** Counts deliveries on the connection's node. The channel counts them separately on its node. */
  public void delivered(int messages) {
    deliveredCount.addAndGet(messages);
  }

  public long deliveredCount() {
    return deliveredCount.get();
  }

  /** The channel that the client has subscribed to or, over HTTP, has polled last. */
  public Optional<Consumed> consumed() {
    return consumed;
  }

  public void consumes(TopicName topic, ChannelName channel) {
    if (consumed.isPresent() && !consumed.get().topic().equals(topic)) {
      hasForgottenTopics = true;
    }
    consumed = Optional.of(new Consumed(topic, channel));
  }

  /** Forgets the topics used so far, because a proxy has reused the connection for a new caller. */
  public void forgetTopics() {
    forgetPublished();
    consumed = Optional.empty();
  }

  /** Whether the client may have used more topics than are listed. */
  public boolean hasForgottenTopics() {
    return hasForgottenTopics;
  }

  /** The number of topics in {@link #published()}. */
  public int publishedTopics() {
    return published.size();
  }

  /** Resets the publish counts to free their memory. */
  public void forgetPublished() {
    hasForgottenTopics = true;
    published.clear();
  }

  /** Messages published on this connection, by topic name. */
  public Map<TopicName, AtomicLong> published() {
    return new TreeMap<>(published);
  }
}
