package io.herald.testkit;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The machine's cores. With {@code -Dherald.cores=N}, tests and their processes see N instead. */
public final class Cores {
  private static final Pattern MASK = Pattern.compile("Cpus_allowed:\\s*(\\S+)");
  private static final int SIMULATED = Integer.getInteger("herald.cores", -1);

  /**
   * The cores that really run the tests. Outside Linux, this is the simulated number if there is
   * one.
   */
  public static final int ACTUAL =
      SIMULATED > 0 ? allowedByLinux() : Runtime.getRuntime().availableProcessors();

  private Cores() {}

  /** The options for another JVM. Extra GC threads would only slow it down. */
  static List<String> javaOptions() {
    return SIMULATED > 0
        ? List.of("-XX:ActiveProcessorCount=" + SIMULATED, "-XX:ParallelGCThreads=" + ACTUAL)
        : List.of();
  }

  private static int allowedByLinux() {
    try {
      Matcher mask = MASK.matcher(Files.readString(Path.of("/proc/self/status")));
      return mask.find()
          ? new BigInteger(mask.group(1).replace(",", ""), 16).bitCount()
          : SIMULATED;
    } catch (IOException notLinux) {
      return SIMULATED;
    }
  }
}
