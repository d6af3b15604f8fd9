package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.testkit.Await;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Receipt;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code Retry-After} and redirects, through the outputs that use HTTP. */
class HttpSenderTest {
  private static final String SUCCESS = "{\"errors\":false}";
  private static final Item ITEM = NumberedInput.item(0, "{}", Receipt.NONE);

  private final List<String> requests = new CopyOnWriteArrayList<>();
  private HttpServer server;
  private String base;

  @BeforeEach
  void start() throws IOException {
    server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.start();
    base = "http://127.0.0.1:" + server.getAddress().getPort();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  /** {@code header} is a name and a value, or nothing. */
  private void serve(String path, int status, String body, String... header) {
    server.createContext(path, exchange -> respond(exchange, path, status, body, header));
  }

  private void respond(HttpExchange exchange, String path, int status, String body, String[] header)
      throws IOException {
    try (exchange) {
      exchange.getRequestBody().readAllBytes();
      boolean hasToken = exchange.getRequestHeaders().containsKey("Token");
      requests.add(exchange.getRequestMethod() + " " + path + (hasToken ? " with token" : ""));
      if (header.length > 0) {
        exchange.getResponseHeaders().add(header[0], header[1]);
      }
      exchange.sendResponseHeaders(status, 0);
      exchange.getResponseBody().write(body.getBytes(UTF_8));
    }
  }

  private Output open(String kind, String path) throws Exception {
    String url = base + path;
    return switch (kind) {
      case "http" -> http("--post=" + url);
      case "otlp" -> opened(NumberedInput.with(new OtlpOutput(), "--url=" + url));
      default -> opened(NumberedInput.with(new ElasticsearchOutput(), "--url=" + url));
    };
  }

  private static Output http(String... options) throws Exception {
    return opened(NumberedInput.with(new HttpOutput("test"), options));
  }

  private static Output opened(Output output) throws Exception {
    output.open();
    return output;
  }

  private static List<Output.Failure> write(Output output) throws Exception {
    return output
        .write(List.of(ITEM))
        .toCompletableFuture()
        .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "http | 429 | 600 | 600",
        "otlp | 503 | 600 | 600",
        "elasticsearch | 429 | 600 | 600",
        "http | 502 | 999999999999999999 | 3600",
        "http | 503 | Fri, 31 Dec 2060 23:59:59 GMT | 3600",
        "http | 503 | Friday, 31-Dec-60 23:59:59 GMT | 3600",
        "http | 503 | Fri Dec  3 23:59:59 2060 | 3600"
      })
  void nothingIsSentUntilRetryAfterHasPassed(String kind, int status, String header, int seconds)
      throws Exception {
    serve("/busy", status, "", "Retry-After", header);
    Output output = open(kind, "/busy");

    assertThatThrownBy(() -> write(output)).hasMessageContaining("waits " + seconds + " s");
    assertThatThrownBy(() -> write(output)).hasCauseInstanceOf(Output.RetryLaterException.class);
    assertThat(requests).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"soon", "-5", "0", "Thu, 01 Jan 1970 00:00:09 GMT"})
  void aMalformedOrPastRetryAfterLeavesTheUsualBackoff(String header) throws Exception {
    serve("/busy", 429, "", "Retry-After", header);

    assertThat(write(open("http", "/busy")))
        .extracting(Output.Failure::fault)
        .containsExactly(Fault.DESTINATION);
  }

  @Test
  void anAddressThatRefusesEverythingGetsNoMessageRejected() throws Exception {
    serve("/broken", 400, "");
    serve("/fine", 200, "");
    var output =
        NumberedInput.with(
            new HttpOutput("test"),
            "--post=" + base + "/broken",
            "--post=" + base + "/fine",
            "--mode=round-robin");

    assertThat(new NumberedInput(200, i -> "line " + i).moveTo(output)).isEmpty();
  }

  @Test
  void onlyTheAddressThatAskedForAPauseGetsOne() throws Exception {
    serve("/busy", 429, "", "Retry-After", "600");
    serve("/free", 200, "");
    Output output =
        http("--post=" + base + "/busy", "--post=" + base + "/free", "--mode=round-robin");

    assertThatThrownBy(() -> write(output)).hasCauseInstanceOf(Output.RetryLaterException.class);
    assertThat(write(output)).isEmpty();
    assertThat(write(output)).isEmpty();
    assertThat(requests).containsExactly("POST /busy", "POST /free", "POST /free");
  }

  @Test
  void aMulticastIsRepeatedOnlyWhereItFailed() throws Exception {
    serve("/down", 503, "");
    serve("/up", 200, "");
    Output output = http("--post=" + base + "/down", "--post=" + base + "/up", "--mode=multicast");

    assertThat(write(output)).hasSize(1);
    assertThat(write(output)).hasSize(1);
    assertThat(requests).containsExactlyInAnyOrder("POST /down", "POST /up", "POST /down");
  }

  @ParameterizedTest
  @CsvSource({"http, 301", "otlp, 307", "elasticsearch, 308", "elasticsearch, 301"})
  void aMovedReceiverGetsThePost(String kind, int status) throws Exception {
    serve("/old", status, "", "Location", "/new");
    serve("/new", 200, SUCCESS);

    assertThat(write(open(kind, "/old"))).isEmpty();
    assertThat(requests).containsExactly("POST /old", "POST /new");
  }

  @ParameterizedTest
  @CsvSource({"otlp, 307", "otlp, 303", "elasticsearch, 307", "elasticsearch, 302"})
  void aLoginGetsNoBatchAndFinishesNone(String kind, int status) throws Exception {
    serve("/old", status, "", "Location", "/login");
    serve("/login", 200, SUCCESS);
    Output output = open(kind, "/old");

    assertThatThrownBy(() -> write(output)).hasMessageContaining("check the credentials");
    assertThat(requests).containsExactly("POST /old");
  }

  @ParameterizedTest
  @CsvSource({
    "303, /result, 200, {}, true",
    "303, /result, 404, gone, true",
    "303, /result, 200, <html><h1>Thanks</h1><a href=/login>Log in</a>, true",
    "303, /result, 200, <html><form><input type=password>, false",
    "303, /result, 200, <html><title>Please sign in</title>, false",
    "303, /result, 401, who, false",
    "303, /result, 403, write-only token, true",
    "303, /result, 403, <html>Forbidden, false",
    "303, /users/sign_in, 200, {}, false",
    "302, /orders/1, 200, {}, true",
    "302, /orders/2, 405, use POST, false",
    "302, /orders/v2, 200, {}, false",
    "302, /maintenance, 200, {}, false"
  })
  void aRedirectToTheResultOfAPostFinishesIt(
      int status, String location, int resultStatus, String result, boolean isStored)
      throws Exception {
    serve("/orders", status, "", "Location", location);
    serve(location, resultStatus, result);

    assertThat(write(open("http", "/orders"))).hasSize(isStored ? 0 : 1);
    assertThat(requests).filteredOn(each -> each.startsWith("POST")).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({"{}, true", "<html>Welcome, false"})
  void aResultOnAnotherHostGetsNoHeadersAndMustNotBeAWebPage(String result, boolean isStored)
      throws Exception {
    serve("/orders", 303, "", "Location", base.replace("127.0.0.1", "127.1") + "/result");
    serve("/result", 200, result);

    assertThat(write(http("--post=" + base + "/orders", "--header=Token: secret")))
        .hasSize(isStored ? 0 : 1);
    assertThat(requests).containsExactly("POST /orders with token", "GET /result");
  }
}
