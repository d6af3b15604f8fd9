package io.herald.http.access;

import java.util.Locale;

/** What a caller may do over HTTP. */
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
