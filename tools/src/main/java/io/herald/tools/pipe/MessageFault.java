package io.herald.tools.pipe;

import java.io.IOException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.channels.UnsupportedAddressTypeException;
import java.nio.file.InvalidPathException;

/** Tells failures that one message can cause from those of the pipe's environment. */
public final class MessageFault {
  private static final int CAUSES_MAX = 20;

  private MessageFault() {}

  /**
   * Whether the message that was being processed is to be rejected for this failure. An unreachable
   * destination, a file name that the locale cannot express or a missing library is no fault of a
   * message.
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
   * The reason for the log and for dead letters. It leaves out the exception's text, which may
   * quote a field that a step was to remove.
   */
  public static String reason(Object part, Throwable failure) {
    return part.getClass().getSimpleName()
        + " cannot process it ("
        + failure.getClass().getSimpleName()
        + ")";
  }
}
