package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Deduplicates across a normal partition and the overflow partition, because a retry may be within
 * the publish limit although the first attempt was not, or the reverse. Every attempt goes to the
 * normal partition that its key selects, which handles one attempt per key at a time:
 *
 * <pre>
 *   target       the normal partition, if it lacks the key    the overflow, if it lacks the key
 *   NORMAL       queries the overflow, and then stores it     replies that it is no duplicate
 *   OVERFLOW     forwards it                                  stores it
 * </pre>
 *
 * <p>After a failover of the normal partition, an attempt that the former leader forwarded may
 * arrive after the new leader's query. The overflow therefore remembers each partition's latest
 * epoch, and rejects messages from earlier epochs.
 *
 * <p>These epochs are lost if the overflow fails over too. So whenever one of the two partitions
 * sees that the other has a new leader, it first writes to the store to confirm that it has not
 * been replaced itself. This rules out the case where each partition's former leader talks to the
 * other partition's new leader, because each of the two writes would have to succeed after the
 * other.
 *
 * <p>Each partition stores only the keys of the messages that it contains, so no additional state
 * has to be recovered. The memory for an append stays charged to its publisher until the reply
 * arrives. Not thread-safe.
 */
final class OverflowDedup {
  /**
   * How long an append waits for its normal partition or the overflow partition to become
   * available; shorter than append-deadline.
   */
  static final long WAIT_MILLIS_MAX = 8000;

  /**
   * A dummy message that is never stored. A query for a deduplication key is sent as an append, and
   * an append cannot be empty.
   */
  private static final byte[] PLACEHOLDER = placeholder();

  /** The partition that this deduplicator belongs to. */
  interface Partition {
    boolean isOverflow();

    Forwarder self();

    /** Whether {@link #firstId} can be trusted now. */
    boolean knowsKeys();

    /** The ID of the message that is stored with this key, or {@link MessageId#NONE}. */
    long firstId(DedupKey key);

    void store(Append append);

    /** The topic's overflow; null if it is not available now. */
    ActorRef<PartitionProtocol.Command> overflow();

    /**
     * The reason why {@link #overflow} will not become available; empty if it is or may become
     * available.
     */
    Optional<String> overflowProblem();

    /**
     * Runs {@code proved} once a write confirms that this node was still the leader after this
     * call. Otherwise runs {@code failed}, or neither callback.
     */
    void proveLeadership(Runnable proved, Runnable failed);

    /** Schedules a call of {@link OverflowDedup#proceed}. */
    void retrySoon();

    long monotonicMillis();
  }

  private enum Step {
    QUERYING,
    FORWARDING,
    STORING
  }

  /**
   * Identifies the leader of another partition. {@code actor} is a proxy that is replaced whenever
   * the route to that partition changes.
   */
  private record Counterpart(long epoch, ActorRef<?> actor) {
    static Counterpart senderOf(Append append) {
      return new Counterpart(append.forwarder().epoch(), append.replyTo());
    }
  }

  private static final class Attempt {
    final Append append;
    final long deadlineMillis;
    Step step; // set while a reply is expected
    Attempt next; // the next attempt with the same key

    Attempt(Append append, long deadlineMillis) {
      this.append = append;
      this.deadlineMillis = deadlineMillis;
    }

    DedupKey key() {
      return append.metadata().key().orElseThrow();
    }
  }

  private final Partition partition;
  private final ActorRef<AppendReply> replies;
  private final Map<DedupKey, Attempt> newest = new HashMap<>();
  private final Map<Long, Attempt> sent = new LinkedHashMap<>(); // by token
  private final Deque<Attempt> due = new ArrayDeque<>(); // the oldest attempt of each key
  private final Map<Integer, Long> epochs = new HashMap<>(); // latest, by forwarding partition

  /**
   * The leader of each other partition, by index, as known when a write last confirmed that this
   * node is still the leader.
   */
  private final Map<Integer, Counterpart> proved = new HashMap<>();

  private boolean isProving;
  private long lastToken;

  /**
   * Creates an instance. The caller must pass everything that {@code replies} receives to {@link
   * #replied}.
   */
  OverflowDedup(Partition partition, ActorRef<AppendReply> replies) {
    this.partition = partition;
    this.replies = replies;
  }

  private static byte[] placeholder() {
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + 1];
    MessageFrame.layOut(frame, 0, new byte[1], 0, 1);
    return frame;
  }

  /** Handles an append that has a deduplication key and is not {@link AppendTarget#DIRECT}. */
  void add(Append append) {
    Forwarder from = append.forwarder();
    if (epochs.merge(from.partition(), from.epoch(), Math::max) > from.epoch()) {
      append.reject("partition " + from.partition() + " has a new leader");
      return;
    }
    Attempt attempt = new Attempt(append, partition.monotonicMillis() + WAIT_MILLIS_MAX);
    Attempt earlier = newest.put(attempt.key(), attempt);
    if (earlier == null) {
      due.add(attempt);
      proceed();
    } else {
      earlier.next = attempt;
    }
  }

  /**
   * Starts the oldest waiting append for each deduplication key, unless a partition is unavailable.
   */
  void proceed() {
    while (!due.isEmpty()) {
      Attempt attempt = due.removeFirst();
      if (partition.monotonicMillis() >= attempt.deadlineMillis) {
        reject(attempt, "a partition is not available");
      } else if (!start(attempt)) {
        Optional<String> problem = partition.overflowProblem();
        if (problem.isEmpty()) {
          due.addFirst(attempt);
          partition.retrySoon();
          return;
        }
        reject(attempt, problem.get());
      }
    }
  }

  private void reject(Attempt attempt, String reason) {
    attempt.append.reject("its deduplication key cannot be checked: " + reason);
    release(attempt);
  }

  /** Returns false if the attempt has to wait. */
  private boolean start(Attempt attempt) {
    if (!partition.knowsKeys()) {
      return false;
    }
    Append append = attempt.append;
    long firstId = partition.firstId(attempt.key());
    if (firstId != MessageId.NONE) {
      finish(attempt, new AppendReply.Appended(0, firstId, true));
    } else if (!partition.isOverflow()) {
      return sendToOverflow(attempt);
    } else if (append.target() == AppendTarget.NORMAL) {
      if (!hasProved(append.forwarder().partition(), Counterpart.senderOf(append))) {
        return false;
      }
      finish(attempt, new AppendReply.Appended(0, 0, false));
    } else {
      store(attempt);
    }
    return true;
  }

  /**
   * Whether a write to the store has confirmed that this node is still the leader, since it first
   * saw {@code counterpart} (the other partition's leader). If not, starts such a write.
   */
  private boolean hasProved(int index, Counterpart counterpart) {
    if (counterpart.equals(proved.get(index))) {
      return true;
    }
    if (!isProving) {
      isProving = true;
      Map<Integer, Counterpart> met = new HashMap<>();
      if (partition.isOverflow()) { // one write covers all waiting queries
        for (Attempt waiting : due) {
          met.put(waiting.append.forwarder().partition(), Counterpart.senderOf(waiting.append));
        }
      }
      met.put(index, counterpart);
      partition.proveLeadership(
          () -> {
            isProving = false;
            proved.putAll(met);
          },
          () -> isProving = false);
    }
    return counterpart.equals(proved.get(index));
  }

  private boolean sendToOverflow(Attempt attempt) {
    ActorRef<PartitionProtocol.Command> overflow = partition.overflow();
    if (overflow == null
        || !hasProved(MessageId.OVERFLOW_PARTITION, new Counterpart(0, overflow))) {
      return false;
    }
    if (attempt.append.target() == AppendTarget.OVERFLOW) {
      overflow.tell(
          attempt.append.forwardedBy(partition.self(), expect(attempt, Step.FORWARDING), replies));
    } else {
      long token = expect(attempt, Step.QUERYING);
      PublishMetadata key = PublishMetadata.UNKNOWN.once(attempt.key());
      overflow.tell(
          new Append(
              token,
              PLACEHOLDER,
              1,
              1,
              Deferrals.NONE,
              key,
              AppendTarget.NORMAL,
              partition.self(),
              replies));
    }
    return true;
  }

  private void store(Attempt attempt) {
    partition.store(attempt.append.withReplyTo(expect(attempt, Step.STORING), replies));
  }

  private long expect(Attempt attempt, Step step) {
    attempt.step = step;
    sent.put(++lastToken, attempt);
    return lastToken;
  }

  void replied(AppendReply reply) {
    Attempt attempt = sent.remove(reply.token());
    if (attempt == null) {
      return;
    }
    if (attempt.step == Step.QUERYING && reply instanceof AppendReply.Appended found) {
      if (found.isDuplicate()) {
        finish(attempt, reply);
      } else {
        store(attempt);
      }
    } else if (attempt.step == Step.QUERYING
        || (attempt.step == Step.FORWARDING && reply instanceof AppendReply.TopicGone)) {
      due.add(attempt); // the overflow is moving, and has stored nothing
      partition.retrySoon();
      return;
    } else {
      finish(attempt, reply);
    }
    proceed();
  }

  private void finish(Attempt attempt, AppendReply reply) {
    attempt.append.replyTo().tell(reply.withToken(attempt.append.token()));
    release(attempt);
  }

  private void release(Attempt attempt) {
    if (attempt.next == null) {
      newest.remove(attempt.key());
    } else {
      due.add(attempt.next);
    }
  }

  boolean isEmpty() {
    return newest.isEmpty();
  }

  /** Replies to all appends, because the partition has stopped. */
  void end(String reason) {
    for (Attempt attempt : sent.values()) {
      if (attempt.step == Step.QUERYING) {
        due.add(attempt);
      } else {
        finish(attempt, new AppendReply.Unconfirmed(0, reason));
      }
    }
    sent.clear();
    while (!due.isEmpty()) {
      finish(due.removeFirst(), new AppendReply.TopicGone(0));
    }
  }
}
