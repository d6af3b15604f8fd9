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
   * Options for a process that exits within minutes, before optimizing compilation pays off. Large
   * pages (Linux only), a class archive that is not relocated and skipping bytecode verification
   * each save a tenth of the startup time.
   */
  public static final List<String> SHORT_LIVED =
      List.of(
          "-XX:TieredStopAtLevel=1",
          "-XX:+IgnoreUnrecognizedVMOptions",
          "-XX:+UnlockDiagnosticVMOptions",
          "-XX:ArchiveRelocationMode=0",
          "-XX:-BytecodeVerificationRemote",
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

  /**
   * The java command from {@link #HERALD_HOME}, for a node or a Herald tool, with the argument
   * files that the launcher uses for short-lived commands.
   */
  public static List<String> forHerald() {
    List<String> command = of(HERALD_HOME);
    command.add(argumentFile("common"));
    command.add(argumentFile("short-lived"));
    if (featureVersion(HERALD_HOME) >= 25) {
      command.add(argumentFile("java-25"));
    }
    command.add("-Dio.netty.leakDetection.level=simple");
    return command;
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

  /** The option that reads one of the launcher's argument files from the enclosing checkout. */
  public static String argumentFile(String name) {
    for (Path above = Path.of("").toAbsolutePath(); above != null; above = above.getParent()) {
      Path file = above.resolve("apps/src/package/jvm/" + name + ".options");
      if (Files.exists(file)) {
        return "@" + file;
      }
    }
    throw new IllegalStateException("the working directory is not in a checkout of Herald");
  }

  private static List<String> of(Path home) {
    List<String> command = new ArrayList<>();
    command.add(home.resolve("bin/java").toString());
    command.addAll(SHORT_LIVED);
    command.addAll(Cores.javaOptions());
    if (featureVersion(home) >= 24) {
      // These versions print warnings about libraries, which would break tests that check the
      // output.
      command.add(argumentFile("java-24"));
      command.add("--enable-native-access=ALL-UNNAMED");
    }
    return command;
  }
}
