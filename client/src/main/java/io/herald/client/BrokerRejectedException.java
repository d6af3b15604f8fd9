package io.herald.client;

import java.io.IOException;
import java.util.Set;

/**
 * The broker rejected a command. The exception message is the broker's error, such as {@code
 * E_BAD_TOPIC …}.
 */
public final class BrokerRejectedException extends IOException {
  private static final long serialVersionUID = 1L;

  private static final Set<String> FINAL =
      Set.of("E_BAD_MESSAGE", "E_BAD_TOPIC", "E_BAD_BODY", "E_INVALID", "E_INVALID_JSON_HEADER");

  BrokerRejectedException(String answer) {
    super(answer);
  }

  /** The NSQ error code at the start of the response, such as {@code E_BAD_TOPIC}. */
  public String code() {
    return getMessage().split(" ", 2)[0];
  }

  /**
   * Whether a publish failed because of the message itself, so that retrying is pointless.
   *
   * @param failure the exception from publishing or from creating the {@link Publication}
   */
  public static boolean isPermanent(Throwable failure) {
    return failure instanceof IllegalArgumentException
        || (failure instanceof BrokerRejectedException rejected && FINAL.contains(rejected.code()));
  }
}
