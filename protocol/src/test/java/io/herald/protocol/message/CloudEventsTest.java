package io.herald.protocol.message;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.protocol.name.TopicName;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how bodies, headers and keys become events. */
class CloudEventsTest {
  private static final ObjectMapper STRICT =
      new ObjectMapper()
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION);

  private static byte[] wrap(byte[] body, Headers headers) {
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + body.length];
    MessageFrame.layOut(frame, 0, body, 0, body.length);
    MessageFrame.stamp(frame, 0, 17, 1_500_000_001L);
    byte[] wrapped =
        new CloudEvents(new TopicName("orders")).wrap(frame, 0, 1, 0, headers, offset -> false);
    assertThat(MessageFrame.next(wrapped, 0)).isEqualTo(wrapped.length);
    assertThat(Arrays.copyOfRange(wrapped, 4, MessageFrame.HEADER_BYTES))
        .isEqualTo(Arrays.copyOfRange(frame, 4, MessageFrame.HEADER_BYTES));
    return Arrays.copyOfRange(wrapped, MessageFrame.HEADER_BYTES, wrapped.length);
  }

  private static JsonNode event(String body) throws Exception {
    return STRICT.readTree(wrap(body.getBytes(UTF_8), Headers.NONE));
  }

  @Test
  void anEventHasTheKeyTheHeadersAndTheUnchangedJson() {
    Headers headers = Headers.ofFirst("{\"tenant\":\"shop\",\"type\":\"paid\"}").withKey("José", 1);
    assertThat(new String(wrap("{\"sum\": 1.10}".getBytes(UTF_8), headers), UTF_8))
        .isEqualTo(
            """
            {"specversion":"1.0","id":"0000000000000011","source":"/topics/orders","type":"paid",\
            "time":"1970-01-01T00:00:01.500000001Z","partitionkey":"José","tenant":"shop",\
            "datacontenttype":"application/json","data":{"sum": 1.10}}""");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "order 17",
        "1,\"id\":\"forged\"",
        "{}}",
        "{},\"x\":{}",
        "{\"a\":1",
        "\"open",
        "\"a\nb\"",
        "[\"\\x\"]",
        "1 2",
        " ",
        "01",
        "-",
        "1.",
        "nul",
        "true\0",
        "{}\0",
        "[1,]",
        "{'a':1}",
        "\ufeff{}",
        "NaN",
        "-Infinity",
        "{} // c",
        "a\\",
        "é\t😀",
        "[1}",
        "{\"a\"}"
      })
  void anythingButOneJsonValueIsAString(String body) throws Exception {
    JsonNode event = event(body);
    assertThat(event.path("data").textValue()).isEqualTo(body);
    assertThat(event.path("datacontenttype").asText()).isEqualTo("text/plain");
    assertThat(event.size()).isEqualTo(7);
  }

  @ParameterizedTest
  @ValueSource(strings = {"17", "\"text\"", "null", " [1, {\"id\": true}]\n"})
  void anyJsonValueIsEmbedded(String body) throws Exception {
    assertThat(event(body).get("data")).isEqualTo(STRICT.readTree(body));
  }

  @Test
  void deeplyNestedJsonIsAString() throws Exception {
    assertThat(event("[".repeat(500) + "]".repeat(500)).path("data").isTextual()).isTrue();
  }

  @Test
  void dataIsAtMostAThirdLargerThanALargeBody() throws Exception {
    for (int each : new int[] {0, '"', 0xff}) {
      byte[] body = new byte[30_000];
      Arrays.fill(body, (byte) each);
      byte[] event = wrap(body, Headers.NONE);
      assertThat(event.length).isLessThan(40_320);
      assertThat(STRICT.readTree(event).path("data_base64").binaryValue()).isEqualTo(body);
    }
    assertThat(event("line\n".repeat(9_000)).path("data").asText()).hasSize(45_000);
  }

  @Test
  void headersThatCannotKeepTheirNameOrValueAreNotLost() throws Exception {
    Map<String, String> headers = new LinkedHashMap<>();
    for (String name : "Content-Type Tenant tenant x-tenant id data headers é ##".split(" ", -1)) {
      headers.put(name, "\"" + name + "\"");
    }
    headers.putAll(Map.of("type", "", "lines", "a\nb", "n".repeat(21), "long"));
    JsonNode event =
        STRICT.readTree(wrap(new byte[] {'x'}, Headers.ofFirst(Headers.toJson(headers))));
    assertThat(event.fieldNames())
        .toIterable()
        .containsExactly(
            "specversion id source type time contenttype tenant xtenant headers datacontenttype data"
                .split(" ", -1));
    assertThat(event.path("tenant").asText()).isEqualTo("\"tenant\"");
    assertThat(event.path("id").asText()).isEqualTo("0000000000000011");
    assertThat(event.path("type").asText()).isEqualTo("io.herald.message");
    assertThat(Headers.parse(event.path("headers").asText())).isEqualTo(headers);
  }

  @ParameterizedTest
  @ValueSource(strings = {"structured", "binary ", "binary id", ""})
  void aMessageThatOnlyClaimsToBeAnEventIsWrapped(String mode) throws Exception {
    Headers headers = Headers.ofFirst(Headers.toJson(Map.of(EventMessage.MODE, mode, "id", "1")));
    JsonNode event = STRICT.readTree(wrap(new byte[] {'{', '}'}, headers));
    assertThat(event.path("source").asText()).isEqualTo("/topics/orders");
  }
}
