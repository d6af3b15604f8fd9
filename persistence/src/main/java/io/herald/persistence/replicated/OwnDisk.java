package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.replicated.Identity.Cluster;
import io.herald.persistence.replicated.StatusExchange.NodeStatus;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks this node's disk before Raft starts: its identity, and whether it still has everything
 * that it has acknowledged.
 */
record OwnDisk(ReplicaSettings settings, EmbeddedStore store, StatusExchange statuses) {
  private static final Logger LOG = LoggerFactory.getLogger(OwnDisk.class);
  private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final int POLLS_PER_LOG = 30;

  /**
   * Reads or creates this node's identity. After a loss of data, waits until the other nodes have a
   * quorum without it.
   *
   * @throws IllegalStateException with a reason for the operator, if it cannot be a member
   */
  Identity identify() throws IOException {
    Path directory = settings.directory();
    Endpoint self = settings.self();
    Map<Endpoint, NodeStatus> answers = statuses.askAround(self, others());
    int bytesMax = // whatever they have stored has to fit into Raft's log here
        IntStream.concat(
                IntStream.of(settings.changeBytesMax()),
                answers.values().stream().mapToInt(NodeStatus::changeBytesMax))
            .max()
            .getAsInt();
    if (Files.notExists(directory)) {
      return create(bytesMax, answers);
    }
    PrivateDirectory.create(directory);
    Identity known = Identity.read(directory);
    if (!known.self().node().equals(self)) {
      throw new IllegalStateException(
          ("%s belongs to %s, and this node is %s. Start it with that --cluster-address, or move its"
                  + " data directory away to let it copy everything from the others")
              .formatted(directory, known.self().node(), self));
    }
    Identity own = known.taking(bytesMax);
    if (hasNothing(own)
        && store.ids().isEmpty()
        && (own.cluster().isPresent()
            || Admission.hasLostEntries(own.self(), 0, -1, answers.values()))) {
      deleteGroups(own);
      own = own.alone(ThreadLocalRandom.current());
    }
    Optional<String> loss = findLoss(own, answers.values());
    if (loss.isPresent()) {
      awaitOthers(own.self(), own.cluster().orElseThrow(), loss.get());
      own = own.renewed(ThreadLocalRandom.current());
      own.write(directory); // from now on, nobody counts on what is deleted next
      deleteGroups(own);
      for (String id : store.ids()) {
        store.purgeHere(id).join();
      }
    }
    own.write(directory);
    return own;
  }

  /** The identity of a new disk; its directory appears atomically. */
  private Identity create(int bytesMax, Map<Endpoint, NodeStatus> answers) throws IOException {
    Path directory = settings.directory();
    Member self = Member.create(settings.self(), ThreadLocalRandom.current());
    var first = new Identity(self, bytesMax, Optional.empty(), false);
    if (!store.ids().isEmpty()) {
      Admission.Entry entry =
          Admission.enter(
              first.status(settings.cluster(), Optional.empty(), List.of()),
              true,
              settings.members(),
              answers);
      first =
          first.in(entry.cluster().orElseThrow(() -> new IllegalStateException(entry.reason())));
    }
    Path next = directory.resolveSibling(directory.getFileName() + ".new");
    PrivateDirectory.create(next);
    first.write(next);
    Files.move(next, directory, StandardCopyOption.ATOMIC_MOVE);
    PrivateDirectory.sync(directory.getParent());
    return first;
  }

  private List<Endpoint> others() {
    return settings.members().stream().filter(each -> !each.equals(settings.self())).toList();
  }

  /** Describes the data that this disk has lost; empty if it has lost none. */
  private Optional<String> findLoss(Identity own, Collection<NodeStatus> others)
      throws IOException {
    if (own.cluster().isPresent() && hasNothing(own)) {
      return Optional.of("Raft's log is missing in " + settings.directory());
    }
    List<Path> groups = files(own);
    for (Path files : groups) {
      if (ReplicaMachine.isHalfCopied(files)) {
        return Optional.of("This node was stopped while it copied a part of the store");
      } else if (RaftFiles.isUnbegun(files)) {
        RaftFiles.deleteAll(files);
      }
      RaftFiles.restoreVote(files);
      try {
        long durable = ReplicaMachine.durable(files, new LeaseRows(), (id, highest) -> {});
        long last = RaftFiles.read(files, durable, (index, entry) -> {});
        if (Admission.hasLostEntries(own.self(), groups.indexOf(files), last, others)) {
          return Optional.of(
              "This disk lacks data that it has acknowledged, as if it were restored from a backup");
        }
      } catch (RaftFiles.DamagedException damaged) {
        return Optional.of(damaged.getMessage());
      }
    }
    return Optional.empty();
  }

  /**
   * Keeps a damaged replica until the others have a quorum without it: it may be the best one. Just
   * after a crash, a leader may still count on this node.
   */
  private void awaitOthers(Member self, Cluster cluster, String loss)
      throws InterruptedIOException {
    long begun = System.nanoTime();
    for (int polls = 0; System.nanoTime() - begun < settings.failureAfter().toNanos(); polls++) {
      if (!Admission.hasQuorumWithout(
          self, cluster, statuses.askAround(settings.self(), others()).values())) {
        begun = System.nanoTime();
      }
      if (polls % POLLS_PER_LOG == 0) {
        LOG.warn(
            "{}. Keeping this copy until the other nodes have a leader and a complete majority"
                + " without it, then copying everything from them. Do not delete any data"
                + " directory. If they are gone for good, see herald cluster detach",
            loss);
      }
      LockSupport.parkNanos(POLL_NANOS);
      if (Thread.interrupted()) {
        throw new InterruptedIOException("stopped while it waited for other nodes");
      }
    }
    LOG.warn("{}. Copying everything from the other nodes", loss);
  }

  private List<Path> files(Identity own) {
    return own.cluster().map(all -> all.directories(settings.directory())).orElse(List.of());
  }

  private void deleteGroups(Identity own) throws IOException {
    for (Path files : files(own)) {
      RaftFiles.deleteAll(files);
    }
  }

  /** Whether it has no copy of any group, and is not about to begin some. */
  private boolean hasNothing(Identity own) throws IOException {
    for (Path files : files(own)) {
      if (own.begins() || (Files.exists(files) && !RaftFiles.isUnbegun(files))) {
        return false;
      }
    }
    return true;
  }
}
