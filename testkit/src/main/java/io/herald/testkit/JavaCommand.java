package io.herald.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Builds the command line of a Java program that a test starts in a separate process. */
public final class JavaCommand {
  /**
   * Options for a process that exits within minutes, before optimizing compilation pays off.
   * Skipping the warm-up saves a third of a node's startup time. Large pages (Linux only) and a
   * class archive that is not relocated each save another tenth.
   */
  public static final List<String> SHORT_LIVED =
      List.of(
          "-XX:TieredStopAtLevel=1",
          "-Dherald.warm-up=false",
          "-XX:+IgnoreUnrecognizedVMOptions",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:ArchiveRelocationMode=0",
          "-XX:+UseTransparentHugePages");

  private static final Path OWN_HOME = Path.of(System.getProperty("java.home"));

  /** The JDK that runs Herald's processes: {@code -Dherald.java-home=DIR}, or that of the tests. */
  public static final Path HERALD_HOME =
      Path.of(System.getProperty("herald.java-home", OWN_HOME.toString()));

  private static final Pattern VERSION = Pattern.compile("JAVA_VERSION=\"(\\d+)");

  private JavaCommand() {}

  /** This JVM's java command with {@link #SHORT_LIVED}; the caller appends to it. */
  public static List<String> shortLived() {
    return of(OWN_HOME);
  }

  /** The java command from {@link #HERALD_HOME}, for a node or a Herald tool. */
  public static List<String> forHerald() {
    return of(HERALD_HOME);
  }

  /** The feature version of the JDK in a directory, such as 17; 0 if unknown. */
  public static int featureVersion(Path home) {
    try {
      Matcher version = VERSION.matcher(Files.readString(home.resolve("release")));
      return version.find() ? Integer.parseInt(version.group(1)) : 0;
    } catch (IOException e) {
      return 0;
    }
  }

  private static List<String> of(Path home) {
    List<String> command = new ArrayList<>();
    command.add(home.resolve("bin/java").toString());
    command.addAll(SHORT_LIVED);
    if (featureVersion(home) >= 24) {
      // These versions print warnings about libraries, which would break tests that check the
      // output.
      command.add("--sun-misc-unsafe-memory-access=allow");
      command.add("--enable-native-access=ALL-UNNAMED");
    }
    return command;
  }
}
