package io.herald.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigIncludeContext;
import com.typesafe.config.ConfigIncluder;
import com.typesafe.config.ConfigIncluderClasspath;
import com.typesafe.config.ConfigIncluderFile;
import com.typesafe.config.ConfigIncluderURL;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigValue;
import com.typesafe.config.ConfigValueType;
import io.herald.common.file.FileStatus;
import java.io.File;
import java.io.IOException;
import java.net.URL;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads Herald's config file: HOCON with flat kebab-case keys under {@code herald}. */
final class HoconSource {
  static final int FILES_MAX = 32;

  /** Each reference to another setting can double the size of a value. */
  static final int REFERENCES_MAX = 16;

  private static final String ROOT = "herald";

  /** A substitution other than an environment variable, whose name no setting can have. */
  private static final Pattern REFERENCE =
      Pattern.compile("(?m)^\\h*+#.*|(\\$\\{(?!\\??[A-Z0-9_]++}))");

  /** A line without quotes, up to its comment. */
  private static final Pattern UNTIL_COMMENT = Pattern.compile("([^\"]*?)(?:#|//)");

  private final ConfigText main;
  private final List<String> warnings;
  private final List<ConfigText> files = new ArrayList<>();
  private long references;

  HoconSource(ConfigText main, List<String> warnings) {
    this.main = main;
    this.warnings = warnings;
  }

  List<GivenValue> read() {
    try {
      Config config = parse(main, ConfigParseOptions.defaults());
      var unused = settings(config); // substitutions among unknown keys would have no limit
      List<GivenValue> given = new ArrayList<>();
      settings(config.resolve())
          .forEach(
              (key, value) -> {
                if (value.valueType() != ConfigValueType.NULL) {
                  given.add(given(key, value));
                }
              });
      return given;
    } catch (ConfigException unreadable) {
      throw main.named().reject("must be a HOCON file: " + unreadable.getMessage());
    } catch (StackOverflowError deep) { // brackets are limited, but the parts of a key are not
      throw main.named().reject("is nested too deeply");
    }
  }

  private Config parse(ConfigText file, ConfigParseOptions options) {
    files.add(file);
    references += REFERENCE.matcher(file.text()).results().filter(r -> r.start(1) >= 0).count();
    if (files.size() > FILES_MAX) {
      throw main.named().reject("has more than " + FILES_MAX + " files, or includes itself");
    } else if (references > REFERENCES_MAX) {
      throw main.named().reject("has more than " + REFERENCES_MAX + " substitutions of settings");
    }
    return ConfigFactory.parseString(
        file.text(),
        options.setOriginDescription(file.path().toString()).setIncluder(new Includer(file)));
  }

  /** The values by key; rejects every key that is not a setting. */
  private Map<String, ConfigValue> settings(Config config) {
    Map<String, ConfigValue> settings = new TreeMap<>();
    new TreeMap<>(config.root())
        .forEach(
            (key, value) -> {
              if (!key.equals(ROOT)) {
                throw problem("unknown key " + key, value, "settings belong inside herald { ... }");
              } else if (value instanceof ConfigObject herald) {
                settings.putAll(herald);
              } else {
                throw problem(ROOT, value, "must be an object: herald { key = value }");
              }
            });
    settings.forEach(
        (key, value) -> {
          if (setting(key).isEmpty()) {
            String hint =
                SettingTable.near(key)
                    .map(near -> "did you mean " + ROOT + "." + near + "?")
                    .orElse("herald start --help-all lists all settings");
            throw problem("unknown key " + ROOT + "." + key, value, hint);
          } else if (value instanceof ConfigObject) {
            throw problem(ROOT + "." + key, value, "must be a value, not an object");
          }
        });
    return settings;
  }

  private static Optional<Setting<?>> setting(String key) {
    return SettingTable.byName(key)
        .filter(setting -> !SettingsLoader.FILES.contains(setting))
        .or(() -> UnusedFlag.byName(key));
  }

  /**
   * Takes the value as it is written, because the number in {@code 007} or {@code 1.10} differs.
   */
  private GivenValue given(String key, ConfigValue value) {
    ValueType<?> type = setting(key).orElseThrow().type();
    Config alone = value.atKey(key);
    List<String> texts =
        value instanceof ConfigList ? alone.getStringList(key) : List.of(alone.getString(key));
    if (texts.size() > 1 && !type.repeatable() && UnusedFlag.byName(key).isEmpty()) {
      throw problem(ROOT + "." + key, value, "takes one value, not a list");
    }
    var given =
        new GivenValue(key, ROOT + "." + key, texts.isEmpty() ? List.of("") : texts, origin(value));
    given.requireNoQuotes(type);
    if (isCutByComment(given.text(), value)
        && List.of(ValueType.TEXT, ValueType.SECRET, ValueType.PATH).contains(type)) {
      throw problem(
          given.written(),
          value,
          "# and // start a comment; put the value in double quotes, or a space before the comment");
    }
    return given;
  }

  private boolean isCutByComment(String text, ConfigValue value) {
    int before = Math.max(0, value.origin().lineNumber() - 1);
    String line = fileOf(value).text().lines().skip(before).findFirst().orElse("");
    Matcher cut = UNTIL_COMMENT.matcher(line);
    return cut.lookingAt() && !text.isBlank() && cut.group(1).endsWith(text);
  }

  private SettingException problem(String subject, ConfigValue value, String problem) {
    return new SettingException(subject + " (" + origin(value) + "): " + problem);
  }

  private SettingOrigin origin(ConfigValue value) {
    return SettingOrigin.file(
        SettingOrigin.Kind.CONFIG_FILE, fileOf(value).path() + "", value.origin().lineNumber());
  }

  private ConfigText fileOf(ConfigValue value) {
    return files.stream()
        .filter(file -> value.origin().description().startsWith(file.path() + ":"))
        .findFirst()
        .orElse(main);
  }

  /** Gives included files the same decoding and limits as the main one. */
  private final class Includer
      implements ConfigIncluder, ConfigIncluderFile, ConfigIncluderURL, ConfigIncluderClasspath {
    private final ConfigText including;

    Includer(ConfigText including) {
      this.including = including;
    }

    @Override
    public ConfigIncluder withFallback(ConfigIncluder fallback) {
      return this;
    }

    @Override
    public ConfigObject include(ConfigIncludeContext context, String name) {
      File named = new File(name);
      return includeFile(
          context,
          named.isAbsolute() ? named : new File(including.path().toFile().getParent(), name));
    }

    /** As HOCON specifies, the extension is optional, and so is the file unless it is required. */
    @Override
    public ConfigObject includeFile(ConfigIncludeContext context, File file) {
      try {
        for (String name : List.of(file + "", file + ".conf", file + ".json")) {
          if (FileStatus.exists(Path.of(name))) {
            var options = ConfigParseOptions.defaults().setSyntaxFromFilename(name);
            return parse(ConfigText.of(main.named(), Path.of(name)), options).root();
          }
        }
      } catch (IOException | IllegalArgumentException unreadable) {
        throw main.named().reject("cannot include " + file + ": " + unreadable.getMessage());
      }
      String missing = including.path() + " includes " + file + ", which does not exist";
      if (!context.parseOptions().getAllowMissing()) {
        throw main.named().reject(missing);
      }
      warnings.add(missing);
      return ConfigFactory.empty().root();
    }

    @Override
    public ConfigObject includeURL(ConfigIncludeContext context, URL url) {
      return includeResources(context, url.getProtocol());
    }

    @Override
    public ConfigObject includeResources(ConfigIncludeContext context, String name) {
      throw main.named().reject("can include only files, not a URL or a class path resource");
    }
  }
}
