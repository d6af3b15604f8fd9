package io.herald.common.concurrent;

import java.util.concurrent.CompletionException;

/** Finds the exception that explains a failure. */
public final class Failures {
  private Failures() {}

  /** What a future has failed with, without the wrappers of dependent stages; null stays null. */
  public static Throwable unwrap(Throwable failure) {
    boolean isWrapped = failure instanceof CompletionException && failure.getCause() != null;
    return isWrapped ? unwrap(failure.getCause()) : failure;
  }

  public static Throwable root(Throwable failure) {
    return failure.getCause() == null ? failure : root(failure.getCause());
  }
}
