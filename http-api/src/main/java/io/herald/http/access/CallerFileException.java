package io.herald.http.access;

/** The callers file cannot be used. The message says where and why, without quoting the file. */
public final class CallerFileException extends Exception {
  private static final long serialVersionUID = 1L;

  CallerFileException(String message) {
    super(message);
  }
}
