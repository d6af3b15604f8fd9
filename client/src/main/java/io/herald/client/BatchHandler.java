package io.herald.client;

import java.util.List;

/** Handles the messages of a {@link Consumer} in batches, for example for bulk inserts. */
@FunctionalInterface
public interface BatchHandler {
  /**
   * Handles between one and {@code max_in_flight} messages. Messages that the handler does not
   * finish or requeue explicitly are finished when it returns, and requeued if it throws.
   */
  void handle(List<Message> messages) throws Exception;
}
