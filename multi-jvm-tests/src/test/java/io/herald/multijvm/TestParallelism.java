package io.herald.multijvm;

import com.sun.management.OperatingSystemMXBean;
import io.herald.testkit.Cores;
import java.lang.management.ManagementFactory;
import org.junit.platform.engine.ConfigurationParameters;
import org.junit.platform.engine.support.hierarchical.ParallelExecutionConfiguration;
import org.junit.platform.engine.support.hierarchical.ParallelExecutionConfigurationStrategy;

/**
 * Sets how many test classes run in parallel, based on cores and memory. {@code
 * -Dherald.tests.beside=N} overrides it.
 */
public final class TestParallelism implements ParallelExecutionConfigurationStrategy {
  /**
   * Classes spend some of their time waiting, but the long ones run many processes each. With 3 of
   * them on 2 cores, nodes and databases occasionally missed their deadlines.
   */
  private static final double CLASSES_PER_CORE =
      "long".equals(System.getProperty("herald.tests.left.out")) ? 1.5 : 1;

  /** Three nodes and a Cassandra. */
  private static final long BYTES_PER_CLASS = 3L << 29;

  @Override
  public ParallelExecutionConfiguration createConfiguration(ConfigurationParameters parameters) {
    OperatingSystemMXBean system =
        (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
    int served = (int) (CLASSES_PER_CORE * Cores.ACTUAL);
    long held = system.getTotalMemorySize() / BYTES_PER_CLASS;
    int count = (int) Math.max(1, Math.min(served, held));
    return new Configuration(Integer.getInteger("herald.tests.beside", count));
  }

  /**
   * Uses {@code count} threads, plus two to replace those that only wait for others. The pool is
   * capped because JUnit would add a thread for each test that waits for a future.
   */
  private record Configuration(int count) implements ParallelExecutionConfiguration {
    @Override
    public int getParallelism() {
      return count;
    }

    @Override
    public int getMinimumRunnable() {
      return 0;
    }

    @Override
    public int getMaxPoolSize() {
      return count + 2;
    }

    @Override
    public int getCorePoolSize() {
      return count;
    }

    @Override
    public int getKeepAliveSeconds() {
      return 30;
    }
  }
}
