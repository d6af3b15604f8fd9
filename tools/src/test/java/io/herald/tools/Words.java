package io.herald.tools;

import java.util.List;

/** Lets tests write a pipe as a user does. */
final class Words {
  private Words() {}

  /** The words of all commands in a text. */
  static List<String> of(String text) {
    return ShellWords.lines(text).stream().flatMap(line -> line.words().stream()).toList();
  }
}
