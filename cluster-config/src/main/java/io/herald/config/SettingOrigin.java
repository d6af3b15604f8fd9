package io.herald.config;

/** The source of a setting's value, including the file and line if it came from a file. */
public record SettingOrigin(Kind kind, String place) {
  /** Sources, highest precedence first. */
  public enum Kind {
    FLAG("flag"),
    ENVIRONMENT("environment"),
    CONFIG_FILE("config file"),
    NSQD_FILE("nsqd file"),
    DEFAULT("default");

    private final String title;

    Kind(String title) {
      this.title = title;
    }
  }

  static final SettingOrigin FLAG = new SettingOrigin(Kind.FLAG, "");
  static final SettingOrigin ENVIRONMENT = new SettingOrigin(Kind.ENVIRONMENT, "");
  static final SettingOrigin DEFAULT = new SettingOrigin(Kind.DEFAULT, "");

  /** A line in a file; a line number below 1 means unknown and is omitted. */
  static SettingOrigin file(Kind kind, String file, int line) {
    return new SettingOrigin(kind, line < 1 ? file : file + ":" + line);
  }

  @Override
  public String toString() {
    return place.isEmpty() ? kind.title : kind.title + " " + place;
  }
}
