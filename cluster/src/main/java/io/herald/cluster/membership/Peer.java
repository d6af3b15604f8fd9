package io.herald.cluster.membership;

import akka.actor.typed.ActorRef;
import io.herald.cluster.node.NodeId;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;

/**
 * This node's view of another node. Reads no clock: callers pass monotonic nanoseconds. Not
 * thread-safe; owned by {@link Peers}.
 */
final class Peer {
  /** A slow peer's timeout grows to this multiple of the longest recent gap in its heartbeats. */
  private static final int GAPS_PER_TIMEOUT = 2;

  /**
   * A gap between heartbeats that exceeds this multiple of the configured timeout counts as an
   * outage, and does not extend the peer's timeout.
   */
  private static final int TIMEOUTS_PER_OUTAGE = 2;

  /** How long the longest gap between a peer's heartbeats keeps extending its timeout. */
  private static final Duration GAP_MEMORY = Duration.ofSeconds(30);

  private static final Duration PROBE_INTERVAL = Duration.ofSeconds(5);

  /**
   * For this long after a peer reconnects, each of its heartbeats triggers a probe on the data
   * connection, because the first probe may be lost.
   */
  private static final Duration RECONNECTING = Duration.ofSeconds(3);

  /** A data connection that delivers no probe for this long counts as stuck, not merely busy. */
  private static final Duration PROBE_TIMEOUT = Duration.ofMinutes(1);

  private final ActorRef<Peers.Command> actor;
  private final Heartbeats heartbeats;
  private final long timeoutNanos;
  private final boolean isSeed;

  /**
   * The peer's last announced profile, possibly saved by an earlier run of this node; null if the
   * peer was never accepted as a member.
   */
  private ClusterView.NodeProfile profile;

  private Peers.Greeting greeting; // the latest; null if the peer has not responded since startup
  private boolean isListed;
  private boolean isRejected;
  private boolean hasLeft;
  private long heardAt;
  private long gapNanos;
  private long gapAt;
  private boolean isStarting; // whether either node was starting at the last greeting
  private long connectedAt;
  private long probeSentAt;
  private long probedAt;

  /** The ranges of the lookup registry whose checksums have matched the peer's at least once. */
  private final BitSet converged = new BitSet();

  /**
   * Creates a peer. {@code before} is its profile from this node's previous run, or null. Seeds are
   * never removed. {@code timeout} is {@code --cluster-failure-after}.
   */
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
    return isGreeting(now) && now - probedAt <= PROBE_TIMEOUT.toNanos() + timeoutNanos;
  }

  /**
   * Whether the peer's last heartbeat arrived within the timeout. The timeout is up to four times
   * as long during startup, or if the peer has recently been slow, so that an overloaded machine
   * does not flap.
   */
  private boolean isGreeting(long now) {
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

  /** Records a {@link Peers.DataProbe} from the peer. */
  void probed(long now) {
    probedAt = now;
  }

  /** Whether the peer reports that it receives heartbeats from this incarnation of this node. */
  boolean hears(NodeId self) {
    return isKnown()
        && greeting.seenRun() == self.incarnation()
        && greeting.hears().contains(self.address());
  }

  /** Whether the peer is listed, and its current incarnation is {@code run}. */
  boolean is(NodeId run) {
    return isListed && greeting.from().equals(run);
  }

  /**
   * Records a greeting; returns whether the peer is newly listed or is a new incarnation of a
   * listed node.
   */
  boolean greeted(Peers.Greeting now, long at) {
    boolean isNew = !is(now.from());
    if (isNew || !isGreeting(at)) {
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
    if (profile == null || !now.profile().equals(ClusterView.NodeProfile.UNKNOWN)) {
      profile = now.profile(); // a starting node does not know its ports yet
    }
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

  /**
   * Records a greeting with mismatched settings; returns whether it is the first from this
   * incarnation.
   */
  boolean rejected(Peers.Greeting now, long at) {
    boolean isNews = !isRejected || !greeting.from().equals(now.from());
    greeting = now;
    heardAt = at;
    isListed = false;
    isRejected = true;
    return isNews;
  }

  /** Whether the peer's last greeting was rejected. */
  boolean isRejected() {
    return isRejected;
  }

  /** Records a graceful shutdown. */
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
   * Compares this node's lookup registry with the peer's last checksums. Returns true once each
   * range has matched at least once while both nodes were in the same gossip cluster. Ranges are
   * compared separately, because a registry that keeps changing never matches as a whole.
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
