package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.Expect;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** PUB, MPUB and DPUB: names, sizes, counts and delays (nsq-facts 1.1, 1.2). */
abstract class ProtocolV2PublishScenario extends ClientScenario {
  private static final int MAX_MESSAGE = 1024 * 1024;
  private static final int MAX_BODY = 5 * 1024 * 1024;

  static Stream<String> validNames() {
    return Stream.of(
        "a",
        "A.b_c-9",
        "0",
        ".",
        "-",
        "_",
        "x#ephemeral",
        "n".repeat(64),
        "e".repeat(54) + "#ephemeral");
  }

  static Stream<String> invalidNames() {
    return Stream.of(
        "",
        "n".repeat(65),
        "e".repeat(55) + "#ephemeral",
        "a#b",
        "#ephemeral",
        "a#ephemeral#ephemeral",
        "a#Ephemeral",
        "a/b",
        "a:b",
        "a*",
        "a$",
        "é",
        "a\0",
        "a\t");
  }

  @ParameterizedTest
  @MethodSource("validNames")
  void aValidTopicNameIsAccepted(String name) throws IOException {
    try (NsqConnection connection = broker.connect()) {
      connection.pub(name, "x");
      connection.mpub(name, List.of(new byte[] {1}));
      connection.dpub(name, Duration.ZERO, new byte[] {1});
    }
  }

  @ParameterizedTest
  @MethodSource("invalidNames")
  void anInvalidTopicNameIsRejectedBeforeTheBodyIsRead(String name) throws IOException {
    rejects(CommandBytes.line("PUB " + name), "E_BAD_TOPIC");
    rejects(CommandBytes.line("MPUB " + name), "E_BAD_TOPIC");
    rejects(CommandBytes.line("DPUB " + name + " x"), "E_BAD_TOPIC");
  }

  @ParameterizedTest
  @ValueSource(strings = {"PUB\n", "MPUB\n", "DPUB\n", "DPUB topic\n"})
  void tooFewParametersAreInvalid(String line) throws IOException {
    rejects(line.getBytes(UTF_8), "E_INVALID");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, -1, Integer.MIN_VALUE, MAX_MESSAGE + 1, Integer.MAX_VALUE})
  void aMessageSizeOutOfRangeIsABadMessage(int size) throws IOException {
    rejects(sized("PUB " + topic, size), "E_BAD_MESSAGE");
    rejects(sized("DPUB " + topic + " 0", size), "E_BAD_MESSAGE");
    rejects(sized("MPUB " + topic, 100, 1, size), "E_BAD_MESSAGE");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, -1, Integer.MIN_VALUE, MAX_BODY + 1, Integer.MAX_VALUE})
  void aBatchSizeOutOfRangeIsABadBody(int size) throws IOException {
    rejects(sized("MPUB " + broker.topic(), size), "E_BAD_BODY");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, -1, Integer.MIN_VALUE, (MAX_BODY - 4) / 5 + 1, Integer.MAX_VALUE})
  void aMessageCountOutOfRangeIsABadBody(int count) throws IOException {
    rejects(sized("MPUB " + broker.topic(), 100, count), "E_BAD_BODY");
  }

  @Test
  void theLargestMessageArrivesAsItWasPublished() throws IOException {
    byte[] body = new byte[MAX_MESSAGE];
    for (int i = 0; i < body.length; i++) {
      body[i] = (byte) (i * 31);
    }
    try (NsqConnection connection = broker.connect()) {
      connection.sub(topic, "channel");
      connection.rdy(1);
      connection.pub(topic, body);

      ReceivedMessage delivery = connection.delivery();
      assertThat(Arrays.equals(delivery.body(), body)).as("same bytes").isTrue();
      connection.fin(delivery.id());
      Expect.open(connection);
    }
  }

  @Test
  void aMessageCarriesItsPublishTimeAttemptAndId() throws IOException {
    Instant before = Instant.now();
    try (NsqConnection connection = broker.connect()) {
      connection.sub(topic, "channel");
      connection.rdy(10);
      connection.pub(topic, "first");
      ReceivedMessage first = connection.delivery();
      connection.pub(topic, "second");
      ReceivedMessage second = connection.delivery();

      Instant published = Instant.ofEpochSecond(0, first.timestamp());
      assertThat(published).isBetween(before.minusSeconds(1), Instant.now().plusSeconds(1));
      assertThat(first.attempt()).isEqualTo(1);
      assertThat(first.id()).matches("[0-9a-f]{16}");
      assertThat(second.id()).isGreaterThan(first.id());
    }
  }

  @Test
  void aBatchIsPublishedWhole() throws Exception {
    try (NsqConnection connection = broker.connect()) {
      connection.sub(topic, "channel");
      connection.mpub(topic, List.of(bytes("a"), bytes("b"), bytes("c")));
      connection.rdy(10);

      assertThat(
              List.of(
                  connection.delivery().text(),
                  connection.delivery().text(),
                  connection.delivery().text()))
          .containsExactlyInAnyOrder("a", "b", "c");
      assertThat(broker.http().topicStats(topic).path("message_count").asInt()).isEqualTo(3);
    }
  }

  @Test
  void aBatchWithOneBadMessagePublishesNothing() throws Exception {
    broker.http().post("/topic/create?topic=" + topic);
    byte[] good = bytes("good");
    byte[] command =
        ByteBuffer.allocate(100)
            .put(CommandBytes.line("MPUB " + topic))
            .putInt(16)
            .putInt(2)
            .putInt(good.length)
            .put(good)
            .putInt(0)
            .array();

    rejects(command, "E_BAD_MESSAGE");

    assertThat(broker.http().topicStats(topic).path("message_count").asInt()).isZero();
  }

  @Test
  void theDeclaredBatchSizeIsNotComparedWithItsContent() throws Exception {
    byte[] batch = CommandBytes.batch(List.of(bytes("one"), bytes("two")));
    try (NsqConnection connection = broker.connect()) {
      connection.send(
          ByteBuffer.allocate(9 + topic.length() + 1 + batch.length)
              .put(CommandBytes.line("MPUB " + topic))
              .putInt(5)
              .put(batch)
              .array());
      Expect.ok(connection);
      Expect.open(connection);
    }
    assertThat(broker.http().topicStats(topic).path("message_count").asInt()).isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"-1", "x", "1.5", "1e3", "+1", "0x1"})
  void aNonNumericDelayIsInvalid(String delay) throws IOException {
    rejects(CommandBytes.line("DPUB " + broker.topic() + " " + delay), "E_INVALID");
  }

  @ParameterizedTest
  @CsvSource({"'',0", "0,0", "300,300"})
  void aDeferredMessageIsNotEarly(String delay, long expectedMillis) throws IOException {
    try (NsqConnection connection = broker.connect()) {
      connection.sub(topic, "channel");
      connection.rdy(1);
      long start = System.nanoTime();
      connection.send(CommandBytes.withBody("DPUB " + topic + " " + delay, bytes("later")));
      Expect.ok(connection);

      ReceivedMessage delivery = connection.delivery();
      long waited = (System.nanoTime() - start) / 1_000_000;
      assertThat(waited)
          .isGreaterThanOrEqualTo(expectedMillis - 1); // the node counts whole milliseconds
      assertThat(delivery.attempt()).isEqualTo(1);
    }
  }

  private void rejects(byte[] bytes, String code) throws IOException {
    try (NsqConnection connection = broker.connect()) {
      connection.send(bytes);
      Expect.fatal(connection, code);
    }
  }

  private static byte[] sized(String line, int... ints) {
    byte[] head = CommandBytes.line(line);
    ByteBuffer buffer = ByteBuffer.allocate(head.length + 4 * ints.length).put(head);
    for (int value : ints) {
      buffer.putInt(value);
    }
    return buffer.array();
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }
}
