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
import java.util.function.Supplier;
import org.slf4j.Logger;

/**
 * Deletes finished messages from all topics on a node, oldest first, while the disk has less free
 * space than its {@link DiskReserve}: it first deletes whole segments, and then compacts segments
 * with few unfinished messages. If nothing is left to delete and the disk is full, publishes are
 * rejected until space is available, unless the topics can fail over to replicas that have space.
 *
 * <pre>
 * IDLE ───low on space───► ASKING ──segments──► DELETING ──► (check again)
 *                            ▲ │ none                │ none deleted
 *                            │ └──► PAUSING, a few times, ◄───┘
 *                            └────────┘ because channels store progress at intervals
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
   * The finished segments of a partition.
   *
   * @param isClosing whether the partition is closing another segment, which can be deleted soon
   * @param unfinished the oldest closed segment that a channel still needs, if any
   */
  record Offered(
      int round,
      ActorRef<TopicPartition.Command> partition,
      List<Segment> finished,
      boolean isClosing,
      List<Segment> unfinished)
      implements Command {}

  record Deleted(int round, long bytes) implements Command {}

  private record Overdue(int round) implements Command {}

  private enum AskAgain implements Command {
    INSTANCE
  }

  private enum NotMoved implements Command {
    INSTANCE
  }

  private record Piece(ActorRef<TopicPartition.Command> partition, Segment segment) {}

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
  private final List<Piece> offers = new ArrayList<>();
  private final List<Piece> unfinished = new ArrayList<>();
  private final Set<ActorRef<TopicPartition.Command>> spared = new HashSet<>(); // already tried
  private Phase phase = Phase.IDLE;
  private int round;
  private int missingAnswers;
  private long deletedBytes; // in this round
  private int fruitlessRounds;
  private boolean isClosing;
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
    if (phase == Phase.IDLE) {
      fruitlessRounds = 0;
      spared.clear();
      look();
    }
  }

  private void look() {
    reserve.abortBackupsIfLow();
    boolean isDone = reserve.missingBytes() == 0;
    if (isDone || reserve.isAmple()) {
      finish(); // publishes do not wait for deletions that only benefit an optional replica
    }
    if (isDone) {
      return;
    }
    offers.clear();
    unfinished.clear();
    isClosing = false;
    Collection<ActorRef<TopicPartition.Command>> all = partitions.get();
    await(Phase.ASKING, all.size());
    all.forEach(each -> each.tell(new TopicPartition.OfferFinished(round, getContext().getSelf())));
  }

  private void await(Phase next, int answers) {
    phase = next;
    round++;
    missingAnswers = answers;
    if (answers == 0) {
      allAnswered();
    } else {
      timers.startSingleTimer(Phase.ASKING, new Overdue(round), TIMEOUT);
    }
  }

  private void onOffered(Offered offered) {
    if (offered.round() == round) {
      offered.finished().forEach(each -> offers.add(new Piece(offered.partition(), each)));
      isClosing |= offered.isClosing();
      if (!spared.contains(offered.partition())) {
        offered.unfinished().forEach(each -> unfinished.add(new Piece(offered.partition(), each)));
      }
      answered();
    }
  }

  private void onDeleted(Deleted deleted) {
    stats.deletedEarly(deleted.bytes());
    reserve.others().deleted(deleted.bytes());
    if (deleted.round() == round) {
      deletedBytes += deleted.bytes();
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
    if (phase == Phase.DELETING && deletedBytes > 0) {
      fruitlessRounds = 0;
      look();
    } else if (phase == Phase.ASKING && !offers.isEmpty()) {
      delete();
    } else if (!unfinished.isEmpty()) {
      compact();
    } else {
      nothingDeleted();
    }
  }

  private void delete() {
    Map<ActorRef<TopicPartition.Command>, Long> upTo = new HashMap<>();
    offers.sort(OLDEST_FIRST);
    long missing = reserve.missingBytes();
    long chosen = 0;
    for (Piece piece : offers) {
      if (chosen >= missing) {
        break;
      }
      upTo.merge(piece.partition(), piece.segment().endOffset(), Math::max);
      chosen += piece.segment().bytes();
    }
    logDeletion();
    deletedBytes = 0;
    await(Phase.DELETING, upTo.size());
    upTo.forEach(
        (partition, offset) ->
            partition.tell(
                new TopicPartition.DeleteFinished(round, offset, getContext().getSelf())));
  }

  /** Compacts one partition at a time, so that no more is deleted than necessary. */
  private void compact() {
    unfinished.sort(OLDEST_FIRST);
    ActorRef<TopicPartition.Command> partition = unfinished.remove(0).partition();
    spared.add(partition);
    logDeletion();
    deletedBytes = 0;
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
      finish();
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

  /** Stops freeing space; the partitions then check whether they can write. */
  private void release() {
    phase = Phase.IDLE;
    waiting.forEach(each -> each.tell(TopicPartition.DiskChecked.INSTANCE));
    waiting.clear();
  }
}
