package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.PartitionProtocol.Forwarder;
import io.herald.cluster.runtime.Timeouts;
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
 * Deduplicates publishes across a topic's normal partitions and its overflow partition, which
 * stores the publishes that exceed the rate limit. A publish may be within the limit while its
 * retry exceeds it, or vice versa. Every attempt therefore goes first to the normal partition that
 * its deduplication key selects. That partition handles one attempt per key at a time. If it does
 * not have the key, the next step depends on the attempt's target:
 *
 * <ul>
 *   <li>NORMAL: it queries the overflow partition, and stores the message if the key is not there.
 *   <li>OVERFLOW: it forwards the message. The overflow partition stores it if the key is new.
 * </ul>
 *
 * <p>After a normal partition fails over, a message forwarded by its old leader may arrive after a
 * query from its new leader. The overflow partition therefore rejects outdated leader epochs.
 *
 * <p>The overflow partition forgets the epochs if it fails over too. So when either partition sees
 * that the other has a new leader, it first confirms its own leadership with a write to the store.
 * A replaced leader thus never talks to the other partition's new leader.
 *
 * <p>Each partition stores keys only for its own messages. An append counts against its publisher's
 * memory until the reply arrives. Not thread-safe.
 */
final class OverflowDedup {
  /**
   * A dummy message that is never stored. A query for a deduplication key is sent as an append, and
   * an append cannot be empty.
   */
  private static final byte[] PLACEHOLDER = placeholder();

  interface Partition {
    boolean isOverflow();

    Forwarder self();

    /** Whether {@link #firstId} can be trusted now. */
    boolean knowsKeys();

    /** The ID of the message that is stored with this key, or {@link MessageId#NONE}. */
    long firstId(DedupKey key);

    void store(Append append);

    /** The topic's overflow partition; null while it is unavailable. */
    ActorRef<PartitionProtocol.Command> overflow();

    /** Why the overflow partition will not become available; empty if waiting may help. */
    Optional<String> overflowProblem();

    /**
     * Writes to the store to confirm that this node is still the leader. Runs {@code proved} if the
     * write succeeds. If it fails, {@code failed} may run, but that is not guaranteed.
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

  /** Identifies another partition's leader. A new leader has a different {@code actor}. */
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
  private final Map<Integer, Long> epochs = new HashMap<>(); // latest leader epoch, by partition

  /** The other partitions' leaders at the time when this node last confirmed its leadership. */
  private final Map<Integer, Counterpart> proved = new HashMap<>();

  private boolean isProving;
  private long lastToken;

  /** The caller must pass everything that {@code replies} receives to {@link #replied}. */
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
    Attempt attempt =
        new Attempt(append, partition.monotonicMillis() + Timeouts.APPEND_WAIT.toMillis());
    Attempt earlier = newest.put(attempt.key(), attempt);
    if (earlier == null) {
      due.add(attempt);
      proceed();
    } else {
      earlier.next = attempt;
    }
  }

  /** Starts the oldest waiting append of each deduplication key, if the partitions are up. */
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
   * Whether this node has confirmed that it is still the leader. It must do so again, with a write
   * to the store, each time the other partition's leader ({@code counterpart}) changes. Starts that
   * write if necessary.
   */
  private boolean hasProved(int index, Counterpart counterpart) {
    if (counterpart.equals(proved.get(index))) {
      return true;
    }
    if (!isProving) {
      isProving = true;
      Map<Integer, Counterpart> met = new HashMap<>();
      if (partition.isOverflow()) { // one write confirms leadership for all waiting queries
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
      due.add(attempt); // retry: the overflow partition has stored nothing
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

  boolean isPending(DedupKey key) {
    return newest.containsKey(key);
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
