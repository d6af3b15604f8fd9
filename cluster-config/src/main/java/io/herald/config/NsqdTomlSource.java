package io.herald.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.tomlj.Toml;
import org.tomlj.TomlArray;
import org.tomlj.TomlParseResult;
import org.tomlj.TomlPosition;
import org.tomlj.TomlTable;

/**
 * Reads an nsqd config file. Keys are flag names with underscores, except {@code id} for node-id,
 * durations are strings or whole milliseconds, and a list may be one string with commas. Unknown
 * keys are ignored, as in nsqd, but add a warning.
 */
record NsqdTomlSource(Program program, ConfigText file, List<String> warnings) {
  List<GivenValue> read() {
    TomlParseResult toml = parse();
    List<GivenValue> given = new ArrayList<>();
    for (String key : toml.keySet()) {
      SettingOrigin origin = origin(toml.inputPositionOf(List.of(key)));
      Object value = toml.get(List.of(key));
      Optional<Setting<?>> setting = program.settingOfKey(key);
      if (setting.isPresent()) {
        List<String> texts = texts(setting.get(), value, key + " (" + origin + "): ");
        given.add(new GivenValue(setting.get().name(), key, texts, origin));
      } else {
        String original = program == Program.HERALD ? "nsqd" : program.word();
        String name = key.replace('_', '-');
        if (SecuritySettings.isSet(name, String.valueOf(value))
            || SecuritySettings.CLUSTER.contains(name)) {
          throw SecuritySettings.unsupported(key, origin, "the config file of " + original);
        }
        warnings.add(
            "%s (%s): ignored, because %s has no such key".formatted(key, origin, original));
      }
    }
    return given;
  }

  private TomlParseResult parse() {
    TomlParseResult toml;
    try {
      toml = Toml.parse(file.text());
    } catch (StackOverflowError deep) { // brackets are limited, but the parts of a key are not
      throw file.named().reject("is nested too deeply");
    }
    if (toml.hasErrors()) {
      var error = toml.errors().get(0);
      throw file.named()
          .reject("must be a TOML file: %s (%s)".formatted(error.getMessage(), error.position()));
    }
    return toml;
  }

  private static List<String> texts(Setting<?> setting, Object value, String place) {
    Object fallback = setting.fallback().get();
    if (UnusedFlag.byName(setting.name()).isPresent()) {
      return List.of(String.valueOf(value));
    } else if (setting.type().repeatable() && value instanceof String list) {
      return ValueType.elements(list);
    } else if (setting.type().repeatable() && value instanceof TomlArray array) {
      return array.isEmpty()
          ? List.of("")
          : array.toList().stream().map(each -> single(each, place)).toList();
    } else if (value instanceof Long number && fallback instanceof Duration) {
      return List.of(number + "ms");
    } else if (!(value instanceof String)
        && (fallback instanceof String || fallback instanceof Path)) {
      throw new SettingException(place + "must be text in double quotes");
    }
    return List.of(single(value, place));
  }

  private static String single(Object value, String place) {
    if (value instanceof TomlArray || value instanceof TomlTable) {
      throw new SettingException(place + "has an array or a table in place of a single value");
    }
    return String.valueOf(value);
  }

  private SettingOrigin origin(TomlPosition position) {
    return SettingOrigin.file(
        SettingOrigin.Kind.NSQD_FILE, file.named().text(), position == null ? 0 : position.line());
  }
}
