package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.microsoft.playwright.Page;
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests cross-site requests from a page in a real browser. */
@HeraldOnly("has no such endpoints")
@Tag("long")
class ForeignPageTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static final String POST =
      """
      async urls => {
        for (const url of urls) await fetch(url, {method: 'POST', mode: 'no-cors', body: 'theirs'});
      }
      """;

  @Test
  void aCrossSitePageCanPublishButCannotReceiveOrFinish() throws Exception {
    String topic = BROKER.topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?channel=c&topic=" + topic);
    BROKER.http().post("/pub?topic=" + topic, "ours");
    HttpServer site = HttpServer.create(new InetSocketAddress("localhost", 0), 0);
    site.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, 0);
          exchange.getResponseBody().write("<!doctype html><title>x</title>".getBytes(UTF_8));
          exchange.close();
        });
    site.start();
    try (Browser browser = Browser.start()) {
      Page page =
          browser.open(
              InetSocketAddress.createUnresolved("localhost", site.getAddress().getPort()), "");
      String api = "http://127.0.0.1:" + BROKER.process().http().getPort();
      String query = "?wait=1s&channel=c&topic=" + topic;
      page.evaluate(
          POST,
          List.of(
              api + "/channel/receive" + query,
              api + "/channel/empty" + query,
              api + "/topic/delete" + query,
              api + "/pub?topic=" + topic));
    } finally {
      site.stop(0);
    }
    JsonNode channel = BROKER.http().channelStats(topic, "c");
    assertThat(channel.path("in_flight_count").asInt()).isZero();
    assertThat(channel.path("depth").asInt()).as("ours and theirs").isEqualTo(2);
  }
}
