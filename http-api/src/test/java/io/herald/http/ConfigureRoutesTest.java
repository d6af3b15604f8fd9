package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.HttpProbe.Reply;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Requests rejected before they reach a topic; the whole-node tests cover the rest. */
class ConfigureRoutesTest {
  @RegisterExtension static final TestNode node = TestNode.start();
  private static final HttpProbe http = node.probe();

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "/topic/config?topic=t | no setting given; add NAME=VALUE",
        "/topic/config?ttl=1s | topic: missing",
        "/topic/config?topic=t&ttl=later | ttl: must be a duration such as 250ms, 1h30m or 7d",
        "/topic/config?topic=t&limit_bytes=-1 | limit-bytes: must be a size such as",
        "/topic/config?topic=t&when-full=wait | when-full: must be one of reject, drop-oldest",
        "/topic/config?topic=t&max-attempts=1 | max-attempts: unknown setting; valid settings are",
        "/topic/schedule?topic=t&cron=@daily | name: must have 1 to 64",
        "/topic/schedule?topic=t&name=n | cron: ",
        "/topic/schedule?topic=t&name=n&cron=@daily&zone=Mars | zone: ",
        "/topic/schedule?topic=t&name=n&cron=@daily | body: must have 1 to",
        "/message/cancel?topic=t&key=k&at=5 | at: unknown parameter; this endpoint accepts topic",
        "/message/cancel?topic=t | key: must be 1 to 255 bytes",
        "/channel/config?topic=t&max-attempts=1 | channel: missing",
        "/channel/config?topic=t&channel=c&max-attempts=65536 | max-attempts: must be a whole"
            + " number from 0 to 65535",
        "/channel/config?topic=t&channel=c&dead_letter_topic=a%20b | dead-letter-topic: must be a",
        "/channel/config?topic=t&channel=c&dead_letter_topic=- | dead-letter-topic: - is not allowed",
        "/channel/config?topic=t&channel=c&order-by=json:a,b | order-by: 'a,b' must name one field",
        "/channel/config?topic=t&channel=c&order-by=header:a,b | order-by: must name one header",
        "/channel/config?topic=t&channel=c&dead-letter-topic=t | dead-letter-topic: dead letters would loop: t/c to t",
      })
  void errorsNameTheBadParameter(String target, String message) {
    expectRejection(http.post(target, ""), message);
  }

  private static void expectRejection(Reply reply, String message) {
    assertThat(reply.text()).startsWith("{\"code\":\"").contains("\",\"message\":\"" + message);
    assertThat(reply.code()).isEqualTo(400);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "[] | body: must be a JSON object",
        "{ | body: must be a JSON object",
        "{\"partitions\":0} | partitions: must be 1 to 1024",
        "{\"partitions\":\"many\"} | partitions: must be 1 to 1024",
        "{\"ordered\":\"yes\"} | ordered: must be true or false",
        "{\"retention\":\"1h\"} | retention: unknown setting; valid settings are",
        "{\"ttl\":\"later\"} | ttl: must be a duration",
        "{\"channels\":{\"a b\":{}}} | channels: a b is not a valid channel name",
        "{\"channels\":[7,\"!\"]} | channels: ! is not a valid channel name",
        "{\"ttl\":{\"1h\":null}} | ttl: must be a single value",
        "{\"ttl\":[\"1h\"]} | ttl: must be a single value",
        "{\"channels\":{\"c\":{\"order-by\":\"json:a,b\"}}} | channels.c: order-by: 'a,b' must",
        "{\"channels\":{\"c\":{\"dead-letter-topic\":\"-\"}}} | channels.c: dead-letter-topic: - is",
        "{\"schedule\":{}} | schedule: unknown; did you mean schedules?",
        "{\"schedules\":[]} | schedules: must map each name",
        "{\"schedules\":{\"n\":null}} | schedules.n: must have the fields cron and body",
        "{\"schedules\":{\"n\":{\"tz\":\"UTC\"}}} | schedules.n: tz: unknown field",
        "{\"schedules\":{\"n\":{\"body\":{}}}} | schedules.n: body: must be text; put JSON in",
        "{\"schedules\":{\"n\":{\"cron\":\"0 0 30 2 *\",\"body\":1}}} | schedules.n: cron: ",
        "{\"schedules\":{\"n\":{\"cron\":\"@daily\",\"body\":null}}} | schedules.n: body: ",
        "{\"channels\":{\"c\":3}} | channels.c: must be an object of settings",
        "{\"channels\":{\"c#ephemeral\":{\"skip\":true}}} | channels.c#ephemeral: ephemeral"
            + " channels",
        "{\"channels\":{\"c\":{\"max_attempts\":-1}}} | channels.c: max-attempts: must be a whole",
        "{\"channels\":{\"c\":{\"dead-letter-topic\":\"t\"}}} | dead-letter-topic: dead letters"
            + " would",
      })
  void anInvalidDeclarationChangesNothing(String json, String message) {
    expectRejection(http.post("/topic/apply?topic=t", json), message);
    assertThat(http.get("/stats?topic=t&format=json").text()).doesNotContain("\"t\"");
  }
}
