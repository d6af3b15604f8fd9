package io.herald.broker.auth;

import static java.util.stream.Collectors.joining;

import com.google.re2j.PatternSyntaxException;
import io.herald.broker.auth.Caller.Permission;
import io.herald.common.text.RegexSet;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * One line of the callers file. Fields are separated by whitespace and may be quoted. A field that
 * starts with {@code #} begins a comment.
 *
 * <pre>
 * NAME  sha256:HASH | cn:COMMON-NAME | dn:DISTINGUISHED-NAME  ROLE[,ROLE...]  * | TOPIC-REGEX ...
 * </pre>
 *
 * @param credential the second field, with its prefix
 * @param topics regular expressions that match whole names, or only {@code *} for all topics and
 *     the node itself
 */
public record CallerLine(String name, String credential, List<Role> roles, List<String> topics) {
  static final String COMMON_NAME_PREFIX = "cn:";
  private static final List<String> KINDS =
      List.of(BearerToken.HASH_PREFIX, COMMON_NAME_PREFIX, "dn:");

  private static final Pattern FIELD =
      Pattern.compile("\\G\\s*(?:\"([^\"]*)\"|([^\\s\"]+))(?=\\s|$)");
  private static final Pattern NAME = Pattern.compile("[\\w.@:/-]{1,100}");
  private static final int FIRST_TOPIC = 3;

  /** Not a valid regular expression, so it cannot be mistaken for one. */
  private static final String ALL_TOPICS = "*";

  /** Matches a comma between two topic patterns, but not one inside a pattern's {} or []. */
  private static final Pattern TOPIC_SEPARATOR = Pattern.compile("\\s*,(?!\\d*}|[^\\[]*])\\s*");

  public static boolean isBlank(String line) {
    return line.isBlank() || line.stripLeading().startsWith("#");
  }

  /** Parses a line. The {@link IllegalArgumentException} for a bad one omits the credential. */
  public static CallerLine parse(String line) {
    List<String> fields = fields(line);
    if (fields.size() == FIRST_TOPIC) {
      throw new IllegalArgumentException(
          "has no topics. Add * after its roles for all topics, or add topic patterns");
    } else if (fields.size() < FIRST_TOPIC) {
      throw new IllegalArgumentException(
          "needs a name, a credential, roles, and topic patterns or * for all topics");
    }
    return of(
        fields.get(0), fields.get(1), fields.get(2), fields.subList(FIRST_TOPIC, fields.size()));
  }

  /**
   * Creates a valid line.
   *
   * @param roles a comma-separated list
   * @param topics each is a regular expression, or several that are separated by commas; none is
   *     the same as {@code *}
   * @throws IllegalArgumentException naming the problem, but never the credential
   */
  public static CallerLine of(String name, String credential, String roles, List<String> topics) {
    if (!NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "the name may only contain letters, digits and . _ @ : / -");
    }
    if (KINDS.stream().noneMatch(credential::startsWith)) {
      throw new IllegalArgumentException(
          "the second field must start with sha256:, cn: or dn: (herald token generates such lines)");
    }
    List<String> patterns =
        topics.stream().flatMap(field -> Stream.of(TOPIC_SEPARATOR.split(field, -1))).toList();
    if (patterns.isEmpty() || patterns.equals(List.of(ALL_TOPICS))) {
      return new CallerLine(name, credential, roles(roles), List.of(ALL_TOPICS));
    }
    if (patterns.contains(ALL_TOPICS)) {
      throw new IllegalArgumentException(
          "* grants all topics, so it cannot be combined with patterns");
    }
    patterns.forEach(CallerLine::compile);
    return new CallerLine(name, credential, roles(roles), patterns);
  }

  private static List<String> fields(String line) {
    List<String> fields = new ArrayList<>();
    Matcher matcher = FIELD.matcher(line.strip());
    int end = 0;
    while (matcher.find()) {
      if (matcher.group(2) != null && matcher.group(2).startsWith("#")) {
        return fields; // the rest is a comment
      }
      fields.add(matcher.group(1) == null ? matcher.group(2) : matcher.group(1));
      end = matcher.end();
    }
    if (end < line.strip().length()) {
      throw new IllegalArgumentException("has a misplaced or unclosed double quote");
    }
    return fields;
  }

  private static List<Role> roles(String words) {
    try {
      return Stream.of(words.toUpperCase(Locale.ROOT).split(",", -1))
          .map(CallerLine::role)
          .distinct()
          .sorted()
          .toList();
    } catch (IllegalArgumentException unknown) {
      throw new IllegalArgumentException(
          "roles must be publish, consume, monitor, read or admin, or several separated by commas");
    }
  }

  private static Role role(String word) {
    if (word.equals(Role.MANAGE.name())) {
      throw new IllegalArgumentException("only guests have this role without admin");
    }
    return Role.valueOf(word);
  }

  private static com.google.re2j.Pattern compile(String regex) {
    if (regex.isEmpty() || regex.chars().anyMatch(c -> c == '"' || Character.isWhitespace(c))) {
      throw new IllegalArgumentException(
          "a topic pattern cannot be empty, or contain spaces or double quotes: '" + regex + "'");
    }
    if (regex.chars().anyMatch(c -> c == '\'' || c == ';' || c > '~')) {
      throw new IllegalArgumentException(
          "no topic name has single quotes, semicolons or characters outside ASCII, such as"
              + " typographic quotes or no-break spaces: "
              + regex);
    }
    if (regex.startsWith("#")) { // after a comma, the words of a comment would grant topics
      throw new IllegalArgumentException(
          "a topic pattern cannot start with #; to start a comment, put a space before it");
    }
    try {
      return new RegexSet(RegexSet.FROM_OPERATOR).compile(regex);
    } catch (PatternSyntaxException wrong) {
      throw new IllegalArgumentException(
          "invalid regular expression (%s): %s".formatted(wrong.getDescription(), regex), wrong);
    }
  }

  Caller caller() {
    boolean isLimited = !topics.contains(ALL_TOPICS);
    Predicate<String> isAllowed = topic -> true;
    if (isLimited) {
      var patterns = topics.stream().map(CallerLine::compile).toList();
      isAllowed = topic -> patterns.stream().anyMatch(each -> each.matches(topic));
    }
    var permission = new Permission(Set.copyOf(roles), isAllowed, channel -> true);
    return new Caller(name, List.of(permission), isLimited);
  }

  public String rolesText() {
    return roles.stream().map(Role::toString).collect(joining(","));
  }

  /** The line as it is written in the file. */
  @Override
  public String toString() {
    boolean needsQuotes = credential.chars().anyMatch(Character::isWhitespace);
    String quoted = needsQuotes ? "\"" + credential + "\"" : credential;
    return Stream.concat(Stream.of(name, quoted, rolesText()), topics.stream())
        .collect(joining(" "));
  }
}
