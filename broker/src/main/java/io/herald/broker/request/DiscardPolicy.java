package io.herald.broker.request;

import io.herald.broker.request.BrokerException.Reason;
import java.util.Map;
import java.util.Optional;

/** What an operation does if it would discard unfinished messages. */
public enum DiscardPolicy {
  /** The operation only reports its effect, and changes nothing. */
  DRY_RUN,
  /** The operation fails and changes nothing. */
  REJECT,
  /** The operation discards the messages, because the caller has confirmed it. */
  CONFIRMED;

  /** Follows the warning in the message of a rejection. */
  public static final String UNCONFIRMED = "; nothing was changed. To proceed, add confirm=true";

  /**
   * Checks an operation before it starts.
   *
   * @param warning what the operation would discard, and whether that can be undone; empty if it
   *     discards nothing
   * @throws BrokerException CONFIRMATION_REQUIRED, with the warning in its message
   */
  public void check(Optional<String> warning) {
    if (this == REJECT && warning.isPresent()) {
      throw new BrokerException(Reason.CONFIRMATION_REQUIRED, warning.get() + UNCONFIRMED);
    }
  }

  public static String describe(long discarded) {
    return "this would discard " + unfinished(discarded);
  }

  public static String unfinished(long count) {
    return count + " unfinished message" + (count == 1 ? "" : "s");
  }

  /** Joins the texts of independent nodes, given by node name; empty if there are none. */
  public static Optional<String> ofNodes(Map<String, String> texts) {
    return texts.size() < 2
        ? texts.values().stream().findAny()
        : texts.entrySet().stream()
            .map(each -> "on " + each.getKey() + ", " + each.getValue())
            .reduce((some, more) -> some + "; " + more);
  }
}
