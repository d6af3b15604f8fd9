package io.herald.broker.channel;

import static io.herald.broker.delivery.Limits.CLIENT_ATTEMPTS;

import io.herald.protocol.message.Headers;

/**
 * Decides whether a FIN may mean that a client has abandoned the message. Past its own attempt
 * limit, a client library such as go-nsq or pynsq finishes a message without calling the handler.
 * That FIN looks like any other, and no client announces its limit.
 */
final class ClientAttemptLimit {
  private ClientAttemptLimit() {}

  /**
   * Whether a TCP client may have a limit. Applications can set their own user agent, so an unknown
   * one may. Herald's client is also recognized by the message layout that only it requests.
   */
  static boolean isPossible(String userAgent, Headers.Layout layout) {
    return layout != Headers.Layout.WITH_KEY
        && !userAgent.startsWith("herald-client")
        && !userAgent.startsWith("nsqjs/");
  }

  /**
   * Whether a client that may have a limit may be giving up at this attempt.
   *
   * <p>A client that has handled a message past the default limit has either none or a higher one.
   * It is then doubted only just past 10, 15, 20 and so on, because doubting every new maximum
   * would give a client without a limit a dead letter for most messages that succeed late.
   *
   * @param handledAttempt the highest attempt that the client has requeued or touched
   */
  static boolean mayBeExceeded(int attempt, int handledAttempt) {
    return attempt > Math.max(CLIENT_ATTEMPTS, handledAttempt)
        && (handledAttempt <= CLIENT_ATTEMPTS || attempt % CLIENT_ATTEMPTS == 1);
  }
}
