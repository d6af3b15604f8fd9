package io.herald.config;

import static io.herald.config.ValueType.SERVER;
import static io.herald.config.ValueType.TEXT;

import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Where sealed segments are archived. Both values are empty by default. */
public record ArchiveSettings(String archive, String archiveEndpoint) {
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
