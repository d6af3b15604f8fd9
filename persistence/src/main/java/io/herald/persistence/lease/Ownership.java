package io.herald.persistence.lease;

/** This node's ownership of a topic or partition, which may end at any time. */
public interface Ownership {
  /**
   * Higher than the epochs of all earlier owners, also if the topic was deleted and created again
   * in between; 0 = there is only ever one owner.
   */
  long epoch();

  /**
   * Whether it is certain that no other node is the owner at this moment. Thread-safe and cheap,
   * because it is checked between each write and its OK. After the node could not renew its lease
   * in time, this can become true again, but only if no other node has been the owner in the
   * meantime. With three copies it can be wrong for one lease ({@link TableLeases#endOthers}), and
   * the store refuses the write instead.
   */
  boolean isValid();

  /**
   * Runs a task, on any thread, when ownership is lost for good without having been released. It
   * may be invalid for a while before that, and it may become valid again instead.
   */
  void whenLost(Runnable task);
}
