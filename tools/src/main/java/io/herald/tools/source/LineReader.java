package io.herald.tools.source;

import java.nio.charset.CharacterCodingException;

/** Turns the bytes of a file or of standard input into messages. Not thread-safe. */
final class LineReader {
  /** Receives the outcome for the bytes from the offset {@code from} up to {@code next}. */
  interface Messages {
    /** {@code message} is null if there is nothing to deliver. */
    void add(long from, long next, byte[] message);

    void reject(long from, long next, Rejects.Content line, String reason);
  }

  private final LineEncoding encoding;
  private final LineLimit limit;
  private final LineSplitter splitter;
  private final LineJoiner joiner;
  private final LineBuffer converted;
  private String abandonedBecause; // null while messages are delivered

  /**
   * Creates a reader that starts at the offset {@code from}.
   *
   * @param raw a buffer of {@code limit} for lines before their conversion
   * @param joiner null if each line is a message
   */
  LineReader(LineEncoding encoding, LineLimit limit, LineBuffer raw, LineJoiner joiner, long from) {
    this.encoding = encoding;
    this.limit = limit;
    this.joiner = joiner;
    this.converted = limit.buffer();
    this.splitter = new LineSplitter(encoding.lineFeed(), encoding.carriageReturn(), raw, from);
  }

  /** Adds bytes, which must end on a character boundary. */
  void add(byte[] bytes, int count, Messages messages) {
    splitter.add(bytes, count, (from, next, line) -> addLine(from, next, line, messages));
  }

  private void addLine(long from, long next, byte[] line, Messages messages) {
    byte[] text;
    try {
      text = line == null ? null : encoding.utf8(line);
    } catch (CharacterCodingException e) {
      endRecord(messages);
      String reason = "it is not valid " + encoding.charset() + "; check --encoding";
      messages.reject(from, next, out -> out.write(line), reason);
      return;
    }
    if (line == null && limit.last() != null) {
      limit.last().convertFrom(encoding.charset());
    }
    if (joiner != null) {
      joiner.add(from, next, text, records(messages));
    } else if (text == line) {
      addRecord(from, next, text, messages);
    } else {
      converted.add(text, 0, text.length);
      addRecord(from, next, converted.take(), messages);
    }
  }

  /** Where the joiner passes its records. */
  LineSplitter.Lines records(Messages messages) {
    return (from, next, record) -> addRecord(from, next, record, messages);
  }

  private void addRecord(long from, long next, byte[] record, Messages messages) {
    try (LongLine whole = record == null ? limit.take() : null) {
      if (whole != null) {
        messages.reject(from, next, whole, LineLimit.REASON);
      } else if (abandonedBecause == null) {
        messages.add(from, next, record);
      } else if (record != null) {
        messages.reject(from, next, out -> out.write(record), abandonedBecause);
      }
    }
  }

  /** Ends the last line, even though it has no line ending, and its record. */
  void end(Messages messages) {
    splitter.end((from, next, line) -> addLine(from, next, line, messages));
    endRecord(messages);
  }

  /** Stops reading permanently, and rejects what {@link #end} would deliver. */
  void abandon(Messages messages, String reason) {
    abandonedBecause = reason;
    end(messages);
  }

  void endRecord(Messages messages) {
    if (joiner != null) {
      joiner.end(records(messages));
    }
  }

  boolean hasUnfinishedLine() {
    return splitter.at() > splitter.lineFrom();
  }

  /** Whether the last record is waiting for further lines. */
  boolean hasUnfinishedRecord() {
    return joiner != null && joiner.isWaiting();
  }

  /** The offset of the first byte that has not been passed on. */
  long readTo() {
    return hasUnfinishedRecord() ? joiner.from() : splitter.lineFrom();
  }
}
