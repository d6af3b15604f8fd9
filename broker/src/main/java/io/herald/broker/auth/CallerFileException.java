package io.herald.broker.auth;

/** The callers file cannot be used. The message says where and why, without quoting the file. */
public final class CallerFileException extends Exception {
  private static final long serialVersionUID = 1L;

  CallerFileException(String message) {
    super(message);
  }
}
