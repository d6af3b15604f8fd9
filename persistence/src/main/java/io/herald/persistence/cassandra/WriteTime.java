package io.herald.persistence.cassandra;

import com.datastax.oss.driver.api.core.context.DriverContext;
import com.datastax.oss.driver.api.core.time.TimestampGenerator;
import io.herald.cluster.runtime.NodeClock;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Generates strictly increasing write timestamps from the {@link NodeClock}, in microseconds. The
 * driver's generator loads a native library, which adds 0.2 s of CPU time to startup.
 */
public final class WriteTime implements TimestampGenerator {
  private final AtomicLong last = new AtomicLong();

  /** Called by the driver through reflection; herald-cassandra.conf names this class. */
  public WriteTime(DriverContext unused) {}

  @Override
  public long next() {
    long micros = ChronoUnit.MICROS.between(Instant.EPOCH, NodeClock.instant());
    return last.updateAndGet(previous -> Math.max(previous + 1, micros));
  }

  @Override
  public void close() {}
}
