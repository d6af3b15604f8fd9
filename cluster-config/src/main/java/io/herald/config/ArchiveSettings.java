package io.herald.config;

import static io.herald.config.ValueType.SERVER;
import static io.herald.config.ValueType.SIZE;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.TEXT;

import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Where and how sealed segments are archived.
 *
 * @param archiveUploadRate in bytes per second; 0 for no limit
 */
public record ArchiveSettings(
    String archive,
    String archiveEndpoint,
    boolean archiveVirtualHost,
    boolean archiveChunkedEncoding,
    Encryption archiveSse,
    String archiveSseKmsKey,
    long archiveUploadRate) {
  private static final Pattern S3 =
      Pattern.compile("s3://([A-Za-z0-9][A-Za-z0-9._-]{1,254})((?:/[A-Za-z0-9._=-]+){0,20})/?");

  private static final Pattern URL = Pattern.compile("[A-Za-z][A-Za-z0-9+]*:/.*");

  static final Setting<String> ARCHIVE =
      Setting.of("archive", TEXT, "")
          .matching(
              text -> S3.matcher(text).matches() || !URL.matcher(text).matches(),
              "a directory, or s3://bucket/prefix with letters, digits and ._=- in the names")
          .describedAs(
              "Object storage for sealed segments: s3://bucket/prefix or a directory. The bucket"
                  + " or directory must exist, and all nodes of a replicated store must share it."
                  + " S3 credentials and region come from the standard AWS sources, such as"
                  + " AWS_ACCESS_KEY_ID and AWS_REGION.");

  static final Setting<String> ARCHIVE_ENDPOINT =
      Setting.of("archive-endpoint", SERVER, "")
          .matching(text -> text.isEmpty() || isHttp(text), "an http:// or https:// URL")
          .describedAs(
              "URL of an S3-compatible server, such as http://minio:9000. If it is not set,"
                  + " AWS_ENDPOINT_URL applies, or else Amazon S3.");

  static final Setting<Boolean> ARCHIVE_VIRTUAL_HOST =
      Setting.of("archive-virtual-host", SWITCH, false)
          .describedAs(
              "Use virtual-host addressing (BUCKET.HOST/KEY) with a custom S3 endpoint, instead of"
                  + " path-style addressing (HOST/BUCKET/KEY).");

  static final Setting<Boolean> ARCHIVE_CHUNKED_ENCODING =
      Setting.of("archive-chunked-encoding", SWITCH, true)
          .describedAs(
              "Allow the aws-chunked encoding in S3 uploads. Turn it off for a server that does not"
                  + " support streaming signatures.");

  static final Setting<Encryption> ARCHIVE_SSE =
      Setting.of("archive-sse", ValueType.words(Encryption.class), Encryption.NONE)
          .describedAs(
              "Server-side encryption that each S3 upload requests: none = the bucket's default;"
                  + " s3 = SSE-S3 (AES256); kms = SSE-KMS (aws:kms).");

  static final Setting<String> ARCHIVE_SSE_KMS_KEY =
      Setting.of("archive-sse-kms-key", TEXT, "")
          .matching(text -> text.matches("[!-~]{0,2048}"), "a key ID, alias or ARN without spaces")
          .describedAs(
              "ID, alias or ARN of the key for --archive-sse=kms. If it is not set, the server"
                  + " uses its default key.");

  /** At a lower rate, servers may close the connections as idle. */
  private static final long UPLOAD_RATE_MIN = 64 << 10;

  static final Setting<Long> ARCHIVE_UPLOAD_RATE =
      Setting.of("archive-upload-rate", SIZE, 0L)
          .matching(rate -> rate == 0 || rate >= UPLOAD_RATE_MIN, "0, or a size of at least 64KiB")
          .describedAs(
              "Bytes per second that this node writes to the archive, after compression; at least"
                  + " 64KiB, or 0 = no limit. The disk fills up if segments are sealed faster.");

  /** The server-side encryption that uploads request. */
  public enum Encryption {
    /** No header is sent, so the bucket's default applies. */
    NONE,
    /** SSE-S3, with keys that the object store manages. */
    S3,
    /** SSE-KMS, with a key in a key management service. */
    KMS
  }

  /**
   * A location in S3.
   *
   * @param prefix empty, or ends with a slash
   */
  public record Bucket(String name, String prefix) {}

  private static boolean isHttp(String text) {
    try {
      URI url = new URI(text);
      return text.matches("https?://.*") && url.getHost() != null && url.getUserInfo() == null;
    } catch (URISyntaxException broken) {
      return false;
    }
  }

  /** Whether the node has an archive. */
  public boolean isEnabled() {
    return !archive.isEmpty();
  }

  /** The bucket, if the archive is in S3. */
  public Optional<Bucket> bucket() {
    Matcher url = S3.matcher(archive);
    return url.matches()
        ? Optional.of(new Bucket(url.group(1), (url.group(2) + "/").substring(1)))
        : Optional.empty();
  }

  /** The absolute path, if the archive is a directory. */
  public Optional<Path> directory() {
    return isEnabled() && bucket().isEmpty()
        ? Optional.of(Path.of(archive).toAbsolutePath().normalize())
        : Optional.empty();
  }

  /** The archive in a canonical form; empty if there is none. */
  public String location() {
    return directory().map(Path::toString).orElse(archive.replaceFirst("/$", ""));
  }
}
