package io.herald.broker.auth;

import io.herald.broker.tls.CertificateSubject;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import javax.naming.ldap.Rdn;
import javax.security.auth.x500.X500Principal;

/**
 * The callers listed in a file, indexed by credential. Immutable.
 *
 * <p>No prefix of a valid file grants more than the whole file: a line counts only with its
 * newline, and never narrows what an earlier line grants.
 */
public final class CallerList {
  private record TokenEntry(byte[] hash, Caller caller) {}

  private final Map<Long, TokenEntry> byHash = new HashMap<>();
  private final Map<String, Caller> byCommonName = new HashMap<>();
  private final Map<String, Caller> byDistinguishedName = new HashMap<>();
  private final Set<String> canonicalCommonNames = new HashSet<>();

  private final List<CallerLine> lines = new ArrayList<>();
  private long checksum;

  private CallerList() {}

  /** Parses a file; the exception names the first invalid line. */
  public static CallerList parse(String text) throws CallerFileException {
    List<String> lines = text.lines().toList();
    CallerList list = new CallerList();
    for (int i = 0; i < lines.size(); i++) {
      if (!CallerLine.isBlank(lines.get(i))) {
        try {
          list.add(CallerLine.parse(lines.get(i)));
        } catch (IllegalArgumentException wrong) {
          throw new CallerFileException("line " + (i + 1) + ": " + wrong.getMessage());
        }
      }
    }
    if (!text.isEmpty()
        && !text.endsWith("\n")
        && !text.endsWith("\r")
        && !CallerLine.isBlank(lines.get(lines.size() - 1))) {
      throw new CallerFileException(
          "line %d: does not end with a newline, so the file may be truncated. If the line is complete, add one"
              .formatted(lines.size()));
    }
    return list;
  }

  public Optional<Caller> ofToken(String token) {
    byte[] hash = BearerToken.hash(token);
    // Safe from timing attacks: the lookup time depends only on the token's hash, which a
    // client cannot choose.
    TokenEntry entry = byHash.get(start(hash));
    return entry != null && MessageDigest.isEqual(entry.hash, hash)
        ? Optional.of(entry.caller)
        : Optional.empty();
  }

  /** The caller with this certificate subject, by distinguished name or else by common name. */
  public Optional<Caller> ofSubject(X500Principal subject) {
    Caller whole = byDistinguishedName.get(CertificateSubject.distinguishedName(subject));
    return whole != null
        ? Optional.of(whole)
        : CertificateSubject.commonName(subject).map(byCommonName::get);
  }

  /** The callers in the order of the file. */
  public List<CallerLine> lines() {
    return List.copyOf(lines);
  }

  /** A checksum of the callers. Their order, spacing and comments do not affect it. */
  long checksum() {
    return checksum;
  }

  boolean hasTokens() {
    return !byHash.isEmpty();
  }

  boolean hasSubjects() {
    return !byCommonName.isEmpty() || !byDistinguishedName.isEmpty();
  }

  private void add(CallerLine line) {
    String credential = line.credential();
    String value = credential.substring(credential.indexOf(':') + 1);
    Object before;
    if (credential.startsWith(BearerToken.HASH_PREFIX)) {
      byte[] hash = BearerToken.parseHash(credential);
      before = byHash.put(start(hash), new TokenEntry(hash, line.caller()));
    } else if (value.isBlank()) {
      throw new IllegalArgumentException("the subject is empty");
    } else if (credential.startsWith(CallerLine.COMMON_NAME_PREFIX)) {
      before = byCommonName.put(value, line.caller());
      canonicalCommonNames.add(canonical(value));
    } else {
      before = byDistinguishedName.put(distinguishedName(value), line.caller());
      if (CertificateSubject.commonName(new X500Principal(value))
          .filter(name -> canonicalCommonNames.contains(canonical(name)))
          .isPresent()) {
        throw new IllegalArgumentException("must come before the cn: line with its common name");
      }
    }
    if (before != null) {
      throw new IllegalArgumentException("an earlier line has the same token or subject");
    }
    lines.add(line);
    checksum += start(BearerToken.hash(line.toString()));
  }

  /** A common name as a {@code dn:} line compares it, ignoring letter case and extra spaces. */
  private static String canonical(String commonName) {
    return distinguishedName("CN=" + Rdn.escapeValue(commonName));
  }

  private static String distinguishedName(String text) {
    try {
      return CertificateSubject.distinguishedName(text);
    } catch (IllegalArgumentException wrong) {
      throw new IllegalArgumentException("not a distinguished name: " + text, wrong);
    }
  }

  private static long start(byte[] hash) {
    return ByteBuffer.wrap(hash).getLong();
  }
}
