package io.herald.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The command line of a Java program that a test starts in a process of its own. */
public final class JavaCommand {
  /**
   * Options for a process that ends within minutes: before an optimised compilation would have
   * paid. A node's warm-up would take a third of its start, and a tenth each are saved by memory in
   * large pages, which only Java for Linux knows, and an archive of classes that is not moved.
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

  /** The java command of this JVM with {@link #SHORT_LIVED}; the caller adds to it. */
  public static List<String> shortLived() {
    return of(OWN_HOME);
  }

  /** The same from {@link #HERALD_HOME}, for a node or one of Herald's tools. */
  public static List<String> forHerald() {
    return of(HERALD_HOME);
  }

  /** The feature version of the JDK in a directory, such as 17; 0 if it does not say. */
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
      // These versions warn about what libraries do, and tests read what a program prints.
      command.add("--sun-misc-unsafe-memory-access=allow");
      command.add("--enable-native-access=ALL-UNNAMED");
    }
    return command;
  }
}
