package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.LeaderRanking.Standing;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.persistence.replicated.membership.Latencies;
import io.herald.persistence.replicated.raft.LocalReplica;
import io.herald.persistence.replicated.raft.transport.LinkProbes;
import io.herald.persistence.replicated.raft.transport.LinkProbes.Request;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures this node's disk and links, and gives up the leadership of Raft groups as {@link
 * LeaderRanking} decides. It also keeps the balancer from moving a group to a slower member. Not
 * thread-safe.
 */
final class LeaderMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(LeaderMonitor.class);
  private static final long ROUND_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** An fsync that takes this long while other members are faster counts as a disk failure. */
  private static final long STALLED_MILLIS = 2000;

  /**
   * A slow node remains marked as slow for this many one-second rounds after its last bad
   * measurement, because good measurements may only mean that the node is now idle.
   */
  private static final int RECOVERY_ROUNDS = 60;

  private final Endpoint self;
  private final List<LocalReplica> groups;
  private final LinkProbes probes;
  private final DiskMonitor disk;
  private final LeaderTransfers transfers;
  private final FsyncTimer<LocalReplica> fsyncs =
      new FsyncTimer<>(
          replica -> replica.group().unsyncedAfter(),
          millis -> LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(millis)));
  private final Map<Integer, Group> byNumber = new HashMap<>();
  private long roundNanos = System.nanoTime();
  private int slowRounds; // rounds left until this node no longer counts as slow

  /** How this node compares with the other members of one group, as of the last round. */
  private static final class Group {
    final LeaderRanking ranking = new LeaderRanking();
    OptionalLong uncommittedAfter = OptionalLong.empty();
    boolean hasFasterMember;
  }

  LeaderMonitor(
      List<LocalReplica> groups, LinkProbes probes, DiskMonitor disk, LeaderTransfers transfers) {
    this.self = transfers.self();
    this.groups = groups;
    this.probes = probes;
    this.disk = disk;
    this.transfers = transfers;
  }

  /** Call this every {@link FsyncTimer#INTERVAL_MILLIS}. Blocks for up to that long. */
  void check() {
    probes.reportFsync(fsyncs.sample(groups));
    if (System.nanoTime() - roundNanos >= ROUND_NANOS) {
      roundNanos = System.nanoTime();
      round();
    }
    boolean isStalled =
        fsyncs.pendingMillis() >= STALLED_MILLIS
            && byNumber.values().stream().anyMatch(group -> group.hasFasterMember);
    disk.reportStalled(isStalled);
    if (isStalled) {
      onSlow(true, "an fsync has taken %d ms so far".formatted(fsyncs.pendingMillis()));
    }
  }

  private void round() {
    if (slowRounds > 0 && --slowRounds == 0) {
      LOG.info("This node is no longer slow; the balancer may move topics back to it");
      disk.reportSlow(false);
      transfers.leadership().reportSlow(false);
    }
    Map<Endpoint, Latencies> reports = probes.reports(self);
    Map<Endpoint, Integer> contacts = transfers.contacts().counts();
    Set<Endpoint> peers = new HashSet<>();
    Set<Request> requests = EnumSet.of(Request.NOTHING);
    for (LocalReplica replica : groups) {
      List<Endpoint> members = replica.group().isVoter() ? replica.nodes() : List.of();
      if (members.contains(self)) {
        Map<Endpoint, Standing> standings = new HashMap<>();
        for (Endpoint node : members.stream().filter(contacts::containsKey).toList()) {
          standings.put(
              node,
              new Standing(contacts.get(node), Latencies.commitMillis(node, members, reports)));
        }
        peers.addAll(members);
        requests.add(rank(replica, standings, reports.get(self).fsyncMillis()));
      } else {
        byNumber.remove(replica.number());
      }
    }
    peers.remove(self);
    probes.round(self, peers, Collections.max(requests));
  }

  /**
   * Compares this node with a group's other members, and transfers leadership if one is clearly
   * better. Returns which latency measurement to request from the other nodes.
   */
  private Request rank(LocalReplica replica, Map<Endpoint, Standing> standings, long fsyncMillis) {
    Group group = byNumber.computeIfAbsent(replica.number(), first -> new Group());
    Standing own = standings.remove(self);
    boolean isLoading = transfers.leadership().damper().isLoading();
    List<Endpoint> better = group.ranking.onRound(own, standings, isLoading);
    group.hasFasterMember =
        standings.values().stream().anyMatch(other -> other.isClearlyFasterThan(own));
    long ownMillis = own.commitMillis().orElse(0);
    boolean isDiskSlowest = fsyncMillis >= ownMillis;
    transfers.leadership().reportSlowerMembers(replica.number(), slowerThan(own, standings));
    Standing best = better.isEmpty() ? own : standings.get(better.get(0));
    if (best.contacts() > own.contacts()) {
      transfers.yieldTo(replica, better, "that node has contact with more nodes than this one");
    } else if (!better.isEmpty() && (isDiskSlowest || replica.leads())) {
      onSlow(
          isDiskSlowest,
          "according to the latest probes, a commit would take %d ms here and %d ms on %s"
              .formatted(ownMillis, best.commitMillis().orElseThrow(), better.get(0)));
      transfers.yieldTo(replica, better, "that node commits much faster than this one");
    }
    OptionalLong before = group.uncommittedAfter;
    group.uncommittedAfter = replica.group().uncommittedAfter();
    boolean isCommitStuck = before.isPresent() && before.equals(group.uncommittedAfter);
    if (group.hasFasterMember && (better.isEmpty() || replica.leads())) {
      return isDiskSlowest ? Request.ROUND_TRIPS : Request.LOADED_ROUND_TRIPS;
    }
    return isCommitStuck ? Request.ROUND_TRIPS : Request.NOTHING;
  }

  private static Set<Endpoint> slowerThan(Standing own, Map<Endpoint, Standing> others) {
    return others.keySet().stream()
        .filter(node -> own.isClearlyFasterThan(others.get(node)))
        .collect(Collectors.toSet());
  }

  private void onSlow(boolean isDisk, String evidence) {
    if (slowRounds == 0 || (isDisk && !disk.isSlow())) {
      LOG.warn(
          "This node's {} is slow: {}. Other nodes will lead its topics until it recovers",
          isDisk ? "disk" : "network",
          evidence);
    }
    slowRounds = RECOVERY_ROUNDS;
    disk.reportSlow(isDisk || disk.isSlow());
    transfers.leadership().reportSlow(true);
  }
}
