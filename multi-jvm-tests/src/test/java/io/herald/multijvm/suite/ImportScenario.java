package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.HeraldTool;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code herald import} into a topic that clients already use. */
abstract class ImportScenario extends ClientScenario {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final long TIMESTAMP = 1_500_000_000_000_000_000L;

  @Test
  void eachChannelGetsItsOwnBacklogOnce(@TempDir Path nsqd) throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change("/channel/create?topic=" + topic + "&channel=live");
    assertThat(broker.http().post("/pub?topic=" + topic, "new").status()).isEqualTo(200);
    byte[] record = ("0123456789abcdef" + "old").getBytes(UTF_8);
    ByteBuffer queue = ByteBuffer.allocate(14 + record.length).putInt(10 + record.length);
    queue.putLong(TIMESTAMP).putShort((short) 3).put(record);
    Files.write(nsqd.resolve(topic + ":archive.diskqueue.000000.dat"), queue.array());

    String server = "--server=" + broker.http().url("");
    HeraldTool.run("import", nsqd.toString(), server);
    assertThat(HeraldTool.result("import", nsqd.toString(), server).output())
        .contains("already imported");

    awaitChannel("live", "/depth", 1);
    awaitChannel("archive", "/depth", 2);
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "archive");
      consumer.rdy(2);
      assertThat(consumer.delivery(LIMIT).orElseThrow().text()).isEqualTo("new");
      ReceivedMessage old = consumer.delivery(LIMIT).orElseThrow();
      assertThat(old.text()).isEqualTo("old");
      assertThat(old.timestamp()).isEqualTo(TIMESTAMP);
    }
  }
}
