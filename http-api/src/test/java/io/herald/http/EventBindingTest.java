package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.http.HttpProbe.Reply;
import io.herald.http.route.BodyBuffer;
import io.herald.protocol.message.Headers;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What CloudEvents 1.0.2 requires of a receiver, by section of the HTTP binding, the JSON format
 * and the core specification. CloudEventsSdkTest follows events to a consumer.
 */
class EventBindingTest {
  private static final String STRUCTURED =
      "Content-Type: Application/CloudEvents+JSON; charset=utf-8";
  private static final String BATCH =
      "Content-Type: Application/CloudEvents-Batch+JSON; charset=utf-8";
  private static final String HEAD = "{'specversion':'1.0','id':'1','source':'/s','type':'t'";

  @RegisterExtension static final TestNode NODE = TestNode.start("--max-body-size=7000000");

  @BeforeEach
  void forget() {
    NODE.broker.publishes.clear();
  }

  private static Reply binary(String target, String header) {
    return NODE.probe()
        .send(
            "POST",
            target,
            new byte[] {'x'},
            "Ce-SpecVersion: 1.0",
            "ce-id: 1",
            "ce-source: /s",
            "ce-type: t",
            header);
  }

  private static Reply post(String target, String json, String header) {
    return NODE.probe().send("POST", target, json.replace('\'', '"').getBytes(UTF_8), header);
  }

  private static void assertRejected(Reply reply, int status, String text) {
    assertThat(reply.text()).contains(text);
    assertThat(reply.code()).isEqualTo(status);
    assertThat(NODE.broker.publishes).isEmpty();
  }

  private static MemoryBroker.Publish accepted(Reply reply) {
    assertThat(reply.text()).isEqualTo("OK");
    assertThat(NODE.broker.publishes).hasSize(1);
    return NODE.broker.publishes.remove(0);
  }

  private static Map<String, String> headers(MemoryBroker.Publish publish, int index) {
    return Headers.parse(publish.metadata().headers().of(index));
  }

  private static List<String> texts(List<byte[]> bodies) {
    return bodies.stream().map(body -> new String(body, UTF_8).replace('"', '\'')).toList();
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          3.1.1 Content-Type is the type of the data|Content-Type: A/b;c="%41"|datacontenttype|A/b;c="%41"
          3.1.3.1 names ignore case|CE-TeNant: A|tenant|A
          3.1.3.2 quotes are removed|ce-subject: "red socks"|subject|red socks
          3.1.3.2 also from a URI|ce-dataschema: "urn:a"|dataschema|urn:a
          3.1.3.2 backslashes escape|ce-subject: "a\\"b\\\\c\\d"|subject|a"b\\cd
          3.1.3.2 only within quotes|ce-subject: a\\"b|subject|a\\"b
          3.1.3.2 two strings are not one|ce-subject: "a" or "b"|subject|"a" or "b"
          3.1.3.2 unquoting comes first|ce-subject: "a %22b%22"|subject|a "b"
          3.1.3.2 and is not repeated|ce-subject: %22b%22|subject|"b"
          3.1.3.2 one round of decoding|ce-subject: %2541+%20x|subject|%41+ x
          3.1.3.2 one round in a URI|ce-dataschema: http://h/a%2520b|dataschema|http://h/a%20b
          3.1.3.2 lowercase digits|ce-subject: %e2%82%AC%F0%9F%98%80|subject|€😀
          3.1.3.2 unnecessary encoding|ce-dataschema: http%3A//h/%41|dataschema|http://h/A
          3.1.3.2 an encoded time|ce-time: 2026-01-01T00%3A00%3A00Z|time|2026-01-01T00:00:00Z
          core: RFC 3339|ce-time: 2016-12-31t23:59:60.0123456789z|time|2016-12-31t23:59:60.0123456789z
          a sender that does not encode|ce-subject: 100%|subject|100%
          nor its URIs|ce-dataschema: http://h/a%20b%2F|dataschema|http://h/a%20b%2F
          """)
  void aHeaderBecomesAnAttribute(String rule, String header, String name, String value) {
    assertThat(headers(accepted(binary("/pub?topic=t", header)), 0))
        .as(rule)
        .containsEntry(name, value);
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          JSON 2.2 null is unset|,'time':null,'a':null
          JSON 2.2 extensions have types|,'a':true,'b':-1
          JSON 3.1.1 data may be null|,'data':null
          JSON 3.1.2 any +json type has JSON data|,'datacontenttype':'a/b.c+json; d=e','data':[{}]
          JSON 3.1.2 so has an event without a type|,'data':{'a':'}\\\\','b':'\\'}]'}
          JSON 3.1.2 other data is a string|,'datacontenttype':'text/xml','data':'<é/>'
          JSON 3.1.2 or base64|,'data_base64':'AA=='
          """)
  void aJsonEventIsStoredAsItWasSent(String rule, String members) {
    String event = HEAD + members + "}";
    assertThat(texts(accepted(post("/pub?topic=t", event, STRUCTURED)).bodies()))
        .as(rule)
        .containsExactly(event);
    byte[] batch = (" [" + event + " ,\n" + event + "]\n").replace('\'', '"').getBytes(UTF_8);
    var splitter = new MessageSplitter.Events(new BodyBuffer(0), 1000, false, "", 1000);
    for (byte each : batch) {
      splitter.feed(new byte[] {each}, 1);
    }
    splitter.end();
    assertThat(texts(splitter.messages.take())).as(rule).containsExactly(event, event);
  }

  @ParameterizedTest
  @CsvSource({
    "id,,",
    "source,,",
    "type,,",
    "subject,,",
    "partitionkey,,",
    "reason,,",
    "dataschema, urn:,",
    "datacontenttype, a/b; c=,",
    "time, 2026-01-01T00:00:00., Z"
  })
  void anEventOf64KibIsAcceptedWhicheverAttributeIsLarge(String name, String prefix, String suffix)
      throws Exception {
    String large =
        (prefix == null ? "" : prefix) + "1".repeat(65_200) + (suffix == null ? "" : suffix);
    Map<String, String> event =
        new LinkedHashMap<>(Headers.parse((HEAD + ",'tenant':'shop'}").replace('\'', '"')));
    event.put(name, large);
    String[] lines =
        event.entrySet().stream()
            .map(
                each ->
                    each.getKey().equals("datacontenttype")
                        ? "Content-Type: " + large
                        : "ce-%s: \"%s\"".formatted(each.getKey(), each.getValue()))
            .toArray(String[]::new);
    String target = "/pub?topic=t&header.own=1";
    event.put("data_base64", "/w==");
    String json = Headers.toJson(event);
    for (MemoryBroker.Publish stored :
        List.of(
            accepted(NODE.probe().send("POST", target, new byte[] {-1}, lines)),
            accepted(post(target, json, STRUCTURED)),
            accepted(post(target, "[" + json + "]", BATCH)))) {
      JsonNode body = new ObjectMapper().readTree(stored.bodies().get(0));
      assertThat(body).isEqualTo(new ObjectMapper().readTree(json));
      assertThat(headers(stored, 0))
          .containsAllEntriesOf(Map.of("herald-event", "structured", "tenant", "shop", "own", "1"))
          .doesNotContainKey(name);
      assertThat(stored.key()).hasSize(name.equals("partitionkey") ? 36 : 0);
    }
  }

  @Test
  void manyExtensionsDoNotDisplaceTheStandardAttributes() {
    StringBuilder event = new StringBuilder("{");
    for (int n = 0; n < 6000; n++) {
      event.append("'").append(n).append("':1,");
    }
    var stored = accepted(post("/pub?topic=t", event + HEAD.substring(1) + "}", STRUCTURED));
    assertThat(headers(stored, 0)).containsKeys("specversion", "id", "source", "type");
    assertThat(stored.metadata().headers().of(0)).hasSizeBetween(4080, 4096);
  }

  @ParameterizedTest
  @ValueSource(strings = {"/pub", "/mpub"})
  void aBatchIsOnePublishWithTheOptionsOfAnMpub(String path) {
    List<String> events =
        List.of(HEAD + "}", HEAD + ",'partitionkey':'k','data':'" + "x".repeat(600_000) + "'}");
    String batch = List.of(events.get(0), events.get(1), events.get(1)).toString();
    var stored = accepted(post(path + "?topic=t&once=o&defer=7&header.own=1", batch, BATCH));
    assertThat(texts(stored.bodies())).containsExactly(events.get(0), events.get(1), events.get(1));
    assertThat(headers(stored, 0)).containsEntry("own", "1").doesNotContainKey("partitionkey");
    assertThat(headers(stored, 1)).containsEntry("own", "1").containsEntry("partitionkey", "k");
    assertThat(stored.key()).isEqualTo("k");
    assertThat(stored.metadata().key()).isPresent();
    assertThat(stored.deferMillis()).isEqualTo(7);
    stored = accepted(post(path + "?topic=t&key=q", batch, BATCH));
    assertThat(stored.key()).isEqualTo("q");
    assertThat(stored.metadata().headers().keyOf(1)).isEmpty();
    assertThat(post(path + "?topic=t", " [ ] ", BATCH).text()).isEqualTo("OK");
    assertThat(NODE.broker.publishes).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "\"\"|body: must be a JSON array",
        "@|body: must be a JSON array",
        "[@|body: must be a JSON array",
        "[@,]|body: must be a JSON array",
        "[@@]|body: must be a JSON array",
        "[@,null]|body: must be a JSON array",
        "[@][]|body: must be a JSON array",
        "[@,{'a':'}]|body: must be a JSON array",
        "[@,{'a':[}]|event 2: a: must be",
        "[@,{'specversion':'0.3','id':'1','source':'s','type':'t'}]|event 2: specversion: must be"
      })
  void nothingOfAnInvalidBatchIsStored(String batch, String problem) {
    assertRejected(
        post("/pub?topic=t", batch.replace("@", HEAD + "}"), BATCH),
        400,
        "INVALID_EVENT - " + problem);
  }

  @Test
  void aBatchHasTheLimitsOfAnMpub() {
    String oversized =
        List.of(HEAD + ",'data':'" + "x".repeat(1 << 20) + "'}", HEAD + "}").toString();
    assertRejected(post("/pub?topic=t", oversized, BATCH), 413, "MSG_TOO_BIG");
    assertThat(
            texts(accepted(post("/mpub?topic=t&skip_oversized=true", oversized, BATCH)).bodies()))
        .containsExactly(HEAD + "}");
    String wide = Collections.nCopies(1200, HEAD + ",'a':'" + "x".repeat(3000) + "'}").toString();
    assertRejected(post("/pub?topic=t", wide, BATCH), 413, "counting the headers");
    List<String> large =
        IntStream.range(0, 11)
            .mapToObj(n -> HEAD + ",'n':" + n + ",'data':'" + "x".repeat(500_000) + "'}")
            .toList();
    assertRejected(post("/pub?topic=t&once=o", large.toString(), BATCH), 413, "deduplication key");
    assertThat(post("/pub?topic=t", large.toString(), BATCH).text()).isEqualTo("OK");
    assertThat(NODE.broker.publishes)
        .map(piece -> headers(piece, 0).get("n") + "+" + piece.bodies().size())
        .containsExactly("0+3", "3+3", "6+3", "9+2");
  }

  @ParameterizedTest
  @CsvSource({
    "ce-id: 2, id: appears twice",
    "ce-time: noon, time: must be",
    "ce-a-b: 1, a-b: a name",
    "ce-data: 1, data: a name",
    "ce-subject: %C0%A0, subject: must be",
    "ce-dataschema: a b, dataschema: must be",
    "ce-time: 2026-01-01T00:00:61Z, time: must be",
    "ce-dataschema: /%FF, dataschema: must be percent-encoded",
    "X-Nsqext-type: other, type: a message header"
  })
  void anInvalidBinaryEventIsRejected(String header, String problem) {
    assertRejected(binary("/pub?topic=t", header), 400, "INVALID_EVENT - " + problem);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        ",'id':'2'}|id: appears twice",
        ",'subject':1}|subject: must be a string",
        ",'a':{}}|a: must be",
        ",'Upper':1}|Upper: a name",
        ",'data_base64':'*'}|data_base64: must be",
        ",'data_base64':1}|data_base64: must be",
        ",'data':1,'data_base64':'AA=='}|data_base64: not allowed",
        ",'data':{},'datacontenttype':'text/plain'}|data: must be",
        "}{}|body: must be a single",
        ",'data':[|body: must be valid JSON"
      })
  void anInvalidStructuredEventIsRejected(String rest, String problem) {
    assertRejected(
        post("/pub?topic=t", HEAD + rest, STRUCTURED), 400, "INVALID_EVENT - " + problem);
  }

  @Test
  void attributesAreNeverDropped() {
    assertRejected(post("/pub?topic=t", "x", "ce-id: 1"), 400, "specversion: missing");
    assertRejected(
        post("/pub?topic=t", HEAD.replace("1.0", "0.3") + "}", STRUCTURED), 400, "must be 1.0");
    assertRejected(binary("/mpub?topic=t", "ce-a: b"), 415, "UNSUPPORTED_EVENT_FORMAT");
    assertRejected(post("/mpub?topic=t", HEAD + "}", STRUCTURED), 415, "UNSUPPORTED_EVENT_FORMAT");
    assertRejected(
        post("/pub?topic=t", "[]", "Content-Type: application/cloudevents-batch+avro"),
        415,
        "UNSUPPORTED_EVENT_FORMAT");
  }

  @Test
  void anEventSuppliesTheKeyUnlessTheQueryDoes() {
    binary("/pub?topic=t", "ce-partitionkey: a");
    binary("/pub?topic=t&key=b", "ce-partitionkey: a");
    post("/pub?topic=t", HEAD + ",'partitionkey':'c','subject':null}", STRUCTURED);
    post("/pub?topic=t", HEAD + ",'partitionkey':'no event'}", "Content-Type: application/json");
    assertThat(NODE.broker.publishes)
        .map(MemoryBroker.Publish::key)
        .containsExactly("a", "b", "c", "");
  }
}
