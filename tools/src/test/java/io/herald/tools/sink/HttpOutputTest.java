package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.herald.client.ClientSettings;
import io.herald.client.TlsFiles;
import io.herald.common.http.HttpUrl;
import io.herald.testkit.Await;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Receipt;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Servers that respond but do not accept a message. */
class HttpOutputTest {
  private final Queue<String> stored = new ConcurrentLinkedQueue<>();
  private final AtomicInteger redirects = new AtomicInteger();
  private final AtomicInteger stalls = new AtomicInteger();
  private volatile int redirect;
  private volatile Headers headers;
  private HttpServer server;

  @BeforeEach
  void start() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::answer);
    server.start();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private void answer(HttpExchange exchange) throws IOException {
    if (stalls.getAndDecrement() > 0) {
      exchange.sendResponseHeaders(200, 10); // and nothing of the ten bytes
      return;
    }
    headers = exchange.getRequestHeaders();
    try (exchange) {
      String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
      boolean isPost = exchange.getRequestMethod().equals("POST");
      if (isPost
          && exchange.getRequestURI().getPath().equals("/old")
          && redirects.getAndDecrement() > 0) {
        exchange.getResponseHeaders().add("Location", "/new");
        exchange.sendResponseHeaders(redirect, -1);
      } else if (body.equals("bad")) {
        exchange.sendResponseHeaders(400, -1);
      } else {
        if (isPost) {
          stored.add(body);
        }
        exchange.sendResponseHeaders(200, -1);
      }
    }
  }

  private HttpOutput output(String path) {
    String url = "http://127.0.0.1:" + server.getAddress().getPort() + path;
    return NumberedInput.with(new HttpOutput("test"), "--post=" + url);
  }

  /** A client that turns the POST into a GET loses the body. */
  @ParameterizedTest
  @ValueSource(ints = {301, 302, 307, 308})
  void aMessageIsStoredOnlyIfTheServerReceivedIt(int status) throws Exception {
    redirect = status;
    redirects.set(2);
    assertThat(new NumberedInput(5, i -> "message " + i).moveTo(output("/old"))).isEmpty();
    assertThat(stored)
        .containsExactlyInAnyOrder("message 0", "message 1", "message 2", "message 3", "message 4");
  }

  /** {@code URI} finds no host or user with a name such as {@code my_web_1} or this one. */
  @Test
  void theServerGetsTheUserOfItsUrlWhateverItsName() throws Exception {
    String url = "http://ann:secret@127.1:" + server.getAddress().getPort();
    HttpOutput output = NumberedInput.with(new HttpOutput("test"), "--post=" + url);
    assertThat(new NumberedInput(1, i -> "message").moveTo(output)).isEmpty();
    assertThat(headers.getFirst("Authorization")).isEqualTo("Basic YW5uOnNlY3JldA==");
  }

  @Test
  void theKeyAndHeadersThatAreValidInHttpAreForwarded() throws Exception {
    HttpOutput output = output("/");
    output.open();
    output
        .write(
            List.of(
                NumberedInput.item(0, "message", Receipt.NONE)
                    .withKey("José 5+")
                    .withHeaders(Map.of("tenant", "shop 1", "no name", "x", "city", "Köln"))))
        .toCompletableFuture()
        .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    assertThat(headers.keySet()).filteredOn(name -> name.startsWith("X-")).hasSize(1);
    assertThat(headers).containsEntry("X-nsqext-tenant", List.of("shop 1"));
    assertThat(headers.getFirst("Herald-Key")).isEqualTo("Jos%C3%A9%205%2B");
  }

  @Test
  @Tag("long")
  void aServerThatStallsMidResponseIsRetried() throws Exception {
    stalls.set(1);
    String url = "http://127.0.0.1:" + server.getAddress().getPort();
    HttpOutput output =
        NumberedInput.with(
            new HttpOutput("test"),
            "--post=" + url,
            "--http-client-request-timeout=" + Await.shortTimeout().toMillis() + "ms");
    assertThat(new NumberedInput(1, i -> "message").moveTo(output)).isEmpty();
    assertThat(stored).containsOnly("message"); // a retry may time out as well
  }

  @Test
  void aMessageThatTheServerCannotUnderstandIsRejected() throws Exception {
    String url = "http://127.0.0.1:" + server.getAddress().getPort();
    HttpOutput output = NumberedInput.with(new HttpOutput("test"), "--post=" + url, "-n", "1");
    assertThat(new NumberedInput(3, i -> i == 1 ? "bad" : "good").moveTo(output))
        .containsOnlyKeys("bad")
        .containsValue("got status code 400");
    assertThat(stored).containsExactly("good", "good");
  }

  @ParameterizedTest
  @CsvSource({
    "400, Client sent an HTTP request to an HTTPS server., SUSPECT",
    "400, cannot parse: user unauthorized, SUSPECT",
    "401, no, DESTINATION",
    "403, no, UNANSWERED",
    "404, no, DESTINATION",
    "413, no, MESSAGE",
    "415, no, DESTINATION",
    "418, no, DESTINATION",
    "500, no, EITHER"
  })
  void onlyAnErrorAboutTheMessageRejectsIt(int status, String text, Fault fault) throws Exception {
    server.createContext("/error", exchange -> respond(exchange, status, text));
    HttpOutput output = output("/error");
    output.open();

    assertThat(write(output)).extracting(Output.Failure::fault).containsExactly(fault);
  }

  @ParameterizedTest
  @CsvSource({
    "--post=%s, 301",
    "--post=%s, 302",
    "--post=%s, 303",
    "--post=%s, 307",
    "--get=%s?m=%%s, 302",
    "--get=%s/%%s, 302"
  })
  void aLoginPageHasNotStoredTheMessage(String option, int status) throws Exception {
    server.createContext("/login", exchange -> respond(exchange, 200, "<html>Sign in"));
    server.createContext(
        "/guarded",
        exchange -> {
          exchange.getResponseHeaders().add("Location", "/login");
          respond(exchange, status, "moved");
        });
    String url = "http://127.0.0.1:" + server.getAddress().getPort() + "/guarded";
    HttpOutput output = NumberedInput.with(new HttpOutput("test"), option.formatted(url));
    output.open();

    assertThat(write(output)).extracting(Output.Failure::fault).containsExactly(Fault.DESTINATION);
  }

  @Test
  void aRotatedHeaderAndCaNeedNoRestart(@TempDir Path directory) throws Exception {
    TestCertificates authority = TestCertificates.create("new");
    authority.issue("server", KeyKind.EC_P256).writeTo(directory);
    HttpsServer secure = HttpsServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    secure.setHttpsConfigurator(
        new HttpsConfigurator(
            TlsFiles.context(
                ClientSettings.DEFAULTS
                    .with(ClientSettings.TLS_CERT, Optional.of(directory.resolve("cert.pem")))
                    .with(ClientSettings.TLS_KEY, Optional.of(directory.resolve("key.pem"))))));
    secure.createContext("/", this::answer);
    secure.start();
    try {
      Path trusted = directory.resolve("trusted.pem");
      TestCertificates.create("old").writeCa(trusted);
      Path header = Files.writeString(directory.resolve("header"), "Token: old");
      HttpOutput output =
          NumberedInput.with(
              new HttpOutput("test"),
              "--post=https://127.0.0.1:" + secure.getAddress().getPort(),
              "--tls-root-ca-file=" + trusted,
              "--header=@" + header);
      output.open();
      Await.until(
          "the old CA is in use",
          () -> String.valueOf(catchThrowable(() -> write(output))).contains("unknown CA"));

      Files.writeString(header, "Token: new");
      authority.writeCa(trusted);

      Await.until(
          "the server gets the new token",
          () ->
              catchThrowable(() -> write(output)) == null
                  && headers.getFirst("Token").equals("new"));
    } finally {
      secure.stop(0);
    }
  }

  private static void respond(HttpExchange exchange, int status, String text) throws IOException {
    try (exchange) {
      exchange.sendResponseHeaders(status, text.length());
      exchange.getResponseBody().write(text.getBytes(UTF_8));
    }
  }

  private static List<Output.Failure> write(Output output) throws Exception {
    return output
        .write(List.of(NumberedInput.item(0, "message", Receipt.NONE)))
        .toCompletableFuture()
        .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
  }

  @ParameterizedTest
  @CsvSource({"127.0.0.1, Bearer secret", "127.1,"})
  void aRedirectKeepsTheCredentialsOnlyForTheSameHostName(String host, String expected)
      throws Exception {
    int port = server.getAddress().getPort();
    server.createContext(
        "/moved",
        exchange -> {
          exchange.getResponseHeaders().add("Location", "http://" + host + ":" + port + "/new");
          respond(exchange, 307, "moved");
        });
    HttpOutput output =
        NumberedInput.with(
            new HttpOutput("test"),
            "--post=http://127.0.0.1:" + port + "/moved",
            "--header=Authorization: Bearer secret");
    output.open();

    assertThat(write(output)).isEmpty();
    assertThat(stored).containsExactly("message");
    assertThat(headers.getFirst("Authorization")).isEqualTo(expected);
  }

  @Test
  void aRedirectThatJavaCannotFollowIsNamed() throws Exception {
    server.createContext(
        "/moved",
        exchange -> {
          exchange.getResponseHeaders().add("Location", "https://my_web_1/");
          exchange.sendResponseHeaders(307, -1);
        });
    assertThat(problem(output("/moved"))).endsWith("; use the target URL directly");
  }

  @ParameterizedTest
  @CsvSource({"http://127.0.0.1:1/, connection refused", "http://nowhere.invalid/, unknown host"})
  void connectionFailuresHaveReadableMessages(String url, String problem) throws Exception {
    HttpOutput output = NumberedInput.with(new HttpOutput("test"), "--post=" + url);
    assertThat(problem(output)).isEqualTo(url + ": " + problem);
  }

  /** Why it cannot write. */
  private static String problem(HttpOutput output) throws Exception {
    output.open();
    Throwable failure = catchThrowable(() -> write(output));
    return failure.getCause().getMessage();
  }

  @ParameterizedTest
  @ValueSource(strings = {"X", "X-Na me: value", "Content-Length: 5"})
  void aWrongHeaderIsRejectedAtTheStart(String header) {
    HttpOutput output =
        NumberedInput.with(new HttpOutput("test"), "--post=http://x/", "--header=" + header);
    assertThatThrownBy(output::open)
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageStartingWith("--header");
  }

  @Test
  void aFixedNameThatNoMessageCanUseIsRejectedAtTheStart() {
    List<Output> outputs =
        List.of(
            NumberedInput.with(new TopicOutput(), "--nsqd-tcp-address=x:1", "orders/eu"),
            NumberedInput.with(new ElasticsearchOutput(), "--url=http://x", "--index=orders/eu"),
            NumberedInput.with(
                new KafkaOutput(), "--bootstrap-server=x:1", "--topic-prefix=orders/eu"),
            NumberedInput.with(
                new KafkaOutput(), "--bootstrap-server=x:1", "--topic-map=a=orders/eu"));
    for (Output output : outputs) {
      assertThatIllegalArgumentException()
          .isThrownBy(output::check)
          .withMessageContaining("orders/eu");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"search:8080/events", "localhost", "http://", "http://a b/"})
  void aWrongUrlIsRejectedAtTheStart(String url) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> NumberedInput.with(new HttpOutput("test"), "--post=" + url).open())
        .withMessageStartingWith(HttpUrl.shown(url) + " is not a URL");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> NumberedInput.with(new ElasticsearchOutput(), "--url=" + url).open())
        .withMessageStartingWith(HttpUrl.shown(url) + " is not a URL");
  }
}
