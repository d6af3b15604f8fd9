package io.herald.http.response;

import static java.util.Optional.empty;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.ChannelTrace.State;
import io.herald.broker.inspect.ChannelTrace.TraceEvent;
import io.herald.broker.inspect.StoredMessage;
import io.herald.http.response.MessageResponse.ChannelPlace;
import io.herald.http.response.ResponseBodies.Trace;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Records survive a JSON round trip. */
class HeraldJsonTest {
  private static final TraceEvent FINISHED =
      new TraceEvent(1_795_702_432_200L, "finished", 2, "me", "10.0.0.7:1");

  private static ChannelPlace in(String channel, State state, List<TraceEvent> timeline) {
    return ChannelPlace.of(
        new ChannelTrace(
            new ChannelName(channel),
            state,
            2,
            "me",
            "shop",
            "10.0.0.7:1",
            state == State.FINISHED ? 0 : 1_795_702_432_129L,
            1_795_702_492_129L,
            timeline,
            empty(),
            empty(),
            false,
            false));
  }

  @ParameterizedTest
  @ValueSource(strings = {"<", "&", "\"", "\n", "\b", "\0", "\0aaaa", "\0\"\"\"\"", "é", "😀"})
  void aLargeBodyUsesAtMostThreeTimesItsSize(String piece) {
    byte[] body = piece.repeat(10_000).getBytes(StandardCharsets.UTF_8);
    var message =
        new StoredMessage(
            1, 1, 0, "", empty(), "", "", body.length, body, empty(), empty(), empty(), 0, 0);
    assertThat(HeraldJson.write(MessageResponse.of(message)).length)
        .isLessThan(3 * body.length + 500);
  }

  @Test
  void onlyBodiesAndHeadersKeepTheirHtmlCharacters() {
    var message =
        new StoredMessage(
            1,
            1,
            0,
            "",
            empty(),
            "",
            "{\"h\":\"&\"}",
            1,
            new byte[] {'<'},
            empty(),
            empty(),
            empty(),
            0,
            0);
    assertThat(HeraldJson.text(List.of(MessageResponse.of(message), ">\u2028é")))
        .contains("\"h\":\"&\"", "\"body\":\"<\"")
        .endsWith("\"\\u003e\\u2028é\"]");
  }

  @Test
  void aTraceHasTheFieldsOfEachState() throws Exception {
    StoredMessage message =
        new StoredMessage(
            MessageId.of(1, 23_458_618_662_912L),
            1_795_702_430_385_159_179L,
            0,
            "",
            empty(),
            "",
            "",
            9,
            "<o 2é".getBytes(StandardCharsets.UTF_8),
            empty(),
            empty(),
            empty(),
            0,
            0);
    Trace trace =
        new Trace(
            new TopicName("orders"),
            MessageResponse.of(message),
            null,
            List.of(
                in("a", State.UNREAD, List.of()),
                in("b", State.IN_FLIGHT, List.of()),
                in("c", State.DEFERRED, List.of()),
                in("d", State.FINISHED, List.of()),
                in("e", State.FINISHED, List.of(FINISHED))));
    String json = HeraldJson.text(trace);
    assertThat(json)
        .isEqualTo(
            """
            {"topic":"orders","id":"00011555e2a1e000","partition":1,"offset":23458618662912,\
            "published_at":"2026-11-26T14:13:50.385159179Z","timestamp":1795702430385159179,\
            "published_by":"unknown","size":9,"body":"<o 2é","body_encoding":"utf-8",\
            "body_truncated":true,"channels":[{"channel":"a","state":"unread"},\
            {"channel":"b","state":"in_flight","attempts":2,"client_id":"me","hostname":"shop",\
            "remote_address":"10.0.0.7:1","since":"2026-11-26T14:13:52.129Z",\
            "deadline":"2026-11-26T14:14:52.129Z"},\
            {"channel":"c","state":"deferred","attempts":2,\
            "deferred_until":"2026-11-26T14:14:52.129Z"},\
            {"channel":"d","state":"ended","attempts":2,"note":"It will not be delivered again, \
            but the node no longer knows whether a consumer finished it or it was discarded."},\
            {"channel":"e","state":"finished","attempts":2,\
            "finished_at":"2026-11-26T14:13:52.200Z","finished_by":"me at 10.0.0.7:1",\
            "timeline":[{"at":"2026-11-26T14:13:52.200Z","event":"finished","attempts":2,\
            "client_id":"me","remote_address":"10.0.0.7:1"}]}]}""");
    assertThat(HeraldJson.text(HeraldJson.MAPPER.readValue(json, Trace.class))).isEqualTo(json);
  }
}
