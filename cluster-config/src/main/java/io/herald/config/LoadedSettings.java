package io.herald.config;

import java.util.List;

/**
 * The validated settings from all sources, their values as text in help order, and any warnings.
 */
public record LoadedSettings(Settings settings, List<Value> values, List<String> warnings) {
  public LoadedSettings {
    values = List.copyOf(values);
    warnings = List.copyOf(warnings);
  }

  /** A line of {@code herald config show}. */
  public record Value(String key, String value, SettingOrigin origin) {}
}
