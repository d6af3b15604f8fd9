package io.herald.multijvm.faults.history;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toSet;

import io.herald.protocol.message.MessageId;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** I3: a timeout or disconnect that any of several messages may have caused fails none of them. */
final class SharedLosses {
  private SharedLosses() {}

  /** Whether a consumer that is still connected has received nothing but this message. */
  static boolean isAlone(Receipt receipt, long at) {
    return receipt.session.closedAt > at
        && receiptsOf(receipt.session).stream()
            .allMatch(each -> each.id == receipt.id || each.receivedAt > at);
  }

  /** Whether the original of a redriven message cannot have failed itself. */
  static boolean wereItsOnlyLosses(Receipt copy, Limits limits) {
    ChannelHistory channel = copy.session.channel;
    long from = copy.message.publish.begin;
    long at = copy.receivedAt;
    return !copy.isOriginal()
        && channel.isUndisturbed(from, at)
        && !channel.mayHaveTimeouts(from, at)
        && !channel.topic.history.wasDiskSmall
        && !channel.replays.mayHaveCopied(copy.message, at)
        && channel.receiptsOf(copy.message).stream()
            .allMatch(each -> each == copy || each.session != copy.session)
        && channel.areOtherConsumers(SharedLosses::leftWithSeveral, copy.session, from, at, limits);
  }

  /** Whether it has left before any timeout, with several unanswered messages per partition. */
  private static boolean leftWithSeveral(ConsumerSession session) {
    List<Receipt> receipts = receiptsOf(session);
    Map<Integer, Set<Long>> ids =
        receipts.stream()
            .collect(
                groupingBy(
                    each -> MessageId.partition(each.id), mapping(each -> each.id, toSet())));
    return session.closedAt - session.openedAt < session.timeoutMillis / 2
        && session.channel.isUndisturbed(session.openedAt, session.closedAt)
        && receipts.stream().allMatch(each -> each.releasedAt == Long.MAX_VALUE)
        && !ids.isEmpty()
        && ids.values().stream().allMatch(each -> each.size() > 1);
  }

  private static List<Receipt> receiptsOf(ConsumerSession session) {
    return session.channel.receipts.stream().filter(each -> each.session == session).toList();
  }
}
