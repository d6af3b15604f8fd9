package io.herald.broker.channel;

import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import io.herald.broker.api.Subscriber;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.ChannelLedger.MessageObserver;
import io.herald.broker.delivery.MemoryPressure;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.timeline.MessageEvent;
import io.herald.persistence.timeline.Timeline;
import io.herald.persistence.timeline.TimelineAppended;
import io.herald.persistence.timeline.TimelineEntry;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Stores the timelines of traced messages, batched and flushed like the changes of a {@link
 * ChannelCursor}. Inactive while tracing is off. Runs in its {@link Channel}.
 *
 * <p>The offset of a message determines whether it is traced, so its timeline is either complete or
 * absent.
 */
final class TimelineRecorder implements MessageObserver, ChannelParts.Part {
  /** Maximum number of trace entries per channel and partition; the newest are retained. */
  private static final int ENTRIES_MAX = 10_000;

  /** The smaller entry limit that applies while channels use more than half of their budget. */
  private static final int ENTRIES_SHORT = 50;

  /** Heap size of an entry, including its strings. */
  private static final int ENTRY_BYTES = 200;

  /** Measured heap size of the actor that stores the entries. */
  private static final int KEEPER_BYTES = 6 << 10;

  /** Maximum length of a client ID, which is repeated in every entry. */
  private static final int CLIENT_ID_LENGTH_MAX = 64;

  private static final int ENTRIES_PER_EVENT_MAX = 5_000;

  /** A multiplier that hashes offsets, so that the traced messages are spread evenly. */
  private static final long MIX = 0x9E37_79B9_7F4A_7C15L;

  private final ChannelContext context;
  private final HeapBudget budget;
  private final ChannelLedger ledger;
  private final Outboxes outboxes;
  private final Deque<TimelineEntry> pending = new ArrayDeque<>();
  private final List<Runnable> waiting = new ArrayList<>();
  private final List<Runnable> drainers = new ArrayList<>();
  private KeptState<TimelineAppended, Timeline> kept; // null until tracing is enabled
  private int oneIn; // 0 = tracing is off
  private boolean isFlushScheduled;
  private boolean isStoreFailing; // the last read or write of the timeline failed
  private long storedEntries;
  private long countedBytes; // bytes currently charged to the budget

  TimelineRecorder(ChannelContext context, ChannelLedger ledger, Outboxes outboxes) {
    this.context = context;
    this.budget = HeapBudget.CHANNELS.of(context.spec().partition().topic());
    this.ledger = ledger;
    this.outboxes = outboxes;
  }

  /** Traces one in {@code oneMessageIn} messages from now on; 0 = none. */
  void trace(int oneMessageIn) {
    oneIn = oneMessageIn;
    ledger.observer(oneIn == 0 ? null : this);
    if (oneIn > 0) {
      startKeeper();
    }
  }

  /** Starts the actor that stores the entries, unless memory is low. Returns whether it runs. */
  private boolean startKeeper() {
    if (kept != null || entriesMax() < ENTRIES_MAX) {
      return kept != null;
    }
    Consumer<EventKeeper.Reply<Timeline>> replies =
        EventKeeper.replies(
            context.actor(), reply -> new Channel.Resumed(() -> onKeeperReplied(reply)));
    Behavior<EventKeeper.Command<TimelineAppended>> keeper =
        context.spec().isVolatile()
            ? EventKeeper.ephemeral(Timeline.EMPTY, Timeline::apply, replies)
            : EventKeeper.durable(
                context.spec().timelinePersistenceId(),
                context.shared().plugins(),
                Timeline.EMPTY,
                Timeline::apply,
                replies);
    kept =
        KeptState.outlivingLease(
            context.actor().spawn(keeper, "timeline", DispatcherSelector.sameAsParent()),
            context.leaderEpoch());
    count();
    return true;
  }

  @Override
  public void onEvent(MessageEvent what, long offset, long consumer, int attempts) {
    if (!isTraced(offset) || !startKeeper()) {
      return;
    }
    Subscriber client = consumer == NO_CONSUMER ? null : outboxes.consumer(consumer);
    ClientStats stats = client == null ? null : client.stats();
    pending.add(
        new TimelineEntry(
            offset,
            NodeClock.millis(),
            what,
            attempts,
            stats == null ? "" : shortened(stats.identity().clientId()),
            stats == null ? "" : stats.remoteAddress()));
    for (int most = entriesMax(); pending.size() > most; ) {
      pending.removeFirst();
    }
    count();
    scheduleFlush();
  }

  private static String shortened(String clientId) {
    return clientId.substring(0, Math.min(clientId.length(), CLIENT_ID_LENGTH_MAX));
  }

  /** The entry limit. It drops sharply under memory pressure, because delivery matters more. */
  private int entriesMax() {
    return switch (MemoryPressure.of(budget.effectiveBytes(0), budget.bytesMax())) {
      case NONE -> ENTRIES_MAX;
      case MODERATE, HIGH -> ENTRIES_SHORT;
      case SEVERE, EXCEEDED -> 0;
    };
  }

  private void count() {
    long bytes = KEEPER_BYTES + (storedEntries + pending.size()) * ENTRY_BYTES;
    countedBytes = budget.recountChannel(countedBytes, bytes);
  }

  boolean isWriting() {
    return kept != null && (kept.isWriting() || !pending.isEmpty());
  }

  @Override
  public void release() {
    countedBytes = budget.recount(countedBytes, 0);
  }

  private boolean isTraced(long offset) {
    return oneIn == 1 || Long.remainderUnsigned((offset * MIX) >>> Integer.SIZE, oneIn) == 0;
  }

  private void scheduleFlush() {
    if (!isFlushScheduled && !pending.isEmpty() && !kept.isWriting()) {
      isFlushScheduled = true;
      Channel.Resumed flush =
          new Channel.Resumed(
              () -> {
                isFlushScheduled = false;
                flush();
                scheduleFlush();
              });
      context
          .timers()
          .startSingleTimer(this, flush, context.shared().store().cursorFlushInterval());
    }
  }

  private void onKeeperReplied(EventKeeper.Reply<Timeline> reply) {
    kept.replied(reply);
    storedEntries = kept.state() == null ? 0 : kept.state().entryCount();
    count();
    waiting.forEach(Runnable::run);
    waiting.clear();
    isStoreFailing = reply.isFailure();
    if (!drainers.isEmpty()) {
      continueDraining();
    }
    scheduleFlush();
  }

  /** Stores all entries, then runs {@code then}. Does not wait for a store that is failing. */
  void drain(Runnable then) {
    drainers.add(then);
    continueDraining();
  }

  private void continueDraining() {
    if (kept != null && !isStoreFailing && context.leaderEpoch().isValid()) {
      flush();
      if (kept.isWriting() || !pending.isEmpty()) {
        return;
      }
    }
    List<Runnable> answered = List.copyOf(drainers);
    drainers.clear();
    answered.forEach(Runnable::run);
  }

  /** Stores the new entries, if the store is available. */
  private void flush() {
    if (pending.isEmpty()
        || kept.isWriting()
        || kept.state() == null
        || !context.leaderEpoch().isValid()) {
      return;
    }
    List<TimelineEntry> entries = new ArrayList<>();
    while (entries.size() < ENTRIES_PER_EVENT_MAX && !pending.isEmpty()) {
      entries.add(pending.removeFirst());
    }
    kept.persist(
        List.of(new TimelineAppended(entries, Math.max(ENTRIES_SHORT, entriesMax()))),
        () -> {},
        () -> {
          for (int n = entries.size() - 1; n >= 0; n--) {
            pending.addFirst(entries.get(n));
          }
        });
  }

  /** Reads a message's timeline, oldest entry first. Empty if the store fails or memory is low. */
  void timeline(long offset, Consumer<List<TimelineEntry>> then) {
    if (!startKeeper()) {
      then.accept(List.of());
    } else if (kept.state() == null) {
      waiting.add(() -> then.accept(kept.state() == null ? List.of() : entries(offset)));
    } else {
      then.accept(entries(offset));
    }
  }

  /** A message's stored and unstored entries, without the duplicates left by a failed write. */
  private List<TimelineEntry> entries(long offset) {
    Stream<TimelineEntry> unstored =
        Stream.concat(kept.pending().flatMap(event -> event.entries().stream()), pending.stream());
    return Stream.concat(
            kept.state().of(offset).stream(), unstored.filter(entry -> entry.offset() == offset))
        .distinct()
        .toList();
  }
}
