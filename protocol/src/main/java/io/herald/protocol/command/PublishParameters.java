package io.herald.protocol.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.text.NameSuggestion;
import io.herald.common.text.Printable;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.Timestamps;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses the options of one publish. They follow the topic name in a TCP command and in an HTTP
 * query, and the rules are the same for both:
 *
 * <pre>
 *   PUB orders key=Jos%C3%A9 once=order-17 header.tenant=shop
 *   POST /pub?topic=orders&amp;key=José&amp;once=order-17&amp;header.tenant=shop
 * </pre>
 *
 * <p>Names and values are URL-decoded and must be UTF-8. An option may be repeated only with the
 * same value.
 */
public final class PublishParameters {
  /** The HTTP header in which a pipe sends a message's partition key. */
  public static final String KEY_HEADER = "Herald-Key";

  private static final String KEY = "key";
  private static final String ONCE = "once";
  private static final String HEADER = "header.";

  private static final String AT = "at";
  private static final String REPLACE = "replace";

  /** These two exist only over TCP. */
  private static final String TIMESTAMPS = "timestamps";

  private static final String CANCEL = "cancel";

  /** Unix times in seconds from 2017 to 2286. As milliseconds, they would all mean "now". */
  private static final Pattern UNIX_SECONDS = Pattern.compile("(1[5-9]|[2-9]\\d)\\d{8}");

  /** So would a date without separators, such as 20270301 or 202703010900. */
  private static final Pattern COMPACT_DATE = Pattern.compile("20\\d\\d[01]\\d[0-3]\\d(\\d{4})?");

  private static final Pattern UNIX_MILLIS = Pattern.compile("\\d{1,18}");

  /** nsqd's parameters of /pub and /mpub. TCP has commands for them: DPUB and MPUB. */
  private static final String DEFER = "defer";

  private static final String BINARY = "binary";

  /** The parameter with which /mpub stores the other messages if some are too large. */
  public static final String SKIP_OVERSIZED = "skip_oversized";

  /** The last three are Youzan's. Its trace ID affects only its own logging. */
  private static final Set<String> OF_ROUTES =
      Set.of("topic", DEFER, BINARY, SKIP_OVERSIZED, "cluster", "partition", "ext", "trace_id");

  /** The names of the parameters, and what other brokers and Herald's own API call them. */
  private static final List<List<String>> SYNONYMS =
      List.of(
          List.of(KEY, "partition_key", "routing_key", "ordering_key", "sharding_key"),
          List.of(
              ONCE, "idempotency_key", "idempotency", "dedup", "dedup_key", "deduplication_key"),
          List.of(DEFER, "deferred", "defer_ms", "delay", "delay_ms"),
          List.of(AT, "deliver_at", "run_at", "due_at", "scheduled_at", "not_before"),
          List.of(REPLACE),
          List.of(BINARY),
          List.of(SKIP_OVERSIZED));

  /** A word and, after a separator, the rest: {@code headers.tenant}, {@code header[tenant]}. */
  private static final Pattern PREFIXED = Pattern.compile("([A-Za-z]+)(?:[-._:\\[](.*?)]?)?");

  /** The start of another option, joined as in an HTTP query. */
  private static final Pattern JOINED =
      Pattern.compile("&(key=|once=|at=|replace=|cancel=|header\\.)");

  private static final int SHOWN_MAX = 80;

  private String key = "";
  private String once = "";
  private long atMillis; // 0 unless given
  private Boolean replaces; // null unless given
  private Boolean cancels; // null unless given
  private String timestamps; // null unless given
  private Map<String, String> headers; // null until there is one

  /** An option breaks a rule. The message starts with its name. */
  public static final class Invalid extends Exception {
    private static final long serialVersionUID = 1L;

    private final ErrorCode code;

    private Invalid(ErrorCode code, String name, String problem) {
      super(Printable.of(name, SHOWN_MAX) + ": " + problem, null, false, false);
      this.code = code;
    }

    /** The TCP error code. The HTTP error has the same name without {@code E_}. */
    public ErrorCode code() {
      return code;
    }
  }

  /**
   * Adds the token in {@code [from, to)} of a TCP command, in which every {@code NAME=VALUE} must
   * be an option.
   *
   * @return false if it is a bare token, such as the delay of a DPUB
   */
  boolean addToken(byte[] line, int from, int to) throws Invalid {
    int equals = indexOf('=', line, from, to);
    String name = lenient(line, from, equals);
    if (indexOf('&', line, from, to) < to
        && JOINED.matcher(new String(line, from, to - from, UTF_8)).find()) {
      throw new Invalid(ErrorCode.E_BAD_OPTION, name, "separate options with spaces, not with &");
    }
    if (name.equals(TIMESTAMPS) && equals < to) {
      String value = strict(ErrorCode.E_BAD_OPTION, name, line, equals + 1, to);
      if (timestamps != null && !timestamps.equals(value)) {
        throw new Invalid(ErrorCode.E_BAD_OPTION, name, "has two different values");
      }
      timestamps = value;
      return true;
    }
    if (name.equals(CANCEL) && equals < to) {
      cancels = flag(name, cancels, strict(ErrorCode.E_BAD_OPTION, name, line, equals + 1, to));
      return true;
    }
    boolean isBareWord = equals == to && (name.equals(AT) || name.equals(REPLACE)); // as in nsqd
    boolean isOption = !isBareWord && add(name, line, from, equals, to);
    if (!isOption && equals < to) {
      String hint =
          meant(name)
              .filter(each -> !each.equals(BINARY) && !each.equals(SKIP_OVERSIZED))
              .map(each -> each.equals(DEFER) ? "use DPUB" : "did you mean " + each + "?")
              .orElse("the options are key, once, at, replace, cancel and header.NAME");
      throw new Invalid(ErrorCode.E_BAD_OPTION, name, "unknown option; " + hint);
    }
    return isOption;
  }

  /**
   * Parses the raw query of an HTTP publish. Like nsqd, it ignores unknown parameters, unless they
   * are near misses.
   */
  public static PublishParameters ofQuery(String rawQuery) throws Invalid {
    PublishParameters parameters = new PublishParameters();
    byte[] query = rawQuery.getBytes(UTF_8);
    for (int from = 0; from < query.length; ) {
      int to = indexOf('&', query, from, query.length);
      int equals = indexOf('=', query, from, to);
      String name = lenient(query, from, equals);
      if (!OF_ROUTES.contains(name) && !parameters.add(name, query, from, equals, to)) {
        rejectNearMiss(name);
      }
      from = to + 1;
    }
    return parameters;
  }

  /** A name that begins with an underscore is never Herald's, like jQuery's cache buster. */
  private static void rejectNearMiss(String name) throws Invalid {
    Optional<String> meant =
        meant(name).or(() -> NameSuggestion.resembled(name, List.of("partition", CANCEL)));
    if (meant.isPresent() && !name.startsWith("_")) {
      String hint = meant.get().equals(CANCEL) ? "POST /message/cancel" : meant.get();
      throw new Invalid(ErrorCode.E_BAD_OPTION, name, "unknown option; did you mean " + hint + "?");
    }
  }

  /** Adds {@code NAME=VALUE}, or returns false if the name is not that of an option. */
  private boolean add(String name, byte[] text, int from, int equals, int to) throws Invalid {
    int valueAt = Math.min(equals + 1, to);
    if (name.equals(KEY)) {
      key = checkedKey(name, key, strict(ErrorCode.E_BAD_KEY, name, text, valueAt, to));
    } else if (name.equals(ONCE)) {
      once = checkedKey(name, once, strict(ErrorCode.E_BAD_KEY, name, text, valueAt, to));
    } else if (name.equals(AT)) {
      addAt(strict(ErrorCode.E_BAD_OPTION, name, text, valueAt, to));
    } else if (name.equals(REPLACE)) {
      replaces = flag(name, replaces, strict(ErrorCode.E_BAD_OPTION, name, text, valueAt, to));
    } else if (name.startsWith(HEADER)) {
      ErrorCode code = ErrorCode.E_INVALID_JSON_HEADER;
      String header = strict(code, name, text, from, equals).substring(HEADER.length());
      if (header.isEmpty() || equals == to) {
        throw new Invalid(code, name, "must have the form header.NAME=VALUE");
      }
      String value = strict(code, name, text, valueAt, to);
      headers = headers == null ? new LinkedHashMap<>() : headers;
      if (!headers.computeIfAbsent(header, first -> value).equals(value)) {
        throw new Invalid(code, name, "has two different values");
      }
    } else {
      return false;
    }
    return true;
  }

  private void addAt(String value) throws Invalid {
    try {
      long millis = atMillis(value);
      if (atMillis != 0 && atMillis != millis) {
        throw new Invalid(ErrorCode.E_BAD_OPTION, AT, "has two different values");
      }
      atMillis = millis;
    } catch (IllegalArgumentException invalid) {
      throw new Invalid(ErrorCode.E_BAD_OPTION, AT, invalid.getMessage());
    }
  }

  /**
   * Parses the value of {@code at} to a positive number of milliseconds since the epoch.
   *
   * @throws IllegalArgumentException with a text that can follow the option's name
   */
  public static long atMillis(String value) {
    if (UNIX_SECONDS.matcher(value).matches()) {
      throw new IllegalArgumentException("must be in milliseconds, but looks like seconds");
    } else if (UNIX_MILLIS.matcher(value).matches() && !COMPACT_DATE.matcher(value).matches()) {
      return Math.max(1, Long.parseLong(value));
    }
    try {
      // URL-decoding turns the plus sign of an offset into a space.
      Instant time = OffsetDateTime.parse(value.replace(' ', '+')).toInstant();
      return Math.max(1, time.plusNanos(999_999).toEpochMilli()); // never early
    } catch (DateTimeException | ArithmeticException invalid) {
      throw new IllegalArgumentException(
          "must be a time such as 2027-03-01T09:00:00Z, or Unix milliseconds", invalid);
    }
  }

  private static boolean flag(String name, Boolean earlier, String value) throws Invalid {
    boolean isOn = value.equalsIgnoreCase("true") || value.equals("1");
    if (!isOn && !value.equalsIgnoreCase("false") && !value.equals("0")) {
      throw new Invalid(ErrorCode.E_BAD_OPTION, name, "must be true or false");
    } else if (earlier != null && earlier != isOn) {
      throw new Invalid(ErrorCode.E_BAD_OPTION, name, "has two different values");
    }
    return isOn;
  }

  /**
   * Checks the options together, once all have been added.
   *
   * @param hasDelay whether the request names a delay, even one of 0
   */
  public void check(boolean hasDelay, long nowMillis, long deferMillisMax) throws Invalid {
    checkCombination(hasDelay, false);
    Optional<String> problem = // options() would hash the deduplication key
        atMillis == 0 ? Optional.empty() : options().atProblem(nowMillis, deferMillisMax);
    if (problem.isPresent()) {
      throw new Invalid(ErrorCode.E_BAD_OPTION, AT, problem.get());
    }
  }

  /** The part of {@link #check} that needs no clock. */
  void checkCombination(boolean hasDelay, boolean mayCancel) throws Invalid {
    boolean isReplacing = Boolean.TRUE.equals(replaces);
    if (atMillis != 0 && hasDelay) {
      throw new Invalid(ErrorCode.E_BAD_OPTION, AT, "cannot be combined with a delay");
    } else if (key.isEmpty() && (isReplacing || cancels())) {
      throw new Invalid(ErrorCode.E_BAD_OPTION, isReplacing ? REPLACE : CANCEL, "needs a key");
    }
    boolean describesMessage =
        isReplacing || atMillis != 0 || !once.isEmpty() || headers != null || timestamps != null;
    if (cancels() && (describesMessage || !mayCancel)) {
      throw new Invalid(
          ErrorCode.E_BAD_OPTION, CANCEL, "must have the form PUB TOPIC key=KEY cancel=true");
    }
  }

  boolean cancels() {
    return Boolean.TRUE.equals(cancels);
  }

  /**
   * Adds the value of the HTTP header {@code Idempotency-Key}, which means the same as {@code
   * once}. It is not URL-encoded, and may be a quoted string (RFC 8941), as the IETF draft
   * requires.
   */
  public void addIdempotencyKey(String value) throws Invalid {
    boolean isQuoted = value.length() >= 2 && value.startsWith("\"") && value.endsWith("\"");
    String text =
        isQuoted
            ? value.substring(1, value.length() - 1).replaceAll("\\\\([\"\\\\])", "$1")
            : value;
    String name = once.isEmpty() ? "Idempotency-Key" : "Idempotency-Key (the same as once)";
    once = checkedKey(name, once, text);
  }

  /** Adds the URL-encoded value of the HTTP header {@code Herald-Key}, unless there is a key. */
  public void addKeyHeader(String value) throws Invalid {
    if (key.isEmpty()) {
      byte[] text = value.getBytes(UTF_8);
      key =
          checkedKey(KEY_HEADER, "", strict(ErrorCode.E_BAD_KEY, KEY_HEADER, text, 0, text.length));
    }
  }

  private static String checkedKey(String name, String earlier, String value) throws Invalid {
    if (!DedupKey.isValid(value)) {
      throw new Invalid(ErrorCode.E_BAD_KEY, name, "must be " + DedupKey.RULE);
    }
    if (!earlier.isEmpty() && !earlier.equals(value)) {
      throw new Invalid(ErrorCode.E_BAD_KEY, name, "has two different values");
    }
    return value;
  }

  public PublishOptions options() {
    return new PublishOptions(
        key,
        once.isEmpty() ? Optional.empty() : Optional.of(DedupKey.of(once)),
        ClientCommand.NO_PARTITION,
        atMillis,
        Boolean.TRUE.equals(replaces),
        cancels());
  }

  /** The timestamps of a publish of {@code count} messages. */
  Timestamps timestamps(int count) throws Invalid {
    try {
      return timestamps == null ? Timestamps.NONE : Timestamps.ofOption(timestamps, count);
    } catch (IllegalArgumentException invalid) {
      throw new Invalid(ErrorCode.E_BAD_OPTION, TIMESTAMPS, invalid.getMessage());
    }
  }

  boolean hasHeaders() {
    return headers != null;
  }

  /**
   * The headers of a message as JSON; empty if there are none.
   *
   * @param others its headers from other sources, which the options override
   * @param bytesMax the maximum size of the JSON, in bytes
   */
  public String headersJson(Map<String, String> others, int bytesMax) throws Invalid {
    Map<String, String> all = new LinkedHashMap<>(others);
    if (headers != null) {
      all.putAll(headers);
    }
    byte[] json = Headers.encode(all);
    if (json.length > bytesMax) {
      throw new Invalid(
          ErrorCode.E_INVALID_JSON_HEADER,
          "headers",
          "must be at most %d bytes as JSON (--max-header-size)".formatted(bytesMax));
    }
    return new String(json, UTF_8);
  }

  /** The parameter that an unknown name was probably meant to be. */
  private static Optional<String> meant(String name) {
    for (List<String> names : SYNONYMS) {
      if (NameSuggestion.resembled(name, names).isPresent()) {
        return Optional.of(names.get(0));
      }
    }
    Matcher prefixed = PREFIXED.matcher(name);
    if (!prefixed.matches()
        || NameSuggestion.resembled(prefixed.group(1), List.of("header")).isEmpty()) {
      return Optional.empty();
    }
    String rest = prefixed.group(2);
    return Optional.of(
        HEADER + (rest == null || rest.isEmpty() ? "NAME" : Printable.of(rest, SHOWN_MAX)));
  }

  /** The position of a character in {@code [from, to)}, or {@code to}. */
  private static int indexOf(char wanted, byte[] text, int from, int to) {
    int at = from;
    while (at < to && text[at] != wanted) {
      at++;
    }
    return at;
  }

  /** Decodes a name, which may belong to another program and so must never cause an error. */
  private static String lenient(byte[] text, int from, int to) {
    ByteBuffer bytes = unescaped(text, from, to);
    return bytes == null
        ? new String(text, from, to - from, UTF_8)
        : new String(bytes.array(), bytes.arrayOffset(), bytes.limit(), UTF_8);
  }

  private static String strict(ErrorCode code, String name, byte[] text, int from, int to)
      throws Invalid {
    ByteBuffer bytes = unescaped(text, from, to);
    if (bytes == null) {
      throw new Invalid(code, name, "must be URL-encoded; write % as %25");
    }
    String decoded = new String(bytes.array(), bytes.arrayOffset(), bytes.limit(), UTF_8);
    try {
      return decoded.indexOf('\ufffd') < 0 ? decoded : UTF_8.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException binary) {
      throw new Invalid(code, name, "must be UTF-8");
    }
  }

  /** Replaces {@code +} and {@code %XX}; null if an escape is malformed. */
  private static ByteBuffer unescaped(byte[] text, int from, int to) {
    ByteBuffer bytes = ByteBuffer.allocate(to - from);
    for (int at = from; at < to; at += text[at] == '%' ? 3 : 1) {
      if (text[at] != '%') {
        bytes.put(text[at] == '+' ? (byte) ' ' : text[at]);
      } else if (at + 2 < to
          && HexFormat.isHexDigit(text[at + 1])
          && HexFormat.isHexDigit(text[at + 2])) {
        int high = HexFormat.fromHexDigit(text[at + 1]);
        bytes.put((byte) ((high << 4) | HexFormat.fromHexDigit(text[at + 2])));
      } else {
        return null;
      }
    }
    return bytes.flip();
  }
}
