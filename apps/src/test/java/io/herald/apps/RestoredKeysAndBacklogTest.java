package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.backup.Restore;
import io.herald.protocol.command.CommandEncoder;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import io.herald.testkit.NsqConnection;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RestoredKeysAndBacklogTest {
  private static final int MESSAGES = 2500;

  private static void publish(NodeUnderTest node) throws Exception {
    try (NsqConnection publisher = node.connection()) {
      for (int n = 0; n < MESSAGES; n++) {
        publisher.send(CommandEncoder.withBody(new byte[1], "PUB t once=" + n));
      }
      for (int n = 0; n < MESSAGES; n++) {
        assertThat(publisher.reply().text()).isEqualTo("OK");
      }
    }
  }

  @Test
  void aBackupHasTheKeyBlocksAndTheBacklogThatATailHasSeen(@TempDir Path root) throws Exception {
    Path backup = root.resolve("backup");
    var node = new NodeUnderTest(root.resolve("data"), "--dedup-keys-max=1");
    try {
      publish(node);
      Await.until(
          "a key block is written",
          () ->
              LiveFiles.below(root.resolve("data/journal"))
                  .anyMatch(file -> file.getParent().getFileName().toString().startsWith("keys")));
      try (NsqConnection tail = node.consumer("t", "tail#ephemeral", 1)) {
        tail.fin(NodeUnderTest.next(tail).id());
        node.herald("backup", backup.toString());
      }
    } finally {
      node.stop();
    }
    try (InputStream in = Files.newInputStream(backup)) {
      Restore.run(in, root.resolve("restored"), Set.of(), (bytes, total) -> {});
    }

    var restored = new NodeUnderTest(root.resolve("restored"), "--dedup-keys-max=1");
    try {
      publish(restored);
      restored.post("/channel/create?topic=t&channel=c");
      Await.until(
          "the channel has each message once",
          () -> restored.get("/stats?format=json").at("/topics/0/channels/0/depth").asInt(),
          depth -> depth == MESSAGES);
    } finally {
      restored.stop();
    }
  }
}
