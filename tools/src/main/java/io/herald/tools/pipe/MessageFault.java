package io.herald.tools.pipe;

import java.io.IOException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.channels.UnsupportedAddressTypeException;
import java.nio.file.InvalidPathException;

/** Distinguishes failures caused by a single message from failures of the pipe's environment. */
public final class MessageFault {
  private static final int CAUSES_MAX = 20;

  private MessageFault() {}

  /**
   * Whether the message being processed should be rejected because of this failure. An unreachable
   * destination, a file name that the locale cannot encode, or a missing library is not the
   * message's fault.
   */
  public static boolean is(Throwable failure) {
    Throwable cause = failure;
    for (int i = 0; i < CAUSES_MAX && cause != null; i++, cause = cause.getCause()) {
      if (cause instanceof IOException
          || cause instanceof UnresolvedAddressException
          || cause instanceof UnsupportedAddressTypeException
          || cause instanceof InvalidPathException
          || cause instanceof LinkageError) {
        return false;
      }
    }
    return true;
  }

  /**
   * The reason for the log and for dead letters. It omits the exception message, which may quote a
   * field that a step was supposed to remove.
   */
  public static String reason(Object part, Throwable failure) {
    return part.getClass().getSimpleName()
        + " cannot process it ("
        + failure.getClass().getSimpleName()
        + ")";
  }
}
