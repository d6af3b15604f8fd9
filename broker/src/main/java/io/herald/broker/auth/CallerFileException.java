package io.herald.broker.auth;

/** The callers file is invalid. The message gives the location and cause, but no file content. */
public final class CallerFileException extends Exception {
  private static final long serialVersionUID = 1L;

  CallerFileException(String message) {
    super(message);
  }
}
