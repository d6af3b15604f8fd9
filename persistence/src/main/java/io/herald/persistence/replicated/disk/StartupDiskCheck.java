package io.herald.persistence.replicated.disk;

import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.DiskIdentity.Restored;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.raft.DamagedException;
import io.herald.persistence.replicated.raft.GroupDirectory;
import io.herald.persistence.replicated.raft.RaftLogFiles;
import io.herald.persistence.replicated.raft.StoredEntry;
import io.herald.persistence.replicated.replica.AppliedState;
import io.herald.persistence.replicated.replica.Proposal;
import io.herald.persistence.replicated.replica.RunningReplica;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Before Raft starts, checks this node's disk identity and verifies that each replica still has all
 * the entries it acknowledged. A replica that has lost data is quarantined: it neither votes nor
 * counts toward a quorum, and retains its data until it can rejoin its group ({@code
 * Admission.Step.RESIGN}). The node's other replicas are not affected.
 */
public record StartupDiskCheck(
    ReplicaSettings settings,
    EmbeddedStore store,
    RaftLogFiles raftFiles,
    StatusExchange statuses) {
  private static final Logger LOG = LoggerFactory.getLogger(StartupDiskCheck.class);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /** Delays bootstrapping, so that the nodes of an existing cluster can contact the seeds first. */
  public interface BootstrapDelay {
    /**
     * Whether the delay is over. {@code isAble} tells whether this node could bootstrap right now.
     */
    boolean hasPassed(boolean isAble);
  }

  /**
   * Reads or creates this node's identity, and quarantines its damaged replicas.
   *
   * @throws IllegalStateException with a message for the operator, if the node cannot be a member
   */
  public DiskIdentity identify(BootstrapDelay delay) throws IOException {
    DiskIdentity own = readOrCreate(delay);
    if (own.restored().isPresent()) {
      store.expectRestored();
      RestoreMark.remove(settings.directory().getParent()); // before a replica can change the store
    }
    return own;
  }

  private DiskIdentity readOrCreate(BootstrapDelay delay) throws IOException {
    Path directory = settings.directory();
    Endpoint self = settings.self();
    Optional<DiskIdentity> stored =
        FileStatus.exists(directory) ? Optional.of(DiskIdentity.read(directory)) : Optional.empty();
    Map<Endpoint, NodeStatus> answers = statuses.pollTransitively(nodes(stored));
    int bytesMax = // the local Raft log must accept the largest entry of any node
        IntStream.concat(
                IntStream.of(settings.changeBytesMax()),
                answers.values().stream().mapToInt(NodeStatus::changeBytesMax))
            .max()
            .getAsInt();
    if (stored.isEmpty()) {
      return create(bytesMax, delay);
    }
    PrivateDirectory.create(directory);
    DiskIdentity known = stored.get();
    if (!known.self().node().equals(self)) {
      throw new IllegalStateException(
          ("%s belongs to %s, but this node is %s. Start it with that --cluster-address,"
                  + " or with another data directory as a new node."
                  + " Keep this one until herald cluster remove has removed the old address")
              .formatted(directory, known.self().node(), self));
    }
    DiskIdentity own = updated(known.taking(bytesMax), answers.values());
    if (needsNewId(own, answers.values())) {
      store.syncAll(); // so that deleted logs cannot reappear after a power loss
      deleteGroups(own);
      own = own.alone(ThreadLocalRandom.current());
    } else if (own.restored().isPresent() && hasAcknowledged(own, answers.values())) {
      own = own.alone(ThreadLocalRandom.current(), own.restored()); // the disk was rolled back
    }
    own = checkReplicas(own, answers.values());
    own.write(directory);
    return own;
  }

  /**
   * Merges the other nodes' cluster maps into the stored one, so that a node that was removed while
   * it was down learns this before it starts its replicas.
   */
  private DiskIdentity updated(DiskIdentity stored, Collection<NodeStatus> others)
      throws IOException {
    DiskIdentity own = stored.learning(others);
    if (own.removalReason().isPresent()) {
      own.write(settings.directory());
      if (settings.rejoins() && own.obsoleteAmong(others, !store.ids().isEmpty())) {
        return renewed(own);
      }
      throw new IllegalStateException(
          own.removalReason().get()
              + (settings.rejoins()
                  ? ". --cluster-rejoin keeps the data, because a Raft group is unavailable or has been recovered"
                  : ""));
    }
    return own;
  }

  /**
   * Deletes a removed node's data and returns a new identity. The old identity stays on disk until
   * the data is gone, so the deletion is simply repeated after a crash.
   */
  private DiskIdentity renewed(DiskIdentity removed) throws IOException {
    LOG.info(
        "This node has been removed from the cluster; deleting its data and joining as a new node");
    for (String id : RunningReplica.allIds(store, any -> true)) {
      NodeRuntime.current().await(store.purgeHere(id));
    }
    store.syncAll();
    for (Path group : files(removed)) {
      GroupDirectory.deleteAll(group);
      GroupDirectory.deleteAll(GroupDirectory.quarantine(group));
    }
    return removed.alone(ThreadLocalRandom.current());
  }

  /** Whether this node needs a new member ID, because its disk is empty but may have had data. */
  private boolean needsNewId(DiskIdentity own, Collection<NodeStatus> others) throws IOException {
    boolean isSpare =
        own.claims().isEmpty()
            && own.map().filter(map -> map.hasRegistered(own.self())).isPresent();
    return !isSpare
        && hasNothing(own)
        && store.ids().isEmpty()
        && (own.cluster().isPresent()
            || own.restored().isPresent()
            || hasAcknowledged(own, others));
  }

  private static boolean hasAcknowledged(DiskIdentity own, Collection<NodeStatus> others) {
    return Admission.hasLostEntries(own.self(), any -> true, -1, others);
  }

  /** Creates the identity for a new disk. The directory is created atomically. */
  private DiskIdentity create(int bytesMax, BootstrapDelay delay) throws IOException {
    Path directory = settings.directory();
    RaftMember self = RaftMember.create(settings.self(), ThreadLocalRandom.current());
    var first = DiskIdentity.of(self, bytesMax, restored());
    if (first.restored().isEmpty() && !store.ids().isEmpty()) {
      DiskIdentity.Cluster founded = awaitSeeds(first, delay);
      long restoredMillis = RestoreMark.millis(directory.getParent());
      if (restoredMillis > 0) {
        store.expectRestored();
      }
      first = first.in(founded.restoredAt(restoredMillis));
    }
    Path next = directory.resolveSibling(directory.getFileName() + ".new");
    PrivateDirectory.create(next);
    first.write(next);
    Files.move(next, directory, StandardCopyOption.ATOMIC_MOVE);
    FileSupport.syncDirectory(directory.getParent());
    return first;
  }

  /** The backup point that the store has. A store without logs counts as a new disk. */
  private Optional<Restored> restored() throws IOException {
    Path data = settings.directory().getParent();
    Optional<String> point = RestoreMark.point(data);
    if (point.isPresent() && store.ids().isEmpty()) {
      RestoreMark.remove(data);
      return Optional.empty();
    }
    return point.map(id -> new Restored(id, RestoreMark.millis(data)));
  }

  /**
   * Waits until this formerly standalone node may bootstrap a cluster from its existing data.
   * Nothing has been written yet, so if the wait fails, the node can still run standalone.
   */
  private DiskIdentity.Cluster awaitSeeds(DiskIdentity first, BootstrapDelay delay)
      throws IOException {
    NodeStatus own =
        first.status(settings.cluster(), settings.zone(), Optional.empty(), List.of(), Set.of());
    var lines = new LogLimit(Duration.ofSeconds(10));
    while (true) {
      List<Endpoint> seeds = settings.seeds();
      Admission.Entry entry = Admission.enter(own, true, seeds, statuses.pollTransitively(seeds));
      if (entry.isFatal()) {
        throw new IllegalStateException(entry.reason());
      } else if (delay.hasPassed(entry.cluster().isPresent())) {
        return entry.cluster().orElseThrow();
      } else if (entry.cluster().isEmpty() && lines.allows(NodeClock.monotonicNanos())) {
        LOG.info("{}{}", entry.reason(), Endpoint.unresolvedAmong(seeds));
      }
      NodeRuntime.current().pause(POLL_INTERVAL.toNanos());
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedIOException("interrupted while waiting for the seeds");
      }
    }
  }

  /** The seeds and all registered nodes, because every seed may have left the cluster. */
  private List<Endpoint> nodes(Optional<DiskIdentity> stored) {
    return Stream.concat(
            settings.seeds().stream(),
            stored.flatMap(DiskIdentity::map).stream()
                .flatMap(map -> map.nodes().stream())
                .map(Assignment.Node::address))
        .toList();
  }

  /**
   * Quarantines the replicas that have lost data, and returns the updated identity. If the disk has
   * lost acknowledged entries, the returned identity no longer lets this node bootstrap any group.
   */
  private DiskIdentity checkReplicas(DiskIdentity own, Collection<NodeStatus> others)
      throws IOException {
    List<Path> groups = files(own);
    Map<Integer, String> losses = new HashMap<>();
    if (hasNothing(own) && !wasCopying(groups)) {
      own.claims()
          .keySet()
          .forEach(
              group -> losses.put(group, "the Raft logs are missing in " + settings.directory()));
    }
    List<Integer> acknowledgedMore = checkLogs(own, others, losses);
    // If the disk was rolled back, votes and entries may be missing from every group.
    boolean isRestored = false;
    for (int number : acknowledgedMore) {
      isRestored |= FileStatus.exists(groups.get(number));
    }
    for (int number = 0; number < groups.size(); number++) {
      if (acknowledgedMore.contains(number)
          || (isRestored && FileStatus.exists(groups.get(number)))) {
        losses.putIfAbsent(
            number,
            "this disk is missing data that it acknowledged, possibly because of a restore");
      }
    }
    if (losses.isEmpty()) {
      return own;
    }
    DiskIdentity cautious = acknowledgedMore.isEmpty() ? own : own.bootstrappingNothing();
    for (int number : isRestored ? own.recovering() : acknowledgedMore) {
      cautious = cautious.notRecovering(number);
    }
    cautious.write(settings.directory());
    for (Map.Entry<Integer, String> loss : losses.entrySet()) {
      quarantine(loss.getKey(), groups.get(loss.getKey()), loss.getValue());
    }
    return cautious;
  }

  /**
   * Returns the groups that lost acknowledged entries. Adds groups with corrupt files to losses.
   */
  private List<Integer> checkLogs(
      DiskIdentity own, Collection<NodeStatus> others, Map<Integer, String> losses)
      throws IOException {
    List<Path> groups = files(own);
    List<Integer> acknowledgedMore = new ArrayList<>();
    for (int number = 0; number < groups.size(); number++) {
      try {
        if (!FileStatus.exists(GroupDirectory.quarantine(groups.get(number)))
            && hasLostEntries(own, number, others)) {
          acknowledgedMore.add(number);
        }
      } catch (DamagedException damaged) {
        losses.put(number, damaged.getMessage());
      }
    }
    return acknowledgedMore;
  }

  /**
   * Whether a replica is missing entries that it acknowledged. If a recovery has replaced the
   * replica's group, its log belongs to the old group and counts as empty.
   */
  private boolean hasLostEntries(DiskIdentity own, int number, Collection<NodeStatus> others)
      throws IOException {
    long last = check(files(own).get(number), id -> own.owns(number, id));
    AppliedState.inherited(own, settings.directory(), number).forEach(store::expect);
    UUID group = own.map().orElseThrow().group(number).id();
    return Admission.hasLostEntries(
        own.self(), group::equals, own.superseded(number) ? -1 : last, others);
  }

  /**
   * Checks a group's Raft files, and tells the store how long each of the group's logs must be.
   * Returns the index of the last Raft entry, or −1 if there is none.
   */
  private long check(Path group, Predicate<String> isMine) throws IOException {
    if (hasNeverStarted(group)) {
      GroupDirectory.deleteAll(group);
    }
    Map<String, Long> lengths = new HashMap<>(AppliedState.read(group).lengths());
    lengths.keySet().removeIf(isMine.negate()); // the group may have split since

    // Skip the length check for store logs that a later Raft entry purges, because they
    // may have been deleted already.
    long last =
        checkFiles(
            raftFiles,
            group,
            entry ->
                entry
                    .proposal()
                    .map(Proposal::purgedIds)
                    .ifPresent(ids -> ids.forEach(lengths::remove)));
    lengths.forEach(store::expect);
    return last;
  }

  /**
   * Checks the Raft files of a stopped replica, and cuts off an unreadable end of its log.
   *
   * @param unapplied receives the entries that may not be in the store yet
   * @return the index of the last Raft entry, or −1 if there is none
   * @throws DamagedException if data is missing that is known to have been fsynced
   */
  static long checkFiles(RaftLogFiles raftFiles, Path group, Consumer<StoredEntry> unapplied)
      throws IOException {
    raftFiles.repairMetadata(group);
    var unused = raftFiles.configuration(group); // reports an unreadable one as damage
    AppliedState applied = AppliedState.read(group);
    long last = applied.readLog(raftFiles, group, applied.index(), unapplied);
    try {
      raftFiles.checkTail(group);
    } catch (DamagedException tornOrCorrupt) {
      LOG.warn(
          "The Raft log in {} is unreadable after entry {}, because of a power failure or"
              + " corruption. Until it has heard from a leader, this replica votes only if all"
              + " members respond",
          group,
          last);
      raftFiles.suspectTail(group);
    }
    raftFiles.discardTail(group);
    return last;
  }

  static void quarantine(int number, Path group, String reason) throws IOException {
    Incident.DISK_DAMAGE.report();
    LOG.warn(
        "This node's replica of Raft group {} is damaged: {}. It rejoins the group and catches up"
            + " as soon as the other members have a leader. Do not delete any data directory. If"
            + " those members are lost permanently, see herald cluster recover",
        number,
        reason);
    if (FileStatus.exists(group)) {
      Files.move(group, GroupDirectory.quarantine(group), StandardCopyOption.ATOMIC_MOVE);
    } else {
      Files.createDirectories(GroupDirectory.quarantine(group));
    }
    FileSupport.syncDirectory(group.getParent());
  }

  private List<Path> files(DiskIdentity own) {
    return own.directories(settings.directory());
  }

  private void deleteGroups(DiskIdentity own) throws IOException {
    for (Path files : files(own)) {
      GroupDirectory.deleteAll(files);
    }
  }

  /**
   * Whether a replica's directory can be deleted. A new replica that has only copied the store has
   * no entries yet, and a power failure can lose its configuration, but its leader counts on it.
   */
  private boolean hasNeverStarted(Path group) throws IOException {
    try {
      return raftFiles.hasNeverStarted(group) && AppliedState.read(group).index() < 0;
    } catch (DamagedException mayHaveStarted) {
      return false;
    }
  }

  /** Whether a crash has interrupted a catch-up, which explains why a new node has no Raft log. */
  private static boolean wasCopying(List<Path> groups) throws IOException {
    for (Path group : groups) {
      if (AppliedState.read(group).isCatchingUp()) {
        return true;
      }
    }
    return false;
  }

  /** Whether this node has no replicas on disk and is not about to bootstrap any. */
  private boolean hasNothing(DiskIdentity own) throws IOException {
    for (Path files : files(own)) {
      if (own.bootstraps()
          || FileStatus.exists(GroupDirectory.quarantine(files))
          || (FileStatus.exists(files) && !hasNeverStarted(files))) {
        return false;
      }
    }
    return true;
  }
}
