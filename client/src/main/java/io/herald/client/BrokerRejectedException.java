package io.herald.client;

import java.io.IOException;
import java.util.regex.Pattern;

/**
 * The broker rejected a command. The exception message is the broker's error, such as {@code
 * E_BAD_TOPIC …}.
 */
public final class BrokerRejectedException extends IOException {
  private static final long serialVersionUID = 1L;

  /**
   * The errors that are about a message. E_INVALID is not, except for a delay that is too long: it
   * also means "TLS required". With "failed to read", nsqd reports a broken or slow connection.
   */
  private static final Pattern ABOUT_MESSAGE =
      Pattern.compile(
          "E_(BAD_(MESSAGE|BODY|TOPIC|KEY)|INVALID_JSON_HEADER)\\b(?!.* failed to read )"
              + "|E_INVALID DPUB timeout ");

  BrokerRejectedException(String answer) {
    super(answer);
  }

  /** The NSQ error code at the start of the response, such as {@code E_BAD_TOPIC}. */
  public String code() {
    return getMessage().split(" ", 2)[0];
  }

  /**
   * Whether a publish is known to have failed because of the message itself, so that retrying is
   * pointless. After any other failure, such as denied access, keep the message.
   *
   * @param failure the exception from publishing or from creating the {@link Publication}
   */
  public static boolean isPermanent(Throwable failure) {
    return failure instanceof IllegalArgumentException
        || (failure instanceof BrokerRejectedException rejected
            && ABOUT_MESSAGE.matcher(rejected.getMessage()).lookingAt());
  }
}
