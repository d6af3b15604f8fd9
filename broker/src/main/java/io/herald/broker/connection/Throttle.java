package io.herald.broker.connection;

import io.herald.broker.limit.Demand;
import io.herald.broker.limit.TopicTraffic.Waiting;
import io.herald.broker.limit.Verdict;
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

  /** Without jitter, the same connection would always be the first to ask for new tokens. */
  private static final long JITTER_MILLIS = 50;

  /**
   * The maximum delay of a new connection's first publish. While a rate limit is exhausted, a new
   * connection gets no burst allowance: its first publish waits until the connection's share of the
   * rate covers it. This keeps a client that reconnects in a tight loop from storing duplicates.
   */
  private static final long TURN_MILLIS_MAX = 250;

  private final PublishAdmission admission;
  private HeapBudget heldBudget; // budget view for the topic of the last delayed publish

  private boolean isStopping;
  private boolean isNew = true; // no limit has been applied to the connection yet
  private long turnMillis; // delay of the connection's first publish; 0 once it has ended

  /** The verdict on the latest publish; null if no limit has been applied to it. */
  private Verdict verdict;

  private Demand held; // the delayed publish's demand, cached on the first retry; else null
  private long heldBytes; // charged to heldBudget
  private int inputBytes; // the part of heldBytes for input buffered behind the publish

  Throttle(PublishAdmission admission, ClientMemory memory) {
    this.admission = admission;
    this.heldBudget = memory.throttled();
  }

  /**
   * Applies the topic's rate limit to a publish.
   *
   * @param isRetry whether the previous call was for the same publish (the command may be a copy).
   *     A publish is counted only once, even if it waits for something else afterward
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
    held = wasWaiting && held == null ? demand(command) : held;
    Waiting waiting =
        !wasWaiting ? canHold(command) : turnMillis > 0 ? Waiting.POSSIBLE : Waiting.BEGUN;
    turnMillis =
        isNew && waiting == Waiting.POSSIBLE
            ? Math.min(TURN_MILLIS_MAX, admission.turnMillis(command.topic(), demand(command)))
            : 0;
    isNew = false;
    verdict =
        turnMillis > 0
            ? new Verdict(Verdict.Kind.WAIT, turnMillis, "")
            : admission.admit(command.topic(), wasWaiting ? held : demand(command), waiting);
    verdict = isStopping && verdict.kind() == Verdict.Kind.WAIT ? Verdict.ADMIT : verdict;
    if (verdict.kind() != Verdict.Kind.WAIT) {
      release();
    } else if (!wasWaiting) {
      heldBudget = heldBudget.of(command.topic());
      heldBytes = heapBytes(command);
      heldBudget.add(heldBytes);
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

  /**
   * Whether there is memory to delay this publish. Delayed publishes may use only part of the
   * client memory, or they would block other topics.
   */
  private Waiting canHold(Publish command) {
    long used = heldBudget.bytes();
    return used == 0
            || used + heapBytes(command) <= heldBudget.bytesMax()
            || heldBudget.of(command.topic()).fits(heapBytes(command))
        ? Waiting.POSSIBLE
        : Waiting.IMPOSSIBLE;
  }

  private static long heapBytes(Publish command) {
    return (long) command.bodyBytes() + command.headers().sizeBytes();
  }

  /** Charges the input that is buffered behind the delayed publish to the memory budget. */
  void holdInput(int bytes) {
    heldBudget.add((long) bytes - inputBytes);
    heldBytes += (long) bytes - inputBytes;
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
    if (heldBytes > 0) {
      heldBudget.add(-heldBytes);
      heldBytes = 0;
      inputBytes = 0;
      held = null;
    }
  }
}
