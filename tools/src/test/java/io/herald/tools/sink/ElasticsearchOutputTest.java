package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.testkit.Await;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Receipt;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Elasticsearch error responses; multi-jvm-tests uses a real server. */
class ElasticsearchOutputTest {
  private static final int LARGEST = 500;

  private final List<String> documents = new ArrayList<>(); // guarded by this
  private final AtomicInteger busy = new AtomicInteger();
  private final AtomicReference<String> strange = new AtomicReference<>(); // the next response
  private HttpServer server;
  private volatile String authorization;

  @BeforeEach
  void start() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/_bulk", this::answer);
    server.start();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private synchronized void answer(HttpExchange exchange) throws IOException {
    String[] lines = new String(exchange.getRequestBody().readAllBytes(), UTF_8).split("\n");
    authorization = exchange.getRequestHeaders().getFirst("Authorization");
    if (String.join("\n", lines).length() > LARGEST) {
      send(exchange, 413, "too large");
      return;
    }
    if (String.join("", lines).contains("poison") && documents.size() < 2) {
      send(exchange, 500, "");
      return;
    }
    String other = strange.getAndSet(null);
    if (other != null) {
      send(exchange, 200, other);
      return;
    }
    List<String> items = new ArrayList<>();
    for (int i = 1; i < lines.length; i += 2) {
      boolean isBusy = busy.getAndDecrement() > 0;
      items.add("{\"create\":{\"status\":" + (isBusy ? 429 : 201) + "}}");
      if (!isBusy) {
        documents.add(lines[i - 1] + lines[i]);
      }
    }
    send(exchange, 200, "{\"errors\":true,\"items\":[" + String.join(",", items) + "]}");
  }

  private static void send(HttpExchange exchange, int status, String text) throws IOException {
    byte[] body = text.getBytes(UTF_8);
    exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
    try (OutputStream out = exchange.getResponseBody()) {
      out.write(body);
    }
  }

  private ElasticsearchOutput output(String... options) {
    List<String> all = new ArrayList<>(List.of(options));
    all.add("--url=http://127.0.0.1:1/,http://127.0.0.1:" + server.getAddress().getPort());
    return NumberedInput.with(new ElasticsearchOutput(), all.toArray(String[]::new));
  }

  @Test
  @Tag("long")
  void largeRequestsAreHalvedAndBusyNodesRetried() throws Exception {
    busy.set(7);
    Map<String, String> impossible =
        new NumberedInput(300, i -> "{\"n\":\r\n" + i + "}").moveTo(output("--user=me:secret"));
    assertThat(impossible).isEmpty();
    assertThat(authorization).isEqualTo("Basic bWU6c2VjcmV0");
    assertThat(documents)
        .hasSize(300)
        .doesNotHaveDuplicates()
        .anyMatch(
            each ->
                each.contains("\"_index\":\"orders-2025.12.19\"")
                    && each.contains("\"_id\":\"0000000000000007\"")
                    && each.endsWith("{\"n\":  7}"));
  }

  @Test
  void nonJsonIsRejectedOrWrapped() throws Exception {
    assertThat(new NumberedInput(1, i -> "{} {}").moveTo(output())).containsKey("{} {}");
    assertThat(new NumberedInput(1, i -> "say \"hi\"").moveTo(output("--wrap", "--api-key=k")))
        .isEmpty();
    assertThat(authorization).isEqualTo("ApiKey k");
    assertThat(documents)
        .singleElement()
        .asString()
        .contains("\"message\":\"say \\\"hi\\\"\"", "\"@timestamp\":\"2025-12-19T22:01:02Z\"");
  }

  @Test
  void wrappingDoesNotReplaceBytesThatAreNotUtf8() throws Exception {
    ElasticsearchOutput output = output("--wrap");
    output.open();
    Item latin1 = NumberedInput.item(0, "", Receipt.NONE).withBody(new byte[] {'K', -10, 'l', 'n'});

    assertThat(output.write(List.of(latin1)).toCompletableFuture().get())
        .extracting(Output.Failure::fault)
        .containsExactly(Fault.MESSAGE);
    assertThat(documents).isEmpty();
  }

  @Test
  void aBodyCannotAddAnActionToTheRequest() throws Exception {
    String body = "{}\n{\"delete\":{\"_index\":\"orders\",\"_id\":\"1\"}}\n{}";
    assertThat(new NumberedInput(1, i -> body).moveTo(output())).containsOnlyKeys(body);
    assertThat(new NumberedInput(1, i -> body).moveTo(output("--wrap"))).isEmpty();
    assertThat(documents).hasSize(1);
  }

  /** For example, a proxy or load balancer that responds in its place. */
  @ParameterizedTest
  @ValueSource(strings = {"", "{}", "<html>Please log in</html>"})
  void successFromAnotherServerDoesNotCountAsStored(String answer) throws Exception {
    strange.set(answer);
    assertThat(new NumberedInput(3, i -> "{}").moveTo(output())).isEmpty();
    assertThat(documents).hasSize(3);
  }

  /** The server accepts the bad document only after the others. */
  @Test
  void aDocumentThatCausesAServerErrorDoesNotStopTheOthers() throws Exception {
    assertThat(new NumberedInput(3, i -> i == 0 ? "{\"poison\":1}" : "{}").moveTo(output()))
        .isEmpty();
    assertThat(documents).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({
    "400, mapper_parsing_exception, failed to parse field [n], MESSAGE",
    "400, illegal_argument_exception, Limit of total fields [1000] has been exceeded, MESSAGE",
    "400, illegal_argument_exception, pipeline with id [parse] does not exist, SUSPECT",
    "400, index_closed_exception, closed, DESTINATION",
    "400, invalid_index_name_exception, Invalid index name [_a], EITHER",
    "403, security_exception, action [indices:admin/mapping/auto_put] is unauthorized, DESTINATION"
  })
  void onlyAnErrorAboutTheDocumentRejectsIt(int status, String type, String reason, Fault fault)
      throws Exception {
    strange.set(
        "{'errors':true,'items':[{'create':{'status':%d,'error':{'type':'%s','reason':'%s'}}}]}"
            .formatted(status, type, reason)
            .replace('\'', '"'));
    ElasticsearchOutput output = output();
    output.open();

    assertThat(write(output)).extracting(Output.Failure::fault).containsExactly(fault);
  }

  @ParameterizedTest
  @CsvSource({"orders, MESSAGE", "other, SUSPECT"})
  void a400IsAboutTheDocumentIfItsIndexAcceptsAnother(String topic, Fault fault) throws Exception {
    strange.set(
        "{'errors':true,'items':[{'create':{'status':400}},{'create':{'status':201}}]}"
            .replace('\'', '"'));
    ElasticsearchOutput output = output();
    output.open();
    Item item = NumberedInput.item(0, "{}", Receipt.NONE);

    assertThat(output.write(List.of(item, item.withTopic(topic))).toCompletableFuture().get())
        .extracting(Output.Failure::fault)
        .containsExactly(fault);
  }

  @Test
  void aRotatedKeyNeedsNoRestart(@TempDir Path directory) throws Exception {
    Path key = Files.writeString(directory.resolve("key"), "old");
    ElasticsearchOutput output = output("--api-key=@" + key);
    output.open();

    Files.writeString(key, "new");

    Await.until("it is used", () -> write(output).isEmpty() && authorization.equals("ApiKey new"));
  }

  private static List<Output.Failure> write(Output output) throws Exception {
    return output
        .write(List.of(NumberedInput.item(0, "{}", Receipt.NONE)))
        .toCompletableFuture()
        .get();
  }

  @Test
  void aDocumentThatIsTooLargeIsRejected() throws Exception {
    String large = "{\"text\":\"" + "x".repeat(LARGEST) + "\"}";
    assertThat(new NumberedInput(3, i -> i == 1 ? large : "{}").moveTo(output()))
        .containsEntry(large, "413 too large");
    assertThat(documents).hasSize(2);
  }
}
