package io.herald.http.route;

import io.herald.http.answer.HttpError;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.text.GoDuration;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * A query string, parsed as Go's {@code url.ParseQuery} does: {@code +} is a space, the first value
 * of a key counts, and one bad escape or semicolon makes the whole query invalid.
 */
public final class QueryParameters {
  private static final Pattern ESCAPE = Pattern.compile("%[0-9A-Fa-f]{2}");

  private final Map<String, List<String>> values = new HashMap<>();

  private QueryParameters() {}

  /**
   * Parses a raw query.
   *
   * @throws HttpError 400 INVALID_REQUEST
   */
  public static QueryParameters parse(String query) {
    QueryParameters parsed = new QueryParameters();
    for (String pair : query.split("&", -1)) {
      if (pair.indexOf(';') >= 0) {
        throw invalid();
      }
      if (!pair.isEmpty()) {
        int equals = pair.indexOf('=');
        String key = decode(equals < 0 ? pair : pair.substring(0, equals));
        String value = equals < 0 ? "" : decode(pair.substring(equals + 1));
        parsed.values.computeIfAbsent(key, any -> new ArrayList<>()).add(value);
      }
    }
    return parsed;
  }

  /** The first value of a parameter. */
  public Optional<String> find(String key) {
    return Optional.ofNullable(values.get(key)).map(all -> all.get(0));
  }

  /** All values of a key that may be repeated, in their order. */
  public List<String> all(String key) {
    return List.copyOf(values.getOrDefault(key, List.of()));
  }

  public Set<String> names() {
    return values.keySet();
  }

  /** The value, or 400 with {@code code}. */
  public String require(String key, String code) {
    return find(key).orElseThrow(() -> new HttpError(400, code));
  }

  /** A switch as nsqd has it: {@code false} and {@code 0} are off, any other value is on. */
  public boolean flag(String key, boolean whenAbsent) {
    return find(key).map(value -> !value.equals("false") && !value.equals("0")).orElse(whenAbsent);
  }

  /** A strict switch: {@code true} or {@code false}, else 400; false if absent. */
  public boolean isTrue(String key) {
    String text = find(key).orElse("false");
    if (!text.equals("true") && !text.equals("false")) {
      throw HttpError.invalid(key + ": must be true or false");
    }
    return text.equals("true");
  }

  /** A number in this range, else 400. */
  public long number(String key, long min, long max, long whenAbsent) {
    Optional<String> text = find(key);
    if (text.isEmpty()) {
      return whenAbsent;
    }
    long number = text.get().matches("[0-9]{1,18}") ? Long.parseLong(text.get()) : -1;
    if (number < min || number > max) {
      throw HttpError.invalid("%s: must be a number from %d to %d".formatted(key, min, max));
    }
    return number;
  }

  /** A duration such as {@code 20s} in this range, else 400. */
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
                // the same answer
              }
              throw HttpError.invalid(
                  "%s: must be a duration from %s to %s, such as 20s"
                      .formatted(key, GoDuration.format(min), GoDuration.format(max)));
            });
  }

  /** The message id in {@code id}, or 400. */
  public long messageId() {
    return validId(find("id").orElse(""));
  }

  /** The different ids of all parameters {@code id}: at least one, and at most {@code max}. */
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
          "id: must be 16 of the digits 0-9 and a-f, as clients print a message's id");
    }
    return id;
  }

  /** A message id; {@link MessageId#NONE} if it is malformed. */
  public static long id(String text) {
    byte[] digits = text.getBytes(StandardCharsets.UTF_8);
    return digits.length == MessageId.LENGTH ? MessageId.decode(digits, 0) : MessageId.NONE;
  }

  private static String decode(String text) {
    if (text.indexOf('%') >= 0 && ESCAPE.matcher(text).replaceAll("").indexOf('%') >= 0) {
      throw invalid();
    }
    return URLDecoder.decode(text, StandardCharsets.UTF_8);
  }

  private static HttpError invalid() {
    return new HttpError(400, "INVALID_REQUEST");
  }
}
