package io.herald.client;

/** Handles the messages of a {@link Consumer} one by one. */
@FunctionalInterface
public interface MessageHandler {
  /**
   * Handles a message. The message is finished when this method returns, and requeued if it throws.
   * To acknowledge it later or from another thread, call {@link Message#finishLater} or {@link
   * Message#finishAfter}.
   */
  void handle(Message message) throws Exception;
}
