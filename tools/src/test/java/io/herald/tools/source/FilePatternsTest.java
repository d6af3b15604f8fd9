package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which files patterns match, and how unreadable files are reported. */
class FilePatternsTest {
  @TempDir private Path root;

  private final List<String> problems = new ArrayList<>();

  @BeforeEach
  void createFiles() throws IOException {
    Files.createDirectories(root.resolve("a/b"));
    for (String name : List.of("top.log", "a/mid.log", "a/b/deep.log", "x.new", "positions")) {
      Files.createFile(root.resolve(name));
    }
  }

  private List<String> find(String pattern, String... excludes) throws IOException {
    FilePatterns patterns =
        new FilePatterns(
            List.of(root + "/" + pattern), List.of(excludes), List.of(root.resolve("positions")));
    return patterns.find(problems::add).values().stream().map(ExistingFile::name).sorted().toList();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "**/*.log        |            | deep.log mid.log top.log",
        "**/a/**/*.log   |            | deep.log mid.log",
        "**/**/top.log   |            | top.log",
        "*/b/*.log       |            | deep.log",
        "{a,a/b}/**.log  |            | deep.log mid.log",
        "*               |            | top.log x.new",
        "**/*.log        | m*         | deep.log top.log",
        "**/*.log        | **/b/*     | mid.log top.log",
        "**/*.log        | ROOT/a/**  | top.log",
        "**/*.log        | ROOT/*.log | deep.log mid.log"
      })
  void patternsMatchAsInAShell(String pattern, String exclude, String found) throws IOException {
    String without = exclude == null ? "nothing" : exclude.replace("ROOT", root.toString());
    assertThat(String.join(" ", find(pattern, without))).isEqualTo(found);
    assertThat(problems).isEmpty();
  }

  @Test
  void aRunOfStarsIsMatchedLikeTwo() throws IOException {
    assertThat(find("*".repeat(80) + "p.log")).containsExactly("deep.log", "top.log");
  }

  @Test
  void anExclusionWithACommaIsBothANameAndAList() throws IOException {
    Files.createFile(root.resolve("top.log,mid.log"));
    assertThat(find("**/*.log", "top.log,mid.log")).containsExactly("deep.log");
    Files.delete(root.resolve("top.log,mid.log"));
    assertThat(find("**/*.log", "{top,mid}.log")).containsExactly("deep.log");
  }

  @ParameterizedTest
  @CsvSource({"*.txt", "missing/*.log", "missing.log", "a"})
  void aPatternThatMatchesNothingIsReported(String pattern) throws IOException {
    assertThat(find(pattern)).isEmpty();
    assertThat(problems).singleElement().asString().startsWith("no file matches " + root);
  }

  @Test
  void aPathWithoutWildcardsIsTakenLiterally() throws IOException {
    String name = "dev\\x2dsda.log"; // as systemd escapes names
    Files.createFile(root.resolve(name));
    assertThat(find(name)).containsExactly(name);
    assertThat(problems).isEmpty();
  }

  @Test
  void whatMatchesAndCannotBeReadIsReported() throws Exception {
    assertThat(new ProcessBuilder("mkfifo", root + "/bad.fifo").start().waitFor()).isZero();
    Files.createSymbolicLink(root.resolve("bad.link"), root.resolve("missing"));
    Files.createFile(root.resolve("bad.xz"));
    assertThat(find("bad.*")).isEmpty();
    assertThat(problems)
        .satisfiesExactlyInAnyOrder(
            problem -> assertThat(problem).contains("bad.fifo: not a regular file"),
            problem -> assertThat(problem).contains("bad.link: its target is missing"),
            problem -> assertThat(problem).contains("bad.xz: .gz is the only supported"));
  }

  @Test
  void anUnreadableDirectoryIsReportedIfFilesInItCouldMatch() throws IOException {
    Path closed = Files.setPosixFilePermissions(root.resolve("a/b"), Set.of());
    try {
      assumeFalse(Files.isReadable(closed), "root reads everything");
      assertThat(find("a/*.log")).containsExactly("mid.log");
      assertThat(find("**/*.log", closed + "/**")).hasSize(2);
      assertThat(problems).isEmpty();
      assertThat(find("**/*.log")).hasSize(2);
      assertThat(problems).singleElement().asString().contains(closed + "; retrying: permission");
    } finally {
      Files.setPosixFilePermissions(closed, PosixFilePermissions.fromString("rwx------"));
    }
  }

  @Test
  void aPatternThatWouldNeedMillionsOfMatchersIsRefused() {
    assertThatThrownBy(() -> new FilePatterns(List.of("/**/a".repeat(25)), List.of(), List.of()))
        .hasMessageContaining("up to 8 times");
  }
}
