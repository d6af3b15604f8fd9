package io.herald.persistence.replicated.replica;

import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreChange.UnreadableException;
import io.herald.persistence.replicated.membership.KeySpace;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Tests whether a persistence ID belongs to this node's replica of a Raft group. Each split of the
 * group moves some of its IDs to a new group. Thread-safe.
 */
public record GroupKeys(StoredIdentity identity, int group) implements Predicate<String> {
  /** Thrown if a group has split, so that some of its topics and partitions have left it. */
  public static final class SplitException extends IOException {
    private static final long serialVersionUID = 1L;

    public SplitException() {
      super("a Raft group has just split; try again");
    }
  }

  @Override
  public boolean test(String id) {
    return identity.current().owns(group, id);
  }

  /** The number of groups in the cluster as of the last split that this replica has applied. */
  public int groups() {
    return identity.current().keysFor(group).groups();
  }

  public boolean hasMessages() {
    return KeySpace.hasMessages(group);
  }

  /** Fails if this replica has applied a split that raised the group count above {@code groups}. */
  public void checkHasKeysOf(int groups) throws SplitException {
    if (identity.current().keysFor(group).hasSplitSince(group, groups)) {
      throw new SplitException();
    }
  }

  /** Applies a change to the store, unless a split has moved its log to another group. */
  public CompletableFuture<?> apply(EmbeddedStore store, ByteBuffer change) {
    try {
      if (!test(StoreChange.persistenceId(change))) {
        return CompletableFuture.failedFuture(new SplitException());
      }
    } catch (RuntimeException malformed) {
      return CompletableFuture.failedFuture(new UnreadableException(malformed));
    }
    return store.apply(change);
  }
}
