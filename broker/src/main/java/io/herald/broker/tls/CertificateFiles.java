package io.herald.broker.tls;

import io.herald.common.text.TextFile;
import io.herald.common.tls.CertificateExpiry;
import io.herald.config.TlsSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * PEM files that are loaded at startup and reloaded by a {@link CertificateWatch} whenever their
 * content changes. If the changed files are invalid, the previous ones stay in use and a warning is
 * logged.
 */
public final class CertificateFiles<T> {

  private static final Logger LOG = LoggerFactory.getLogger(CertificateFiles.class);

  private final String use;
  private final List<Path> certificates;
  private final List<Path> files;
  private final Loader<T> loader;
  private List<byte[]> seen;
  private volatile T newest;

  private volatile List<CertificateExpiry> expiries;
  private volatile Optional<String> failure = Optional.empty();

  /** Builds a value, such as a TLS context, from the files. */
  @FunctionalInterface
  public interface Loader<T> {
    T load() throws TlsFileException;
  }

  /**
   * Reads the files.
   *
   * @param use the prefix for log lines
   * @param certificates the files with certificate chains or CAs
   * @param keys the files with private keys
   * @throws TlsFileException if they cannot be used
   */
  public CertificateFiles(String use, List<Path> certificates, List<Path> keys, Loader<T> loader)
      throws TlsFileException {
    this.use = use;
    this.certificates = certificates;
    this.files = Stream.concat(certificates.stream(), keys.stream()).toList();
    this.loader = loader;
    this.seen = contents();
    load();
  }

  /** The certificate, the key and the CA file in these settings, as far as they are set. */
  static <T> CertificateFiles<T> of(String use, TlsSettings settings, Loader<T> loader)
      throws TlsFileException {
    return new CertificateFiles<>(
        use, paths(settings.tlsCert(), settings.tlsRootCaFile()), paths(settings.tlsKey()), loader);
  }

  private static List<Path> paths(String... files) {
    return Stream.of(files).filter(file -> !file.isEmpty()).map(Path::of).toList();
  }

  /** The value built from the most recent valid files. */
  T newest() {
    return newest;
  }

  /** When the certificates of {@link #newest()} expire. */
  List<CertificateExpiry> expiries() {
    return expiries;
  }

  /** Why the files as they are now cannot be used; empty if they are in use. */
  Optional<String> failure() {
    return failure;
  }

  /** Reloads the files if they have changed. */
  synchronized void check() {
    List<byte[]> now = contents();
    if (!Arrays.deepEquals(now.toArray(), seen.toArray())) {
      seen = now;
      try {
        load();
        failure = Optional.empty();
        LOG.info("{}: loaded the changed certificate files; new connections use them", use);
      } catch (TlsFileException | RuntimeException unusable) {
        failure = Optional.of(String.valueOf(unusable.getMessage()));
        LOG.warn(
            "{}: the changed certificate files cannot be used, keeping the previous ones: {}",
            use,
            unusable.getMessage());
      }
    }
  }

  private void load() throws TlsFileException {
    T loaded = loader.load();
    List<CertificateExpiry> found = new ArrayList<>();
    for (Path file : certificates) {
      found.add(CertificateExpiry.of(file, KeyMaterial.certificates(file)));
    }
    newest = loaded;
    expiries = List.copyOf(found);
  }

  /** Reads the files to detect changes. Modification times can miss a swapped symlink. */
  private List<byte[]> contents() {
    return files.stream().map(CertificateFiles::content).toList();
  }

  private static byte[] content(Path file) {
    try {
      return TextFile.bytes(file, TextFile.BYTES_MAX);
    } catch (IOException unreadable) {
      return new byte[0]; // the loader reports the unreadable file
    }
  }
}
