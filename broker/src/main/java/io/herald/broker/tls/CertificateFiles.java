package io.herald.broker.tls;

import io.herald.common.retry.LogLimit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * PEM files that are loaded at startup and reloaded whenever their content changes. If the changed
 * files are invalid, the previous ones stay in use and a warning is logged.
 *
 * <p>Also logs a daily warning starting two weeks before the current certificate expires. Peers
 * reject an expired certificate, and without this warning the node's log would not show why.
 */
public final class CertificateFiles<T> {
  public static final Duration CHECK_INTERVAL = Duration.ofSeconds(10);

  private static final Logger LOG = LoggerFactory.getLogger(CertificateFiles.class);
  private static final Duration NOTICE = Duration.ofDays(14);
  private static final Duration REPEAT = Duration.ofDays(1);

  private final String use;
  private final List<Path> files;
  private final Loader<T> loader;
  private List<byte[]> seen;
  private volatile T newest;
  private long checkedNanos;
  private Instant expiry;
  private final LogLimit expiryLog = new LogLimit(REPEAT);

  /** Builds a value, such as a TLS context, from the files. */
  @FunctionalInterface
  public interface Loader<T> {
    T load() throws TlsFileException;
  }

  /**
   * Reads the files.
   *
   * @param use the prefix for log lines
   * @param files the files, starting with the node's own certificate
   * @throws TlsFileException if they cannot be used
   */
  public CertificateFiles(String use, List<Path> files, Loader<T> loader) throws TlsFileException {
    this.use = use;
    this.files = files;
    this.loader = loader;
    this.seen = contents();
    load();
  }

  /** The value built from the most recent valid files. */
  public T newest() {
    return newest;
  }

  /** Like {@link #newest()}, but first checks the files for changes, at most once per interval. */
  public synchronized T newest(Duration interval) {
    if (System.nanoTime() - checkedNanos >= interval.toNanos()) {
      check();
    }
    return newest;
  }

  /** Reloads changed files and warns about expiry when due. Call this at least once a day. */
  public synchronized void check() {
    checkedNanos = System.nanoTime();
    List<byte[]> now = contents();
    if (!Arrays.deepEquals(now.toArray(), seen.toArray())) {
      seen = now;
      try {
        load();
        LOG.info("{}: loaded the changed certificate files; new connections use them", use);
      } catch (TlsFileException | RuntimeException unusable) {
        LOG.warn(
            "{}: the changed certificate files cannot be used, keeping the previous ones: {}",
            use,
            unusable.getMessage());
      }
    }
    warnOfExpiry(Instant.now());
  }

  private void load() throws TlsFileException {
    T loaded = loader.load();
    Instant first = Instant.MAX;
    for (X509Certificate each : PemFile.read(files.get(0)).someCertificates()) {
      Instant end = each.getNotAfter().toInstant();
      first = end.isBefore(first) ? end : first;
    }
    newest = loaded;
    expiry = first;
    expiryLog.reset();
  }

  private void warnOfExpiry(Instant now) {
    if (now.isBefore(expiry.minus(NOTICE)) || !expiryLog.allows(checkedNanos)) {
      return;
    }
    LOG.warn(
        "{}: the certificate in {} {} at {}. Replace the file; no restart is needed",
        use,
        files.get(0),
        now.isBefore(expiry) ? "expires" : "expired",
        expiry);
  }

  /** Reads the files to detect changes. Modification times can miss a swapped symlink. */
  private List<byte[]> contents() {
    return files.stream().map(CertificateFiles::content).toList();
  }

  private static byte[] content(Path file) {
    try {
      return Files.readAllBytes(file);
    } catch (IOException unreadable) {
      return new byte[0]; // the loader reports the unreadable file
    }
  }
}
