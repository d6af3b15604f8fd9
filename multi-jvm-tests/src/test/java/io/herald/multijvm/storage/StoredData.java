package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.apps.Main;
import io.herald.cluster.runtime.NodeClock;
import io.herald.multijvm.harness.HeraldLauncher;
import io.herald.multijvm.harness.LaunchOptions;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import java.util.zip.ZipInputStream;

/**
 * An archive of what a release stored. Nodes read it at the time at which it was written, so that
 * its delays, deduplication keys and retention periods do not end as the years pass.
 *
 * @param clockOffset what the nodes add to the machine's clock
 */
record StoredData(Duration clockOffset) {
  /** The time between the writing and the reading, as the nodes see it. */
  static final Duration DOWNTIME = Duration.ofMinutes(20);

  static final Path RESOURCES = Path.of("src/test/resources");

  private static final String WRITTEN_AT = "written-at";

  /** These files contain a host name or a path. A node creates them again. */
  private static final Set<String> OMITTED =
      Set.of("in_use.lock", "archive", "archive-claim", "copy-check");

  /** These text files need their path. In an archive, {@link #DIRECTORY} stands for its start. */
  private static final Set<String> RELOCATED = Set.of("herald-import", "positions");

  private static final String DIRECTORY = "@DIRECTORY@";

  static StoredData unpack(Path archive, Path directory) throws IOException {
    try (FileSystem zip = FileSystems.newFileSystem(archive)) {
      copy(zip.getPath("/"), directory, text -> text.replace(DIRECTORY, directory.toString()));
    }
    Instant written = Instant.parse(Files.readString(directory.resolve(WRITTEN_AT)));
    return new StoredData(Duration.between(Instant.now(), written.plus(DOWNTIME)));
  }

  /** The same data, read after another downtime. */
  StoredData after(Duration downtime) {
    return new StoredData(clockOffset.minus(DOWNTIME).plus(downtime));
  }

  /** Fails if the archive exists, because the data of a release must never change. */
  static void pack(Path directory, Path archive) throws IOException {
    assertThat(archive).doesNotExist();
    Files.createDirectories(archive.getParent());
    Files.writeString(directory.resolve(WRITTEN_AT), Instant.now().toString());
    try (FileSystem zip = FileSystems.newFileSystem(archive, Map.of("create", "true"))) {
      copy(directory, zip.getPath("/"), text -> text.replace(directory.toString(), DIRECTORY));
    }
    assertThat(find(archive, List.of(directory.toString()))).as("paths of this machine").isEmpty();
  }

  /** Those of the texts that occur in an archive's files. */
  static Set<String> find(Path archive, Collection<String> texts) throws IOException {
    Set<String> found = new TreeSet<>();
    try (ZipInputStream zip = new ZipInputStream(Files.newInputStream(archive))) {
      while (zip.getNextEntry() != null) {
        String content = new String(zip.readAllBytes(), StandardCharsets.ISO_8859_1);
        texts.stream().filter(content::contains).forEach(found::add);
      }
    }
    return found;
  }

  private static void copy(Path from, Path to, UnaryOperator<String> relocation)
      throws IOException {
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.toList()) {
        Path copy = to.resolve(from.relativize(file).toString());
        if (Files.isDirectory(file)) {
          Files.createDirectories(copy);
        } else if (RELOCATED.contains(file.getFileName().toString())) {
          Files.writeString(copy, relocation.apply(Files.readString(file)));
        } else if (!OMITTED.contains(file.getFileName().toString())) {
          Files.copy(file, copy);
        }
      }
    }
  }

  /**
   * Sets the node's clock, which needs nothing but a JDK. Call it after setting all JVM options.
   */
  LaunchOptions atItsTime(LaunchOptions options) throws Exception {
    List<String> command = HeraldLauncher.java(options);
    Path tests = Path.of(getClass().getProtectionDomain().getCodeSource().getLocation().toURI());
    String classPath = command.remove(command.size() - 1) + File.pathSeparator + tests;
    command.addAll(List.of(classPath, ShiftedNode.class.getName(), clockOffset.toString()));
    return options.withCommand(command);
  }

  /**
   * Runs Herald with its clock shifted by the first argument. The clock has already run for so long
   * that the node trusts it. Otherwise, a message that is wrongly taken for expired would outlive
   * the test.
   */
  static final class ShiftedNode {
    private ShiftedNode() {}

    public static void main(String[] arguments) throws Exception {
      Instant epoch = Instant.EPOCH.minus(Duration.parse(arguments[0]));
      AtomicLong earlier = new AtomicLong(NodeClock.ERROR_MAX.toNanos());
      NodeClock clock =
          new NodeClock(
              () -> Duration.between(epoch, Instant.now()).toNanos() - earlier.get(),
              () -> System.nanoTime() - earlier.get());
      earlier.set(0);
      NodeClock.install(clock);
      Main.main(Arrays.copyOfRange(arguments, 1, arguments.length));
    }
  }
}
