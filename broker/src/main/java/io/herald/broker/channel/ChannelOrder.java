package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.KeyOrder;
import io.herald.broker.delivery.Order;
import io.herald.broker.read.ChannelReader;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.ChannelSettings;
import io.herald.config.ChannelSettings.OnFailure;
import io.herald.config.OrderBy;
import io.herald.protocol.message.MessageBatch;
import java.util.stream.LongStream;

/**
 * Rereads messages for {@link KeyOrder}, which tracks only their offsets: to find their keys after
 * a recovery or a change of {@code order-by}, and to check waiting messages against the TTL. Runs
 * in its {@link Channel}.
 */
final class ChannelOrder implements ChannelParts.Part {
  private static final int ROUND_MAX = 8192;

  private final ChannelContext context;
  private final ChannelLedger ledger;
  private final KeyOrder order;
  private final Learning learning = new Learning();
  private final Expiring expiring = new Expiring();
  private final MessageFetch keyFetch;
  private final MessageFetch ageFetch;
  final ExpiryClock expiry = new ExpiryClock(); // for the waiting messages
  private OrderBy by = OrderBy.NONE;
  private SharedKeyHashes keys;

  ChannelOrder(ChannelContext context, ChannelLedger ledger, ChannelReader reader) {
    this.context = context;
    this.ledger = ledger;
    this.order = ledger.order();
    this.keys = newHashes();
    this.keyFetch = new MessageFetch(context, reader, learning);
    this.ageFetch = new MessageFetch(context, reader, expiring);
  }

  /**
   * The ordering rules for a channel with these settings. A volatile channel stores nothing, so it
   * does not wait for a flush before releasing a key.
   */
  static Order of(ChannelSpec spec, ChannelSettings settings) {
    boolean isSet = settings.orderBy().isSet();
    return new Order(
        settings.effectiveOrderBy(spec.isOrdered()),
        isSet && !spec.isVolatile(),
        settings.orderOnFailure() == OnFailure.BLOCK);
  }

  void configure(ChannelSettings settings) {
    Order next = of(context.spec(), settings);
    if (!next.by().equals(by)) {
      by = next.by();
      keys = newHashes();
      learning.isObsolete = true;
    }
    order.configure(next);
  }

  private SharedKeyHashes newHashes() {
    return new SharedKeyHashes(
        context.partition().path().toSerializationFormat(), by, context.work());
  }

  long hash(MessageBatch batch, long offset) {
    return keys.of(batch, offset);
  }

  /** Starts any necessary reads that are not already in progress. */
  void proceed(long now) {
    if (!keyFetch.isBusy()) {
      learning.begin();
    }
    if (nextWakeMillis() <= now) {
      ageFetch.begin(expiring.next(now));
    }
  }

  @Override
  public long nextWakeMillis() {
    return ageFetch.isBusy() || ledger.isPaused()
        ? Long.MAX_VALUE
        : expiry.nextMillis(false, order.isAnyStalled());
  }

  private void checkReminder(long offset, MessageBatch batch) {
    if (batch.deferrals().dueMillisOf(offset) > 0) {
      String key = batch.metadata().headers().keyOf(offset);
      ledger.reminders().reread(offset, key, NodeClock.millis());
    }
  }

  private final class Learning implements MessageFetch.Receiver {
    private long[] offsets = {};
    private long[] hashes = {};
    private int count;
    private boolean isObsolete;

    void begin() {
      long[] unknown = order.unknown(ROUND_MAX);
      if (unknown.length > 0) {
        offsets = new long[unknown.length];
        hashes = new long[unknown.length];
        count = 0;
        isObsolete = false;
        keyFetch.begin(unknown);
      }
    }

    @Override
    public void take(long offset, MessageBatch batch, int position) {
      boolean isForIt = batch.metadata().isFor(context.spec().name());
      checkReminder(offset, batch);
      long hash = isForIt ? hash(batch, offset) : KeyOrder.NO_KEY;
      boolean seemsExpired = isForIt && order.withholds(batch.deliverableMillis(offset));
      if (!(seemsExpired && hash == KeyOrder.NO_KEY && order.withholdReread(offset))) {
        add(offset, hash);
      }
    }

    @Override
    public boolean lost(long offset) {
      add(offset, KeyOrder.NO_KEY);
      return false; // its redelivery skips it
    }

    private void add(long offset, long hash) {
      offsets[count] = offset;
      hashes[count++] = hash;
    }

    @Override
    public void unreadable(long offset) {
      learn();
      order.postpone(offset);
    }

    private void learn() {
      if (count > 0 && !isObsolete) {
        order.learn(offsets, hashes, count);
      }
      count = 0;
    }

    @Override
    public void roundEnded() {
      learn();
      offsets = new long[0];
      hashes = offsets;
    }
  }

  /**
   * Checks messages for expiry, oldest first, until it finds one that has not expired. The first
   * round reads one message and each further round doubles that, because usually none has expired.
   */
  private final class Expiring implements MessageFetch.Receiver {
    private long from;
    private int size = 1;
    private boolean isDone;
    private LongStream.Builder expired = LongStream.builder();
    private long bornMillis = Long.MAX_VALUE; // earliest publish or due time of unexpired messages

    long[] next(long now) {
      long[] offsets = order.stalled(from, size);
      isDone = offsets.length < size;
      if (offsets.length == 0) {
        restart(now);
      } else {
        from = offsets[offsets.length - 1] + 1;
        size = Math.min(2 * size, ROUND_MAX);
      }
      return offsets;
    }

    @Override
    public void take(long offset, MessageBatch batch, int position) {
      long now = NodeClock.millis();
      long born = batch.deliverableMillis(offset);
      if (order.isExpired(born, now)) {
        checkReminder(offset, batch); // a canceled message does not expire
        expired.add(offset);
      } else {
        bornMillis = Math.min(bornMillis, born);
        // End the scan based on the publish time, not the due time: a deferred message's TTL
        // starts when it is due, so messages after it may expire earlier.
        isDone |= !order.isExpired(Math.min(born, batch.publishedMillis()), now);
      }
    }

    @Override
    public boolean lost(long offset) {
      return order.lose(offset);
    }

    @Override
    public void roundEnded() {
      order.expire(expired.build().toArray());
      expired = LongStream.builder();
      if (isDone) {
        restart(NodeClock.millis());
      }
    }

    private void restart(long now) {
      from = 0;
      size = 1;
      expiry.checkedWaiting(now);
      if (bornMillis != Long.MAX_VALUE) {
        expiry.watch(bornMillis, now);
      }
      bornMillis = Long.MAX_VALUE;
    }
  }
}
