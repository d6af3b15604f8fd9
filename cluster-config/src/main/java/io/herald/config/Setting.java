package io.herald.config;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * One setting of a node, a topic or a channel. Flags, environment, HOCON, nsqd TOML, the help text
 * and {@code herald config show} are all derived from it.
 *
 * @param name the flag without dashes, kebab-case: {@code msg-timeout}
 * @param fallback the default, which may depend on this machine
 * @param validRange the range as a phrase that completes "must be ..."
 * @param zeroMeans the value that replaces 0; null if 0 has no special meaning
 * @param inNsqd whether nsqd has a flag with this name and meaning
 * @param nearest the value to use instead of a rejected text; empty if the text is an error
 */
public record Setting<T>(
    String name,
    ValueType<T> type,
    Supplier<T> fallback,
    Predicate<T> range,
    String validRange,
    Supplier<T> zeroMeans,
    String description,
    boolean inNsqd,
    Function<String, Optional<T>> nearest) {
  private static final Map<String, String> NSQD_KEYS =
      Map.of(
          "node-id", "id",
          "auth-http-address", "auth_http_addresses",
          "lookupd-tcp-address", "nsqlookupd_tcp_addresses",
          "e2e-processing-latency-percentile", "e2e_processing_latency_percentiles");

  static <T> Setting<T> of(String name, ValueType<T> type, T fallback) {
    return derived(name, type, () -> fallback);
  }

  /** A setting shared with nsqd, which is also read from nsqd's TOML file. */
  static <T> Setting<T> ofNsqd(String name, ValueType<T> type, T fallback) {
    return of(name, type, fallback).asInNsqd();
  }

  /** A setting whose default depends on this machine. */
  static <T> Setting<T> derived(String name, ValueType<T> type, Supplier<T> fallback) {
    return new Setting<>(
        name, type, fallback, any -> true, type.form(), null, "", false, any -> Optional.empty());
  }

  /** The settings of a record: for each component, the constant with the same name. */
  static List<Setting<?>> of(Class<? extends Record> type) {
    return Stream.of(type.getRecordComponents())
        .map(component -> component.getName().replaceAll("(?=[A-Z])", "_").toUpperCase(Locale.ROOT))
        .<Setting<?>>map(constant -> constant(type, constant))
        .toList();
  }

  private static Setting<?> constant(Class<?> type, String name) {
    try {
      return (Setting<?>) type.getDeclaredField(name).get(null);
    } catch (ReflectiveOperationException undeclared) {
      throw new LinkageError("no constant " + name, undeclared);
    }
  }

  /** Restricts the value to an inclusive range; the type must be comparable. */
  @SuppressWarnings("unchecked")
  Setting<T> within(T least, T most) {
    var order = (Comparator<T>) Comparator.naturalOrder();
    return matching(
        value -> order.compare(value, least) >= 0 && order.compare(value, most) <= 0,
        type.form() + " from " + write(least) + " to " + write(most));
  }

  /**
   * Like {@link #within}, for a flag of which nsqd accepts any number. A command line that works
   * with nsqd must not fail, so a number outside the range selects the nearest end, with a warning.
   */
  @SuppressWarnings("unchecked") // the type must be comparable
  Setting<T> clampedTo(T least, T most) {
    Setting<T> strict = within(least, most);
    Function<String, Optional<T>> end =
        text -> {
          try {
            var value = (Comparable<T>) type.parser().apply(List.of(text));
            return Optional.of(value.compareTo(least) < 0 ? least : most);
          } catch (IllegalArgumentException | ArithmeticException unreadable) {
            return text.matches("-\\d+") // which is not a size
                ? Optional.of(least)
                : Optional.of(most).filter(overflowed -> text.matches("\\d{10,}"));
          }
        };
    return new Setting<>(
        name, type, fallback, strict.range, strict.validRange, zeroMeans, description, inNsqd, end);
  }

  /** Adds one or two sentences for the help. */
  Setting<T> describedAs(String words) {
    return new Setting<>(
        name, type, fallback, range, validRange, zeroMeans, words, inNsqd, nearest);
  }

  /** Restricts the value by a rule; {@code phrase} completes "must be ...". */
  Setting<T> matching(Predicate<T> rule, String phrase) {
    return new Setting<>(
        name, type, fallback, rule, phrase, zeroMeans, description, inNsqd, nearest);
  }

  /** Marks the setting as shared with nsqd, so that it is also read from nsqd's TOML file. */
  Setting<T> asInNsqd() {
    return new Setting<>(
        name, type, fallback, range, validRange, zeroMeans, description, true, nearest);
  }

  /** Makes the default, 0, resolve to a value that depends on this machine. */
  Setting<T> zeroMeaning(Supplier<T> worked) {
    return new Setting<>(
        name, type, fallback, range, validRange, worked, description, inNsqd, nearest);
  }

  /** {@code msg-timeout} as {@code HERALD_MSG_TIMEOUT}. */
  public String environmentName() {
    return "HERALD_" + name.toUpperCase(Locale.ROOT).replace('-', '_');
  }

  /** The key in nsqd's TOML file: the flag with underscores, with a few exceptions. */
  public String nsqdKey() {
    return NSQD_KEYS.getOrDefault(name, name.replace('-', '_'));
  }

  /** The placeholder after the flag in the help: {@code duration}, {@code host:port}. */
  public String label() {
    return type.label();
  }

  /** The range as "from 1ms to 8760h" or "at least 1"; empty if the setting has none. */
  public String bounds() {
    String prefix = type.form() + " from ";
    if (!validRange.startsWith(prefix)) {
      return "";
    }
    String range = validRange.substring(prefix.length());
    return range.endsWith(" to " + Integer.MAX_VALUE)
        ? "at least " + range.substring(0, range.indexOf(' '))
        : "from " + range;
  }

  /** The default value in configuration syntax. */
  public String defaultText() {
    return type.writer().apply(fallback.get());
  }

  /** Formats a value as text that parses back to the same value. */
  public String write(T value) {
    return type.writer().apply(value);
  }

  /**
   * Parses a value; throws IllegalArgumentException with a "must be ..." message if it is invalid.
   */
  T read(List<String> texts) {
    T value;
    try {
      value = type.parser().apply(texts);
    } catch (IllegalArgumentException | ArithmeticException unreadable) {
      throw new IllegalArgumentException("must be " + validRange, unreadable);
    }
    if (!range.test(value)) {
      throw new IllegalArgumentException("must be " + validRange);
    }
    return resolved(value);
  }

  /** Looks up this setting in a map of validated values; empty if it is absent. */
  Optional<T> findIn(Map<String, String> textsByName) {
    return Optional.ofNullable(textsByName.get(name)).map(text -> read(List.of(text)));
  }

  /** Like {@link #findIn}, but falls back to the default. */
  T valueIn(Map<String, String> textsByName) {
    return findIn(textsByName).orElseGet(this::defaultValue);
  }

  T defaultValue() {
    return resolved(fallback.get());
  }

  /** Resolves 0 to the machine-dependent value, if this setting has one. */
  private T resolved(T value) {
    return zeroMeans != null && value.equals(fallback.get()) ? zeroMeans.get() : value;
  }
}
