package io.herald.broker.archive;

import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.ArchiveStats.Operation;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ArchiveException.Kind;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts and logs the outcomes of one kind of operation for the whole node, so that thousands of
 * retrying partitions and channels cause one log line a minute. Thread-safe.
 */
final class ArchiveHealth {
  private static final Logger LOG = LoggerFactory.getLogger(NodeArchive.class);
  private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);

  private final Operation operation;
  private final ArchiveStats stats;
  private final LogLimit outageLines = new LogLimit(LOG_INTERVAL);
  private final LogLimit segmentLines = new LogLimit(LOG_INTERVAL);
  private volatile ArchiveException outage;
  private boolean isOutageLogged;

  ArchiveHealth(Operation operation, ArchiveStats stats) {
    this.operation = operation;
    this.stats = stats;
  }

  /** The last failure of the object store; null if an operation has succeeded since. */
  ArchiveException outage() {
    return outage;
  }

  synchronized void succeeded() {
    stats.succeeded(operation);
    endOutage();
  }

  /** Ends the outage, unless a newer failure than {@code failure} has been recorded. */
  synchronized void recoveredFrom(ArchiveException failure) {
    if (failure != null && failure.equals(outage)) {
      stats.recovered(operation);
      endOutage();
    }
  }

  private void endOutage() {
    outage = null;
    if (isOutageLogged) {
      isOutageLogged = false;
      LOG.info("the archive accepts {} requests again", operation.label());
    }
  }

  /** Counts and logs a failure. {@code advice} is logged unless the whole archive is down. */
  synchronized void failed(Object subject, ArchiveException failure, String advice) {
    stats.failed(operation, failure.getMessage());
    boolean isOutage = failure.kind() == Kind.UNAVAILABLE;
    outage = isOutage ? failure : outage;
    String suffix = (isOutage ? outageLines : segmentLines).suffix(NodeClock.monotonicNanos());
    if (suffix != null) {
      isOutageLogged |= isOutage;
      LOG.error(
          "partition {}: cannot {} the archive: {}. {}{}",
          subject,
          action(),
          failure.getMessage(),
          isOutage ? consequence() : advice,
          suffix);
    }
  }

  private String action() {
    return switch (operation) {
      case UPLOAD -> "upload to";
      case READ -> "read from";
      case DELETE -> "list or delete objects in";
      case CHECK -> "verify a segment in";
    };
  }

  private String consequence() {
    return switch (operation) {
      case UPLOAD ->
          "Retrying; segments stay on the disk, and publishing continues while there is disk space";
      case READ -> "Retrying; channels that need archived messages wait, and nothing is skipped";
      case DELETE -> "Obsolete objects will be deleted later";
      case CHECK -> "Retrying; segments stay on the disk until their objects are verified";
    };
  }
}
