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
 * Lets a connection's publish wait for its {@link PublishAdmission}: charges its memory, and times
 * the retries.
 */
final class Throttle {
  private static final long RETRY_MILLIS_MIN = 10;

  /** A held publish notices a changed limit within this time, plus the jitter. */
  private static final long RETRY_MILLIS_MAX = 100;

  /** Without jitter, the same connection would always be the first to ask for new tokens. */
  private static final long JITTER_MILLIS = 50;

  /**
   * While a limit is exhausted, a new connection gets no burst: its first publish waits until its
   * share has covered it, but at most this long. A client that reconnects in a tight loop thus
   * stores no copies.
   */
  private static final long TURN_MILLIS_MAX = 250;

  private final PublishAdmission admission;
  private HeapBudget heldBudget; // the view of the topic that was held last

  private boolean isStopping;
  private boolean isNew = true; // no limit has been applied to the connection yet
  private long turnMillis; // above 0 while the first publish waits for its turn

  /** The verdict on the latest publish; null if no limit has been applied to it. */
  private Verdict verdict;

  private Demand held; // null until a held publish is checked again
  private long heldBytes; // charged to heldBudget
  private int inputBytes; // the part of heldBytes that follows the publish

  Throttle(PublishAdmission admission, ClientMemory memory) {
    this.admission = admission;
    this.heldBudget = memory.throttled();
  }

  /**
   * Applies the limit to a publish.
   *
   * @param isRetry whether the previous call was for the same publish, which has been copied since.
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

  /** Held publishes may use only a part of the client memory, or they would block other topics. */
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

  /** Charges the input that waits behind the held publish. */
  void holdInput(int bytes) {
    heldBudget.add((long) bytes - inputBytes);
    heldBytes += (long) bytes - inputBytes;
    inputBytes = bytes;
  }

  /** When to check a held publish again, in milliseconds. */
  long retryMillis() {
    if (turnMillis > 0) {
      return turnMillis;
    }
    return Math.max(RETRY_MILLIS_MIN, Math.min(RETRY_MILLIS_MAX, verdict.waitMillis()))
        + ThreadLocalRandom.current().nextLong(JITTER_MILLIS);
  }

  /** Lets publishes through that would have to wait, because the node is stopping. */
  void stop() {
    isStopping = true;
  }

  /** Releases the memory of the held publish, if there is one. */
  void release() {
    if (heldBytes > 0) {
      heldBudget.add(-heldBytes);
      heldBytes = 0;
      inputBytes = 0;
      held = null;
    }
  }
}
