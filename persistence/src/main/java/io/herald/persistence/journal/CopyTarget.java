package io.herald.persistence.journal;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.RandomName;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.LongFunction;

/** A local log that receives what a {@link StoreCopy} has read on another node. Blocking. */
public final class CopyTarget {
  private final EmbeddedStore store;
  private final EventLog log;

  public interface Filler {
    void fill(CopyTarget target) throws IOException;
  }

  CopyTarget(EmbeddedStore store, EventLog log) {
    this.store = store;
    this.log = log;
  }

  /** Creates a target for a log. Nothing else may write to that log while the target is in use. */
  public static CopyTarget of(EmbeddedStore store, String persistenceId) {
    return new CopyTarget(store, NodeRuntime.current().await(store.forChange(persistenceId)));
  }

  /** Whether this process can read compressed files. */
  public static boolean takesFiles() {
    return FrameCodec.failure().isEmpty();
  }

  /** Applies one of the changes that a {@link StoreCopy} has read. */
  public void apply(ByteBuffer change) throws IOException {
    StoreChange.copy(change, log, store.snapshots());
  }

  /**
   * Downloads a compressed file that another node has offered, and appends it to the log once it is
   * complete, verified and durable. Until then, the file is in the trash, which is emptied at
   * startup.
   *
   * @param parts supplies the result of {@link StoreCopy#readFile} for an offset
   * @return false if the file is damaged or cannot be used, in which case its events must be
   *     fetched instead
   * @throws IOException if the local disk fails or lacks the space
   */
  public boolean add(StoreCopy.FileOffer offer, LongFunction<ByteBuffer> parts) throws IOException {
    Path temporary = store.dataDirectory().trash().resolve(RandomName.of("copy-"));
    if (DiskSpace.of(temporary.getParent()).freeBytes() < offer.bytes()) {
      throw new IOException("this node's disk has no space for " + log.persistenceId());
    }
    try {
      Optional<CompressedFile.Summary> summary = receive(offer, parts, temporary);
      if (summary.isEmpty()) {
        return false;
      }
      store.compression().raiseFormat();
      return log.appendFile(temporary, summary.get());
    } finally {
      store.discard(temporary);
    }
  }

  private Optional<CompressedFile.Summary> receive(
      StoreCopy.FileOffer offer, LongFunction<ByteBuffer> parts, Path temporary)
      throws IOException {
    try (Storage.File file = log.context().storage().create(temporary)) {
      long at = 0;
      while (at < offer.bytes()) {
        ByteBuffer part = parts.apply(at);
        if (!part.hasRemaining()) {
          return Optional.empty();
        }
        at = file.writeFully(part, at);
      }
      file.force();
      Optional<CompressedFile> received =
          CompressedFile.open(file)
              .filter(its -> its.summary().lastSequenceNr() == offer.end().highest());
      return received.isPresent() && received.get().isIntact()
          ? received.map(CompressedFile::summary)
          : Optional.empty();
    }
  }
}
