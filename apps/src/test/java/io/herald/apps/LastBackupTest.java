package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The time of the last stored backup, in the metrics and in {@code herald status}. */
class LastBackupTest {
  private static final String WARNING = "The last stored backup began";

  @Test
  void theAgeIsReportedFromTheFirstBackupUntilItIsForgotten(@TempDir Path data) throws Exception {
    NodeUnderTest node = new NodeUnderTest(data);
    try {
      assertThat(node.text("/metrics")).doesNotContain("herald_backup_");
      node.post(400, "/backup/stored");
      node.post(storedAgo(Duration.ofHours(31)));
      assertThat(node.herald(List.of(4), "status")).contains(WARNING + " 31h");
      node.post(storedAgo(Duration.ofHours(25)));
      assertThat(node.herald("status"))
          .containsPattern("Last backup +1d1h ago")
          .doesNotContain(WARNING);

      node.post(storedAgo(Duration.ofMinutes(3)) + "&interval=5s");
      assertThat(node.text("/audit")).doesNotContain("POST /backup/stored");
      node.restart();
      assertThat(node.herald(List.of(4), "status")).contains(WARNING + " 3m");
      assertThat(node.text("/metrics"))
          .contains("\nherald_backup_last_point_timestamp_seconds ")
          .contains("\nherald_backup_interval_seconds 5");

      node.delete("/backup/stored");
      assertThat(node.text("/metrics")).doesNotContain("herald_backup_");
    } finally {
      node.stop();
    }
  }

  private static String storedAgo(Duration age) {
    return "/backup/stored?began=" + (System.currentTimeMillis() - age.plusSeconds(5).toMillis());
  }
}
