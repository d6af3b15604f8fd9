package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.SendWindow;
import io.herald.persistence.journal.ByteThrottle;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.FileOffer;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Reads the data for a {@link CatchUp} from another node. It fetches one page at a time, and a
 * {@link SendWindow} adapts the page size. Used by one thread at a time.
 */
final class RemoteSource implements CatchUp.Source {
  /** To save requests, bytes are charged to the remote node's rate limit in batches this large. */
  private static final long CHARGE_BYTES_MIN = 1 << 20;

  private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final RemoteReplica remote;
  private final long index;
  private final Check isOpen;
  private final Optional<ByteThrottle> throttle;
  private final CatchUpExemption exemption = new CatchUpExemption();
  private final SendWindow window = new SendWindow(StoreCopy.PAGE_BYTES);
  private final int pageBytesMax;
  private long unchargedBytes;

  /** A check that throws if the local replica has stopped and must no longer be written to. */
  interface Check {
    void run() throws IOException;
  }

  /**
   * Creates a source.
   *
   * @param index the Raft log index that the remote replica must have applied
   * @param throttle this node's rate limit for catching up. If empty, the transfer is unthrottled,
   *     even if the remote node has a limit
   */
  RemoteSource(
      RemoteReplica remote,
      long index,
      Check isOpen,
      Optional<ByteThrottle> throttle,
      int pageBytesMax) {
    this.pageBytesMax = pageBytesMax;
    this.remote = remote;
    this.index = index;
    this.isOpen = isOpen;
    this.throttle = throttle;
  }

  @Override
  public Page read(List<Position> positions, boolean takesFiles) throws IOException {
    long begun = NodeClock.monotonicNanos();
    Page page = remote.page(positions, index, takesFiles, pageBytes());
    received(page.changes().stream().mapToLong(ByteBuffer::remaining).sum(), begun);
    return page;
  }

  @Override
  public ByteBuffer readFile(FileOffer file, long offset) throws IOException {
    long begun = NodeClock.monotonicNanos();
    ByteBuffer part = remote.file(file, offset, pageBytes());
    received(part.remaining(), begun);
    return part;
  }

  private long pageBytes() {
    return Math.min(pageBytesMax, window.bytes());
  }

  private void received(long bytes, long requestedNanos) {
    window.update(bytes, requestedNanos);
    window.update(0, NodeClock.monotonicNanos());
  }

  @Override
  public void verify(String id) throws IOException {
    remote.verify(id);
    isOpen.run();
  }

  @Override
  public void throttle(long bytes) throws IOException {
    unchargedBytes += bytes;
    if (throttle.isPresent() && unchargedBytes >= CHARGE_BYTES_MIN) {
      long charged = exemption.deduct(unchargedBytes);
      unchargedBytes = 0;
      RemoteReplica.Charged theirs = remote.charge(charged);
      exemption.ingested(theirs.appliedBytes());
      long now = NodeClock.monotonicNanos();
      pauseUntil(now + Math.max(theirs.pauseNanos(), throttle.get().charge(charged, now)));
    }
    isOpen.run();
  }

  private void pauseUntil(long nanos) {
    while (nanos - NodeClock.monotonicNanos() > 0 && remote.isWorthWaiting().getAsBoolean()) {
      NodeRuntime.current().pause(Math.min(CHECK_NANOS, nanos - NodeClock.monotonicNanos()));
    }
  }
}
