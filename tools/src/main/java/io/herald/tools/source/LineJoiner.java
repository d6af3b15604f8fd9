package io.herald.tools.source;

import java.util.Map;

/** Makes messages of lines that belong together. */
interface LineJoiner {
  /**
   * Adds a line, as in {@link LineSplitter.Lines}; {@code records} receives the messages that it
   * completes.
   */
  void add(long from, long next, byte[] line, LineSplitter.Lines records);

  /** Completes what is waiting. */
  void end(LineSplitter.Lines records);

  /** Whether something is waiting for further lines. */
  boolean isWaiting();

  /** The offset of the first line that is waiting. */
  long from();

  /** The headers of the message that {@code records} is receiving. */
  default Map<String, String> headers() {
    return Map.of();
  }
}
