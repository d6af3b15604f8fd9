package io.herald.broker.partition;

import static io.herald.broker.stats.Count.*;

import akka.Done;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.pattern.StatusReply;
import akka.stream.Materializer;
import io.herald.broker.channel.Channel;
import io.herald.broker.channel.Subscriber;
import io.herald.broker.connection.ConnectionMessage.AppendReply;
import io.herald.broker.delivery.KeyWindow;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.LogExtent;
import io.herald.broker.history.PartitionHistory;
import io.herald.broker.history.ReadReply;
import io.herald.broker.history.Retention;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.LeaseLostException;
import io.herald.broker.request.Asker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.ChannelTask;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionAccess.MoveChannel;
import io.herald.broker.request.PartitionOffset;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.MessageTimes;
import io.herald.broker.topic.LostLetters;
import io.herald.broker.topic.Topic;
import io.herald.broker.topic.TopicContext;
import io.herald.broker.topic.TopicDirectory;
import io.herald.broker.wire.NodeMessage;
import io.herald.config.NodeClock;
import io.herald.persistence.lease.Ownership;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * One partition of a topic. It accepts messages, has them stored, and passes them to its channels.
 * While a batch is being written, it collects further messages, so batches grow under load. It
 * works with connections (which append), {@link PartitionLog} (which stores), {@link Channel}
 * (which delivers) and {@link Topic}, its parent.
 *
 * <p>The manifest and the segments survive a restart; everything else is restored from them.
 */
public final class TopicPartition extends AbstractOnMessageBehavior<TopicPartition.Command> {

  public interface Command {}

  /**
   * Stores messages, either all or none.
   *
   * @param token identifies this append in the reply
   * @param frames complete frames without id and timestamp; must not be modified afterwards
   * @param count number of messages, at least 1
   * @param bodyBytes total size of the message bodies
   * @param deferrals by position, starting at 0, with delays in milliseconds instead of due times:
   *     these are set by the clock of the partition's node
   * @param metadata publisher, publish key and audience
   */
  public record Append(
      long token,
      byte[] frames,
      int count,
      int bodyBytes,
      Deferrals deferrals,
      PublishMetadata metadata,
      ActorRef<AppendReply> replyTo)
      implements Command, NodeMessage {

    /** Approximate memory that it takes. */
    public int sizeBytes() {
      return frames.length + metadata.headers().sizeBytes();
    }

    /** Answers that the publisher may try another partition, or the next topic of that name. */
    public void turnAway() {
      replyTo.tell(new AppendReply.TopicGone(token));
    }

    /** Answers that it is not stored. */
    public void refuse(String reason) {
      replyTo.tell(new AppendReply.Rejected(token, reason));
    }

    /** Answers that it is unknown whether it is stored. */
    public void giveUp(String reason) {
      replyTo.tell(new AppendReply.Unconfirmed(token, reason));
    }

    /** The same append with another recipient for the reply. */
    public Append answeredTo(long otherToken, ActorRef<AppendReply> other) {
      return new Append(otherToken, frames, count, bodyBytes, deferrals, metadata, other);
    }
  }

  /**
   * Requests the batch that contains {@code offset}.
   *
   * @param aheadBytes maximum size of the following batches to include, if they are in memory
   * @param wrap converts the answer to a command of the channel
   */
  public record Read(
      long offset,
      int aheadBytes,
      ActorRef<Channel.Command> replyTo,
      Function<ReadReply, Channel.Command> wrap)
      implements Command {}

  public record Subscribe(ChannelName channel, int partition, Subscriber consumer)
      implements Command, NodeMessage {}

  /** Sends a request to the partition or one of its channels. */
  public record Ask(PartitionRequest request, ActorRef<PartitionReply> replyTo)
      implements Command, NodeMessage {}

  /** Sends the current state of the topic, to which the partition adjusts. */
  public record Agree(TopicOutline outline) implements Command, NodeMessage {}

  public record Delete(ActorRef<Done> replyTo) implements Command, NodeMessage {}

  /** Completes the current write and stops, because another node takes over. */
  public record HandOver(ActorRef<Done> replyTo) implements Command {}

  /** Stops delivery and lets the channels store their progress. */
  public record Drain(ActorRef<Done> replyTo) implements Command {}

  /** Asks for the segments that all channels have finished, because the disk is filling up. */
  record OfferFinished(int round, ActorRef<DiskKeeper.Command> replyTo) implements Command {}

  /** Deletes the finished segments below {@code offset} now. */
  record DeleteFinished(int round, long offset, ActorRef<DiskKeeper.Command> replyTo)
      implements Command {}

  /**
   * Deletes about so many bytes of segments of which channels need only little; that is stored
   * again.
   */
  record CarryOverUnfinished(int round, long bytes, ActorRef<DiskKeeper.Command> replyTo)
      implements Command {}

  /** {@link DiskKeeper} has deleted all it can, because this partition had no space to write. */
  enum DiskChecked implements Command {
    INSTANCE
  }

  /** An ephemeral channel has lost its last consumer. */
  public record ChannelDeserted(ChannelName channel) implements Command {}

  /** An ephemeral channel that was about to be closed has a consumer again. */
  public record ChannelInUse(ChannelName channel) implements Command {}

  /** A channel has stopped as requested. */
  record ChannelStopped(ChannelName channel) implements Command {}

  /**
   * The stored state of the open segment; sent first, and again after a failure.
   *
   * @param lastSequenceNr of the newest event, also if that could not be read any more
   */
  record SegmentRecovered(SegmentState state, long lastSequenceNr) implements Command {}

  /** The batch is durable. */
  record SegmentWritten(SegmentState state) implements Command {}

  /**
   * It is unknown whether the batch is stored. {@link SegmentRecovered} follows when writing is
   * possible again.
   */
  record SegmentWriteFailed(String reason) implements Command {}

  /** Repeated for each attempt to read the segment, until {@link SegmentRecovered} follows. */
  record SegmentUnreadable(String reason) implements Command {}

  private enum ChannelsMoved implements Command {
    INSTANCE
  }

  private record ManifestReplied(EventKeeper.Reply<ManifestState> reply) implements Command {}

  /** Continues a request that was waiting. */
  record Resumed(Runnable next) implements Command {}

  enum Housekeeping implements Command {
    INSTANCE
  }

  private enum FullTimeout implements Command {
    INSTANCE
  }

  private enum WriteCollected implements Command {
    INSTANCE
  }

  private enum Phase {
    /** Stores messages, as soon as the log has been read. */
    ACTIVE,
    /** Another node takes over; the current write is being completed. */
    LEAVING,
    MOVING,
    DELETING
  }

  /** The longest that appends wait for a full partition to free space; below append-deadline. */
  private static final Duration FULL_WAIT = Duration.ofSeconds(8);

  private final TimerScheduler<Command> timers;
  private final PartitionLog log;
  private final PartitionChannels channels;
  private final CarryOver carryOver;
  private final Requests requests;
  private final AppendQueue appends;
  private final Counts stats;
  private final MessageTimes times;
  private final DiskReserve reserve;
  private final PartitionId id;
  private final boolean isEphemeral;
  private final Ownership ownership;
  private final TopicDirectory directory;
  private final ActorRef<Topic.Command> topic;
  private boolean isReady;
  private boolean isCollecting;
  private boolean isWaitingForRoom;
  private boolean waitsForSpace; // appends wait for a full partition to free space
  private int clockSteps = NodeClock.steps();
  private Phase phase = Phase.ACTIVE;
  private ActorRef<Done> replyWhenEnded; // null while active

  private TopicPartition(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      TopicContext shared,
      PartitionId id,
      TopicOutline outline,
      Ownership ownership,
      ActorRef<Topic.Command> topic) {
    super(context);
    context.setLoggerName(TopicPartition.class);
    this.timers = timers;
    this.id = id;
    this.isEphemeral = id.topic().isEphemeral();
    this.ownership = ownership;
    this.directory = shared.directory();
    this.topic = topic;
    this.reserve = shared.reserve();
    this.stats = shared.stats().partition(id.topic(), id.index());
    this.times = shared.stats().times();
    KeyWindow keys =
        new KeyWindow(
            shared.broker().publishKeyWindow().toMillis(),
            shared.broker().publishKeysMax(),
            NodeClock::mayExpire);
    this.appends = new AppendQueue(id.index(), shared.store().batchBytesMax(), keys);
    Consumer<EventKeeper.Reply<ManifestState>> manifestReplies =
        EventKeeper.replies(context, ManifestReplied::new);
    this.log = new PartitionLog(context, shared, id, ownership, keys, manifestReplies);
    this.channels = new PartitionChannels(log, ownership, topic, outline);
    HistoryReader history =
        new HistoryReader(shared.history(), Materializer.matFromSystem(context.getSystem()));
    this.requests = new Requests(history);
    this.carryOver = new CarryOver(log, channels, history);
    Duration check = shared.store().retentionCheckInterval();
    timers.startTimerWithFixedDelay(Housekeeping.INSTANCE, check);
  }

  /**
   * Creates the actor.
   *
   * @param outline the properties of the topic
   * @param ownership must be valid for a stored message to count
   * @param topic is informed when the partition accepts publishes
   */
  public static Behavior<Command> create(
      TopicContext shared,
      PartitionId id,
      TopicOutline outline,
      Ownership ownership,
      ActorRef<Topic.Command> topic) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers ->
                    new TopicPartition(context, timers, shared, id, outline, ownership, topic)));
  }

  /** Answers all waiting requests, whatever the reason for the stop. */
  @Override
  public Behavior<Command> onSignal(Signal signal) {
    if (signal == PostStop.instance()) {
      directory.runs(getContext().getSelf(), false);
      appends.end("the partition has stopped");
      channels.abandon();
      log.release();
    }
    return Behaviors.unhandled();
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    try {
      execute(command);
      resumeIfFreed(false);
      publishStats();
      return this;
    } catch (RuntimeException failure) {
      if (!LostLetters.failed(command)) {
        reject("the partition failed"); // answer all waiting publishers
        throw failure;
      }
      getContext().getLog().error("partition {}: a question failed", id, failure);
      return this;
    }
  }

  private void execute(Command command) {
    if (command instanceof Append append) {
      onAppend(append);
    } else if (command == WriteCollected.INSTANCE) {
      isCollecting = false;
      writeNext();
    } else if (command instanceof SegmentWritten written) {
      onWritten(written.state());
    } else if (command instanceof Read read) {
      read.replyTo().tell(read.wrap().apply(log.read(read.offset(), read.aheadBytes())));
    } else if (command instanceof SegmentWriteFailed failed) {
      onWriteFailed(failed.reason());
    } else if (command instanceof SegmentRecovered recovered) {
      onSegmentRecovered(recovered);
    } else if (command instanceof SegmentUnreadable unreadable) {
      log.segmentUnreadable();
      rejectIfUnreadable(unreadable.reason());
    } else if (command instanceof ManifestReplied replied) {
      onManifestReplied(replied.reply());
    } else if (command instanceof Subscribe subscribe) {
      channels.subscribe(subscribe.channel(), subscribe.consumer());
    } else if (command instanceof Agree agree) {
      channels.agree(agree.outline());
    } else if (command instanceof Drain drain) {
      channels.drain(drain.replyTo());
    } else if (command instanceof ChannelStopped stopped) {
      channels.stopped(stopped.channel());
      purgeIfIdle();
    } else if (command instanceof ChannelDeserted deserted) {
      channels.deserted(deserted.channel());
    } else if (command instanceof ChannelInUse inUse) {
      channels.inUse(inUse.channel());
    } else if (command instanceof Ask ask) {
      requests.handle(ask);
    } else if (command instanceof Resumed resumed) {
      resumed.next().run();
    } else if (command == FullTimeout.INSTANCE) {
      resumeIfFreed(true);
    } else if (command == Housekeeping.INSTANCE) {
      onHousekeeping();
    } else if (command instanceof OfferFinished offer) {
      onOfferFinished(offer);
    } else if (command instanceof CarryOverUnfinished request) {
      onCarryOverUnfinished(request);
    } else if (command instanceof DeleteFinished delete) {
      onDeleteFinished(delete);
    } else if (command == DiskChecked.INSTANCE) {
      onDiskChecked();
    } else if (command instanceof HandOver handOver) {
      onHandOver(handOver);
    } else if (command == ChannelsMoved.INSTANCE) {
      onChannelsMoved();
    } else if (command instanceof Delete delete) {
      onDelete(delete);
    } else {
      throw new AssertionError("unhandled " + command);
    }
  }

  private void onAppend(Append append) {
    if (phase == Phase.DELETING) {
      append.turnAway();
      return;
    }
    String refusal =
        append.metadata().publisher().isEmpty() || directory.refusal() == null
            ? log.refusal()
            : directory.refusal(); // the node itself may still store dead letters
    refusal = refusal == null ? log.sizeRefusal(append) : refusal;
    if (refusal == null && !waitsForSpace) {
      refusal = refusalWhenFull();
      if (refusal != null && isFreeingSpace()) {
        waitsForSpace = true;
        timers.startSingleTimer(FullTimeout.INSTANCE, FULL_WAIT);
        refusal = null;
      }
    }
    if (refusal != null && !appends.isRepeat(append, NodeClock.millis())) {
      append.refuse(refusal);
      stats.add(REFUSED, append.count());
      return;
    }
    appends.add(append);
    if (phase == Phase.ACTIVE) {
      writeCollected();
    }
  }

  /** Starts to free space if the partition is full; returns why it takes no appends, or null. */
  private String refusalWhenFull() {
    String refusal = log.refusalWhenFull(channels::finishedTo, channels::drop);
    if (refusal != null && isReady && phase == Phase.ACTIVE) {
      carryOver.whenFull(NodeClock.monotonicMillis());
    }
    return refusal;
  }

  /** Whether a full partition may have space in a moment; sealing a segment is the first step. */
  private boolean isFreeingSpace() {
    return log.isDown() || log.cleaner().isDeleting() || carryOver.isBusy();
  }

  /** Writes or refuses the appends that have waited while a full partition freed space. */
  private void resumeIfFreed(boolean isTimeout) {
    if (!waitsForSpace || phase != Phase.ACTIVE || (isFreeingSpace() && !isTimeout)) {
      return;
    }
    String refusal = refusalWhenFull();
    if (refusal != null && isFreeingSpace() && !isTimeout) {
      return;
    }
    waitsForSpace = false;
    timers.cancel(FullTimeout.INSTANCE);
    if (refusal != null) {
      stats.add(REFUSED, appends.rejectNew(refusal, NodeClock.millis()));
    }
    writeNext();
  }

  /**
   * Starts a write after everything that is already in the mailbox. Appends arrive together,
   * because sockets are read together; otherwise, the first one would be written alone.
   */
  private void writeCollected() {
    if (!isCollecting && !appends.isEmpty() && log.isWritable()) {
      isCollecting = true;
      getContext().getSelf().tell(WriteCollected.INSTANCE);
    }
  }

  /** Writes one batch at a time; later appends are part of the next one. */
  private void writeNext() {
    if (phase != Phase.ACTIVE) {
      handOverIfIdle();
    } else if (!appends.isEmpty() && log.isWritable() && !waitsForSpace && hasRoom()) {
      MessageBatch batch = appends.nextBatch(log.tail(), NodeClock.nanos());
      SegmentState stored = batch == null ? null : log.write(batch);
      if (stored != null) {
        onWritten(stored);
      }
    }
  }

  /** Whether the disk has space for the next batch; otherwise, it is written or refused later. */
  private boolean hasRoom() {
    if (isEphemeral || isWaitingForRoom) {
      return !isWaitingForRoom;
    }
    DiskReserve.Room room = reserve.roomFor(appends.nextBytesMax());
    if (room == DiskReserve.Room.SHORT) {
      reserve.free();
    } else if (room == DiskReserve.Room.NONE) {
      isWaitingForRoom = true;
      reserve.freeFor(getContext().getSelf());
    }
    return !isWaitingForRoom;
  }

  private void onWritten(SegmentState segment) {
    LeaseLostException.check(ownership); // another node may have written meanwhile, so no OK
    MessageBatch batch = log.written(segment);
    if (phase == Phase.DELETING) {
      appends.turnAway();
      purgeIfIdle();
      return;
    }
    times.stored().add(appends.waitedNanos(), batch.count());
    stats.add(MESSAGE_BYTES, appends.acknowledge(batch));
    if (!batch.metadata().keys().isEmpty()) {
      log.countKeys();
    }
    stats.add(MESSAGES, batch.count());
    channels.tailAdvanced(batch);
    if (phase == Phase.ACTIVE) {
      writeCollected();
    } else {
      handOverIfIdle();
    }
  }

  private void onWriteFailed(String reason) {
    log.writeFailed(reason);
    reject("the message log cannot be written");
    purgeIfIdle();
  }

  private void onSegmentRecovered(SegmentRecovered segment) {
    log.segmentRecovered(segment);
    recoverKeys();
    if (!isReady && !log.isRestoring()) {
      isReady = true;
      if (log.isShared()) { // a single node starts at zero, as nsqd does
        stats.continueFrom(MESSAGES, log.publishedCount());
        stats.continueFrom(MESSAGE_BYTES, log.publishedBytes());
        stats.set(INHERITED, stats.total(MESSAGES) - stats.value(MESSAGES));
      }
      directory.runs(getContext().getSelf(), phase != Phase.DELETING);
      channels.start(() -> topic.tell(new Topic.PartitionReady(id.index())));
    }
    writeNext();
  }

  private void recoverKeys() {
    appends.recovered(log.keys(), NodeClock.millis());
    log.countKeys();
  }

  private void onManifestReplied(EventKeeper.Reply<ManifestState> reply) {
    log.manifestReplied(reply);
    if (reply instanceof EventKeeper.Unreadable<ManifestState> unreadable) {
      rejectIfUnreadable(unreadable.reason());
    } else if (reply instanceof EventKeeper.PersistFailed && log.isDown() && log.isShared()) {
      reject("the message log cannot be written"); // they could wait for very long
    }
    writeNext();
    purgeIfIdle();
  }

  private void onHousekeeping() {
    long now = NodeClock.millis();
    if (isReady && clockSteps != NodeClock.steps()) {
      clockSteps = NodeClock.steps();
      recoverKeys();
      channels.restartAll();
    }
    channels.expireHeld();
    channels.expireUnused(now);
    log.housekeep(channels.finishedTo(), channels::drop);
    if (isReady && phase == Phase.ACTIVE) {
      carryOver.housekeep();
    }
  }

  private void onOfferFinished(OfferFinished offer) {
    boolean isClosing = log.cleaner().closeFinished(channels.finishedTo());
    List<Segment> finished = log.cleaner().finished(channels.finishedTo());
    List<Segment> unfinished =
        log.cleaner().unfinished(channels.finishedTo()).stream().limit(1).toList();
    ActorRef<Command> self = getContext().getSelf();
    offer
        .replyTo()
        .tell(new DiskKeeper.Offered(offer.round(), self, finished, isClosing, unfinished));
  }

  private void onCarryOverUnfinished(CarryOverUnfinished request) {
    carryOver.whenDiskIsFull(
        request.bytes(),
        bytes -> request.replyTo().tell(new DiskKeeper.Deleted(request.round(), bytes)));
  }

  private void onDeleteFinished(DeleteFinished delete) {
    log.cleaner()
        .deleteFinished(
            Math.min(delete.offset(), channels.finishedTo()),
            bytes -> delete.replyTo().tell(new DiskKeeper.Deleted(delete.round(), bytes)));
  }

  private void onDiskChecked() {
    isWaitingForRoom = false;
    if (phase == Phase.ACTIVE // otherwise they go to the next owner
        && !appends.isEmpty()
        && log.isWritable()
        && reserve.roomFor(appends.nextBytesMax()) == DiskReserve.Room.NONE) {
      reject(reserve.explanation());
    }
    writeNext();
  }

  private void reject(String reason) {
    stats.add(REFUSED, appends.reject(reason));
  }

  /** Refuses waiting publishes while the store cannot be read; they could wait for very long. */
  private void rejectIfUnreadable(String reason) {
    if (!isReady) {
      topic.tell(new Topic.PartitionUnreadable(reason));
    }
    if (log.isUnavailable()) {
      reject(PartitionLog.UNREADABLE);
    }
  }

  private void publishStats() {
    if (!isReady) {
      return;
    }
    stats.set(
        DEPTH,
        log.restores().count(Math.max(channels.releasedTo(), log.firstOffset()), log.tail()));
    stats.set(STORED_BYTES, log.storedBytes());
    stats.set(STORED, log.storedCount());
  }

  /** Hands the partition over. Waiting appends go to the next owner. */
  private void onHandOver(HandOver handOver) {
    if (phase != Phase.DELETING) {
      replyWhenEnded = handOver.replyTo();
      phase = phase == Phase.ACTIVE ? Phase.LEAVING : phase;
      handOverIfIdle();
    }
  }

  private void handOverIfIdle() {
    if (phase == Phase.LEAVING && log.isIdle()) {
      phase = Phase.MOVING;
      ActorRef<Done> moved =
          getContext().messageAdapter(Done.class, done -> ChannelsMoved.INSTANCE);
      channels.move(moved);
    }
  }

  /**
   * Stops after the channels have moved, or deletes the data if the topic was deleted in the
   * meantime.
   */
  private void onChannelsMoved() {
    if (phase == Phase.MOVING) {
      appends.turnAway();
      replyWhenEnded.tell(Done.getInstance());
    }
  }

  private void onDelete(Delete delete) {
    phase = Phase.DELETING;
    directory.runs(getContext().getSelf(), false);
    replyWhenEnded = delete.replyTo();
    appends.turnAway();
    channels.stopAll();
    purgeIfIdle();
  }

  /** Deletes the data once no write is in progress, so that all waiting callers are answered. */
  private void purgeIfIdle() {
    if (phase == Phase.DELETING
        && log.isIdle()
        && !log.isManifestWriting()
        && channels.areStopped()) {
      log.purge(channels.persistenceIds(), replyWhenEnded);
    }
  }

  /** Handles requests and gives them access to the partition. */
  private final class Requests implements PartitionAccess {
    private final HistoryReader history;

    Requests(HistoryReader history) {
      this.history = history;
    }

    /**
     * Answers only if this node owns the partition, because another node may receive the same
     * request.
     */
    void handle(TopicPartition.Ask ask) {
      Asker asker = new Asker(id.index(), ask.replyTo());
      if (phase == Phase.DELETING) {
        asker.refuse(BrokerException.noTopic());
      } else if (ownership.isValid()) {
        ask.request().handle(this, asker);
      } else {
        asker.refuse(
            Reason.NOT_AVAILABLE, "this node may not own partition " + id.index() + " any more");
      }
    }

    @Override
    public PartitionId id() {
      return id;
    }

    @Override
    public long firstOffset() {
      return Math.min(log.firstOffset(), log.tail());
    }

    @Override
    public long tail() {
      return log.tail();
    }

    @Override
    public Restores restores() {
      return log.restores();
    }

    @Override
    public long releasedTo() {
      return channels.releasedTo();
    }

    @Override
    public Set<ChannelName> channels() {
      return channels.names();
    }

    @Override
    public boolean isPaused() {
      return channels.isPaused();
    }

    @Override
    public LogExtent extent() {
      return log.extent();
    }

    @Override
    public Retention retention() {
      return log.cleaner().retention();
    }

    @Override
    public TopicConfig config() {
      return channels.config();
    }

    @Override
    public void open(
        ChannelName channel, List<PartitionOffset> from, Consumer<StatusReply<Done>> done) {
      channels.open(channel, from, done);
    }

    @Override
    public void openAll(Set<ChannelName> names, Consumer<StatusReply<Done>> done) {
      channels.openAll(names, done);
    }

    @Override
    public void close(ChannelName channel, Consumer<StatusReply<Done>> done) {
      channels.close(channel, done);
    }

    @Override
    public void pause(boolean paused) {
      channels.pause(paused);
    }

    @Override
    public CompletableFuture<StatusReply<Done>> dropHeld() {
      return channels.dropHeld();
    }

    @Override
    public void configure(TopicConfig config) {
      channels.configure(config);
    }

    @Override
    public void ask(ChannelTask task, Asker asker) {
      PartitionChannels.PartitionChannel channel = channels.find(task.channel());
      BrokerException ending = channels.ending();
      if (channel == null || ending != null) {
        asker.refuse(ending != null ? ending : BrokerException.noChannel());
      } else {
        channel.afterwards(
            () -> ask(task, asker), () -> channel.tell(new Channel.Ask(task, asker)));
      }
    }

    @Override
    public CompletionStage<Optional<MessageBatch>> read(long offset) {
      ReadReply reply = log.read(offset, 0);
      if (reply instanceof ReadReply.Found found) {
        return CompletableFuture.completedFuture(Optional.of(found.first()));
      } else if (reply instanceof ReadReply.Stored stored) {
        return history
            .readOne(stored, offset)
            .thenApply(batch -> batch.filter(read -> read.contains(offset)));
      }
      return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public PartitionHistory history() {
      return log.history(history);
    }

    @Override
    public void seek(MoveChannel move, Asker asker) {
      PartitionChannels.PartitionChannel channel = channels.find(move.channel());
      if (move.offset() < log.firstKept()) {
        asker.refuse(log.positionDeleted());
      } else if (channel == null) {
        asker.refuse(BrokerException.noChannel());
      } else {
        channel.seeksTo(move.offset());
        ask(move, new Asker(id.index(), andThen(asker.replyTo(), channel::hasSought)));
      }
    }

    /** Forwards one message and then runs an action in the partition's actor. */
    private <M> ActorRef<M> andThen(ActorRef<M> receiver, Runnable next) {
      ActorRef<TopicPartition.Command> self = getContext().getSelf();
      return getContext()
          .spawnAnonymous(
              Countdown.one(
                  message -> {
                    receiver.tell(message);
                    self.tell(new Resumed(next));
                  }));
    }

    @Override
    public <T> void when(CompletionStage<T> stage, BiConsumer<T, Throwable> next) {
      getContext()
          .pipeToSelf(stage, (value, failure) -> new Resumed(() -> next.accept(value, failure)));
    }
  }
}
