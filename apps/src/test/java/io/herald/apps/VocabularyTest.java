package io.herald.apps;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Documents, comments, messages and names use none of the words in {@code banned-words.tsv}. */
class VocabularyTest {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
  private static final Path RULES = Path.of("src/test/resources/banned-words.tsv");

  private static final Set<String> SKIPPED_DIRECTORIES = Set.of("target", "node_modules", ".git");
  private static final Pattern CHECKED_FILE =
      Pattern.compile("herald|Makefile|.*\\.(md|java|js|html|conf|sh|yml|xml)");

  /** Stored data contains this record's name, and the other is an element of HTML. */
  private static final Pattern ALLOWED = Pattern.compile("PublishKeysKept|</?figure>|'figure'");

  /** Between the words of an identifier, and between the lines of a comment. */
  private static final Pattern WORD_BREAK =
      Pattern.compile("(?<=[a-z])(?=[A-Z])|_|\\n *(?:\\*|//) ");

  /** A regex for lower-case text, and what to write instead. */
  private record Rule(String regex, String replacement) {}

  private final List<Rule> rules;
  private final Pattern banned;

  VocabularyTest() throws IOException {
    rules =
        Files.readAllLines(RULES).stream()
            .filter(line -> !line.startsWith("#"))
            .map(line -> line.split("\t", 2))
            .map(columns -> new Rule(columns[0], columns[1]))
            .toList();
    banned =
        Pattern.compile(
            rules.stream().map(Rule::regex).collect(joining("|", "\\b(?=[a-z]{2})(?:", ")\\b")));
  }

  @Test
  @Tag("long")
  void noFileUsesABannedWord() throws IOException {
    List<Path> files = files();
    List<String> found = new ArrayList<>();
    for (Path file : files) {
      for (String violation : violations(Files.readString(file))) {
        found.add(ROOT.relativize(file) + ": " + violation);
      }
    }
    assertThat(found).isEmpty();
    assertThat(files).contains(ROOT.resolve("README.md")).hasSizeGreaterThan(1000);
  }

  @Test
  void findsWordsInProseInIdentifiersAndAcrossLines() {
    for (String text : List.of("Patience.", "CLOSE_PATIENCE", "myPatience", "three\n   * copies")) {
      assertThat(violations(text)).as(text).hasSize(1);
    }
    assertThat(violations("configure a recommended timeout")).isEmpty();
  }

  private List<String> violations(String text) {
    String allowed = ALLOWED.matcher(text).replaceAll("");
    String words = WORD_BREAK.matcher(allowed).replaceAll(" ").toLowerCase(Locale.ROOT);
    return banned.matcher(words).results().map(match -> advice(match.group())).toList();
  }

  private String advice(String words) {
    Rule rule =
        rules.stream().filter(each -> words.matches(each.regex())).findFirst().orElseThrow();
    return '"' + words + "\": write " + rule.replacement();
  }

  private static List<Path> files() throws IOException {
    List<Path> files = new ArrayList<>();
    Files.walkFileTree(
        ROOT,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
            boolean isSkipped =
                SKIPPED_DIRECTORIES.contains(ROOT.relativize(directory).getFileName().toString())
                    || directory.equals(ROOT.resolve("data"));
            return isSkipped ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
            String name = file.getFileName().toString();
            if (CHECKED_FILE.matcher(name).matches() && !name.equals("VocabularyTest.java")) {
              files.add(file);
            }
            return FileVisitResult.CONTINUE;
          }
        });
    return files;
  }
}
