package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.broker.stats.DiskStats;
import io.herald.config.ByteSize;
import io.herald.config.LogLimit;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.slf4j.Logger;

/**
 * Frees space while a disk has less than its {@link DiskReserve}. Each step applies to all topics
 * of the node, oldest segments first, and only if the previous steps cannot help:
 *
 * <ol>
 *   <li>Wait for the compression of sealed segments.
 *   <li>Evict the local copies of archived segments, and wait for uploads.
 *   <li>Delete finished segments, and then compact segments with few unfinished messages.
 *   <li>Reject publishes if the disk is full, unless the topics can fail over to replicas that have
 *       space.
 * </ol>
 *
 * <p>While the keeper waits, so do publishes, which slows publishers down to the speed of
 * compression or uploads. After {@link #DELAY_MAX}, they may use the reserve instead, and step 3
 * follows when that is exhausted.
 *
 * <pre>
 * IDLE ───low on space───► ASKING ──segments──► DELETING ──► (check again)
 *                            ▲ │ none                │ none deleted
 *                            │ └──► PAUSING, a few times, ◄───┘
 *                            └────────┘ because channels store progress at intervals,
 *                                       or until compression and uploads have caught up
 * </pre>
 */
public final class DiskKeeper extends AbstractOnMessageBehavior<DiskKeeper.Command> {

  public sealed interface Command {}

  /** Checks the free space; sent every second, and by partitions that need it sooner. */
  enum Check implements Command {
    INSTANCE
  }

  /**
   * Frees space for a partition that cannot write. The partition receives {@link
   * TopicPartition.DiskChecked} afterwards, whether or not any space was freed.
   */
  record FreeSpace(ActorRef<TopicPartition.Command> partition) implements Command {}

  /**
   * The oldest segments with which a partition can free space.
   *
   * @param archived segments whose local copy can be evicted
   * @param finished segments that all channels have finished
   * @param unfinished the oldest closed segment that a channel still needs, if any
   * @param isUploading whether the partition is archiving a segment, which can be evicted soon
   * @param isClosing whether the partition is closing another segment, which can be deleted soon
   */
  record Offered(
      int round,
      List<Piece> archived,
      List<Piece> finished,
      List<Piece> unfinished,
      boolean isUploading,
      boolean isClosing)
      implements Command {}

  /** A segment and the space that it takes on this node's disk. */
  record Piece(ActorRef<TopicPartition.Command> partition, Segment segment, long diskBytes) {}

  /**
   * The result of an eviction, deletion or compaction.
   *
   * @param messageBytes the size of the messages that no longer exist anywhere
   * @param diskBytes the space that was freed on each replica
   */
  record Deleted(int round, long messageBytes, long diskBytes) implements Command {}

  private record Overdue(int round) implements Command {}

  private enum AskAgain implements Command {
    INSTANCE
  }

  private enum NotMoved implements Command {
    INSTANCE
  }

  private enum DelayOver implements Command {
    INSTANCE
  }

  private enum Rested implements Command {
    INSTANCE
  }

  private static final Comparator<Piece> OLDEST_FIRST =
      Comparator.comparing(piece -> piece.segment().sealedAtMillis());

  private enum Phase {
    IDLE,
    ASKING,
    PAUSING,
    DELETING
  }

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  /** Timeout for replies from partitions, one of which may be stopping. */
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  /** Delay between rounds, which gives channels time to store their progress. */
  private static final Duration PAUSE = Duration.ofMillis(250);

  /**
   * Delay between rounds while compression or uploads are running, and between rounds that writes
   * trigger in vain.
   */
  private static final Duration SHORT_PAUSE = Duration.ofMillis(100);

  /** How long publishes wait for compression and uploads; well below append-deadline. */
  static final Duration DELAY_MAX = Duration.ofSeconds(5);

  /** Number of rounds without a deletion after which publishes are rejected. */
  private static final int ROUNDS_MAX = 3;

  /** How long publishes wait for a failover before they are rejected. */
  static final Duration MOVE_MAX = Duration.ofSeconds(10);

  private static final Duration LOG_INTERVAL = Duration.ofHours(1);

  private final TimerScheduler<Command> timers;
  private final DiskReserve reserve;
  private final DiskStats stats;
  private final Supplier<Collection<ActorRef<TopicPartition.Command>>> partitions;
  private final Set<ActorRef<TopicPartition.Command>> waiting = new HashSet<>();
  private final List<Piece> archived = new ArrayList<>();
  private final List<Piece> finished = new ArrayList<>();
  private final List<Piece> unfinished = new ArrayList<>();
  private final Set<ActorRef<TopicPartition.Command>> spared = new HashSet<>(); // already tried
  private Phase phase = Phase.IDLE;
  private int round;
  private int missingAnswers;
  private boolean hasFreed; // in this round
  private int fruitlessRounds;
  private boolean isUploading;
  private boolean isClosing;
  private boolean isDelayOver; // until the reserve is free again
  private boolean isFailedOver;
  private boolean isMoveLate;
  private final LogLimit deletionLines = new LogLimit(LOG_INTERVAL);

  private DiskKeeper(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      DiskReserve reserve,
      DiskStats stats,
      Supplier<Collection<ActorRef<TopicPartition.Command>>> partitions) {
    super(context);
    context.setLoggerName(DiskKeeper.class);
    this.timers = timers;
    this.reserve = reserve;
    this.stats = stats;
    this.partitions = partitions;
    timers.startTimerWithFixedDelay(Check.INSTANCE, Duration.ZERO, CHECK_INTERVAL);
  }

  public static Behavior<Command> create(
      DiskReserve reserve,
      DiskStats stats,
      Supplier<Collection<ActorRef<TopicPartition.Command>>> partitions) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers -> new DiskKeeper(context, timers, reserve, stats, partitions)));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    try {
      execute(command);
      return this;
    } catch (RuntimeException failure) { // for example, the data directory has disappeared
      release();
      throw failure;
    }
  }

  private void execute(Command command) {
    if (command == Check.INSTANCE) {
      onCheck();
    } else if (command instanceof FreeSpace wanted) {
      waiting.add(wanted.partition());
      onCheck();
    } else if (command instanceof Offered offered) {
      onOffered(offered);
    } else if (command instanceof Deleted deleted) {
      onDeleted(deleted);
    } else if (command instanceof Overdue overdue) {
      if (overdue.round() == round) {
        allAnswered();
      }
    } else if (command == NotMoved.INSTANCE) {
      isMoveLate = true;
    } else if (command == DelayOver.INSTANCE) {
      isDelayOver = true;
      reserve.delayWrites(false);
    } else if (command == Rested.INSTANCE) {
      timers.cancel(Rested.INSTANCE);
    } else if (command == AskAgain.INSTANCE) {
      look();
    } else {
      throw new AssertionError("unhandled " + command);
    }
  }

  private void onCheck() {
    Level own = reserve.own();
    stats.measured(own.freeBytes(), own.reserveBytes());
    reserve.endAllowance();
    boolean isResting = timers.isTimerActive(Rested.INSTANCE) && waiting.isEmpty();
    if (phase == Phase.IDLE && !isResting) {
      fruitlessRounds = 0;
      spared.clear();
      look();
    }
  }

  private void look() {
    reserve.prepareIfLow();
    // Read first: if compression ends in between, the space that it has freed must count.
    boolean isCompressing = reserve.isCompressing();
    boolean isDone = reserve.missingBytes() == 0;
    if (isDone || reserve.isAmple()) {
      isDelayOver = false;
      finish(); // publishes do not wait for deletions that only benefit an optional replica
    }
    if (isDone) {
      return;
    }
    if (isCompressing && mayWait()) {
      waitForSpace();
      return;
    }
    archived.clear();
    finished.clear();
    unfinished.clear();
    isUploading = false;
    isClosing = false;
    Collection<ActorRef<TopicPartition.Command>> all = partitions.get();
    await(Phase.ASKING, all.size());
    all.forEach(each -> each.tell(new TopicPartition.OfferSegments(round, getContext().getSelf())));
  }

  /** Whether finished messages can be kept for now, because no publish would be rejected. */
  private boolean mayWait() {
    return !isDelayOver
        || (waiting.isEmpty() && !reserve.isExhausted() && !reserve.isExhaustedElsewhere());
  }

  private void waitForSpace() {
    if (isDelayOver || reserve.isAmple()) {
      rest();
      return;
    }
    reserve.delayWrites(true);
    if (!timers.isTimerActive(DelayOver.INSTANCE)) {
      timers.startSingleTimer(DelayOver.INSTANCE, DELAY_MAX);
    }
    phase = Phase.PAUSING;
    timers.startSingleTimer(AskAgain.INSTANCE, SHORT_PAUSE);
  }

  /** Finishes while space is still low. Otherwise, every write would start another round. */
  private void rest() {
    timers.startSingleTimer(Rested.INSTANCE, SHORT_PAUSE);
    finish();
  }

  private void await(Phase next, int answers) {
    phase = next;
    round++;
    missingAnswers = answers;
    hasFreed = false;
    if (answers == 0) {
      allAnswered();
    } else {
      timers.startSingleTimer(Phase.ASKING, new Overdue(round), TIMEOUT);
    }
  }

  private void onOffered(Offered offered) {
    if (offered.round() == round) {
      archived.addAll(offered.archived());
      finished.addAll(offered.finished());
      offered.unfinished().stream()
          .filter(each -> !spared.contains(each.partition()))
          .forEach(unfinished::add);
      isUploading |= offered.isUploading();
      isClosing |= offered.isClosing();
      answered();
    }
  }

  private void onDeleted(Deleted deleted) {
    stats.deletedEarly(deleted.messageBytes());
    reserve.others().deleted(deleted.diskBytes());
    if (deleted.round() == round) {
      hasFreed |= deleted.messageBytes() > 0 || deleted.diskBytes() > 0;
      answered();
    }
  }

  private void answered() {
    missingAnswers--;
    if (missingAnswers == 0) {
      allAnswered();
    }
  }

  private void allAnswered() {
    timers.cancel(Phase.ASKING);
    if (hasFreed || reserve.missingBytes() == 0) {
      fruitlessRounds = 0;
      look();
    } else if (!archived.isEmpty()) {
      ActorRef<Command> self = getContext().getSelf();
      free(archived, offset -> new TopicPartition.EvictArchived(round, offset, self));
    } else if (isUploading && mayWait()) {
      waitForSpace();
    } else if (!finished.isEmpty()) {
      logDeletion();
      ActorRef<Command> self = getContext().getSelf();
      free(finished, offset -> new TopicPartition.DeleteFinished(round, offset, self));
    } else if (!unfinished.isEmpty()) {
      compact();
    } else {
      nothingDeleted();
    }
  }

  /**
   * Frees the oldest pieces and clears the list, so that the next step follows if this one fails.
   *
   * @param request takes the offset below which a partition frees its segments
   */
  private void free(List<Piece> pieces, LongFunction<TopicPartition.Command> request) {
    Map<ActorRef<TopicPartition.Command>, Long> upTo = new HashMap<>();
    pieces.sort(OLDEST_FIRST);
    long missing = reserve.missingBytes();
    long chosen = 0;
    for (Piece piece : pieces) {
      if (chosen >= missing) {
        break;
      }
      upTo.merge(piece.partition(), piece.segment().endOffset(), Math::max);
      chosen += piece.diskBytes();
    }
    pieces.clear();
    await(Phase.DELETING, upTo.size());
    upTo.forEach((partition, offset) -> partition.tell(request.apply(offset)));
  }

  /** Compacts one partition at a time, so that no more is deleted than necessary. */
  private void compact() {
    unfinished.sort(OLDEST_FIRST);
    ActorRef<TopicPartition.Command> partition = unfinished.remove(0).partition();
    spared.add(partition);
    logDeletion();
    await(Phase.DELETING, 1);
    partition.tell(
        new TopicPartition.CompactUnfinished(
            round, reserve.missingBytes(), getContext().getSelf()));
  }

  private void logDeletion() {
    if (deletionLines.suffix(System.nanoTime()) != null) {
      Level disk = reserve.fullest();
      getContext()
          .getLog()
          .warn(
              "{} has {} free, less than --min-free-space ({}):"
                  + " deleting finished messages of all topics before their retention ends, oldest"
                  + " first. /stats counts them as early_deleted_bytes",
              DiskReserve.name(disk),
              DiskReserve.free(disk),
              ByteSize.format(disk.reserveBytes()));
    }
  }

  /** Handles a round without a deletion: no segment was finished, or the store has failed. */
  private void nothingDeleted() {
    fruitlessRounds++;
    boolean mayHelp = isClosing || (!waiting.isEmpty() && reserve.refusal() == null);
    if (mayHelp && fruitlessRounds < ROUNDS_MAX) {
      phase = Phase.PAUSING;
      timers.startSingleTimer(AskAgain.INSTANCE, PAUSE);
    } else {
      rest();
    }
  }

  private void finish() {
    boolean isExhausted = reserve.isExhausted();
    // Topics that have failed over return only when the whole reserve is free.
    boolean isFull = isExhausted || (isFailedOver && reserve.isLow());
    isFailedOver = reserve.others().failOverIf(isFull, reserve.own().reserveBytes());
    boolean isMoving = isFailedOver && !partitions.get().isEmpty();
    if (!isMoving) {
      timers.cancel(NotMoved.INSTANCE);
      isMoveLate = false;
    } else if (!timers.isTimerActive(NotMoved.INSTANCE)) {
      timers.startSingleTimer(NotMoved.INSTANCE, MOVE_MAX);
    }
    boolean refuses =
        (isExhausted && (!isFailedOver || isMoveLate)) || reserve.isExhaustedElsewhere();
    decide(isFull, refuses);
    if (isMoving && !isMoveLate) {
      endDelay();
      phase = Phase.IDLE; // partitions keep waiting, and pass their publishes to the next owner
    } else {
      release();
    }
  }

  private void decide(boolean isFull, boolean refuses) {
    boolean isKnown =
        isFull == (reserve.trouble() != null) && refuses == (reserve.refusal() != null);
    reserve.set(isFull, refuses); // with the current free space
    if (isKnown) {
      return;
    }
    Logger log = getContext().getLog();
    if (refuses) {
      log.error("rejecting publishes: {}", reserve.refusal());
    } else if (isFull) {
      log.error("this node's topics are failing over to other nodes because {}", reserve.trouble());
    } else {
      log.info("there is enough disk space again; accepting publishes");
    }
  }

  private void endDelay() {
    timers.cancel(DelayOver.INSTANCE);
    reserve.delayWrites(false);
  }

  /** Stops freeing space; the partitions then check whether they can write. */
  private void release() {
    endDelay();
    phase = Phase.IDLE;
    waiting.forEach(each -> each.tell(TopicPartition.DiskChecked.INSTANCE));
    waiting.clear();
  }
}
