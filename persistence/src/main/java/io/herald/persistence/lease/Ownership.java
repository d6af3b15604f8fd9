package io.herald.persistence.lease;

/** This node's ownership of a topic or partition, which may end at any time. */
public interface Ownership {
  /**
   * Higher than the epochs of all earlier owners, even if the topic was deleted and re-created in
   * between; 0 if there is only ever one owner.
   */
  long epoch();

  /**
   * Whether this node is guaranteed to be the only owner right now. Thread-safe and cheap, because
   * it is checked between each write and its OK. After a missed lease renewal, this can become true
   * again, but only if no other node has been the owner in the meantime. With the replicated store,
   * it can be stale for one lease period ({@link TableLeases#endOthers}); the store then rejects
   * the write.
   */
  boolean isValid();

  /**
   * Registers a callback that runs, on any thread, when ownership is permanently lost without
   * having been released. Ownership may be invalid for a while before that, and may also become
   * valid again.
   */
  void whenLost(Runnable task);
}
