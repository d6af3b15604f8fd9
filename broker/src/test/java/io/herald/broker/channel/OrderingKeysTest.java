package io.herald.broker.channel;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.api.FramedMessages;
import io.herald.config.OrderBy;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.PublishMetadata;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OrderingKeysTest {
  private static final long BASE = 1000;

  private static OrderingKeys by(String setting) {
    return OrderingKeys.of(OrderBy.parse(setting));
  }

  private static MessageBatch batch(List<byte[]> bodies) {
    byte[] frames = FramedMessages.of(bodies, 0, PublishMetadata.UNKNOWN).frames();
    return MessageBatch.stamped(0, BASE, bodies.size(), frames, Deferrals.NONE, 0);
  }

  private static MessageBatch message(String body) {
    return batch(List.of(body.getBytes(UTF_8)));
  }

  private static MessageBatch message(PublishMetadata from, Headers headers) {
    BatchMetadata.Publishers.Builder publishers = new BatchMetadata.Publishers.Builder();
    publishers.add(from.publisher(), 1);
    return message("body")
        .with(
            new BatchMetadata(
                publishers.build(),
                BatchMetadata.DedupKeys.NONE,
                Optional.empty(),
                headers.shifted(BASE)));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      emptyValue = "",
      textBlock =
          """
          id          | {"id":"é\\u0061"}                              | éa
          id          | {"id":7}                                       | 7
          id          | {"id":-1.50}                                   | -1.50
          id          | {"id":false}                                   | false
          id          | {"a":{"id":1},"b":[{"id":2}],"id":3,"id":4}    | 3
          id          | {"id":"early", and then no JSON                | early
          customer.id | {"id":1,"customer":{"name":{},"id":2}}         | 2
          items[1].id | {"items":[{"id":1},{"id":2}]}                  | 2
          a.0         | {"a":{"0":"field"}}                            | field
          a.b         | {"a":{"c":1},"a.b":2}                          | 2
          /a.b        | {"a":{"b":1},"a.b":2}                          | 2
          id          | {"id":null}                                    | ''
          id          | {"id":""}                                      | ''
          id          | {"id":{"a":1}}                                 | ''
          id          | {"id":[1]}                                     | ''
          id          | {"ID":1}                                       | ''
          id          | [{"id":1}]                                     | ''
          id          | {"a":1} {"id":1}                               | ''
          id          | {"id":"cut                                     | ''
          id          | plain text                                     | ''
          customer.id | {"customer":{},"id":1}                         | ''
          customer.id | {"customer":1,"id":1}                          | ''
          items[1]    | {"items":[1],"b":2}                            | ''
          items[9]    | {"items":[1,                                   | ''
          """)
  void aJsonFieldIsAKeyIfItIsAStringANumberOrABoolean(String path, String body, String key) {
    assertThat(by("json:" + path).text(message(body), BASE)).isEqualTo(key);
    assertThat(by("json:" + path).hash(message(body), BASE) == OrderingKeys.NO_KEY)
        .isEqualTo(key.isEmpty());
  }

  @Test
  void hostileBodiesDoNotThrow() {
    OrderingKeys keys = by("json:id");
    assertThat(keys.text(message("{\"a\":" + "[".repeat(1 << 20)), BASE)).isEmpty();
    assertThat(keys.text(message("{\"a\":" + "9".repeat(1 << 16) + ",\"id\":1}"), BASE))
        .isEqualTo("1");
    assertThat(keys.text(message("{\"id\":\"" + "k".repeat(1 << 20) + "\"}"), BASE))
        .hasSize(OrderingKeys.KEY_CHARS_MAX);
    SplittableRandom random = new SplittableRandom(78);
    byte[] pieces = {0, 0, -1, -2, -17, '{', '}', '[', '"', '\\', ':', ',', 'i', 'd', '1', ' '};
    for (int n = 0; n < 10_000; n++) {
      byte[] body = new byte[random.nextInt(1, 12)];
      for (int at = 0; at < body.length; at++) {
        body[at] = pieces[random.nextInt(pieces.length)];
      }
      assertThat(keys.text(batch(List.of(body)), BASE)).isNotNull();
    }
  }

  @Test
  void keysDoNotDependOnTheOrderOfAccess() {
    MessageBatch batch =
        batch(IntStream.range(0, 500).mapToObj(n -> ("[" + n + "]").getBytes(UTF_8)).toList());
    MessageBatch rest = batch.from(BASE + 250).compacted();
    OrderingKeys keys = by("json:[0]");
    SplittableRandom random = new SplittableRandom(78);
    Set<Long> hashes = new HashSet<>();
    for (int step = 0; step < 2000; step++) {
      int n = step < 500 ? step : random.nextInt(500);
      MessageBatch from = n >= 250 && random.nextBoolean() ? rest : batch;
      assertThat(keys.text(from, BASE + n)).isEqualTo(Integer.toString(n));
      hashes.add(keys.hash(from, BASE + n));
    }
    assertThat(hashes).hasSize(500);
  }

  @Test
  void eachKindReadsOnlyItsOwnSource() {
    Headers headers = Headers.ofFirst("{\"a/b\":\"tenant\",\"n\":7}").withKey("account", 1);
    MessageBatch full = message(PublishMetadata.of("10.0.0.7:1"), headers);
    assertThat(by("key").text(full, BASE)).isEqualTo("account");
    assertThat(by("header:a/b").text(full, BASE)).isEqualTo("tenant");
    assertThat(by("header:n").text(full, BASE)).isEqualTo("7");
    assertThat(by("header:other").text(full, BASE)).isEmpty();
    assertThat(by("none").hash(full, BASE)).isEqualTo(OrderingKeys.NO_KEY);
    MessageBatch bare = message("body");
    for (String setting : List.of("key", "header:n", "publisher")) {
      assertThat(by(setting).hash(bare, BASE)).isEqualTo(OrderingKeys.NO_KEY);
    }
    assertThat(by("partition").hash(bare, BASE))
        .isEqualTo(by("partition").hash(full, BASE))
        .isNotEqualTo(OrderingKeys.NO_KEY);
  }

  @ParameterizedTest
  @CsvSource({
    "10.0.0.7:53124, web-1, '', web-1",
    "10.0.0.7:53124, '', '', 10.0.0.7",
    "[::1]:53124, ::1, '', ::1",
    "10.0.0.7:53124, web-1, '{\"herald-publisher\":\"job\"}', job"
  })
  void aPublisherIsAHeaderOrAClientIdOrAnIpAddress(
      String address, String clientId, String headers, String key) {
    MessageBatch batch =
        message(PublishMetadata.of(address, clientId, ""), Headers.ofFirst(headers));
    assertThat(by("publisher").text(batch, BASE)).isEqualTo(key);
    assertThat(batch.publisher(BASE)).isEqualTo(address);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          publisher | ''                       | {"herald-publisher":"web-1"}
          publisher | { "n": 1.50 }            | {"herald-publisher":"web-1", "n": 1.50 }
          publisher | {"herald-publisher":"a"} | {"herald-publisher":"a"}
          key       | {"n":1}                  | {"n":1}
          """)
  void aDeadLetterNamesItsPublisherOnlyIfThatIsItsKey(String orderBy, String json, String kept) {
    MessageBatch batch =
        message(PublishMetadata.of("10.0.0.7:1", "web-1", ""), Headers.ofFirst(json));
    assertThat(by(orderBy).headersToKeep(batch, BASE)).isEqualTo(kept);
  }
}
