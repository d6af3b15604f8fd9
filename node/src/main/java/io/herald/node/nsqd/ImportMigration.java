package io.herald.node.nsqd;

import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.broker.imports.ImportService.Target;
import io.herald.node.nsqd.DiskQueue.Mark;
import io.herald.node.nsqd.NsqdFiles.Queue;
import io.herald.persistence.journal.FileErrors;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Replaces an {@link ImportLog} with an {@link ImportRecord}. The log has a position for each
 * queue, which a record cannot express, so the import is first completed by the log's rules.
 *
 * <pre>
 *   import and log what the log lacks ─► write a finished record ─► delete the log
 * </pre>
 *
 * <p>After a crash, the next start repeats the step that was interrupted. Not thread-safe.
 */
final class ImportMigration {
  /** With the next constant, this gives the batches that the log's writer has formed. */
  private static final int BATCH_BYTES = 1 << 20;

  private static final int MESSAGE_OVERHEAD_BYTES = 80;

  /** Tells whether a topic's newest messages include the batch with a deduplication key. */
  interface StoredBatches {
    boolean has(Target target, String key) throws IOException;
  }

  private record Batch(List<Message> messages, Mark last, String key) {}

  private final NsqdFiles files;
  private final NsqdImport nsqd;
  private final Path store;
  private final StoredBatches stored;
  private boolean isFirstBatch = true;

  /** Creates the migration of the data directory {@code store}, which must have a log. */
  ImportMigration(NsqdFiles files, NsqdImport nsqd, Path store, StoredBatches stored) {
    this.files = files;
    this.nsqd = nsqd;
    this.store = store;
    this.stored = stored;
  }

  /** Blocks. Does nothing if the files have a record about another store, which is a conflict. */
  void run() throws IOException {
    if (nsqd.isRecordedHere()) { // the record is newer than the log
      ImportLog.delete(store);
    } else if (nsqd.state() == NsqdImport.State.NEW) {
      complete(new ImportLog(store));
      files.requireUnchanged();
      replaceLog();
    }
  }

  /** The node can start without the record, such as on a full disk, because the log is complete. */
  private void replaceLog() {
    try {
      nsqd.recordAsFinished();
      ImportLog.delete(store);
    } catch (IOException failure) {
      files.warn("keeping %s: %s".formatted(ImportLog.fileIn(store), FileErrors.describe(failure)));
    }
  }

  private void complete(ImportLog log) throws IOException {
    List<Queue> pending = findPending(log);
    for (Queue queue : pending) {
      nsqd.declare(queue.target(), isChannel(queue) && hasNewPause(log, queue));
    }
    for (Queue queue : pending) {
      // A pause of the topic would also hold back the channel queues, which come before it.
      if (!isChannel(queue) && hasNewPause(log, queue)) {
        nsqd.declare(queue.target(), true);
      }
      importRest(log, queue.target());
      log.completed(queue.target(), queue.isPaused());
    }
  }

  /** All queues of the topics that have anything new, because a topic's queue feeds the others. */
  private List<Queue> findPending(ImportLog log) throws IOException {
    List<Queue> all = new ArrayList<>();
    Set<TopicName> changed = new HashSet<>();
    for (Queue queue : files.queues()) {
      boolean hasMessages = hasNewMessages(log, queue);
      if (hasMessages || queue.isListed()) {
        all.add(queue);
        if (hasMessages || log.paused(queue.target()).isEmpty() || hasNewPause(log, queue)) {
          changed.add(queue.target().topic());
        }
      }
    }
    return all.stream().filter(queue -> changed.contains(queue.target().topic())).toList();
  }

  private static boolean isChannel(Queue queue) {
    return queue.target().channel().isPresent();
  }

  /** A pause that has been imported is not repeated, because it may have been ended in Herald. */
  private static boolean hasNewPause(ImportLog log, Queue queue) {
    return queue.isPaused() && !log.paused(queue.target()).orElse(false);
  }

  private boolean hasNewMessages(ImportLog log, Queue queue) throws IOException {
    try (DiskQueue reader = read(log, queue.target())) {
      return reader.next() != null;
    }
  }

  private DiskQueue read(ImportLog log, Target target) throws IOException {
    DiskQueue reader = files.read(target, nsqd.maxMsgSize());
    if (log.last(target).isPresent()) {
      reader.skipThrough(log.last(target).get());
    }
    return reader;
  }

  private void importRest(ImportLog log, Target target) throws IOException {
    try (DiskQueue reader = read(log, target)) {
      for (Batch batch = batch(target, reader); batch != null; batch = batch(target, reader)) {
        // The first batch may be stored but not logged, since longer than the deduplication window.
        if (!isFirstBatch || !stored.has(target, batch.key())) {
          nsqd.append(target, batch.key(), new ImportBatch(batch.messages()));
        }
        isFirstBatch = false;
        log.imported(target, batch.last());
      }
    }
  }

  /** The next batch, with the key that the log's writer has given it; null at the end. */
  private static Batch batch(Target target, DiskQueue reader) throws IOException {
    Message next = reader.next();
    if (next == null) {
      return null;
    }
    Mark first = reader.mark();
    List<Message> messages = new ArrayList<>();
    for (long bytes = 0; next != null; next = bytes < BATCH_BYTES ? reader.next() : null) {
      messages.add(next);
      bytes += MESSAGE_OVERHEAD_BYTES + next.body().length;
    }
    long lastNanos = messages.get(messages.size() - 1).timestampNanos();
    String key = NsqdFiles.nameOf(target) + " " + text(first) + text(reader.mark()) + lastNanos;
    return new Batch(messages, reader.mark(), key);
  }

  private static String text(Mark mark) {
    return "Mark[file=" + mark.file() + ", offset=" + mark.offset() + ", id=" + mark.id() + "]";
  }
}
