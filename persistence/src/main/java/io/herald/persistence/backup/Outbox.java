package io.herald.persistence.backup;

import io.herald.persistence.archive.SegmentArchive;
import io.herald.persistence.backup.Frames.FrameType;
import io.herald.persistence.journal.LogSource;
import io.herald.persistence.journal.PinnedLog;
import io.herald.persistence.journal.PinnedLogs;
import io.herald.persistence.journal.RecordBlocks;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The logs and deletions that a {@link LocalBackupPart} has yet to send, and their encoding. */
final class Outbox {
  private static final Logger LOG = LoggerFactory.getLogger(Outbox.class);

  /** A page ends once it has this size, or once four times as much has been read for it. */
  private static final int PAGE_BYTES = 256 << 10;

  /** A piece ends once it has this size, because the receiver keeps a whole piece in memory. */
  static final int PIECE_BYTES = 4 << 20;

  private final PinnedLogs files;
  private final Optional<ArchivedSource.Reader> archive;
  private final Map<String, Position> known;
  private final Predicate<ListedSegment> isStillListed;
  private final NavigableMap<String, Item> items = new TreeMap<>();
  private ByteArrayOutputStream page;
  private long bytesRead; // for this page
  private RecordBlocks.Writer records; // null while nothing is being sent, to save memory
  private Transfer transfer; // null between two logs

  /**
   * Something to send. If both components are empty, the log has been deleted.
   *
   * @param log empty for a sealed segment that is pinned only when its turn comes
   */
  private record Item(Optional<PinnedLog> log, Optional<ListedSegment> segment) {
    long bytes() {
      long listed = segment.map(ListedSegment::bytes).orElse(0L);
      return log.filter(own -> !own.isAbsent()).map(PinnedLog::bytes).orElse(listed);
    }
  }

  /** {@code known} has what the backup has of each log, and is updated as pages are returned. */
  Outbox(
      PinnedLogs files,
      Optional<SegmentArchive> archive,
      Map<String, Position> known,
      Predicate<ListedSegment> isStillListed) {
    this.files = files;
    this.archive = archive.map(present -> present::records);
    this.known = known;
    this.isStillListed = isStillListed;
  }

  NavigableSet<String> ids() {
    return items.navigableKeySet();
  }

  long bytes() {
    return items.values().stream().mapToLong(Item::bytes).sum();
  }

  void add(String id, PinnedLog log) throws IOException {
    put(id, new Item(Optional.of(log), Optional.empty()));
  }

  void addUnpinned(ListedSegment segment) throws IOException {
    put(segment.id(), new Item(Optional.empty(), Optional.of(segment)));
  }

  /** Returns false if the segment has neither a local log nor an archived object. */
  boolean addPinned(ListedSegment segment) throws IOException {
    PinnedLog log = pin(segment.id());
    put(segment.id(), new Item(Optional.of(log), Optional.of(segment)));
    return !log.isAbsent() || segment.hasObject();
  }

  void addDeletion(String id) throws IOException {
    remove(id);
    if (known.containsKey(id)) {
      items.put(id, new Item(Optional.empty(), Optional.empty()));
    }
  }

  private void put(String id, Item item) throws IOException {
    remove(id);
    items.put(id, item);
  }

  void remove(String id) throws IOException {
    Item removed = items.remove(id);
    if (removed != null && removed.log().isPresent()) {
      removed.log().get().close();
    }
  }

  private Position position(String id) {
    return known.getOrDefault(id, Position.start(id));
  }

  private PinnedLog pin(String id) throws IOException {
    // A power failure can reopen a sealed segment. A restore has compressed it, and cannot append.
    Position at = position(id).isSealed() ? Position.start(id) : position(id);
    return files.pin(id, at.highest(), at.fingerprint());
  }

  /** See {@link BackupPart#page}. */
  ByteBuffer page() throws IOException {
    page = new ByteArrayOutputStream();
    bytesRead = 0;
    while (page.size() < PAGE_BYTES
        && bytesRead < 4L * PAGE_BYTES
        && (transfer != null || !items.isEmpty())) {
      if (transfer == null) {
        Map.Entry<String, Item> next = items.pollFirstEntry();
        start(next.getKey(), next.getValue());
      } else if (!transfer.advance()) {
        endTransfer();
      }
    }
    records = page.size() == 0 ? null : records;
    ByteBuffer frames = ByteBuffer.wrap(page.toByteArray());
    page = null;
    return frames;
  }

  private void start(String id, Item item) throws IOException {
    if (item.log().isEmpty() && item.segment().isEmpty()) {
      page.write(Frames.frame(FrameType.DELETED, out -> out.writeUTF(id)));
      known.remove(id);
      return;
    }
    PinnedLog log = item.log().isPresent() ? item.log().get() : pin(id);
    boolean isEvicted = item.segment().filter(ListedSegment::hasObject).isPresent();
    if (log.isAbsent() && item.log().isEmpty() && !isEvicted) {
      log.close(); // a later step finds out whether retention has deleted it
    } else {
      records = records == null ? new RecordBlocks.Writer() : records;
      transfer = new Transfer(id, item, log, log.isAbsent() && isEvicted);
    }
  }

  private void endTransfer() throws IOException {
    Transfer ended = transfer;
    transfer = null;
    ended.source.close();
    ended.log.close();
  }

  /** Forgets all items; closing {@link #files} unpins them. */
  void clear() {
    items.clear();
    try {
      if (transfer != null) {
        endTransfer();
      }
    } catch (IOException e) {
      LOG.debug("Cannot unpin a log", e);
    }
  }

  /** Sends one log, as one or more pieces. */
  private final class Transfer {
    private final String id;
    private final Item item;
    private final PinnedLog log;
    private final LogSource source;
    private long after;
    private long pieceBytes;

    Transfer(String id, Item item, PinnedLog log, boolean isEvicted) {
      this.id = id;
      this.item = item;
      this.log = log;
      this.source = isEvicted ? new ArchivedSource(archive, item.segment().orElseThrow()) : log;
      this.after = log.after();
      records.startAfter(after, after == 0 ? 0 : position(id).fingerprint());
    }

    /** Adds the next records to the page. Returns false at the end of the log. */
    boolean advance() throws IOException {
      boolean hasMore = source.read(records);
      byte[] blocks = records.drain();
      if (blocks.length > 0) {
        page.write(Frames.frame(FrameType.BLOCKS, out -> out.writeInt(blocks.length)));
        page.write(blocks);
        pieceBytes += blocks.length;
        bytesRead += RecordBlocks.originalBytes(ByteBuffer.wrap(blocks));
      }
      if (!hasMore) {
        end();
      } else if (pieceBytes >= PIECE_BYTES && records.sequenceNr() > after) {
        endPiece(Optional.empty(), "");
      }
      return hasMore;
    }

    private void end() throws IOException {
      Optional<ListedSegment> segment = item.segment();
      boolean isAccepted = segment.filter(ListedSegment::hasAcceptedLoss).isPresent();
      String damage = isAccepted ? "" : source.damage();
      // An archived object cannot be pinned, so it may have been deleted on purpose.
      if (source == log || source.damage().isEmpty() || isStillListed.test(segment.orElseThrow())) {
        endPiece(segment, damage);
      } else if (item.log().isEmpty()) {
        page.write(Frames.frame(FrameType.DISCARD, out -> {}));
      } else {
        throw new Backup.OutdatedException();
      }
    }

    private void endPiece(Optional<ListedSegment> whole, String damage) throws IOException {
      long seal = whole.map(ListedSegment::seal).orElse(0L);
      boolean isFirst = after == 0;
      long highest = Math.max(records.sequenceNr(), isFirst ? log.deletedTo() : 0);
      var piece =
          new Piece(
              new Position(id, highest, records.fingerprint(), seal),
              after,
              isFirst ? log.deletedTo() : 0,
              isFirst && log.hasSnapshot(),
              seal != 0 && whole.orElseThrow().allowsCompression(),
              damage);
      page.write(Frames.frame(FrameType.PIECE, piece::write));
      known.put(id, piece.end());
      after = highest;
      pieceBytes = 0;
    }
  }
}
