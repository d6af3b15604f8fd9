package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Receipt;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collections;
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
import org.junit.jupiter.api.Tag;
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
  private volatile int largest = Integer.MAX_VALUE; // records per request
  private volatile boolean storesTheRest; // of a request that gets 400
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
      boolean isPoisoned = bodies.contains("poison") && !stored.contains("last");
      int usual = bodies.contains("bad") ? 400 : isPoisoned ? 500 : 200;
      int status =
          Objects.requireNonNullElse(statuses.poll(), bodies.size() > largest ? 413 : usual);
      if (status == 200 || (status == 400 && storesTheRest)) {
        bodies.stream().filter(body -> !body.equals("bad")).forEach(stored::add);
      }
      if (status == 429) {
        exchange.getResponseHeaders().add("Retry-After", "2");
      }
      exchange.getResponseHeaders().add("Connection", "close"); // avoids a delayed ACK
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

  private List<Output.Failure> writeOne(String... options) throws Exception {
    OtlpOutput output = output(options);
    output.open();
    return write(output, 1);
  }

  private static List<Output.Failure> write(OtlpOutput output, int count) throws Exception {
    return output
        .write(Collections.nCopies(count, NumberedInput.item(0, "a", Receipt.NONE)))
        .toCompletableFuture()
        .get();
  }

  @Test
  @Tag("long")
  void thePipeWaitsAsToldAndSplitsRequestsUntilOnlyTheBadRecordIsLeft() throws Exception {
    statuses.add(429);
    largest = 2;

    assertThat(new NumberedInput(50, i -> i == 46 ? "bad" : "" + i).moveTo(output("--parallel=1")))
        .containsExactly(Map.entry("bad", "got status code 400 why"));

    assertThat(stored.stream().map(Integer::valueOf)).hasSize(49).isSorted();
    assertThat(Duration.ofNanos(arrivals.get(1) - arrivals.get(0)))
        .isGreaterThanOrEqualTo(Duration.ofSeconds(2));
    assertThat(headers.getFirst("Content-Encoding")).isEqualTo("gzip");
  }

  @Test
  @Tag("long")
  void aReceiverThatStoresTheRestOfARejectedRequestGetsFewDuplicates() throws Exception {
    storesTheRest = true;

    assertThat(new NumberedInput(200, i -> i == 150 ? "bad" : "" + i).moveTo(output()))
        .containsOnlyKeys("bad");

    assertThat(stored.stream().distinct()).hasSize(199);
    assertThat(stored).hasSizeLessThan(220);
  }

  /** The receiver accepts the bad record only after the last one. */
  @Test
  void aRecordThatCausesAServerErrorNeitherStopsTheOthersNorIsLost() throws Exception {
    NumberedInput input =
        new NumberedInput(40, i -> i == 30 ? "poison" : i == 39 ? "last" : "" + i);

    assertThat(input.moveTo(output("--parallel=1"))).isEmpty();

    assertThat(stored).hasSize(40).endsWith("last", "poison");
  }

  @ParameterizedTest
  @ValueSource(ints = {302, 403, 404, 415, 429, 500, 502, 503, 504})
  void anErrorThatIsNotAboutTheRecordsIsRetried(int status) {
    statuses.add(status);

    assertThatThrownBy(this::writeOne)
        .hasCauseInstanceOf(IOException.class)
        .hasMessageContaining("status code " + status);
  }

  @ParameterizedTest
  @EnumSource
  void aPartialSuccessIsNotRetriedAndFinishesNoRecord(OtlpEncoding encoding) throws Exception {
    OtlpOutput output = output();
    output.open();
    for (int i = 0; i < 20; i++) {
      write(output, 1);
    }

    success = encoding.response(1, "too old");
    assertThat(write(output, 3))
        .hasSize(3)
        .allMatch(
            each ->
                each.fault() == Fault.MESSAGE
                    && each.reason().endsWith("1 of the 3 records in its request: too old"));
    assertThatThrownBy(() -> write(output, 2))
        .as("the next bad record has no neighbors")
        .isInstanceOf(Output.RejectedException.class);
  }

  @ParameterizedTest
  @ValueSource(strings = {"OK", "success\n", "{\"text\":\"Success\",\"code\":0}", "{", "[]"})
  void anUnreadableSuccessIsASuccess(String body) throws Exception {
    success = body.getBytes(UTF_8);

    assertThat(writeOne()).isEmpty();
  }

  @Test
  void aWarningIsASuccessButAWebPageIsNot() throws Exception {
    success = "{\"partialSuccess\":{\"errorMessage\":\"deprecated\"}}".getBytes(UTF_8);
    assertThat(writeOne("--compress=none", "--header=Tenant: shop")).isEmpty();
    assertThat(headers.getFirst("Tenant")).isEqualTo("shop");
    assertThat(headers.getFirst("Content-Encoding")).isNull();

    success = "<html>Sign in".getBytes(UTF_8);
    assertThatThrownBy(this::writeOne).hasCauseInstanceOf(IOException.class);
  }
}
