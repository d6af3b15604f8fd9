package io.herald.broker.shard;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.publish.AppendSender;
import io.herald.cluster.runtime.SendWindow;
import io.herald.cluster.runtime.Timeouts;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Queues appends for a partition on another node. A {@link SendWindow} limits the in-flight
 * appends, and the rest wait in order. The memory for all of them stays charged to their
 * publishers. Each append gets exactly one reply, either from the partition or when its deadline
 * expires.
 */
final class AppendWindow {
  private final RemoteSettings settings;
  private final Consumer<Append> sender;
  private final ActorRef<AppendReply> answers;
  private final Map<Long, Outstanding> sent =
      new LinkedHashMap<>(); // in flight, by token, oldest first
  private final Deque<Outstanding> waiting = new ArrayDeque<>();
  private final SendWindow window;
  private long sentBytes;
  private long lastToken;

  /**
   * The token of the first append that the partition sent back because it is stopping. The
   * partition stores no appends with higher tokens.
   */
  private long firstReturnedToken = Long.MAX_VALUE;

  private record Outstanding(Append append, long deadlineNanos) {
    int bytes() {
      return bytesOf(append);
    }
  }

  /** The size of an append, plus an allowance for its publisher's name and its keys. */
  static int bytesOf(Append append) {
    return append.sizeBytes() + AppendSender.APPEND_BYTES;
  }

  /** The caller must pass the replies that {@code answers} receives to {@link #answered}. */
  AppendWindow(RemoteSettings settings, ActorRef<AppendReply> answers, Consumer<Append> sender) {
    this.answers = answers;
    this.settings = settings;
    this.sender = sender;
    this.window = new SendWindow(settings.windowBytesMin());
  }

  /** Adds an append, which is sent immediately or after earlier ones complete. */
  void add(Append append, long nowNanos) {
    waiting.add(new Outstanding(append, nowNanos + Timeouts.APPEND.toNanos()));
    sendNext(nowNanos);
  }

  /** Handles a reply from the partition. Late replies are ignored. */
  void answered(AppendReply reply, long nowNanos) {
    if (reply instanceof AppendReply.AllAppended all) {
      all.replies().forEach(this::complete);
    } else {
      complete(reply);
    }
    sendNext(nowNanos);
  }

  private void complete(AppendReply reply) {
    Outstanding answered = sent.remove(reply.token());
    if (answered == null) {
      return;
    }
    sentBytes -= answered.bytes();
    if (reply instanceof AppendReply.TopicGone) {
      firstReturnedToken = Math.min(firstReturnedToken, reply.token());
    }
    answered.append().replyTo().tell(reply.withToken(answered.append().token()));
  }

  /**
   * Fails appends that are past their deadline. Unsent appends are definitely not stored; for the
   * others, the outcome is unknown.
   */
  void expire(long nowNanos, String reason) {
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
      waiting.remove().append().reject(reason); // it was never sent
    }
    sendNext(nowNanos);
  }

  /** Returns unsent appends to their publishers, which resend them to the new leader. */
  void returnWaiting() {
    waiting.forEach(each -> each.append().redirect());
    waiting.clear();
  }

  boolean isEmpty() {
    return sent.isEmpty() && waiting.isEmpty();
  }

  /**
   * Fails all appends, because the partition has stopped on the remote node. Publishers are told to
   * retry the appends that were definitely not stored. For the others, the outcome is unknown. If
   * the topic was deleted, all appends can be retried, because any stored messages are gone too.
   */
  void partitionGone(boolean isDeleted, String reason) {
    sent.forEach(
        (token, each) -> {
          if (isDeleted || token > firstReturnedToken) {
            each.append().redirect();
          } else {
            each.append().failWithUnknownOutcome(reason);
          }
        });
    returnWaiting();
    sent.clear();
    sentBytes = 0;
  }

  private void sendNext(long nowNanos) {
    window.update(sentBytes, nowNanos);
    while (!waiting.isEmpty() && hasCapacityFor(waiting.peek().bytes())) {
      Outstanding next = waiting.remove();
      long token = ++lastToken;
      sent.put(token, next);
      sentBytes += next.bytes();
      sender.accept(next.append().withReplyTo(token, answers));
    }
    window.update(sentBytes, nowNanos);
  }

  private boolean hasCapacityFor(int bytes) {
    return sent.isEmpty()
        || (sent.size() < settings.windowCount() && sentBytes + bytes <= window.bytes());
  }
}
