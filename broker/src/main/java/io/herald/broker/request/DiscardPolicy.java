package io.herald.broker.request;

import io.herald.broker.request.BrokerException.Reason;

/** What an operation does if it would discard unfinished messages. */
public enum DiscardPolicy {
  /** The operation only reports its effect, and changes nothing. */
  DRY_RUN,
  /** The operation fails and changes nothing. */
  REJECT,
  /** The operation discards the messages, because the caller has confirmed it. */
  CONFIRMED;

  /**
   * Checks an operation that would discard this many unfinished messages, before it starts.
   *
   * @throws BrokerException CONFIRMATION_REQUIRED, with that number in its message
   */
  public void check(long discarded) {
    if (this == REJECT && discarded > 0) {
      throw unconfirmed(describe(discarded));
    }
  }

  /** Like {@link #check}, for an operation that may also discard messages that it cannot count. */
  public void checkAtLeast(long discarded) {
    if (this == REJECT) {
      throw unconfirmed(describe(discarded) + ", and an unknown number of later ones");
    }
  }

  private static BrokerException unconfirmed(String warning) {
    return new BrokerException(
        Reason.CONFIRMATION_REQUIRED,
        warning + "; nothing was changed. To proceed, add confirm=true");
  }

  public static String describe(long discarded) {
    return "this would discard %d unfinished message%s"
        .formatted(discarded, discarded == 1 ? "" : "s");
  }
}
