package io.herald.broker.partition;

import akka.Done;
import akka.actor.Cancellable;
import akka.actor.typed.ActorRef;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.capacity.DiskReserve;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.LogExtent;
import io.herald.broker.history.PartitionHistory;
import io.herald.broker.history.ReadReply;
import io.herald.broker.history.Retention;
import io.herald.broker.history.SegmentAges;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.KeptState;
import io.herald.broker.keeper.SnapshotSchedule;
import io.herald.broker.keeper.StoreErrorLog;
import io.herald.broker.part.PartitionHost;
import io.herald.broker.partition.LogSegment.SegmentRecovered;
import io.herald.broker.partition.LogSegment.SegmentWriteFailed;
import io.herald.broker.partition.LogSegment.SegmentWritten;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.concurrent.Failures;
import io.herald.common.retry.Backoff;
import io.herald.common.retry.LogLimit;
import io.herald.config.StoreSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.partition.ArchivedCopy.Loss;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestEvent.MessagesLost;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.slf4j.Logger;

/**
 * The log of a partition: the manifest that lists its segments, the open segment, and the newest
 * batches in memory. {@link SegmentLifecycle} handles sealed segments. Part of the actor {@link
 * TopicPartition}.
 *
 * <p>Each batch is one event of the open segment. If the store has an {@link EventWriter}, {@link
 * #write} stores it directly, and {@link LogSegment} only recovers the segment: sending each batch
 * through Akka Persistence costs more than writing it.
 */
final class PartitionLog implements PartitionHost.Log {
  /** Runs a callback on the partition's actor. */
  record Resumed(Runnable next) implements PartitionProtocol.Command {}

  /**
   * When to snapshot the manifest. More deduplication keys mean more frequent snapshots: sealing a
   * segment writes all keys to the manifest again, and only a snapshot frees the older copies.
   */
  private static final SnapshotSchedule<ManifestEvent, ManifestState> SNAPSHOTS =
      SnapshotSchedule.within(200, event -> 4L * keyCount(event));

  static final String UNREADABLE = "the message log cannot be read: the store is not responding";

  private static final LogLimit TOO_LARGE_LOG = new LogLimit(Duration.ofSeconds(10));

  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(200), Duration.ofSeconds(5));

  final ActorContext<PartitionProtocol.Command> context; // shared by the partition's components
  final TopicContext shared;
  final PartitionId id;
  final TopicOrPartition key;
  final LeaderEpoch leaderEpoch;
  private final long topicCreatedMillis;
  private final long topicRecoveredMillis;
  private final boolean mayHaveStaleTombstone;
  private final boolean isEphemeral;

  private final boolean isShared;

  final KeptState<ManifestEvent, ManifestState> manifest;
  final HistoryReader reader;
  private final TailCache cache;
  private final Consumer<Deque<ManifestEvent>> sealing; // adds the events of the parts

  final LogCleaner cleaner;
  final Tiering tiering;
  final SegmentAuditor auditor = new SegmentAuditor(this);
  private volatile ManifestState latest; // the manifest, for readers on other threads
  private final DiskReserve reserve;
  final EventWriter writer; // null if the store has none

  // Recomputed when the settings or the manifest change, because every batch needs these values.
  private SegmentPlanner.Rules rules;
  private TopicSettings topicSettings;
  private StoreSettings nodeSettings;
  private long sealAtBytes;
  private long sealedBytes;
  private long sealedCount;
  private long oldestOffset; // first offset of the oldest segment
  private long droppedTo;
  private OffsetRanges lost = OffsetRanges.EMPTY;
  private boolean isUncompressed; // the topic's setting, which is copied to the manifest

  private String segmentId; // the persistence ID of the open segment; null after a purge
  private ActorRef<LogSegment.Write> segmentActor; // only for recovery, unless writer is null
  private long lastSequenceNr;
  private final SegmentSnapshots snapshots = new SegmentSnapshots();
  private long segmentNumber; // 0 until the first segment has been opened
  private SegmentState segmentState = SegmentState.EMPTY;
  private Audiences audiences = Audiences.NONE; // those of the manifest and the open segment
  private Audiences imported = Audiences.NONE; // see ImportedRanges

  private MessageBatch writing;
  private long tail;
  private boolean isDown = true;

  /** Whether the last attempt to recover the manifest or the open segment has failed. */
  private boolean isUnreadable;

  /**
   * True if no delayed write, such as one from a former leader, can still reach the open segment.
   * Cassandra accepts such writes, so with Cassandra each leader starts a new segment. The
   * replicated store rejects them.
   */
  private boolean isOpenSegmentOurs;

  /** Whether files of the open segment are missing. Nothing is written until that is resolved. */
  private boolean isOpenSegmentMissing;

  private boolean lackedFilesBeforeRecovery;
  private boolean isResuming; // true after a passivation, until the segment is recovered
  private int pendingStages;
  private int recoveryRetries;
  private boolean rollFailed;
  private boolean isSealDue;
  private boolean cachedSinceHousekeeping;
  private final RecentDeferrals deferrals;

  PartitionLog(
      ActorContext<PartitionProtocol.Command> context,
      TopicContext shared,
      PartitionId id,
      LeaderEpoch leaderEpoch,
      TopicState topic,
      Consumer<Deque<ManifestEvent>> sealing,
      Consumer<EventKeeper.Reply<ManifestState>> manifestReplies) {
    this.deferrals = new RecentDeferrals(id.topic());
    this.context = context;
    this.shared = shared;
    this.id = id;
    this.key = TopicOrPartition.of(id.topic(), id.index());
    this.leaderEpoch = leaderEpoch;
    this.topicCreatedMillis = TopicState.createdMillis(id.incarnation(), NodeClock.millis());
    this.topicRecoveredMillis = topic.recoveredMillis();
    this.isEphemeral = id.topic().isEphemeral();
    this.isShared = !isEphemeral && shared.store().store().isShared();
    long messagesMax = isEphemeral ? shared.broker().memQueueSize() : Long.MAX_VALUE;
    this.reserve = shared.reserve();
    this.writer = isEphemeral ? null : shared.eventWriter().orElse(null);
    this.mayHaveStaleTombstone = writer != null && topic.isLive() && hasSiblings(topic);
    this.isOpenSegmentOurs = writer != null;
    this.cache = new TailCache(shared.cacheBudget().of(id.topic()), messagesMax, isEphemeral);
    ActorRef<EventKeeper.Command<ManifestEvent>> keeper =
        context.spawn(
            isEphemeral
                ? EventKeeper.ephemeral(ManifestState.EMPTY, ManifestState::apply, manifestReplies)
                : EventKeeper.durable(
                    id.manifestPersistenceId(),
                    shared.plugins(),
                    ManifestState.EMPTY,
                    ManifestState::apply,
                    SNAPSHOTS,
                    manifestReplies),
            "manifest",
            DispatcherSelector.sameAsParent());
    this.manifest = new KeptState<>(keeper, leaderEpoch);
    this.sealing = sealing;
    this.reader = shared.reader(context.getSystem(), id.topic());

    this.cleaner = new LogCleaner(this);
    this.tiering = new Tiering(this);
    configure(TopicSettings.DEFAULTS);
  }

  private static int keyCount(ManifestEvent event) {
    if (event instanceof ManifestEvent.MarksKept kept) {
      return kept.marks().size();
    }
    return event instanceof ManifestEvent.PublishKeysKept kept ? kept.keys().size() : 0;
  }

  /** Applies the topic's settings; unset values fall back to the node's. */
  void configure(TopicSettings topic) {
    topicSettings = topic;
    updateRules();
    isUncompressed = topic.compression() == TopicSettings.Codec.NONE;
    tiering.proceed();
  }

  private void updateRules() {
    nodeSettings = shared.store();
    rules =
        new SegmentPlanner.Rules(
            Retention.of(nodeSettings, topicSettings, id.priority()),
            Math.min(nodeSettings.segmentBytes(), reserve.segmentBytesMax()),
            topicSettings.archive(),
            topicSettings.localRetentionAge().orElse(nodeSettings.localRetentionAge()).toMillis(),
            topicSettings.localRetentionBytes().orElse(nodeSettings.localRetentionBytes()));
    sealAtBytes = rules.sealAtBytes(sealedBytes);
  }

  SegmentPlanner.Rules rules() {
    if (!nodeSettings.equals(shared.store())) {
      updateRules();
    }
    return rules;
  }

  @Override
  public PartitionId id() {
    return id;
  }

  @Override
  public Logger logger() {
    return context.getLog();
  }

  @Override
  public void purge(List<String> persistenceIds, Runnable purged) {
    cleaner.purge(persistenceIds, purged);
  }

  @Override
  public ManifestState manifest() {
    return manifest.state();
  }

  @Override
  public void persist(List<ManifestEvent> events, Runnable onPersisted, Runnable onFailed) {
    manifest.persist(events, onPersisted, onFailed);
  }

  void manifestReplied(EventKeeper.Reply<ManifestState> reply) {
    if (reply instanceof EventKeeper.Persisted<ManifestState> persisted) {
      summarize(persisted.state());
    } else if (reply instanceof EventKeeper.Recovered<ManifestState> recovered) {
      summarize(recovered.state());
    }
    manifest.replied(reply); // after summarize(), whose results the callbacks use
    isUnreadable = reply instanceof EventKeeper.Unreadable;
    if (isUnreadable || reply instanceof EventKeeper.PersistFailed) {
      return;
    }
    if (segmentNumber == 0 && !manifest.isWriting()) {
      openSegment();
    } else if (rollFailed && !manifest.isInDoubt()) { // the roll's outcome is now known
      rollFailed = false;
      afterFailedRoll();
    }
    tiering.proceed();
  }

  private void summarize(ManifestState state) {
    latest = state;
    // Deleted messages must leave the cache too, or a replay would deliver them from there.
    state.replaced().stream()
        .filter(each -> !each.isOpen())
        .forEach(each -> cache.dropBelow(each.endOffset()));
    sealedBytes = state.sealedBytes();
    sealedCount =
        state.segments().stream()
            .filter(each -> !each.isOpen())
            .mapToLong(Segment::readableCount)
            .sum();
    sealAtBytes = rules.sealAtBytes(sealedBytes);
    oldestOffset = state.segments().isEmpty() ? 0 : state.segments().get(0).baseOffset();
    droppedTo = state.droppedTo();
    lost = state.lostOffsets();
  }

  private void openSegment() {
    ManifestState state = manifest.state();
    if (mayHaveStaleTombstone && ((isShared && !state.exists()) || isRestoring())) {
      // Delete any stale tombstone (deletion marker), which would make a later recovery
      // delete this live topic. A backup taken during a deletion, or a reused incarnation
      // number, can leave one behind.
      cleaner.purge(List.of(id.tombstonePersistenceId()), () -> {});
    }
    if (state.openSegment() != null) {
      startSegment();
      return;
    }
    List<ManifestEvent> events = new ArrayList<>();
    // Derive the first offset from the topic's creation or recovery time. If disaster recovery
    // brings back a deleted topic, its new messages then do not reuse old offsets.
    long base = FirstOffset.of(Math.max(id.incarnation(), topicRecoveredMillis));
    if (state.exists()) {
      base = state.segments().get(state.segments().size() - 1).endOffset();
    } else {
      events.add(new ManifestEvent.PartitionCreated(base));
    }
    events.add(new ManifestEvent.SegmentOpened(state.nextSegment(), base));
    manifest.persist(
        events,
        () -> {
          isOpenSegmentOurs = true;
          startSegment();
        },
        () -> {}); // after a failure, manifestReplied() calls this method again
  }

  /** Switches to the manifest's open segment; {@link SegmentRecovered} follows. */
  private void startSegment() {
    segmentNumber = manifest.state().openSegment().number();
    stopSegmentActor();
    if (isEphemeral) {
      context.getSelf().tell(new SegmentRecovered(SegmentState.EMPTY, 0));
    } else {
      segmentId = id.segmentPersistenceId(segmentNumber);
      startSegmentActor();
    }
  }

  private void startSegmentActor() {
    lackedFilesBeforeRecovery = lacksFiles();
    segmentActor =
        context.spawnAnonymous(
            LogSegment.create(segmentId, shared.plugins(), context.getSelf()),
            DispatcherSelector.sameAsParent());
  }

  private void stopSegmentActor() {
    if (segmentActor != null) {
      context.stop(segmentActor);
      segmentActor = null;
    }
  }

  void segmentUnreadable() {
    isUnreadable = true;
    recoverLater();
  }

  /** Replaces the segment's actor after a failure, with exponential backoff and jitter. */
  private void recoverLater() {
    stopSegmentActor();
    String failed = segmentId;
    Runnable recover =
        () -> {
          if (failed != null && failed.equals(segmentId) && segmentActor == null) {
            startSegmentActor();
          }
        };
    after(BACKOFF.delay(recoveryRetries++), recover);
  }

  /**
   * Whether files of the open segment are missing now, or were missing when its recovery started.
   * If a file was restored during the recovery, the recovery may not have read it.
   */
  @Override
  public boolean findsOpenSegmentMissing() {
    // An operator who recovers a group from its last replica accepts the loss of any
    // data that this replica lacks.
    boolean isLossAccepted = isRestoring() && leaderEpoch.recoveredMillis() > 0;
    return (lackedFilesBeforeRecovery || lacksFiles()) && !isLossAccepted;
  }

  private boolean lacksFiles() {
    return writer != null && segmentId != null && writer.lacksFiles(segmentId);
  }

  /** Sets the tail to an offset that the log is known to have reached, before it is recovered. */
  void estimateTail(long offset) {
    tail = offset;
  }

  /** Call {@link #sealIfDue} once the parts have recovered too. */
  void segmentRecovered(SegmentRecovered reply) {
    isUnreadable = false;
    isOpenSegmentMissing = findsOpenSegmentMissing();
    lastSequenceNr = reply.lastSequenceNr();
    if (writer != null) {
      stopSegmentActor();
    }
    SegmentState recovered = reply.state();
    if (recovered.lostMessages() > 0) {
      logger()
          .warn(
              "partition {}: {} messages could not be read back after the restart and are lost",
              id,
              recovered.lostMessages());
    }
    segmentState = recovered;
    audiences = manifest.state().audiences().and(recovered.audiences()).and(imported);
    if (!isResuming) {
      snapshots.sequenceNr = 0;
    }
    isResuming = false;
    Segment open = manifest.state().openSegment();
    tail = Math.max(isOpenSegmentMissing ? tail : 0, endOf(recovered));
    isSealDue = !isOpenSegmentMissing && (isSealDue || needsOwnSegment());
    isDown = isOpenSegmentMissing || isSealDue;
    if (isOpenSegmentMissing) {
      var unused = auditor.missing(open);
      recoverLater();
    } else {
      recoveryRetries = 0;
    }
  }

  /** The offset after the last message of the open segment, if this is its state. */
  long endOf(SegmentState recovered) {
    return Math.max(recovered.nextOffset(), manifest.state().openSegment().baseOffset());
  }

  /** Notes that the recovery cannot continue until the store can be read again. */
  void partUnreadable() {
    isUnreadable = true;
  }

  boolean isOpenSegmentMissing() {
    return isOpenSegmentMissing;
  }

  /**
   * Records in the manifest that messages are lost. If some are in the open segment, that segment
   * is sealed first.
   *
   * @return false if nothing was changed, because the open segment is busy or has received more
   *     messages since the loss was found
   */
  boolean declareLost(List<MessagesLost> losses, Runnable onPersisted, Runnable onFailed) {
    Segment open = manifest.state().openSegment();
    Optional<Loss> inOpen =
        losses.stream()
            .filter(each -> each.segment() == open.number())
            .map(MessagesLost::loss)
            .findAny();
    if (inOpen.isEmpty()) {
      persist(List.copyOf(losses), onPersisted, onFailed);
      return true;
    }
    boolean hasGrown =
        !isOpenSegmentMissing
            && inOpen.get().includesEnd()
            && tail > open.baseOffset()
            && !inOpen.get().offsets().contains(tail - 1);
    if (hasGrown || writing != null || segmentActor != null || manifest.isWriting() || rollFailed) {
      return false;
    }
    segmentId = null; // keeps recoverLater() from restarting the segment's actor
    isDown = true;
    List<ManifestEvent> events = rollEvents();
    events.addAll(losses);
    manifest.persist(
        events,
        () -> {
          nextSegment();
          onPersisted.run();
        },
        () -> {
          rollFailed = true;
          onFailed.run();
        });
    return true;
  }

  /**
   * Completes when the manifest events written so far would survive a power loss. A shared store
   * needs no sync, because it preserves the order of all changes.
   */
  CompletableFuture<Done> synced() {
    return writer == null || isShared
        ? CompletableFuture.completedFuture(Done.getInstance())
        : writer.sync();
  }

  /**
   * Whether to seal the open segment before writing again. Sealing records the segment's end
   * offset. Readers then ignore anything beyond it, such as a late write from a former leader or
   * extra entries on another replica.
   */
  private boolean needsOwnSegment() {
    return isRestoring()
        || (isShared && (!isOpenSegmentOurs || (writer != null && writer.isDamaged(segmentId))));
  }

  /**
   * Whether the log was restored from a backup or from a last surviving replica, and has yet to
   * skip the offsets that the lost messages may have used.
   */
  boolean isRestoring() {
    return !isEphemeral && restoredMillis() > Math.max(topicCreatedMillis, restores().lastMillis());
  }

  private long restoredMillis() {
    return Math.max(shared.restoredMillis().getAsLong(), leaderEpoch.recoveredMillis());
  }

  /** The stored offsets that an operator has declared lost. */
  OffsetRanges lost() {
    return lost;
  }

  /** The stored messages that are for a single channel. */
  Audiences audiences() {
    return audiences;
  }

  void addAudiences(Audiences confirmed) {
    imported = confirmed;
    audiences = audiences.and(confirmed);
  }

  Restores restores() {
    return manifest.state().restores();
  }

  @Override
  public SegmentState segmentState() {
    return segmentState;
  }

  /** See {@link PartitionHost#deferredFrom}; no channel needs a message below the argument. */
  long deferredFrom(long finishedTo) {
    if (isEphemeral) {
      return Math.min(tail, Math.max(finishedTo, firstOffset()));
    }
    for (Segment each : manifest().segments()) {
      long lastDue = each.isOpen() ? segmentState.lastDueMillis() : each.times().lastDueMillis();
      if (lastDue > 0 && each.endOffset() > finishedTo) {
        return Math.min(tail, Math.max(finishedTo, each.baseOffset()));
      }
    }
    return tail;
  }

  @Override
  public void dropOpenKeysBelow(long offset) {
    if (segmentState.keys().size() > 0 && segmentState.keys().offset(0) < offset) {
      segmentState = segmentState.withKeysFrom(offset);
    }
  }

  @Override
  public int eventBytesMax() {
    return writer == null
        ? shared.plugins().eventBytesMax()
        : writer.eventBytesMax(id.manifestPersistenceId());
  }

  /** Returns the partition's memory to the node's budgets, because it has stopped. */
  void release() {
    cache.clear();

    deferrals.release();
    tiering.stop();
  }

  @Override
  public long tail() {
    return tail;
  }

  long cachedFrom() {
    return cache.firstOffset(tail);
  }

  long firstOffset() {
    return isEphemeral ? cachedFrom() : Math.max(oldestOffset, droppedTo);
  }

  /** The lowest offset to which a channel may be rewound. */
  long firstKept() {
    long first = ages().historyFrom(cleaner.deletingTo(), rules().retention().ageMillis());
    long waiting = manifest.state().waiting().firstKept(); // even if a gap follows it
    return Math.min(tail, Math.max(Math.min(first, waiting), firstOffset()));
  }

  BrokerException positionDeleted() {
    return new BrokerException(
        Reason.INVALID,
        "this position has been deleted; partition %d now starts at offset %d"
            .formatted(id.index(), firstKept()));
  }

  PartitionHistory history() {
    return new PartitionHistory(this::locate, reader, extent(), manifest.state(), firstKept());
  }

  LogExtent extent() {
    Segment open = manifest.state().openSegment();
    return isEphemeral || open == null
        ? LogExtent.NONE
        : new LogExtent(
            manifest.state().segments().stream()
                .filter(each -> !cleaner.isBeingDeleted(each))
                .map(each -> each.isOpen() ? closedNow(open) : each)
                .toList());
  }

  private Segment closedNow(Segment open) {
    return open.closedAt(tail, segmentState);
  }

  long storedBytes() {
    return isEphemeral ? 0 : sealedBytes + segmentState.bytes();
  }

  long publishedCount() {
    return restores().count(manifest.state().firstOffset(), tail);
  }

  /** The total size of the bodies of all messages ever published, plus their estimated headers. */
  long publishedBytes() {
    long frameBytes = manifest.state().everSealedBytes() + segmentState.bytes();
    return Math.max(0, frameBytes - MessageFrame.HEADER_BYTES * publishedCount());
  }

  long storedCount() {
    Segment open = manifest.state().openSegment();
    return isEphemeral
        ? 0
        : sealedCount + (open == null ? 0 : Math.max(0, tail - open.baseOffset()));
  }

  boolean isWritable() {
    return writing == null && !isDown;
  }

  /** Whether other nodes can write to the store. */
  boolean isShared() {
    return isShared;
  }

  @Override
  public boolean isDown() {
    return isDown;
  }

  /** The space that the open segment takes, in which a leader may have compressed batches. */
  long openDiskBytes() {
    return isShared && segmentId != null
        ? reserve.disk().compression().openDiskBytes(segmentId, segmentState.bytes())
        : segmentState.bytes();
  }

  SegmentAges ages() {
    return new SegmentAges(
        manifest.state(),
        segmentState,
        topicRecoveredMillis,
        NodeClock.millis(),
        NodeClock::mayExpire);
  }

  /**
   * Runs {@code next} in the partition's actor when the stage completes. The partition cannot be
   * passivated until then.
   */
  <T> void when(CompletionStage<T> stage, BiConsumer<T, Throwable> next) {
    pendingStages++;
    whenIfEver(
        stage,
        (value, failure) -> {
          pendingStages--;
          next.accept(value, failure);
        });
  }

  /** Like {@link #when}, but does not keep the partition running. */
  <T> void whenIfEver(CompletionStage<T> stage, BiConsumer<T, Throwable> next) {
    context.pipeToSelf(stage, (value, failure) -> new Resumed(() -> next.accept(value, failure)));
  }

  /** Runs {@code next} in the partition's actor after a delay. */
  Cancellable after(Duration delay, Runnable next) {
    return context.scheduleOnce(delay, context.getSelf(), new Resumed(next));
  }

  /** Whether the log has no work in progress, so that the partition may be passivated. */
  boolean isQuiet() {
    return !isEphemeral && leaderEpoch.isValid() && !isChanging();
  }

  @Override
  public boolean isFrozen() {
    return shared.directory().freeze().isOn();
  }

  /** Whether the store or the archive may still change because of work that has been started. */
  boolean isChanging() {
    return isDown
        || !isIdle()
        || pendingStages > 0
        || manifest.isWriting()
        || manifest.isInDoubt()
        || cleaner.isDeleting();
  }

  /** Saves a snapshot before passivation, if restarting would otherwise replay many events. */
  void shortenRecovery() {
    if (writer != null && snapshots.hasLongReplay(segmentState) && !isFrozen()) {
      when(saveSnapshot(), (done, failure) -> {});
    }
  }

  /**
   * The write state to keep in memory while the partition is passivated. Without an {@link
   * EventWriter}, this class cannot save a snapshot. An open segment with many events is then
   * sealed when the partition next starts, so that later starts need not replay those events.
   */
  IdlePartition.Writes writes() {
    return new IdlePartition.Writes(
        snapshots.sequenceNr,
        isOpenSegmentOurs && (writer != null || !snapshots.hasLongReplay(segmentState)));
  }

  /** Restores the state of a passivated partition. Call it before the log is recovered. */
  void resume(IdlePartition.Writes before) {

    snapshots.sequenceNr = before.snapshotSequenceNr();
    isOpenSegmentOurs = before.isOpenSegmentOurs();
    isResuming = true;
  }

  /** Whether no write is in progress. */
  boolean isIdle() {
    return writing == null;
  }

  /** Whether writes are impossible until the store can be read again. */
  boolean isUnavailable() {
    return isDown && isUnreadable;
  }

  /** Why the log has no room for this append, or is in no state to store it; otherwise null. */
  String rejection(PartitionProtocol.Append append) {
    if (isUnavailable()) {
      return UNREADABLE;
    } else if (isOpenSegmentMissing) {
      return missingRejection();
    }
    String full = isEphemeral ? null : reserve.rejection(key);
    boolean fits = full == null || reserve.hasRoomForProgress(key, append, append.sizeBytes());
    return fits ? sizeRejection(append) : full;
  }

  /** Why this append is too large for a single write to the store, or null. */
  private String sizeRejection(PartitionProtocol.Append append) {
    if (isEphemeral || append.sizeBytes() <= StoreSettings.BATCH_BYTES_MAX) {
      return null;
    }
    long bytes =
        MessagesAppended.bytesMax(
            append.count(), append.bodyBytes(), append.deferrals(), append.metadata().headers());
    int limit = eventBytesMax();
    if (bytes <= limit) {
      return null;
    }
    String rejection =
        "this publish is %d bytes, but the store accepts at most %d in one write"
            .formatted(bytes, limit);
    String ending = TOO_LARGE_LOG.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      logger().warn("partition {}: rejecting messages: {}{}", id, rejection, ending);
    }
    return rejection;
  }

  String missingRejection() {
    return "partition " + id + ": " + auditor.describe(manifest.state().openSegment());
  }

  /**
   * Stores a batch; no other write may be in progress.
   *
   * @return the segment's new state if the batch was stored synchronously; otherwise null, and
   *     {@link SegmentWritten} or {@link SegmentWriteFailed} follows
   */
  SegmentState write(MessageBatch batch) {
    writing = batch;
    MessagesAppended event = new MessagesAppended(batch);
    if (isEphemeral) {
      return SegmentState.EMPTY.apply(event, 0); // not persisted
    }
    if (writer == null) {
      segmentActor.tell(new LogSegment.Write(List.of(event)));
      return null;
    }
    SegmentState after = segmentState.apply(event, ++lastSequenceNr);
    CompletableFuture<Done> stored =
        !isUncompressed && event.isCompressible()
            ? writer.writeCompressed(segmentId, lastSequenceNr, event)
            : writer.write(segmentId, lastSequenceNr, event);
    if (stored.isDone() && !stored.isCompletedExceptionally()) {
      return after;
    }
    ActorRef<PartitionProtocol.Command> self = context.getSelf();
    var unused =
        stored.whenComplete(
            (done, failure) ->
                self.tell(
                    failure == null
                        ? new SegmentWritten(after)
                        : new SegmentWriteFailed(
                            String.valueOf(Failures.unwrap(failure).getMessage()))));
    return null;
  }

  /** Stops writing until the segment has been recovered from the store. */
  void writeFailed(String reason) {
    StoreErrorLog.report(id.segmentPersistenceId(segmentNumber), "could not be written: " + reason);
    recoverLater();
    writing = null;
    isDown = true;
    isOpenSegmentOurs = false; // an abandoned write may still arrive
  }

  /**
   * Moves the tail past the batch that has been stored, and returns that batch. Call {@link
   * #sealIfDue} once the parts have seen it.
   *
   * @param isHeld whether no channel may read the batch yet, in which case it is not cached
   */
  MessageBatch written(SegmentState state, boolean isHeld) {
    MessageBatch batch = writing;
    writing = null;
    segmentState = state;
    int entries = state.keys().size() + state.marks().size();
    if (writer != null
        && (state.needsSnapshot(batch)
            || (isShared && snapshots.takesTurn(lastSequenceNr, entries)))) {
      var unused = saveSnapshot();
    }
    tail = batch.endOffset();
    audiences = audiences.with(batch);
    deferrals.add(batch);

    if (batch.count() > 0 && (isEphemeral || !isHeld)) {
      cache.add(batch);
      cachedSinceHousekeeping = true;
    }
    isSealDue |= state.bytes() >= sealAtBytes || state.marks().size() >= SEGMENT_MARKS_MAX;
    return batch;
  }

  void sealIfDue() {
    if (isSealDue && !isEphemeral) {
      roll();
    }
  }

  private CompletableFuture<Done> saveSnapshot() {
    snapshots.sequenceNr = lastSequenceNr;
    String segment = segmentId;
    return writer
        .saveSnapshot(segment, lastSequenceNr, segmentState)
        .exceptionally(
            failure -> {
              LogSegment.snapshotFailed(segment, failure);
              return null;
            });
  }

  /** The deferred messages that were published since the partition was started. */
  List<DeferredSpan> deferrals() {
    return deferrals.spans();
  }

  /**
   * The offsets that may have deferred messages which {@link #deferrals} lacks. Evicted segments
   * are left out, because a count is not worth reading the archive at each start.
   */
  OffsetRanges uncountedDeferrals() {
    long end = isEphemeral ? 0 : Math.min(tail, deferrals.firstOffset());
    SegmentAges ages = ages();
    OffsetRanges.Builder offsets = new OffsetRanges.Builder(0);
    for (Segment each : manifest.state().segments()) {
      if (each.baseOffset() < end
          && !each.isEvicted()
          && lastDueMillis(ages, each) > ages.nowMillis()) {
        offsets.append(each.baseOffset(), Math.min(each.endOffset(), end));
      }
    }
    return offsets.build();
  }

  /**
   * Seals the open segment now, or after the write in progress. Does nothing if the log is down.
   */
  void seal() {
    if (isWritable()) {
      roll();
    } else if (!isDown) {
      isSealDue = true;
    }
  }

  /** Closes the current segment and opens the next one; appends wait in the meantime. */
  private void roll() {
    isSealDue = false;
    isDown = true;
    manifest.persist(rollEvents(), this::nextSegment, () -> rollFailed = true);
  }

  /**
   * The events that seal the open segment and open the next. If an unknown number of messages was
   * lost, the new segment starts at a higher offset, so that no message ID is issued twice.
   */
  private List<ManifestEvent> rollEvents() {
    Deque<ManifestEvent> events = new ArrayDeque<>();
    long written = segmentState.bytes() == 0 ? NodeClock.millis() : segmentState.lastMillis();
    events.add(
        new ManifestEvent.SegmentSealed(
            tail,
            segmentState.bytes(),
            written,
            segmentState.lastDueMillis(),
            segmentState.index(),
            segmentState.audiences()));
    long base = tail;
    long number = manifest.state().nextSegment();
    if (isRestoring() || isOpenSegmentMissing) {
      // Skip segment numbers that may be in use: an incomplete replica may have segments
      // that its manifest does not list yet.
      number = Math.max(number, leaderEpoch.recoveredMillis());
      long now = Math.max(NodeClock.millis(), restoredMillis());
      base = FirstOffset.afterRestore(tail, now);
      events.add(new ManifestEvent.PartitionRestored(now, tail, base));
    }
    if (isRestoring()) {
      cleaner.warnOfRestoredHistory(Math.max(NodeClock.millis(), restoredMillis()));
      Incident.RESTORE.report();
    }
    events.add(new ManifestEvent.SegmentOpened(number, base));
    sealing.accept(events);
    compressionChange().forEach(events::addFirst);
    return new ArrayList<>(events);
  }

  /** The event that brings the manifest's compression setting up to date, if it is needed. */
  private List<ManifestEvent> compressionChange() {
    return manifest.state().isUncompressed() == isUncompressed
        ? List.of()
        : List.of(new ManifestEvent.CompressionChanged(isUncompressed));
  }

  private void nextSegment() {
    segmentState = SegmentState.EMPTY;
    isOpenSegmentOurs = true;
    startSegment();
  }

  /**
   * Continues after the manifest write that switches to a new segment has failed. The recovered
   * manifest shows whether that write was stored anyway.
   */
  private void afterFailedRoll() {
    if (manifest.state().openSegment().number() != segmentNumber) {
      nextSegment();
    } else if (segmentId == null) { // declareLost() cleared the ID, so reopen the segment
      startSegment();
    } else if (needsOwnSegment()) {
      roll();
    } else {
      isDown = false; // keep using the old segment; the next batch retries the roll
    }
  }

  /** Locates a message. If it is cached, includes up to {@code aheadBytes} of later batches. */
  ReadReply read(long offset, int aheadBytes) {
    if (!lost.isEmpty() && lost.contains(offset)) {
      return new ReadReply.Missing(lost.end(lost.rangeAt(offset)));
    }
    List<MessageBatch> cached = cache.find(offset, aheadBytes);
    if (!cached.isEmpty()) {
      return new ReadReply.Found(cached);
    }
    if (offset >= tail) {
      return new ReadReply.Missing(tail);
    }
    if (offset < manifest.state().droppedTo()) {
      return new ReadReply.Missing(Math.min(tail, manifest.state().droppedTo()));
    }
    if (isEphemeral) {
      return new ReadReply.Missing(cache.firstOffset(tail));
    }
    Segment segment = manifest.state().segmentFor(offset);
    if (offset < segment.baseOffset()) {
      return new ReadReply.Missing(segment.baseOffset(), offset >= oldestOffset);
    }
    Segment known = segment.isOpen() ? closedNow(segment) : segment;
    return locate(known, known.index().floorSequenceNr(offset));
  }

  /** Tells a reader where to find a segment's events from a sequence number on. Thread-safe. */
  ReadReply.Stored locate(Segment segment, long fromSequenceNr) {
    return new ReadReply.Stored(
        id.segmentPersistenceId(segment.number()),
        fromSequenceNr,
        segment.endOffset(),
        segment.eventMessagesMax(),
        segment.index(),
        () -> current(segment),
        auditor::missing);
  }

  /** A segment's latest entry in the manifest; null if it is deleted or replaced. Thread-safe. */
  Segment current(Segment segment) {
    return latest.find(segment.number(), segment.baseOffset());
  }

  /**
   * The offset below which all messages have expired. Considers whole segments only, so it may be
   * lower than necessary.
   */
  long outlivedTo(long ttlMillis) {
    SegmentAges ages = ages();
    long upTo = 0;
    for (Segment each : manifest.state().segments()) {
      if (!ages.hasPassed(lastDueMillis(ages, each), ttlMillis)) {
        break;
      }
      upTo = each.isOpen() ? tail : each.endOffset();
    }
    return upTo;
  }

  /** The time at which each segment's messages have all expired, in epoch milliseconds. */
  LongStream outlivedMillis(long ttlMillis) {
    SegmentAges ages = ages();
    return manifest.state().segments().stream()
        .mapToLong(each -> NodeClock.expiryMillis(lastDueMillis(ages, each), ttlMillis));
  }

  private long lastDueMillis(SegmentAges ages, Segment segment) {
    return ages.lastDueMillis(segment, shared.broker().assumedDelay().toMillis());
  }

  /** Drops what has expired from memory, and clears the cache of an idle partition. */
  void housekeep() {
    deferrals.forget(isEphemeral ? cachedFrom() : 0);
    audiences = audiences.from(isEphemeral ? cachedFrom() : oldestOffset);

    if (isEphemeral || isDown || isFrozen()) {
      return;
    }
    if (!manifest.isWriting() && !compressionChange().isEmpty()) {
      manifest.persist(compressionChange(), () -> {}, () -> {}); // housekeep() retries a failure
    }
    tiering.housekeep();
    if (!cachedSinceHousekeeping) {
      cache.clear();
    }
    cachedSinceHousekeeping = false;
  }

  /** Stops permanently, so that the data can be deleted. */
  void close() {
    cache.clear();
    latest = ManifestState.EMPTY; // a read in progress must not report the segments as missing
    isDown = true;
    segmentId = null;
    stopSegmentActor();
    manifest.stopKeeper();
  }

  static boolean hasSiblings(TopicState topic) {
    return topic.spec().indexes().length > 1;
  }
}
