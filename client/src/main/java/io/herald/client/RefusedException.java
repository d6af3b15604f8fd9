package io.herald.client;

import java.io.IOException;
import java.util.Set;

/**
 * The broker refused a command. The message is that of the broker, such as {@code E_BAD_TOPIC …}.
 */
public final class RefusedException extends IOException {
  private static final long serialVersionUID = 1L;

  private static final Set<String> FINAL =
      Set.of("E_BAD_MESSAGE", "E_BAD_TOPIC", "E_BAD_BODY", "E_INVALID", "E_INVALID_JSON_HEADER");

  RefusedException(String answer) {
    super(answer);
  }

  /** The code that begins the answer, such as {@code E_BAD_TOPIC} (NSQ protocol, errors). */
  public String code() {
    return getMessage().split(" ", 2)[0];
  }

  /**
   * Whether a publish failed because of the message itself, which no broker would take later
   * either.
   *
   * @param failure of the publish, or of making its {@link Publication}
   */
  public static boolean isFinal(Throwable failure) {
    return failure instanceof IllegalArgumentException
        || (failure instanceof RefusedException refused && FINAL.contains(refused.code()));
  }
}
