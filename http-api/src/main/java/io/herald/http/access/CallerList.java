package io.herald.http.access;

import static java.util.stream.Collectors.toSet;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.herald.broker.tls.CertificateSubject;
import io.herald.protocol.text.RegexSet;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import javax.security.auth.x500.X500Principal;

/** The callers listed in a file, indexed by credential. Immutable. */
public final class CallerList {
  private record TokenHolder(byte[] hash, Caller caller) {}

  private final Map<Long, TokenHolder> byHash = new HashMap<>();
  private final Map<String, Caller> byCommonName = new HashMap<>();
  private final Map<String, Caller> byDistinguishedName = new HashMap<>();

  private CallerList() {}

  static CallerList parse(List<String> lines) throws CallerFileException {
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
    return list;
  }

  public Optional<Caller> ofToken(String token) {
    byte[] hash = BearerToken.hash(token);
    // the lookup time depends only on the hash, which callers cannot choose
    TokenHolder holder = byHash.get(start(hash));
    return holder != null && MessageDigest.isEqual(holder.hash, hash)
        ? Optional.of(holder.caller)
        : Optional.empty();
  }

  /**
   * The owner of a certificate; a distinguished name match takes precedence over a common name
   * match.
   */
  public Optional<Caller> ofSubject(X500Principal subject) {
    Caller whole = byDistinguishedName.get(CertificateSubject.distinguishedName(subject));
    return whole != null
        ? Optional.of(whole)
        : CertificateSubject.commonName(subject).map(byCommonName::get);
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
      before = byHash.put(start(hash), new TokenHolder(hash, line.caller()));
    } else if (value.isBlank()) {
      throw new IllegalArgumentException("the subject is empty");
    } else if (credential.startsWith(CallerLine.COMMON_NAME_PREFIX)) {
      before = byCommonName.put(value, line.caller());
    } else {
      before = byDistinguishedName.put(distinguishedName(value), line.caller());
    }
    if (before != null) {
      throw new IllegalArgumentException("an earlier line has the same token or subject");
    }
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

  /**
   * One line of the callers file. Fields are separated by whitespace and may be quoted.
   *
   * <pre>
   * NAME  sha256:HASH | cn:COMMON-NAME | dn:DISTINGUISHED-NAME  ROLE[,ROLE...]  [TOPIC-REGEX ...]
   * </pre>
   *
   * @param caller name, roles and topics
   * @param credential kind and value
   */
  record CallerLine(Caller caller, String credential) {
    static final String COMMON_NAME_PREFIX = "cn:";
    static final String DISTINGUISHED_NAME_PREFIX = "dn:";

    private static final java.util.regex.Pattern FIELD =
        java.util.regex.Pattern.compile("\\G\\s*(?:\"([^\"]*)\"|([^\\s\"]+))(?=\\s|$)");
    private static final java.util.regex.Pattern NAME =
        java.util.regex.Pattern.compile("[\\w.@:/-]{1,100}");
    private static final int FIELDS_MIN = 3;
    private static final List<String> KINDS =
        List.of(BearerToken.HASH_PREFIX, COMMON_NAME_PREFIX, DISTINGUISHED_NAME_PREFIX);

    static boolean isBlank(String line) {
      return line.isBlank() || line.stripLeading().startsWith("#");
    }

    /**
     * Reads a line.
     *
     * @throws IllegalArgumentException naming the problem, but never the credential
     */
    static CallerLine parse(String line) {
      List<String> fields = fields(line);
      if (fields.size() < FIELDS_MIN) {
        throw new IllegalArgumentException("needs a name, a credential and roles");
      }
      String name = fields.get(0);
      if (!NAME.matcher(name).matches()) {
        throw new IllegalArgumentException(
            "the name may only contain letters, digits and . _ @ : / -");
      }
      String credential = fields.get(1);
      if (KINDS.stream().noneMatch(credential::startsWith)) {
        throw new IllegalArgumentException(
            "the second field must start with sha256:, cn: or dn: (herald token"
                + " generates such lines)");
      }
      List<Pattern> topics =
          fields.subList(FIELDS_MIN, fields.size()).stream().map(CallerLine::topics).toList();
      return new CallerLine(new Caller(name, roles(fields.get(2)), topics), credential);
    }

    private static List<String> fields(String line) {
      List<String> fields = new ArrayList<>();
      Matcher matcher = FIELD.matcher(line.strip());
      int end = 0;
      while (matcher.find()) {
        fields.add(matcher.group(1) == null ? matcher.group(2) : matcher.group(1));
        end = matcher.end();
      }
      if (end < line.strip().length()) {
        throw new IllegalArgumentException("has a misplaced or unclosed double quote");
      }
      return fields;
    }

    static Set<Role> roles(String words) {
      try {
        return Stream.of(words.toUpperCase(Locale.ROOT).split(",", -1))
            .map(Role::valueOf)
            .collect(toSet());
      } catch (IllegalArgumentException unknown) {
        throw new IllegalArgumentException(
            "roles must be publish, consume, read or admin, or several separated by commas");
      }
    }

    static Pattern topics(String regex) {
      try {
        return new RegexSet(RegexSet.FROM_OPERATOR).compile(regex);
      } catch (PatternSyntaxException wrong) {
        throw new IllegalArgumentException(
            "invalid regular expression (%s): %s".formatted(wrong.getDescription(), regex), wrong);
      }
    }
  }
}
