package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.backup.BackupPart.Step;
import io.herald.persistence.journal.RunningBackups;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;

/**
 * Runs the steps of successive points on all parts of a store. It tracks what has been sent, so
 * that it can replace the parts at any time without sending anything twice. Blocking; one thread at
 * a time.
 *
 * <p>Retention can remove a message after its cursor has been pinned, and before its segment has.
 * The parts detect that, and the steps are then repeated while all nodes hold retention back. The
 * result therefore does not depend on the hold, and most points need none.
 */
final class Capture {
  private static final Duration REPEAT_MAX = Duration.ofMinutes(1);
  private static final Duration KEEP_ALIVE = Duration.ofMinutes(1);

  private final BackupSource source;
  private final List<String> topics;
  private final Map<String, Position> known = new HashMap<>();
  private final Map<String, Position> untold = new HashMap<>(); // not passed to the parts yet
  private final Queue<BackupPart> unread = new ArrayDeque<>();
  private List<BackupPart> parts = List.of();
  private long keptAliveNanos;

  /** The result of the steps; the times are in epoch milliseconds. */
  record Cut(long beganMillis, long endedMillis, long bytes) {}

  Capture(BackupSource source, List<String> topics) {
    this.source = source;
    this.topics = topics;
  }

  void know(Collection<Position> positions) {
    positions.forEach(each -> untold.put(each.id(), each));
    known.putAll(untold);
  }

  /** Starts a point. Its sealed segments are the next pages; returns their size. */
  long begin() throws IOException {
    if (parts.isEmpty()) {
      parts = source.parts(topics);
      untold.putAll(known);
    }
    for (BackupPart part : parts) {
      part.know(untold.values().stream().filter(each -> part.owns(each.id())).toList());
    }
    untold.clear();
    keptAliveNanos = NodeClock.monotonicNanos();
    long bytes = run(Step.SEALED).bytes();
    unread.addAll(parts);
    return bytes;
  }

  /** Pins a consistent state of all logs. What has not been sent of it are the next pages. */
  Cut pin(BooleanSupplier isCanceled) throws IOException {
    long startNanos = NodeClock.monotonicNanos();
    long hold = 0;
    long heldNanos = 0;
    try {
      while (true) {
        long began = NodeClock.millis();
        var unused = run(Step.PROGRESS);
        if (!run(Step.MESSAGES).hasLostMessages()) {
          long bytes = run(Step.TOPICS).bytes();
          unread.addAll(parts);
          return new Cut(began, NodeClock.millis(), bytes);
        }
        long now = NodeClock.monotonicNanos();
        if (isCanceled.getAsBoolean() || now - startNanos > REPEAT_MAX.toNanos()) {
          throw new IOException("retention has kept deleting messages during the capture");
        } else if (hold == 0 || now - heldNanos >= RunningBackups.HOLD_MAX.toNanos()) {
          hold = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
          heldNanos = now;
          source.hold(hold, true);
        }
      }
    } finally {
      if (hold != 0) {
        source.hold(hold, false);
      }
    }
  }

  private BackupPart.Captured run(Step step) throws IOException {
    long bytes = 0;
    boolean hasLostMessages = false;
    for (BackupPart part : parts) {
      BackupPart.Captured result = part.run(step);
      bytes += result.bytes();
      hasLostMessages |= result.hasLostMessages();
    }
    return new BackupPart.Captured(bytes, hasLostMessages);
  }

  /** The next frames; empty once all parts have sent theirs. */
  ByteBuffer page() throws IOException {
    keepAlive();
    for (; !unread.isEmpty(); unread.remove()) {
      ByteBuffer page = unread.element().page();
      if (page.hasRemaining()) {
        BackupStream.track(page, known);
        return page;
      }
    }
    return ByteBuffer.allocate(0);
  }

  private void keepAlive() throws IOException {
    if (NodeClock.monotonicNanos() - keptAliveNanos > KEEP_ALIVE.toNanos()) {
      keptAliveNanos = NodeClock.monotonicNanos();
      for (BackupPart part : parts) {
        part.keepAlive();
      }
    }
  }

  /** Closes the parts. The next {@link #begin} creates new ones. */
  void release() {
    parts.forEach(BackupPart::close);
    parts = List.of();
    unread.clear();
  }
}
