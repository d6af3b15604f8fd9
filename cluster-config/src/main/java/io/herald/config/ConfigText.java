package io.herald.config;

import io.herald.common.text.TextFile;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.regex.Pattern;

/**
 * The text of a config file, within limits that keep its parser fast.
 *
 * @param named the setting that points to the file, or to the one that includes it
 */
record ConfigText(GivenValue named, Path path, String text) {
  static final int BYTES_MAX = 128 << 10;
  static final int NESTING_MAX = 32;

  /** A string, a comment or a bracket, in both HOCON and TOML. */
  private static final Pattern TOKEN =
      Pattern.compile("\"(?:[^\"\\\\\n]++|\\\\.)*+\"?|(?:#|//).*|[\\[\\]{}]");

  private static final Pattern HERALD_LINE =
      Pattern.compile("(?m)^\\h*+(?:\\{|\\[herald|(?:herald|\"herald\")\\s*+[.{=:]|include\\h)");
  private static final Pattern KEY = Pattern.compile("(?m)^\\h*+[\"']?([\\w-]++)");

  /** Reads the file that a setting points to. */
  static ConfigText of(GivenValue named) {
    try {
      return of(named, Path.of(named.text()));
    } catch (InvalidPathException invalid) {
      throw named.reject("must be a path: " + invalid.getReason());
    }
  }

  static ConfigText of(GivenValue named, Path path) {
    try {
      // HOCON does not end a comment at a lone carriage return.
      String text = TextFile.read(path, BYTES_MAX).replaceAll("\r\n?", "\n");
      if (nesting(text) > NESTING_MAX) {
        throw named.reject(path + " nests more than " + NESTING_MAX + " levels of brackets");
      }
      return new ConfigText(named, path, text);
    } catch (IOException unreadable) {
      throw named.reject(unreadable.getMessage());
    }
  }

  private static int nesting(String text) {
    int depth = 0;
    int deepest = 0;
    for (var token = TOKEN.matcher(text); token.find(); ) {
      char first = text.charAt(token.start());
      if (first == '[' || first == '{') {
        deepest = Math.max(deepest, ++depth);
      } else if (first == ']' || first == '}') {
        depth = Math.max(0, depth - 1);
      }
    }
    return deepest;
  }

  /**
   * Whether a line starts with a key of nsqd, and none with {@code herald} or an include. The keys
   * alone decide, so that a syntax error is reported by the parser of the intended format.
   */
  boolean isNsqdFile() {
    return !HERALD_LINE.matcher(text).find()
        && KEY.matcher(text)
            .results()
            .anyMatch(key -> Program.NSQD.settingOfKey(key.group(1)).isPresent());
  }
}
