package io.herald.broker.request;

import io.herald.broker.delivery.RateBudget.Tokens;
import io.herald.broker.delivery.RateLoan;
import io.herald.protocol.name.ChannelName;

/**
 * One partition's request for a part of its channel's rate limits, which partition 0 keeps. The
 * reply is {@link Lent}.
 */
public record BorrowRate(ChannelName channel, int borrower, RateLoan.Request request)
    implements ChannelRequest {

  public record Lent(Tokens tokens) implements PartitionResult {}

  @Override
  public int partition() {
    return 0;
  }

  @Override
  public void handle(ChannelAccess access, ReplyTarget replyTo) {
    replyTo.answer(new Lent(access.lend(borrower, request)));
  }
}
