package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeRuntime;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletionException;
import java.util.zip.CRC32C;

/**
 * The checksum of a range of a log in the local replica, for comparison with other nodes.
 *
 * @param deletedTo the highest deleted sequence number of the log, 0 if none
 * @param highest the highest sequence number of the log
 * @param to the end of the range
 * @param checksum the checksum of all events in the range
 * @param begin the first bytes of the first event in the range; zeros if there is none
 * @param end the first bytes of its last event
 */
public record LogChecksum(
    long deletedTo, long highest, long to, int checksum, ByteBuffer begin, ByteBuffer end) {
  public static final int HEAD_BYTES = 12;

  private static final int PIECE_BYTES = 4 << 20;

  /**
   * Computes the checksum of a range of events. Stops after a few megabytes, so the result may
   * cover only the start of the range. Blocks, and fails if the log is damaged.
   */
  public static LogChecksum of(EmbeddedStore store, String persistenceId, long from, long to)
      throws IOException {
    EventLog log;
    try {
      log = NodeRuntime.current().await(store.afterWrites(persistenceId));
    } catch (CompletionException e) {
      throw new IOException(FileErrors.describe(e.getCause()), e);
    }
    EventLog.View view = log.view();
    long end = Math.min(to, view.highestSequenceNr());
    var sum = new Sum();
    var reader = new LogReader(log, from, end);
    while (reader.read(sum)) {
      // each call adds one chunk to the checksum
    }
    return new LogChecksum(
        view.deletedTo(),
        view.highestSequenceNr(),
        sum.isFull() ? sum.last : end,
        (int) sum.checksum.getValue(),
        sum.begin,
        sum.end);
  }

  private static ByteBuffer head(ByteBuffer source) {
    var head = new byte[HEAD_BYTES];
    source.get(head, 0, Math.min(HEAD_BYTES, source.remaining()));
    return ByteBuffer.wrap(head);
  }

  private static final class Sum implements LogReader.Sink {
    private final CRC32C checksum = new CRC32C();
    private ByteBuffer begin = ByteBuffer.allocate(HEAD_BYTES);
    private ByteBuffer end = begin;
    private long bytes;
    private long last;

    @Override
    public boolean accept(LogRecord.Header header, ByteBuffer body) {
      ByteBuffer event = ByteBuffer.allocate(2 * Long.BYTES + 2 * Integer.BYTES);
      event.putLong(header.sequenceNr()).putLong(header.timestamp());
      checksum.update(event.putInt(header.serializerId()).putInt(header.bodyChecksum()).flip());
      int payloadAt = body.position() + header.bodyBytes() - header.payloadBytes();
      end = head(body.duplicate().position(payloadAt));
      begin = bytes == 0 ? end : begin;
      bytes += header.recordBytes();
      last = header.sequenceNr();
      return !isFull();
    }

    boolean isFull() {
      return bytes >= PIECE_BYTES;
    }
  }
}
