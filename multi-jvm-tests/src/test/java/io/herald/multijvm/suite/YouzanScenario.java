package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Sends the bytes that Youzan's Go, Java and PHP clients send, and reads frames as they do. */
abstract class YouzanScenario extends ClientScenario {
  /** Contains the bytes of a line end and a space, and ends with a carriage return. */
  private static final long TRACE_ID = 0x8a0a_200d_0a00_200dL;

  /** A message after SUB_ORDERED or SUB_ADVANCED, without {@code extend_support}. */
  private record Message(int attempts, long id, long traceId, long offset, int size, String body) {
    static Message readFrom(NsqConnection consumer) throws IOException {
      ByteBuffer frame = nextMessage(consumer);
      return new Message(
          frame.getShort(),
          frame.getLong(),
          frame.getLong(),
          frame.getLong(),
          frame.getInt(),
          ISO_8859_1.decode(frame).toString());
    }

    byte[] command(String word, String rest) {
      byte[] binary = ByteBuffer.allocate(16).putLong(id).putLong(traceId).array();
      return (word + " " + new String(binary, ISO_8859_1) + rest + "\n").getBytes(ISO_8859_1);
    }
  }

  /** The next message frame, after its timestamp. */
  private static ByteBuffer nextMessage(NsqConnection consumer) throws IOException {
    Frame frame = consumer.read();
    assertThat(frame.type()).as(frame.toString()).isEqualTo(Frame.MESSAGE);
    return ByteBuffer.wrap(frame.data()).position(Long.BYTES);
  }

  /** Creates the topic on the lookup port, as Youzan's users do. */
  private void create(String parameters) throws Exception {
    broker.lookup().change("/topic/create?replicator=1&topic=" + topic + "&" + parameters);
    broker.http().change("/channel/create?topic=" + topic + "&channel=c");
  }

  private Frame send(byte[] command) throws IOException {
    try (NsqConnection client = broker.connect()) {
      client.send(command);
      return client.reply();
    }
  }

  private void publish(int partition, String body) throws IOException {
    byte[] pub = CommandBytes.withBody("PUB " + topic + " " + partition, body.getBytes(ISO_8859_1));
    assertThat(send(pub).text()).isEqualTo("OK");
  }

  private Frame publishTraced(int partition) throws IOException {
    byte[] body = ByteBuffer.allocate(9).putLong(TRACE_ID).put((byte) 'x').array();
    return send(CommandBytes.withBody("PUB_TRACE " + topic + " " + partition, body));
  }

  private NsqConnection subscribe(String word, String rest, int readyCount) throws IOException {
    NsqConnection consumer = broker.connect();
    consumer.send(word + " " + topic + " c " + rest + "\nRDY " + readyCount + "\n");
    assertThat(consumer.reply().text()).isEqualTo("OK");
    return consumer;
  }

  private JsonNode awaitLookup(String access, int partitions) throws Exception {
    return Await.until(
        partitions + " partitions",
        () ->
            broker
                .lookup()
                .get("/lookup?metainfo=true&topic=" + topic + "&access=" + access)
                .json(),
        answer -> answer.path("partitions").size() == partitions);
  }

  @Test
  void separatePublishersOfOneKeyKeepTheirOrder() throws Exception {
    create("partition_num=4&orderedmulti=true");
    for (String access : List.of("r", "w")) {
      JsonNode found = awaitLookup(access, 4);
      assertThat(found.path("partitions").fieldNames())
          .toIterable()
          .containsExactly("0", "1", "2", "3");
      assertThat(found.path("partitions")).containsAll(found.path("producers"));
      assertThat(found.at("/meta/partition_num").asInt()).isEqualTo(4);
      assertThat(found.at("/meta/ordered").asBoolean()).isTrue();
    }
    List<String> steps = List.of("created", "paid", "shipped", "done");
    publish(1, "another key");
    for (String step : steps) {
      publish(2, step);
    }
    try (NsqConnection consumer = subscribe("SUB_ORDERED", "2", 10)) {
      for (String step : steps) {
        Message message = Message.readFrom(consumer);
        assertThat(message.body()).isEqualTo(step);
        assertThat(MessageId.partition(message.id())).isEqualTo(2);
        consumer.send(message.command("FIN", ""));
      }
    }
  }

  @Test
  void subOrderedOrdersTheChannelAndBinaryIdsSettleMessages() throws Exception {
    create("partition_num=2");
    ByteBuffer reply = ByteBuffer.wrap(publishTraced(1).data()).position(2);
    Message published =
        new Message(1, reply.getLong(), reply.getLong(), reply.getLong(), reply.getInt(), "x");
    assertThat(published.traceId()).isEqualTo(TRACE_ID);
    publish(1, "second");
    try (NsqConnection consumer = subscribe("SUB_ORDERED", "1", 10)) {
      assertThat(Message.readFrom(consumer)).isEqualTo(published);
      consumer.send(published.command("TOUCH", ""));
      consumer.send(published.command("REQ", " 0"));
      assertThat(Message.readFrom(consumer).attempts()).isEqualTo(2);
      consumer.send(published.command("FIN", ""));
      Message second = Message.readFrom(consumer);
      assertThat(second.offset()).isEqualTo(published.offset() + published.size());
      assertThat(second.traceId()).isZero();
    }
  }

  @Test
  void subWithAPartitionHasBinaryIdsAndHeadersButNoPosition() throws Exception {
    create("partition_num=2");
    publish(0, "elsewhere");
    publishTraced(1);
    try (NsqConnection consumer = broker.connect()) {
      consumer.identify("{\"extend_support\":true}");
      consumer.sub(topic, "c 1025"); // as listed for a second independent node
      consumer.rdy(10);
      ByteBuffer frame = nextMessage(consumer);
      assertThat(frame.getShort()).isEqualTo((short) 1);
      assertThat(MessageId.partition(frame.getLong())).isEqualTo(1);
      assertThat(frame.getLong()).isEqualTo(TRACE_ID);
      String json = "{\"##trace_id\":\"" + Long.toUnsignedString(TRACE_ID) + "\"}";
      assertThat(ISO_8859_1.decode(frame).toString())
          .isEqualTo("\4\0" + (char) json.length() + json + "x");
    }
  }

  @Test
  void onlyTheFirstConsumerChoosesTheStartPosition() throws Exception {
    create("partition_num=2");
    publish(1, "skipped");
    long offset = ByteBuffer.wrap(publishTraced(1).data()).getLong(18);
    try (NsqConnection first = subscribe("SUB_ADVANCED", "1 virtual_queue:" + offset, 1)) {
      Message message = Message.readFrom(first);
      assertThat(message.offset()).isEqualTo(offset);
      assertThat(broker.http().post("/pub?partition=1&topic=" + topic, "next").text())
          .isEqualTo("OK");
      try (NsqConnection second = subscribe("SUB_ADVANCED", "1 special:-1", 1)) {
        assertThat(Message.readFrom(second).body()).isEqualTo("next");
      }
    }
  }

  @Test
  void aConsumerOfOnePartitionLeavesNoEphemeralChannelBehind() throws Exception {
    create("partition_num=2");
    byte[] ordered = ("SUB_ORDERED " + topic + " rejected#ephemeral 1\n").getBytes(ISO_8859_1);
    assertThat(send(ordered).errorCode()).isEqualTo("E_INVALID");
    assertThat(send(("SUB " + topic + " tail#ephemeral 1\n").getBytes(ISO_8859_1)).text())
        .isEqualTo("OK");
    String advanced = "SUB_ADVANCED " + topic + " %s#ephemeral 1 virtual_queue:%d\n";
    long offset = ByteBuffer.wrap(publishTraced(1).data()).getLong(18);
    assertThat(send(advanced.formatted("replay", offset).getBytes(ISO_8859_1)).text())
        .isEqualTo("OK");
    assertThat(send(advanced.formatted("beyond", offset + 1000).getBytes(ISO_8859_1)).errorCode())
        .isEqualTo("E_INVALID");
    Await.until(
        "the ephemeral channels are gone",
        () -> broker.http().get("/topic/describe?topic=" + topic),
        described -> described.status() == 200 && !described.text().contains("#ephemeral"));
  }

  @Test
  void theLookupPortIgnoresTheBodyOfATopicCreation() throws Exception {
    String path = "/topic/create?partition_num=2&topic=" + topic;
    assertThat(broker.lookup().post(path, " ".repeat(60_000)).status()).isEqualTo(200);
    awaitLookup("w", 2);
  }

  @Test
  void aMissingPartitionIsRejectedUntilItIsCreated() throws Exception {
    create("partition_num=2");
    assertThat(publishTraced(2).errorCode()).isEqualTo("E_TOPIC_NOT_EXIST");
    for (String word : List.of("SUB", "SUB_ORDERED", "SUB_ADVANCED")) {
      assertThat(send((word + " " + topic + " c 2\n").getBytes(ISO_8859_1)).text())
          .isEqualTo("E_TOPIC_NOT_EXIST partition 2: the topic has partitions 0 to 1");
    }
    assertThat(broker.http().post("/pub?partition=2&topic=" + topic, "x").status()).isEqualTo(404);
    assertThat(send(("INTERNAL_CREATE_TOPIC " + topic + " 2 false\n").getBytes(ISO_8859_1)).text())
        .isEqualTo("OK");
    awaitLookup("w", 3);
  }
}
