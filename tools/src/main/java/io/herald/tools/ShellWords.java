package io.herald.tools;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Splits text into commands and words as a POSIX shell does, with its quotes, backslashes and
 * comments. What a shell would expand or execute is rejected. Wildcards stay in their words, for
 * the input that matches them.
 */
final class ShellWords {
  private static final String OPERATORS = ";&|>()";
  private static final String TYPOGRAPHIC_QUOTES = "‘’‚“”„«»";
  private static final String IS_OPERATOR =
      " is a shell operator; write one pipe per line, and quote text that has it";
  private static final Pattern PLACEHOLDER = Pattern.compile("<[A-Z_]+>");
  private static final String DASHES = "–—−";

  /** The words of a command, and the number of the line on which it starts. */
  record Line(int number, List<String> words) {}

  private final String text; // every line ends with a line feed
  private int at;
  private int number = 1;

  private ShellWords(String text) {
    this.text = String.join("\n", text.lines().toList()) + "\n";
  }

  /**
   * The commands in a text, without empty lines and comments.
   *
   * @throws IllegalArgumentException with the message "LINE: cause", which quotes no word, because
   *     it may be a secret
   */
  static List<Line> lines(String text) {
    ShellWords parser = new ShellWords(text);
    List<Line> lines = new ArrayList<>();
    for (; parser.at < parser.text.length(); parser.at++, parser.number++) {
      Line line = new Line(parser.number, parser.words());
      if (!line.words().isEmpty()) {
        lines.add(line);
      }
    }
    return lines;
  }

  private List<String> words() {
    List<String> words = new ArrayList<>();
    for (char c = peek(); c != '\n'; c = peek()) {
      if (c == ' ' || c == '\t') {
        at++;
      } else if (c == '#') {
        at = text.indexOf('\n', at);
      } else {
        require(DASHES.indexOf(c) < 0, c + " is a typographic dash; type -- instead");
        words.add(word());
      }
    }
    return List.copyOf(words);
  }

  /** The next character, after any line continuations. */
  private char peek() {
    for (; text.startsWith("\\\n", at); at += 2, number++) {
      require(at + 2 < text.length(), "the file ends after a backslash");
    }
    return text.charAt(at);
  }

  private String word() {
    StringBuilder word = new StringBuilder();
    for (char c = peek(); c != ' ' && c != '\t' && c != '\n'; c = peek()) {
      at++;
      switch (c) {
        case '\'' -> singleQuoted(word);
        case '"' -> doubleQuoted(word);
        case '\\' -> word.append(escaped());
        case '<' -> word.append(placeholder());
        default -> word.append(unquoted(c, word));
      }
    }
    return word.toString();
  }

  /** The names of files and indexes have placeholders such as {@code <TOPIC>}. */
  private String placeholder() {
    Matcher name = PLACEHOLDER.matcher(text).region(at - 1, text.length());
    require(name.lookingAt(), "<" + IS_OPERATOR);
    at = name.end();
    return name.group();
  }

  private void singleQuoted(StringBuilder word) {
    for (char c = text.charAt(at++); c != '\''; c = text.charAt(at++)) {
      require(c != '\n', "missing closing '");
      word.append(c);
    }
  }

  private void doubleQuoted(StringBuilder word) {
    for (char c = peek(); c != '"'; c = peek()) {
      require(c != '\n', "missing closing \"");
      at++;
      requireNoExpansion(c, "");
      boolean isEscape = c == '\\' && "$`\"\\".indexOf(text.charAt(at)) >= 0;
      word.append(isEscape ? text.charAt(at++) : c);
    }
    at++;
  }

  /** A shell turns \d into d, which is never what the author of a regex or a path meant. */
  private char escaped() {
    int next = at;
    while (text.charAt(next) == ' ' || text.charAt(next) == '\t') {
      next++;
    }
    require(
        text.charAt(next) != '\n' && (next == at || text.charAt(next) != '#'),
        "a backslash continues a line only if nothing follows it, not even a space");
    require(
        !Character.isLetterOrDigit(text.charAt(at)),
        "a backslash outside quotes would be removed; put the word in single quotes");
    return text.charAt(at++);
  }

  private char unquoted(char c, StringBuilder before) {
    requireNoExpansion(c, "'\"");
    if (OPERATORS.indexOf(c) >= 0) {
      throw problem(c + IS_OPERATOR);
    } else if (TYPOGRAPHIC_QUOTES.indexOf(c) >= 0) {
      throw problem(c + " is a typographic quote; type ' or \" instead");
    } else if (Character.isSpaceChar(c)
        || Character.isISOControl(c)
        || Character.getType(c) == Character.FORMAT) {
      throw problem("U+%04X is an invisible character; replace it with a space".formatted((int) c));
    }
    if (c == '~') {
      boolean isInValue =
          !before.isEmpty() && "=@".indexOf(before.charAt(before.length() - 1)) >= 0;
      require(
          !before.isEmpty() && !(isInValue && "/ \t\n".indexOf(peek()) >= 0),
          "~ is not expanded to the home directory; write the full path");
    }
    return c;
  }

  private void requireNoExpansion(char c, String alsoAfterDollar) {
    require(c != '`', "commands in backticks are not run; put the text in single quotes");
    if (c == '$') {
      char next = peek();
      require(
          !Character.isLetterOrDigit(next) && ("_{(@*#?!$-" + alsoAfterDollar).indexOf(next) < 0,
          "variables and commands after $ are not expanded; write the value, or put the text in"
              + " single quotes");
    }
  }

  private void require(boolean condition, String problem) {
    if (!condition) {
      throw problem(problem);
    }
  }

  private IllegalArgumentException problem(String problem) {
    return new IllegalArgumentException(number + ": " + problem);
  }
}
