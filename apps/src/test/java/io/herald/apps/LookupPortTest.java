package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.ClientSettings;
import io.herald.client.Lookup;
import io.herald.config.Endpoint;
import io.herald.config.SettingsLoader;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.tools.pipe.ServerOptions;
import io.herald.tools.source.BrokerOptions;
import java.io.DataOutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** How a node's lookup port reflects and affects its own broker. */
class LookupPortTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @TempDir private Path directory;

  private final HttpClient http = HttpClient.newHttpClient();
  private RunningNode node;

  private void start(String host) throws Exception {
    node =
        Node.start(
            SettingsLoader.load(
                List.of(
                    "--tcp-address=127.0.0.1:0",
                    "--http-address=" + new Endpoint(host, 0),
                    "--lookup-tcp-address=127.0.0.1:0",
                    "--lookup-http-address=127.0.0.1:0",
                    "--broadcast-address=" + host,
                    "--data-path=" + directory),
                Map.of()));
  }

  @AfterEach
  void stop() throws Exception {
    if (node != null) {
      node.stop().run();
    }
  }

  @Test
  void aTopicThatWasDeletedHereIsListedWithTheNextPublish() throws Exception {
    start("127.0.0.1");
    post(node.http(), "/topic/create?topic=t", "");
    post(node.http(), "/channel/create?topic=t&channel=c", "");
    awaitListed("/lookup?topic=t", "\"channels\":[\"c\"]");
    post(node.lookupHttp().orElseThrow(), "/topic/delete?topic=t", "");
    assertThat(get(node.lookupHttp().orElseThrow(), "/lookup?topic=t").statusCode()).isEqualTo(404);

    post(node.http(), "/pub?topic=t", "again");
    awaitListed("/lookup?topic=t", "\"channels\":[\"c\"]");
    awaitListed("/lookup?topic=t", "\"tcp_port\":" + node.tcp().port());
  }

  @Test
  void aCommandWithAServerIgnoresRegisteredNsqds() throws Exception {
    start("127.0.0.1");
    post(node.http(), "/topic/create?topic=t", "");
    awaitListed("/lookup?topic=t", "\"tcp_port\":" + node.tcp().port());
    String identity =
        "{\"broadcast_address\":\"nsqd\",\"tcp_port\":1,\"http_port\":2,\"version\":\"1.3.0\"}";
    try (Socket nsqd = new Socket("127.0.0.1", node.lookupTcp().orElseThrow().port())) {
      var out = new DataOutputStream(nsqd.getOutputStream());
      out.writeBytes("  V1IDENTIFY\n");
      out.writeInt(identity.length());
      out.writeBytes(identity + "REGISTER t\n");
      awaitListed("/lookup?topic=t", "\"nsqd\"");

      String url = "http://" + node.http();
      String own = "127.0.0.1:" + node.tcp().port();
      assertThat(new Lookup(url, ClientSettings.DEFAULTS).brokersToPublish())
          .containsOnlyKeys(own, "nsqd:1");
      Lookup filtered = new Lookup(Lookup.withoutNsqds(url), ClientSettings.DEFAULTS);
      assertThat(filtered.brokersToPublish()).containsOnlyKeys(own);
      assertThat(filtered.brokersOf("t")).containsExactly(own);

      BrokerOptions brokers =
          BrokerOptions.of(CommandLine.populateCommand(new ServerOptions(Map.of()), "-s", url));
      var unused = brokers.connect(ClientSettings.DEFAULTS, List.of());
      assertThat(brokers.brokers()).containsExactly(own);
    }
  }

  @Test
  void anIpv6AddressHasBracketsBeforeThePort() throws Exception {
    start("::1");
    post(node.http(), "/topic/create?topic=t", "");
    awaitListed("/lookup?topic=t", "\"remote_address\":\"[::1]:" + node.tcp().port() + "\"");
    awaitListed("/lookup?topic=t", "\"broadcast_address\":\"::1\"");
    awaitListed("/cluster", "\"http_address\":\"[::1]:" + node.http().port() + "\"");

    post(node.http(), "/pub?topic=t", "one");
    assertThat(get(node.http(), "/message/search?topic=t").body())
        .contains("\"published_by\":\"[::1]:");

    post(
        node.lookupHttp().orElseThrow(),
        "/topic/tombstone?topic=t&node=[::1]:" + node.http().port(),
        "");
    awaitListed("/lookup?topic=t", "\"producers\":[]");
  }

  @Test
  @Tag("long")
  void aNodeThatDrainsUntilItIsEmptyEndsWithTheLastMessage() throws Exception {
    start("127.0.0.1");
    post(node.http(), "/channel/create?topic=t&channel=c", "", 404);
    post(node.http(), "/topic/create?topic=t", "");
    post(node.http(), "/channel/create?topic=t&channel=c", "");
    post(node.http(), "/pub?topic=t", "one");
    post(node.http(), "/pub?topic=t&defer=2000", "two");

    post(node.lookupHttp().orElseThrow(), "/cluster/drain?until=empty", "");
    assertThat(post(node.http(), "/pub?topic=t", "three", 503)).contains("draining");
    assertThat(get(node.http(), "/ready").statusCode()).isEqualTo(200);
    assertThat(get(node.http(), "/ready?access=w").body()).contains("finished the messages of t");
    try (NsqConnection consumer =
        NsqConnection.open(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), node.tcp().port()))) {
      consumer.readTimeout(TIMEOUT);
      consumer.sub("t", "c");
      consumer.rdy(1);
      for (String body : List.of("one", "two")) {
        var message = consumer.delivery(TIMEOUT).orElseThrow();
        assertThat(message.text()).isEqualTo(body);
        assertThat(node.ended().toCompletableFuture()).isNotDone();
        consumer.fin(message.id());
      }
      node.ended().toCompletableFuture().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }
  }

  private void awaitListed(String path, String text) throws Exception {
    Await.until(
        path + " has " + text,
        () -> get(node.lookupHttp().orElseThrow(), path).body(),
        body -> body.contains(text));
  }

  private HttpResponse<String> get(Endpoint site, String path) throws Exception {
    return http.send(request(site, path).GET().build(), BodyHandlers.ofString());
  }

  private void post(Endpoint site, String path, String body) throws Exception {
    post(site, path, body, 200);
  }

  private String post(Endpoint site, String path, String body, int status) throws Exception {
    HttpRequest request = request(site, path).POST(BodyPublishers.ofString(body)).build();
    HttpResponse<String> answer = http.send(request, BodyHandlers.ofString());
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(status);
    return answer.body();
  }

  private static HttpRequest.Builder request(Endpoint site, String path) {
    String target = path.replace("[", "%5B").replace("]", "%5D");
    return HttpRequest.newBuilder(URI.create("http://" + site + target))
        .timeout(Await.scaled(TIMEOUT));
  }
}
