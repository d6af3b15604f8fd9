package io.herald.client;

import java.io.IOException;

/**
 * Receives client events. Events for one connection are delivered sequentially, and may arrive
 * slightly after its first message. Exceptions are logged and ignored.
 */
public interface ClientListener {
  /** Ignores all events. */
  ClientListener NONE = new ClientListener() {};

  /** Called when the client has connected to the broker at {@code address}. */
  default void connected(String address) {}

  /** Called when a connection is lost or cannot be opened. The client reconnects automatically. */
  default void disconnected(String address, IOException reason) {}

  /**
   * Called before a consumer dead-letters a message that has failed {@code max_attempts} times or
   * with a {@link NotRetryableException}. If this throws, the message is requeued instead.
   */
  default void deadLettered(Message message) {}
}
