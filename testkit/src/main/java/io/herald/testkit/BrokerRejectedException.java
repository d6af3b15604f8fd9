package io.herald.testkit;

import java.io.IOException;

/** The broker responded with an error frame. */
public final class BrokerRejectedException extends IOException {
  private final Frame frame;

  BrokerRejectedException(Frame frame) {
    super(frame.text());
    this.frame = frame;
  }

  /** The error code, such as {@code E_BAD_TOPIC}. */
  public String code() {
    return frame.errorCode();
  }
}
