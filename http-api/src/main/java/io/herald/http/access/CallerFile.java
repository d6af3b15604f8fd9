package io.herald.http.access;

import io.herald.config.HttpSettings;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The callers file, reloaded when it changes. New content is used only after it has been stable
 * between two checks, so a half-written file is never loaded. If the file is invalid or missing, a
 * warning is logged and the previous callers remain in effect. If a valid file lists no callers,
 * every request is rejected.
 */
public final class CallerFile {
  private static final Logger LOG = LoggerFactory.getLogger(CallerFile.class);
  private static final long BYTES_MAX = 4L << 20;

  private final Path path;
  private final HttpSettings.Auth auth;

  /** The content last checked; null if the file could not be read. */
  private byte[] tried;

  private byte[] seen;
  private volatile CallerList callers;

  private CallerFile(Path path, HttpSettings.Auth auth) throws CallerFileException {
    this.path = path;
    this.auth = auth;
    this.tried = content();
    this.seen = tried;
    this.callers = parse(tried);
  }

  /**
   * Reads the file named in the settings; empty if callers are not authenticated.
   *
   * @throws CallerFileException if the file is invalid
   */
  public static Optional<CallerFile> read(HttpSettings settings) throws CallerFileException {
    return settings.httpAuth() == HttpSettings.Auth.NONE
        ? Optional.empty()
        : Optional.of(read(Path.of(settings.httpAuthFile()), settings.httpAuth()));
  }

  /** Reads a file for one kind of credential. */
  public static CallerFile read(Path path, HttpSettings.Auth auth) throws CallerFileException {
    return new CallerFile(path, auth);
  }

  /** The kind of credential that callers need. */
  public HttpSettings.Auth auth() {
    return auth;
  }

  /**
   * Creates a valid line for the file.
   *
   * @param credential {@code sha256:...}, {@code cn:...} or {@code dn:...}
   * @param roles a comma-separated list of roles
   * @param topics regular expressions that match whole topic names; empty for all topics
   * @throws IllegalArgumentException naming the problem
   */
  public static String line(String name, String credential, String roles, List<String> topics) {
    String line =
        Stream.concat(Stream.of(name, credential, roles), topics.stream())
            .map(CallerFile::quotedIfNeeded)
            .collect(Collectors.joining(" "));
    CallerList.CallerLine.parse(line);
    return line;
  }

  public CallerList callers() {
    return callers;
  }

  /** Reloads the file if it has changed. Blocks while reading; not thread-safe. */
  public void reloadIfChanged() {
    byte[] now = contentOrNull();
    boolean settled = Arrays.equals(now, seen);
    seen = now;
    if (!settled || Arrays.equals(now, tried)) {
      return;
    }
    tried = now;
    try {
      callers = parse(now == null ? content() : now);
      LOG.info("reloaded the changed callers file {}", path);
    } catch (CallerFileException | RuntimeException unusable) {
      LOG.warn(
          "cannot use the changed callers file, keeping the previous callers: {}",
          unusable.getMessage());
    }
  }

  private static String quotedIfNeeded(String field) {
    boolean bare = !field.isEmpty() && field.chars().noneMatch(Character::isWhitespace);
    return bare ? field : "\"" + field + "\"";
  }

  private byte[] contentOrNull() {
    try {
      return content();
    } catch (CallerFileException unreadable) {
      return null;
    }
  }

  private byte[] content() throws CallerFileException {
    try {
      if (Files.size(path) > BYTES_MAX) {
        throw unusable("is larger than " + BYTES_MAX + " bytes");
      }
      return Files.readAllBytes(path);
    } catch (IOException unreadable) {
      throw unusable("cannot be read (" + unreadable.getClass().getSimpleName() + ")");
    }
  }

  private CallerList parse(byte[] content) throws CallerFileException {
    CallerList list;
    try {
      list = CallerList.parse(new String(content, StandardCharsets.UTF_8).lines().toList());
    } catch (CallerFileException wrong) {
      throw unusable(wrong.getMessage());
    }
    boolean wantsTokens = auth == HttpSettings.Auth.TOKEN;
    if (!(wantsTokens ? list.hasTokens() : list.hasSubjects())) {
      LOG.warn(
          "rejecting all callers, because the callers file {} has no line with {}",
          path,
          wantsTokens ? "sha256:" : "cn: or dn:");
    }
    return list;
  }

  private CallerFileException unusable(String why) {
    return new CallerFileException("--http-auth-file " + path + " " + why);
  }
}
