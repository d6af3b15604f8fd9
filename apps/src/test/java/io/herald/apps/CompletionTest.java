package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the {@code herald completion} scripts in their shells. */
class CompletionTest {
  @TempDir private Path directory;

  @Test
  void bashCompletesCommandsOptionsAndSettings() throws Exception {
    assumeTrue(!run("bash", "-c", "echo $BASH_VERSINFO").contains("3"), "macOS ships bash 3");
    String script = script("bash");
    assertThat(bash(script, "topic", "de")).containsExactlyInAnyOrder("delete", "describe");
    assertThat(bash(script, "topic", "describe", "--js")).containsExactly("--json");
    assertThat(bash(script, "start", "--durab")).containsExactly("--durability");
    assertThat(bash(script, "start", "--durability", "")).contains("power", "process");
  }

  @Test
  @Tag("long")
  void fishCompletesThemWithTheirDescriptions() throws Exception {
    assumeTrue(has("fish"), "there is no fish here");
    String script = script("fish");
    assertThat(fish(script, "topic de"))
        .containsExactlyInAnyOrder(
            "delete\tDelete a topic with its channels and messages",
            "describe\tShow what a topic has stored and how far its channels lag");
    assertThat(fish(script, "topic describe --js")).containsExactly("--json\tPrint JSON");
    assertThat(fish(script, "start --durability="))
        .anyMatch(line -> line.startsWith("--durability=power\t"));
    assertThat(fish(script, "search --partitio")).singleElement().asString().contains("[all]");
  }

  @Test
  @Tag("long")
  void zshAcceptsTheBashScript() throws Exception {
    assumeTrue(has("zsh"), "there is no zsh here");
    assertThat(run("zsh", "-fc", "source " + script("zsh") + "; print -r $_comps[herald]"))
        .singleElement()
        .asString()
        .contains("_complete_herald");
  }

  private static boolean has(String shell) {
    return Stream.of(System.getenv("PATH").split(":"))
        .anyMatch(place -> Files.isExecutable(Path.of(place, shell)));
  }

  private String script(String shell) throws Exception {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream print = new PrintStream(out, true, UTF_8);
    assertThat(HeraldCommand.run(Main.NODE, print, print, "completion", shell)).isZero();
    return Files.write(directory.resolve(shell), out.toByteArray()).toString();
  }

  private List<String> bash(String script, String... words) throws Exception {
    String typed = "herald '" + String.join("' '", words) + "'";
    return run(
        "bash",
        "-c",
        "compopt() { :; }; source %s; COMP_WORDS=(%s); COMP_CWORD=%d; _complete_herald; printf '%%s\\n' \"${COMPREPLY[@]}\""
            .formatted(script, typed, words.length));
  }

  private List<String> fish(String script, String words) throws Exception {
    return run("fish", "-Nc", "source %s; complete -C 'herald %s'".formatted(script, words));
  }

  private List<String> run(String... command) throws Exception {
    Map<String, String> home = Map.of("HOME", directory.toString());
    try (Fork shell = Fork.start(directory, home, List.of(command))) {
      assertThat(shell.exitCode()).as("%s", shell.errors()).isZero();
      assertThat(shell.errors()).isEmpty();
      return shell.lines().stream().map(String::strip).toList();
    }
  }
}
