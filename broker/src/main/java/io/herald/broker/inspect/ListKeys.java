package io.herald.broker.inspect;

import io.herald.broker.channel.OrderingKeys;
import io.herald.broker.delivery.LedgerView;
import io.herald.broker.delivery.LedgerView.KeyQueue;
import io.herald.broker.delivery.LedgerView.Ordering;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Lists the busiest keys of an ordered channel; returns {@link KeysListed}. The channel has only
 * the hashes of keys, so this reads one message of each key from the log.
 *
 * @param partition the partition index, or {@link PartitionRequest#ALL}
 * @param limit maximum number of keys per partition
 */
public record ListKeys(int partition, ChannelName channel, int limit)
    implements MessageQuery, Retryable {

  /**
   * The keys of a channel on one partition.
   *
   * @param orderBy the effective {@code order-by} setting; empty if the channel is not ordered
   * @param keys first the key with the longest queue, if too many messages are waiting; then
   *     blocked keys; then the others by queue length
   * @param processable see {@link LedgerView#processable}
   */
  public record KeysListed(String orderBy, Ordering totals, List<BusyKey> keys, long processable)
      implements MessageQuery.Messages {
    @Override
    public boolean mayHaveMore() {
      return totals.activeKeys() > keys.size();
    }

    @Override
    public long shownBytes() {
      return keys.stream().mapToLong(key -> 200L + key.key.length() + key.reason.length()).sum();
    }
  }

  /**
   * An ordering key and its active message, which blocks the later messages with that key.
   *
   * @param key empty if the channel is ordered by partition, or the message cannot be read
   * @param waiting number of later messages with this key that the channel has read
   * @param isAtLimit whether the partition has stopped reading because too many messages are
   *     waiting, and this key has the longest queue
   * @param reason why the message last failed; empty if it has not, or if that is not known
   */
  public record BusyKey(
      String key, long waiting, boolean isAtLimit, long id, ChannelTrace trace, String reason) {
    private BusyKey named(String text) {
      return new BusyKey(text, waiting, isAtLimit, id, trace, reason);
    }

    BusyKey withheldIfOld(long bornMillis, long withheldTo) {
      return new BusyKey(
          key, waiting, isAtLimit, id, trace.withheldIfOld(bornMillis, withheldTo), reason);
    }
  }

  @Override
  public int bodyBytesMax() {
    return 0;
  }

  @Override
  public ListKeys narrowed(int index, int messagesMax) {
    return new ListKeys(index, channel, messagesMax);
  }

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    int index = access.id().index();
    String orderBy = access.topic().orderBy(channel).toString();
    access.when(
        access.<Found>visit(
            channel,
            replyTo,
            (in, seen) ->
                seen.complete(
                    new Found(list(index, orderBy, in), in.ledger().order().withholdsTo()))),
        replyTo,
        found -> name(access, found.listed(), found.withheldTo(), replyTo));
  }

  private record Found(KeysListed listed, long withheldTo) {}

  private KeysListed list(int index, String orderBy, ChannelAccess access) {
    LedgerView ledger = access.ledger().view();
    Ordering totals = ledger.ordering();
    long processable = ledger.processable(access.depth());
    if (limit == 0) {
      return new KeysListed(orderBy, totals, List.of(), processable);
    }
    ChannelView view = new ChannelView(channel, access);
    Optional<KeyQueue> atLimit = totals.isLimitReached() ? ledger.longestQueue() : Optional.empty();
    return new KeysListed(
        orderBy,
        totals,
        Stream.concat(atLimit.stream(), ledger.busiestKeys(limit).stream())
            .distinct()
            .limit(limit)
            .map(
                queue ->
                    new BusyKey(
                        "",
                        queue.waiting(),
                        atLimit.equals(Optional.of(queue)),
                        MessageId.of(index, queue.activeOffset()),
                        view.trace(queue.activeOffset()),
                        ledger.failureReason(queue.activeOffset())))
            .toList(),
        processable);
  }

  private void name(
      PartitionAccess access, KeysListed listed, long withheldTo, ReplyTarget replyTo) {
    long[] offsets =
        listed.keys().stream().mapToLong(key -> MessageId.offset(key.id())).sorted().toArray();
    OrderingKeys keys = OrderingKeys.of(access.topic().orderBy(channel));
    Map<Long, String> texts = new HashMap<>();
    var reader = new MessageReader(access, offsets, 0, Long.MAX_VALUE);
    reader
        .toleratingOutage()
        .visiting((batch, offset) -> texts.put(offset, keys.text(batch, offset)))
        .read(
            replyTo,
            read -> {
              List<BusyKey> named =
                  listed.keys().stream()
                      .map(key -> key.named(texts.getOrDefault(MessageId.offset(key.id()), "")))
                      .map(key -> key.withheldIfOld(reader.bornMillis(key.id()), withheldTo))
                      .toList();
              replyTo.answer(
                  new KeysListed(listed.orderBy(), listed.totals(), named, listed.processable()));
            });
  }
}
