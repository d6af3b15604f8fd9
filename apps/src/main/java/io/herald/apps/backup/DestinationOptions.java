package io.herald.apps.backup;

import io.herald.common.file.FileStatus;
import io.herald.config.ArchiveSettings;
import io.herald.persistence.backup.Destination;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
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

  @Option(names = "--virtual-host", description = S3Options.VIRTUAL_HOST)
  private boolean virtualHost;

  @Option(
      names = "--chunked-encoding",
      arity = "1",
      paramLabel = "BOOL",
      description = S3Options.CHUNKED_ENCODING)
  private boolean chunkedEncoding = true;

  @Option(names = "--sse", paramLabel = "KIND", description = S3Options.SSE)
  private String sse = "none";

  @Option(names = "--sse-kms-key", paramLabel = "KEY", description = S3Options.SSE_KMS_KEY)
  private String sseKmsKey = "";

  private S3Options s3() {
    return new S3Options("--", endpoint, virtualHost, chunkedEncoding, sse, sseKmsKey);
  }

  /** Whether a location is a bucket or a directory, as opposed to a file. */
  static boolean isDestination(String location) throws IOException {
    return !location.equals(STANDARD_STREAM)
        && (location.contains("://")
            || location.endsWith("/")
            || FileStatus.isDirectory(Path.of(location)));
  }

  Destination open(String location) throws IOException {
    return Destination.open(settings(location));
  }

  /** The directory, if the location is one. */
  Optional<Path> directory(String location) throws IOException {
    return settings(location).directory();
  }

  private ArchiveSettings settings(String location) throws IOException {
    ArchiveSettings settings = s3().at(location);
    if (location.isEmpty() || (location.contains("://") && settings.bucket().isEmpty())) {
      throw new IOException("'" + location + "' is neither a path nor s3://BUCKET/PREFIX");
    }
    return settings;
  }
}
