package io.herald.persistence.backup;

import java.io.IOException;

/** A failure that repeating the operation cannot fix. The message is for the operator. */
public final class BackupException extends IOException {
  private static final long serialVersionUID = 1L;

  private final Kind kind;

  public enum Kind {
    /** An object is missing or has the wrong content; the message names it. */
    DAMAGED,
    /** The destination belongs to another site. */
    OTHER_SITE,
    /** The destination has another follower. */
    OTHER_FOLLOWER,
    /** The destination has no such point. */
    NO_POINT
  }

  BackupException(Kind kind, String message) {
    super(message);
    this.kind = kind;
  }

  public Kind kind() {
    return kind;
  }
}
