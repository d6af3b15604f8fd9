package io.herald.persistence.cassandra;

import static io.herald.persistence.cassandra.CassandraDurability.problem;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cassandra.CassandraDurability.Sync;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The rules for several Cassandra nodes. Checks against a real server are in multi-jvm-tests. */
class CassandraDurabilityTest {
  private static final Sync BATCH = Sync.of("batch");
  private static final Sync PERIODIC = Sync.of("periodic");
  private static final Sync DOWN = new Sync(Sync.Kind.NO_RESPONSE, "timed out");
  private static final Sync DENIED = new Sync(Sync.Kind.UNREADABLE, "no SELECT permission");

  @Test
  void oneNodeThatAcknowledgesBeforeTheFsyncIsNamed() {
    assertThat(problem(Map.of("a", BATCH, "b", Sync.of("group"), "c", BATCH), 2)).isEmpty();
    assertThat(problem(Map.of("a", BATCH, "b", BATCH, "c", PERIODIC), 2).orElseThrow())
        .contains("before the fsync on c (periodic), so", "set commitlog_sync to batch or group");
  }

  @Test
  void aSettingThatCannotBeReadIsNotDurable() {
    assertThat(problem(Map.of("a", BATCH, "b", BATCH, "c", DENIED), 2).orElseThrow())
        .contains("on c (no SELECT permission)", "grant SELECT on system_views.settings");
  }

  @Test
  void nodesThatWereNeverCheckedMustNotFormAQuorum() {
    assertThat(problem(Map.of("a", BATCH, "b", BATCH, "c", DOWN), 2)).isEmpty();
    assertThat(problem(Map.of("a", BATCH, "b", DOWN, "c", DOWN), 2).orElseThrow())
        .contains("b (timed out)", "c (timed out)");
  }

  @Test
  void onlyAnotherSettingMakesADurableNodeUnsafe() {
    assertThat(DOWN.after(BATCH)).isEqualTo(BATCH);
    assertThat(DENIED.after(BATCH)).isEqualTo(BATCH);
    assertThat(PERIODIC.after(BATCH)).isEqualTo(PERIODIC);
    assertThat(DOWN.after(PERIODIC)).as("stopped to be corrected").isEqualTo(DOWN);
  }
}
