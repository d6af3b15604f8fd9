package io.herald.persistence.backup;

import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.archive.Workers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Stores the pieces of one attempt at a point, and adds them to the index in order once they are
 * durable. What a failed attempt has stored is therefore kept for the next. A large or sealed piece
 * gets a separate object, and the others share a pack.
 */
final class Uploads implements PointSink {
  private static final int OWN_OBJECT_BYTES = 256 << 10;
  private static final int PACK_PIECES_MAX = 10_000;

  private final Bucket bucket;
  private final Index index;
  private final Function<ByteBuffer, DataKey> keys;
  private final Queue<Upload> running = new ArrayDeque<>();
  private Map<String, Optional<Placed>> packed = new LinkedHashMap<>(); // empty for a deletion
  private ByteArrayOutputStream pack = new ByteArrayOutputStream();
  private long bytes;

  private record Placed(Piece piece, int offset, int bytes, int checksum) {}

  private record Upload(
      CompletableFuture<?> stored,
      Optional<DataKey> object,
      boolean isPack,
      Map<String, Optional<Placed>> changes) {}

  /** {@code keys} names the next object, given its content. */
  Uploads(Bucket bucket, Index index, Function<ByteBuffer, DataKey> keys) {
    this.bucket = bucket;
    this.index = index;
    this.keys = keys;
  }

  /** The size of the objects so far. */
  long bytes() {
    return bytes;
  }

  @Override
  public void piece(Piece piece, ByteBuffer blocks) throws IOException {
    makeRoom(piece.id());
    int size = blocks.remaining();
    int checksum = Frames.checksum(blocks);
    if (size >= OWN_OBJECT_BYTES || (size > 0 && piece.end().isSealed())) {
      start(blocks, false, Map.of(piece.id(), Optional.of(new Placed(piece, 0, size, checksum))));
    } else {
      packed.put(piece.id(), Optional.of(new Placed(piece, pack.size(), size, checksum)));
      pack.write(blocks.array(), blocks.arrayOffset() + blocks.position(), size);
    }
  }

  @Override
  public void deleted(String id) throws IOException {
    makeRoom(id);
    packed.put(id, Optional.empty());
  }

  /** Ends the pack if it is full, or if it has an earlier change to this log. */
  private void makeRoom(String id) throws IOException {
    if (packed.containsKey(id)
        || packed.size() == PACK_PIECES_MAX
        || pack.size() >= Outbox.PIECE_BYTES) {
      endPack();
    }
  }

  private void endPack() throws IOException {
    ByteBuffer content = ByteBuffer.wrap(pack.toByteArray());
    Map<String, Optional<Placed>> changes = packed;
    pack = new ByteArrayOutputStream();
    packed = new LinkedHashMap<>();
    start(content, true, changes);
  }

  private void start(ByteBuffer content, boolean isPack, Map<String, Optional<Placed>> changes)
      throws IOException {
    while (!Bucket.hasRoom(running.size(), runningBytes() + content.remaining())) {
      awaitOldest();
    }
    Optional<DataKey> object = Optional.of(content).filter(ByteBuffer::hasRemaining).map(keys);
    CompletableFuture<?> stored =
        object.isPresent()
            ? bucket.put(object.get().key(), content)
            : CompletableFuture.completedFuture(content);
    running.add(new Upload(stored, object, isPack, changes));
    bytes += content.remaining();
  }

  private long runningBytes() {
    return running.stream().flatMap(each -> each.object().stream()).mapToLong(DataKey::bytes).sum();
  }

  private void awaitOldest() throws IOException {
    Upload upload = running.remove();
    var unused = Workers.await(upload.stored());
    long now = NodeClock.millis();
    for (var change : upload.changes().entrySet()) {
      if (change.getValue().isEmpty()) {
        index.delete(change.getKey());
      } else {
        Placed placed = change.getValue().get();
        boolean hasBlocks = placed.bytes() > 0;
        index.add(
            new Index.Entry(
                placed.piece(),
                upload.object().filter(any -> hasBlocks),
                placed.offset(),
                placed.bytes(),
                placed.checksum(),
                upload.isPack() && hasBlocks,
                now));
      }
    }
  }

  /** Waits until the index has all changes. */
  void finish() throws IOException {
    endPack();
    while (!running.isEmpty()) {
      awaitOldest();
    }
  }
}
