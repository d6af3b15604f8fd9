package io.herald.persistence.cassandra;

import com.datastax.oss.driver.api.core.context.DriverContext;
import com.datastax.oss.driver.api.core.time.TimestampGenerator;
import io.herald.config.NodeClock;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Stamps writes with the {@link NodeClock} in microseconds, each later than the one before. The
 * driver's own generator loads a library for native calls, which costs a start 0.2 s of CPU time.
 */
public final class WriteTime implements TimestampGenerator {
  private final AtomicLong last = new AtomicLong();

  /** Called by the driver, which finds this class in herald-cassandra.conf. */
  public WriteTime(DriverContext unused) {}

  @Override
  public long next() {
    long micros = ChronoUnit.MICROS.between(Instant.EPOCH, NodeClock.instant());
    return last.updateAndGet(previous -> Math.max(previous + 1, micros));
  }

  @Override
  public void close() {}
}
