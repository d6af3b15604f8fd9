package io.herald.broker.capacity;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.capacity.DiskPressure.Reclaimable;
import io.herald.broker.capacity.DiskPressure.Step;
import io.herald.broker.stats.DiskStats;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.ByteSize;
import io.herald.persistence.journal.DiskSpace.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;

/**
 * Frees disk space when less than the {@link DiskReserve} is left, by reporting {@link
 * DiskPressure} to the partitions on that disk. The keeper raises the pressure one step at a time,
 * and within a step goes from older to newer segments, so that the topics on the disk lose their
 * oldest segments first and no more than necessary. When no partition can free space, the keeper
 * rejects publishes, unless the topics can fail over to replicas that have space.
 *
 * <p>Before it deletes anything, the keeper waits for compression to finish, for passivated
 * partitions to start, and for uploads to the archive, which let it evict local copies. Publishes
 * are delayed meanwhile, which throttles publishers to the rate at which space is freed. After
 * {@link Timeouts#SPACE_WAIT}, publishes may use the reserve instead, and deletion starts when the
 * reserve is exhausted.
 *
 * <pre>
 * IDLE ──space is low──► FREEING ──enough is free, or nothing more can be freed──► IDLE
 *
 * while FREEING:  check ──► ask what can be freed ──► raise the pressure ──► …
 *                   ▲                                        │
 *                   └── space was freed, or after a pause ───┘
 * </pre>
 */
public final class DiskKeeper extends AbstractOnMessageBehavior<DiskKeeper.Command> {

  public sealed interface Command {}

  /** Checks the free space; sent every second, and by partitions that need it sooner. */
  enum Check implements Command {
    INSTANCE
  }

  /** Frees space for a partition that cannot write, and then sends it {@link DiskChecked}. */
  record FreeSpace(ActorRef<PartitionProtocol.Command> partition, TopicOrPartition key)
      implements Command {}

  /**
   * A partition's report on the space that it has freed and could still free.
   *
   * @param messageBytes the size of the messages that it has deleted without an archived copy
   * @param diskBytes the space that was freed on each replica
   * @param isUploading whether the partition is archiving a segment, which frees space soon
   * @param isSealing whether it is sealing a segment, after which it may be able to free more
   * @param reclaimable the space that it would free at higher levels of disk pressure
   */
  public record Report(
      int round,
      ActorRef<PartitionProtocol.Command> partition,
      TopicOrPartition key,
      long messageBytes,
      long diskBytes,
      boolean isUploading,
      boolean isSealing,
      List<Reclaimable> reclaimable)
      implements Command {}

  /** Tells a partition that a disk is filling up. It replies with a {@link Report}. */
  public record DiskLow(int round, DiskPressure pressure, ActorRef<Command> replyTo)
      implements PartitionProtocol.Command {}

  /** Tells a partition that is waiting for disk space to check again whether it can write. */
  public enum DiskChecked implements PartitionProtocol.Command {
    INSTANCE
  }

  private record Attempt(ActorRef<PartitionProtocol.Command> partition, Step step) {}

  private record Candidate(Attempt attempt, TopicOrPartition key, Reclaimable space) {}

  /** What the partitions have reported since the last check of the free space. */
  private record Findings(boolean hasFreed, boolean isUploading, boolean isSealing) {
    static final Findings NONE = new Findings(false, false, false);

    Findings with(Report report) {
      return new Findings(
          hasFreed || freedSpace(report),
          isUploading || report.isUploading(),
          isSealing || report.isSealing());
    }
  }

  private enum Timer implements Command {
    REPORTS_OVERDUE,
    PAUSE_OVER,
    DELAY_OVER,
    COOLDOWN_OVER,
    FAILOVER_OVERDUE
  }

  private static final Comparator<Candidate> LOWEST_PRESSURE_FIRST =
      Comparator.comparing((Candidate each) -> each.space().step())
          .thenComparingLong(each -> each.space().writtenMillis());

  private enum Phase {
    IDLE,
    FREEING
  }

  /** The progress of moving this node's partitions to other nodes when its disk is full. */
  private enum Failover {
    NONE,
    RUNNING,
    OVERDUE,
    DONE
  }

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  /** Timeout for the reports from partitions. A partition that is stopping may never reply. */
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  /** Time for channels to store their progress before partitions are asked to free space again. */
  private static final Duration PAUSE = Duration.ofMillis(250);

  /** Pause between checks of a low disk while waiting for space, or after nothing was freed. */
  private static final Duration SHORT_PAUSE = Duration.ofMillis(100);

  /** Publishes are rejected after this many rounds in which the partitions free no space. */
  private static final int ROUNDS_MAX = 3;

  private static final Duration LOG_INTERVAL = Duration.ofHours(1);

  private final TimerScheduler<Command> timers;
  private final DiskReserve reserve;
  private final DiskStats stats;
  private final Supplier<Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition>> partitions;
  private final Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition> waiting =
      new HashMap<>();
  private final Queue<Candidate> candidates = new PriorityQueue<>(LOWEST_PRESSURE_FIRST);
  private final Set<Attempt> fruitless = new HashSet<>(); // attempts that freed no space
  private final LogLimit deletionLines = new LogLimit(LOG_INTERVAL);
  private Phase phase = Phase.IDLE;
  private Failover failover = Failover.NONE;
  private Findings findings = Findings.NONE;
  private Step step = Step.LOW; // the pressure level last sent to the partitions
  private int round; // numbers the requests to the partitions
  private int missingReports;
  private int fruitlessRounds;
  private boolean isDelayOver; // SPACE_WAIT has passed; reset once there is enough space

  private DiskKeeper(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      DiskReserve reserve,
      DiskStats stats,
      Supplier<Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition>> partitions) {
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
      Supplier<Map<ActorRef<PartitionProtocol.Command>, TopicOrPartition>> partitions) {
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
      waiting.put(wanted.partition(), wanted.key());
      onCheck();
    } else if (command instanceof Report report) {
      onReport(report);
    } else if (command == Timer.REPORTS_OVERDUE) {
      endRound();
    } else if (command == Timer.PAUSE_OVER) {
      checkSpace();
    } else if (command == Timer.DELAY_OVER) {
      isDelayOver = true;
      reserve.delayWrites(false);
    } else if (command == Timer.FAILOVER_OVERDUE) {
      failover = Failover.OVERDUE;
    } else if (command != Timer.COOLDOWN_OVER) {
      throw new AssertionError("unhandled " + command);
    }
  }

  private void onCheck() {
    Level own = reserve.own();
    stats.measured(own.freeBytes(), own.reserveBytes());
    reserve.endAllowance();
    boolean isCoolingDown = timers.isTimerActive(Timer.COOLDOWN_OVER) && waiting.isEmpty();
    if (phase == Phase.IDLE && !isCoolingDown) {
      fruitlessRounds = 0;
      fruitless.clear();
      checkSpace();
    }
  }

  private void checkSpace() {
    reserve.prepareIfLow();
    // Check for compression before reading the free space. In the opposite order, a compression
    // that ended between the two reads would go unnoticed, along with the space it freed.
    boolean isCompressing = reserve.isCompressing();
    boolean isDone = reserve.low().isEmpty();
    if (isDone || reserve.isAmple()) {
      isDelayOver = false;
      finish(); // resume publishes, even if another replica's disk is still low
    }
    if (isDone) {
      return;
    }
    reserve.markLow();
    boolean awaitsIdle = reserve.hasIdleSpace() && !isDelayOver && !reserve.isAmple();
    if (awaitsIdle || (isCompressing && mayWait())) {
      waitForSpace();
      return;
    }
    candidates.clear();
    findings = Findings.NONE;
    List<Level> low = reserve.low();
    startRound(
        DiskPressure.LOW,
        partitions.get().entrySet().stream()
            .filter(each -> firstWith(each.getValue(), low).isPresent())
            .map(Map.Entry::getKey)
            .toList());
  }

  /** The first disk in the list that has a replica of the partition identified by {@code key}. */
  private Optional<Level> firstWith(TopicOrPartition key, List<Level> disks) {
    return disks.stream().filter(each -> reserve.stores(each.node(), key)).findFirst();
  }

  /** Whether deleting finished messages can be postponed without rejecting any publish. */
  private boolean mayWait() {
    return !isDelayOver || rejecting().isEmpty();
  }

  /** The nodes whose disks would cause publishes to be rejected now. */
  private Set<String> rejecting() {
    return Stream.concat(reserve.exhausted(), waiting.values().stream().map(reserve::tightest))
        .map(Level::node)
        .collect(Collectors.toSet());
  }

  private void waitForSpace() {
    if (isDelayOver || reserve.isAmple()) {
      coolDown();
      return;
    }
    reserve.delayWrites(true);
    if (!timers.isTimerActive(Timer.DELAY_OVER)) {
      timers.startSingleTimer(Timer.DELAY_OVER, Timeouts.SPACE_WAIT);
    }
    fruitless.clear(); // after the wait, retry partitions that could free nothing
    pause(SHORT_PAUSE);
  }

  private void pause(Duration duration) {
    phase = Phase.FREEING;
    timers.startSingleTimer(Timer.PAUSE_OVER, duration);
  }

  /** Stops trying to free space for a moment, so that not every write queries all partitions. */
  private void coolDown() {
    timers.startSingleTimer(Timer.COOLDOWN_OVER, SHORT_PAUSE);
    finish();
  }

  private void startRound(
      DiskPressure pressure, Collection<ActorRef<PartitionProtocol.Command>> to) {
    phase = Phase.FREEING;
    step = pressure.step();
    round++;
    missingReports = to.size();
    if (to.isEmpty()) {
      endRound();
      return;
    }
    timers.startSingleTimer(Timer.REPORTS_OVERDUE, TIMEOUT);
    to.forEach(each -> each.tell(new DiskLow(round, pressure, getContext().getSelf())));
  }

  private void onReport(Report report) {
    stats.deletedEarly(report.messageBytes());
    reserve.others().deleted(report.key(), report.diskBytes());
    if (report.round() != round) {
      return;
    }
    findings = findings.with(report);
    if (freedSpace(report)) {
      fruitless.remove(new Attempt(report.partition(), step));
    }
    for (Reclaimable each : report.reclaimable()) {
      candidates.add(
          new Candidate(new Attempt(report.partition(), each.step()), report.key(), each));
    }
    if (--missingReports == 0) {
      endRound();
    }
  }

  private static boolean freedSpace(Report report) {
    return report.messageBytes() > 0 || report.diskBytes() > 0;
  }

  private void endRound() {
    timers.cancel(Timer.REPORTS_OVERDUE);
    round++; // a late report must not end this round again
    Optional<Level> disk = nextDisk();
    Step next = candidates.isEmpty() ? null : candidates.element().space().step();
    boolean mayHelp =
        findings.isSealing()
            || waiting.values().stream().anyMatch(key -> reserve.rejection(key) == null);
    if (findings.hasFreed() || reserve.low().isEmpty()) {
      fruitlessRounds = 0;
      checkSpace();
    } else if (step == Step.SEAL) {
      pause(PAUSE);
    } else if (next != Step.EVICT && findings.isUploading() && mayWait()) {
      waitForSpace();
    } else if (next != null && next.compareTo(Step.SEAL) < 0) {
      raisePressure(next, disk.orElseThrow());
    } else if (mayHelp && ++fruitlessRounds < ROUNDS_MAX) {
      pause(PAUSE);
    } else if (next != null) {
      raisePressure(next, disk.orElseThrow());
    } else {
      coolDown();
    }
  }

  /** Returns the next disk to free space on, and drops the candidates that cannot help. */
  private Optional<Level> nextDisk() {
    List<Level> low = reserve.low();
    Set<String> rejecting = rejecting();
    List<Level> full = low.stream().filter(each -> rejecting.contains(each.node())).toList();
    for (; !candidates.isEmpty(); candidates.remove()) {
      Candidate first = candidates.element();
      boolean isCostly = first.space().step().compareTo(Step.SEAL) >= 0;
      Optional<Level> disk = firstWith(first.key(), isCostly ? full : low);
      if (disk.isPresent() && !fruitless.contains(first.attempt())) {
        return disk;
      }
    }
    return Optional.empty();
  }

  /** Tells the partitions with the oldest segments to free just enough to restore the reserve. */
  private void raisePressure(Step next, Level disk) {
    Set<ActorRef<PartitionProtocol.Command>> affected = new HashSet<>();
    List<Candidate> elsewhere = new ArrayList<>();
    long missing = disk.missingBytes();
    long untilMillis = 0;
    long left = missing;
    do {
      Candidate oldest = candidates.remove();
      if (!reserve.stores(disk.node(), oldest.key())) {
        elsewhere.add(oldest);
      } else if (!fruitless.contains(oldest.attempt())) {
        affected.add(oldest.attempt().partition());
        untilMillis = oldest.space().writtenMillis();
        left -= oldest.space().diskBytes();
      }
    } while (left > 0 && !candidates.isEmpty() && candidates.element().space().step() == next);
    candidates.addAll(elsewhere);
    affected.forEach(each -> fruitless.add(new Attempt(each, next))); // undone if space is freed
    if (next != Step.EVICT && next != Step.SEAL) {
      logDeletion(disk);
    }
    startRound(new DiskPressure(next, untilMillis, missing), affected);
  }

  private void logDeletion(Level disk) {
    if (deletionLines.allows(NodeClock.monotonicNanos())) {
      getContext()
          .getLog()
          .warn(
              "{} has {} free, less than --min-free-space ({}): deleting finished messages of its"
                  + " topics before their retention ends, oldest first."
                  + " /stats counts them as early_deleted_bytes",
              DiskReserve.name(disk),
              DiskReserve.free(disk),
              ByteSize.format(disk.reserveBytes()));
    }
  }

  private void finish() {
    boolean isExhausted = reserve.isExhausted();
    // After a failover, the disk counts as full until its whole reserve is free again.
    boolean isFull = isExhausted || (failover != Failover.NONE && reserve.isLow());
    failOverIf(isFull);
    decide(isFull, isExhausted && (failover == Failover.NONE || failover == Failover.OVERDUE));
    if (failover == Failover.RUNNING) {
      endDelay();
      phase = Phase.IDLE; // waiting publishes are later forwarded to the new leader
    } else {
      release();
    }
  }

  private void failOverIf(boolean isFull) {
    boolean isFailedOver = reserve.others().failOverIf(isFull, reserve.own().reserveBytes());
    if (!isFailedOver || partitions.get().isEmpty()) {
      failover = isFailedOver ? Failover.DONE : Failover.NONE;
      timers.cancel(Timer.FAILOVER_OVERDUE);
    } else if (failover == Failover.NONE || failover == Failover.DONE) {
      failover = Failover.RUNNING;
      timers.startSingleTimer(Timer.FAILOVER_OVERDUE, Timeouts.FAILOVER);
    }
  }

  private void decide(boolean isFull, boolean rejects) {
    boolean wasFull = reserve.trouble() != null;
    Set<String> before = reserve.rejections().keySet();
    reserve.set(isFull, rejects); // also refreshes the free space in the error texts
    if (isFull == wasFull && reserve.rejections().keySet().equals(before)) {
      return;
    }
    Logger log = getContext().getLog();
    if (!reserve.rejections().isEmpty()) {
      reserve.rejections().values().forEach(reason -> log.error("rejecting publishes: {}", reason));
    } else if (isFull) {
      log.error("this node's topics are failing over to other nodes because {}", reserve.trouble());
    } else {
      log.info("there is enough disk space again; accepting publishes");
    }
  }

  private void endDelay() {
    timers.cancel(Timer.DELAY_OVER);
    reserve.delayWrites(false);
  }

  /** Stops freeing space; the partitions then check whether they can write. */
  private void release() {
    endDelay();
    phase = Phase.IDLE;
    waiting.keySet().forEach(each -> each.tell(DiskChecked.INSTANCE));
    waiting.clear();
  }
}
