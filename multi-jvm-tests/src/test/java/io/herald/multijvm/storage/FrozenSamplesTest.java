package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.PreviousBuild;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.lang.module.ModuleDescriptor.Version;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The samples of stored and exchanged data prove that this build reads what earlier ones wrote. A
 * sample that is rewritten together with the code proves nothing, so none may ever change.
 */
class FrozenSamplesTest {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

  /** In the format of {@code sha256sum}, with paths from the root. Lines are only ever added. */
  private static final String LIST = "multi-jvm-tests/src/test/resources/frozen-samples.sha256";

  private static final Pattern SAMPLE =
      Pattern.compile(".*/src/test/resources/(.*\\.hex|frozen-formats.*|data-[^/]+/.*)");

  /** Release 1.0.0. Unlike the previous build, this never moves. */
  private static final String FIRST_RELEASE = "f3816871b897cb83bffae317a2e8ede63d2c7889";

  private static final String ADVICE =
      "restore them, and give the new format a new version and new samples";

  private static final Set<String> SKIPPED_DIRECTORIES = Set.of("target", "node_modules", ".git");
  private static final Duration LIMIT = Duration.ofMinutes(1);

  @Test
  void noListedSampleHasChangedOrDisappeared() throws Exception {
    List<String> changed = new ArrayList<>();
    for (String line : listed()) {
      String sample = pathIn(line);
      if (Files.notExists(ROOT.resolve(sample)) || !line.equals(lineFor(sample))) {
        changed.add(sample);
      }
    }
    assertThat(changed).as("these samples have changed or are missing; " + ADVICE).isEmpty();
  }

  @Test
  void everySampleIsListed() throws Exception {
    Set<String> unlisted = samples();
    assertThat(unlisted).contains("apps/src/test/resources/frozen-formats.txt");
    listed().forEach(line -> unlisted.remove(pathIn(line)));
    StringBuilder lines = new StringBuilder();
    for (String sample : unlisted) {
      lines.append(lineFor(sample)).append('\n');
    }
    assertThat(unlisted).withFailMessage("add these lines to %s:%n%s", LIST, lines).isEmpty();
  }

  /** The checksums alone would accept a sample that is rewritten together with its line. */
  @Test
  void everySampleThatWasReleasedOrListedIsStillTheSame() throws Exception {
    Process lookup = new ProcessBuilder("git", "cat-file", "-e", FIRST_RELEASE).start();
    assumeTrue(Await.exitCode(lookup, LIMIT) == 0, "needs a Git clone with its history");

    Stream<String> changed = git("diff", "--name-only", "--diff-filter=a", FIRST_RELEASE);
    assertThat(changed.filter(SAMPLE.asMatchPredicate()))
        .as("these samples differ from those of release 1.0.0; " + ADVICE)
        .isEmpty();

    List<String> listed = listed();
    Stream<String> everListed =
        git("log", "--full-history", "-m", "-p", "--format=", FIRST_RELEASE + "..HEAD", "--", LIST)
            .filter(line -> line.matches("\\+\\p{XDigit}{64} .*"))
            .map(line -> line.substring(1));
    assertThat(everListed.filter(line -> !listed.contains(line)))
        .as("these lines were removed from %s; %s", LIST, ADVICE)
        .isEmpty();
  }

  @Test
  void thePreviousBuildIsTheNewestRelease() throws IOException {
    String newest;
    try (Stream<Path> sets = Files.list(StoredData.RESOURCES)) {
      newest =
          sets.map(set -> set.getFileName().toString())
              .filter(name -> name.matches("data-\\d+\\.\\d+\\.\\d+"))
              .max(Comparator.comparing(name -> Version.parse(name.substring("data-".length()))))
              .orElseThrow();
    }
    assertThat(PreviousBuild.COMMIT)
        .as("PreviousBuild.COMMIT must be the commit in %s/commit", newest)
        .isEqualTo(Files.readString(StoredData.RESOURCES.resolve(newest + "/commit")).strip());
  }

  private static List<String> listed() throws IOException {
    return Files.readAllLines(ROOT.resolve(LIST));
  }

  private static String pathIn(String line) {
    return line.substring(line.indexOf(' ') + 1).strip();
  }

  private static String lineFor(String sample) throws Exception {
    byte[] content = Files.readAllBytes(ROOT.resolve(sample));
    byte[] checksum = MessageDigest.getInstance("SHA-256").digest(content);
    return HexFormat.of().formatHex(checksum) + "  " + sample;
  }

  private static Set<String> samples() throws IOException {
    Set<String> samples = new TreeSet<>();
    Files.walkFileTree(
        ROOT,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
            String name = ROOT.relativize(directory).getFileName().toString();
            return SKIPPED_DIRECTORIES.contains(name) || directory.equals(ROOT.resolve("data"))
                ? FileVisitResult.SKIP_SUBTREE
                : FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
            String path = ROOT.relativize(file).toString();
            if (SAMPLE.matcher(path).matches()) {
              samples.add(path);
            }
            return FileVisitResult.CONTINUE;
          }
        });
    return samples;
  }

  private static Stream<String> git(String subcommand, String... arguments) throws IOException {
    List<String> command = new ArrayList<>(List.of("git", "-C", ROOT.toString(), subcommand));
    command.addAll(List.of("--no-color", "--no-renames"));
    command.addAll(List.of(arguments));
    ChildProcess git = ChildProcess.start(command, WorkDirectory.newLog("git"));
    assertThat(git.awaitEnd(LIMIT)).as(git::logTail).isZero();
    return git.output().lines();
  }
}
