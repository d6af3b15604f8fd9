package io.herald.config;

import io.herald.common.http.HttpUrl;
import io.herald.common.text.ByteSize;
import io.herald.common.text.GoDuration;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The type of a setting's value: how it is parsed, written and described. All sources deliver text,
 * so one parser serves them all.
 *
 * @param label placeholder in the help: {@code duration}, {@code host:port}
 * @param form description that completes "must be ..."
 * @param parser converts text to a value; throws IllegalArgumentException or ArithmeticException on
 *     invalid input
 * @param writer converts a value to text that {@code parser} can read, masking secrets
 * @param repeatable whether the flag may be given more than once
 * @param alone the value of a flag that is given without one; null if it needs a value
 */
record ValueType<T>(
    String label,
    String form,
    Function<List<String>, T> parser,
    Function<T, String> writer,
    boolean repeatable,
    String alone) {
  static final ValueType<String> TEXT = single("text", "text", text -> text, text -> text);

  /** A string that is masked wherever settings are shown. */
  static final ValueType<String> SECRET =
      single("text", "text", text -> text, text -> text.isEmpty() ? "" : Secrets.MASK);

  /** A server address. Its password, path and query are masked. */
  static final ValueType<String> SERVER = single("text", "text", text -> text, HttpUrl::shown);

  static final ValueType<Path> PATH =
      single(
          "path",
          "a path without spaces around it, or a leading ~ or $, which only a shell expands",
          ValueType::parsePath,
          Path::toString);
  static final ValueType<Endpoint> ENDPOINT =
      single(
          "host:port",
          "host:port with a port from 0 to 65535 (0 picks a free port)",
          Endpoint::parse,
          Endpoint::toString);

  /** The cluster address of a node; the port is optional. */
  static final ValueType<Endpoint> NODE =
      single(
          "host[:port]",
          "a host, and a port if it is not " + Endpoint.CLUSTER_PORT,
          Endpoint::parseNode,
          Endpoint::toString);

  /** An address to listen on, which may also be a Unix socket. */
  static final ValueType<Endpoint> ENDPOINT_OR_PATH =
      single(
              "host:port|path",
              "host:port with a port from 0 to 65535 (0 picks a free port), or a path with a slash",
              Endpoint::parseWithPath,
              Endpoint::toString)
          .spelled("", "127.0.0.1:0"); // turns nsqd's port off, but a node needs one

  /** An address to listen on, or empty for none. */
  static final ValueType<Optional<Endpoint>> ENDPOINT_OR_NONE =
      single(
          "host:port",
          "host:port with a port from 0 to 65535 (0 picks a free port), or empty",
          text -> text.isEmpty() ? Optional.empty() : Optional.of(Endpoint.parseListener(text)),
          address -> address.map(Endpoint::toString).orElse(""));

  static final ValueType<Duration> DURATION =
      single(
          "duration",
          "a duration such as 250ms, 1h30m or 7d",
          GoDuration::parse,
          GoDuration::format);

  static final ValueType<Instant> TIME =
      single("time", "a time such as 2026-12-22T08:00:00Z", Instant::parse, Instant::toString);

  static final ValueType<Integer> COUNT =
      single("number", "a whole number", Integer::parseInt, count -> Integer.toString(count));

  /** A size that must fit in an array or a frame. */
  static final ValueType<Integer> SMALL_SIZE =
      single(
          "bytes",
          "a size such as 1048576, 64KiB or 1MiB",
          text -> Math.toIntExact(ByteSize.parse(text)),
          size -> ByteSize.format(size));

  static final ValueType<Long> SIZE =
      single("bytes", "a size such as 1048576, 64MiB or 1GiB", ByteSize::parse, ByteSize::format);

  static final ValueType<OrderBy> ORDER_BY =
      single("key", OrderBy.FORM, OrderBy::parse, OrderBy::toString);

  static final ValueType<LimitBy> LIMIT_BY =
      single("group", LimitBy.FORM, LimitBy::parse, LimitBy::toString);

  static final ValueType<MessageRate> MESSAGE_RATE =
      single("rate", MessageRate.FORM, MessageRate::parse, MessageRate::toString);

  /** Comma-separated numbers, sorted in descending order as in nsqd. */
  static final ValueType<List<Double>> FRACTIONS =
      new ValueType<>(
          "number",
          "numbers separated by commas",
          texts ->
              texts.stream()
                  .flatMap(text -> Stream.of(text.split(",")))
                  .filter(text -> !text.isBlank())
                  .map(Double::valueOf)
                  .sorted(Comparator.reverseOrder())
                  .toList(),
          values -> String.join(",", values.stream().map(String::valueOf).toList()),
          true,
          null);

  /** On or off; as in Go, the bare flag means on. */
  static final ValueType<Boolean> SWITCH =
      single("true|false", "true or false", ValueType::parseSwitch, on -> Boolean.toString(on))
          .standingAlone("true");

  /**
   * One of a fixed list of lowercase words; a constant whose word is empty matches the empty
   * string.
   */
  static <E extends Enum<E>> ValueType<E> words(Class<E> type) {
    List<E> constants = List.of(type.getEnumConstants());
    List<String> words =
        constants.stream().map(ValueType::word).filter(word -> !word.isEmpty()).toList();
    String orEmpty = words.size() < constants.size() ? ", or empty" : "";
    return single(
        String.join("|", words),
        "one of " + String.join(", ", words) + orEmpty,
        text ->
            constants.stream()
                .filter(constant -> word(constant).equalsIgnoreCase(text))
                .findFirst()
                .orElseThrow(IllegalArgumentException::new),
        ValueType::word);
  }

  /** The same type for a flag that means {@code text} if it is given without a value. */
  ValueType<T> standingAlone(String text) {
    return new ValueType<>(label, form, parser, writer, repeatable, text);
  }

  /** Also accepts the texts that match a regular expression, in place of {@code text}. */
  ValueType<T> spelled(String others, String text) {
    return new ValueType<>(
        label,
        form,
        texts -> parser.apply(texts.stream().map(one -> one.matches(others) ? text : one).toList()),
        writer,
        repeatable,
        alone);
  }

  /** Any number of values of one type, in the order given; an empty string adds nothing. */
  static <E> ValueType<List<E>> listOf(ValueType<E> element) {
    return new ValueType<>(
        element.label(),
        element.form(),
        texts ->
            texts.stream()
                .filter(text -> !text.isBlank())
                .map(text -> element.parser().apply(List.of(text)))
                .toList(),
        values -> String.join(",", values.stream().map(element.writer()).toList()),
        true,
        null);
  }

  /** The same list type for elements that have no commas, so that one text may list several. */
  ValueType<T> separatedByCommas() {
    return new ValueType<>(
        label,
        form,
        texts -> parser.apply(elements(String.join(",", texts))),
        writer,
        repeatable,
        alone);
  }

  /** The elements of a list that is written as one text. */
  static List<String> elements(String text) {
    return Stream.of(text.split(",", -1)).map(String::strip).toList();
  }

  /**
   * Converts a constant's name to its spelling in settings: {@code TCP_HTTPS} becomes {@code
   * tcp-https}.
   */
  static String kebab(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private static String word(Enum<?> constant) {
    return constant.toString().toLowerCase(Locale.ROOT);
  }

  /** Accepts the same words as Go's flag package. */
  private static boolean parseSwitch(String text) {
    return switch (text.toLowerCase(Locale.ROOT)) {
      case "true", "1", "t" -> true;
      case "false", "0", "f" -> false;
      default -> throw new IllegalArgumentException("not a switch: " + text);
    };
  }

  private static Path parsePath(String text) {
    if (!text.matches("[^~$\\s]\\P{Cc}*(?<!\\s)")) {
      throw new IllegalArgumentException("not a path: " + text);
    }
    return Path.of(text);
  }

  /** As in Go's flag package, the last value wins if a flag is repeated. */
  private static <T> ValueType<T> single(
      String label, String form, Function<String, T> parser, Function<T, String> writer) {
    return new ValueType<>(
        label, form, texts -> parser.apply(texts.get(texts.size() - 1)), writer, false, null);
  }
}
