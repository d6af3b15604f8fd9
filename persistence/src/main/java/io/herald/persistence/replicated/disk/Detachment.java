package io.herald.persistence.replicated.disk;

import akka.Done;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.file.FileStatus;
import io.herald.common.file.FileSupport;
import io.herald.common.file.IoCallable;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.Replication;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.DamagedException;
import io.herald.persistence.replicated.raft.GroupDirectory;
import io.herald.persistence.replicated.raft.RaftLogFiles;
import io.herald.persistence.replicated.raft.StoredEntry;
import io.herald.persistence.replicated.replica.AppliedState;
import io.herald.persistence.replicated.replica.GroupKeys;
import io.herald.persistence.replicated.replica.Proposal;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.topic.TopicState;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Converts a stopped node's replica into a standalone store. Applies any Raft log entries that may
 * not be in the store yet, then removes the Raft logs.
 */
public final class Detachment {
  private static final Logger LOG = LoggerFactory.getLogger(Detachment.class);

  /** A marker file whose presence means that this replica may now differ from the others. */
  private static final String BEGUN = "detaching";

  /**
   * Replication without peers. With it, the store reports missing events instead of skipping them.
   */
  public static final Replication NO_OTHERS =
      new Replication() {
        @Override
        public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
          return CompletableFuture.failedFuture(new IOException("there are no other replicas"));
        }

        @Override
        public List<String> allIds(IoCallable<List<String>> here) throws IOException {
          return here.run();
        }
      };

  private final EmbeddedStore store;
  private final RaftLogFiles raftFiles;
  private final Path directory;
  private final StoredIdentity identity;
  private final boolean acceptsDamage;
  private final Set<String> damage = new LinkedHashSet<>();
  private long changes;

  /**
   * The result of applying the Raft logs to the store.
   *
   * @param changes the number of changes that were applied
   * @param absentGroups the groups of which the disk has no replica
   * @param damage describes the accepted damage to the Raft directory
   */
  public record Outcome(long changes, List<Integer> absentGroups, List<String> damage) {}

  private Detachment(
      EmbeddedStore store,
      RaftLogFiles raftFiles,
      Path directory,
      StoredIdentity identity,
      boolean acceptsDamage) {
    this.identity = identity;
    this.store = store;
    this.raftFiles = raftFiles;
    this.directory = directory;
    this.acceptsDamage = acceptsDamage;
  }

  /**
   * Applies the Raft logs. Can be repeated until {@link #complete} has succeeded.
   *
   * @param store opened with {@link #NO_OTHERS}
   * @param directory contains the Raft logs
   * @param acceptsDamage whether to use incomplete replicas and the readable parts of damaged logs
   * @throws IllegalStateException with a message for the operator, if a replica is incomplete
   */
  public static Outcome run(
      EmbeddedStore store, RaftLogFiles raftFiles, Path directory, boolean acceptsDamage)
      throws IOException {
    if (acceptsDamage && FileStatus.exists(kept(directory))) {
      throw new IllegalStateException(
          kept(directory) + " is left from an earlier recovery. Move it elsewhere first");
    }
    DiskIdentity own;
    try {
      own = DiskIdentity.read(directory);
    } catch (AccessDeniedException notDamage) {
      throw notDamage;
    } catch (IOException unreadable) { // membership.json is needed to select the entries
      String reason = "the Raft logs cannot be applied, because membership.json is unreadable";
      checkIsAccepted(acceptsDamage, reason);
      begin(directory);
      return new Outcome(0, List.of(), List.of(reason));
    }
    var identity = new StoredIdentity(directory, own, () -> {});
    return new Detachment(store, raftFiles, directory, identity, acceptsDamage).run();
  }

  /**
   * Removes the Raft logs after {@link #run}, so that a standalone node can use the store. Also
   * marks the store as restored from a backup, so that it skips message IDs that other replicas may
   * have assigned already.
   *
   * @param keepsLogs whether to move the Raft logs to {@link #kept} instead of deleting them
   */
  public static void complete(EmbeddedStore store, Path directory, boolean keepsLogs)
      throws IOException {
    sync(store);
    RestoreMark.write(store.dataDirectory().path());
    if (keepsLogs) {
      Files.move(directory, kept(directory));
    } else {
      GroupDirectory.deleteAll(directory);
    }
    FileSupport.syncDirectory(store.dataDirectory().path());
  }

  /** Where the Raft logs are kept if they may have entries that could not be applied. */
  public static Path kept(Path directory) {
    return directory.resolveSibling(directory.getFileName() + ".old");
  }

  /**
   * Deletes the Raft log of a stopped replica whose group was replaced by a recovery. The new group
   * can then take over the topics and partitions. If the new group starts from this replica's data,
   * the whole log is applied first, because any entry may have been acknowledged. Can be retried.
   */
  public static void release(
      EmbeddedStore store,
      RaftLogFiles raftFiles,
      Path directory,
      StoredIdentity identity,
      int group)
      throws IOException {
    identity.flush();
    var detachment = new Detachment(store, raftFiles, directory, identity, true);
    if (identity.current().feedsRecovery(group)) {
      detachment.checkSpace(group);
      detachment.replay(group);
      sync(store);
    }
    GroupDirectory.deleteAll(detachment.files(group));
    FileSupport.syncDirectory(directory);
    identity.update(own -> own.releasing(group));
  }

  /** Whether a conversion to a standalone store has modified the replica, but has not completed. */
  public static boolean hasBegun(Path directory) throws IOException {
    return FileStatus.exists(directory.resolve(BEGUN));
  }

  private static void begin(Path directory) throws IOException {
    Files.write(directory.resolve(BEGUN), new byte[0]);
    FileSupport.syncDirectory(directory);
  }

  private Outcome run() throws IOException {
    List<Integer> absent = absentGroups();
    List<Integer> groups = groups(absent);
    for (int group : groups) { // check all Raft logs before changing anything
      forEachProposal(group, (entry, content) -> Proposal.checkIsKnown(content));
      try {
        raftFiles.checkTail(files(group));
      } catch (DamagedException damaged) {
        accept(damaged);
      }
    }
    begin(directory);
    applyAll(groups);
    for (String id : store.damaged().keySet()) {
      store.checkFormat(id);
      store.reportDamage(id);
    }
    if (acceptsDamage && !store.damaged().isEmpty()) {
      store.damaged().keySet().forEach(store::accept);
      applyAll(groups); // retry the changes that the damaged logs rejected
    }
    sync(store);
    if (!acceptsDamage && !store.damaged().isEmpty()) {
      throw new IllegalStateException(
          ("this replica is damaged: %s. If no other node has a better one, add"
                  + " --accept-damage")
              .formatted(String.join(", ", store.damaged().keySet())));
    }
    return new Outcome(changes, absent, List.copyOf(damage));
  }

  /**
   * Checks that there is enough disk space to replay a group's Raft log. The log is deleted
   * afterward, so entries that did not fit would be lost.
   */
  private void checkSpace(int group) throws IOException {
    var bytes = new AtomicLong();
    forEachProposal(group, (entry, content) -> bytes.addAndGet(Proposal.bytes(content)));
    if (DiskSpace.of(store).freeBytes() < 2 * bytes.get()) {
      throw new IOException("its recovery needs " + 2 * bytes.get() + " bytes of free disk space");
    }
  }

  private static void sync(EmbeddedStore store) throws IOException {
    store.syncAll();
    if (!store.health().isHealthy()) {
      throw new IOException(store.health().reason());
    }
  }

  private Path files(int group) throws IOException {
    Path live = identity.current().directories(directory).get(group);
    return FileStatus.exists(GroupDirectory.quarantine(live))
        ? GroupDirectory.quarantine(live)
        : live;
  }

  /**
   * The groups for which this disk has neither a Raft log nor any partition data. Topic metadata
   * does not count, because an interrupted conversion to a standalone store may have rebuilt it.
   */
  private List<Integer> absentGroups() throws IOException {
    DiskIdentity own = identity.current();
    List<String> ids = store.ids().stream().filter(id -> !TopicState.isTopic(id)).toList();
    List<Integer> absent = new ArrayList<>();
    for (int group = 0; group < own.directories(directory).size(); group++) {
      int storedIn = own.covering(group).orElse(group);
      if (KeySpace.hasMessages(group)
          && !own.founds(storedIn)
          && !FileStatus.exists(files(storedIn))
          && ids.stream().noneMatch(id -> own.owns(storedIn, id))) {
        absent.add(group);
      }
    }
    return absent;
  }

  /** The groups whose Raft logs must be applied; empty if this disk never joined a cluster. */
  private List<Integer> groups(List<Integer> absent) throws IOException {
    DiskIdentity own = identity.current();
    List<Integer> groups = new ArrayList<>();
    for (int group = 0; group < own.directories(directory).size(); group++) {
      if (KeySpace.hasMessages(group) && own.covering(group).isEmpty() && !absent.contains(group)) {
        if (!acceptsDamage && !own.founds(group) && !own.recovering().contains(group)) {
          checkIsComplete(own, group);
        }
        groups.add(group);
      }
    }
    return groups;
  }

  private void checkIsComplete(DiskIdentity own, int number) throws IOException {
    Path group = files(number);
    if (!FileStatus.exists(group)
        || !own.directories(directory).contains(group)
        || own.superseded(number)
        || !isMember(own.self(), group)
        || applied(group).isCatchingUp()) {
      throw new IllegalStateException(
          ("this node's replica of Raft group %d is incomplete. If no other node has a better"
                  + " one, add --accept-damage")
              .formatted(number));
    }
  }

  /** Whether this replica is a member in the group's last configuration. */
  private boolean isMember(RaftMember self, Path group) throws IOException {
    List<StoredEntry> all = new ArrayList<>(raftFiles.configuration(group).stream().toList());
    read(
        group,
        applied(group),
        entry -> {
          if (!entry.disks().isEmpty()) {
            all.add(entry);
          }
        });
    return all.stream()
        .max(Comparator.comparing(StoredEntry::index))
        .filter(last -> last.disks().contains(self.disk()))
        .isPresent();
  }

  private void applyAll(List<Integer> groups) throws IOException {
    changes = 0;
    for (int group : groups) {
      applied(files(group)).lengths().entrySet().stream()
          .filter(log -> identity.current().owns(group, log.getKey()))
          .forEach(log -> store.expect(log.getKey(), log.getValue()));
      AppliedState.inherited(identity.current(), directory, group).forEach(store::expect);
      replay(group);
    }
  }

  private void replay(int group) throws IOException {
    forEachProposal(
        group, (entry, content) -> apply(entry, content, new GroupKeys(identity, group)));
  }

  private interface ProposalVisitor {
    void visit(StoredEntry entry, ByteBuffer content) throws LaterFormatException;
  }

  /** Visits the entries with changes that the store may lack. */
  private void forEachProposal(int group, ProposalVisitor visitor) throws IOException {
    AppliedState applied = applied(files(group));
    var later = new AtomicReference<LaterFormatException>();
    read(
        files(group),
        applied,
        entry -> {
          if (entry.index() > applied.index()
              && entry.proposal().isPresent()
              && later.get() == null) {
            try {
              visitor.visit(entry, entry.proposal().get());
            } catch (LaterFormatException e) {
              later.set(e); // thrown from here, it would be taken for a damaged log
            }
          }
        });
    if (later.get() != null) {
      throw later.get();
    }
  }

  private void read(Path group, AppliedState applied, Consumer<StoredEntry> entries)
      throws IOException {
    try {
      applied.readLog(raftFiles, group, -1, entries);
    } catch (DamagedException damaged) {
      accept(damaged);
    }
  }

  private AppliedState applied(Path group) throws IOException {
    try {
      return AppliedState.read(group);
    } catch (DamagedException damaged) {
      accept(damaged);
      return AppliedState.initial();
    }
  }

  private void accept(DamagedException damaged) {
    checkIsAccepted(acceptsDamage, damaged.getMessage());
    damage.add(damaged.getMessage());
  }

  /** Throws an {@link IllegalStateException} for the operator, unless damage is accepted. */
  public static void checkIsAccepted(boolean acceptsDamage, String damage) {
    if (!acceptsDamage) {
      throw new IllegalStateException(
          damage + ". If no other node has a better replica, add --accept-damage");
    }
  }

  private void apply(StoredEntry entry, ByteBuffer content, GroupKeys keys)
      throws LaterFormatException {
    try {
      // Cluster map entries are skipped, because they may not have been committed.
      List<CompletableFuture<?>> all =
          Proposal.apply(entry.term(), content, change -> keys.apply(store, change), map -> {});
      changes += all.size();
      // Ignore duplicates; the store tracks real failures.
      NodeRuntime.current()
          .await(
              CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new))
                  .exceptionally(failure -> null));
    } catch (BufferUnderflowException | IndexOutOfBoundsException malformed) {
      LOG.debug("Skipped a malformed change, as all nodes do", malformed);
    }
  }
}
