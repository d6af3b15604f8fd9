package io.herald.client;

import java.io.IOException;

/** No broker confirmed the message in time. It may or may not have been stored. */
public final class UnconfirmedException extends IOException {
  private static final long serialVersionUID = 1L;

  UnconfirmedException(String message) {
    super(message);
  }
}
