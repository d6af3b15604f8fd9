package io.herald.persistence.replicated.disk;

import io.herald.common.format.LaterFormatException;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.replicated.raft.NotRunningException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileLockInterruptionException;
import java.util.Optional;

/**
 * Why work on a replica's files has failed. The root cause decides whether the disk is at fault,
 * because Raft and the store wrap bugs in IOExceptions, and I/O errors in unchecked exceptions.
 *
 * @param text describes the root cause for an operator
 */
record Failure(String text, boolean isDiskError) {
  static Failure of(Throwable error) {
    Throwable cause = error.getCause();
    if (cause == null) {
      return new Failure(FileErrors.describe(error), isIoError(error));
    }
    // The JVM reports an I/O error in a memory-mapped file as an InternalError.
    return error instanceof IOException && cause instanceof InternalError
        ? new Failure(FileErrors.describe(error), true)
        : of(cause);
  }

  private static boolean isIoError(Throwable error) {
    return error instanceof IOException
        && !(error instanceof NotRunningException
            || error instanceof LaterFormatException
            || error instanceof ClosedChannelException
            || error instanceof InterruptedIOException
            || error instanceof FileLockInterruptionException);
  }

  /** The text if the disk is at fault; otherwise empty. */
  Optional<String> diskError() {
    return isDiskError ? Optional.of(text) : Optional.empty();
  }
}
