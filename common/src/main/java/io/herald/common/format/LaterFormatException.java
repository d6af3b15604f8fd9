package io.herald.common.format;

import java.io.IOException;
import java.util.Optional;

/**
 * Thrown by a reader that meets a format of a later release. Such data is intact, so the caller
 * must not repair, skip, overwrite or delete it. The message is one line for the operator.
 */
public final class LaterFormatException extends IOException {
  private static final long serialVersionUID = 1;

  /** {@code fact} says what cannot be read, such as "FILE has an unknown kind of entry". */
  public LaterFormatException(String fact) {
    super(fact + ". It comes from a later release of Herald: use that release or a newer one");
  }

  /**
   * Rejects a version above {@code newest}.
   *
   * @param subject what has the version, such as a file
   */
  public static void check(Object subject, long version, int newest) throws LaterFormatException {
    if (version > newest) {
      throw new LaterFormatException(
          subject + " has format " + version + ", but this release reads up to " + newest);
    }
  }

  /**
   * The message of this exception if it has caused a failure, and otherwise that of the failure.
   */
  public static String messageOf(Throwable failure) {
    return in(failure).map(Throwable::getMessage).orElse(failure.getMessage());
  }

  /** Finds this exception among a failure and its causes. */
  public static Optional<LaterFormatException> in(Throwable failure) {
    for (Throwable each = failure; each != null; each = each.getCause()) {
      if (each instanceof LaterFormatException later) {
        return Optional.of(later);
      }
    }
    return Optional.empty();
  }
}
