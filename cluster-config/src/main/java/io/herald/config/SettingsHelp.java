package io.herald.config;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** The help text for every setting, generated from {@link SettingTable}. */
public final class SettingsHelp {
  private static final String INDENT = "      ";

  /** Wraps lines at 90 characters. */
  private static final Pattern LINE = Pattern.compile("(.{1,90})(?: |$)");

  private SettingsHelp() {}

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
    List<String> lines = new ArrayList<>();
    lines.add(usage(flag, setting));
    LINE.matcher(setting.description())
        .results()
        .forEach(line -> lines.add(INDENT + line.group(1)));
    return lines;
  }

  private static String usage(String name, Setting<?> setting) {
    List<String> facts = new ArrayList<>();
    if (!setting.defaultText().isEmpty()) {
      facts.add("default " + setting.defaultText());
    }
    if (!setting.bounds().isEmpty()) {
      facts.add(setting.bounds());
    }
    String flag = "  --" + name + "=<" + setting.label() + ">";
    return facts.isEmpty() ? flag : flag + "  (" + String.join(", ", facts) + ")";
  }
}
