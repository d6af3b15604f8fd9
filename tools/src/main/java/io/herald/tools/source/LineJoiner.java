package io.herald.tools.source;

import java.util.Map;

/** Joins related lines into messages. */
interface LineJoiner {
  /**
   * Adds a line, as in {@link LineSplitter.Lines}; {@code records} receives the messages that it
   * completes.
   */
  void add(long from, long next, byte[] line, LineSplitter.Lines records);

  /** Flushes any pending message. */
  void end(LineSplitter.Lines records);

  /** Whether a message is waiting for more lines. */
  boolean isWaiting();

  /** The offset of the first pending line. */
  long from();

  /** The headers of the message currently being passed to {@code records}. */
  default Map<String, String> headers() {
    return Map.of();
  }
}
