package io.herald.multijvm.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.github.brainlag.nsq.NSQConfig;
import com.github.brainlag.nsq.NSQConsumer;
import com.github.brainlag.nsq.NSQProducer;
import com.github.brainlag.nsq.lookup.DefaultNSQLookup;
import com.sproutsocial.nsq.Client;
import com.sproutsocial.nsq.Config;
import com.sproutsocial.nsq.Publisher;
import com.sproutsocial.nsq.Subscriber;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.tls.TestCertificates;
import io.netty.handler.ssl.SslContextBuilder;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests a round trip with clients from Maven Central over each transport that they can negotiate:
 * all of them for nsq-j, and TLS for nsq-client (on Netty).
 */
abstract class ThirdPartyTransportScenario {
  private static final int MESSAGES = 200;
  private static final int SINGLE = 20;
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Set<String> received = ConcurrentHashMap.newKeySet();
  private final BrokerProcess node;
  private final TestCertificates authority;
  private final HttpProbe http;

  ThirdPartyTransportScenario(BrokerProcess node, TestCertificates authority) {
    this.node = node;
    this.authority = authority;
    this.http = new HttpProbe(node.http());
  }

  @ParameterizedTest
  @EnumSource(names = {"TLS_1_3", "SNAPPY", "DEFLATE", "TLS_SNAPPY", "TLS_DEFLATE"})
  void nsqJMakesARoundTrip(TransportMode mode) throws Exception {
    String topic = create("nsq-j", mode);
    Client client = new Client();
    client.setSSLSocketFactory(authority.clientContext().getSocketFactory());
    Config config = new Config();
    config.setTlsV1(mode.isTls());
    config.setSnappy(mode.isSnappy());
    config.setDeflate(mode.isDeflate());
    Subscriber subscriber = new Subscriber(client, 1, 10, text(node.lookupHttp()));
    subscriber.setConfig(config);
    subscriber.subscribe(
        topic,
        "channel",
        50,
        message -> {
          received.add(new String(message.getData(), UTF_8));
          message.finish();
        });
    Publisher publisher = new Publisher(client, text(node.tcp()), null);
    publisher.setConfig(config);
    for (int i = 0; i < SINGLE; i++) {
      publisher.publish(topic, body(i));
    }
    publisher.publish(topic, IntStream.range(SINGLE, MESSAGES).mapToObj(this::body).toList());
    awaitAll(topic, mode);
    client.stop();
  }

  /** Its compression support removes the frame decoder, so it reads only one frame per buffer. */
  @Test
  void nsqClientMakesARoundTripOverTls() throws Exception {
    String topic = create("nsq-client", TransportMode.TLS_1_3);
    NSQConsumer consumer =
        new NSQConsumer(
                lookup(),
                topic,
                "channel",
                message -> {
                  received.add(new String(message.getMessage(), UTF_8));
                  message.finished();
                },
                config())
            .setMessagesPerBatch(50)
            .start();
    NSQProducer producer =
        new NSQProducer()
            .addAddress(node.tcp().getHostString(), node.tcp().getPort())
            .setConfig(config())
            .start();
    for (int i = 0; i < MESSAGES; i++) {
      producer.produce(topic, body(i));
    }
    awaitAll(topic, TransportMode.TLS_1_3);
    producer.shutdown();
    consumer.shutdown();
  }

  private NSQConfig config() throws Exception {
    NSQConfig config = new NSQConfig();
    config.setSslContext(
        SslContextBuilder.forClient()
            .trustManager(authority.certificate())
            .endpointIdentificationAlgorithm(null) // it gives Netty no hostname to verify
            .build());
    return config;
  }

  private DefaultNSQLookup lookup() {
    DefaultNSQLookup lookup = new DefaultNSQLookup();
    lookup.addLookupAddress(node.lookupHttp().getHostString(), node.lookupHttp().getPort());
    return lookup;
  }

  private String create(String client, TransportMode mode) throws Exception {
    String topic = client + "-" + mode;
    http.post("/topic/create?topic=" + topic);
    HttpProbe lookup = new HttpProbe(node.lookupHttp());
    Await.until(
        "lookup knows the topic",
        LIMIT,
        () -> lookup.get("/lookup?topic=" + topic).status(),
        status -> status == 200);
    return topic;
  }

  /** Waits until all messages have arrived over the requested transport. */
  private void awaitAll(String topic, TransportMode mode) throws Exception {
    Await.until("all messages have come", LIMIT, received::size, count -> count == MESSAGES);
    Await.until(
        "all messages are finished",
        LIMIT,
        () -> http.channelStats(topic, "channel"),
        stats -> stats.path("in_flight_count").asInt() == 0);
    JsonNode shown = http.channelStats(topic, "channel").path("clients").path(0);
    assertThat(shown.path("tls").asBoolean()).as("tls").isEqualTo(mode.isTls());
    assertThat(shown.path("snappy").asBoolean()).as("snappy").isEqualTo(mode.isSnappy());
    assertThat(shown.path("deflate").asBoolean()).as("deflate").isEqualTo(mode.isDeflate());
    assertThat(node.loggedFailures()).isEmpty();
  }

  private byte[] body(int number) {
    return ("message " + number + " " + "x".repeat(number * 50)).getBytes(UTF_8);
  }

  private static String text(InetSocketAddress address) {
    return address.getHostString() + ":" + address.getPort();
  }
}
