package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.HttpProbe.Reply;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Requests rejected before any partition is queried; the whole-node tests cover the rest. */
class ChannelRoutesTest {
  @RegisterExtension static final TestNode node = TestNode.start();
  private static final HttpProbe http = node.probe();

  /** Without a code, expects nsqd's error format. */
  private static void expectRejection(Reply reply, int status, String code, String message) {
    String start = code == null ? "{" : "{\"code\":\"" + code + "\",";
    assertThat(reply.text()).startsWith(start + "\"message\":\"" + message);
    assertThat(reply.code()).isEqualTo(status);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "/channel/seek?topic=t&channel=c | 400 | INVALID_ARG | to: must be beginning, end",
        "/channel/seek?channel=c&to=end | 400 | MISSING_ARG_TOPIC | topic: missing",
        "/channel/seek?topic=t&to=end | 400 | MISSING_ARG_CHANNEL | channel: missing",
        "/channel/seek?topic=t&channel=c&to=next | 400 | INVALID_ARG | to: must be beginning, end",
        "/channel/seek?topic=t&channel=c&to=end&dry_run=yes | 400 | INVALID_ARG | dry_run: must be"
            + " true or false",
        "/channel/seek?topic=t&channel=c&to=end&partition=-1 | 400 | INVALID_ARG | partition: must"
            + " be a number from 0",
        "/channel/seek?topic=t&channel=c&to=end&partition=32768 | 400 | INVALID_ARG | partition:"
            + " must be a number",
        "/channel/seek?topic=t&channel=c&to=id:0000000000000001&partition=0 | 400 | INVALID_ARG |"
            + " partition: not allowed with id:",
        "/channel/create?topic=t&channel=c&from=next | 400 |  | from: must be beginning, end",
        "/channel/create?topic=t&channel=c&from=offset:x | 400 |  | from=offset:N: must be 0 to",
        "/channel/setoffset?topic=t&channel=c | 400 |  | position: must be timestamp:SECONDS",
        "/channel/seek?topic=t&channel=c&to=end | 503 | NOT_AVAILABLE | there are no partitions"
            + " here",
      })
  void errorsNameTheBadParameter(String target, int status, String code, String message) {
    expectRejection(http.post(target, ""), status, code, message);
  }

  @Test
  void theYouzanBodyIsLimitedInSize() {
    expectRejection(
        http.post("/channel/setoffset?topic=t&channel=c", "x".repeat(257)),
        413,
        null,
        "BODY_TOO_BIG");
    expectRejection(
        http.post("/channel/setoffset?topic=t&channel=c", "virtual_queue:x"),
        400,
        null,
        "virtual_queue:OFFSET: must be 0 to");
  }
}
