package io.herald.persistence.replicated.ratis.transport;

import static java.util.Map.entry;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.InstallSnapshotNotificationTests;
import org.apache.ratis.LogAppenderTests;
import org.apache.ratis.RaftBasicTests;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.impl.LeaderElectionTests;
import org.apache.ratis.server.impl.MiniRaftCluster;
import org.apache.ratis.server.impl.RaftReconfigurationBaseTest;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Runs the transport-independent suites of Ratis against {@link RaftTransport}. They rely on
 * timeouts of 150 ms and on global state, so only {@code make ratis} runs them, on an idle machine.
 */
@EnabledIfSystemProperty(named = "herald.ratis-suites", matches = "true")
@Isolated
@Execution(ExecutionMode.SAME_THREAD)
@ExtendWith(RatisSuitesTest.Exclusions.class)
class RatisSuitesTest {
  private static final String METRICS = "it reads the Ratis metrics, which Herald discards";
  private static final String MOCKED = "it uses Mockito instead of a transport";

  private static final Map<String, String> EXCLUDED =
      Map.ofEntries(
          entry("testStateMachineMetrics", METRICS),
          entry("testFollowerHeartbeatMetric", METRICS),
          entry("testLeaderElectionMetrics", METRICS),
          entry("testImmediatelyRevertedToFollower", MOCKED),
          entry("testShutdownBeforeStart", MOCKED),
          entry("testInstallSnapshotInstalledEvent", "only the gRPC appender reports this event"));

  private static final Map<Class<?>, RaftProperties> SETTINGS = new ConcurrentHashMap<>();

  static final class Exclusions implements ExecutionCondition {
    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
      return context
          .getTestMethod()
          .map(test -> EXCLUDED.get(test.getName()))
          .map(ConditionEvaluationResult::disabled)
          .orElse(ConditionEvaluationResult.enabled(null));
    }
  }

  private interface OverSockets extends MiniRaftCluster.Factory.Get<SocketCluster> {
    @Override
    default MiniRaftCluster.Factory<SocketCluster> getFactory() {
      return SocketCluster.FACTORY;
    }

    /** By default, all suites would share and change the same settings. */
    @Override
    default RaftProperties getProperties() {
      return SETTINGS.computeIfAbsent(getClass(), suite -> new RaftProperties());
    }
  }

  @Nested
  class Basics extends RaftBasicTests<SocketCluster> implements OverSockets {}

  @Nested
  class Elections extends LeaderElectionTests<SocketCluster> implements OverSockets {}

  @Nested
  class Membership extends RaftReconfigurationBaseTest<SocketCluster> implements OverSockets {}

  @Nested
  class Appends extends LogAppenderTests<SocketCluster> implements OverSockets {}

  @Nested
  class Snapshots extends InstallSnapshotNotificationTests<SocketCluster> implements OverSockets {}
}
