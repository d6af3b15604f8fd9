package io.herald.common.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Servers with hostnames that the JDK accepts or rejects. */
class HttpUrlTest {
  @ParameterizedTest
  @CsvSource({
    "http://my_nsqd_1:4151/stats?topic=a, my_nsqd_1:4151",
    "http://user:pass_word@nsqd.1:4151, nsqd.1:4151",
    "http://my_nsqd_1, my_nsqd_1",
    "https://host.org:443/auth, host.org:443",
    "http://[::1]:4151/, [::1]:4151",
  })
  void theServerIsHostAndPort(String url, String server) {
    assertThat(HttpUrl.of(url).server()).isEqualTo(server);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "my_nsqd_1:4151",
        "ftp://host/",
        "http://",
        "http:///path",
        "http://my_nsqd_1:x/",
        "http://my_nsqd_1:65536/",
        "http://host:65536/",
        "http://a b/",
        "https://my_nsqd_1/"
      })
  void invalidUrlsAreRejected(String url) {
    assertThatThrownBy(() -> HttpUrl.of(url)).isInstanceOf(IllegalArgumentException.class);
  }

  /** {@code URI} rejects the name 127.1, but every machine can resolve it. */
  @Test
  void aRequestToSuchAHostUsesEveryPartOfTheUrl() throws Exception {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          String seen =
              exchange.getRequestURI() + " " + exchange.getRequestHeaders().get("Authorization");
          exchange.sendResponseHeaders(200, seen.length());
          exchange.getResponseBody().write(seen.getBytes(UTF_8));
          exchange.close();
        });
    server.start();
    try {
      String url = "http://ann:b%20c@127.1:" + server.getAddress().getPort() + "/a%2Fb?c=%23";
      assertThat(get(url)).isEqualTo("/a%2Fb?c=%23 [Basic YW5uOmIgYw==]");
    } finally {
      server.stop(0);
    }
  }

  @Test
  void anUnresolvableNameFailsLikeAnyOther() {
    assertThatThrownBy(() -> get("http://no_such_host:1/"))
        .hasCauseInstanceOf(ConnectException.class);
  }

  private static String get(String url) {
    Duration limit = Duration.ofMinutes(1);
    var client = new WebClient(WebClient.Servers.CONFIGURED, null, null, limit, Runnable::run);
    return new String(client.send(new WebRequest(url, limit)).join().body, UTF_8);
  }

  @ParameterizedTest
  @CsvSource({
    "https://hooks.example/services/T0/secret, https://hooks.example/...",
    "http://ann:secret@[::1]:80?secret, http://...@[::1]:80?...",
    "http://ann:sec/ret@host/, http://...",
    "hooks.example/secret, hooks.example/...",
    "http://my_host:9200/, http://my_host:9200/",
    "host:4181, host:4181",
    "'', ''"
  })
  void onlyTheServerIsShown(String url, String shown) {
    assertThat(HttpUrl.shown(url)).isEqualTo(shown);
  }
}
