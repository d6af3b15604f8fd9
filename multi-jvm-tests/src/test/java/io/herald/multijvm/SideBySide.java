package io.herald.multijvm;

import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import org.junit.platform.engine.ConfigurationParameters;
import org.junit.platform.engine.support.hierarchical.ParallelExecutionConfiguration;
import org.junit.platform.engine.support.hierarchical.ParallelExecutionConfigurationStrategy;

/**
 * How many test classes run side by side: what the cores can serve and the memory holds. {@code
 * -Dherald.tests.beside=N} overrides it.
 */
public final class SideBySide implements ParallelExecutionConfigurationStrategy {
  /**
   * Classes wait some of the time. But the long ones have many processes each: with 3 of them on 2
   * cores, nodes and databases missed their deadlines now and then.
   */
  private static final double CLASSES_PER_CORE =
      "long".equals(System.getProperty("herald.tests.left.out")) ? 1.5 : 1;

  /** Three nodes and a Cassandra. */
  private static final long BYTES_PER_CLASS = 3L << 29;

  @Override
  public ParallelExecutionConfiguration createConfiguration(ConfigurationParameters parameters) {
    OperatingSystemMXBean system =
        (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
    int served = (int) (CLASSES_PER_CORE * Runtime.getRuntime().availableProcessors());
    long held = system.getTotalMemorySize() / BYTES_PER_CLASS;
    int count = (int) Math.max(1, Math.min(served, held));
    return new Configuration(Integer.getInteger("herald.tests.beside", count));
  }

  /**
   * So many threads, and two in place of those that only wait for the others; no more, because
   * JUnit would add one for each test that waits for a future.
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
