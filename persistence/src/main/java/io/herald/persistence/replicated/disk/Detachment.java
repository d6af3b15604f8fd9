package io.herald.persistence.replicated.disk;

import akka.Done;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EmbeddedStore.Blocking;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.Replication;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.AppliedState;
import io.herald.persistence.replicated.raft.GroupKeys;
import io.herald.persistence.replicated.raft.GroupState;
import io.herald.persistence.replicated.raft.StoredEntry;
import io.herald.persistence.replicated.raft.StoredIdentity;
import io.herald.persistence.replicated.raft.workarounds.RaftFiles;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Converts a stopped node's replica into a standalone store. Applies any Raft log entries that may
 * not be in the store yet, then deletes the Raft log.
 */
public final class Detachment {
  private static final Logger LOG = LoggerFactory.getLogger(Detachment.class);

  /**
   * A marker file that is created before the first modification. Once it exists, this replica may
   * differ from the others.
   */
  private static final String BEGUN = "detaching";

  /** Makes the store report missing events instead of skipping them, as it does in a cluster. */
  public static final Replication NO_OTHERS =
      new Replication() {
        @Override
        public CompletableFuture<Done> replicate(String persistenceId, ByteBuffer change) {
          return CompletableFuture.failedFuture(new IOException("there are no other replicas"));
        }

        @Override
        public List<String> allIds(Blocking<List<String>> here) throws IOException {
          return here.run();
        }
      };

  private final EmbeddedStore store;
  private final Path directory;
  private final StoredIdentity identity;
  private final boolean acceptsDamage;
  private long changes;

  private Detachment(
      EmbeddedStore store, Path directory, StoredIdentity identity, boolean acceptsDamage) {
    this.identity = identity;
    this.store = store;
    this.directory = directory;
    this.acceptsDamage = acceptsDamage;
  }

  /**
   * Detaches the replica. Can be retried after a failure or interruption.
   *
   * @param store opened with {@link #NO_OTHERS}
   * @param directory contains the Raft logs
   * @param acceptsDamage whether to use the readable parts of damaged logs
   * @return number of changes that were applied
   * @throws IllegalStateException with a message for the operator, if this replica is incomplete
   */
  public static long run(EmbeddedStore store, Path directory, boolean acceptsDamage)
      throws IOException {
    var identity = new StoredIdentity(directory, DiskIdentity.read(directory), () -> {});
    var detachment = new Detachment(store, directory, identity, acceptsDamage);
    detachment.run();
    Path old = directory.resolveSibling(directory.getFileName() + ".old");
    RaftFiles.deleteAll(old); // left over from an earlier run
    RaftFiles.deleteAll(Files.move(directory, old));
    return detachment.changes;
  }

  /**
   * Detaches the stopped replica of a group that a recovery has superseded, and releases its keys.
   * If the recovery starts from it, its whole log is applied first, because any entry may have been
   * acknowledged. Can be retried.
   */
  public static void release(
      EmbeddedStore store, Path directory, StoredIdentity identity, int group) throws IOException {
    identity.flush();
    var detachment = new Detachment(store, directory, identity, true);
    if (identity.current().feedsRecovery(group)) {
      detachment.checkSpace(group);
      detachment.replay(group);
      detachment.sync();
    }
    RaftFiles.deleteAll(detachment.files(group));
    PrivateDirectory.sync(directory);
    identity.update(own -> own.releasing(group));
  }

  /** Whether a detach has modified the replica but not completed. */
  public static boolean hasBegun(Path directory) {
    return Files.exists(directory.resolve(BEGUN));
  }

  private void run() throws IOException {
    List<Integer> groups = groups();
    for (int group : groups) { // finds gaps before anything is changed
      read(files(group), applied(files(group)), entry -> {});
    }
    Files.write(directory.resolve(BEGUN), new byte[0]);
    PrivateDirectory.sync(directory);
    applyAll(groups);
    store.damaged().keySet().forEach(store::reportDamage);
    if (acceptsDamage && !store.damaged().isEmpty()) {
      store.damaged().keySet().forEach(store::accept);
      applyAll(groups); // reapplies the changes that these logs rejected
    }
    sync();
    if (!store.damaged().isEmpty()) {
      throw new IllegalStateException(
          ("this replica is damaged: %s. If no other node has a better one, add"
                  + " --accept-damage")
              .formatted(String.join(", ", store.damaged().keySet())));
    }
  }

  /** The Raft log is deleted after its replay, so entries that did not fit would be lost. */
  private void checkSpace(int group) throws IOException {
    AppliedState applied = applied(files(group));
    var bytes = new AtomicLong();
    read(
        files(group),
        applied,
        entry ->
            entry
                .proposal()
                .filter(any -> entry.index() > applied.index())
                .ifPresent(changes -> bytes.addAndGet(changes.remaining())));
    if (DiskSpace.of(store).freeBytes() < 2 * bytes.get()) {
      throw new IOException("its recovery needs " + 2 * bytes.get() + " bytes of free disk space");
    }
  }

  private void sync() throws IOException {
    store.syncAll();
    if (!store.health().isHealthy()) {
      throw new IOException(store.health().reason());
    }
  }

  private Path files(int group) {
    Path live = identity.current().directories(directory).get(group);
    return Files.exists(RaftFiles.quarantine(live)) ? RaftFiles.quarantine(live) : live;
  }

  /**
   * The groups whose replicas together have all keys; empty if the cluster was never bootstrapped.
   */
  private List<Integer> groups() throws IOException {
    DiskIdentity own = identity.current();
    List<Integer> groups = new ArrayList<>();
    for (int group = 0; group < own.directories(directory).size(); group++) {
      if (own.keysFor(group).hasMessages(group) && own.covering(group).isEmpty()) {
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
    if (Files.notExists(group)) {
      throw new IllegalStateException(
          ("this node has no replica of Raft group %d. Use a node that is in sync in all groups,"
                  + " or add --accept-damage to serve only the groups that this one has")
              .formatted(number));
    } else if (!own.directories(directory).contains(group)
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
    List<StoredEntry> all = new ArrayList<>(StoredEntry.configuration(group).stream().toList());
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
      replay(group);
    }
  }

  private void replay(int group) throws IOException {
    AppliedState applied = applied(files(group));
    read(
        files(group),
        applied,
        entry -> {
          if (entry.index() > applied.index() && entry.proposal().isPresent()) {
            apply(entry, applied.state(), new GroupKeys(identity, group));
          }
        });
  }

  private void read(Path group, AppliedState applied, Consumer<StoredEntry> entries)
      throws IOException {
    try {
      StoredEntry.readAll(group, applied, -1, entries);
    } catch (RaftFiles.DamagedException damaged) {
      checkIsAccepted(damaged);
    }
  }

  private AppliedState applied(Path group) throws IOException {
    try {
      return AppliedState.read(group);
    } catch (RaftFiles.DamagedException damaged) {
      checkIsAccepted(damaged);
      return AppliedState.initial();
    }
  }

  private void checkIsAccepted(RaftFiles.DamagedException damaged) {
    if (!acceptsDamage) {
      throw new IllegalStateException(
          damaged.getMessage() + ". If no other node has a better replica, add --accept-damage",
          damaged);
    }
  }

  private void apply(StoredEntry entry, GroupState state, GroupKeys keys) {
    ByteBuffer content = entry.proposal().orElseThrow();
    try {
      // Maps are skipped, because they may not have been committed.
      List<CompletableFuture<?>> all =
          state.apply(entry.term(), content, change -> keys.apply(store, change), map -> {});
      changes += all.size();
      CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new))
          .exceptionally(refused -> null) // duplicates; the store records all other failures
          .join();
    } catch (BufferUnderflowException | IndexOutOfBoundsException malformed) {
      LOG.debug("Skipped an unreadable change, as all nodes do", malformed);
    }
  }
}
