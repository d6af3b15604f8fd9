package io.herald.config;

import io.herald.common.text.NameSuggestion;
import java.util.List;
import java.util.Optional;

/** The topic or channel settings that can be changed at runtime. */
public record RuntimeSettings(List<Setting<?>> all) {
  /** The settings of a topic. */
  public static final RuntimeSettings TOPIC = new RuntimeSettings(TopicSettings.ALL);

  /** The settings of a channel. */
  public static final RuntimeSettings CHANNEL = new RuntimeSettings(ChannelSettings.ALL);

  public Optional<Setting<?>> find(String name) {
    return all.stream().filter(setting -> setting.name().equals(name)).findFirst();
  }

  /**
   * Validates a value and returns its normalized text for storage, or an empty string to remove it.
   * Throws SettingException if the setting is unknown or the value is out of range.
   */
  public String checkGiven(String name, String text) {
    Setting<?> setting = find(name).orElseThrow(() -> unknown(name));
    return text.isEmpty() ? "" : normal(setting, text);
  }

  private SettingException unknown(String name) {
    List<String> names = all.stream().map(Setting::name).toList();
    String hint =
        NameSuggestion.resembled(name, names)
            .map(meant -> "did you mean " + meant + "?")
            .orElse("valid settings are " + String.join(", ", names));
    return new SettingException(name + ": unknown setting; " + hint);
  }

  private static <T> String normal(Setting<T> setting, String text) {
    try {
      return setting.write(setting.read(List.of(text)));
    } catch (IllegalArgumentException unfit) {
      throw new SettingException(setting.name() + ": " + unfit.getMessage());
    }
  }
}
