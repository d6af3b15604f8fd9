package io.herald.node.nsqd;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.broker.imports.ImportBatch.Message;
import io.herald.broker.imports.ImportService.Target;
import io.herald.node.nsqd.NsqdFiles.Queue;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * What an import of nsqd's files would store. It comes from reading every message, so a file that
 * cannot be imported is noticed before anything is written.
 *
 * @param entries in the order of the import
 * @param fingerprint a checksum of the queues, pauses and messages. Copying the files does not
 *     change it, nor does a run of nsqd that changes none of these
 */
public record Inventory(List<Entry> entries, String fingerprint) {
  /** An upper bound for the directories and small files of a topic or channel. */
  private static final long QUEUE_BYTES = 64 << 10;

  /**
   * A topic or channel with its backlog.
   *
   * @param bytes an upper bound for the size of its messages in the store
   */
  public record Entry(Target target, boolean isPaused, long messages, long bytes) {}

  static Inventory of(NsqdFiles files, long bodyBytesMax) throws IOException {
    List<Entry> entries = new ArrayList<>();
    CRC32C checksum = new CRC32C();
    ByteBuffer timestamp = ByteBuffer.allocate(Long.BYTES);
    for (Queue queue : files.queues()) {
      long messages = 0;
      long bytes = 0;
      try (DiskQueue reader = files.read(queue.target(), bodyBytesMax)) {
        for (Message next = reader.next(); next != null; next = reader.next()) {
          messages++;
          bytes += next.storedBytes();
          checksum.update(timestamp.putLong(0, next.timestampNanos()).array());
          checksum.update(next.body());
        }
      }
      if (messages > 0 || queue.isListed()) {
        entries.add(new Entry(queue.target(), queue.isPaused(), messages, bytes));
        String name = NsqdFiles.nameOf(queue.target());
        checksum.update((name + " " + queue.isPaused() + " " + messages).getBytes(UTF_8));
      }
    }
    return new Inventory(entries, Long.toHexString(checksum.getValue()));
  }

  public long topics() {
    return entries.stream().map(each -> each.target.topic()).distinct().count();
  }

  public long messages() {
    return entries.stream().mapToLong(Entry::messages).sum();
  }

  /** The space for what is left after {@code imported} messages, in bytes. */
  public long bytesAfter(long imported) {
    return (imported == 0 ? QUEUE_BYTES * entries.size() : 0)
        + bytesByTopicAfter(imported).values().stream().mapToLong(Long::longValue).sum();
  }

  /** The size of the messages after the first {@code imported}, for each topic that has any. */
  Map<TopicName, Long> bytesByTopicAfter(long imported) {
    Map<TopicName, Long> bytes = new TreeMap<>();
    long end = 0;
    for (Entry each : entries) {
      end += each.messages;
      long left = Math.min(each.messages, end - imported);
      if (left > 0) {
        long share = (long) ((double) each.bytes * left / each.messages);
        bytes.merge(each.target.topic(), share, Long::sum);
      }
    }
    return bytes;
  }
}
