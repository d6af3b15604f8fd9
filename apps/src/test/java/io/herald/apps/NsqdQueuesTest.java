package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node on the data path of an nsqd that has stopped. */
class NsqdQueuesTest {
  @TempDir Path data;

  /** A queue's depth, and where nsqd reads and writes. */
  private void queue(String name, int depth) throws IOException {
    Files.writeString(data.resolve(name + ".diskqueue.meta.dat"), depth + "\n0,0\n0,352\n");
  }

  @Test
  void nsqdMessagesAreReportedAtStartup() throws Exception {
    queue("orders", 0);
    assertThat(NsqdQueues.warning(data)).isEmpty();
    queue("orders:billing", 11);
    queue("payments", 10);
    NodeUnderTest node = new NodeUnderTest(data);
    node.stop();
    assertThat(node.running().warnings())
        .anyMatch(line -> line.startsWith("nsqd has left 21 messages in " + data));
  }
}
