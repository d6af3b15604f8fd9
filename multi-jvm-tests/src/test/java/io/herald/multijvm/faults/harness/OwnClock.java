package io.herald.multijvm.faults.harness;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * An adjustable clock for one node; see {@code ownclock.cc}. Debian's libfaketime is unsuitable,
 * because it makes a JVM wake early from every wait and never sleep.
 */
public final class OwnClock implements AutoCloseable {
  private final Path file;

  private OwnClock(Path file) {
    this.file = file;
  }

  /** Why this is unavailable on this machine; empty if it is available. */
  public static Optional<String> obstacle() {
    return CppProgram.succeeds("g++", "--version")
        ? Optional.empty()
        : Optional.of("not installed: g++");
  }

  /** Creates a clock with no offset. */
  public static OwnClock create() throws IOException {
    OwnClock clock = new OwnClock(Files.createTempFile("herald-clock", ""));
    clock.set(Duration.ZERO);
    return clock;
  }

  /** The command prefix that runs a program with this clock. */
  public List<String> wrapper() throws Exception {
    Path library = CppProgram.of("ownclock", "-shared -fPIC");
    return List.of("env", "LD_PRELOAD=" + library, "OWN_CLOCK=" + file);
  }

  /** Sets it ahead of the machine's clock, or behind it. */
  public void set(Duration ahead) throws IOException {
    ByteBuffer seconds = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.nativeOrder());
    Files.write(
        file, seconds.putLong(ahead.toSeconds()).array(), StandardOpenOption.WRITE); // in place
  }

  @Override
  public void close() throws IOException {
    Files.delete(file);
  }
}
