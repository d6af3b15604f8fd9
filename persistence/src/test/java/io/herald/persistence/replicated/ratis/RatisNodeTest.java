package io.herald.persistence.replicated.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys.Log;
import org.apache.ratis.server.RaftServerConfigKeys.Write;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RatisNodeTest {
  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(ints = {1 << 20, 70 << 20, 1400 << 20})
  void everyLimitOfRatisAdmitsTheLargestChange(int bytes) throws IOException {
    var self = new Endpoint("127.0.0.1", 1);
    var settings =
        new ReplicaSettings(
            "test",
            self,
            "",
            self,
            List.of(self),
            directory,
            Duration.ofSeconds(3),
            Duration.ZERO,
            Duration.ZERO,
            false,
            bytes,
            1 << 20,
            1 << 20,
            Optional.empty());
    try (var node = new RatisNode(settings)) {
      RaftProperties all = node.properties(bytes, RaftBudget.logShare(1, 256 << 20, 1 << 20));
      assertThat(
              List.of(
                  Write.byteLimit(all),
                  Log.Appender.bufferByteLimit(all),
                  Log.writeBufferSize(all),
                  Log.queueByteLimit(all)))
          .allMatch(limit -> limit.getSize() > bytes);
    }
  }
}
