package io.herald.broker.channel;

import static io.herald.broker.stats.Count.*;

import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.Failure;
import io.herald.broker.api.ConnectionMessage.SettleFailed;
import io.herald.broker.api.DeliveryMemory;
import io.herald.broker.api.Subscriber;
import io.herald.broker.channel.OldestMessage.PublishTimes;
import io.herald.broker.channel.Outboxes.Outbox;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.Isolation;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.delivery.Redelivery;
import io.herald.broker.read.ChannelReader;
import io.herald.broker.request.FailMessages;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.Discards;
import io.herald.broker.stats.LatencyWindow;
import io.herald.broker.stats.MessageTimes;
import io.herald.broker.stats.Obstacle;
import io.herald.broker.stats.Stuck;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.LogLimit;
import io.herald.config.ChannelSettings;
import io.herald.config.ChannelSettings.Envelope;
import io.herald.config.ChannelSettings.Unwanted;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.CloudEvents;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.Origins;
import io.herald.protocol.message.Origins.Origin;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * Delivers the messages of a channel. The ledger selects a consumer for each message, and this
 * class sends the message to that consumer. Runs inside the {@link Channel} actor.
 */
final class Delivery {
  private static final int REDELIVERIES_MAX = 256; // messages fetched at a time
  private static final int RELEASED_MAX = 2048; // the same limit for an ordered channel
  private static final long CLOCK_CHECK_MILLIS = 60_000; // while the clock is not trusted

  /** How long messages that match no filter wait for a matching consumer to reconnect. */
  private static final long RECONNECT_MILLIS = 60_000;

  private static final LogLimit CUT_DELAYS = new LogLimit(Duration.ofMinutes(1));

  private final ChannelContext context;
  private final TopicName topic;
  private final ChannelLedger ledger;
  private final Counts stats;
  private final Counts earlier; // the counts from before this actor started
  private final LatencyWindow finishDelays;
  private final LatencyWindow latency; // null unless latency is measured
  private final MessageTimes durations; // shared by all channels on the node
  private final PublishTimes times = new PublishTimes();
  private final OldestMessage oldest;
  final ChannelParts parts = new ChannelParts();
  final BatchSource batches;
  final GiveUps giveUps;
  final ChannelRate rate;
  final DeferredScan deferredScan;
  final ChannelReader reader;
  final DueMessages due;
  private final OrderingMonitor monitor;
  private final MessageFetch redeliveries;
  private final ChannelOrder order;
  private final WaitingBatches waiting;
  private final long startedMillis = NodeClock.millis();
  private final ChannelMemory memory;
  private final DeliveryMemory deliveryMemory;
  final Outboxes outboxes;
  final Settlements settlements;
  private final ExpiryClock expiry = new ExpiryClock();
  final ConsumerFilters filters = new ConsumerFilters();
  private final WorkSlice work;

  private long filtersApplied;
  private long filteredSinceMillis;
  private boolean isFinishingUnwanted;
  private CloudEvents envelope; // null = messages are delivered as published
  private long ttlMillis; // 0 = messages never expire
  private boolean isSkipping;
  private boolean isSuspended;
  private long awaitedBytes; // size of the message that waits for memory; 0 if none does
  private boolean finishesUnwanted;
  private MessageBatch filtered; // the batch whose headers and keys the ledger is reading

  /** The batch that is being offered to the ledger. */
  private MessageBatch offered;

  private long replayedTo; // a seek rewound from here; latency stats ignore lower offsets

  private int deliveredCount; // messages delivered by the current call to ledger.offer()
  private long walkedOffset;
  private int walkedPosition;

  // The totals that were last reported to the node's statistics of discarded messages.
  private long reportedDead;
  private long reportedExpired;
  private long reportedUnwanted;
  private long reportedCanceled;

  Delivery(
      ChannelContext context,
      ChannelLedger ledger,
      DeferredAhead deferred,
      long replayedTo,
      ChannelStats stats) {
    int partition = context.spec().partition().index();
    this.topic = context.spec().partition().topic();
    this.context = context;
    this.ledger = ledger;
    this.reportedDead = ledger.deadLetteredCount();
    this.reportedExpired = ledger.expiredCount();
    this.work = context.work();
    ledger.yieldWhen(work::isOver);
    this.replayedTo = replayedTo;
    this.stats = stats.partition(partition);
    this.earlier = this.stats.copy();
    this.finishDelays = stats.finishDelays;
    this.latency = stats.measureLatency(context.shared().broker()).orElse(null);
    this.durations = context.shared().stats().times();
    this.reader = new ChannelReader(context, ledger::ackFloor, ledger::readable);
    this.batches = parts.add(new BatchSource(context, ledger, deferred));
    this.deferredScan = parts.add(new DeferredScan(context, ledger, reader, deferred));
    this.oldest = parts.add(new OldestMessage(context, ledger, reader, batches, times, this.stats));
    this.giveUps = new GiveUps(context, this.stats);
    this.rate = parts.add(new ChannelRate(context, ledger));
    this.order = parts.add(new ChannelOrder(context, ledger, reader));
    this.waiting = parts.add(new WaitingBatches(topic, ledger));
    this.redeliveries = new MessageFetch(context, reader, new Redelivered(), waiting);
    ledger.order().hashes(offset -> order.hash(filtered, offset));
    ledger
        .reminders()
        .use(context.spec().canceled(), offset -> filtered.metadata().headers().keyOf(offset));
    this.monitor = new OrderingMonitor(context, ledger, reader, stats);
    applyTimeLimits(startedMillis);
    this.due = parts.add(new DueMessages(context, ledger, reader));
    times.copies(due.copies::find);
    this.memory = parts.add(new ChannelMemory(context, ledger, deferred, times));
    this.deliveryMemory = new DeliveryMemory(topic);
    this.outboxes = new Outboxes(partition, ledger, deliveryMemory);
    this.settlements = new Settlements(partition, ledger, outboxes, new Settled());
  }

  /** Adds a consumer; {@code delivered} is told the number of messages in each delivery to it. */
  void add(Subscriber consumer, LongConsumer delivered) {
    outboxes.add(consumer, delivered);
    ledger.filter(consumer.id(), filters.add(consumer));
    filtersMayHaveChanged();
  }

  private void filtersMayHaveChanged() {
    if (filters.numbers() != filtersApplied) {
      filtersApplied = filters.numbers();
      filteredSinceMillis = NodeClock.millis();
      applyFilters(false);
    }
  }

  private void applyFilters(boolean finishUnwanted) {
    isFinishingUnwanted = finishUnwanted;
    ledger.filter(filters.isAny() ? this::passed : ChannelLedger.Filters.NONE, finishUnwanted);
  }

  private long passed(long offset) {
    String headers = filtered.metadata().headers().of(offset);
    work.spend(filters.cost(headers));
    return filters.passed(headers);
  }

  /** When to start finishing messages that match no filter; Long.MAX_VALUE if none is scheduled. */
  private long finishUnwantedFromMillis() {
    return finishesUnwanted && !isFinishingUnwanted && filters.isAny()
        ? filteredSinceMillis + RECONNECT_MILLIS
        : Long.MAX_VALUE;
  }

  void configure(ChannelSettings settings, int partitions) {
    finishesUnwanted = settings.unwanted() == Unwanted.FINISH;
    applyFilters(false);
    order.configure(settings);
    rate.configure(settings, partitions);
    isSkipping = settings.skip();
    envelope = settings.envelope() == Envelope.CLOUDEVENTS ? new CloudEvents(topic) : null;
    settlements.configure(topic, context.spec().name(), settings);
  }

  boolean isSkipping() {
    return isSkipping;
  }

  void remove(long consumer) {
    Subscriber gone = outboxes.remove(consumer);
    if (gone != null) {
      filters.remove(gone);
      filtersMayHaveChanged();
    }
    if (ledger.consumerCount() == 0) {
      batches.release(); // the next consumer may not subscribe for a long time
      waiting.release();
    }
  }

  /** Sends a final message to all consumers, and frees everything. */
  void end(ConnectionMessage last) {
    outboxes.end(last);
    reader.release();
    parts.release();
  }

  void tailAdvanced(ChannelProtocol.TailAdvanced advanced) {
    stats.add(MESSAGES, batches.tailAdvanced(advanced));
  }

  /**
   * Lets the channel read the log up to {@code offset} after recovery. These messages are added to
   * the message count only if the channel is new.
   */
  void recoveredTo(long offset, boolean isNew) {
    long added = batches.makeReadable(offset);
    stats.add(MESSAGES, isNew ? added : 0);
  }

  /** Restores the counters that the previous leader had. Call it after {@link #recoveredTo}. */
  void continueCounters(long startOffset) {
    // Both counts of the messages for other channels can be too low. The ledger omits those that
    // an administrator emptied or skipped, and the index omits those that retention has deleted.
    long foreign =
        Math.max(
            ledger.skippedCount() + batches.foreignCount(ledger.readOffset(), batches.readableTo()),
            batches.foreignCount(startOffset, batches.readableTo()));
    stats.continueFrom(
        MESSAGES, context.spec().restores().count(startOffset, batches.readableTo()) - foreign);
    stats.continueFrom(REQUEUED, ledger.counters().requeued());
    stats.continueFrom(TIMED_OUT, ledger.counters().timedOut());
  }

  void makeReadable(ChannelProtocol.ReadableTo readable) {
    stats.add(MESSAGES, batches.makeReadable(readable));
    deferredScan.include(readable.uncounted(), readable.offset());
  }

  /** Sets the maximum age of delivered messages; zero = unlimited. */
  void ttl(Duration ttl) {
    ttlMillis = ttl.toMillis();
    expiry.ttl(ttl);
    order.expiry.ttl(ttl);
  }

  boolean hasTtl() {
    return ttlMillis > 0;
  }

  /**
   * Enforces the TTL and the limit on delays, unless the clock, which has just been read, is in
   * doubt.
   */
  void applyTimeLimits(long now) {
    ledger.trustClock(NodeClock.isTrusted(), now);
    ledger.ttl(hasTtl() && NodeClock.mayExpire(ttlMillis) ? ttlMillis : 0);
    long seemsExpiredTo = hasTtl() ? NodeClock.seemsExpiredTo(ttlMillis, now) : 0;
    if (ledger.order().withholdTo(seemsExpiredTo, NodeClock.misdatedFromMillis(), now)) {
      order.expiry.foundExpired(); // the TTL of the messages behind the withheld ones runs again
    }
  }

  /**
   * Corrects a timestamp from a batch. If an incorrect clock dated the batch in the future, the
   * batch is treated as if it had been published when the channel started.
   */
  private long capped(long millis, MessageBatch batch, long now) {
    long published = batch.publishedMillis();
    return NodeClock.isFuture(published, now) ? millis - published + startedMillis : millis;
  }

  void suspend(boolean suspends) {
    isSuspended = suspends;
  }

  /** Tells the ledger how many messages of this size fit the rate limits and free memory. */
  private void limitRate(long now, long messageBytes) {
    if (isSuspended) {
      ledger.allow(0);
      return;
    }
    // If a large message did not fit in memory, deliver nothing until there is room for it.
    // Otherwise, the channel would keep rereading a message that it cannot deliver yet.
    long sentBytes = envelope == null ? messageBytes : CloudEvents.estimateBytes(messageBytes);
    long wanted = Math.max(sentBytes, awaitedBytes);
    int fitting = deliveryMemory.allowance(wanted);
    awaitedBytes = fitting == Integer.MAX_VALUE ? 0 : wanted;
    ledger.allow(Math.min(fitting, rate.allowance().allowed(messageBytes, now)));
  }

  /** When to try again if a rate limit, low memory or a suspension is delaying deliveries. */
  private long nextAllowedMillis() {
    if (depth() == 0) {
      return Long.MAX_VALUE;
    }

    return isSuspended || memory.isThrottling() || awaitedBytes > 0
        ? NodeClock.millis() + Timeouts.DELIVERY_RETRY.toMillis()
        : rate.nextRefillMillis();
  }

  /** Time of the next check for messages that are due, timed out or expired. */
  long nextWakeMillis() {
    long next = Math.min(ledger.nextWakeMillis(), parts.nextWakeMillis());
    next = Math.min(next, finishUnwantedFromMillis());
    next = ledger.trustsClock() ? next : Math.min(next, NodeClock.millis() + CLOCK_CHECK_MILLIS);
    next = Math.min(next, ledger.scheduleLimits(batches.hasUnread() && !batches.isStalled()));
    return isCaughtUp() ? next : Math.min(next, nextBacklogCheckMillis());
  }

  /**
   * When a channel without consumers must next check for expired messages. Returns 0 if the channel
   * must not be passivated: either some of its state exists only in memory, or its cursor is large.
   */
  long nextWorkMillis() {
    oldest.expedite();
    publishStats();
    if (ledger.deferredCount() > 0 || ledger.parked().count() > 0 || parts.mustStayInMemory()) {
      return 0;
    }
    return ledger.isPaused()
        ? Long.MAX_VALUE
        : Math.min(
            order.nextWakeMillis(),
            expiry.nextMillis(batches.hasUnread(), ledger.readyCount() > 0));
  }

  private long nextBacklogCheckMillis() {
    long next = nextAllowedMillis();
    if (ledger.isPaused()) {
      return next;
    }
    // No expiry check is needed while a consumer is ready, because delivery checks the TTL.
    boolean areUnreadLeft = batches.hasUnread() && (!ledger.wantsUnread() || filters.isAny());
    boolean areReadyLeft = ledger.readyCount() > 0 && (ledger.capacity() == 0 || filters.isAny());
    return Math.min(next, expiry.nextMillis(areUnreadLeft, areReadyLeft));
  }

  /** Skips the messages at these offsets, now or when the channel reaches them. */
  void lose(OffsetRanges offsets) {
    ledger.lose(offsets);
    batches.offsetsLost();
    offered = null;
    outboxes.publishAll();
  }

  /** Drops all readable messages below {@code upTo}; returns how many were unfinished. */
  long dropBelow(long upTo) {
    boolean isReadingThere = ledger.readOffset() < upTo;
    long end = Math.min(upTo, batches.readableTo());
    OffsetRanges gaps = context.spec().restores().gaps().within(ledger.readOffset(), end);
    long dropped = 0;
    for (int n = 0; n < gaps.rangeCount(); n++) { // offset gaps must not count as dropped
      dropped += ledger.dropBelow(gaps.start(n), batches.foreign);
      ledger.skipUnread(gaps.end(n));
    }
    dropped += ledger.dropBelow(end, batches.foreign);
    if (isReadingThere) {
      batches.release();
    }
    return dropped;
  }

  /** Resumes after a seek; {@code readTo} is the read position before it. */
  void restart(long readTo) {
    replayedTo = Math.max(replayedTo, readTo);
    batches.release();
    offered = null;
    deferredScan.rewound(readTo);
    outboxes.publishAll();
    publishStats(); // the caller may read the statistics immediately
  }

  /** Delivers messages to all consumers that are ready. */
  void dispatch() {
    long now = NodeClock.millis();
    if (now >= finishUnwantedFromMillis()) {
      applyFilters(true);
    }
    memory.limit();
    batches.skipUndeliverable();
    if (ledger.limitConsumers(now)) {
      outboxes.publishAll();
    }
    ledger.isolateSuspects(batches.hasUnread() && !batches.isStalled());
    outboxes.announceReservations();
    if (!isCaughtUp()) {
      offerWaiting(now);
    }
    order.proceed(now);
    if (!waiting.isEmpty()) {
      waiting.trim(ledger.ackFloor(), now);
    }
    due.trim(now);
    filtered = null; // a batch can be large, and the next round may not start for a long time
    offered = batches.isBufferEmpty() ? null : offered;
    outboxes.send();
    if (rate.isBorrowing()) {
      boolean isOpen = ledger.consumerCount() > 0 && !ledger.isPaused() && !isSuspended;
      rate.borrow(isOpen && needsTokens(), now);
    }
    confirmReadyCounts();
  }

  /**
   * Whether every message has been delivered. If so, rate limiting, filtering, expiry and
   * redelivery can be skipped.
   */
  private boolean isCaughtUp() {
    return batches.isExhausted() && ledger.isAllInFlight();
  }

  /** Offers redeliveries and unread messages to the ledger, and requests the next batch. */
  private void offerWaiting(long now) {
    applyTimeLimits(now);
    if (isSkipping) {
      discard(Discards.Reason.SKIPPED, this::skipBacklog);
    }

    limitRate(now, 1);
    redeliver(now);
    for (MessageBatch batch = batches.next(); batch != null; batch = batches.next()) {
      int count = (int) (Math.min(batch.endOffset(), batches.readableTo()) - ledger.readOffset());
      count = Math.min(count, messagesPerOffer(batch));
      long published = batch.publishedMillis();
      Origins origins = batch.metadata().headers().origins();
      if (!origins.isEmpty()) { // restored messages differ in their age and attempts
        count =
            (int) Math.min(count, origins.nextChange(ledger.readOffset()) - ledger.readOffset());
        published = Math.min(published, batch.deliverableMillis(ledger.readOffset()));
      }
      published = capped(published, batch, now);
      if (work.isOver() || offer(batch, count, published, now) < count) {
        expiry.firstUnread(published, now);
        break;
      }
      expiry.unreadMoved();
    }
    redeliver(now); // use any consumer capacity that the new messages left over
    boolean isAgeWanted = batches.hasUnread() && !ledger.isPaused() && expiry.isTimeForUnread(now);
    if (isAgeWanted) {
      expiry.askedForUnread(now);
    }
    batches.readAhead(isAgeWanted);
    if (ledger.readOffset() < replayedTo) {
      batches.probeGap();
    }
    if (!ledger.isPaused()) {
      due.read(now);
    }
  }

  private void skipBacklog() {
    ledger.order().skipWaiting();
    if (batches.hasUnread()) {
      ledger.skipUnread(batches.readableTo(), Outcome.SKIPPED);
      batches.release();
    }
  }

  /** Runs an action, and counts the unfinished messages that it removes. */
  void discard(Discards.Reason reason, Runnable action) {
    long before = unfinished();
    action.run();
    context.discarded(reason, before - unfinished());
  }

  private long unfinished() {
    return depth() + deferred() + ledger.inFlightCount();
  }

  /** How many messages to offer the ledger at once. CPU time and memory are checked in between. */
  private int messagesPerOffer(MessageBatch batch) {
    long most = (long) WorkSlice.UNITS / unitsPerMessage();
    if (envelope != null) {
      long eventBytes = CloudEvents.estimateBytes(batch.sizeBytes() / batch.count());
      most = Math.min(most, Math.min(WorkSlice.UNITS, Subscriber.UNWRITTEN_BYTES_MAX) / eventBytes);
    }
    return (int) Math.max(1, most);
  }

  private int unitsPerMessage() {
    return WorkSlice.MESSAGE_UNITS + (filters.isAnySelective() ? ledger.consumerCount() : 0);
  }

  /** Replies to RDY commands. Call it after delivering, as the replies carry in-flight counts. */
  private void confirmReadyCounts() {
    if (!outboxes.isAnyInterested()) {
      return;
    }
    boolean isOpen = !ledger.isPaused() && !isSuspended && !isRateLimited();
    boolean isAnyDeliverable = isOpen && isAnyDeliverable();
    Isolation isolation = ledger.isolation();
    outboxes.confirmReadyCounts(
        isAnyDeliverable || (isOpen && isolation.waitingCount() > 0),
        consumer -> (isAnyDeliverable && waitsFor(consumer)) || isolation.isAnyFor(consumer));
  }

  /** Messages that match no consumer's filter must not take tokens from other partitions. */
  private boolean needsTokens() {
    Isolation isolation = ledger.isolation();
    return (isolation.waitingCount() > 0
            && outboxes.consumers().stream().anyMatch(each -> isolation.isAnyFor(each.id())))
        || (isAnyDeliverable()
            && (!filters.isAny()
                || outboxes.consumers().stream().anyMatch(each -> waitsFor(each.id()))));
  }

  private boolean isRateLimited() {
    return rate.allowance().isExhausted();
  }

  /** Whether any of the waiting messages may be for this consumer. */
  private boolean waitsFor(long consumer) {
    return !filters.isAny() || isAnyUnchecked() || ledger.isAnyWaitingFor(consumer);
  }

  /** Whether a message could be delivered now if a consumer were ready. */
  private boolean isAnyDeliverable() {
    return isAnyUnchecked()
        || ledger.readyCount() > ledger.isolation().waitingCount()
        || ledger.parked().isAnyDeliverable(NodeClock.millis());
  }

  /** Whether there are upcoming messages that have not been checked against the filters yet. */
  private boolean isAnyUnchecked() {
    return (!ledger.order().stopsReading() && !batches.isStalled() && batches.unread() > 0)
        || ledger.order().isAboutToRelease();
  }

  /** The backlog: messages that are neither finished, in flight nor deferred. */
  long depth() {
    return batches.unread() + ledger.waitingCount() + parkedDue();
  }

  /** Number of deferred messages, read or unread. */
  long deferred() {
    long parked = ledger.parked().count() - parkedDue();
    return ledger.deferredCount() + parked + batches.unreadDeferred();
  }

  private long parkedDue() {
    return ledger.parked().count() == 0 ? 0 : ledger.parked().dueCount(NodeClock.millis());
  }

  private int offer(MessageBatch batch, int count, long publishedMillis, long now) {
    if (offered == null || batch.bytes() != offered.bytes() || walkedOffset > ledger.readOffset()) {
      offered = batch;
      walkedOffset = batch.baseOffset();
      walkedPosition = batch.from();
      times.note(batch);
      noteDelay(batch.deferrals().latestDueMillis(), batch);
    }
    limitRate(now, (batch.to() - batch.from()) / (batch.endOffset() - batch.baseOffset()));
    deliveredCount = 0;
    filtered = batch;
    long spentBefore = work.spent();
    long first = ledger.readOffset();
    Origin origin = batch.origin(first);
    boolean isTried = origin != null && origin.attempts() > 0 && first >= replayedTo;
    int taken =
        isTried
            ? ledger.offerTried(count, origin, batch.deferrals(), publishedMillis, now)
            : ledger.offer(first, count, batch.deferrals(), publishedMillis, now, this::deliver);
    // If the ledger accepted no message, refund the CPU time that this attempt was charged.
    // Otherwise, repeated attempts would use up the channel's CPU budget.
    work.spend(taken == 0 ? spentBefore - work.spent() : (long) taken * unitsPerMessage());
    if (deliveredCount > 0 && batch.baseOffset() >= replayedTo) {
      long published = MessageFrame.timestampNanos(batch.bytes(), batch.from());
      durations.delivered().add(NodeClock.nanos() - published, deliveredCount);
    }
    if (taken > 0 && ledger.order().isOn()) {
      waiting.add(batch, false);
    }
    if (isTried) {
      redeliver(now); // before later messages take the consumers' capacity
    }
    outboxes.pauseOverfull();
    return taken;
  }

  /** Both times come from the same clock, so the delay is right even if that clock was wrong. */
  private void noteDelay(long dueMillis, MessageBatch batch) {
    if (dueMillis > 0) {
      ledger.noteDelay(dueMillis - batch.publishedMillis());
    }
  }

  private void deliver(long consumer, long firstOffset, int count) {
    int from = offered.skip(walkedPosition, (int) (firstOffset - walkedOffset));
    walkedOffset = firstOffset + count;
    deliveredCount += count;
    int to = walkedOffset == offered.endOffset() ? offered.to() : offered.skip(from, count);
    walkedPosition = to;
    addToOutbox(consumer, new FrameSlice(offered.bytes(), from, to, count), firstOffset, offered);
  }

  /**
   * Starts to redeliver requeued messages. If no consumer is ready, it periodically fetches the
   * oldest ones anyway, to check whether they have expired.
   */
  private void redeliver(long now) {
    if (work.isOver()
        || ledger.isAllInFlight()
        || redeliveries.isBusy()
        || ledger.redeliverable(now) == 0) {
      return;
    }
    boolean mayExpire = ledger.capacity() == 0 || filters.isAny();
    if (mayExpire && expiry.isTimeForWaiting(now)) {
      expiry.checkedWaiting(now);
      redeliveries.begin(ledger.takeOldest(REDELIVERIES_MAX));
    } else {
      int max = ledger.order().isOn() && !filters.isAny() ? RELEASED_MAX : REDELIVERIES_MAX;
      redeliveries.begin(
          ledger.takeRedeliveries(max, batches.hasUnread() && !batches.isStalled(), now));
    }
  }

  /** Delivers each requeued message to a consumer and increments its attempt count. */
  private final class Redelivered implements MessageFetch.Receiver {
    @Override
    public MessageCopy copyOf(long offset) {
      return due.copies.find(offset);
    }

    @Override
    public void take(long offset, MessageBatch batch, int position) {
      due.prefetch.missed(offset, batch, position);
      takeCached(offset, batch, position);
    }

    @Override
    public void takeCached(long offset, MessageBatch batch, int position) {
      if (copyOf(offset) == null) {
        times.note(batch);
      }
      filtered = batch;
      long now = NodeClock.millis();
      applyTimeLimits(now);
      boolean isForIt = batch.metadata().isFor(context.spec().name());
      long dueMillis = batch.deferrals().dueMillisOf(offset);
      noteDelay(dueMillis, batch);
      long born = capped(batch.deliverableMillis(offset), batch, now);
      if (!ledger.admit(offset, isForIt, dueMillis, now)) {
        if (ledger.order().isExpired(born, now)) {
          // Check again once its key is known. After a passivation, it would be unknown again.
          expiry.foundExpired();
        }
        return;
      }
      limitRate(now, MessageFrame.next(batch.bytes(), position) - position);
      Redelivery outcome =
          ledger.redeliver(
              offset,
              born,
              now,
              (consumer, delivered, attempts) -> {
                if (attempts > 1
                    && ledger.view().failures(offset) + 1 >= Stuck.RETRYING_FROM_ATTEMPT) {
                  stats.set(RETRIED_AT, TimeUnit.MILLISECONDS.toNanos(now));
                }
                addToOutbox(consumer, frame(batch, position, attempts), offset, batch);
              });
      if (outcome == Redelivery.EXPIRED) {
        expiry.foundExpired();
        order.expiry.foundExpired();
      }
    }

    @Override
    public boolean lost(long offset) {
      return ledger.skip(offset);
    }

    @Override
    public void unreadable(long offset) {
      ledger.unreadable(offset);
    }
  }

  private static FrameSlice frame(MessageBatch batch, int at, int attempts) {
    if (attempts == 1) {
      return new FrameSlice(batch.bytes(), at, MessageFrame.next(batch.bytes(), at), 1);
    }
    byte[] copy = MessageFrame.withAttempts(batch.bytes(), at, attempts);
    return new FrameSlice(copy, 0, copy.length, 1);
  }

  private void addToOutbox(long consumer, FrameSlice slice, long firstOffset, MessageBatch batch) {
    rate.used(slice.count(), slice.sizeBytes());
    Headers headers = batch.metadata().headers();
    FrameSlice stamped = slice.withTimestamps(firstOffset, headers);
    FrameSlice sent = envelope == null ? stamped : stamped.wrapped(firstOffset, batch, envelope);
    work.spend(envelope == null ? 0 : sent.sizeBytes());
    outboxes.queue(consumer, sent, firstOffset, headers);
  }

  void settle(long consumer, Settlement settlement, long writtenBytes) {
    Outbox outbox = outboxes.get(consumer);
    if (outbox == null) {
      return;
    }
    outboxes.settled(outbox, writtenBytes);
    List<Failure> failures = settle(outbox, settlement);
    if (!failures.isEmpty()) {
      outbox.tell(new SettleFailed(failures));
    }
  }

  /** Settles a message for a polling client; false if it is not in flight to that client. */
  boolean settlePolled(long consumer, byte kind, long offset, long argument) {
    Outbox outbox = outboxes.get(consumer);
    if (outbox == null || !outbox.consumer.isPolled()) {
      return false;
    }
    Settlement settlement = new Settlement();
    settlement.add(kind, offset, argument);
    boolean isSettled = settle(outbox, settlement).isEmpty();
    if (isSettled) {
      outboxes.settledOverHttp(outbox);
    }
    return isSettled;
  }

  boolean fail(FailMessages request, long offset) {
    memory.limit();
    return settlements.fail(request, offset, NodeClock.millis());
  }

  private List<Failure> settle(Outbox outbox, Settlement settlement) {
    memory.limit();
    long finishedBefore = ledger.finishCount();
    long firstFinished = firstFinished(settlement);
    List<Failure> failures = settlements.apply(outbox, settlement, NodeClock.millis());
    if (firstFinished != PublishTimes.UNKNOWN) {
      long delay = NodeClock.nanos() - firstFinished;
      long finished = ledger.finishCount() - finishedBefore;
      durations.finished().add(delay, finished);
      finishDelays.add(delay, finished, NodeClock.monotonicNanos());
    }
    return failures;
  }

  private final class Settled implements Settlements.Listener {
    /** Records the latency from a message's publish to its FIN, which has just arrived. */
    @Override
    public void finished(long offset) {
      if (latency != null && offset >= replayedTo) {
        long published = times.publishedNanos(offset);
        if (published != PublishTimes.UNKNOWN) {
          latency.add(NodeClock.nanos() - published, 1, NodeClock.monotonicNanos());
        }
      }
      due.copies.remove(offset);
    }

    @Override
    public void gaveUp(long offset, Subscriber consumer, GiveUps.Fate fate) {
      giveUps.add(offset, consumer.stats(), fate);
    }

    @Override
    public void rejectedDelay() {
      memory.rejectedDelay();
    }

    @Override
    public void cutDelay(long requestedMillis) {
      String ending = CUT_DELAYS.suffix(NodeClock.monotonicNanos());
      if (ending != null) {
        context
            .log()
            .warn(
                "{}: a consumer requeued a message for {} ms, so it waits only for"
                    + " --max-req-timeout{}",
                context.spec(),
                requestedMillis,
                ending);
      }
    }
  }

  /** The publish time of the message in the first FIN of a batch of commands. */
  private long firstFinished(Settlement settlement) {
    for (int n = 0; n < settlement.size(); n++) {
      if (settlement.kind(n) == Settlement.FINISH) {
        long offset = settlement.offset(n);
        return offset < replayedTo ? PublishTimes.UNKNOWN : times.bornNanos(offset);
      }
    }
    return PublishTimes.UNKNOWN;
  }

  void publishStats() {
    long depth = depth();
    stats.set(DEPTH, depth);
    stats.set(IN_FLIGHT, ledger.inFlightCount());
    stats.set(DEFERRED, deferred());
    stats.set(FINISHED, earlier.value(FINISHED) + ledger.finishCount());
    stats.set(REQUEUED, earlier.value(REQUEUED) + ledger.requeueCount());
    stats.set(TIMED_OUT, earlier.value(TIMED_OUT) + ledger.timeoutCount());
    stats.set(DROPPED, ledger.droppedCount());
    stats.set(DEAD_LETTERED, ledger.deadLetteredCount());
    stats.set(EXPIRED, ledger.expiredCount());
    reportDiscards();
    monitor.update(depth);
    times.forgetBelow(ledger.ackFloor());
    oldest.update(depth + ledger.inFlightCount() == 0);
    memory.recount(batches.hasUnread());
    stats.set(OBSTACLES, depth == 0 ? 0 : obstacles());
  }

  private long obstacles() {
    return Obstacle.SUSPENDED.bitIf(isSuspended || ledger.isPaused())
        | Obstacle.UNREADABLE.bitIf(batches.isStalled() || reader.isAnyUnreadable())
        | Obstacle.RATE_LIMIT.bitIf(isRateLimited() || ledger.isWindowFull())
        | Obstacle.MEMORY.bitIf(awaitedBytes > 0 || ledger.isLowOnMemory())
        | Obstacle.NO_CAPACITY.bitIf(ledger.capacity() == 0)
        | Obstacle.DEAD_LETTERS.bitIf(ledger.hasDeadLetters())
        | Obstacle.FILTERS.bitIf(filters.isAny());
  }

  private void reportDiscards() {
    reportedDead = report(Discards.Reason.DEAD_LETTERED, reportedDead, stats.value(DEAD_LETTERED));
    reportedExpired = report(Discards.Reason.EXPIRED, reportedExpired, stats.value(EXPIRED));
    reportedUnwanted = report(Discards.Reason.FILTERED, reportedUnwanted, ledger.unwantedCount());
    reportedCanceled =
        report(Discards.Reason.CANCELED, reportedCanceled, ledger.reminders().canceledCount());
  }

  private long report(Discards.Reason reason, long reported, long count) {
    context.discarded(reason, count - reported);
    return count;
  }
}
