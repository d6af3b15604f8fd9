package io.herald.broker.channel;

import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.delivery.Allowance;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.RateBudget;
import io.herald.broker.delivery.RateBudget.Tokens;
import io.herald.broker.delivery.RateLoan;
import io.herald.broker.request.BorrowRate;
import io.herald.broker.request.PartitionResults;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.ChannelSettings;

/**
 * Applies a channel's rate limits in one partition. A topic's only partition uses its own {@link
 * RateBudget}, and several partitions borrow from that of partition 0. Runs in its {@link Channel}.
 */
final class ChannelRate implements ChannelParts.Part {
  private final ChannelContext context;
  private final ChannelLedger ledger;
  private final RateBudget budget = new RateBudget();
  private RateLoan loan; // null unless partitions share a limit
  private double messagesPerSecond;
  private long bytesPerSecond;
  private int partitions;

  ChannelRate(ChannelContext context, ChannelLedger ledger) {
    this.context = context;
    this.ledger = ledger;
    budget.emptyAt(ledger.counters().pacedMillis());
  }

  void configure(ChannelSettings settings, int partitionCount) {
    if (messagesPerSecond == settings.messagesPerSecond()
        && bytesPerSecond == settings.rateLimitBytes()
        && partitions == partitionCount) {
      return;
    }
    messagesPerSecond = settings.messagesPerSecond();
    bytesPerSecond = settings.rateLimitBytes();
    partitions = partitionCount;
    budget.set(messagesPerSecond, (double) bytesPerSecond);
    boolean isShared = partitions > 1 && (messagesPerSecond > 0 || bytesPerSecond > 0);
    loan = isShared ? new RateLoan(messagesPerSecond, (double) bytesPerSecond, partitions) : null;
  }

  boolean isBorrowing() {
    return loan != null;
  }

  Allowance allowance() {
    return isBorrowing() ? loan : budget;
  }

  void used(long messageCount, long byteCount) {
    allowance().used(messageCount, byteCount);
    notePaced();
  }

  /** A restart takes longer than a faster limit needs to refill, so only slow ones are stored. */
  private void notePaced() {
    if (messagesPerSecond > 0 && messagesPerSecond < 1) {
      ledger.notePaced(NodeClock.millis());
    }
  }

  /** When the limits may allow a waiting message; Long.MAX_VALUE if they do not delay one. */
  long nextRefillMillis() {
    return isBorrowing() ? Long.MAX_VALUE : budget.nextMillis();
  }

  @Override
  public long nextWakeMillis() {
    return isBorrowing() ? loan.nextMillis() : Long.MAX_VALUE;
  }

  /** Borrows or returns tokens if that is due. Requires {@link #isBorrowing}. */
  void borrow(boolean isAnyWaiting, long nowMillis) {
    RateLoan asking = loan;
    RateLoan.Request request = asking.request(isAnyWaiting, nowMillis);
    if (request == null) {
      return;
    }
    ChannelSpec spec = context.spec();
    var borrow = new BorrowRate(spec.name(), spec.partition().index(), request);
    context.when(
        context.<PartitionResults>askTopics(
            replyTo -> new TopicsProtocol.Ask(spec.partition().topic(), borrow, replyTo)),
        (results, failure) -> {
          if (failure == null) {
            asking.answered(results.as(BorrowRate.Lent.class).get(0).tokens(), NodeClock.millis());
          } else {
            asking.failed(NodeClock.millis());
          }
        });
  }

  /** Serves a partition's request. Only partition 0 gets them, including its own. */
  Tokens lend(int borrower, RateLoan.Request request) {
    if (request.hasDelivered() && !context.shared().directory().freeze().isSealed()) {
      notePaced();
    }
    return budget.exchange(borrower, request.returned(), request.wantsMore(), NodeClock.millis());
  }
}
