package io.herald.apps.backup;

import io.herald.config.ArchiveSettings;
import io.herald.config.ArchiveSettings.Encryption;
import java.io.IOException;
import java.util.stream.Stream;

/**
 * How a command reaches a bucket. A backup's destination and an archive have the same options as a
 * node's archive.
 *
 * @param prefix how the names of the options start
 */
record S3Options(
    String prefix,
    String endpoint,
    boolean virtualHost,
    boolean chunkedEncoding,
    String sse,
    String sseKmsKey) {
  static final String VIRTUAL_HOST =
      "Use virtual-host addressing (BUCKET.HOST/KEY) with that server.";
  static final String CHUNKED_ENCODING =
      "Allow the aws-chunked encoding in uploads (default: true).";
  static final String SSE =
      "Server-side encryption that each upload requests: none (the bucket's default), s3 or kms.";
  static final String SSE_KMS_KEY = "ID, alias or ARN of the key for kms.";

  boolean isUsed() {
    return !equals(new S3Options(prefix, "", false, true, "none", ""));
  }

  /** Checks the options, and returns the settings for a directory or a bucket. */
  ArchiveSettings at(String location) throws IOException {
    Encryption encryption =
        Stream.of(Encryption.values())
            .filter(each -> each.name().equalsIgnoreCase(sse))
            .findAny()
            .orElseThrow(() -> new IOException(prefix + "sse must be none, s3 or kms"));
    var settings =
        new ArchiveSettings(
            location, endpoint, virtualHost, chunkedEncoding, encryption, sseKmsKey, 0);
    if (!endpoint.isEmpty() && !endpoint.matches("https?://[^/ @]+(/\\S*)?")) {
      throw new IOException(prefix + "endpoint must be an http:// or https:// URL");
    } else if (!sseKmsKey.isEmpty() && encryption != Encryption.KMS) {
      throw new IOException("%1$ssse-kms-key also needs %1$ssse=kms".formatted(prefix));
    } else if (encryption != Encryption.NONE && settings.bucket().isEmpty()) {
      throw new IOException(prefix + "sse needs a bucket; a directory is not encrypted");
    }
    return settings;
  }
}
