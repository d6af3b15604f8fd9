package io.herald.broker.partition;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.ActorContext;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.archive.Tombstones;
import io.herald.broker.capacity.DiskReserve;
import io.herald.broker.channel.DeferredAhead;
import io.herald.broker.delivery.DedupWindow;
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
import io.herald.broker.partition.TopicPartition.SegmentRecovered;
import io.herald.broker.partition.TopicPartition.SegmentWriteFailed;
import io.herald.broker.partition.TopicPartition.SegmentWritten;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.retry.Backoff;
import io.herald.common.retry.LogLimit;
import io.herald.config.BrokerSettings;
import io.herald.config.StoreSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.partition.ArchivedCopy.Loss;
import io.herald.persistence.partition.KeyLog;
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
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * The log of a partition: the manifest that lists its segments, the open segment, and the newest
 * batches in memory. {@link SegmentLifecycle} handles sealed segments. Part of the actor {@link
 * TopicPartition}.
 *
 * <p>Each batch is one event of the open segment. If the store has an {@link EventWriter}, {@link
 * #write} stores it directly, and {@link LogSegment} only recovers the segment: sending each batch
 * through Akka Persistence costs more than writing it.
 */
final class PartitionLog {
  /**
   * Counts deduplication keys toward the next manifest snapshot. Sealing a segment writes all keys
   * to the manifest again, and only a snapshot frees the older copies.
   */
  private static final SnapshotSchedule<ManifestEvent, ManifestState> SNAPSHOTS =
      SnapshotSchedule.within(
          200,
          event ->
              event instanceof ManifestEvent.PublishKeysKept kept ? 4L * kept.keys().size() : 0);

  /**
   * The maximum number of deferred messages that are tracked individually, for the metrics of
   * channels that receive them later.
   */
  private static final int DEFERRALS_MAX = 32;

  /** The error for publishers while the store is not responding. */
  static final String UNREADABLE = "the message log cannot be read: the store is not responding";

  private static final Backoff BACKOFF = new Backoff(Duration.ofMillis(200), Duration.ofSeconds(5));

  /**
   * With the replicated store, a snapshot is taken after this many events, however small they are.
   * After a failover, publishers wait while the new leader replays these events, using code that
   * the JIT has not compiled yet.
   */
  private static final int EVENTS_PER_SNAPSHOT = 500;

  /**
   * Deduplication keys make a snapshot large, so the snapshot interval grows by one event for each
   * group of this many keys.
   */
  private static final int KEYS_PER_EVENT = 8;

  /**
   * Minimum time between snapshots triggered by the event count, across the node, because writes to
   * the Raft group wait for a snapshot's fsyncs.
   */
  private static final long SNAPSHOT_PAUSE_NANOS = Duration.ofMillis(500).toNanos();

  private static final NodeRuntime.Local<AtomicLong> NEXT_SNAPSHOT_NANOS =
      new NodeRuntime.Local<>(() -> new AtomicLong(NodeClock.monotonicNanos()));

  private static final LogLimit TOO_LARGE_LOG = new LogLimit(Duration.ofSeconds(10));

  final ActorContext<PartitionProtocol.Command> context; // shared by the partition's components
  final TopicContext shared;
  final PartitionId id;
  final TopicOrPartition key;
  final LeaderEpoch leaderEpoch;
  private final long topicRecoveredMillis;
  private final boolean mayHaveStaleTombstone;
  private final boolean isEphemeral;

  /** Whether other nodes can write to the store. */
  private final boolean isShared;

  final KeptState<ManifestEvent, ManifestState> manifest;
  private final TailCache cache;
  private final DedupWindow keyWindow;
  private final DedupMemory keyMemory;
  private final LogCleaner cleaner;
  private final Tiering tiering;
  final SegmentAuditor auditor = new SegmentAuditor(this);
  private volatile ManifestState latest; // the manifest, for readers on other threads
  private final DiskReserve reserve;
  private final EventWriter writer; // null if the store has none

  // Recomputed when the settings or the manifest change, because every batch needs these values.
  private SegmentPlanner.Rules rules;
  private TopicSettings topicSettings; // kept so that the rules can be recomputed
  private StoreSettings nodeSettings;
  private long sealAtBytes;
  private long sealedBytes;
  private long sealedCount;
  private long oldestOffset; // first offset of the oldest segment
  private long droppedTo;
  private OffsetRanges lost = OffsetRanges.EMPTY;
  private boolean isUncompressed; // the topic's setting, which is copied to the manifest

  private String segmentId; // the persistence ID of the open segment; null after a purge
  private ActorRef<LogSegment.Write> segmentActor; // null after recovery if there is a writer
  private long lastSequenceNr;
  private long snapshotSequenceNr; // 0 until this run has saved a snapshot of the open segment
  private long segmentNumber; // 0 until the first segment has been opened
  private SegmentState segmentState = SegmentState.EMPTY;
  private MessageBatch writing;
  private long tail;
  private long keysFrom; // deduplication keys below this offset were evicted to save memory
  private boolean isDown = true;

  /** Whether the last attempt to recover the manifest or the open segment has failed. */
  private boolean isUnreadable;

  /**
   * Whether no delayed write, such as one from a former leader, can still reach the open segment.
   * The replicated store rejects writes from a former leader, so only with Cassandra does each
   * leader start a new segment.
   */
  private boolean isOpenSegmentOurs;

  /** Whether files of the open segment are missing. Nothing is written until that is resolved. */
  private boolean isOpenSegmentMissing;

  private boolean lackedFilesBeforeRecovery;
  private boolean isResuming; // true after a passivation, until the segment is recovered
  private int pendingStages;
  private int recoveryRetries;
  private boolean rollFailed;
  private boolean cachedSinceHousekeeping;
  private long writesFrom; // first offset written since the partition was started
  private long latestDueMillis; // latest due time of the messages from writesFrom on
  private final DeferredAhead deferrals; // the deferred messages from writesFrom on
  private long lastWrittenMillis = NodeClock.monotonicMillis();

  PartitionLog(
      ActorContext<PartitionProtocol.Command> context,
      TopicContext shared,
      PartitionId id,
      LeaderEpoch leaderEpoch,
      TopicState topic,
      DedupWindow keyWindow,
      Consumer<EventKeeper.Reply<ManifestState>> manifestReplies) {
    this.keyWindow = keyWindow;
    this.keyMemory = new DedupMemory(id, keyWindow, HeapBudget.KEYS);
    this.deferrals = new DeferredAhead(DEFERRALS_MAX, HeapBudget.CHANNELS.of(id.topic()));
    this.context = context;
    this.shared = shared;
    this.id = id;
    this.key = TopicOrPartition.of(id.topic(), id.index());
    this.leaderEpoch = leaderEpoch;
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
    this.cleaner = new LogCleaner(this);
    this.tiering = new Tiering(this);
    configure(TopicSettings.DEFAULTS);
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

  ManifestState manifest() {
    return manifest.state();
  }

  void persist(List<ManifestEvent> events, Runnable onPersisted, Runnable onFailed) {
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
    } else if (rollFailed && !manifest.isInDoubt()) { // once the roll's outcome is known
      rollFailed = false;
      afterFailedRoll();
    }
    tiering.proceed();
  }

  private void summarize(ManifestState state) {
    latest = state;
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
    // Derive the first offset from the topic's creation or recovery time, so that offsets
    // are not reused if a recovery has brought back a deleted topic.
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
        () -> {}); // retried after recovery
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
    context.scheduleOnce(
        BACKOFF.delay(recoveryRetries++), context.getSelf(), new TopicPartition.Resumed(recover));
  }

  /**
   * Whether the recovery that has just ended may have missed files of the open segment. Files that
   * were put back during this recovery are only picked up by the next recovery.
   */
  boolean findsOpenSegmentMissing() {
    // An operator who recovers a group from its last replica accepts the loss of any
    // data that this replica lacks.
    boolean isLossAccepted = isRestoring() && leaderEpoch.recoveredMillis() > 0;
    return (lackedFilesBeforeRecovery || lacksFiles()) && !isLossAccepted;
  }

  private boolean lacksFiles() {
    return writer != null && segmentId != null && writer.lacksFiles(segmentId);
  }

  /** Raises the tail before the first recovery; see {@link SegmentAuditor#findKnownEnd}. */
  void hasReached(long offset) {
    tail = offset;
  }

  void segmentRecovered(SegmentRecovered reply) {
    isUnreadable = false;
    isOpenSegmentMissing = findsOpenSegmentMissing();
    lastSequenceNr = reply.lastSequenceNr();
    if (writer != null) {
      stopSegmentActor();
    }
    SegmentState recovered = reply.state();
    if (recovered.lostMessages() > 0) {
      context
          .getLog()
          .warn(
              "partition {}: {} messages could not be read back after the restart and are lost",
              id,
              recovered.lostMessages());
    }
    segmentState = recovered;
    if (!isResuming) {
      snapshotSequenceNr = 0;
      writesFrom = Math.max(writesFrom, recovered.nextOffset());
    }
    isResuming = false;
    Segment open = manifest.state().openSegment();
    long storedTo = Math.max(recovered.nextOffset(), open.baseOffset());
    if (isOpenSegmentMissing) {
      tail = Math.max(tail, storedTo);
      var unused = auditor.missing(open);
      recoverLater();
      return;
    }
    tail = storedTo;
    recoveryRetries = 0;
    if (needsOwnSegment()) {
      roll();
    } else {
      isDown = false;
    }
  }

  boolean isOpenSegmentMissing() {
    return isOpenSegmentMissing;
  }

  /**
   * Records in the manifest that messages are lost. If some are in the open segment, that segment
   * is sealed first.
   *
   * @return false if the open segment is busy or has grown, in which case nothing is changed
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
    segmentId = null; // cancels the next recovery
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
   * Whether a new segment must be started, so that readers ignore any delayed writes to the current
   * segment, and any extra entries that another replica has in it.
   */
  private boolean needsOwnSegment() {
    return isRestoring()
        || (isShared && (!isOpenSegmentOurs || (writer != null && writer.isDamaged(segmentId))));
  }

  /**
   * Whether the log was restored from a backup or a last replica, and has yet to skip the offsets
   * of the messages that it has lost.
   */
  boolean isRestoring() {
    return !isEphemeral && restoredMillis() > Math.max(id.incarnation(), restores().lastMillis());
  }

  private long restoredMillis() {
    return Math.max(shared.restoredMillis().getAsLong(), leaderEpoch.recoveredMillis());
  }

  /** The stored offsets that an operator has declared lost. */
  OffsetRanges lost() {
    return lost;
  }

  Restores restores() {
    return manifest.state().restores();
  }

  KeyLog keys() {
    return manifest
        .state()
        .keys()
        .from(keysFrom)
        .and(segmentState.keys())
        // Another node may have raised the key limit beyond what this node can store.
        .newest(
            Math.min(keyWindow.keysMax(), eventBytesMax() / BrokerSettings.DEDUP_KEY_BYTES),
            keyWindow.fromMillis(NodeClock.millis()));
  }

  private int eventBytesMax() {
    return writer == null
        ? shared.plugins().eventBytesMax()
        : writer.eventBytesMax(id.manifestPersistenceId());
  }

  /**
   * Applies the memory budget to the deduplication keys; called after keys were added to the
   * window.
   */
  void countKeys() {
    if (keyMemory.update(storedKeys())) {
      keysFrom = keyWindow.keptFrom(tail);
      segmentState = segmentState.withKeysFrom(keysFrom);
      keyMemory.recount(storedKeys());
    }
  }

  private long storedKeys() {
    long inManifest = manifest.state() == null ? 0 : manifest.state().keys().size();
    return inManifest + segmentState.keys().size();
  }

  /** Returns the partition's memory to the node's budgets, because it has stopped. */
  void release() {
    cache.clear();
    keyMemory.release();
    deferrals.release();
    tiering.stop();
  }

  /** The offset of the next message. */
  long tail() {
    return tail;
  }

  long cachedFrom() {
    return cache.firstOffset(tail);
  }

  long firstOffset() {
    return isEphemeral ? cachedFrom() : Math.max(oldestOffset, droppedTo);
  }

  /** The lowest offset from which the log is complete, with nothing missing or being deleted. */
  long firstKept() {
    long first = tail;
    List<Segment> all = manifest.state().segments();
    for (int n = all.size() - 1; n >= 0 && cleaner.isComplete(all.get(n)); n--) {
      first = Math.max(all.get(n).baseOffset(), firstOffset());
    }
    return first;
  }

  /** The error for a caller whose position has been deleted. */
  BrokerException positionDeleted() {
    return new BrokerException(
        Reason.INVALID,
        "this position has been deleted; partition %d now starts at offset %d"
            .formatted(id.index(), firstKept()));
  }

  PartitionHistory history(HistoryReader reader) {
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
    return new Segment(
        open.number(), open.baseOffset(), tail, segmentState.bytes(), 0, segmentState.index());
  }

  long storedBytes() {
    return isEphemeral ? 0 : sealedBytes + segmentState.bytes();
  }

  /** The number of messages that were ever published to the partition. */
  long publishedCount() {
    return restores().count(manifest.state().firstOffset(), tail);
  }

  /**
   * The total body size of all messages ever published; too high by roughly the size of any
   * headers.
   */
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

  /** Whether writes are blocked because the log is being opened or closed. */
  boolean isDown() {
    return isDown;
  }

  long openBytes() {
    return segmentState.bytes();
  }

  /** The time since the last write, or since the partition was started. */
  long idleMillis() {
    return NodeClock.monotonicMillis() - lastWrittenMillis;
  }

  SegmentAges ages() {
    return new SegmentAges(
        manifest.state(),
        topicRecoveredMillis,
        NodeClock.millis(),
        idleMillis(),
        NodeClock::mayExpire);
  }

  LogCleaner cleaner() {
    return cleaner;
  }

  Tiering tiering() {
    return tiering;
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
    context.pipeToSelf(
        stage, (value, failure) -> new TopicPartition.Resumed(() -> next.accept(value, failure)));
  }

  /**
   * Whether nothing is in progress, and all state is persisted except {@link #writes} and {@link
   * #deferrals}.
   */
  boolean isQuiet() {
    return !isEphemeral
        && isWritable()
        && leaderEpoch.isValid()
        && pendingStages == 0
        && !manifest.isWriting()
        && !manifest.isInDoubt()
        && !cleaner.isDeleting();
  }

  /** Saves a snapshot if the client that next starts the partition would wait for a long replay. */
  void shortenRecovery() {
    if (writer != null && hasLongReplay()) {
      when(saveSnapshot(), (done, failure) -> {});
    }
  }

  private boolean hasLongReplay() {
    return segmentState.lastSequenceNr() - snapshotSequenceNr >= EVENTS_PER_SNAPSHOT;
  }

  /**
   * The write state to preserve during passivation. Without an {@link EventWriter}, this class
   * cannot save a snapshot, so an open segment with many events is marked to be sealed on
   * resumption, which keeps later replays short. Starting a new segment on every resumption would
   * bloat the manifest.
   */
  IdlePartition.Writes writes() {
    return new IdlePartition.Writes(
        lastWrittenMillis,
        writesFrom,
        latestDueMillis,
        keysFrom,
        snapshotSequenceNr,
        isOpenSegmentOurs && (writer != null || !hasLongReplay()));
  }

  /** Continues after a passivation; called before the recovery. */
  void resume(IdlePartition.Writes before) {
    lastWrittenMillis = before.lastWrittenMillis();
    writesFrom = before.writesFrom();
    latestDueMillis = before.latestDueMillis();
    keysFrom = before.keysFrom();
    snapshotSequenceNr = before.snapshotSequenceNr();
    isOpenSegmentOurs = before.isOpenSegmentOurs();
    isResuming = true;
  }

  /** Whether no write is in progress. */
  boolean isIdle() {
    return writing == null;
  }

  /** Whether changes to segments or channels are being stored. */
  boolean isManifestWriting() {
    return manifest.isWriting();
  }

  /** Whether writes are impossible until the store can be read again. */
  boolean isUnavailable() {
    return isDown && isUnreadable;
  }

  /** Why the store rejects this append, or null. */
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

  /** The error for publishers while the open segment is missing. */
  String missingRejection() {
    return "partition " + id + ": " + auditor.describe(manifest.state().openSegment());
  }

  /**
   * Why this append is too large for the store, or null. A large append is written as a separate
   * event.
   */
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
      context.getLog().warn("partition {}: rejecting messages: {}{}", id, rejection, ending);
    }
    return rejection;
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
    CompletableFuture<Done> stored = writer.write(segmentId, lastSequenceNr, event);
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
                            String.valueOf(BrokerException.unwrap(failure).getMessage()))));
    return null;
  }

  /**
   * Handles a failed write. {@link SegmentRecovered} follows when writing may be possible again.
   */
  void writeFailed(String reason) {
    StoreErrorLog.report(id.segmentPersistenceId(segmentNumber), "could not be written: " + reason);
    recoverLater();
    writing = null;
    isDown = true; // until the segment has recovered
    isOpenSegmentOurs = false; // an abandoned write may still arrive
  }

  /**
   * Moves the tail past the batch that has been stored, and returns that batch.
   *
   * @param isHeld whether the batch is blocked from delivery; if so, it is not cached, which leaves
   *     the cache to other partitions
   */
  MessageBatch written(SegmentState state, boolean isHeld) {
    MessageBatch batch = writing;
    writing = null;
    segmentState = state;
    if (writer != null && (state.needsSnapshot(batch) || (isShared && takesExtraSnapshot()))) {
      var unused = saveSnapshot();
    }
    tail = batch.endOffset();
    if (batch.deferrals().size() > 0) {
      noteDeferrals(batch);
      latestDueMillis = Math.max(latestDueMillis, batch.deferrals().latestDueMillis());
    }
    if (isEphemeral || !isHeld) {
      cache.add(batch);
      cachedSinceHousekeeping = true;
    }
    lastWrittenMillis = NodeClock.monotonicMillis();
    if (!isEphemeral && state.bytes() >= sealAtBytes) {
      roll();
    }
    return batch;
  }

  private boolean takesExtraSnapshot() {
    long events = lastSequenceNr - snapshotSequenceNr;
    if (events < EVENTS_PER_SNAPSHOT + segmentState.keys().size() / KEYS_PER_EVENT) {
      return false;
    }
    long now = NodeClock.monotonicNanos();
    long next = NEXT_SNAPSHOT_NANOS.get().get();
    return now - next >= 0
        && NEXT_SNAPSHOT_NANOS.get().compareAndSet(next, now + SNAPSHOT_PAUSE_NANOS);
  }

  private CompletableFuture<Done> saveSnapshot() {
    snapshotSequenceNr = lastSequenceNr;
    String segment = segmentId;
    return writer
        .saveSnapshot(segment, lastSequenceNr, segmentState)
        .exceptionally(
            failure -> {
              LogSegment.snapshotFailed(segment, failure);
              return null;
            });
  }

  private void noteDeferrals(MessageBatch batch) {
    if (batch.metadata().audience().isEmpty()) {
      deferrals.add(batch.deferrals(), NodeClock.millis());
    }
  }

  /** The deferred messages that were published since the partition was started. */
  List<DeferredSpan> deferrals() {
    long now = NodeClock.millis();
    long latest = now + shared.broker().plausibleDelayMillis();
    return deferrals.spans(0, now).stream().filter(span -> span.lastDueMillis() <= latest).toList();
  }

  /** Closes the current segment and opens the next one; appends wait in the meantime. */
  void roll() {
    isDown = true;
    manifest.persist(rollEvents(), this::nextSegment, () -> rollFailed = true);
  }

  /**
   * The events that seal the open segment and open the next. After a loss of unknown size, offsets
   * skip ahead, so that no message ID is issued twice.
   */
  private List<ManifestEvent> rollEvents() {
    List<ManifestEvent> events = new ArrayList<>(compressionChange());
    events.add(
        new ManifestEvent.SegmentSealed(
            tail, segmentState.bytes(), NodeClock.millis() - idleMillis(), segmentState.index()));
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
    KeyLog keys = keys();
    if (keys.size() > 0 || manifest.state().keys().size() > 0) {
      events.add(new ManifestEvent.PublishKeysKept(keys));
    }
    return events;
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
    } else if (segmentId == null) { // see declareLost
      startSegment();
    } else if (needsOwnSegment()) {
      roll();
    } else {
      isDown = false; // keep using the old segment; the next batch retries the roll
    }
  }

  /**
   * Locates a message. If it is in memory, the reply also includes up to {@code aheadBytes} of the
   * following batches.
   */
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
    Segment holder = manifest.state().segmentFor(offset);
    if (offset < holder.baseOffset()) {
      return new ReadReply.Missing(holder.baseOffset());
    }
    Segment known = holder.isOpen() ? closedNow(holder) : holder;
    return locate(known, known.index().floorSequenceNr(offset));
  }

  /** The events of a segment starting at a sequence number. Thread-safe. */
  ReadReply.Stored locate(Segment segment, long fromSequenceNr) {
    return new ReadReply.Stored(
        id.segmentPersistenceId(segment.number()),
        fromSequenceNr,
        segment.endOffset(),
        segment.eventMessagesMax(),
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
   *
   * <p>For segments from before the last start, the due times of deferred messages are unknown, so
   * this assumes the longest delay that --max-defer-timeout currently allows. After a restart with
   * a lower value, messages with a longer delay can therefore expire before they are due.
   */
  long outlivedTo(long ttlMillis) {
    SegmentAges ages = ages();
    long upTo = 0;
    for (Segment each : manifest.state().segments()) {
      if (!ages.hasPassed(lastDueMillis(each, ages), ttlMillis)) {
        break;
      }
      upTo = each.isOpen() ? tail : each.endOffset();
    }
    return upTo;
  }

  private long lastDueMillis(Segment segment, SegmentAges ages) {
    long written = ages.writtenMillis(segment);
    long dueMax = written + shared.broker().maxDeferTimeout().toMillis();
    return Math.max(
        written, segment.baseOffset() >= writesFrom ? Math.min(latestDueMillis, dueMax) : dueMax);
  }

  /** The times at which {@link #outlivedTo} may increase, in epoch milliseconds. */
  LongStream outlivedMillis(long ttlMillis) {
    SegmentAges ages = ages();
    return manifest.state().segments().stream()
        .mapToLong(each -> NodeClock.expiryMillis(lastDueMillis(each, ages), ttlMillis));
  }

  /** Drops what has expired from memory, and clears the cache of an idle partition. */
  void housekeep() {
    forgetDeferrals();
    keyWindow.evict(NodeClock.millis());
    countKeys();
    if (isEphemeral || isDown) {
      return;
    }
    if (!manifest.isWriting() && !compressionChange().isEmpty()) {
      manifest.persist(compressionChange(), () -> {}, () -> {}); // retried next time
    }
    tiering.housekeep();
    if (!cachedSinceHousekeeping) {
      cache.clear();
    }
    cachedSinceHousekeeping = false;
  }

  /** Stops tracking deferred messages that are due, or that an ephemeral topic has dropped. */
  private void forgetDeferrals() {
    deferrals.discard(isEphemeral ? cachedFrom() : 0, NodeClock.millis());
  }

  /** Deletes all data: segments, the given cursors, and finally the manifest that lists them. */
  void purge(TopicState topic, List<String> cursors, ActorRef<Done> replyTo) {
    cache.clear();
    latest = ManifestState.EMPTY; // a read in progress must not report the segments as missing
    isDown = true;
    segmentId = null;
    stopSegmentActor();
    manifest.stopKeeper();
    if (isEphemeral) {
      replyTo.tell(Done.getInstance());
      return;
    }
    List<String> listed = new ArrayList<>(cursors);
    Stream.concat(manifest.state().segments().stream(), manifest.state().replaced().stream())
        .forEach(each -> listed.add(id.segmentPersistenceId(each.number())));
    if (isShared && writer != null && hasSiblings(topic)) { // other groups may lose the deletion
      writeTombstone(() -> cleaner.purge(listed, () -> purgeManifest(true, replyTo)));
    } else {
      cleaner.purge(listed, () -> purgeManifest(false, replyTo));
    }
  }

  private static boolean hasSiblings(TopicState topic) {
    return topic.spec().indexes().length > 1;
  }

  /**
   * Deletes the manifest without waiting for the archived objects to be deleted, so that an archive
   * outage delays nothing.
   */
  private void purgeManifest(boolean hasTombstone, ActorRef<Done> replyTo) {
    List<String> own = List.of(id.manifestPersistenceId());
    Runnable reply = () -> replyTo.tell(Done.getInstance());
    boolean mayHaveObjects =
        shared.archive().isConfigured()
            ? manifest.state().everSealedBytes() > 0
            : manifest.state().segments().stream().anyMatch(Segment::isArchived);
    if (writer == null || !mayHaveObjects) {
      cleaner.purge(own, reply);
    } else if (!hasTombstone) {
      writeTombstone(() -> purgeManifest(true, replyTo));
    } else {
      untilStored(
          writer::sync, // make the tombstone durable before deleting archived objects
          () -> {
            var unused = Tombstones.deleteObjects(shared.archive(), id); // a sweep retries this
            cleaner.purge(own, reply);
          });
    }
  }

  private void writeTombstone(Runnable next) {
    untilStored(() -> Tombstones.write(id, writer, shared.purge()), next);
  }

  private void untilStored(Supplier<CompletionStage<Done>> step, Runnable next) {
    when(
        step.get(),
        (done, failure) -> {
          if (failure == null) {
            next.run();
          } else {
            cleaner.retry(id.tombstonePersistenceId(), failure, () -> untilStored(step, next));
          }
        });
  }
}
