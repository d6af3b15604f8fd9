package io.herald.benchmarks;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.cluster.runtime.NodeClock;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/**
 * A clock that one process moves for several others, through a mapped file. As a Java agent, it
 * replaces their clocks. It moves the monotonic time too, because a node suspends expiry if only
 * the system clock jumps.
 */
public final class SoakClock {
  private static final VarHandle AHEAD_NANOS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

  private final Path file;
  private final ByteBuffer shared;

  SoakClock(Path file) throws IOException {
    this.file = file;
    try (FileChannel channel = FileChannel.open(file, CREATE, READ, WRITE)) {
      shared = channel.map(FileChannel.MapMode.READ_WRITE, 0, Long.BYTES);
    }
  }

  public static void premain(String file) throws IOException {
    var clock = new SoakClock(Path.of(file));
    var unused =
        NodeClock.install(
            new NodeClock(
                () -> ChronoUnit.NANOS.between(Instant.EPOCH, clock.now()),
                () -> System.nanoTime() + clock.aheadNanos()));
  }

  /**
   * The JVM option that gives a process this clock. It names a file of options, because the
   * launcher passes an agent itself only to nodes.
   */
  String javaOption() throws IOException {
    String agent = "\"-javaagent:benchmarks/target/herald/lib/herald-benchmarks.jar=" + file + "\"";
    return "@" + Files.writeString(file.resolveSibling("clock.options"), agent);
  }

  Instant now() {
    return Instant.now().plusNanos(aheadNanos());
  }

  void advance(Duration span) {
    AHEAD_NANOS.setVolatile(shared, 0, aheadNanos() + span.toNanos());
  }

  private long aheadNanos() {
    return (long) AHEAD_NANOS.getVolatile(shared, 0);
  }
}
