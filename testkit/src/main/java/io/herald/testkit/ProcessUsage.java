package io.herald.testkit;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.Stream;

/**
 * The CPU, memory and file usage of a process, read from {@code /proc/PID} on Linux so that JVMs
 * and Go programs are comparable.
 */
public record ProcessUsage(long pid) {
  /**
   * The length of a CPU tick. Linux reports CPU time in hundredths of a second on every platform
   * that Java runs on.
   */
  private static final long TICK_MILLIS = 10;

  private static final int UTIME_FIELD = 11;
  private static final int CUTIME_FIELD = 13;

  /** CPU time used since the process started, user and system. */
  public Duration cpu() {
    return userAndSystemTime(UTIME_FIELD);
  }

  /** CPU time of the children whose end the process has waited for. */
  public Duration childrenCpu() {
    return userAndSystemTime(CUTIME_FIELD);
  }

  private Duration userAndSystemTime(int userField) {
    String stat = contents("stat");
    String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
    long ticks = Long.parseLong(fields[userField]) + Long.parseLong(fields[userField + 1]);
    return Duration.ofMillis(ticks * TICK_MILLIS);
  }

  public long residentBytes() {
    return status("VmRSS:") * 1024;
  }

  /** Peak resident memory in bytes. */
  public long residentBytesPeak() {
    return status("VmHWM:") * 1024;
  }

  public long threads() {
    return status("Threads:");
  }

  private long status(String name) {
    return contents("status")
        .lines()
        .filter(line -> line.startsWith(name))
        .map(line -> line.replaceAll("\\D", ""))
        .mapToLong(Long::parseLong)
        .findFirst()
        .orElseThrow();
  }

  /** How many files, sockets and pipes are open. */
  public long openFiles() {
    try (Stream<Path> descriptors = Files.list(file("fd"))) {
      return descriptors.count();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private String contents(String name) {
    try {
      return Files.readString(file(name), US_ASCII);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Path file(String name) {
    return Path.of("/proc", Long.toString(pid), name);
  }
}
