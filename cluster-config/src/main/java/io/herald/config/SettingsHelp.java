package io.herald.config;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The help text for every setting, generated from {@link SettingTable}. */
public final class SettingsHelp {
  private static final String INDENT = "      ";

  /** The longest line. Picocli would wrap a line that fills all 80 columns again. */
  private static final int WIDTH = 79;

  /** The words that fit on an indented line, or a single word that does not. */
  private static final Pattern LINE =
      Pattern.compile("(.{1," + (WIDTH - INDENT.length()) + "}|\\S+)(?: |$)");

  /** The settings that most nodes need, in the order in which a newcomer meets them. */
  private static final String COMMON =
      "data-path tcp-address http-address broadcast-address port-offset config log-level store"
          + " cluster-address cluster-seed retention-age auth auth-file";

  private SettingsHelp() {}

  /** The help for the common settings, and how to see the others. */
  public static List<String> commonLines() {
    List<String> lines = new ArrayList<>(List.of("Common settings:"));
    for (String name : COMMON.split(" ", -1)) {
      lines.addAll(lines(name, SettingTable.byName(name).orElseThrow()));
    }
    lines.add("");
    lines.add("herald start --help-all lists all settings, including nsqd's flags.");
    return lines;
  }

  /** A heading for each group, followed by each setting's flag, default, range and description. */
  public static List<String> lines() {
    List<String> lines = new ArrayList<>();
    for (SettingTable.Group group : SettingTable.groups()) {
      lines.add(group.title() + ":");
      for (Setting<?> setting : group.settings()) {
        lines.addAll(lines(setting.name(), setting));
      }
      lines.add("");
    }
    return lines;
  }

  /** The help lines for a setting; the flag may differ from the setting's name. */
  static List<String> lines(String flag, Setting<?> setting) {
    List<String> lines = new ArrayList<>(usage(flag, setting));
    lines.addAll(indented(setting.description()));
    return lines;
  }

  private static List<String> indented(String text) {
    return LINE.matcher(text).results().map(line -> INDENT + line.group(1)).toList();
  }

  private static List<String> usage(String name, Setting<?> setting) {
    List<String> facts = new ArrayList<>();
    if (!setting.defaultText().isEmpty()) {
      facts.add("default " + setting.defaultText());
    }
    if (!setting.bounds().isEmpty()) {
      facts.add(setting.bounds());
    }
    String flag = "  --" + name + "=<" + setting.label() + ">";
    if (facts.isEmpty()) {
      return List.of(flag);
    }
    String note = "(" + String.join(", ", facts) + ")";
    String line = flag + "  " + note;
    return line.length() <= WIDTH
        ? List.of(line)
        : Stream.concat(Stream.of(flag), indented(note).stream()).toList();
  }
}
