package io.herald.broker.channel;

import akka.Done;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.pattern.StatusReply;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.Seek;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.keeper.SnapshotSchedule;
import io.herald.broker.request.StoredCursor;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.cursor.CursorEvent;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorEmptied;
import io.herald.persistence.cursor.CursorEvent.CursorLeased;
import io.herald.persistence.cursor.CursorEvent.CursorOpened;
import io.herald.persistence.cursor.CursorEvent.CursorRewound;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.Lease;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Stores the progress of a channel on one partition: which messages are finished, and how often the
 * others were delivered. Changes are batched and flushed at most once per interval, one flush at a
 * time. For a volatile channel nothing is stored, and flushes succeed immediately. Runs in its
 * {@link Channel}. A channel that has never had a message stores nothing.
 *
 * <p>A write is valid only if this node still leads the partition when the write completes, because
 * another node may have loaded the cursor in the meantime. While leadership is uncertain, changes
 * are not flushed.
 */
final class ChannelCursor {
  record Answered(EventKeeper.Reply<CursorState> reply) implements ChannelProtocol.Command {}

  enum FlushTick implements ChannelProtocol.Command {
    INSTANCE
  }

  private static final SnapshotSchedule<CursorEvent, CursorState> SNAPSHOTS =
      new SnapshotSchedule<>(1000, CursorEvent::entryCount, CursorState::entryCount);

  /** A flush is split into several writes if any of its lists has more offset ranges than this. */
  private static final int WRITE_RANGES_MAX = 50_000;

  /** Delivery pauses if progress cannot be stored for this long, because a failover may follow. */
  private static final long LATE_NANOS = TimeUnit.SECONDS.toNanos(1);

  static final String NOT_LEADER = "this node may no longer lead the partition; try again";

  private final ActorContext<ChannelProtocol.Command> context;
  private final TimerScheduler<ChannelProtocol.Command> timers;
  private final String persistenceId; // empty for a volatile channel
  private final PersistencePlugins plugins;
  private final Duration interval; // minimum time between flushes
  private final CursorOpened start; // initial position if no cursor is stored
  private final AtomicLong progress; // the persisted ack floor
  private final LeaderEpoch leaderEpoch;
  private final List<Runnable> drainers = new ArrayList<>();
  private final List<Runnable> afterFlush = new ArrayList<>(); // of the next flush
  private KeptState<CursorEvent, CursorState> kept; // null for a volatile channel
  private CursorState opened;
  private CursorState unstored; // initial state; null once an event may have been stored
  private long tail;
  private boolean isFlushing;
  private boolean hasPartFailed; // whether one write of the current flush has failed
  private long unstoredSince; // when the first unconfirmed flush began, in nanos; 0 if none
  private boolean isFlushScheduled;
  private boolean isSeeking;
  private int suspensions; // see suspend()

  ChannelCursor(
      ActorContext<ChannelProtocol.Command> context,
      TimerScheduler<ChannelProtocol.Command> timers,
      String persistenceId,
      PersistencePlugins plugins,
      Duration interval,
      CursorOpened start,
      AtomicLong progress,
      LeaderEpoch leaderEpoch) {
    this.context = context;
    this.timers = timers;
    this.persistenceId = persistenceId;
    this.plugins = plugins;
    this.interval = interval;
    this.start = start;
    this.progress = progress;
    this.leaderEpoch = leaderEpoch;
  }

  /** Loads the stored cursor; {@code logTail} is the end of the log. */
  void open(long logTail) {
    tail = logTail;
    Consumer<EventKeeper.Reply<CursorState>> replies = EventKeeper.replies(context, Answered::new);
    unstored = CursorState.startingAt(start.startOffset());
    if (persistenceId.isEmpty()) {
      replies.accept(new EventKeeper.Recovered<>(unstored.apply(start)));
      return;
    }
    kept =
        KeptState.outlivingLease(
            context.spawn(
                EventKeeper.durable(
                    persistenceId, plugins, unstored, CursorState::apply, SNAPSHOTS, replies),
                "cursor",
                DispatcherSelector.sameAsParent()),
            leaderEpoch);
  }

  /** Handles a reply from the store. Returns the cursor if it has just been loaded, else null. */
  CursorState answered(Answered answered) {
    boolean wasOpen = opened != null;
    if (kept == null) {
      opened(((EventKeeper.Recovered<CursorState>) answered.reply()).state());
    } else if (kept.replied(answered.reply())) {
      recovered();
    }
    return wasOpen ? null : opened;
  }

  @SuppressWarnings("ReferenceEquality") // state is the same object only if nothing was stored
  private void recovered() {
    CursorState state = kept.state();
    unstored = state == unstored ? unstored : null;
    if (start.replayedTo() > state.replayedTo()) { // store the end offset of a new replay
      open(start);
    } else if (state.readTo() > tail || !state.acked().within(tail, Long.MAX_VALUE).isEmpty()) {
      // A power failure lost messages that this cursor had read or dropped. Rewind the cursor, or
      // it would skip the new messages that reuse those offsets.
      context
          .getLog()
          .warn(
              "{}: the log ends at offset {}, before the channel's read position;"
                  + " resuming from the end of the log",
              persistenceId,
              tail);
      open(new CursorRewound(tail));
    } else {
      opened(state);
    }
  }

  private void open(CursorEvent event) {
    append(event, () -> opened(kept.state()), () -> open(event));
  }

  private void append(CursorEvent event, Runnable onPersisted, Runnable onFailed) {
    unstored = null;
    kept.persist(List.of(event), onPersisted, onFailed);
  }

  /**
   * Creates the cursor's log in the store if it does not exist yet. This is done as soon as a
   * backlog forms, because the disk might be too full by the time consumers start to drain it.
   */
  void prepareForBacklog() {
    if (unstored != null && kept != null && leaderEpoch.isValid()) {
      append(start, () -> {}, () -> {});
    }
  }

  private void opened(CursorState state) {
    opened = state;
    progress.set(state.ackFloor());
  }

  /**
   * Schedules a flush if something has changed and none is scheduled. If ordered messages are
   * waiting for the flush, it starts immediately, unless the previous flush failed.
   */
  void scheduleFlush(ChannelLedger ledger) {
    if (unstoredSince == 0 && ledger.order().isFlushAwaited()) {
      write(ledger);
    }
    if (!isFlushScheduled && !isFlushing && !isSeeking() && ledger.hasChanges()) {
      isFlushScheduled = true;
      timers.startSingleTimer(FlushTick.INSTANCE, interval);
    }
  }

  void flush(ChannelLedger ledger) {
    isFlushScheduled = false;
    write(ledger);
  }

  private void write(ChannelLedger ledger) {
    boolean isBusy = isFlushing || isSeeking();
    CursorAdvanced delta = isBusy || !leaderEpoch.isValid() ? null : ledger.delta();
    List<Runnable> included = isBusy || afterFlush.isEmpty() ? List.of() : List.copyOf(afterFlush);
    afterFlush.removeAll(included);
    if (delta == null) {
      included.forEach(Runnable::run);
      answerDrainers();
    } else if (kept == null) {
      ledger.deltaConfirmed();
      progress.set(delta.ackFloor());
      included.forEach(Runnable::run);
      answerDrainers();
    } else {
      isFlushing = true;
      unstoredSince = unstoredSince == 0 ? NodeClock.monotonicNanos() : unstoredSince;
      persist(
          delta,
          () -> {
            unstoredSince = 0;
            ledger.deltaConfirmed();
            progress.set(delta.ackFloor());
            flushed(ledger, included);
          },
          () -> {
            ledger.deltaFailed();
            flushed(ledger, included);
          });
    }
  }

  /** Stores a delta. All parts of a large one are queued at once, so no seek comes in between. */
  private void persist(CursorAdvanced delta, Runnable onPersisted, Runnable onFailed) {
    List<CursorAdvanced> parts = delta.split(WRITE_RANGES_MAX);
    int last = parts.size() - 1;
    hasPartFailed = false;
    for (CursorAdvanced part : parts.subList(0, last)) {
      append(part, () -> {}, () -> hasPartFailed = true);
    }
    append(parts.get(last), () -> (hasPartFailed ? onFailed : onPersisted).run(), onFailed);
  }

  private void flushed(ChannelLedger ledger, List<Runnable> included) {
    isFlushing = false;
    included.forEach(Runnable::run);
    flushIfAwaited(ledger);
  }

  private void flushIfAwaited(ChannelLedger ledger) {
    if (!drainers.isEmpty() || !afterFlush.isEmpty()) {
      flush(ledger);
    }
  }

  private void answerDrainers() {
    if (!isFlushing && !isSeeking()) {
      List<Runnable> answered = List.copyOf(drainers);
      drainers.clear();
      answered.forEach(Runnable::run);
    }
  }

  /** Flushes now. Runs {@code then} once all changes are stored, or this node no longer leads. */
  void drain(ChannelLedger ledger, Runnable then) {
    drainers.add(then);
    flush(ledger);
  }

  /** Stores the leases of a channel that is stopping. No flush follows, as it would end them. */
  void lease(List<Lease> leases, Runnable then) {
    if (leases.isEmpty() || kept == null || !leaderEpoch.isValid()) {
      then.run();
    } else {
      suspend();
      append(new CursorLeased(leases), then, then);
    }
  }

  /** Makes all earlier flushes as durable as a publish, without waiting for the periodic fsync. */
  void sync(Runnable onSynced, Runnable onFailed) {
    if (kept == null || !leaderEpoch.isValid()) {
      onSynced.run();
    } else {
      kept.fence(onSynced, onFailed);
    }
  }

  /**
   * Whether messages may be delivered. Delivery pauses while leadership is uncertain or flushes are
   * late, because a new leader would redeliver the messages whose FIN was not stored.
   */
  boolean mayDeliver() {
    return leaderEpoch.epoch() == 0
        || (leaderEpoch.isValid()
            && (unstoredSince == 0 || NodeClock.monotonicNanos() - unstoredSince < LATE_NANOS));
  }

  private StatusReply<Done> ifLeader(StatusReply<Done> answer) {
    return leaderEpoch.isValid() ? answer : StatusReply.error(NOT_LEADER);
  }

  /** Replies after the next flush, which has the outcomes of the emptied messages. */
  void empty(ChannelLedger ledger, long upTo, Consumer<StatusReply<Done>> done) {
    if (kept == null) {
      done.accept(StatusReply.ack());
      return;
    }
    append(
        new CursorEmptied(upTo),
        () -> {
          afterFlush.add(() -> done.accept(StatusReply.ack()));
          flush(ledger);
        },
        () -> done.accept(ifLeader(StatusReply.error("the cursor could not be stored"))));
  }

  /** The stored seeks. A volatile channel has none. */
  CursorState.Seeks seeks() {
    return kept == null ? CursorState.Seeks.NONE : kept.state().seeks();
  }

  /** Whether a write is in progress, or has failed but may still reach the store. */
  boolean isWriting() {
    return kept != null && (kept.isWriting() || kept.isInDoubt());
  }

  /** Whether the channel's new position, after a seek or a discard, is not stored yet. */
  boolean isSeeking() {
    return isSeeking || suspensions > 0;
  }

  /** Stops flushing until {@link #resume} is called, so that the stored position stays the same. */
  void suspend() {
    suspensions++;
  }

  /** Ends a suspension. {@code first} may write to the cursor before the next flush does. */
  void resume(ChannelLedger ledger, Runnable first) {
    suspensions--;
    first.run();
    flushIfAwaited(ledger);
  }

  /**
   * Stores a new position for the channel, retrying for as long as this node leads. Flushes are
   * suspended meanwhile, because they would restore the old position.
   */
  void seek(ChannelLedger ledger, Seek seek, Consumer<StatusReply<Done>> done) {
    isSeeking = true;
    if (kept == null) {
      sought(ledger, seek, done);
      return;
    }
    append(
        new CursorSeeked(seek.offset(), ledger.readOffset(), seek.isRewind()),
        () -> sought(ledger, seek, done),
        () -> {
          if (leaderEpoch.isValid()) {
            seek(ledger, seek, done);
          } else {
            sought(ledger, seek, done);
          }
        });
  }

  private void sought(ChannelLedger ledger, Seek seek, Consumer<StatusReply<Done>> done) {
    isSeeking = false;
    if (leaderEpoch.isValid()) {
      progress.set(seek.isRewind() ? Math.min(progress.get(), seek.offset()) : seek.offset());
    }
    done.accept(ifLeader(StatusReply.ack()));
    flushIfAwaited(ledger);
  }

  /**
   * Reads the stored cursor, including all earlier changes. Not available during a seek, because
   * the new position may be stored but not yet in use.
   */
  void stored(ChannelLedger ledger, Consumer<StoredCursor> then) {
    if (kept == null) {
      then.accept(StoredCursor.NONE);
      return;
    }
    kept.persist( // an empty write, ordered after all earlier writes
        List.of(),
        () ->
            then.accept(
                isSeeking()
                    ? StoredCursor.UNREADABLE
                    : StoredCursor.of(kept.state(), !isFlushing && !ledger.hasChanges())),
        () -> then.accept(StoredCursor.UNREADABLE));
  }
}
