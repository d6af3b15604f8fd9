package io.herald.node.nsqd;

import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.broker.imports.ImportService.Disk;
import io.herald.broker.imports.ImportService.Status;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.broker.imports.ImportService.Target;
import io.herald.common.retry.Retries;
import io.herald.common.text.ProgressLines;
import io.herald.node.nsqd.ImportTarget.Unavailable;
import io.herald.node.nsqd.Inventory.Entry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Hands nsqd's topics, channels, pauses and messages over to one store, once
 * (docs/design/backups.md). The start of a single node and {@code herald import} both use it.
 *
 * <pre>
 *   lock ─► compare with the record ─► read everything ─► check the space ─► write the record
 *        ─► create all topics and channels ─► for each topic: channel queues, pause, topic queue
 * </pre>
 *
 * <p>It buffers one batch at a time. Not thread-safe.
 */
public final class NsqdImport {
  /** Long enough for a failover, or for a node to restart. */
  public static final Duration RETRY_TIMEOUT = Duration.ofMinutes(2);

  /** Other writers share the disks, so their space is checked again after this many batches. */
  private static final int BATCHES_PER_CHECK = 16;

  private static final long MIB = 1 << 20;
  private static final long GIB = 1 << 30;

  /** How the record beside nsqd's files relates to those files and to the store. */
  public enum State {
    /** No message has been recorded as imported. */
    NEW,
    INTERRUPTED,
    FINISHED,
    /** The record is about another store. */
    OTHER_STORE,
    /** The files have changed since their import began. */
    OTHER_FILES
  }

  private final NsqdFiles files;
  private final ImportTarget importTarget;
  final Retries retries;
  private final Consumer<String> progress;
  private final ProgressLines progressLines;
  private final StoreInfo store;
  private Optional<ImportRecord> record;
  private Inventory inventory; // null until it is needed
  private long batches;

  /**
   * Reads the record and asks for the store's identity. Writes nothing.
   *
   * @param retryTimeout how long a call is repeated while the store is unavailable
   * @param progress receives lines for the operator
   */
  public NsqdImport(
      NsqdFiles files, ImportTarget importTarget, Duration retryTimeout, Consumer<String> progress)
      throws IOException {
    this.files = files;
    this.importTarget = importTarget;
    this.retries =
        new Retries(
            retryTimeout,
            Unavailable.class::isInstance,
            progress,
            System::nanoTime,
            LockSupport::parkNanos);
    this.progressLines = new ProgressLines(progress, System::nanoTime);
    this.progress = progress;
    this.record = ImportRecord.read(files.directory());
    this.store = importTarget.describe();
  }

  public State state() throws IOException {
    if (record.isEmpty()) {
      return State.NEW;
    }
    ImportRecord found = record.get();
    boolean isSameStore = found.header().siteId().equals(store.siteId());
    if (isSameStore && hasSameFiles(found.header())) {
      return found.isFinished() ? State.FINISHED : State.INTERRUPTED;
    } else if (!found.isFinished() && found.imported() == 0) { // it describes no message
      record = Optional.empty();
      return State.NEW;
    }
    return isSameStore ? State.OTHER_FILES : State.OTHER_STORE;
  }

  /** The stamp saves reading every message at each start. */
  private boolean hasSameFiles(ImportRecord.Header header) throws IOException {
    return header.stamp().equals(files.stamp())
        || header.fingerprint().equals(inventory().fingerprint());
  }

  /** Says why the state is {@link State#OTHER_STORE} or {@link State#OTHER_FILES}. */
  public String conflict() {
    ImportRecord found = record.orElseThrow();
    String how = found.isFinished() ? "imported" : "partly imported";
    return found.header().siteId().equals(store.siteId())
        ? "nsqd's files in %s have changed since they were %s, probably because nsqd has run again"
            .formatted(files.directory(), how)
        : "nsqd's files in %s were %s into another store, which was at %s"
            .formatted(files.directory(), how, found.header().location());
  }

  /** Reads all messages on its first call. */
  public Inventory inventory() throws IOException {
    if (inventory == null) {
      inventory = Inventory.of(files, store.maxMsgSize());
    }
    return inventory;
  }

  /** The number of messages that are already in the store. */
  public long imported() {
    return record.map(ImportRecord::imported).orElse(0L);
  }

  /** Forgets an earlier import, whose messages must not be in the store. */
  void deleteRecord() throws IOException {
    ImportRecord.delete(files.directory());
    record = Optional.empty();
  }

  /** One line about the space on each disk; none if Herald does not manage the store's disks. */
  public List<String> describeSpace() throws IOException {
    List<String> lines = new ArrayList<>();
    for (Disk disk : store.disks()) {
      lines.add(describe(disk, neededOn(disk)));
    }
    return lines;
  }

  /** Fails unless every disk and every topic is known to have room for the rest of the import. */
  public void requireSpace() throws IOException {
    String alternative = imported() == 0 ? ", or let nsqd's consumers reduce the backlog" : "";
    var unused = inventory(); // reading the files can take minutes, so ask for the space afterward
    for (Disk disk : retries.run(importTarget::describe).disks()) {
      long needed = neededOn(disk);
      if (disk.availableBytes().isEmpty()) {
        throw new IOException(describe(disk, needed) + ". Start or remove that node first");
      } else if (disk.availableBytes().get() < needed) {
        throw new IOException(describe(disk, needed) + ". Free some space" + alternative);
      }
    }
    for (var needed : inventory().bytesByTopicAfter(imported()).entrySet()) {
      Target topic = new Target(needed.getKey(), Optional.empty());
      Optional<Long> available = retries.run(() -> importTarget.status(topic)).availableBytes();
      if (available.isPresent() && available.get() < needed.getValue()) {
        throw new IOException(
            "the import needs %s in %s, whose limit-bytes leaves %s. Raise that limit%s"
                .formatted(
                    size(needed.getValue() + MIB - 1), topic, size(available.get()), alternative));
      }
    }
  }

  private long neededOn(Disk disk) throws IOException {
    long messages = inventory().bytesAfter(imported());
    return messages + Math.min(messages, disk.logBytes());
  }

  private static String describe(Disk disk, long needed) {
    return "the import needs %s on %s, which %s"
        .formatted(
            size(needed + MIB - 1),
            disk.name(),
            disk.availableBytes()
                .map(bytes -> "has " + size(bytes) + " above its reserve")
                .orElse("does not respond"));
  }

  /** Rounds down, to whole MiB or, for large sizes, GiB. */
  private static String size(long bytes) {
    return bytes < 10 * GIB ? bytes / MIB + " MiB" : bytes / GIB + " GiB";
  }

  /**
   * The names of the queues that a new import would pause. A topic or channel that the store
   * already has keeps its state, with a warning if that differs.
   */
  public Set<String> findPauses() throws IOException {
    Set<String> pauses = new TreeSet<>();
    for (Entry entry : inventory().entries().stream().filter(Entry::isPaused).toList()) {
      Status status = retries.run(() -> importTarget.status(entry.target()));
      if (!status.exists()) {
        pauses.add(NsqdFiles.nameOf(entry.target()));
      } else if (!status.paused()) {
        files.warn(
            entry.target()
                + " was paused in nsqd, but stays unpaused in Herald, which already has it");
      }
    }
    return pauses;
  }

  /** Begins or resumes the import. The state must be NEW or INTERRUPTED. */
  public void run() throws IOException {
    requireSpace();
    if (record.isEmpty()) {
      record =
          Optional.of(
              ImportRecord.write(
                  files.directory(), newHeader(inventory(), findPauses()), false, 0));
    }
    declareAll();
    long first = 0;
    for (Entry entry : inventory().entries()) {
      // A pause of the topic would also hold back the channel queues, which come before it.
      if (entry.target().channel().isEmpty() && pauses(entry) && imported() <= first) {
        declare(entry.target(), true);
      }
      if (imported() < first + entry.messages()) {
        importQueue(entry, imported() - first);
      }
      first += entry.messages();
    }
    files.requireUnchanged();
    record = Optional.of(record.orElseThrow().with(true, first));
  }

  /** Whether the record says that this store has received messages, or all that there were. */
  boolean isRecordedHere() {
    return record
        .filter(found -> found.header().siteId().equals(store.siteId()))
        .filter(found -> found.isFinished() || found.imported() > 0)
        .isPresent();
  }

  /** Records that the store has everything, although this class has not imported it. */
  void recordAsFinished() throws IOException {
    Inventory all = Inventory.of(files, Integer.MAX_VALUE); // --max-msg-size may have been higher
    ImportRecord.Header header = newHeader(all, Set.of());
    record = Optional.of(ImportRecord.write(files.directory(), header, true, all.messages()));
  }

  long maxMsgSize() {
    return store.maxMsgSize();
  }

  private ImportRecord.Header newHeader(Inventory all, Set<String> pauses) {
    return new ImportRecord.Header(
        UUID.randomUUID().toString(),
        store.siteId(),
        importTarget.location(),
        files.stamp(),
        all.fingerprint(),
        pauses);
  }

  /** Creates what still needs messages, also if it was deleted after an interruption. */
  private void declareAll() throws IOException {
    boolean isBeginning = imported() == 0;
    long end = 0;
    for (Entry entry : inventory().entries()) {
      end += entry.messages();
      if (isBeginning || (entry.messages() > 0 && end > imported())) {
        declare(
            entry.target(), isBeginning && entry.target().channel().isPresent() && pauses(entry));
      }
    }
  }

  private boolean pauses(Entry entry) {
    return record.orElseThrow().header().pauses().contains(NsqdFiles.nameOf(entry.target()));
  }

  void declare(Target target, boolean pauses) throws IOException {
    retries.run(
        () -> {
          importTarget.declare(store.siteId(), target, pauses);
          return target;
        });
  }

  private void importQueue(Entry entry, long skipped) throws IOException {
    try (DiskQueue reader = files.read(entry.target(), store.maxMsgSize())) {
      for (long n = 0; n < skipped; n++) {
        var unused = reader.next();
      }
      for (List<Message> batch = batch(reader); !batch.isEmpty(); batch = batch(reader)) {
        append(entry, new ImportBatch(batch));
        long total = inventory().messages();
        progressLines.show(() -> "imported %d of %d messages".formatted(imported(), total));
      }
    }
    progress.accept(
        "%s: imported %d messages%s"
            .formatted(
                entry.target(),
                entry.messages(),
                entry.target().channel().isEmpty() ? " that no channel had received" : ""));
  }

  /** Reads the next batch, which is the same after an interruption. */
  private static List<Message> batch(DiskQueue reader) throws IOException {
    List<Message> batch = new ArrayList<>();
    for (long bytes = 0; bytes < ImportBatch.FULL_BYTES; ) {
      Message message = reader.next();
      if (message == null) {
        break;
      }
      batch.add(message);
      bytes += message.storedBytes();
    }
    return batch;
  }

  /** The key keeps a batch that was stored, but not yet recorded, from being stored again. */
  private void append(Entry entry, ImportBatch batch) throws IOException {
    ImportRecord before = record.orElseThrow();
    String key = before.header().id() + "-" + before.imported();
    if (++batches % BATCHES_PER_CHECK == 0) {
      retries.run(this::requireSpaceLeft);
    }
    append(entry.target(), key, batch);
    record = Optional.of(before.with(false, before.imported() + batch.messages().size()));
  }

  void append(Target target, String key, ImportBatch batch) throws IOException {
    retries.run(
        () -> {
          importTarget.append(store.siteId(), target, key, batch);
          return batch;
        });
  }

  /** A shortage may be temporary, because the Raft logs and uncompressed segments shrink. */
  private StoreInfo requireSpaceLeft() throws IOException {
    StoreInfo now = importTarget.describe();
    long needed = inventory().bytesAfter(imported());
    for (Disk disk : now.disks()) {
      if (disk.availableBytes().filter(available -> available < needed).isPresent()) {
        throw new Unavailable(describe(disk, needed));
      }
    }
    return now;
  }
}
