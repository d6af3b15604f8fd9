package io.herald.multijvm.faults.history;

import java.util.List;

/**
 * A request or a fault, which takes effect at an unknown instant between its begin and its end.
 * Times are milliseconds of a {@link History}. Thread-safe.
 */
public sealed class Call permits Send {
  /** The three outcomes of docs/guarantees.md. A pending call is {@code UNKNOWN}. */
  public enum Outcome {
    OK,
    REJECTED,
    UNKNOWN
  }

  /** How long after its response a request with an unknown outcome may still take effect. */
  private static final long LATE_MILLIS = 20_000;

  public final long begin;
  private final History history;
  private volatile long end = Long.MAX_VALUE;
  private volatile Outcome outcome = Outcome.UNKNOWN;

  Call(History history, long begin) {
    this.history = history;
    this.begin = begin;
  }

  /** Ends it now. */
  public Call end(Outcome result) {
    end = history.now() + (result == Outcome.UNKNOWN ? LATE_MILLIS : 0);
    outcome = result;
    return this;
  }

  /** The definite answer to a retry ends it, unless the retry began before its own response. */
  void endWith(Call retry) {
    if (outcome == Outcome.UNKNOWN && end - LATE_MILLIS < retry.begin) {
      end = Math.min(end, retry.end);
    }
  }

  public long end() {
    return end;
  }

  Call succeededAt(long time) {
    end = time;
    outcome = Outcome.OK;
    return this;
  }

  Outcome outcome() {
    return outcome;
  }

  public boolean isOk() {
    return outcome == Outcome.OK;
  }

  boolean isRejected() {
    return outcome == Outcome.REJECTED;
  }

  /** Whether it may have taken effect between these times. */
  public boolean overlaps(long from, long to) {
    return !isRejected() && begin <= to && end >= from;
  }

  static boolean anyOverlaps(List<Call> calls, long from, long to) {
    for (Call call : calls) {
      if (call.overlaps(from, to)) {
        return true;
      }
    }
    return false;
  }
}
