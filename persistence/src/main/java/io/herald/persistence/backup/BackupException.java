package io.herald.persistence.backup;

import java.io.EOFException;
import java.io.IOException;

/** A failure that repeating the operation cannot fix. The message is for the operator. */
public final class BackupException extends IOException {
  private static final long serialVersionUID = 1L;

  static final String EXCESS = ": it has data after its end";

  private final Kind kind;

  public enum Kind {
    /** An object is missing or has the wrong content; the message names it. */
    DAMAGED,
    /** The destination belongs to another site. */
    OTHER_SITE,
    /** The destination has another follower. */
    OTHER_FOLLOWER,
    /** An operator has unfrozen the site since the destination was promoted. */
    OVERRULED,
    /** The destination has no such point. */
    NO_POINT
  }

  BackupException(Kind kind, String message) {
    super(message);
    this.kind = kind;
  }

  /** A stream or a file is damaged. {@code detail} is empty, or starts with a colon. */
  static BackupException damaged(String detail) {
    return new BackupException(Kind.DAMAGED, "the backup is damaged" + detail);
  }

  static BackupException truncated(EOFException end) {
    var failure = new BackupException(Kind.DAMAGED, "the backup is incomplete: it is truncated");
    failure.initCause(end);
    return failure;
  }

  /** Not a BackupException, because another attempt may succeed. */
  static IOException aborted(String reason) {
    return new IOException("the node aborted the backup: " + reason);
  }

  public Kind kind() {
    return kind;
  }
}
