package io.herald.tools.source;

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
}
