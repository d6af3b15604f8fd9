package io.herald.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.herald.tools.ShellWords.Line;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShellWordsTest {
  @Test
  void doubleQuotesKeepTheBackslashesOfARegex() {
    assertThat(Words.of("--match=\" 5\\d\\d$|^\\\"\\$\\\\\" '$a\\' \\*.log ''"))
        .containsExactly("--match= 5\\d\\d$|^\"$\\", "$a\\", "*.log", "");
  }

  @Test
  void placeholdersNeedNoQuotes() {
    assertThat(Words.of("--index <TOPIC>.<SHORT_HOST><REV>"))
        .containsExactly("--index", "<TOPIC>.<SHORT_HOST><REV>");
  }

  @Test
  void commentsAndContinuationsWorkWithEveryLineEnd() {
    for (String end : List.of("\n", "\r\n", "\r")) {
      String text = String.join(end, "# it's \\", "a b#c \\", "\td # e", "", "f *.log");
      assertThat(ShellWords.lines(text))
          .containsExactly(
              new Line(2, List.of("a", "b#c", "d")), new Line(5, List.of("f", "*.log")));
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = " -> ",
      quoteCharacter = '§',
      value = {
        "$HOME/a -> variables",
        "\"${DIR}\" -> variables",
        "$(hostname) -> variables",
        "$'\\t' -> variables",
        "\"`date`\" -> backticks",
        "~/logs -> home directory",
        "--dir=~/logs -> home directory",
        "a > b -> > is a shell operator",
        "a <b -> < is a shell operator",
        "a.<REV>> b -> > is a shell operator",
        "a; b -> ; is a shell operator",
        "a|b -> | is a shell operator",
        "a & -> & is a shell operator",
        "--match=“a” -> typographic quote",
        "–match=a -> typographic dash",
        "a\u00a0b -> U+00A0",
        "--match=\\d -> single quotes",
        "§a \\ § -> not even a space",
        "a \\ # b -> not even a space",
        "a \\ -> ends after a backslash",
        "'a -> missing closing '",
        "\"a -> missing closing \""
      })
  void otherSyntaxIsRejectedWithItsLine(String text, String cause) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ShellWords.lines("first\nsecond \\\n " + text))
        .withMessageStartingWith("3: ")
        .withMessageContaining(cause);
  }

  @Test
  void whateverIsAcceptedMeansTheSameInAShell() throws Exception {
    long seed = Long.getLong("seed", 1);
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    List<String> pieces =
        List.of("a", "d", " ", " ", "'", "\"", "\\", "\\\n", "$", "#", "=", ".", "*", "~", "/");
    StringBuilder script = new StringBuilder("set -f\n");
    List<String> expected = new ArrayList<>();
    for (int i = 0; i < 5_000; i++) {
      StringBuilder line = new StringBuilder("printf '%s\\n' next ");
      random.ints(random.nextInt(9), 0, pieces.size()).forEach(n -> line.append(pieces.get(n)));
      List<Line> lines;
      try {
        lines = ShellWords.lines(line + "\n");
      } catch (IllegalArgumentException rejected) {
        continue;
      }
      if (lines.size() == 1) { // the shell would run a second line as a command
        expected.addAll(lines.get(0).words().stream().skip(2).toList());
        script.append(line).append('\n');
      }
    }
    script.insert(0, "{\n").append("}\n"); // prints nothing until it has read everything
    Process shell = new ProcessBuilder("sh").redirectErrorStream(true).start();
    try (OutputStream in = shell.getOutputStream()) {
      in.write(script.toString().getBytes(UTF_8));
    }
    assertThat(new String(shell.getInputStream().readAllBytes(), UTF_8).lines().toList())
        .hasSizeGreaterThan(2_000)
        .isEqualTo(expected);
  }
}
