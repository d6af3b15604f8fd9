package io.herald.persistence.topic;

import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The settings of a topic or channel that differ from the defaults, as key-value pairs. Their
 * meaning and defaults are defined where they are used, so a new setting does not change the
 * storage format.
 */
public record SettingValues(SortedMap<String, String> byName) {
  public static final SettingValues NONE = new SettingValues(Collections.emptySortedMap());

  public SettingValues {
    byName = Collections.unmodifiableSortedMap(new TreeMap<>(byName));
  }

  public static SettingValues of(Map<String, String> byName) {
    return new SettingValues(new TreeMap<>(byName));
  }

  /** A copy with some values changed; an empty string removes a setting. */
  public SettingValues with(Map<String, String> changes) {
    SortedMap<String, String> changed = new TreeMap<>(byName);
    changed.putAll(changes);
    changed.values().removeIf(String::isEmpty);
    return new SettingValues(changed);
  }

  public boolean isEmpty() {
    return byName.isEmpty();
  }
}
