package io.herald.persistence.archive;

import java.io.IOException;

/** A failed operation on the archive. The message names the object and the reason. */
public final class ArchiveException extends IOException {
  private static final long serialVersionUID = 1L;

  /** What failed, which determines whether a retry can help. */
  public enum Kind {
    /** The object store is down, too slow or full, or it denies access. */
    UNAVAILABLE,
    /** The object store responded that the object does not exist. */
    MISSING,
    /** The object has the wrong size or content. */
    CORRUPT,
    /** The local segment is damaged, incomplete or deleted, so it was not uploaded or read. */
    LOCAL
  }

  private final Kind kind;

  public ArchiveException(Kind kind, String message) {
    this(kind, message, null);
  }

  public ArchiveException(Kind kind, String message, Throwable cause) {
    super(message, cause);
    this.kind = kind;
  }

  public Kind kind() {
    return kind;
  }
}
