package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Receipt;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Receivers that do not accept everything. */
class OtlpOutputTest {
  private final Queue<String> stored = new ConcurrentLinkedQueue<>();
  private final Queue<Integer> statuses = new ConcurrentLinkedQueue<>(); // of the next responses
  private final List<Long> arrivals = new CopyOnWriteArrayList<>();
  private volatile byte[] success = new byte[0];
  private volatile Headers headers;
  private HttpServer server;

  @BeforeEach
  void start() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/v1/logs", this::respond);
    server.start();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      arrivals.add(System.nanoTime());
      headers = exchange.getRequestHeaders();
      InputStream in = exchange.getRequestBody();
      List<String> bodies =
          ExportLogsServiceRequest.parseFrom(
                  headers.containsKey("Content-Encoding") ? new GZIPInputStream(in) : in)
              .getResourceLogs(0)
              .getScopeLogs(0)
              .getLogRecordsList()
              .stream()
              .map(each -> each.getBody().getStringValue())
              .toList();
      int status =
          Objects.requireNonNullElse(
              statuses.poll(), bodies.size() > 4 ? 413 : bodies.contains("bad") ? 400 : 200);
      if (status == 200) {
        stored.addAll(bodies);
      }
      exchange.getResponseHeaders().add("Retry-After", "2");
      exchange.sendResponseHeaders(status, 0);
      exchange
          .getResponseBody()
          .write(status == 200 ? success : OtlpEncoding.PROTOBUF.status("why"));
    }
  }

  private OtlpOutput output(String... options) {
    String url = "--url=http://127.0.0.1:" + server.getAddress().getPort();
    return NumberedInput.with(
        new OtlpOutput(), Stream.concat(Stream.of(url), Stream.of(options)).toArray(String[]::new));
  }

  private List<Output.Failure> writeTwo(String... options) throws Exception {
    OtlpOutput output = output(options);
    output.open();
    return output
        .write(
            List.of(
                NumberedInput.item(0, "a", Receipt.NONE), NumberedInput.item(1, "b", Receipt.NONE)))
        .toCompletableFuture()
        .get();
  }

  @Test
  void thePipeWaitsAsToldAndSplitsRequestsUntilOnlyTheBadRecordIsLeft() throws Exception {
    statuses.add(429);

    assertThat(new NumberedInput(9, i -> i == 6 ? "bad" : "" + i).moveTo(output("--parallel=1")))
        .containsExactly(Map.entry("bad", "got status code 400 why"));

    assertThat(String.join("", stored)).isEqualTo("01234578");
    assertThat(Duration.ofNanos(arrivals.get(1) - arrivals.get(0)))
        .isGreaterThanOrEqualTo(Duration.ofSeconds(2));
    assertThat(headers.getFirst("Content-Encoding")).isEqualTo("gzip");
  }

  @ParameterizedTest
  @ValueSource(ints = {302, 403, 404, 429, 500, 502, 503, 504})
  void anErrorThatIsNotAboutTheRecordsIsRetried(int status) {
    statuses.add(status);

    assertThatThrownBy(this::writeTwo)
        .hasCauseInstanceOf(IOException.class)
        .hasMessageContaining(status + " why");
  }

  @ParameterizedTest
  @EnumSource
  void aPartialSuccessIsNeitherRetriedNorLost(OtlpEncoding encoding) throws Exception {
    success = encoding.response(1, "too old");

    assertThat(writeTwo())
        .hasSize(2)
        .allMatch(
            each ->
                each.isFinal()
                    && each.reason().endsWith("1 of the 2 records in its request: too old"));
  }

  @Test
  void aWarningIsASuccessButAWebPageIsNot() throws Exception {
    success = "{\"partialSuccess\":{\"errorMessage\":\"deprecated\"}}".getBytes(UTF_8);
    assertThat(writeTwo("--compress=none", "--header=Tenant: shop")).isEmpty();
    assertThat(headers.getFirst("Tenant")).isEqualTo("shop");
    assertThat(headers.getFirst("Content-Encoding")).isNull();

    success = "<html>Sign in".getBytes(UTF_8);
    assertThatThrownBy(this::writeTwo).hasCauseInstanceOf(IOException.class);
  }

  @Test
  void retryAfterMayBeADate() {
    assertThat(OtlpOutput.retryAfter("Thu, 01 Jan 1970 00:00:09 GMT", Instant.EPOCH)).hasSeconds(9);
    assertThat(OtlpOutput.retryAfter("soon", Instant.EPOCH)).isZero();
  }
}
