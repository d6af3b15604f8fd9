package io.herald.persistence.replicated.raft;

import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.StoreChange;
import io.herald.persistence.journal.StoreChange.UnreadableException;
import io.herald.persistence.replicated.membership.Claim;
import io.herald.persistence.replicated.membership.KeySpace;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Selects the persistence IDs that belong to this node's replica of a group. That set shrinks with
 * each split ({@link Claim}). Thread-safe.
 */
public record GroupKeys(StoredIdentity identity, int group) implements Predicate<String> {
  /**
   * Thrown if a group has split, so that a result would silently lack some of the expected keys.
   */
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

  /** See {@link Claim#groups}. */
  public int groups() {
    return identity.current().keysFor(group).groups();
  }

  public boolean hasMessages() {
    return KeySpace.hasMessages(group);
  }

  /** Fails unless the replica still has all keys that it had when there were this many groups. */
  public void checkHasKeysOf(int groups) throws SplitException {
    if (identity.current().keysFor(group).hasSplitSince(group, groups)) {
      throw new SplitException();
    }
  }

  /** Applies a store change, unless its key has passed to another group. */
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
