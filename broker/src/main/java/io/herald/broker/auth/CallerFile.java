package io.herald.broker.auth;

import io.herald.common.text.TextFile;
import io.herald.config.AuthSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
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

  private final Path path;
  private final AuthSettings.Auth auth;

  /** The file's content at the last load attempt; null if the file was unreadable. */
  private byte[] tried;

  private byte[] seen;
  private volatile CallerList callers;
  private volatile boolean isUnusable;

  private CallerFile(Path path, AuthSettings.Auth auth) throws CallerFileException {
    this.path = path;
    this.auth = auth;
    this.tried = content();
    this.seen = tried;
    this.callers = parse(tried);
  }

  public static CallerFile read(Path path, AuthSettings.Auth auth) throws CallerFileException {
    return new CallerFile(path, auth);
  }

  /** The kind of credential that callers need. */
  public AuthSettings.Auth auth() {
    return auth;
  }

  public CallerList callers() {
    return callers;
  }

  /** A checksum of the loaded caller list, used to detect nodes whose lists differ. */
  public long checksum() {
    return callers.checksum();
  }

  /** Whether the file is now unreadable or invalid, leaving its last valid content in effect. */
  public boolean isUnusable() {
    return isUnusable;
  }

  /** Reloads the file if it has changed, and returns whether it was loaded. Not thread-safe. */
  boolean reloadIfChanged() {
    byte[] now = contentOrNull();
    boolean settled = Arrays.equals(now, seen);
    seen = now;
    if (!settled || Arrays.equals(now, tried)) {
      return false;
    }
    tried = now;
    try {
      callers = parse(now == null ? content() : now);
      isUnusable = false;
      LOG.info("reloaded the changed callers file {}", path);
    } catch (CallerFileException | RuntimeException unusable) {
      isUnusable = true;
      LOG.warn(
          "cannot use the changed callers file, keeping the previous callers: {}",
          unusable.getMessage());
    }
    return !isUnusable;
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
      return TextFile.bytes(path, TextFile.BYTES_MAX);
    } catch (IOException unreadable) {
      throw unusable(unreadable.getMessage());
    }
  }

  private CallerList parse(byte[] content) throws CallerFileException {
    CallerList list;
    try {
      list = CallerList.parse(TextFile.decode(path.toString(), content));
    } catch (IOException notText) {
      throw unusable(notText.getMessage());
    } catch (CallerFileException wrong) {
      throw unusable(path + " " + wrong.getMessage());
    }
    boolean wantsTokens = auth == AuthSettings.Auth.TOKEN;
    if (!(wantsTokens ? list.hasTokens() : list.hasSubjects())) {
      LOG.warn(
          "no caller is listed, because the callers file {} has no line with {}",
          path,
          wantsTokens ? "sha256:" : "cn: or dn:");
    }
    return list;
  }

  private CallerFileException unusable(String why) {
    return new CallerFileException("--auth-file " + why);
  }
}
