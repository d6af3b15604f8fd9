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
 * Queues appends for a partition on another node. A limited number and size of them are in flight;
 * the others wait in order. Each gets exactly one answer, from the partition or at its deadline.
 *
 * <p>If nothing is in flight and little waits, it goes as one call ({@link AppendCalls}). Nothing
 * else is sent until that has ended, because it could overtake.
 */
final class AppendWindow {
  /** More than this comes from publishers that do not wait, and keeps flowing as messages. */
  static final int CALL_BYTES_MAX = 64 << 10;

  private final RemoteSettings settings;
  private final Sender sender;
  private final ActorRef<AppendReply> answers;
  private final Map<Long, Outstanding> sent =
      new LinkedHashMap<>(); // in flight, by token, oldest first
  private final Deque<Outstanding> waiting = new ArrayDeque<>();
  private long sentBytes;
  private long lastToken;
  private long lastCalled; // token of the last call that was sent and has ended
  private List<Append> calling = List.of(); // empty unless a call is under way

  /** First token refused by the partition, which writes none of the appends after it. */
  private long turnedAwayFrom = Long.MAX_VALUE;

  /** The last token that each publisher was given back, until it has had time to notice. */
  private final Map<ActorRef<AppendReply>, Long> returned = new HashMap<>();

  private boolean hasReturned; // since the last check of deadlines

  interface Sender {
    /** Sends an append as a message. The answer must be passed to {@link #answered}. */
    void send(Append append);

    /** Begins a call, whose end must be passed to {@link #callEnded}; false if it cannot. */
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
   * Adds an append, which is sent now or after earlier ones are answered. It is returned if it
   * would overtake one that its publisher is about to send again.
   */
  void add(Append append, long nowNanos) {
    Long lastReturned = returned.get(append.replyTo());
    if (lastReturned != null && append.token() > lastReturned) {
      append.turnAway(); // without prolonging that: HTTP's publisher never sends a token again
      return;
    }
    returned.remove(append.replyTo());
    waiting.add(new Outstanding(append, nowNanos + settings.appendDeadline().toNanos()));
    sendNext();
  }

  /** Returns an append that was never sent. Its publisher sends it again with the same token. */
  void turnAway(Append append) {
    returned.put(append.replyTo(), append.token());
    hasReturned = true;
    append.turnAway();
  }

  /** Handles an answer of the partition; ignores late ones. */
  void answered(AppendReply reply) {
    Outstanding answered = sent.remove(reply.token());
    if (answered == null) {
      return;
    }
    sentBytes -= answered.bytes();
    if (reply instanceof AppendReply.TopicGone) {
      turnedAwayFrom = Math.min(turnedAwayFrom, reply.token());
    }
    answered.append().replyTo().tell(withToken(reply, answered.append().token()));
    sendNext();
  }

  /** Appends that were sent and have no reply stay in flight, until {@link #giveUpLost}. */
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
   * The partition's node lives, so nothing else would end the wait for a call that has failed. If
   * the node has died, an early error would only lead its publisher into the next one.
   */
  void giveUpLost(String reason) {
    giveUpSent((token, append) -> token <= lastCalled, reason);
    sendNext();
  }

  /**
   * Answers appends whose deadline has passed. Those that were never sent are certainly not stored;
   * for the others, that is unknown.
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
      next.append().giveUp(reason);
    }
    while (!waiting.isEmpty() && nowNanos - waiting.peek().deadlineNanos() >= 0) {
      waiting.remove().append().refuse(reason); // it was never sent
    }
    sendNext();
  }

  /**
   * The partition's node does not respond. Returns the appends that were never sent, so that they
   * can go to another partition. Gives up those with a publish key, because their publisher can
   * safely repeat them at once.
   */
  void silent(String reason) {
    turnAwayWaiting();
    giveUpSent((token, append) -> append.metadata().key().isPresent(), reason);
  }

  /** Returns the appends that were never sent. */
  void turnAwayWaiting() {
    waiting.forEach(each -> turnAway(each.append()));
    waiting.clear();
  }

  /** Gives up all appends that were sent; it is unknown whether they are stored. */
  void giveUpSent(String reason) {
    giveUpSent((token, append) -> true, reason);
  }

  private void giveUpSent(BiPredicate<Long, Append> which, String reason) {
    for (var each = sent.entrySet().iterator(); each.hasNext(); ) {
      Map.Entry<Long, Outstanding> entry = each.next();
      Outstanding next = entry.getValue();
      if (which.test(entry.getKey(), next.append())) {
        each.remove();
        sentBytes -= next.bytes();
        next.append().giveUp(reason);
      }
    }
  }

  /** Whether {@link #expire} has nothing left to do. */
  boolean isIdle() {
    return isEmpty() && returned.isEmpty();
  }

  /** Whether all appends have been answered. */
  boolean isEmpty() {
    return sent.isEmpty() && waiting.isEmpty();
  }

  /**
   * Handles the end of the partition on that node. Appends that it cannot have written are
   * returned, to be published at its new location; for the others, the outcome is unknown.
   */
  void partitionGone(String reason) {
    sent.forEach(
        (token, each) -> {
          if (token > turnedAwayFrom) {
            each.append().turnAway();
          } else {
            each.append().giveUp(reason);
          }
        });
    turnAwayWaiting();
    sent.clear();
    sentBytes = 0;
  }

  private void sendNext() {
    if (waiting.isEmpty() || isCalling()) {
      return;
    }
    boolean mayCall = sent.isEmpty();
    List<Append> appends = new ArrayList<>();
    while (!waiting.isEmpty() && hasRoomFor(waiting.peek().bytes())) {
      Outstanding next = waiting.remove();
      long token = ++lastToken;
      sent.put(token, next);
      sentBytes += next.bytes();
      appends.add(next.append().answeredTo(token, answers));
    }
    if (mayCall && sentBytes <= CALL_BYTES_MAX && sender.call(appends)) {
      calling = appends;
    } else {
      appends.forEach(sender::send);
    }
  }

  private boolean hasRoomFor(int bytes) {
    return sent.isEmpty()
        || (sent.size() < settings.windowCount() && sentBytes + bytes <= settings.windowBytes());
  }

  private static AppendReply withToken(AppendReply reply, long token) {
    if (reply instanceof AppendReply.Appended appended) {
      return new AppendReply.Appended(token, appended.firstId(), appended.isRepeat());
    } else if (reply instanceof AppendReply.Rejected rejected) {
      return new AppendReply.Rejected(token, rejected.reason());
    } else if (reply instanceof AppendReply.Unconfirmed unconfirmed) {
      return new AppendReply.Unconfirmed(token, unconfirmed.reason());
    }
    return new AppendReply.TopicGone(token);
  }
}
