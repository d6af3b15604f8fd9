package io.herald.common.tls;

import io.herald.common.retry.LogLimit;
import io.herald.common.text.Printable;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;

/**
 * The certificate of a file that expires first. Any member of a chain can break it, and only the
 * operator knows whether peers still depend on the old CA in a bundle.
 */
public record CertificateExpiry(Path file, String subject, Instant at) {
  /** How long before the expiry the warnings start. The alert rule has the same value. */
  public static final Duration NOTICE = Duration.ofDays(14);

  private static final Comparator<CertificateExpiry> BY_TIME =
      Comparator.comparing(CertificateExpiry::at);

  /** Finds the first to expire of a file's certificates; there must be at least one. */
  public static CertificateExpiry of(Path file, List<X509Certificate> certificates) {
    return certificates.stream()
        .map(
            each ->
                new CertificateExpiry(
                    file,
                    Printable.of(each.getSubjectX500Principal().getName()),
                    each.getNotAfter().toInstant()))
        .min(BY_TIME)
        .orElseThrow();
  }

  /**
   * The earliest expiry of each file, which several components may have loaded at different times.
   */
  public static List<CertificateExpiry> byFile(Stream<CertificateExpiry> all) {
    Map<Path, CertificateExpiry> first = new TreeMap<>();
    all.forEach(each -> first.merge(each.file, each, BinaryOperator.minBy(BY_TIME)));
    return List.copyOf(first.values());
  }

  /** Whether the certificate has expired, or expires within {@link #NOTICE}. */
  public boolean isNear(Instant now) {
    return !now.isBefore(at.minus(NOTICE));
  }

  /** What happens and what to do, in two sentences without the final period. */
  public String warning(Instant now) {
    return "The certificate %s in %s %s at %s. Replace it, or remove it if it is no longer used"
        .formatted(subject, file, now.isBefore(at) ? "expires" : "expired", at);
  }

  /** Limits the warnings to one a day for each certificate. Not thread-safe. */
  public static final class Reminders {
    private static final Duration REPEAT = Duration.ofDays(1);

    private final Map<CertificateExpiry, LogLimit> limits = new HashMap<>();

    /** The warnings to log now; {@code nanos} is the monotonic clock. */
    public List<String> due(List<CertificateExpiry> all, Instant now, long nanos) {
      limits.keySet().retainAll(all);
      List<String> due = new ArrayList<>();
      for (CertificateExpiry each : all) {
        if (each.isNear(now)
            && limits.computeIfAbsent(each, any -> new LogLimit(REPEAT)).allows(nanos)) {
          due.add(each.warning(now));
        }
      }
      return due;
    }
  }
}
