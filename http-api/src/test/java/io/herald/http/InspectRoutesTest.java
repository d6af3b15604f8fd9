package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.HttpProbe.Reply;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Requests that trace, peek and verify reject; the whole-node tests cover their results. */
class InspectRoutesTest {
  @RegisterExtension static final TestNode node = TestNode.start();

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "/message/trace|MISSING_ARG_TOPIC|topic: missing",
        "/message/trace?topic=a%20b|INVALID_ARG_TOPIC|topic: must be 1 to 64",
        "/message/trace?topic=t|INVALID_ARG|id: must be a message ID",
        "/message/trace?topic=t&id=1|INVALID_ARG|id: must be a message ID of 16 lowercase hex digits",
        "/message/trace?topic=t&id=000000000000000G|INVALID_ARG|id: must be a message ID",
        "/message/trace?topic=t&id=000000000000000A|INVALID_ARG|id: must be a message ID",
        "/message/trace?topic=t&id=ffffffffffffffff|INVALID_ARG|id: must be a message ID",
        "/message/trace?topic=t&id=0000000000000001&body=all|INVALID_ARG|body: must be one of",
        "/channel/peek?channel=c|MISSING_ARG_TOPIC|topic: missing",
        "/channel/peek?topic=t|MISSING_ARG_CHANNEL|channel: missing",
        "/channel/peek?topic=t&channel=|INVALID_ARG_CHANNEL|channel: must be 1 to 64",
        "/channel/peek?topic=t&channel=c&state=lost|INVALID_ARG|state: must be one of ready,",
        "/channel/peek?topic=t&channel=c&limit=0|INVALID_ARG|limit: must be a number from 1 to",
        "/channel/peek?topic=t&channel=c&limit=1001|INVALID_ARG|limit: must be a number from 1 to",
        "/channel/peek?topic=t&channel=c&limit=-1|INVALID_ARG|limit: must be a number from 1 to",
        "/channel/peek?topic=t&channel=c&limit=x|INVALID_ARG|limit: must be a number from 1 to",
        "/channel/peek?topic=t&channel=c&reason=x|INVALID_ARG|id, reason: allowed only",
        "/channel/peek?topic=t&channel=c&state=dead&skip=7|INVALID_ARG|skip: must be the 'next'",
        "/channel/peek?topic=t&channel=c&skip=x|INVALID_ARG|skip: must be the 'next' field of",
        "/message/search|MISSING_ARG_TOPIC|topic: missing",
        "/message/search?topic=t&partition=1025|INVALID_ARG|partition: must be a number",
        "/message/search?topic=t&limit=0|INVALID_ARG|limit: must be a number from 1 to 1000",
        "/message/search?topic=t&limit=1001|INVALID_ARG|limit: must be a number from 1 to",
        "/message/search?topic=t&scan=67108865|INVALID_ARG|scan: must be a number from 1 to",
        "/message/search?topic=t&scan=x|INVALID_ARG|scan: must be a number from 1 to 67108864",
        "/message/search?topic=t&from=tomorrow|INVALID_ARG|from: must be beginning, end, offset:N",
        "/message/search?topic=t&from=2026-13-01|INVALID_ARG|from: must be beginning, end,"
            + " offset:N",
        "/message/search?topic=t&to=end|INVALID_ARG|to: must be a time from 1970 to 2261",
        "/message/search?topic=t&from=1h&to=2h|INVALID_ARG|from: 2",
        "/message/search?topic=t&field=a..b&value=1|INVALID_ARG|field: 'a..b' is not a JSON path",
        "/message/search?topic=t&field=a.b|INVALID_ARG|field, value: must be given together",
        "/message/search?topic=t&value=1|INVALID_ARG|field, value: must be given together",
        "/message/search?topic=t&order=up|INVALID_ARG|order: must be one of oldest, newest",
        "/channel/peek?topic=t&channel=c&key=a&key=b|INVALID_ARG|key: must be given at most once",
        "/message/search?topic=t&body=all|INVALID_ARG|body: must be one of",
        "/message/read|MISSING_ARG_TOPIC|topic: missing",
        "/message/read?topic=t&partition=-1|INVALID_ARG|partition: must be a number from 0 to 1024",
        "/message/read?topic=t&from=x|INVALID_ARG|from: must be beginning, end, offset:N",
        "/topic/describe|MISSING_ARG_TOPIC|topic: missing",
        "/topic/describe?topic=a%20b|INVALID_ARG_TOPIC|topic: must be 1 to 64",
        "/verify?topic=a%20b|INVALID_ARG_TOPIC|topic: must be 1 to 64",
        "/verify?topic=|INVALID_ARG_TOPIC|topic: must be 1 to 64",
      })
  void errorsNameTheBadParameter(String target, String code, String message) {
    Reply reply = node.probe().get(target);
    assertThat(reply.code()).isEqualTo(400);
    assertThat(reply.text()).startsWith("{\"code\":\"" + code + "\",\"message\":\"" + message);
  }

  @Test
  void skipHasOneNumberForEachOfUpTo1024PartitionsAndTheOverflow() {
    String peek = "/channel/peek?topic=missing&channel=c&skip=" + "0,".repeat(1024);
    assertThat(node.probe().get(peek + "0").code()).isNotIn(400, 500);
    assertThat(node.probe().get(peek + "0,0").code()).isEqualTo(400);
  }
}
