package io.herald.broker.delivery;

import io.herald.config.OrderBy;
import io.herald.persistence.cursor.CursorState;
import java.util.random.RandomGenerator;

/** The ledger's operations, with the arguments that most tests do not vary. */
public final class Ledgers {
  public static final Order UNORDERED = new Order(OrderBy.NONE, false, false);

  /** The default for the channels of an ordered topic. */
  public static final Order BY_PARTITION = new Order(OrderBy.PARTITION, false, false);

  private Ledgers() {}

  public static ChannelLedger of(Limits limits, CursorState recovered, RandomGenerator random) {
    return of(limits, recovered, random, UNORDERED);
  }

  public static ChannelLedger of(
      Limits limits, CursorState recovered, RandomGenerator random, Order rule) {
    return new ChannelLedger(limits, recovered, random, rule, Policy.NONE);
  }

  /** A REQ without a failure reason. */
  public static boolean requeue(
      ChannelLedger ledger, long consumer, long offset, long delayMillis, long nowMillis) {
    return ledger.requeue(consumer, offset, delayMillis, InFlightWindow.NO_LIMIT, "", nowMillis);
  }
}
