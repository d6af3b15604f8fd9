package io.herald.http.route;

import io.herald.broker.request.DiscardPolicy;
import io.herald.common.text.GoDuration;
import io.herald.config.Secrets;
import io.herald.http.operation.Operation;
import io.herald.http.operation.Parameter;
import io.herald.http.response.HttpError;
import io.herald.protocol.message.MessageId;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A query string, parsed as Go's {@code url.ParseQuery} does: {@code +} is a space, the first value
 * of a key wins, and one bad escape or semicolon makes the whole query invalid.
 *
 * <p>Keeps only the raw query and scans it for each lookup. A map would use fifty times as much
 * memory for as long as the request waits.
 */
public final class QueryParameters {
  private static final Pattern BAD_ESCAPE = Pattern.compile("%(?![0-9A-Fa-f]{2})");

  private static final Pattern NUMBER = Pattern.compile("[0-9]{1,18}");
  private static final Pattern PAIR = Pattern.compile("[^&;?]+");
  private static final Pattern NAMED = Pattern.compile("[\\w.%-]{1,40}=[^=].*");

  /** Known parameters whose values are credentials, or message headers. */
  private static final Set<String> CONFIDENTIAL = Set.of("receipt", "ext");

  private final String raw;
  private final Operation operation; // null if the parameters are not declared

  private QueryParameters(String raw, Operation operation) {
    this.operation = operation;
    this.raw = raw;
  }

  /**
   * Parses a raw query.
   *
   * @throws HttpError 400 INVALID_REQUEST
   */
  public static QueryParameters parse(String query) {
    return parse(query, null);
  }

  static QueryParameters parse(String query, Operation operation) {
    if (query.indexOf(';') >= 0 || (query.indexOf('%') >= 0 && BAD_ESCAPE.matcher(query).find())) {
      throw new HttpError(400, "INVALID_REQUEST");
    }
    return new QueryParameters(query, operation);
  }

  /** A raw query for the log. Unknown parameters lose their values, which may be credentials. */
  public static String masked(String query) {
    return Secrets.maskCredentials(
        PAIR.matcher(query).replaceAll(pair -> Matcher.quoteReplacement(maskedPair(pair.group()))));
  }

  private static String maskedPair(String pair) {
    String name = pair.split("=", 2)[0];
    // Escaping a name must not hide its value from the audit log.
    String decoded =
        BAD_ESCAPE.matcher(name).find() ? name : URLDecoder.decode(name, StandardCharsets.UTF_8);
    if (ApiDescription.declares(decoded) && !CONFIDENTIAL.contains(decoded)) {
      return pair;
    }
    return NAMED.matcher(pair).matches() ? name + "=..." : "...";
  }

  /** The first value of a parameter. */
  public Optional<String> find(String key) {
    List<String> first = values(key, 1);
    return first.isEmpty() ? Optional.empty() : Optional.of(first.get(0));
  }

  /** All values of a repeatable key, in order. */
  public List<String> all(String key) {
    return values(key, Integer.MAX_VALUE);
  }

  private List<String> values(String key, int max) {
    List<String> values = new ArrayList<>();
    for (int start = 0; start < raw.length() && values.size() < max; ) {
      int end = endOfPair(start);
      int keyEnd = endOfKey(start, end);
      if (start < end && isKey(key, start, keyEnd)) {
        values.add(decode(keyEnd + 1, end));
      }
      start = end + 1;
    }
    return values;
  }

  private boolean isKey(String key, int start, int end) {
    return isEscaped(start, end)
        ? decode(start, end).equals(key)
        : end - start == key.length() && raw.startsWith(key, start);
  }

  private boolean isEscaped(int start, int end) {
    for (int at = start; at < end; at++) {
      if (raw.charAt(at) == '%' || raw.charAt(at) == '+') {
        return true;
      }
    }
    return false;
  }

  /** The first value of each parameter, in a new map that is sorted by name. */
  public Map<String, String> toMap() {
    Map<String, String> values = new TreeMap<>();
    for (int start = 0; start < raw.length(); ) {
      int end = endOfPair(start);
      int keyEnd = endOfKey(start, end);
      if (start < end) {
        values.putIfAbsent(decode(start, keyEnd), decode(keyEnd + 1, end));
      }
      start = end + 1;
    }
    return values;
  }

  private int endOfPair(int start) {
    int end = raw.indexOf('&', start);
    return end < 0 ? raw.length() : end;
  }

  private int endOfKey(int start, int endOfPair) {
    int end = start;
    while (end < endOfPair && raw.charAt(end) != '=') {
      end++;
    }
    return end;
  }

  /** The value, or 400 with {@code code}. */
  public String require(String key, String code) {
    return find(key).orElseThrow(() -> new HttpError(400, code));
  }

  /**
   * A boolean as nsqd parses it: {@code false} and {@code 0} are false, and any other value is
   * true.
   */
  public boolean flag(String key, boolean whenAbsent) {
    return find(key).map(value -> !value.equals("false") && !value.equals("0")).orElse(whenAbsent);
  }

  /** A strict boolean: {@code true} or {@code false}, otherwise 400; false if absent. */
  public boolean isTrue(String key) {
    String text = find(key).orElse("false");
    if (!text.equals("true") && !text.equals("false")) {
      throw HttpError.invalid(key + ": must be true or false");
    }
    return text.equals("true");
  }

  /** Reads {@code dry_run} and {@code confirm}; a dry run takes precedence. */
  public DiscardPolicy discardPolicy() {
    DiscardPolicy real = isTrue("confirm") ? DiscardPolicy.CONFIRMED : DiscardPolicy.REJECT;
    return isTrue("dry_run") ? DiscardPolicy.DRY_RUN : real;
  }

  /** A number in its declared range, otherwise 400; the declared default if absent. */
  public int number(String key) {
    return number(key, Integer.parseInt(declared(key).fallback()));
  }

  /** The same for a number that has no default. */
  public int number(String key, int whenAbsent) {
    Parameter range = declared(key);
    return (int) number(key, range.min(), range.max(), whenAbsent);
  }

  /** One of the declared words, otherwise 400; the declared default if absent. */
  public String oneOf(String key) {
    return word(key, words -> "one of " + String.join(", ", words));
  }

  /** Like {@link #oneOf}, with an error in the form "must be a, b or c". */
  public String either(String key) {
    return word(key, words -> String.join(", ", words).replaceFirst(", (\\w+)$", " or $1"));
  }

  private String word(String key, Function<List<String>, String> rule) {
    Parameter choice = declared(key);
    return find(key)
        .or(() -> Optional.ofNullable(choice.fallback()))
        .filter(choice.words()::contains)
        .orElseThrow(() -> HttpError.invalid(key + ": must be " + rule.apply(choice.words())));
  }

  private Parameter declared(String key) {
    return operation
        .parameter(key)
        .orElseThrow(() -> new IllegalStateException(operation + " does not declare " + key));
  }

  /** A number in this range, otherwise 400. */
  public long number(String key, long min, long max, long whenAbsent) {
    Optional<String> text = find(key);
    if (text.isEmpty()) {
      return whenAbsent;
    }
    long number = NUMBER.matcher(text.get()).matches() ? Long.parseLong(text.get()) : -1;
    if (number < min || number > max) {
      throw HttpError.invalid("%s: must be a number from %d to %d".formatted(key, min, max));
    }
    return number;
  }

  /** A duration such as {@code 20s} in this range, otherwise 400. */
  public Optional<Duration> duration(String key, Duration min, Duration max) {
    return find(key)
        .map(
            text -> {
              try {
                Duration given = GoDuration.parse(text);
                if (given.compareTo(min) >= 0 && given.compareTo(max) <= 0) {
                  return given;
                }
              } catch (IllegalArgumentException | ArithmeticException malformed) {
                // reported below
              }
              throw HttpError.invalid(
                  "%s: must be a duration from %s to %s, such as 20s"
                      .formatted(key, GoDuration.format(min), GoDuration.format(max)));
            });
  }

  /** The message ID in {@code id}, or 400. */
  public long messageId() {
    return validId(find("id").orElse(""));
  }

  /** The distinct IDs in all {@code id} parameters: at least one, and at most {@code max}. */
  public List<Long> messageIds(int max) {
    List<Long> ids = all("id").stream().map(QueryParameters::validId).distinct().toList();
    if (ids.size() > max) {
      throw HttpError.invalid("id: at most " + max + " in one request");
    }
    return ids.isEmpty() ? List.of(messageId()) : ids;
  }

  private static long validId(String text) {
    long id = id(text);
    if (id == MessageId.NONE) {
      throw HttpError.invalid(
          "id: must be a message ID of 16 lowercase hex digits, as clients print it");
    }
    return id;
  }

  /** A message ID; {@link MessageId#NONE} if it is malformed. */
  public static long id(String text) {
    byte[] digits = text.getBytes(StandardCharsets.UTF_8);
    return digits.length == MessageId.LENGTH ? MessageId.decode(digits, 0) : MessageId.NONE;
  }

  private String decode(int start, int end) {
    String text = start < end ? raw.substring(start, end) : "";
    return isEscaped(start, end) ? URLDecoder.decode(text, StandardCharsets.UTF_8) : text;
  }
}
