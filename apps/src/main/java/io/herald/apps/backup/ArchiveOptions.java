package io.herald.apps.backup;

import io.herald.apps.api.NodeException;
import io.herald.apps.text.TextTable;
import io.herald.broker.archive.NodeArchive;
import io.herald.config.ArchiveSettings;
import io.herald.persistence.MissingSegments;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.archive.ObjectKeys;
import io.herald.persistence.archive.OfflineArchive;
import io.herald.persistence.backup.RestoredArchive;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import picocli.CommandLine.Option;

/** The options with which a command reaches the archive of a data directory. */
final class ArchiveOptions {
  @Option(
      names = "--archive",
      paramLabel = "LOCATION",
      description =
          "The archive that the data directory uses. verify downloads and checks its evicted"
              + " segments, and restore writes them there instead of to the disk.")
  private String archive = "";

  @Option(
      names = "--archive-endpoint",
      paramLabel = "URL",
      description = "URL of an S3-compatible server.")
  private String endpoint = "";

  @Option(names = "--archive-virtual-host", description = S3Options.VIRTUAL_HOST)
  private boolean virtualHost;

  @Option(
      names = "--archive-chunked-encoding",
      arity = "1",
      paramLabel = "BOOL",
      description = S3Options.CHUNKED_ENCODING)
  private boolean chunkedEncoding = true;

  @Option(names = "--archive-sse", paramLabel = "KIND", description = S3Options.SSE)
  private String sse = "none";

  @Option(names = "--archive-sse-kms-key", paramLabel = "KEY", description = S3Options.SSE_KMS_KEY)
  private String sseKmsKey = "";

  private S3Options s3() {
    return new S3Options("--archive-", endpoint, virtualHost, chunkedEncoding, sse, sseKmsKey);
  }

  private record Evicted(PartitionId partition, Segment segment) {}

  boolean isUsed() {
    return !archive.isEmpty() || s3().isUsed();
  }

  /** Opens the archive for a restore; null if there is none. */
  RestoredArchive openToRestore() throws IOException {
    ArchiveSettings settings = s3().at(archive);
    if (!isUsed()) {
      return null;
    } else if (archive.isEmpty() || (archive.contains("://") && settings.bucket().isEmpty())) {
      throw new IOException("--archive must be a directory or s3://BUCKET/PREFIX");
    }
    return RestoredArchive.open(settings);
  }

  /**
   * Downloads and verifies each segment that exists only in the archive, and prints the findings.
   *
   * @return false if any are missing or corrupt
   * @throws NodeException if the archive is unavailable
   */
  boolean check(MissingSegments store, PrintStream out) throws NodeException {
    List<Evicted> all =
        store.manifests().entrySet().stream()
            .flatMap(
                manifest ->
                    manifest.getValue().segments().stream()
                        .filter(
                            each -> each.isEvicted() && each.archived().loss().events().isEmpty())
                        .map(each -> new Evicted(manifest.getKey(), each)))
            .toList();
    String segments = TextTable.count(all.size(), "evicted segment");
    if (all.isEmpty()) {
      return true;
    } else if (archive.isEmpty()) {
      out.println(
          "not checked: "
              + segments
              + ", which only the archive has. To check the archive, run herald verify with --data-path and --archive");
      return true;
    }
    int bad = 0;
    try (var objects = new OfflineArchive(settings())) {
      for (Evicted each : all) {
        bad += isIntact(objects, each.partition(), each.segment(), out) ? 0 : 1;
      }
    }
    out.println(
        bad == 0
            ? "the archive has intact objects for " + segments
            : "%d of %s cannot be read from the archive. Check --archive, or put the objects back. If they are permanently lost, start the node and run herald topic skip-lost"
                .formatted(bad, segments));
    return bad == 0;
  }

  private ArchiveSettings settings() throws NodeException {
    try {
      return s3().at(archive);
    } catch (IOException wrong) {
      throw new NodeException(wrong.getMessage(), wrong);
    }
  }

  private static boolean isIntact(
      OfflineArchive objects, PartitionId id, Segment segment, PrintStream out)
      throws NodeException {
    try {
      objects.verify(
          ObjectKeys.of(id, segment),
          segment.archived().bytes(),
          id.segmentPersistenceId(segment.number()));
      return true;
    } catch (ArchiveException failure) {
      if (!NodeArchive.isLost(failure)) {
        throw new NodeException("the archive was not checked: " + failure.getMessage(), failure);
      }
      out.println(
          "damage in %s, offsets %d..%d: %s"
              .formatted(id, segment.baseOffset(), segment.endOffset() - 1, failure.getMessage()));
      return false;
    }
  }
}
