package io.herald.multijvm.integrations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.cloudevents.CloudEvent;
import io.cloudevents.core.data.BytesCloudEventData;
import io.cloudevents.core.v1.CloudEventBuilder;
import io.cloudevents.http.HttpMessageFactory;
import io.cloudevents.jackson.JsonFormat;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.PipeProcess;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.net.URI;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the official CloudEvents SDK publishes, it reads back unchanged from an envelope. */
@HeraldOnly("has no headers or envelopes")
@Tag("long")
public class CloudEventsSdkTest {
  private static final JsonFormat FORMAT = new JsonFormat();

  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private final String topic = BROKER.topic();

  public static CloudEventBuilder event() {
    return new CloudEventBuilder()
        .withId("17")
        .withSource(URI.create("https://shop.example/a%20b%2Fc"))
        .withType("order.placed");
  }

  private static List<CloudEvent> events(boolean isStructured) {
    byte[] json = "{\"é\":[1,null]}".getBytes(UTF_8);
    List<CloudEventBuilder> all =
        new ArrayList<>(
            List.of(
                event(),
                event().withDataContentType("text/plain"),
                event().withData("text/plain", "17".getBytes(UTF_8)),
                event().withData("image/png", new byte[] {0, -1, '\n'}),
                event().withData("application/json", "\"text\"".getBytes(UTF_8)),
                event()
                    .withData("application/json", json)
                    .withSubject("100% \"sure\"")
                    .withTime(OffsetDateTime.parse("2026-11-26T13:00:00.123456789+05:30"))
                    .withDataSchema(URI.create("urn:order"))
                    .withExtension("partitionkey", "alice")
                    .withExtension("headers", "1")
                    .withExtension("anameofmorethantwentyletters", "a+b")));
    for (String type :
        List.of(
            "application/json;charset=utf-8",
            "application/vnd.api+json",
            "application/octet-stream",
            "text/plain; charset=utf-8",
            "text/CSV; charset=ISO-8859-1",
            "application/xml")) {
      all.add(event().withData(type, json));
    }
    if (isStructured) { // HTTP headers have no types
      all.add(event().withExtension("count", 3).withExtension("urgent", true).withSubject("€"));
    } else { // the SDK's own JSON format does not preserve these
      all.add(event().withData(json));
      all.add(event().withData("application/json", "{broken".getBytes(UTF_8)));
    }
    return all.stream().map(CloudEventBuilder::build).toList();
  }

  /** Publishes an event, and returns the body of the request. */
  public static byte[] publish(HttpProbe http, String query, CloudEvent event, boolean isStructured)
      throws Exception {
    Map<String, String> headers = new HashMap<>(Map.of("traceparent", "of-the-request"));
    AtomicReference<byte[]> written = new AtomicReference<>();
    var writer = HttpMessageFactory.createWriter(headers::put, written::set);
    if (isStructured) {
      writer.writeStructured(event, FORMAT);
    } else {
      writer.writeBinary(event);
    }
    byte[] body = Objects.requireNonNullElse(written.get(), new byte[0]);
    assertThat(http.postWith(headers, "/pub?" + query, body).text()).isEqualTo("OK");
    return body;
  }

  public static CloudEvent parse(String json) {
    return FORMAT.deserialize(
        json.getBytes(UTF_8), data -> BytesCloudEventData.wrap(data.toBytes()));
  }

  private static void addEnvelope(String topic, String channel) throws Exception {
    BROKER.http().change("/topic/create?topic=" + topic);
    BROKER.http().change("/channel/create?topic=" + topic + "&channel=" + channel);
    BROKER
        .http()
        .change("/channel/config?envelope=cloudevents&topic=" + topic + "&channel=" + channel);
  }

  private static NsqConnection consumer(String topic, String channel, String identify)
      throws Exception {
    NsqConnection consumer = BROKER.connect();
    consumer.identify(identify);
    consumer.sub(topic, channel);
    consumer.rdy(100);
    return consumer;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anEnvelopeDeliversTheEventAndAPlainChannelTheBody(boolean isStructured) throws Exception {
    addEnvelope(topic, "c");
    try (NsqConnection envelope = consumer(topic, "c", "{}");
        NsqConnection plain = consumer(topic, "plain", "{}")) {
      for (CloudEvent event : events(isStructured)) {
        byte[] body = publish(BROKER.http(), "topic=" + topic, event, isStructured);
        ReceivedMessage delivered = envelope.delivery();
        assertThat(parse(delivered.text())).isEqualTo(event);
        assertThat(plain.delivery().body()).isEqualTo(body.length > 0 ? body : delivered.body());
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aConsumerCanFilterByType(boolean isStructured) throws Exception {
    addEnvelope(topic, "c");
    String filter =
        "{\"ext_filter\":{\"type\":1,\"filter_ext_key\":\"type\",\"filter_data\":\"paid\"}}";
    try (NsqConnection consumer = consumer(topic, "c", filter)) {
      for (String type : List.of("placed", "paid")) {
        publish(
            BROKER.http(),
            "topic=" + topic,
            event().withType(type).withData(new byte[] {'1'}).build(),
            isStructured);
      }
      assertThat(parse(consumer.delivery().text()).getType()).isEqualTo("paid");
    }
  }

  @Test
  void forwardingDoesNotDropTheAttributes() throws Exception {
    var response =
        BROKER
            .http()
            .postWith(Map.of("ce-id", "1"), "/pub?cluster=true&topic=" + topic, new byte[1]);
    assertThat(response.text()).contains("not supported with CloudEvents");
  }

  @Test
  void aPipeCopiesEventsFromEitherKindOfChannel() throws Exception {
    String copy = BROKER.topic();
    addEnvelope(topic, "pipe");
    addEnvelope(copy, "c");
    String node = "--nsqd-tcp-address=127.0.0.1:" + BROKER.process().tcp().getPort();
    try (PipeProcess pipe =
            new PipeProcess(List.of("from", "topic", topic, node, "to", "topic", copy, node));
        NsqConnection consumer = consumer(copy, "c", "{}")) {
      consumer.readTimeout(Await.scaled(Duration.ofMinutes(1)));
      for (String envelope : List.of("cloudevents", "")) {
        BROKER
            .http()
            .change("/channel/config?channel=pipe&topic=" + topic + "&envelope=" + envelope);
        for (boolean isStructured : new boolean[] {false, true}) {
          List<CloudEvent> events = new ArrayList<>(events(isStructured));
          events.add(event().withId("1".repeat(65_000)).withData("a/b", new byte[1]).build());
          for (CloudEvent event : events) {
            publish(BROKER.http(), "topic=" + topic, event, isStructured);
            assertThat(parse(consumer.delivery().text())).isEqualTo(event);
          }
        }
      }
      assertThat(pipe.stop()).isZero();
    }
  }

  @Test
  void aDeadLetterDoesNotPassForItsEvent() throws Exception {
    String dead = topic + ".c.dead";
    addEnvelope(dead, "c");
    try (NsqConnection failing = consumer(topic, "c", "{}");
        NsqConnection letters = consumer(dead, "c", "{}")) {
      publish(BROKER.http(), "topic=" + topic, event().withData(new byte[] {'1'}).build(), false);
      failing.send("REQ " + failing.delivery().id() + " 0 dead=no\n");
      assertThat(parse(letters.delivery().text()).getSource()).hasToString("/topics/" + dead);
    }
  }
}
