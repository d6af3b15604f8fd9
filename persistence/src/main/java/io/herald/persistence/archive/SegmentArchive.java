package io.herald.persistence.archive;

import akka.Done;
import akka.NotUsed;
import akka.persistence.query.EventEnvelope;
import akka.stream.javadsl.Source;
import io.herald.persistence.partition.Segment;
import java.util.concurrent.CompletionStage;

/**
 * Stores sealed segments as objects, one object per segment. No method blocks, every operation has
 * a timeout, and a failure is an {@link ArchiveException}. The caller retries. Thread-safe.
 *
 * <p>A key is relative to the value of {@code --archive}. It consists of names separated by {@code
 * /}. A name has 1 to 200 characters from {@code A-Za-z0-9._=-} and does not start with a period.
 */
public interface SegmentArchive {
  /**
   * An object that has been uploaded and verified.
   *
   * @param bytes the size of the object, which {@link #read} needs
   */
  record Uploaded(long bytes) {}

  /** An object in a listing. */
  record Listed(String key, long bytes) {}

  /**
   * Uploads the local replica of a sealed segment. When this completes, the object is durable and
   * has been verified. It replaces an object with the same key, whose size may differ, so never
   * reuse a key that a manifest may refer to. A few uploads run at a time, and the rest are queued.
   *
   * @param segment the manifest's entry; the log must contain all of its messages
   */
  CompletionStage<Uploaded> upload(String persistenceId, Segment segment, String key);

  /**
   * Streams the events of an archived segment, like the read journal. The first request is small,
   * and read-ahead grows while the stream is consumed, so this also suits reading one event. The
   * stream completes only at the end of the segment; it never skips an event.
   *
   * @param bytes {@link Uploaded#bytes}
   */
  Source<EventEnvelope, NotUsed> read(
      String key, long bytes, String persistenceId, long fromSequenceNr);

  /** Deletes an object. Succeeds if there is none. */
  CompletionStage<Done> delete(String key);

  /**
   * Lists the objects whose keys start with a prefix, in no particular order.
   *
   * @param prefix empty, or names that each end with {@code /}
   */
  Source<Listed, NotUsed> list(String prefix);
}
