package io.herald.broker.connection;

import io.herald.broker.limit.Demand;
import io.herald.broker.limit.Verdict;
import io.herald.broker.limit.Waiting;
import io.herald.broker.publish.PublishAdmission;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.command.ClientCommand.Publish;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Delays a connection's publish until {@link PublishAdmission} admits it. Charges the delayed
 * publish to a memory budget, and decides when to check it again.
 */
final class Throttle {
  private static final long RETRY_MILLIS_MIN = 10;

  /** A delayed publish is checked against the current limit at least this often, plus jitter. */
  private static final long RETRY_MILLIS_MAX = 100;

  /** Randomizes retries, so that the same connection is not always the first to retry. */
  private static final long JITTER_MILLIS = 50;

  /**
   * The maximum delay of a new connection's first publish while the topic is at its rate limit. The
   * delay keeps a client that reconnects and resends in a tight loop from storing many duplicates.
   */
  private static final long TURN_MILLIS_MAX = 250;

  private final PublishAdmission admission;
  private HeapBudget delayBudget; // the budget of the last delayed publish's topic

  private boolean isStopping;
  private boolean isNew = true; // no rate limit has been applied to this connection yet
  private long turnMillis; // how long a new connection's first publish waits; 0 afterward

  /** The rate limiter's decision on the latest publish; null if its topic has no limit. */
  private Verdict verdict;

  private Demand delayed; // the delayed publish's size; null until its first retry
  private long chargedBytes; // memory used by the delayed publish
  private int inputBytes; // the part of chargedBytes for input buffered behind the publish

  Throttle(PublishAdmission admission, ClientMemory memory) {
    this.admission = admission;
    this.delayBudget = memory.throttled();
  }

  /**
   * Applies the topic's rate limit to a publish.
   *
   * @param isRetry whether the previous call was for the same publish, which must not be counted
   *     against the limit twice
   */
  Verdict check(Publish command, boolean isRetry) {
    boolean wasWaiting = isRetry && verdict != null && verdict.kind() == Verdict.Kind.WAIT;
    if (isRetry && verdict != null && !wasWaiting) {
      return verdict.kind() == Verdict.Kind.ADMIT ? admitWithoutLimit(command) : verdict;
    }
    if (!admission.hasLimit(command.topic())) {
      release();
      verdict = null;
      return admitWithoutLimit(command);
    }
    delayed = wasWaiting && delayed == null ? demand(command) : delayed;
    Waiting waiting = wasWaiting ? Waiting.BEGUN : canDelay(command);
    if (wasWaiting && turnMillis > 0) {
      waiting = Waiting.POSSIBLE; // the limiter has not seen this publish yet
    }
    turnMillis =
        isNew && waiting == Waiting.POSSIBLE
            ? Math.min(TURN_MILLIS_MAX, admission.turnMillis(command.topic(), demand(command)))
            : 0;
    isNew = false;
    verdict =
        turnMillis > 0
            ? new Verdict(Verdict.Kind.WAIT, turnMillis, "")
            : admission.admit(command.topic(), wasWaiting ? delayed : demand(command), waiting);
    verdict = isStopping && verdict.kind() == Verdict.Kind.WAIT ? Verdict.ADMIT : verdict;
    if (verdict.kind() != Verdict.Kind.WAIT) {
      release();
    } else if (!wasWaiting) {
      delayBudget = delayBudget.of(command.topic());
      chargedBytes = heapBytes(command);
      delayBudget.add(chargedBytes);
    }
    return verdict;
  }

  private Verdict admitWithoutLimit(Publish command) {
    return admission.admitWithoutLimit(command.topic(), command.headers(), command.count());
  }

  private Demand demand(Publish command) {
    return new Demand(
        admission.publisher(),
        command.count(),
        command.messageBytes(),
        command.headers(),
        sizes -> command.forEachBody((array, from, length) -> sizes.accept(length)));
  }

  /** Whether the memory budget for delayed publishes has room for this one. */
  private Waiting canDelay(Publish command) {
    long used = delayBudget.bytes();
    return used == 0
            || used + heapBytes(command) <= delayBudget.bytesMax()
            || delayBudget.of(command.topic()).fits(heapBytes(command))
        ? Waiting.POSSIBLE
        : Waiting.IMPOSSIBLE;
  }

  private static long heapBytes(Publish command) {
    return (long) command.bodyBytes() + command.headers().sizeBytes();
  }

  /** Charges the input that is buffered behind the delayed publish to the memory budget. */
  void chargeInput(int bytes) {
    delayBudget.add((long) bytes - inputBytes);
    chargedBytes += (long) bytes - inputBytes;
    inputBytes = bytes;
  }

  /** How long to wait before checking a delayed publish again, in milliseconds. */
  long retryMillis() {
    if (turnMillis > 0) {
      return turnMillis;
    }
    return Math.max(RETRY_MILLIS_MIN, Math.min(RETRY_MILLIS_MAX, verdict.waitMillis()))
        + ThreadLocalRandom.current().nextLong(JITTER_MILLIS);
  }

  /** Called when the node is stopping. From then on, publishes are admitted instead of delayed. */
  void stop() {
    isStopping = true;
  }

  /** Releases the memory charged for the delayed publish, if there is one. */
  void release() {
    if (chargedBytes > 0) {
      delayBudget.add(-chargedBytes);
      chargedBytes = 0;
      inputBytes = 0;
      delayed = null;
    }
  }
}
