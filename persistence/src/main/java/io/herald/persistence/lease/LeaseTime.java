package io.herald.persistence.lease;

import java.time.Duration;
import java.util.concurrent.Executor;

/** The clocks and the single thread on which all lease operations run. */
public interface LeaseTime extends Executor {
  /** Like {@link System#nanoTime}; may be called on any thread. */
  long nanoTime();

  /** Milliseconds since 1970; may jump. */
  long wallMillis();

  /** Runs a task on the lease thread after a delay. */
  void after(Duration delay, Runnable task);
}
