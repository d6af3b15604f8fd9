package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.HttpProbe.Reply;
import io.herald.protocol.message.Headers;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How /pub reads CloudEvents. CloudEventsSdkTest follows them to a consumer. */
class EventBindingTest {
  private static final String STRUCTURED =
      "Content-Type: Application/CloudEvents+JSON; charset=utf-8";
  private static final String HEAD = "{'specversion':'1.0','id':'1','source':'/s','type':'t'";

  @RegisterExtension static final TestNode NODE = TestNode.start();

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

  @ParameterizedTest
  @CsvSource({
    "subject, %E2%82%ac%20+%2541, € +%41",
    "subject, 100%, 100%",
    "subject, a %41, a %41",
    "dataschema, http://h/a%2520b, http://h/a%20b",
    "dataschema, http://h/a%20b%2F, http://h/a%20b%2F",
    "dataschema, http%3A%2F%2Fh, http://h"
  })
  void aHeaderIsDecodedOnceIfItIsEncoded(String name, String sent, String stored) {
    assertThat(binary("/pub?topic=t", "ce-" + name + ": " + sent).text()).isEqualTo("OK");
    assertThat(Headers.parse(NODE.broker.publishes.get(0).metadata().headers().of(0)))
        .containsEntry(name, stored);
  }

  @ParameterizedTest
  @CsvSource({
    "ce-id: 2, id: appears twice",
    "ce-time: noon, time: must be",
    "ce-a-b: 1, a-b: a name",
    "ce-data: 1, data: a name",
    "ce-subject: %C0%A0, subject: must be",
    "ce-dataschema: a b, dataschema: must be",
    "ce-partitionkey: a%0A, partitionkey: must be",
    "X-Nsqext-type: other, a message header"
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
    assertRejected(
        binary("/pub?topic=t", "ce-long: " + "x".repeat(5000)), 400, "--max-header-size");
    assertRejected(binary("/mpub?topic=t", "ce-a: b"), 415, "UNSUPPORTED_EVENT_FORMAT");
    assertRejected(post("/mpub?topic=t", HEAD + "}", STRUCTURED), 415, "UNSUPPORTED_EVENT_FORMAT");
    assertRejected(
        post("/pub?topic=t", "[]", "Content-Type: application/cloudevents-batch+json"),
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
