package io.herald.persistence.backup;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The logs of one Raft group, or of a whole embedded store, as a source of points. It may be on
 * another node. It remembers what it has sent, so each further point costs only what has changed.
 * After a failure it must be closed. Blocking; one thread at a time.
 */
public interface BackupPart extends AutoCloseable {
  /**
   * The steps of a point, in order. Every part completes a step before any part starts the next.
   */
  enum Step {
    /**
     * Lists the sealed segments. They never change, so they are sent first and without pinning
     * them, which leaves little for the other steps.
     */
    SEALED,
    /**
     * Pins the cursors. They come before the messages. Otherwise a message that is being
     * dead-lettered could be finished in the cursor, yet missing from the dead-letter topic.
     */
    PROGRESS,
    /** Pins each manifest, and then the segments that it lists. */
    MESSAGES,
    /**
     * Pins the topics. They come last so that they list all channels in the point; a restored
     * partition would drop a channel that its topic does not list.
     */
    TOPICS
  }

  /**
   * The state of a part after a step.
   *
   * @param bytes the approximate size of the records that are waiting to be sent
   * @param hasLostMessages whether retention has removed messages since the cursors were pinned, so
   *     that the steps from {@link Step#PROGRESS} on must be repeated
   */
  record Captured(long bytes, boolean hasLostMessages) {}

  /** Whether a log belongs to this part. */
  boolean owns(String id);

  /** Sets what the backup has of some logs. It has nothing of those that are never mentioned. */
  void know(List<Position> positions) throws IOException;

  Captured run(Step step) throws IOException;

  /** The next {@link Frames} of what the steps have found; empty once all have been sent. */
  ByteBuffer page() throws IOException;

  /** Tells a remote node that this part is still needed, while other parts are being sent. */
  default void keepAlive() throws IOException {}

  /** Releases the part's files. Idempotent, and does not wait for other nodes. */
  @Override
  void close();
}
