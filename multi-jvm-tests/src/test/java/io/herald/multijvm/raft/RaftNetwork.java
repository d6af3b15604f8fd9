package io.herald.multijvm.raft;

import io.herald.config.Endpoint;
import io.herald.multijvm.raft.ModelLog.Entry;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.raft.RaftState.Configuration;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/**
 * The links between the nodes of the Raft model, with their faults. It also checks Raft's safety.
 * As with TCP, a lost message is sent again for as long as its caller waits.
 */
public final class RaftNetwork {
  static final int PACKET_BYTES = 1500;

  /** Sees the events of all groups at the moment they happen. It must not block. */
  public interface Observer {
    default void onElected(UUID group, RaftMember leader, long term) {}

    /**
     * Called once for each entry and leader that commits it.
     *
     * @param proposal empty for a configuration entry
     * @param configuration the members of which a majority has acknowledged the entry
     */
    default void onCommitted(
        UUID group,
        RaftMember leader,
        LogPosition position,
        Optional<ByteBuffer> proposal,
        Configuration configuration) {}

    default void onSteppedDown(UUID group, RaftMember leader, long term) {}

    /** Raft's safety is broken, which only a disk that has lost fsynced data may cause. */
    default void onViolation(UUID group, String what) {}
  }

  private record Link(Endpoint from, Endpoint to) {}

  /** An entry of {@code term} that a leader of {@code leaderTerm} was the first to commit. */
  private record Commit(long term, long leaderTerm) {}

  private record History(Map<Long, RaftMember> leaders, NavigableMap<Long, Commit> commits) {}

  final Simulation simulation;
  private final Map<Endpoint, ModelNode> nodes = new HashMap<>();
  private final Set<Endpoint> poweredOff = new HashSet<>();
  private final Map<Link, Integer> lostFromBytes = new HashMap<>();
  private final Map<UUID, History> histories = new HashMap<>();
  private final List<Observer> observers = new ArrayList<>();
  private long delayNanosMax;
  private int resetPercent;
  private long firstTerm = 1;

  public RaftNetwork(Simulation simulation) {
    this.simulation = simulation;
  }

  /** Creates the node for one run of a process. Its port refuses calls once the host is killed. */
  public RaftNode node(Host host, ReplicaSettings settings) {
    var node = new ModelNode(this, host, settings);
    nodes.put(settings.self(), node);
    poweredOff.remove(settings.self());
    return node;
  }

  /** Silently loses all messages in one direction. */
  public void cut(Endpoint from, Endpoint to) {
    lostFromBytes.put(new Link(from, to), 0);
  }

  /** Loses the messages in one direction that fill a packet, as a wrong MTU does. */
  public void loseLargePackets(Endpoint from, Endpoint to) {
    lostFromBytes.putIfAbsent(new Link(from, to), PACKET_BYTES);
  }

  /** Delays each message by up to this long, which also reorders them. */
  public void delay(long maxNanos) {
    delayNanosMax = maxNanos;
  }

  /** Resets the connection of this share of calls, before or after they are handled. */
  public void resetPercent(int percent) {
    resetPercent = percent;
  }

  /** Ends all cuts, losses, delays and resets. */
  public void heal() {
    lostFromBytes.clear();
    delayNanosMax = 0;
    resetPercent = 0;
  }

  /** Makes a killed node silent instead of refusing, until it has a new process. */
  public void powerOff(Endpoint node) {
    poweredOff.add(node);
  }

  /** Sets the first term of all groups. Call this before any replica starts. */
  public void firstTerm(long term) {
    firstTerm = term;
  }

  long firstTerm() {
    return firstTerm;
  }

  public void observe(Observer observer) {
    observers.add(observer);
  }

  boolean carries(Endpoint from, Endpoint to, int bytes) {
    return !poweredOff.contains(from)
        && !poweredOff.contains(to)
        && (lostFromBytes.isEmpty()
            || bytes < lostFromBytes.getOrDefault(new Link(from, to), Integer.MAX_VALUE));
  }

  Optional<ModelNode> listener(Endpoint address) {
    return Optional.ofNullable(nodes.get(address)).filter(ModelNode::isListening);
  }

  /** Whether an attempt to connect is refused, as opposed to accepted or ignored. */
  boolean refuses(Endpoint from, Endpoint to) {
    return listener(to).isEmpty() && carries(from, to, 0) && carries(to, from, 0);
  }

  long latency() {
    return simulation.delay(300)
        + (delayNanosMax > 0 ? simulation.random().nextLong(delayNanosMax) : 0);
  }

  boolean drawReset() {
    return resetPercent > 0 && simulation.random().nextInt(100) < resetPercent;
  }

  private History history(UUID group) {
    return histories.computeIfAbsent(group, any -> new History(new HashMap<>(), new TreeMap<>()));
  }

  void onElected(ModelReplica leader) {
    History history = history(leader.group);
    RaftMember other = history.leaders().put(leader.term, leader.self);
    if (other != null) {
      violate(leader, "leads term " + leader.term + ", as did " + other);
    }
    var last = history.commits().lastEntry();
    if (last != null
        && last.getValue().leaderTerm() < leader.term
        && last.getKey() > leader.log.snapshotIndex
        && !leader.log.has(new LogPosition(last.getValue().term(), last.getKey()))) {
      violate(leader, "leads term " + leader.term + " without the committed entry " + last);
    }
    observers.forEach(each -> each.onElected(leader.group, leader.self, leader.term));
  }

  void onCommitted(ModelReplica leader, Entry entry) {
    checkCommitted(leader, entry.position());
    for (Observer each : observers) {
      each.onCommitted(
          leader.group, leader.self, entry.position(), entry.proposal(), leader.configuration());
    }
  }

  void checkCommitted(ModelReplica replica, LogPosition entry) {
    var commit = new Commit(entry.term(), replica.term);
    Commit first = history(replica.group).commits().putIfAbsent(entry.index(), commit);
    if (first != null && first.term() != entry.term()) {
      violate(replica, "has committed " + entry + " in place of " + first);
    }
  }

  void onSteppedDown(ModelReplica leader, long term) {
    observers.forEach(each -> each.onSteppedDown(leader.group, leader.self, term));
  }

  private void violate(ModelReplica replica, String what) {
    observers.forEach(each -> each.onViolation(replica.group, replica.self + " " + what));
  }
}
