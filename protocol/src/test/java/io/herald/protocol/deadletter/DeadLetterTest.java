package io.herald.protocol.deadletter;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.HashSet;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DeadLetterTest {
  private static final long ID = MessageId.of(3, 246_000_000_001L);

  private static DeadLetter letter(byte[] body) {
    Instant at = Instant.parse("2026-11-26T13:00:00.123Z");
    return letter("orders", "billing", at, body);
  }

  private static DeadLetter letter(String topic, String channel, Instant at, byte[] failed) {
    return DeadLetter.of(
        topic, channel, ID, 1_794_000_000_000_000_001L, 5, "timed out", at, failed, true);
  }

  private static String topic(String topic, String channel, String configured) {
    return DeadLetterTopic.of(new TopicName(topic), new ChannelName(channel), configured).value();
  }

  @Test
  void jsonWithManyTokensIsNotParsed() {
    String letter =
        "{\"id\":\"0000000000000001\",\"at\":\"2026-01-01T00:00:00Z\",\"body\":\"x\",\"more\":[%s0]}";
    assertThat(DeadLetter.parse(letter.formatted("").getBytes(UTF_8))).isPresent();
    assertThat(DeadLetter.parse(letter.formatted("{},".repeat(1000)).getBytes(UTF_8))).isEmpty();
  }

  @Test
  void aDeadLetterIsOneHumanReadableLineOfJson() {
    assertThat(new String(letter("{\"order\":7}".getBytes(UTF_8)).toJson(), UTF_8))
        .isEqualTo(
            "{\"topic\":\"orders\",\"channel\":\"billing\",\"id\":\""
                + MessageId.toString(ID)
                + "\",\"partition\":3,\"offset\":246000000001,"
                + "\"timestamp\":1794000000000000001,\"attempts\":5,\"reason\":\"timed out\","
                + "\"at\":\"2026-11-26T13:00:00.123Z\",\"body\":\"{\\\"order\\\":7}\"}");
  }

  @Test
  void everyBodySurvivesARoundTripAndGrowsByAtMostAThird() {
    long seed = Long.getLong("seed", 1);
    Random random = new Random(seed);
    for (int n = 0; n < 2000; n++) {
      byte[] body = new byte[1 + random.nextInt(2000)];
      random.nextBytes(body);
      int kind = random.nextInt(4);
      for (int i = 0; i < body.length && kind > 0; i++) {
        body[i] =
            (byte) (kind == 1 ? 'a' + body[i] % 26 : kind == 2 ? body[i] & 0x1f : 'é' + i % 2);
      }
      byte[] json = letter(body).toJson();
      assertThat(json.length).as("seed %d", seed).isLessThan(body.length * 4 / 3 + 320);
      DeadLetter back = DeadLetter.parse(json).orElseThrow();
      assertThat(back.body()).as("seed %d, body %d", seed, n).isEqualTo(body);
      assertThat(back.id()).isEqualTo(ID);
      assertThat(back.attempts()).isEqualTo(5);
      assertThat(back.at()).isEqualTo(letter(body).at());
    }
  }

  @Test
  void aDeadLetterThatFailsAgainKeepsItsBodyAndOriginAndDoesNotGrow() {
    Instant later = Instant.parse("2026-11-27T13:00:00.123Z");
    byte[] body = "{\"order\":7}".getBytes(UTF_8);
    byte[] first = letter(body).toJson();
    DeadLetter again = letter("failed", "mail", later, first);
    assertThat(again.failed()).as("what a redrive sends back").isEqualTo(first);
    DeadLetter last = again;
    for (int round = 3; round < 100; round++) {
      last = letter("failed", "mail", later, last.toJson());
      assertThat(last.rounds()).isEqualTo(round);
      assertThat(last.toJson()).hasSizeLessThan(600);
    }
    DeadLetter read = DeadLetter.parse(last.toJson()).orElseThrow();
    assertThat(read.topic()).isEqualTo("failed");
    assertThat(read.body()).isEqualTo(body);
    assertThat(read.first().orElseThrow().channel()).isEqualTo("billing");
    assertThat(DeadLetter.parse(read.failed()).orElseThrow().rounds()).isEqualTo(98);
  }

  @Test
  void aMessageThatOnlyLooksLikeADeadLetterIsUnchanged() {
    String letter = new String(letter(new byte[] {'x'}).toJson(), UTF_8);
    byte[] similar = letter.replace("\"attempts\"", "\"note\":1,\"attempts\"").getBytes(UTF_8);
    assertThat(letter(similar).body()).isEqualTo(similar);
    assertThat(letter(similar).failed()).isEqualTo(similar);
  }

  @Test
  void anExactImitationIsUnchanged() {
    byte[] imitation =
        letter("failed", "mail", Instant.EPOCH, letter(new byte[] {'x'}).toJson()).toJson();
    DeadLetter letter =
        DeadLetter.of("shop", "c", ID, 1, 1, "requeued", Instant.EPOCH, imitation, false);
    assertThat(letter.body()).isEqualTo(imitation);
    assertThat(letter.rounds()).isEqualTo(1);
    assertThat(letter.first()).isEmpty();
  }

  @Test
  void aParserWithoutBodiesReadsAllElse() {
    byte[] first = letter(new byte[] {-1}).withKey("k").toJson();
    byte[] again = letter("failed", "mail", Instant.EPOCH, first).withKey("k").toJson();
    DeadLetterParser parser = new DeadLetterParser(false);
    for (byte[] json : new byte[][] {first, again, first}) {
      DeadLetter read = parser.parse(json).orElseThrow();
      assertThat(read.body()).isEmpty();
      String withoutBody = new String(json, UTF_8).replaceFirst("\"body.*", "");
      assertThat(new String(read.toJson(), UTF_8)).isEqualTo(withoutBody + "\"body\":\"\"}");
    }
  }

  @Test
  void otherInputIsNotParsedAsADeadLetter() {
    for (String text : new String[] {"", "hello", "{}", "[1]", "{\"id\":\"x\",\"body\":\"y\"}"}) {
      assertThat(DeadLetter.parse(text.getBytes(UTF_8))).as(text).isEmpty();
    }
  }

  @Test
  void eachChannelHasItsOwnDurableTopicUnlessOneIsConfigured() {
    assertThat(topic("orders", "billing", "")).isEqualTo("orders.billing.dead");
    assertThat(topic("orders", "billing", "all.dead")).isEqualTo("all.dead");
    assertThat(topic("orders#ephemeral", "tail#ephemeral", "")).isEqualTo("orders.tail.dead");
    Set<String> names = new HashSet<>();
    for (int n = 0; n < 50; n++) {
      String name = topic("t".repeat(60), "c".repeat(40) + n, "");
      assertThat(name).hasSize(64).endsWith(".dead").startsWith("t".repeat(40));
      names.add(name);
    }
    assertThat(names).hasSize(50);
  }
}
