package io.herald.broker.auth;

import java.util.Locale;

/** A kind of operation that a caller may perform. It has the same meaning on every port. */
public enum Role {
  PUBLISH,

  /** Receiving messages from channels and finishing them. */
  CONSUME,

  /** Reading statistics, settings, messages and lookups. */
  READ,

  /** Everything, including changes to topics, channels and the node. */
  ADMIN;

  /** Returns the name used in the callers file, such as {@code publish}. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
