package io.herald.cluster.membership;

import akka.actor.typed.ActorRef;
import io.herald.cluster.node.NodeId;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;

/** This node's view of another node. Callers pass monotonic nanoseconds. Not thread-safe. */
final class Peer {
  /** A slow peer's timeout grows to this multiple of the longest recent gap in its heartbeats. */
  private static final int GAPS_PER_TIMEOUT = 2;

  /** A gap of more than this many timeouts is an outage, and does not extend the peer's timeout. */
  private static final int TIMEOUTS_PER_OUTAGE = 2;

  /** How long a gap between a peer's heartbeats continues to extend that peer's timeout. */
  private static final Duration GAP_MEMORY = Duration.ofSeconds(30);

  private static final Duration PROBE_INTERVAL = Duration.ofSeconds(5);

  /**
   * For this long after a reconnect, a probe is sent with every heartbeat, as probes may be lost.
   */
  private static final Duration RECONNECTING = Duration.ofSeconds(3);

  /** A data connection that delivers no probe for this long counts as stuck, not merely busy. */
  private static final Duration PROBE_TIMEOUT = Duration.ofMinutes(1);

  private final ActorRef<Peers.Command> actor;
  private final Heartbeats heartbeats;
  private final long timeoutNanos;
  private final boolean isSeed;

  /** The last profile that the peer announced, even before a restart; null if it never joined. */
  private ClusterView.NodeProfile profile;

  private Peers.Greeting greeting; // the latest; null if the peer has not responded since startup
  private boolean isListed;
  private boolean isRejected;
  private boolean hasLeft;
  private long heardAt;
  private long gapNanos;
  private long gapAt;
  private boolean isStarting; // whether either node was starting at the last heartbeat
  private long connectedAt;
  private long probeSentAt;
  private long probedAt;

  /** The ranges of the lookup registry whose checksums have matched the peer's at least once. */
  private final BitSet converged = new BitSet();

  /** {@code before} is the peer's profile from this node's previous run, or null. */
  Peer(
      ActorRef<Peers.Command> actor,
      boolean isSeed,
      ClusterView.NodeProfile before,
      Duration timeout,
      long now) {
    this.timeoutNanos = timeout.toNanos();
    this.actor = actor;
    this.heartbeats = new Heartbeats(timeout, now);
    this.isSeed = isSeed;
    this.profile = before;
    this.heardAt = now;
  }

  ActorRef<Peers.Command> actor() {
    return actor;
  }

  Heartbeats heartbeats() {
    return heartbeats;
  }

  boolean isSeed() {
    return isSeed;
  }

  Peers.Greeting greeting() {
    return greeting;
  }

  /** Whether the peer has responded since this node started. */
  boolean isKnown() {
    return greeting != null;
  }

  /** Whether this node has ever accepted the peer as a cluster member. */
  boolean isMember() {
    return profile != null;
  }

  ClusterView.NodeProfile profile() {
    return profile;
  }

  /** Whether {@code /lookup} and {@code /nodes} list the peer. */
  boolean isListed() {
    return isListed;
  }

  boolean isSilentFor(Duration duration, long now) {
    return now - heardAt > duration.toNanos();
  }

  /** Whether the peer's heartbeats are arriving, and its data connection is not stuck. */
  boolean isHeard(long now) {
    return hasRecentHeartbeat(now) && now - probedAt <= PROBE_TIMEOUT.toNanos() + timeoutNanos;
  }

  /**
   * Whether the peer's last heartbeat arrived within the timeout. The timeout is up to four times
   * as long during startup or after recent delays, so that an overloaded node does not flap.
   */
  private boolean hasRecentHeartbeat(long now) {
    long gap = isStarting ? TIMEOUTS_PER_OUTAGE * timeoutNanos : gapNanos;
    return isListed && now - heardAt <= Math.max(timeoutNanos, GAPS_PER_TIMEOUT * gap);
  }

  /** Extends the timeout for the peer's next heartbeat, because this node is busy starting. */
  void allowForStartup() {
    isStarting = true;
  }

  /** Whether to send a {@link Peers.DataProbe} now; if so, it counts as sent. */
  boolean takeProbe(long now) {
    boolean isDue =
        now - connectedAt < RECONNECTING.toNanos() || now - probeSentAt >= PROBE_INTERVAL.toNanos();
    if (isDue) {
      probeSentAt = now;
    }
    return isDue;
  }

  void probed(long now) {
    probedAt = now;
  }

  /** Whether the peer reports that it receives heartbeats from this incarnation of this node. */
  boolean hears(NodeId self) {
    return isKnown()
        && greeting.seenRun() == self.incarnation()
        && greeting.hears().contains(self.address());
  }

  /** Whether {@code /lookup} lists the peer, and its current incarnation is {@code run}. */
  boolean is(NodeId run) {
    return isListed && greeting.from().equals(run);
  }

  /** Records the peer's announced state. Returns whether the peer has just joined or restarted. */
  boolean greeted(Peers.Greeting now, long at) {
    boolean isNew = !is(now.from());
    if (isNew || !hasRecentHeartbeat(at)) {
      connectedAt = at;
      probedAt = at;
    }
    isStarting = now.isSyncing();
    if (isNew) {
      gapNanos = 0;
    } else {
      recordGap(at - heardAt, at);
    }
    greeting = now;
    profile = profile == null ? now.profile() : profile.updatedBy(now.profile());
    heardAt = at;
    isListed = true;
    isRejected = false;
    hasLeft = false;
    return isNew;
  }

  private void recordGap(long nanos, long at) {
    boolean isLongest = nanos >= gapNanos || at - gapAt > GAP_MEMORY.toNanos();
    if (isLongest && nanos <= TIMEOUTS_PER_OUTAGE * timeoutNanos) {
      gapNanos = nanos;
      gapAt = at;
    }
  }

  /** Marks the peer as rejected. Returns false if it was already rejected and has not restarted. */
  boolean rejected(Peers.Greeting now, long at) {
    boolean isNews = !isRejected || !greeting.from().equals(now.from());
    greeting = now;
    heardAt = at;
    isListed = false;
    isRejected = true;
    return isNews;
  }

  boolean isRejected() {
    return isRejected;
  }

  void leave() {
    unlist();
    hasLeft = true;
  }

  boolean hasLeft() {
    return hasLeft;
  }

  /** Omits the peer from {@code /lookup} and {@code /nodes} until it responds again. */
  void unlist() {
    isListed = false;
  }

  /** The peer's incarnation as known to this node, for the next greeting; 0 if none. */
  long seenRun() {
    return isKnown() ? greeting.from().incarnation() : 0;
  }

  /**
   * Whether this node has received the peer's lookup registry. The registry is divided into ranges,
   * and each range's checksum must have matched the peer's at least once. A single checksum would
   * never match while the registry keeps changing.
   */
  boolean compareRegistry(long gossipUid, List<Long> checksums) {
    if (greeting.gossip().lists(gossipUid)) {
      for (int range = 0; range < greeting.checksums().size(); range++) {
        if (greeting.checksums().get(range).equals(checksums.get(range))) {
          converged.set(range);
        }
      }
    }
    return converged.cardinality() == checksums.size();
  }
}
