package io.herald.broker.delivery;

import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;

/**
 * Remembers how a channel's messages ended, for tracing. Every outcome except a FIN is recorded, so
 * a FIN costs nothing, and a recent message without a record was finished by a consumer. Records
 * are bounded and not persisted, so the outcome of old messages is unknown. Not thread-safe.
 */
public final class Outcomes {
  /** How many offset ranges are remembered for each outcome; the oldest is forgotten first. */
  static final int RUNS_MAX = 256;

  private static final int RUN_BYTES = 48;

  /** How a message ended. If several outcomes are recorded for it, the one declared first wins. */
  public enum Outcome {
    /** Finished after so many attempts that the client library probably discarded it. */
    GAVE_UP,
    CANCELED,
    /** A dead letter that was sent back to its channel. */
    REDRIVEN,
    /** No consumer's filter or sample rate selected it. */
    FILTERED,
    EMPTIED,
    /** Passed over by a seek or the {@code skip} setting. */
    SKIPPED,
    /** Discarded by its topic, which was full or was emptied while paused. */
    DROPPED,
    /** It was damaged or missing when the channel needed it. */
    LOST,
    /** Not known: any of the other outcomes is possible. */
    ENDED,
    /** A consumer finished it. */
    FINISHED;

    /** The name used in API responses and between nodes. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** An outcome and its time, in epoch milliseconds; 0 = unknown. */
  public record Ending(Outcome outcome, long atMillis) {
    static final Ending UNKNOWN = new Ending(Outcome.ENDED, 0);
  }

  private static final class Run {
    final long from;
    final long atMillis;
    long to;

    Run(long from, long to, long atMillis) {
      this.from = from;
      this.to = to;
      this.atMillis = atMillis;
    }
  }

  private Map<Outcome, Deque<Run>> runs = Map.of(); // oldest first; most channels have none
  private long completeFrom;
  private int runCount;

  Outcomes(CursorState recovered) {
    completeFrom = recovered.ackFloor();
    add(Outcome.ENDED, recovered.acked());
  }

  /** Records the outcome of one message; {@code atMillis} is 0 if the time is unknown. */
  void add(Outcome outcome, long offset, long atMillis) {
    add(outcome, offset, offset + 1, atMillis);
  }

  void add(Outcome outcome, OffsetRanges offsets) {
    for (int range = 0; range < offsets.rangeCount(); range++) {
      add(outcome, offsets.start(range), offsets.end(range), 0);
    }
  }

  private void add(Outcome outcome, long from, long to, long atMillis) {
    if (runs.isEmpty()) {
      runs = new EnumMap<>(Outcome.class);
    }
    Deque<Run> latest = runs.computeIfAbsent(outcome, any -> new ArrayDeque<>(1));
    Run last = latest.peekLast();
    if (last != null && last.to == from && last.atMillis == atMillis) {
      last.to = to;
      return;
    }
    if (latest.size() == RUNS_MAX) {
      completeFrom = Math.max(completeFrom, latest.removeFirst().to);
    } else {
      runCount++;
    }
    latest.addLast(new Run(from, to, atMillis));
  }

  /** Forgets the messages from this offset on, because they will be delivered again. */
  void removeFrom(long offset) {
    completeFrom = Math.min(completeFrom, offset);
    runCount = 0;
    for (Deque<Run> latest : runs.values()) {
      latest.removeIf(run -> run.from >= offset);
      latest.forEach(run -> run.to = Math.min(run.to, offset));
      runCount += latest.size();
    }
  }

  /** The outcome of a message that has ended, and is neither dead-lettered nor expired. */
  Ending of(long offset) {
    for (Map.Entry<Outcome, Deque<Run>> each : runs.entrySet()) {
      for (Run run : each.getValue()) {
        if (run.from <= offset && offset < run.to) {
          return new Ending(each.getKey(), run.atMillis);
        }
      }
    }
    return offset < completeFrom ? Ending.UNKNOWN : new Ending(Outcome.FINISHED, 0);
  }

  long heapBytes() {
    return (long) RUN_BYTES * runCount;
  }
}
