package io.herald.multijvm.faults.history;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** A node's, topic's or channel's settings by name; the empty string means unset. Thread-safe. */
public final class Settings {
  private static final Set<String> UNSET = Set.of("");

  private final History history;
  private final boolean areInBackups;
  private final Map<String, Register<String>> values = new ConcurrentHashMap<>();
  private final List<Consumer<Register<String>>> resets = new ArrayList<>();

  Settings(History history, boolean areInBackups) {
    this.areInBackups = areInBackups;
    this.history = history;
  }

  public synchronized Register<String> get(String name) {
    return values.computeIfAbsent(
        name,
        any -> {
          Register<String> value = new Register<>(history, "", areInBackups);
          resets.forEach(reset -> reset.accept(value));
          return value;
        });
  }

  /** Unsets all settings, as a deletion does. */
  synchronized void reset(Call call, boolean isCertain) {
    Consumer<Register<String>> reset = value -> value.write(call, "", isCertain);
    values.values().forEach(reset);
    resets.add(reset); // it may still be pending when another setting is first set
  }

  /** The values that a setting may have had between two instants. */
  Set<String> between(String name, long from, long to) {
    Register<String> value = values.get(name);
    return value == null ? UNSET : value.possible(from, to);
  }

  boolean isUnset(String name, long from, long to) {
    Set<String> possible = between(name, from, to);
    return possible.size() == 1 && possible.contains("");
  }

  /** The value that a setting had all the time; empty if it was unset or uncertain. */
  String constant(String name, long from, long to) {
    Set<String> possible = between(name, from, to);
    return possible.size() == 1 ? possible.iterator().next() : "";
  }

  /** The shortest value that a duration may have had, in milliseconds; the fallback if unset. */
  long shortest(String name, long fallback, long from, long to) {
    long shortest = Long.MAX_VALUE;
    for (String value : between(name, from, to)) {
      shortest = Math.min(shortest, value.isEmpty() ? fallback : millis(value));
    }
    return shortest;
  }

  public Set<String> since(String name, long time) {
    return between(name, time, history.now());
  }

  public boolean isUnsetSince(String name, long time) {
    return isUnset(name, time, history.now());
  }

  public String constantSince(String name, long time) {
    return constant(name, time, history.now());
  }

  /** Parses a duration in whole seconds or hours, such as {@code 2s}. */
  public static long millis(String duration) {
    long unit = duration.endsWith("h") ? 3_600_000 : 1000;
    return unit * Long.parseLong(duration.substring(0, duration.length() - 1));
  }

  /** Parses a rate such as {@code 5}, {@code 100/m} or {@code 60/h}. */
  public static double perSecond(String rate) {
    double count = Long.parseLong(rate.replaceFirst("/.*", ""));
    return count / (rate.endsWith("/h") ? 3600 : rate.endsWith("/m") ? 60 : 1);
  }

  /** Parses a size in bytes or whole mebibytes, such as {@code 2MiB}. */
  public static long bytes(String size) {
    return Long.parseLong(size.replace("MiB", "")) << (size.endsWith("MiB") ? 20 : 0);
  }
}
