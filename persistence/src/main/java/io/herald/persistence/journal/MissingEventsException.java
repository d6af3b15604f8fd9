package io.herald.persistence.journal;

import java.io.IOException;

/** Thrown by the read journal for events that were stored, but whose log file is missing. */
public final class MissingEventsException extends IOException {
  private static final long serialVersionUID = 1L;

  /** The value of {@link #toSequenceNr} if the last file is missing. */
  public static final long TO_THE_END = Long.MAX_VALUE;

  private final long fromSequenceNr;
  private final long toSequenceNr;

  MissingEventsException(String persistenceId, long fromSequenceNr, long toSequenceNr) {
    super("event " + fromSequenceNr + " of " + persistenceId + " is missing from its log files");
    this.fromSequenceNr = fromSequenceNr;
    this.toSequenceNr = toSequenceNr;
  }

  /** The first missing event that the reader asked for. */
  public long fromSequenceNr() {
    return fromSequenceNr;
  }

  /** The last missing event. A read can continue after it. */
  public long toSequenceNr() {
    return toSequenceNr;
  }
}
