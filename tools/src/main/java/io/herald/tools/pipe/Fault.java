package io.herald.tools.pipe;

import java.io.IOException;
import java.nio.channels.UnresolvedAddressException;
import java.nio.channels.UnsupportedAddressTypeException;
import java.nio.file.InvalidPathException;
import java.time.DateTimeException;

/**
 * What keeps an output from storing a message, which determines what the pipe does with it. Only an
 * error that is known to be about the message rejects it. The constants are ordered from the most
 * to the least likely to be about the message.
 */
public enum Fault {
  /** The message itself. It is rejected: dead-lettered, or saved with {@code --rejects}. */
  MESSAGE,

  /**
   * The message, unless the destination refuses every message in this way, as with HTTP status 400.
   * The pipe keeps the message, which uses none of its attempts, and others overtake it. It is
   * rejected if it fails again after the destination has accepted a later one.
   */
  SUSPECT,

  /**
   * Either the message or the destination. The message is retried later, and others overtake it. A
   * message from a topic is requeued, which counts toward the channel's {@code max-attempts}.
   */
  EITHER,

  /**
   * Unknown: the destination closed the connection, did not respond or forbade the request. That is
   * usually an outage, but some receivers enforce a size limit or a content filter in this way. The
   * pipe keeps the message, which uses none of its attempts. It is rejected if it keeps failing
   * while others are accepted.
   */
  UNANSWERED,

  /**
   * The destination, or the access to it. The pipe keeps the message and retries, which uses none
   * of its attempts. If the message has an {@link Output#target}, only that target waits.
   */
  DESTINATION,

  /** Nothing: the destination must not get the message, which is therefore finished. */
  NONE;

  private static final int CAUSES_MAX = 20;

  /** Classifies the exception of a failed write. */
  static Fault of(Throwable failure) {
    if (failure instanceof Output.ServerErrorException) {
      return EITHER;
    }
    if (failure instanceof Output.BadRequestException) {
      return SUSPECT;
    }
    if (failure instanceof Output.UnansweredException) {
      return UNANSWERED;
    }
    Throwable cause = failure;
    for (int i = 0; i < CAUSES_MAX && cause != null; i++, cause = cause.getCause()) {
      if (cause instanceof IOException
          || cause instanceof UnresolvedAddressException
          || cause instanceof UnsupportedAddressTypeException
          || cause instanceof InvalidPathException // the locale cannot encode a file name
          || cause instanceof LinkageError) {
        return DESTINATION;
      }
    }
    boolean isBadValue =
        failure instanceof IllegalArgumentException
            || failure instanceof ArithmeticException
            || failure instanceof DateTimeException
            || failure instanceof StackOverflowError;
    return isBadValue || failure instanceof Output.RejectedException ? MESSAGE : EITHER;
  }

  /**
   * Describes an unexpected exception for the log and for dead letters. It omits the exception
   * message, which may quote a field that a step was supposed to remove.
   */
  public static String reason(Object part, Throwable failure) {
    return part.getClass().getSimpleName()
        + " cannot process it ("
        + failure.getClass().getSimpleName()
        + ")";
  }
}
