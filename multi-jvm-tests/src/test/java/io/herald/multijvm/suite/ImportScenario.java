package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportBatch.Layout;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.protocol.message.Origins.Origin;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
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

  @Test
  void aRestoredMessageContinuesWithItsAttemptsAndItsAge() throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change("/channel/create?topic=" + topic + "&channel=work");
    JsonNode store =
        Await.until(
            "origins are kept",
            () -> broker.http().get("/import/store").json(),
            it -> it.path("keeps_origins").asBoolean());
    var origin = Optional.of(new Origin(TIMESTAMP, TIMESTAMP / 1_000_000, 2, 2));
    var message = new Message(TIMESTAMP, "old".getBytes(UTF_8), 0, "", "", origin);
    byte[] body = new ImportBatch(List.of(message), Layout.FULL, true).encode();
    String target =
        "/import/messages?channel=work&layout=full&origins=true&once=1&topic=%s&site_id=%s"
            .formatted(topic, store.path("site_id").asText());

    Await.until("it is stored", () -> broker.http().post(target, body).status(), it -> it == 200);

    Await.until(
        "the backlog is old",
        () -> broker.http().get("/topic/describe?topic=" + topic).json(),
        it ->
            it.at("/channels/0/oldest_unfinished_age_ms").asLong()
                > Duration.ofDays(365).toMillis());
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "work");
      consumer.rdy(1);
      assertThat(consumer.delivery(LIMIT).orElseThrow().attempt()).isEqualTo(3);
    }
  }
}
