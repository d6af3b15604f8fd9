package io.herald.broker.partition;

import akka.Done;
import akka.pattern.StatusReply;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.partition.ManifestState;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The messages at the end of a partition that its channels may not read yet, because the topic is
 * paused, may be paused on other nodes, or has no channel. The manifest stores where they start.
 * Part of the actor {@link TopicPartition}.
 */
final class HeldMessages {
  private static final long NOT_HELD = -1;

  private final PartitionLog log;
  private final Runnable released;
  private final KeptBacklog backlog;
  private long from = NOT_HELD;
  private boolean isReleaseWritten; // persist() has already issued the MessagesReleased event
  private int pendingHolds;

  HeldMessages(PartitionLog log, KeptBacklog backlog, Runnable released) {
    this.backlog = backlog;
    this.log = log;
    this.released = released;
  }

  void recover(ManifestState manifest) {
    from =
        manifest.heldFrom() == NOT_HELD
            ? NOT_HELD
            : Math.max(manifest.heldFrom(), manifest.droppedTo());
  }

  boolean isHolding() {
    return from != NOT_HELD;
  }

  /** The offset below which channels may read messages. */
  long releasedTo() {
    return isHolding() ? from : log.tail();
  }

  /** Withholds all further messages from the channels. */
  void hold() {
    if (!isHolding() || isReleaseWritten) {
      from = releasedTo();
      pendingHolds++;
      store(() -> pendingHolds--);
    }
  }

  /**
   * Whether the decision to withhold messages from the channels is not stored yet. New messages
   * must wait until it is, or a crash would release them.
   */
  boolean isPending() {
    return pendingHolds > 0;
  }

  /** Releases all held messages and stops holding new ones. No {@link #persist} may be running. */
  void release() {
    if (isReleaseWritten) {
      isReleaseWritten = false;
      from = NOT_HELD;
      released.run();
    } else if (isHolding()) {
      moveTo(NOT_HELD, () -> {});
    }
  }

  /**
   * Writes events to the manifest. Set {@code releases} if {@link #release} will be called next, so
   * that the same write also records the release of the held messages.
   */
  void persist(List<ManifestEvent> events, boolean releases, Runnable stored, Runnable failed) {
    List<ManifestEvent> all = new ArrayList<>(events);
    if (isReleaseWritten || (releases && isHolding())) { // a retry must include the event too
      all.add(ManifestEvent.MessagesReleased.INSTANCE);
      isReleaseWritten = true;
    }
    log.persist(all, stored, failed);
  }

  /** Makes the withheld messages below an offset visible to the channels; returns their number. */
  long releaseBelow(long offset) {
    if (!isHolding() || offset <= from) {
      return 0;
    }
    long count = log.restores().count(from, offset);
    moveTo(offset, () -> {});
    return count;
  }

  /** Releases the messages that are currently withheld; completes when that is stored. */
  CompletableFuture<StatusReply<Done>> flush() {
    CompletableFuture<StatusReply<Done>> stored = new CompletableFuture<>();
    if (isHolding()) {
      moveTo(log.tail(), () -> stored.complete(StatusReply.ack()));
    } else if (backlog.isActive()) {
      store(() -> stored.complete(StatusReply.ack()));
    } else {
      stored.complete(StatusReply.ack());
    }
    return stored;
  }

  private void moveTo(long offset, Runnable stored) {
    from = offset;
    store(stored);
    released.run();
  }

  /**
   * Stores where the withheld messages start. A retry may come after newer writes, so it stores the
   * current state rather than the original event.
   */
  private void store(Runnable stored) {
    isReleaseWritten = false;
    ManifestEvent event =
        isHolding()
            ? new ManifestEvent.MessagesHeld(from)
            : ManifestEvent.MessagesReleased.INSTANCE;
    List<ManifestEvent> events = new ArrayList<>(backlog.events()); // atomic with a release
    events.add(event);
    log.persist(events, stored, () -> store(stored));
  }
}
