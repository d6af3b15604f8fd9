package io.herald.multijvm.model;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The settings of a topic or channel by name; the empty string means unset. Thread-safe. */
final class Settings {
  private final History history;
  private final Map<String, Register<String>> values = new ConcurrentHashMap<>();
  private final List<Call> resets = new ArrayList<>();

  Settings(History history) {
    this.history = history;
  }

  synchronized Register<String> get(String name) {
    return values.computeIfAbsent(
        name,
        any -> {
          Register<String> value = new Register<>(history, "");
          resets.forEach(reset -> value.write(reset, ""));
          return value;
        });
  }

  /** Unsets all settings, as a deletion does. */
  synchronized void reset(Call call, boolean isCertain) {
    values.values().forEach(value -> value.write(call, "", isCertain));
    if (isCertain) {
      resets.add(call);
    }
  }

  /** The values that a setting may have had since an instant. */
  Set<String> since(String name, long time) {
    return get(name).possible(time, history.now());
  }

  boolean isUnsetSince(String name, long time) {
    return since(name, time).equals(Set.of(""));
  }

  /** The value that a setting has had ever since an instant; empty if it is unset or uncertain. */
  String constantSince(String name, long time) {
    Set<String> possible = since(name, time);
    return possible.size() == 1 ? possible.iterator().next() : "";
  }
}
