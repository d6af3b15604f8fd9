package io.herald.broker.partition;

import io.herald.broker.api.PartitionProtocol.Passivate;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.part.PartitionPart;
import io.herald.broker.part.PartitionPart.Activity;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.runtime.NodeClock;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Decides whether an idle partition may be stopped (passivated), and when it must start again. Part
 * of the actor {@link TopicPartition}.
 *
 * <p>Each component reports when it next has work, or 0 if it is busy or has state that is not
 * persisted. Housekeeping runs before they are asked, so that only future deadlines remain.
 */
final class Passivation implements PartitionActivity.Running {
  private static final long NEVER = Long.MIN_VALUE;

  /** A margin for rounding, which can make housekeeping miss a deadline that has just passed. */
  private static final long ROUNDING_MILLIS = 10;

  /** After a partition was found busy, it is not asked to passivate early for this long. */
  private static final long RETRY_NANOS = Duration.ofSeconds(5).toNanos();

  interface Partition {
    /** Whether the partition accepts appends, and has no append or request in progress. */
    boolean isQuiet();

    /** Does the periodic work now; {@code then} runs once any compaction has ended. */
    void housekeep(Runnable then);

    /** Stops the channels, and redirects all further appends. */
    void handOff(Runnable then);
  }

  private final PartitionLog log;
  private final PartitionChannels channels;
  private final SegmentLifecycle lifecycle;
  private final PartitionParts parts;
  private final Partition partition;

  private final TopicStats stats;
  private final long startedNanos = NodeClock.monotonicNanos();
  private final AtomicLong usedNanos = new AtomicLong(NEVER);
  private volatile long busyNanos = startedNanos - RETRY_NANOS;
  private long housekeptMillis = NEVER; // reset to NEVER when a client uses the partition
  private long commands;

  /** Restores the state that was saved when the partition was last passivated, if any. */
  Passivation(
      PartitionLog log,
      PartitionChannels channels,
      SegmentLifecycle lifecycle,
      PartitionParts parts,
      Partition partition) {
    this.log = log;
    this.channels = channels;
    this.lifecycle = lifecycle;
    this.parts = parts;
    this.partition = partition;

    this.stats = log.shared.stats().topic(log.id.topic());
    stats.partition(log.id.index()).idle(false);
    log.shared
        .activity()
        .take(log.key)
        .filter(
            idle ->
                idle.incarnation() == log.id.incarnation()
                    && idle.epoch() == log.leaderEpoch.epoch())
        .ifPresent(this::resume);
    log.shared.activity().started(log.key, this);
  }

  private void resume(IdlePartition idle) {
    log.resume(idle.writes());
    parts.resume(idle.parts());
    log.tiering.objects.resume(idle.sweeps());
    channels.resume(idle);
  }

  /** Called after each command of the partition. */
  void handled() {
    commands++;
  }

  void used() {
    usedNanos.setRelease(NodeClock.monotonicNanos());
    housekeptMillis = NEVER;
  }

  @Override
  public long unusedMillis() {
    long used = usedNanos.get();
    if (used == NEVER) {
      return Long.MAX_VALUE;
    }
    return hasConsumers() ? 0 : TimeUnit.NANOSECONDS.toMillis(NodeClock.monotonicNanos() - used);
  }

  private boolean hasConsumers() {
    return stats.channels().values().stream().anyMatch(channel -> channel.clientCount() > 0);
  }

  @Override
  public boolean isCandidate(Duration unused) {
    long now = NodeClock.monotonicNanos();
    return !log.id.topic().isEphemeral()
        && now - startedNanos >= unused.toNanos()
        && now - busyNanos >= RETRY_NANOS
        && unusedMillis() >= unused.toMillis();
  }

  void handle(Passivate command) {
    if (hasConsumers()) {
      used(); // so that the idle timeout starts only when the consumers have left
    }
    if (command.revision() != channels.state().revision()) {
      channels.report();
      reply(command, false);
    } else if (unusedMillis() < command.unusedMillis() || !isQuiet()) {
      reply(command, false);
    } else {
      long asked = commands + 1;
      // Do not stop the partition if it handles another command before its channels reply,
      // because that command may give them new work. A query stops nothing, so it is exempt.
      log.when(
          channels.nextChannelWork(),
          (due, failure) ->
              decide(
                  command, failure == null && (command.isQuery() || commands == asked) ? due : 0));
    }
  }

  private void decide(Passivate command, long channelsDue) {
    if (channelsDue == 0 || !isQuiet()) {
      reply(command, false);
    } else if (command.isQuery()) {
      housekeptMillis = NodeClock.millis() - ROUNDING_MILLIS;
      partition.housekeep(() -> reply(command, isFarOff(nextWork(channelsDue), command)));
    } else {
      long due = nextWork(channelsDue);
      if (isFarOff(due, command)) {
        passivate(due, command);
      } else {
        reply(command, false);
      }
    }
  }

  private boolean isQuiet() {
    return partition.isQuiet()
        && log.isQuiet()
        && parts.activity() == Activity.IDLE
        && channels.areQuiet()
        && log.deferrals().isEmpty();
  }

  private long nextWork(long channelsDue) {
    if (housekeptMillis == NEVER || !isQuiet()) {
      return 0;
    }
    return Math.min(
        parts.stream().mapToLong(PartitionPart::nextWorkMillis).reduce(channelsDue, Math::min),
        Math.min(
            channels.nextWorkMillis(housekeptMillis), lifecycle.nextWorkMillis(housekeptMillis)));
  }

  /** Whether the next work is far enough in the future to make stopping worthwhile. */
  private static boolean isFarOff(long dueMillis, Passivate command) {
    return dueMillis > NodeClock.millis() + 2 * command.unusedMillis();
  }

  private void passivate(long dueMillis, Passivate command) {
    var idle =
        new IdlePartition(
            log.id.incarnation(),
            log.leaderEpoch.epoch(),
            dueMillis,
            NodeClock.steps(),
            log.shared.store(),
            lifecycle.canFreeSpace(),
            channels.startedMillis(),
            channels.finishedTo(),
            parts.stream().map(PartitionPart::idleState).toList(),
            log.writes(),
            log.tiering.objects.sweeps());
    partition.handOff(
        () -> {
          log.shared.activity().passivated(log.key, idle);
          stats.partition(log.id.index()).idle(true);
          log.shared.stats().passivated();
          reply(command, true);
        });
  }

  private void reply(Passivate command, boolean isIdle) {
    if (!isIdle && unusedMillis() >= command.unusedMillis()) {
      busyNanos = NodeClock.monotonicNanos();
    }
    command
        .replyTo()
        .tell(new TopicProtocol.PartitionIdle(command.round(), log.id.index(), isIdle));
  }
}
