package io.herald.broker.channel;

import static io.herald.broker.delivery.Limits.CLIENT_ATTEMPTS;

import io.herald.broker.api.Subscriber;
import io.herald.broker.delivery.Policy;
import io.herald.protocol.message.Headers;

/** What NSQ's client libraries do, although the protocol has no way to announce it. */
final class ClientLibraries {
  private static final String NSQJS = "nsqjs/";

  private ClientLibraries() {}

  /**
   * Whether a client may have an attempt limit. Past it, a library such as go-nsq or pynsq finishes
   * a message without calling the handler. Applications can set their own user agent, so an unknown
   * one may. Herald's client is also recognized by the message layout that only it requests.
   */
  static boolean mayGiveUp(String userAgent, Headers.Layout layout) {
    return layout != Headers.Layout.WITH_KEY
        && !userAgent.startsWith("herald-client")
        && !userAgent.startsWith(NSQJS);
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
  static boolean mayBeGivingUp(int attempt, int handledAttempt) {
    return attempt > Math.max(CLIENT_ATTEMPTS, handledAttempt)
        && (handledAttempt <= CLIENT_ATTEMPTS || attempt % CLIENT_ATTEMPTS == 1);
  }

  /**
   * nsqjs times its touches by the response to IDENTIFY, which precedes the choice of a channel.
   */
  static Policy.Timeout timeout(Subscriber consumer) {
    if (consumer.hasOwnTimeout()) {
      return Policy.Timeout.OWN;
    }
    return !consumer.isPolled() && consumer.stats().identity().userAgent().startsWith(NSQJS)
        ? Policy.Timeout.ANNOUNCED
        : Policy.Timeout.DEFAULT;
  }
}
