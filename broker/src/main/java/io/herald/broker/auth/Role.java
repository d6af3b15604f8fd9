package io.herald.broker.auth;

import java.util.Locale;

/** A kind of operation that a caller may perform. It has the same meaning on every port. */
public enum Role {
  PUBLISH,

  /** Receiving messages from channels and finishing them. */
  CONSUME,

  /** Reading statistics, settings and lookups, but nothing that is derived from a message. */
  MONITOR,
  /** Monitoring, and reading messages with their keys and headers. */
  READ,

  /**
   * The changes that NSQ lets anyone make, such as creating, pausing, emptying and deleting topics
   * and channels. Guests have this role, and a callers file grants it only as part of admin.
   */
  MANAGE,

  /** Everything, including changes to topics, channels and the node. */
  ADMIN;

  /** Returns the name used in the callers file, such as {@code publish}. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
