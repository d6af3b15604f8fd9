package io.herald.broker.partition;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.channel.ChannelSpec;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.PartitionId;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The state of a channel in one partition, from its creation until its data is deleted.
 *
 * <pre>
 * OPENING ──stored──► RUNNING ──► CLOSING ──data deleted──► (removed)
 *    ▲──── restart ─────┘
 * </pre>
 */
final class PartitionChannel {
  enum Phase {
    OPENING,
    RUNNING,
    CLOSING
  }

  final ChannelName name;
  final long startOffset;

  /** See {@link ChannelSpec#replayedTo}. */
  final long replayedTo;

  /**
   * Whether the channel starts at an offset in the past. A deleted channel with the same name and
   * start offset may have left a cursor in the store, which must be deleted first.
   */
  final boolean startsInHistory;

  /** See {@link ChannelSpec#isNew}. */
  boolean isNew;

  final UnusedChannel unused = new UnusedChannel(NodeClock.millis());

  /** The channel's persisted ack floor; written by the channel. */
  final AtomicLong progress = new AtomicLong();

  Phase phase = Phase.OPENING;

  /** Whether the channel was deleted. It closes once the partition has stored the deletion. */
  boolean isDeleted;

  /** Null unless the channel's actor is running. */
  ActorRef<ChannelProtocol.Command> actor;

  private int seeks;
  private long seekingTo = Long.MAX_VALUE;

  PartitionChannel(ChannelName name, long startOffset) {
    this(name, startOffset, 0, false);
  }

  PartitionChannel(ChannelName name, long startOffset, long replayedTo, boolean startsInHistory) {
    this.name = name;
    this.startOffset = startOffset;
    this.replayedTo = replayedTo;
    this.startsInHistory = startsInHistory;
  }

  /** Whether the channel accepts consumers and requests. */
  boolean isRunning() {
    return phase == Phase.RUNNING && !isDeleted;
  }

  boolean isClosing() {
    return phase == Phase.CLOSING || isDeleted;
  }

  /** The offset below which all messages are finished and will not be revisited. */
  long finishedTo() {
    return Math.min(progress.get(), seekingTo);
  }

  void seeksTo(long offset) {
    seeks++;
    seekingTo = Math.min(seekingTo, offset);
  }

  void seekCompleted() {
    seeks--;
    seekingTo = seeks == 0 ? Long.MAX_VALUE : seekingTo;
  }

  void tell(ChannelProtocol.Command command) {
    if (actor != null) {
      actor.tell(command);
    }
  }

  List<String> persistenceIds(PartitionId partition) {
    return List.of(
        partition.timelinePersistenceId(name, startOffset),
        partition.cursorPersistenceId(name, startOffset));
  }
}
