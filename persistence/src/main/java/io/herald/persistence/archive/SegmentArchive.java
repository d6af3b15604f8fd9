package io.herald.persistence.archive;

import akka.Done;
import akka.NotUsed;
import akka.persistence.query.EventEnvelope;
import akka.stream.javadsl.Source;
import io.herald.persistence.journal.LogSource;
import io.herald.persistence.partition.ArchivedCopy;
import io.herald.persistence.partition.Segment;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * Stores sealed segments as objects, one object per segment. No method blocks, every operation has
 * a timeout, and a failure is an {@link ArchiveException}. The caller retries. Thread-safe.
 *
 * <p>A key is relative to the value of {@code --archive}. It consists of names separated by {@code
 * /}. A name has 1 to 200 characters from {@code A-Za-z0-9._=-} and does not start with a period.
 */
public interface SegmentArchive {
  /** An object that has been uploaded and verified. {@link #read} needs its size. */
  record Uploaded(long bytes) {}

  /** The part of an object that cannot be read, and the number of messages that are intact. */
  record Damage(ArchivedCopy.Loss loss, long intactMessages) {}

  record Listed(String key, long bytes) {}

  /** A permission that Herald needs, named as in an S3 policy. */
  enum Permission {
    PUT("s3:PutObject"),
    GET("s3:GetObject"),
    LIST("s3:ListBucket"),
    DELETE("s3:DeleteObject");

    final String action;

    Permission(String action) {
      this.action = action;
    }
  }

  /**
   * The result of a {@link #probe}.
   *
   * @param archiveId a random number that is stored in the archive; 0 if it cannot be read
   * @param proof identifies an object that this process has written and has just read back. Other
   *     nodes pass it to {@link #verifyProof}. Empty if there is no such object
   * @param failed the kinds of request that failed
   * @param problem what failed and why, including any missing permissions; empty if nothing failed
   */
  record Access(int archiveId, String proof, Set<Permission> failed, String problem) {
    public boolean canRead() {
      return archiveId != 0 && !failed.contains(Permission.GET);
    }

    /** Uploading requires reading, because an object that cannot be read is of no use. */
    public boolean canUpload() {
      return canRead() && !failed.contains(Permission.PUT);
    }
  }

  /** The value of {@code --archive}, for log and error messages. */
  String location();

  /** The ID of this node's data directory. It changes if the directory turns out to be a copy. */
  String directoryId();

  /**
   * Completes once a {@link #probe} has shown that no other data directory uses the same {@link
   * #directoryId}. Until then, the caller must not delete any object from the archive. The returned
   * stage has no timeout and never fails.
   */
  CompletionStage<Done> whenConfirmed();

  /**
   * Tests access by trying each kind of request, and assigns the archive an ID if it has none.
   * Never fails.
   */
  CompletionStage<Access> probe();

  /**
   * Verifies that another node uses the same archive as this node, by reading an object that the
   * other node wrote. Fails with {@code MISSING} if the archives differ, and with {@code CORRUPT}
   * if the other node has restarted since it reported {@code proof}.
   *
   * @param proof the other node's {@link Access#proof}, which identifies the object
   */
  CompletionStage<Done> verifyProof(String proof);

  /** Describes the problem if a request has had no response for several seconds; else empty. */
  Optional<ArchiveException> stall();

  /** Downloads an object and verifies that all events of the log can be read from it. */
  CompletionStage<Done> verify(String key, long bytes, String persistenceId);

  /**
   * Downloads the object of an archived segment, and finds out what cannot be read from it. Fails
   * only if the archive is unavailable.
   */
  CompletionStage<Damage> findDamage(String key, Segment segment, String persistenceId);

  /** Checks that this node's copy of a segment can be uploaded; fails with {@code LOCAL} if not. */
  CompletionStage<Done> verifyLocal(String persistenceId, Segment segment);

  CompletionStage<Done> copy(String key, long bytes, String newKey);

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
   * stream completes only at the end of the segment or the inclusive range; it never skips an
   * event.
   *
   * @param bytes {@link Uploaded#bytes}
   */
  Source<EventEnvelope, NotUsed> read(
      String key, long bytes, String persistenceId, long fromSequenceNr, long toSequenceNr);

  /**
   * Opens the events of an archived segment in an inclusive range for a backup. Unlike the other
   * operations, reading them blocks.
   */
  LogSource records(String key, long bytes, String persistenceId, long from, long to);

  /** Deletes an object. Succeeds if there is none. */
  CompletionStage<Done> delete(String key);

  /**
   * Lists the objects whose keys start with a prefix, in no particular order.
   *
   * @param prefix empty, or names that each end with {@code /}
   */
  Source<Listed, NotUsed> list(String prefix);
}
