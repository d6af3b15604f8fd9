package io.herald.apps.backup;

import io.herald.common.file.FileStatus;
import io.herald.config.ArchiveSettings;
import io.herald.persistence.archive.OfflineArchive;
import io.herald.persistence.backup.Destination;
import java.io.IOException;
import java.nio.file.Path;
import picocli.CommandLine.Option;

/** The options with which a command reaches a backup in a directory or an S3 bucket. */
final class DestinationOptions {
  /** The name of standard input or output. */
  static final String STANDARD_STREAM = "-";

  @Option(
      names = "--endpoint",
      paramLabel = "URL",
      description = "URL of the S3-compatible server with the backup (default: $AWS_ENDPOINT_URL).")
  private String endpoint = "";

  @Option(
      names = "--virtual-host",
      description = "Use virtual-host addressing (BUCKET.HOST/KEY) with that server.")
  private boolean virtualHost;

  /** Whether a location is a bucket or a directory, as opposed to a file. */
  static boolean isDestination(String location) throws IOException {
    return !location.equals(STANDARD_STREAM)
        && (location.contains("://")
            || location.endsWith("/")
            || FileStatus.isDirectory(Path.of(location)));
  }

  static boolean isEndpoint(String url) {
    return url.matches("https?://[^/ @]+(/\\S*)?");
  }

  Destination open(String location) throws IOException {
    return Destination.open(settings(location));
  }

  /** Like {@link #open}, and creates a directory or marks an empty one as a destination. */
  Destination create(String location) throws IOException {
    ArchiveSettings settings = settings(location);
    if (settings.directory().isPresent()) {
      OfflineArchive.initialize(settings.directory().get());
    }
    return Destination.open(settings);
  }

  private ArchiveSettings settings(String location) throws IOException {
    ArchiveSettings settings = ArchiveSettings.forReading(location, endpoint, virtualHost);
    if (location.isEmpty() || (location.contains("://") && settings.bucket().isEmpty())) {
      throw new IOException("'" + location + "' is neither a path nor s3://BUCKET/PREFIX");
    } else if (!endpoint.isEmpty() && !isEndpoint(endpoint)) {
      throw new IOException("--endpoint must be an http:// or https:// URL");
    }
    return settings;
  }
}
