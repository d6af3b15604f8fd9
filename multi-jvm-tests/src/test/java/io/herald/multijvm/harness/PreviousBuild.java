package io.herald.multijvm.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.common.format.DataFormat;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipFile;

/**
 * The build from which this one must support a rolling upgrade. It is built from the Git history,
 * unless {@code -Dherald.previous=DIR} names a checkout or an installation of it.
 *
 * <p>While both builds use the same versions of their libraries, one run of javac builds it. After
 * a library has changed, its launcher builds it with Maven, which takes minutes.
 */
public final class PreviousBuild {
  /** The newest release, which is the one with the newest {@code data-VERSION} samples. */
  public static final String COMMIT = "65b397fae94c41e18a96e2210142de118e4450cd";

  /** The newest data format of {@link #COMMIT}. */
  public static final DataFormat FORMAT = DataFormat.V9;

  /** The modules that {@link #COMMIT} ships. */
  private static final List<String> MODULES =
      List.of(
          "apps",
          "broker",
          "client",
          "cluster",
          "cluster-config",
          "common",
          "console",
          "http-api",
          "lookup",
          "node",
          "persistence",
          "protocol",
          "tools");

  private static final Pattern LIBRARY_VERSION = Pattern.compile("<[\\w.-]+\\.version>[^<]+");
  private static final Pattern PROJECT_VERSION = Pattern.compile("<revision>([^<]+)");
  private static final Duration LIMIT = Duration.ofMinutes(15);

  private PreviousBuild() {}

  /** The command that runs it as a small node. Skips the test if there is no Git history. */
  public static List<String> command() throws Exception {
    String given = System.getProperty("herald.previous", "");
    if (!given.isEmpty()) {
      return launcher(Path.of(given).toAbsolutePath());
    }
    Path home = checkOut();
    return libraryVersions(Path.of("..")).containsAll(libraryVersions(home))
        ? compiled(home)
        : launcher(home);
  }

  private static List<String> launcher(Path home) throws IOException {
    String launcher = home.resolve("herald").toString();
    run(List.of(launcher, "version")); // builds it, before several nodes try to
    return List.of("env", "HERALD_HEAP=256m", "HERALD_JAVA_OPTS=-XX:TieredStopAtLevel=1", launcher);
  }

  private static Path checkOut() throws IOException {
    Path home = WorkDirectory.target().resolve("previous-" + COMMIT);
    if (Files.notExists(home)) {
      Process lookup = new ProcessBuilder("git", "-C", "..", "cat-file", "-e", COMMIT).start();
      assumeTrue(
          Await.exitCode(lookup, LIMIT) == 0,
          "needs a Git clone with its history, or -Dherald.previous=DIR");
      Path partial = WorkDirectory.create();
      Path tar = partial.resolve("sources.tar");
      run(List.of("git", "-C", "..", "archive", "--output=" + tar, COMMIT));
      run(List.of("tar", "-xmf", tar.toString(), "-C", partial.toString()));
      Files.delete(tar);
      Files.move(partial, home);
    }
    return home;
  }

  private static List<String> libraryVersions(Path home) throws IOException {
    String pom = Files.readString(home.resolve("pom.xml"));
    return LIBRARY_VERSION.matcher(pom).results().map(MatchResult::group).toList();
  }

  private static List<String> compiled(Path home) throws Exception {
    List<String> command = HeraldLauncher.java(LaunchOptions.defaults().withMaxHeapMebibytes(256));
    command.removeIf(option -> option.startsWith("-XX:SharedArchiveFile="));
    String libraries = withoutHerald(command.remove(command.size() - 1));
    Path classes = home.resolve("classes");
    if (Files.notExists(classes)) {
      Files.move(compile(home), classes);
    }
    List<String> classPath = new ArrayList<>(List.of(classes.toString()));
    MODULES.forEach(module -> classPath.add(home.resolve(module) + "/src/main/resources"));
    classPath.add(libraries);
    command.addAll(List.of(String.join(File.pathSeparator, classPath), "io.herald.apps.Main"));
    return command;
  }

  private static String withoutHerald(String classPath) throws IOException {
    List<String> libraries = new ArrayList<>();
    for (String entry : classPath.split(File.pathSeparator, -1)) {
      if (entry.endsWith(".jar") && Files.exists(Path.of(entry))) {
        try (ZipFile jar = new ZipFile(entry)) {
          if (jar.stream().noneMatch(file -> file.getName().startsWith("io/herald/"))) {
            libraries.add(entry);
          }
        }
      }
    }
    return String.join(File.pathSeparator, libraries);
  }

  private static Path compile(Path home) throws IOException {
    // Unlike a node's class path, this one has the optional libraries.
    String libraries = withoutHerald(System.getProperty("java.class.path"));
    List<String> sources = new ArrayList<>();
    for (String module : MODULES) {
      try (Stream<Path> files = Files.walk(home.resolve(module).resolve("src/main/java"))) {
        files.filter(Files::isRegularFile).forEach(file -> sources.add("\"" + file + "\""));
      }
    }
    Path classes = WorkDirectory.create();
    List<String> javac = JavaCommand.shortLived();
    javac.addAll(List.of("-XX:+UseSerialGC", "-m", "jdk.compiler/com.sun.tools.javac.Main"));
    javac.addAll(List.of("-encoding", "UTF-8", "-proc:none", "-parameters", "-nowarn"));
    javac.addAll(List.of("-XDstringConcat=inline", "-cp", libraries, "-d", classes.toString()));
    javac.add("@" + Files.write(home.resolve("sources.txt"), sources));
    run(javac);
    // The only resource that Maven filters.
    String pom = Files.readString(home.resolve("pom.xml"));
    Files.writeString(
        classes.resolve("io/herald/config/version.properties"),
        "version=" + PROJECT_VERSION.matcher(pom).results().findFirst().orElseThrow().group(1));
    return classes;
  }

  private static void run(List<String> command) throws IOException {
    ChildProcess process = ChildProcess.start(command, WorkDirectory.newLog("previous"));
    assertThat(process.awaitEnd(LIMIT)).as(process::logTail).isZero();
  }
}
