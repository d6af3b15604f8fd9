package io.herald.persistence.replicated;

import io.herald.common.file.IoCallable;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.replica.GroupKeys;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteReplica;
import io.herald.persistence.replicated.replica.ReplicaStateMachine;
import io.herald.persistence.replicated.replica.StoredIdentity;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Lists the logs of all Raft groups, from this node's replicas or from other nodes. Thread-safe.
 */
record LogListing(
    StoredIdentity identity,
    List<LocalReplica> groups,
    RaftLeadership leadership,
    PeerStatuses statuses,
    KnownNodes nodes) {

  /** See {@link io.herald.persistence.journal.Replication#allIds}. */
  List<String> allIds(IoCallable<List<String>> here) throws IOException {
    if (leadership.shards() == 0) {
      return here.run();
    }
    KeySpace keys = identity.map().keys().at(leadership.shards());
    List<String> all = new ArrayList<>();
    Map<Integer, ReplicaStateMachine> local = new HashMap<>();
    for (int number : IntStream.range(0, keys.groups()).filter(KeySpace::hasMessages).toArray()) {
      LocalReplica group = groups.get(number);
      Optional<ReplicaStateMachine> own = group.machine().filter(any -> group.isWhole());
      if (own.isPresent()) {
        local.put(number, own.get());
      } else { // local data may be incomplete or stale
        idsElsewhere(group).stream().filter(id -> keys.groupOf(id) == number).forEach(all::add);
      }
    }
    here.run().stream().filter(id -> local.containsKey(keys.groupOf(id))).forEach(all::add);
    for (ReplicaStateMachine machine : local.values()) {
      machine.replica().checkHasAll(keys.groups());
    }
    if (!identity.map().keys().equals(keys)) {
      throw new GroupKeys.SplitException();
    }
    return all;
  }

  /** Fetches a group's persistence IDs from its leader, or else from any member that responds. */
  private List<String> idsElsewhere(LocalReplica group) throws IOException {
    var silent = new IOException("no replica of one of the Raft groups is responding");
    List<ReplicaStatus> known = group.replicasIn(statuses.trusted());
    if (known.isEmpty()) { // poll again, so that stale statuses cannot hide a group
      known = group.replicasIn(statuses.fetch(identity.map().assignment().of(group.number())));
    }
    Stream<RaftMember> members =
        known.stream()
            .filter(replica -> replica.hasMember(replica.self()))
            .map(ReplicaStatus::self);
    for (RaftMember node : Stream.concat(group.leader().stream(), members).distinct().toList()) {
      try {
        return new RemoteReplica(group.group(), node).ids();
      } catch (IOException none) {
        silent.addSuppressed(none);
      }
    }
    if (nodes.canWait(group)
        && leadership.unavailableReason(group.number()).isPresent()
        && !isRestarting(group)) {
      return List.of(); // this group's topics cannot run, but must not block other topics
    }
    throw silent;
  }

  /**
   * Whether {@code herald cluster recover} is restarting the group from a single replica on a
   * running node, so that the group will soon be available.
   */
  private boolean isRestarting(LocalReplica group) {
    ClusterMap.Group latest = identity.map().group(group.number());
    RaftMember founder = latest.founders().get(0);
    return latest.recoveredMillis() > 0
        && latest.founders().size() == 1
        && identity.map().wants(group.number(), founder)
        && (founder.equals(identity.current().self())
            || Optional.ofNullable(statuses.trusted().get(founder.node()))
                .filter(status -> status.self().equals(founder) && !status.isDown())
                .isPresent());
  }
}
