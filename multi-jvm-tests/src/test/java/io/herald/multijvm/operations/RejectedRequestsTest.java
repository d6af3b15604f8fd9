package io.herald.multijvm.operations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.Programs;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Every port counts what it rejects. The node is not shared, so the counts are exact. */
@HeraldOnly("does not count rejections")
@Tag("long")
class RejectedRequestsTest {
  private static final Pattern SERIES =
      Pattern.compile(
          "herald_rejected_requests_total\\{port=\"(\\w+)\",reason=\"(\\w+)\",topic=\"(.*)\"} (\\d+)");
  private static final String END = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";

  @RegisterExtension
  static final SharedBroker BROKER =
      SharedBroker.with(LaunchOptions.defaults().with("--max-msg-size", "1048575"));

  private static Map<String, Long> counts() throws Exception {
    return SERIES
        .matcher(BROKER.http().get("/metrics").text())
        .results()
        .collect(
            Collectors.toMap(
                line -> (line.group(1) + " " + line.group(2) + " " + line.group(3)).strip(),
                line -> Long.parseLong(line.group(4))));
  }

  /** Sends input that ends its connection. Each of the series must grow by one, and no other. */
  private static void assertCounts(InetSocketAddress port, String input, String... series)
      throws Exception {
    Map<String, Long> expected = new HashMap<>(counts());
    Stream.of(series).forEach(each -> expected.merge(each, 1L, Long::sum));
    try (Socket socket = new Socket(port.getAddress(), port.getPort())) {
      socket.setSoTimeout(Await.limitMillis());
      socket.getOutputStream().write(input.getBytes(UTF_8));
      assertThat(socket.getInputStream().readAllBytes()).isNotEmpty();
    }
    assertThat(counts()).as(input).containsExactlyInAnyOrderEntriesOf(expected);
  }

  @Test
  void tcp() throws Exception {
    InetSocketAddress port = BROKER.process().tcp();
    assertCounts(port, "GET ", "tcp invalid");
    assertCounts(port, "  V2PUB a\n\1\0\0\0", "tcp too_large a");
    assertCounts(port, "  V2PUB a\n\0\0\0\1xMPUB b\n\1\0\0\0", "tcp too_large b");
    assertCounts(port, "  V2PUB a\n\0\0\0\1xPUB !\n", "tcp invalid");
    assertCounts(port, "  V2PUB a 7\n\0\0\0\1x", "tcp not_found a");
    assertCounts(
        port, "  V2SUB s c\nFIN zzzzzzzzzzzzzzzz\nRDY x\n", "tcp not_in_flight s", "tcp invalid s");
    assertCounts(port, "  V2CLS\n");
  }

  @Test
  void http() throws Exception {
    InetSocketAddress port = BROKER.process().http();
    String empty = END + "Content-Length: 0\r\n";
    assertCounts(
        port, "POST /pub?topic=h%23ephemeral" + empty + "\r\n", "http invalid h#ephemeral");
    assertCounts(
        port, "POST /mpub?topic=h" + empty + "Content-Encoding: br\r\n\r\n", "http invalid h");
    assertCounts(
        port,
        "POST /mpub?topic=h" + END + "Expect: 100-continue\r\nContent-Length: 99999999\r\n\r\n",
        "http too_large h");
    assertCounts(port, "GET /ping" + END + "x".repeat(100) + ": 1\r\n\r\n", "http too_large");
    assertCounts(port, "nonsense\r\n", "http invalid");
    assertCounts(port, "GET /nothing" + END + "\r\n", "http not_found");
  }

  @Test
  void aLateFinishOverHttpIsNotAMissingTopic() throws Exception {
    String query = "?topic=late&channel=c";
    BROKER.http().post("/mpub?topic=late", "a\nb");
    String finish = "POST /channel/finish" + query + receipt(query);
    String end = END + "Content-Length: 0\r\n\r\n";
    InetSocketAddress port = BROKER.process().http();
    assertCounts(port, finish + end);
    assertCounts(port, finish + end, "http not_in_flight late");
    assertCounts(port, finish + receipt(query) + end, "http not_in_flight late");
  }

  private static String receipt(String query) throws Exception {
    return "&receipt="
        + BROKER
            .http()
            .post("/channel/receive" + query + "&max=1")
            .json()
            .at("/messages/0/receipt")
            .asText();
  }

  @Test
  void otlpIsNotForwardedToOtherNodes() throws Exception {
    assertThat(BROKER.http().postJson("/v1/logs?topic=o&cluster=true", "{}").text())
        .contains("INVALID_ARG: cluster: unknown parameter");
  }

  @Test
  void aPublishLimitOnTcpAndOnTheFastPath() throws Exception {
    BROKER.http().change("/topic/create?topic=limited");
    BROKER.http().change("/topic/config?topic=limited&publish-rate=1&when-limited=reject");
    Await.until(
        "429", () -> BROKER.http().post("/mpub?topic=limited", "x\n".repeat(1000)).status() == 429);
    assertCounts(
        BROKER.process().tcp(),
        "  V2" + "PUB limited\n\0\0\0\1x".repeat(100),
        "tcp rate_limited limited");
    assertCounts(
        BROKER.process().http(),
        "POST /pub?topic=limited" + END + "Content-Length: 1\r\n\r\nx",
        "http rate_limited limited");
  }

  @Test
  void lookupAndConsole() throws Exception {
    BrokerProcess node = BROKER.process();
    assertCounts(node.lookupTcp(), "  V9", "lookup_tcp invalid");
    assertCounts(node.lookupHttp(), "GET /lookup" + END + "\r\n", "lookup_http invalid");
    assertCounts(node.lookupHttp(), "GET /lookup?topic=unknown" + END + "\r\n");
    assertCounts(
        node.console(),
        "POST /logout" + END + "Origin: http://evil.example\r\n\r\n",
        "console unauthorized");
  }

  @Test
  void syslogNgGetsPastAnOversizedLineWithTheGuidesConfiguration(@TempDir Path directory)
      throws Exception {
    Optional<Path> program = Programs.find("syslog-ng");
    assumeTrue(program.isPresent(), "syslog-ng is not installed");
    String guide = Files.readString(Path.of("../docs/guide/log-shippers.md"));
    int start = guide.indexOf("destination d_herald");
    String destination =
        guide
            .substring(start, guide.indexOf("```", start))
            .replace(":4151", ":" + BROKER.process().http().getPort());
    Path input =
        Files.writeString(
            directory.resolve("app.log"), "first\n" + "x".repeat(1_200_000) + "\nlast\n");
    Path config =
        Files.writeString(
            directory.resolve("conf"),
            """
    @version: current
    source s_app { file("%s" flags(no-parse) log-msg-size(2000000)); };
    %s
    """
                .formatted(input, destination));
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub("logs", "c");
      consumer.rdy(2);
      consumer.readTimeout(Await.scaled(Duration.ofSeconds(30)));
      ChildProcess shipper =
          ChildProcess.start(
              List.of(
                  program.get().toString(),
                  "-Fe",
                  "--no-caps",
                  "--cfgfile=" + config,
                  "--persist-file=" + directory.resolve("state"),
                  "--pidfile=" + directory.resolve("pid"),
                  "--control=" + directory.resolve("ctl")),
              WorkDirectory.newLog("syslog-ng"));
      try {
        assertThat(consumer.delivery().text()).contains("\"MESSAGE\":\"first\"");
        assertThat(consumer.delivery().text()).contains("\"MESSAGE\":\"last\"");
        Await.until("it is logged", () -> !BROKER.process().logged("topic=logs").isEmpty());
      } finally {
        shipper.kill9();
      }
    }
    assertThat(BROKER.process().logged("topic=logs").get(0))
        .contains("client 127.0.0.1:", "syslog-ng", "skipped 1 of");
    assertThat(counts()).containsKey("http too_large logs");
  }
}
