package io.herald.broker.cluster;

import akka.actor.typed.ActorRef;
import io.herald.broker.connection.ConnectionMessage.AppendReply;
import io.herald.broker.partition.TopicPartition.Append;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;

/**
 * Queues appends for a partition on another node. The number and total size of in-flight appends
 * are limited, and the rest wait in order. Each append gets exactly one reply, either from the
 * partition or when its deadline expires.
 *
 * <p>If nothing is in flight and the queue is small, it is sent as a single call ({@link
 * AppendCalls}). Nothing else is sent until the call completes, to prevent reordering.
 */
final class AppendWindow {
  /**
   * Maximum size of a call. Larger backlogs come from pipelining publishers and are sent as actor
   * messages instead.
   */
  static final int CALL_BYTES_MAX = 64 << 10;

  private final RemoteSettings settings;
  private final Sender sender;
  private final ActorRef<AppendReply> answers;
  private final Map<Long, Outstanding> sent =
      new LinkedHashMap<>(); // in flight, by token, oldest first
  private final Deque<Outstanding> waiting = new ArrayDeque<>();
  private long sentBytes;
  private long lastToken;
  private long lastCalled; // token of the last completed call
  private List<Append> calling = List.of(); // empty unless a call is in progress

  /** The first token that the partition rejected. It writes none of the later appends. */
  private long firstRejectedToken = Long.MAX_VALUE;

  /**
   * The last token returned to each publisher, retained until the publisher has had time to react.
   */
  private final Map<ActorRef<AppendReply>, Long> returned = new HashMap<>();

  private boolean hasReturned; // since the last deadline check

  interface Sender {
    /** Sends an append as a message. The reply must be passed to {@link #answered}. */
    void send(Append append);

    /**
     * Starts a call, or returns false if it cannot. The result must be passed to {@link
     * #callEnded}.
     */
    boolean call(List<Append> appends);
  }

  private record Outstanding(Append append, long deadlineNanos) {
    int bytes() {
      return append.sizeBytes();
    }
  }

  AppendWindow(RemoteSettings settings, ActorRef<AppendReply> answers, Sender sender) {
    this.answers = answers;
    this.settings = settings;
    this.sender = sender;
  }

  /**
   * Adds an append, which is sent immediately or after earlier ones complete. It is returned to its
   * publisher if it would overtake an append that the publisher is about to resend.
   */
  void add(Append append, long nowNanos) {
    Long lastReturned = returned.get(append.replyTo());
    if (lastReturned != null && append.token() > lastReturned) {
      append.redirect(); // not recorded as returned, because HTTP never resends a token
      return;
    }
    returned.remove(append.replyTo());
    waiting.add(new Outstanding(append, nowNanos + settings.appendDeadline().toNanos()));
    sendNext();
  }

  /** Returns an unsent append to its publisher, which resends it with the same token. */
  void turnAway(Append append) {
    returned.put(append.replyTo(), append.token());
    hasReturned = true;
    append.redirect();
  }

  /** Handles a reply from the partition. Late replies are ignored. */
  void answered(AppendReply reply) {
    Outstanding answered = sent.remove(reply.token());
    if (answered == null) {
      return;
    }
    sentBytes -= answered.bytes();
    if (reply instanceof AppendReply.TopicGone) {
      firstRejectedToken = Math.min(firstRejectedToken, reply.token());
    }
    answered.append().replyTo().tell(withToken(reply, answered.append().token()));
    sendNext();
  }

  /**
   * Handles the end of a call. Appends that were sent but got no reply stay in flight until {@link
   * #failLost}.
   */
  void callEnded(AppendCalls.Ended end) {
    end.replies().forEach(this::answered);
    if (end.isSent()) {
      lastCalled = lastToken;
    } else {
      calling.stream().filter(append -> sent.containsKey(append.token())).forEach(sender::send);
    }
    calling = List.of();
    sendNext();
  }

  boolean isCalling() {
    return !calling.isEmpty();
  }

  /**
   * Fails the appends of a failed call once the node is known to be alive, since nothing else would
   * complete them. If the node is dead, failing early would only make the publisher's retry fail as
   * well.
   */
  void failLost(String reason) {
    failInFlight((token, append) -> token <= lastCalled, reason);
    sendNext();
  }

  /**
   * Fails appends that are past their deadline. Unsent appends are definitely not stored; for the
   * others, the outcome is unknown.
   */
  void expire(long nowNanos, String reason) {
    if (!hasReturned) {
      returned.clear();
    }
    hasReturned = false;
    for (Iterator<Outstanding> oldest = sent.values().iterator(); oldest.hasNext(); ) {
      Outstanding next = oldest.next();
      if (nowNanos - next.deadlineNanos() < 0) {
        break;
      }
      oldest.remove();
      sentBytes -= next.bytes();
      next.append().failWithUnknownOutcome(reason);
    }
    while (!waiting.isEmpty() && nowNanos - waiting.peek().deadlineNanos() >= 0) {
      waiting.remove().append().refuse(reason); // it was never sent
    }
    sendNext();
  }

  /**
   * Called when the partition's node is unresponsive. Returns unsent appends so that they can go to
   * another partition. Fails appends that have a deduplication key, because they are safe to retry
   * immediately.
   */
  void silent(String reason) {
    returnWaiting();
    failInFlight((token, append) -> append.metadata().key().isPresent(), reason);
  }

  /** Returns unsent appends to their publishers. */
  void returnWaiting() {
    waiting.forEach(each -> turnAway(each.append()));
    waiting.clear();
  }

  /** Fails all in-flight appends with an unknown outcome. */
  void failInFlight(String reason) {
    failInFlight((token, append) -> true, reason);
  }

  private void failInFlight(BiPredicate<Long, Append> which, String reason) {
    for (var each = sent.entrySet().iterator(); each.hasNext(); ) {
      Map.Entry<Long, Outstanding> entry = each.next();
      Outstanding next = entry.getValue();
      if (which.test(entry.getKey(), next.append())) {
        each.remove();
        sentBytes -= next.bytes();
        next.append().failWithUnknownOutcome(reason);
      }
    }
  }

  /** Whether {@link #expire} has nothing left to do. */
  boolean isIdle() {
    return isEmpty() && returned.isEmpty();
  }

  /** Whether all appends have completed. */
  boolean isEmpty() {
    return sent.isEmpty() && waiting.isEmpty();
  }

  /**
   * Called when the partition has stopped on that node. Appends that it cannot have written are
   * returned, to be retried at its new location. For the others, the outcome is unknown.
   */
  void partitionGone(String reason) {
    sent.forEach(
        (token, each) -> {
          if (token > firstRejectedToken) {
            each.append().redirect();
          } else {
            each.append().failWithUnknownOutcome(reason);
          }
        });
    returnWaiting();
    sent.clear();
    sentBytes = 0;
  }

  private void sendNext() {
    if (waiting.isEmpty() || isCalling()) {
      return;
    }
    boolean mayCall = sent.isEmpty();
    List<Append> appends = new ArrayList<>();
    while (!waiting.isEmpty() && hasCapacityFor(waiting.peek().bytes())) {
      Outstanding next = waiting.remove();
      long token = ++lastToken;
      sent.put(token, next);
      sentBytes += next.bytes();
      appends.add(next.append().withReplyTo(token, answers));
    }
    if (mayCall && sentBytes <= CALL_BYTES_MAX && sender.call(appends)) {
      calling = appends;
    } else {
      appends.forEach(sender::send);
    }
  }

  private boolean hasCapacityFor(int bytes) {
    return sent.isEmpty()
        || (sent.size() < settings.windowCount() && sentBytes + bytes <= settings.windowBytes());
  }

  private static AppendReply withToken(AppendReply reply, long token) {
    if (reply instanceof AppendReply.Appended appended) {
      return new AppendReply.Appended(token, appended.firstId(), appended.isDuplicate());
    } else if (reply instanceof AppendReply.Rejected rejected) {
      return new AppendReply.Rejected(token, rejected.reason());
    } else if (reply instanceof AppendReply.Unconfirmed unconfirmed) {
      return new AppendReply.Unconfirmed(token, unconfirmed.reason());
    }
    return new AppendReply.TopicGone(token);
  }
}
