package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpServer;
import io.herald.apps.admin.PublishCommand;
import io.herald.client.BrokerRejectedException;
import io.herald.client.ClientSettings;
import io.herald.client.TopicDeclaration;
import io.herald.common.format.DataFormat;
import io.herald.config.SettingsLoader;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.tools.pipe.PartOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** {@code herald topic}, {@code channel} and {@code message} with a complete node. */
@Order(1)
class AdminCommandsTest {
  private static RunningNode node;

  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    Stream<String> addresses =
        Stream.of("tcp", "http", "lookup-tcp", "lookup-http")
            .map(server -> "--" + server + "-address=127.0.0.1:0");
    List<String> flags =
        Stream.concat(addresses, Stream.of("--data-path=" + directory.resolve("data"))).toList();
    node = Node.start(SettingsLoader.load(flags, Map.of()));
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop().run();
  }

  @Test
  void aTopicLivesFromCreateToDelete() throws Exception {
    expect("created topic life", "topic", "create", "life", "--partitions=2");
    assertThat(topics()).contains("life");
    expect("paused topic life", "topic", "pause", "life");
    assertThat(describe("life").path("paused").asBoolean()).isTrue();
    assertThat(describe("life").path("partitions")).hasSize(2);
    expect("unpaused topic life", "topic", "unpause", "life");
    assertThat(describe("life").path("paused").asBoolean()).isFalse();
    lines("publish", "life", "hello", "--key", "a b&c");
    String stored = describe("life").path("bytes").asText();
    List<String> described = lines("topic", "describe", "life");
    assertThat(described)
        .hasSize(6)
        .startsWith(
            "topic life: 1 message, " + stored + " B in 2 partitions",
            "finished messages are kept for 3d; a partition may grow without limit",
            "");
    assertThat(described.get(3)).matches("PARTITION +MESSAGES +SIZE +HELD +OLDEST");
    assertThat(described.subList(4, 6))
        .anySatisfy(line -> assertThat(line).matches("[01] +1 +" + stored + " B +1 +20.*Z"))
        .anySatisfy(line -> assertThat(line).matches("[01] +0 +0 B +0 +-"));
    assertThat(describe("life").path("held").asInt()).isEqualTo(1);
    expect("created channel c of topic life", "channel", "create", "life", "c");
    assertThat(lines("topic", "describe", "life").get(7)).matches("CHANNEL +DEPTH .*");
    expect(
        "topic life has messages only in its channels; add --channels to empty them",
        "topic",
        "empty",
        "life",
        "--yes");
    expect("emptied topic life", "topic", "empty", "life", "--channels", "--yes");
    assertThat(describe("life").path("held").asInt()).isZero();
    expect("deleted topic life", "topic", "delete", "life", "--yes");
    assertThat(topics()).doesNotContain("life");
  }

  @Test
  void publishedLinesLoseWindowsLineEndsUnlessADelimiterIsGiven() throws Exception {
    String server = "--server=" + node.http();
    for (String flag : List.of("--key=text", "--delimiter=\\n")) {
      var in = new ByteArrayInputStream("\uFEFFa\r\n\r\nb\rc\r\nd".getBytes(UTF_8));
      CommandLine publish = new CommandLine(new PublishCommand(in, new PrintStream(out)));
      assertThat(PartOptions.withValueTypes(publish).execute("crlf", flag, server)).isZero();
    }
    String found = lines("search", "crlf", "--order=oldest", "--json").get(0);
    assertThat(new ObjectMapper().readTree(found).findValuesAsText("body"))
        .containsExactly("a", "b\rc", "d", "\uFEFFa\r", "\r", "b\rc\r", "d");
  }

  @Test
  void settingsAreShownAndPersistUntilReset() throws Exception {
    expect("created topic set", "topic", "create", "set", "--partitions=2");
    expect("created channel c of topic set", "channel", "create", "set", "c");
    assertThat(lines("topic", "config", "set", "retention_age=3600s", "limit-bytes=1048576"))
        .anySatisfy(line -> assertThat(line).matches("retention-age +1h .*"))
        .anySatisfy(line -> assertThat(line).matches("limit-bytes +1MiB .*"))
        .hasSize(3);
    assertThat(lines("channel", "config", "set", "c", "max-attempts=5"))
        .containsExactly(
            "SETTING       VALUE  EFFECTIVE  SOURCE", "max-attempts  5      5          channel");
    assertThat(lines("topic", "config", "set", "retention-age="))
        .hasSize(2)
        .anySatisfy(line -> assertThat(line).matches("retention-age +- .* (node|default)"));
    assertThat(lines("topic", "config", "set"))
        .anySatisfy(line -> assertThat(line).matches("ttl +- .*"))
        .anySatisfy(line -> assertThat(line).matches("retention-age +- .*"))
        .anySatisfy(line -> assertThat(line).matches("limit-bytes +1MiB .*"));
    lines("topic", "config", "set", "ttl=90m");
    assertThat(describe("set").at("/settings/ttl_ms").asLong()).isEqualTo(5_400_000);
    assertThat(String.join(" ", lines("topic", "describe", "set")))
        .contains(
            "finished messages are kept for 3d; at 1 MiB per partition publishes are"
                + " rejected; no message is delivered after 1h30m");
    assertThat(
            json("channel", "config", "set", "c").path("settings").path(0).path("value").asText())
        .isEqualTo("5");
  }

  @Test
  void applyCreatesAndUpdatesTopicsFromAFile(@TempDir Path directory) throws Exception {
    Path file = directory.resolve("topics.yaml");
    Files.writeString(
        file,
        """
        declared.orders:
          partitions: 2
          ordered: true
          retention_age: 7200s
          channels:
            billing: {max-attempts: 3}
            shipping:
        declared.events:
          channels: [a, b]
        """);
    String apply = file.toString();
    assertThat(lines("topic", "apply", apply))
        .containsExactly(
            "topic declared.orders: created, retention-age=2h, channel billing created,"
                + " channel billing: max-attempts=3, channel shipping created",
            "topic declared.events: created, channel a created, channel b created");
    assertThat(lines("topic", "apply", apply))
        .containsExactly("topic declared.orders: unchanged", "topic declared.events: unchanged");
    assertThat(channels("declared.orders")).containsExactly("billing", "shipping");
    assertThat(lines("channel", "config", "declared.orders", "billing"))
        .anySatisfy(line -> assertThat(line).matches("max-attempts +3 .*"));

    Files.writeString(file, "declared.events: {partitions: 3, channels: {c: {}, a: {skip: true}}}");
    assertThat(lines("topic", "apply", apply, "--dry-run"))
        .containsExactly(
            "dry run: topic declared.events: channel a: skip=true, channel c created, partitions=3");
    assertThat(lines("topic", "apply", apply))
        .containsExactly(
            "topic declared.events: channel a: skip=true, channel c created, partitions=3");
    assertThat(channels("declared.events")).containsExactly("a", "b", "c");

    expectRejection(file, "declared.events: {ordered: true}", "declared.events", "is not ordered");
    assertThat(herald("topic", "apply", apply, "--dry-run")).isOne();
    Files.writeString(file, "declared.events: {channels: {c: {max-in-flight: 2}}}");
    assertThat(herald("topic", "apply", apply, "--dry-run")).isOne();
    assertThat(err.toString(UTF_8)).contains("needs a topic with one partition, not 3");
    expectRejection(
        file,
        "declared.orders: {ttl: 1h, channels: {billing: {order-by: publisher}}}",
        "needs a topic with one partition, not 2");
    expectRejection(
        file,
        "declared.a: {ttl: x}\ndeclared.b: {channels: {c: }}\ndeclared.c: {partitions: 0}",
        "topic declared.a: ",
        "; topic declared.c: ");
    assertThat(channels("declared.b")).as("it is fine").containsExactly("c");
    expectRejection(file, "declared.d:\ndeclared e:", "TOPIC declared e: a name");
    assertThat(topics()).doesNotContain("declared.d");
    expectRejection(
        file, "declared.orders: {ttl: 1h}\ndeclared.orders: {}", "line 2: found duplicate");
    expectRejection(file, "declared.orders: &orders {channels: *orders}", "contains itself");
    Files.writeString(file, "declared.orders: {ttl: , channels: {billing: {dead-letter-topic: }}}");
    assertThat(lines("topic", "apply", apply)).containsExactly("topic declared.orders: unchanged");
    Files.writeString(file, "declared.name.only:");
    assertThat(lines("topic", "apply", apply)).containsExactly("topic declared.name.only: created");
    expectRejection(file, "declared.e: {partitions: 2.5}", "partitions: must be 1 to");
    expectRejection(file, "declared.e: {retention-age: 1h, retention_age: 2h}", "at most once");
    expectRejection(file, "declared.orders:\n  a: [", "topics.yaml, line 2: expected");
    expectRejection(
        file, "- declared.orders", "topics.yaml: must be a map of topic names to settings");
  }

  @Test
  void topicsCanBeDeclaredFromJava() throws Exception {
    TopicDeclaration wanted =
        TopicDeclaration.of("declared.java")
            .ordered()
            .with("ttl", "1h")
            .withChannel("billing", Map.of("max-attempts", 3))
            .withChannel("shipping");
    String lookup = node.lookupHttp().orElseThrow().toString();
    wanted.apply(ClientSettings.DEFAULTS, "127.0.0.1:1", lookup);
    wanted.apply(ClientSettings.DEFAULTS, lookup);
    assertThat(channels("declared.java")).containsExactly("billing", "shipping");
    assertThat(lines("topic", "config", "declared.java"))
        .anySatisfy(line -> assertThat(line).matches("ttl +1h .*"));
    assertThat(lines("channel", "config", "declared.java", "billing"))
        .anySatisfy(line -> assertThat(line).matches("max-attempts +3 .*"));
    assertThatExceptionOfType(BrokerRejectedException.class)
        .isThrownBy(() -> wanted.with("ttl", "soon").apply(ClientSettings.DEFAULTS, lookup))
        .withMessageContaining("ttl: must be a duration");
    assertThatIOException()
        .isThrownBy(() -> wanted.apply(ClientSettings.DEFAULTS, "127.0.0.1:1"))
        .withMessage("127.0.0.1:1: Connection refused");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "#ephemeral"})
  void allNewChannelsStartWithTheWaitingMessages(String kind, @TempDir Path directory)
      throws Exception {
    String topic = "waited" + kind.replace("#", ".");
    lines("publish", topic, "first");
    Path file = directory.resolve("topics.yaml");
    Files.writeString(file, "%s: {channels: ['a%s', 'b%s']}".formatted(topic, kind, kind));
    lines("topic", "apply", file.toString());
    for (String channel : List.of("a", "b")) {
      assertThat(json("channel", "describe", topic, channel + kind).path("depth").asInt())
          .as(channel)
          .isEqualTo(1);
    }
  }

  private void expectRejection(Path file, String yaml, String... problem) throws Exception {
    Files.writeString(file, yaml);
    err.reset();
    assertThat(herald("topic", "apply", file.toString())).isNotZero();
    assertThat(err.toString(UTF_8)).contains(problem).hasLineCount(1);
  }

  @Test
  void aChannelLivesFromCreateToDelete() throws Exception {
    expect("created topic c", "topic", "create", "c");
    expect("created channel one of topic c", "channel", "create", "c", "one");
    expect("created channel two of topic c", "channel", "create", "c", "two");
    assertThat(channels("c")).containsExactly("one", "two");
    lines("publish", "c", "now");
    lines("publish", "c", "later", "--delay", "1h");
    expect("paused channel one of topic c", "channel", "pause", "c", "one");
    assertThat(lines("channel", "describe", "c", "one"))
        .startsWith(
            "CHANNEL  DEPTH  IN FLIGHT  DEFERRED  REQUEUED  TIMED OUT  PAUSED",
            "one      1      0          1         0         0          yes")
        .anyMatch(line -> line.startsWith("c/one is paused, with 1 message waiting."));
    assertThat(lines("topic", "describe", "c").subList(6, 9))
        .extracting(line -> line.replaceAll("  +", "|"))
        .satisfies(
            rows -> {
              assertThat(rows.get(0))
                  .isEqualTo("CHANNEL|DEPTH|IN FLIGHT|DEFERRED|DROPPED|LAG|OLDEST|PAUSED");
              assertThat(rows.get(1)).matches("one\\|1\\|0\\|1\\|0\\|76 B\\|[0-9ms]+\\|yes");
              assertThat(rows.get(2)).matches("two\\|[12]\\|0\\|[01]\\|0\\|76 B\\|[0-9ms]+\\|no");
            });
    expect("unpaused channel one of topic c", "channel", "unpause", "c", "one");
    expect("emptied channel one of topic c", "channel", "empty", "c", "one", "--yes");
    assertThat(json("channel", "describe", "c", "one").path("depth").asInt(-1)).isZero();
    expect("deleted channel two of topic c", "channel", "delete", "c", "two", "--yes");
    assertThat(channels("c")).containsExactly("one");
  }

  @Test
  void channelsSeekAndStartWithinRetainedMessages() throws Exception {
    expect("created topic past", "topic", "create", "past");
    expect("created channel c of topic past", "channel", "create", "past", "c");
    lines("publish", "past", "one");
    lines("publish", "past", "two");
    JsonNode tried = json("channel", "seek", "past", "c", "--to=end", "--dry-run");
    assertThat(tried.path("skipped").asInt()).isEqualTo(2);
    long end = tried.at("/partitions/0/end").asLong();
    assertThat(json("channel", "describe", "past", "c").path("depth").asInt()).isEqualTo(2);
    assertThat(lines("channel", "seek", "past", "c", "--to=end", "--yes"))
        .hasSize(3)
        .startsWith("0 replayed, 2 skipped, 0 in flight dropped");
    String offset = "offset:" + (end - 2);
    assertThat(lines("channel", "seek", "past", "c", "--to", offset, "--partition=0"))
        .extracting(line -> line.replaceAll(" +", " "))
        .containsExactly(
            "2 replayed, 0 skipped, 0 in flight dropped",
            "PARTITION WAS OFFSET REPLAYED SKIPPED DROPPED",
            "0 %d %d 2 0 0".formatted(end, end - 2));
    assertThat(lines("channel", "create", "past", "new", "--from=beginning").get(2))
        .startsWith("0          " + (end - 2) + "  20");
    assertThat(json("channel", "describe", "past", "new").path("depth").asInt()).isEqualTo(2);
  }

  @Test
  void discardingUnfinishedMessagesNeedsAConfirmationThatSaysHowMany() throws Exception {
    lines("topic", "create", "risky");
    lines("topic", "config", "risky", "when-limited=overflow");
    lines("publish", "risky", "normal");
    URI low = URI.create("http://" + node.http() + "/pub?topic=risky");
    HttpRequest publish = HttpRequest.newBuilder(low).POST(BodyPublishers.ofString("low")).build();
    assertThat(HttpClient.newHttpClient().send(publish, BodyHandlers.ofString()).body())
        .isEqualTo("OK");
    expectUnconfirmed("channel", "create", "risky", "c", "--from=end");
    lines("channel", "create", "risky", "c");
    expectUnconfirmed("channel", "seek", "risky", "c", "--to=end", "--partition=0");
    assertThat(err.toString(UTF_8)).contains("can be undone for 72h by seeking the channel back");
    expectUnconfirmed("channel", "empty", "risky", "c");
    assertThat(err.toString(UTF_8)).contains("can be undone for 72h by seeking the channel back");
    expectUnconfirmed("topic", "delete", "risky");
    assertThat(err.toString(UTF_8)).contains("this cannot be undone");
    expectUnconfirmed("topic", "config", "risky", "ttl=1ms");
    expectUnconfirmed("channel", "config", "risky", "c", "skip=true");
    assertThat(lines("channel", "seek", "risky", "c", "--to=end", "--partition=0", "--yes").get(0))
        .startsWith("0 replayed, 2 skipped");
    assertThat(lines("channel", "seek", "risky", "c", "--to=beginning", "--partition=0").get(0))
        .startsWith("2 replayed, 0 skipped");
  }

  private void expectUnconfirmed(String... words) {
    err.reset();
    assertThat(herald(words)).isNotZero();
    assertThat(err.toString(UTF_8)).contains("would discard 2 unfinished messages", "needs --yes");
  }

  @Test
  void programsGetJson() throws Exception {
    assertThat(json("topic", "create", "j", "--ordered").toString())
        .isEqualTo("{\"topic\":\"j\",\"done\":\"created\"}");
    assertThat(json("channel", "create", "j", "k").toString())
        .isEqualTo("{\"topic\":\"j\",\"channel\":\"k\",\"done\":\"created\"}");
    assertThat(json("channel", "create", "j", "k").path("done").asText()).isEqualTo("nothing");
    assertThat(channels("j")).containsExactly("k");
    assertThat(topics()).contains("j");
    assertThat(json("topic", "describe", "j").path("topic").asText()).isEqualTo("j");
  }

  @Test
  void theBodyMayComeFromStandardInput() throws Exception {
    InputStream before = System.in;
    System.setIn(new ByteArrayInputStream("two\nlines\n".getBytes(UTF_8)));
    try {
      lines("publish", "piped", "-");
      System.setIn(new ByteArrayInputStream("a\n\nb\nc".getBytes(UTF_8)));
      List<String> ids = lines("publish", "lines", "--idempotency-key=file");
      System.setIn(new ByteArrayInputStream("a\n\nb\nc".getBytes(UTF_8)));
      expect(ids.get(0) + " duplicate", "publish", "lines", "--once", "file");
      assertThat(json("search", "lines", "--order=oldest").findValuesAsText("id"))
          .hasSize(3)
          .isEqualTo(ids);
      assertThat(lines("tail", "lines", "-n", "3")).containsExactly("a", "b", "c");
      System.setIn(new ByteArrayInputStream("a\nb\n".getBytes(StandardCharsets.UTF_16)));
      out.reset();
      aUsageErrorPrintsOneLineAndExitsWith2("publish lines", "standard input is UTF-16");
    } finally {
      System.setIn(before);
    }
    assertThat(describe("piped").path("messages").asInt()).isEqualTo(1);
    assertThat(describe("piped").path("bytes").asInt()).isEqualTo(34 + 10);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "topic describe none|topic none does not exist",
        "channel list none|topic none does not exist",
        "channel describe none c|topic none has no channel c",
        "topic pause none --this-node|topic none does not exist on NODE",
        "topic pause none|topic none does not exist",
        "topic delete none --yes|topic none does not exist",
        "channel create none c|topic none does not exist",
        "channel seek none c --to=end|topic none does not exist",
        "topic config none ttl=1s|topic none does not exist",
        "publish x y --delay=9000h|defer: must be milliseconds, up to --max-defer-timeout"
      })
  void aRejectedRequestPrintsOneLineAndExitsWith1(String command, String problem) {
    assertThat(herald(command.split(" "))).isEqualTo(1);
    assertThat(err.toString(UTF_8))
        .isEqualTo("herald: " + problem.replace("NODE", node.http().toString()) + "\n");
    assertThat(out.toString(UTF_8)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "topic create a/b|TOPIC a/b: a name is 1 to 64 letters",
        "channel create t c!|CHANNEL c!: a name is 1 to 64 letters",
        "topic create t --partitions=1025|--partitions=1025: must be 1 to 1024",
        "topic create t --partitions=x|--partitions",
        "topic delete t|delete needs --yes without a terminal",
        "topic empty t|empty needs --yes without a terminal",
        "channel delete t c|delete needs --yes without a terminal",
        "channel empty t c|empty needs --yes without a terminal",
        "channel delete t|CHANNEL",
        "channel seek t c|Missing required option",
        "channel seek t c --to=20261126|--to=20261126: this number is ambiguous",
        "channel create t c --from=3600|--from=3600: this number is ambiguous",
        "tail t --from=start|; or beginning, end, offset:N or id:ID",
        "search t --field=level!=info|'level!' must name one field",
        "publish t x --at=14:30|--at=14:30: must include a date",
        "publish t x --at=1000s|--at=1000s: must include a date",
        "publish t x --at=2099-01-01 --delay=1s|--at and --delay exclude each other",
        "publish t x --replace|--replace needs --key",
        "message cancel t|specify either TOPIC --key=KEY",
        "message cancel t c --key=k|specify either TOPIC --key=KEY",
        "replay t c|Missing required option",
        "publish t --delimiter=ab|must be a single byte",
        "channel config t c order-by=json:a,b|order-by: 'a,b' must name one field",
        "topic pause|TOPIC",
        "publish t x --header tenant|--header tenant: must be NAME=VALUE",
        "topic rename t|unknown command or option",
        "topic list --tokne=a|unknown option '--tokne=a': did you mean --token?",
        "publish t x --delay=soon|'--delay': must be a duration such as 500ms",
        "topic list --server=ftp://a|--server=ftp://a: must be an http:// or https:// URL",
        "restore b --data-path=~/data|the shell has not expanded the ~",
        "topic list --token=a --token-file=b|mutually exclusive",
        "topic list --token-file=/does/not/exist|--token-file: /does/not/exist does not exist",
        "topic list --tls-cert=c|--tls-cert and --tls-key must be given together",
        "topic list --tls-root-ca-file=/does/not/exist|/does/not/exist"
      })
  void aUsageErrorPrintsOneLineAndExitsWith2(String command, String problem) {
    assertThat(herald(command.split(" "))).isEqualTo(HeraldCommand.USAGE_ERROR);
    assertThat(err.toString(UTF_8).lines())
        .singleElement()
        .asString()
        .startsWith("herald: ")
        .contains(problem);
    assertThat(out.toString(UTF_8)).isEmpty();
  }

  /** Even if no node is running on this machine. */
  @Test
  void aMissingTopicIsNamedFirst() {
    assertThat(run("tail")).isEqualTo(HeraldCommand.USAGE_ERROR);
    assertThat(err.toString(UTF_8)).isEqualTo("herald: Missing required parameter: 'TOPIC'\n");
  }

  @Test
  void misspeltFlagsOfToolsAreRecognized() {
    assertThat(run("nsq_tail", "-tpoic=a")).isEqualTo(HeraldCommand.USAGE_ERROR);
    assertThat(err.toString(UTF_8))
        .isEqualTo("herald: unknown option '-tpoic=a': did you mean --topic?\n");
  }

  @Test
  void anUnreachableNodeIsReportedInOneLine() throws Exception {
    String unusedAddress = FreePort.address();

    assertThat(run("topic", "list", "--server", unusedAddress)).isEqualTo(1);
    assertThat(err.toString(UTF_8))
        .isEqualTo(
            "herald: "
                + unusedAddress
                + " is unreachable; choose another node with --server=URL or HERALD_SERVER\n");
  }

  /** Container names have underscores. The last address has no route, as on an IPv6-only host. */
  @ParameterizedTest
  @ValueSource(
      strings = {"under_score.invalid:4151", "no.such.host.invalid:4151", "255.255.255.255:4151"})
  void anUnknownHostIsReportedInOneLine(String address) {
    assertThat(run("topic", "list", "--server", address)).isEqualTo(1);
    assertThat(err.toString(UTF_8))
        .startsWith("herald: " + address + " is unreachable; choose another node")
        .hasLineCount(1);
  }

  @Test
  void unreadableInputIsReportedInOneLine(@TempDir Path directory) throws Exception {
    InputStream before = System.in;
    try (InputStream unreadable = Files.newInputStream(directory)) {
      System.setIn(unreadable);
      assertThat(herald("publish", "unread")).isEqualTo(1);
    } finally {
      System.setIn(before);
    }
    assertThat(err.toString(UTF_8))
        .isEqualTo("herald: standard input cannot be read: Is a directory\n");
  }

  /** The status 0 stands for a connection that breaks. */
  @ParameterizedTest
  @CsvSource({
    "503, --quiet, 2",
    "504, --quiet, 1",
    "504, --idempotency-key=k, 2",
    "0, --idempotency-key=k, 2",
    "400, --idempotency-key=k, 1"
  })
  void aPublishIsRetriedOnlyIfThatIsSafe(int status, String option, int attempts) throws Exception {
    AtomicInteger requests = new AtomicInteger();
    HttpServer server = failingOnce(status, requests);
    try {
      String address = "--server=127.0.0.1:" + server.getAddress().getPort();
      assertThat(run("publish", "t", "body", option, address)).isEqualTo(attempts == 2 ? 0 : 1);
      assertThat(requests).hasValue(attempts);
      assertThat(err.toString(UTF_8).contains("may also be stored"))
          .isEqualTo(attempts == 1 && status != 400);
    } finally {
      server.stop(0);
    }
  }

  /** Needs its own process, because the JDK's first HTTP request fixes whether POSTs are resent. */
  @Test
  void aPublishWithoutAKeyIsNotResentIfTheConnectionBreaks(@TempDir Path directory)
      throws Exception {
    AtomicInteger requests = new AtomicInteger();
    HttpServer server = failingOnce(0, requests);
    String address = "--server=127.0.0.1:" + server.getAddress().getPort();
    try (Fork publish = Fork.main(directory, Main.class, "publish", "t", "body", address)) {
      assertThat(publish.exitCode()).isOne();
      assertThat(requests).hasValue(1);
      assertThat(String.join(" ", publish.errors())).contains("may also be stored");
    } finally {
      server.stop(0);
    }
  }

  @Test
  void theStatisticsOfALoadingNodeAreReportedAsIncomplete() throws IOException {
    byte[] stats = "{\"incomplete\":\"still loading topics\",\"topics\":[]}".getBytes(UTF_8);
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, stats.length);
          exchange.getResponseBody().write(stats);
          exchange.close();
        });
    server.start();
    try {
      for (String command : List.of("topic list", "channel list", "channel list t")) {
        String line = command + " --server 127.0.0.1:" + server.getAddress().getPort();
        assertThat(run(line.split(" ", -1))).as(command).isEqualTo(3);
        assertThat(err.toString(UTF_8)).contains("still loading topics");
      }
    } finally {
      server.stop(0);
    }
  }

  private static HttpServer failingOnce(int status, AtomicInteger requests) throws IOException {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          int answer = requests.incrementAndGet() == 1 ? status : 200;
          if (answer > 0) {
            exchange.sendResponseHeaders(answer, 2);
            exchange.getResponseBody().write("OK".getBytes(UTF_8));
          }
          exchange.close();
        });
    server.start();
    return server;
  }

  @Test
  void aServerThatIsNotANodeIsReportedInOneLine() throws Exception {
    assertThat(run("topic", "list", "--server", node.tcp().toString())).isEqualTo(1);
    assertThat(err.toString(UTF_8))
        .startsWith("herald: " + node.tcp() + " is not the HTTP API of a Herald node")
        .hasLineCount(1);
  }

  @Test
  void aChannelCanBeNamedAsTheOutputPrintsIt(@TempDir Path directory) throws Exception {
    String token = Files.writeString(directory.resolve("token"), "unused").toString();
    lines("publish", "--server=" + node.http(), "slash", "--", "-h");
    expect(
        "created channel c of topic slash", "channel", "create", "--token-file", token, "slash/c");
    assertThat(json("channel", "describe", "slash/c").path("depth").asInt()).isEqualTo(1);
    assertThat(lines("channel", "peek", "-n", "1", "slash/c")).anyMatch(it -> it.endsWith(" -h"));
    assertThat(lines("channel", "config", "slash/c", "max-attempts=7"))
        .anyMatch(line -> line.matches("max-attempts +7 .*"));
    assertThat(herald("topic", "delete", "slash/c", "--yes")).isEqualTo(2);
    assertThat(err.toString(UTF_8)).contains("this command takes no channel");
  }

  @Test
  void helpListsExitCodes() {
    for (String command : List.of("topic delete", "channel list", "publish", "topic")) {
      out.reset();
      assertThat(run((command + " --help").split(" "))).isZero();
      assertThat(out.toString(UTF_8))
          .contains("Exit status:")
          .containsPattern("1 +The node rejected the request or could not be reached");
    }
    assertThat(out.toString(UTF_8))
        .containsPattern("(?m)^  describe +Show what a topic has stored");
  }

  @Test
  void commandsSayWhatHappensToOrderedKeys() throws Exception {
    expect("created topic pinned", "topic", "create", "pinned", "--partitions=2", "--ordered");
    assertThat(String.join(" ", lines("topic", "expand", "pinned", "--partitions=3")))
        .startsWith("expanded topic pinned warning: ")
        .contains("keys stay on 2 of the 3 partitions");
    assertThat(
            String.join(" ", lines("topic", "expand", "pinned", "--partitions=3", "--remap-keys")))
        .startsWith("remapped topic pinned warning: Keys were remapped");
    expect("created channel c of topic pinned", "channel", "create", "pinned", "c");
    assertThat(lines("channel", "config", "pinned", "c", "order-by=key"))
        .anyMatch(line -> line.matches("order-by +key +key +channel"))
        .anyMatch(line -> line.startsWith("warning: Keys were remapped"));
    expectFailure("order-by: must be key, partition,", "channel config pinned c order-by=json:");
  }

  @Test
  void commandsSayWhenThereIsNothingToDo() throws Exception {
    expect("created topic zz", "topic", "create", "zz", "--partitions=2");
    expect("topic zz already exists with 2 partitions", "topic", "create", "zz");
    expect("topic zz already has 2 partitions", "topic", "expand", "zz", "--partitions=2");
    expectFailure("already exists with 2 partitions, not 8", "topic create zz --partitions=8");
    expectFailure("2", "topic expand zz --partitions=1");
    expect("topic zz is not paused", "topic", "unpause", "zz");
    expect("topic zz has no unfinished messages", "topic", "empty", "zz", "--yes");
    expect("created channel c of topic zz", "channel", "create", "zz", "c");
    expect("channel c of topic zz already exists", "channel", "create", "zz", "c");
    expect("paused channel c of topic zz", "channel", "pause", "zz", "c");
    expect("channel c of topic zz is already paused", "channel", "pause", "zz", "c");
    expect("deleted channel c of topic zz", "channel", "delete", "zz", "c", "--yes");
    expectFailure("topic zz has no channel c", "channel delete zz c --yes");
    expect("deleted topic zz", "topic", "delete", "zz", "--yes");
    expectFailure("topic zz does not exist", "topic delete zz --yes");
  }

  private void expectFailure(String problem, String command) {
    out.reset();
    err.reset();
    assertThat(herald(command.split(" ", -1))).as(command).isEqualTo(1);
    assertThat(err.toString(UTF_8)).contains(problem);
    assertThat(out.toString(UTF_8)).isEmpty();
  }

  @Test
  void aTimeBeforeTheOldestMessageMeansThatMessage() {
    lines("publish", "young", "one");
    lines("channel", "create", "young", "c", "--from=1h");
    lines("channel", "seek", "young", "c", "--to=end", "--yes");
    err.reset();
    assertThat(lines("channel", "seek", "young", "c", "--to=1h").get(0)).startsWith("1 replayed");
    assertThat(err.toString(UTF_8))
        .containsOnlyOnce("starting at the oldest")
        .contains("this delivers 1 message again, including any that were canceled");
  }

  @Test
  void tailConsumesOnlyFromANamedChannel() throws Exception {
    lines("topic", "create", "look", "--partitions=2");
    lines("publish", "look", "one", "--key=a");
    lines("publish", "look", "two", "--key=b");
    String id = lines("publish", "look", "three", "--key=José", "-H", "a b=c&d").get(0);
    assertThat(lines("tail", "look", "-n", "2")).containsExactly("two", "three");
    assertThat(lines("tail", "look", "-n", "1", "--from=1h")).containsExactly("one");
    JsonNode last = json("tail", "look", "-n", "1");
    assertThat(last.toString())
        .startsWith("{\"id\":\"" + id + "\",\"timestamp\":\"20")
        .contains("\"key\":\"José\",\"headers\":{\"a b\":\"c&d\"},\"body\":\"three\"");
    assertThat(channels("look")).isEmpty();
    assertThat(describe("look").path("held").asInt()).isEqualTo(3);

    assertThat(lines("tail", "look", "-n", "3", "--channel=c", "--json"))
        .hasSize(3)
        .contains(last.toString());
    Await.until(
        "the messages are finished",
        () -> describe("look").at("/channels/0/lag_messages").asInt(-1),
        lag -> lag == 0);
  }

  /** A bulk read omits the copies of a replay, and returns about 1 MiB. */
  @Test
  void tailPrintsCopiesAndLargeMessagesOnceAndInOrder() {
    String large = "x".repeat(700_000);
    String[] replay = {"replay", "copied", "c", "--from=beginning", "--contains=one"};
    lines("topic", "create", "copied");
    lines("channel", "create", "copied", "c");
    lines("publish", "copied", "one");
    lines("channel", "seek", "copied", "c", "--to=end", "--yes");
    lines(replay);
    List.of("two", large, large, "three").forEach(body -> lines("publish", "copied", body));
    lines(replay);

    assertThat(lines("tail", "copied", "-n", "7", "--from=beginning"))
        .map(line -> line.equals(large) ? "large" : line)
        .containsExactly("one", "one", "two", "large", "large", "three", "one");
    assertThat(lines("tail", "copied", "-n", "2")).containsExactly("three", "one");
  }

  @Test
  void tailWaitsForATopicWithoutCreatingIt() throws Exception {
    AdminCommandsTest other = new AdminCommandsTest();
    FutureTask<List<String>> tail = new FutureTask<>(() -> other.lines("tail", "later", "-n", "2"));
    new Thread(tail).start();
    Await.until("it waits", () -> other.err.toString(UTF_8).contains("waiting for topic later"));
    assertThat(topics()).doesNotContain("later");
    lines("publish", "later", "one");
    Await.until("it prints", () -> other.out.toString(UTF_8).equals("one\n"));
    lines("publish", "later", "two");
    assertThat(tail.get(Await.limitMillis(), TimeUnit.MILLISECONDS)).containsExactly("one", "two");
  }

  @Test
  void theServerMayComeFirstAndBeAListOfUrls() {
    String servers = FreePort.address() + ",http://" + node.http() + "/";
    assertThat(run("-s", servers, "cluster", "status")).as("%s", err).isZero();
    assertThat(out.toString())
        .contains("Data format " + DataFormat.NEWEST.number() + " is on. A rollback");
    assertThat(run("topic", "--server=" + servers, "list", "--interval=0")).as("%s", err).isZero();
  }

  @Test
  void clusterCommandsExplainWhatTheyCannotDo() {
    Map.of(
            "remove typo",
            "no node has the name or address typo",
            "recover --lost=a",
            "only --store=replicated",
            "recover --data-path=d",
            "need --standalone")
        .forEach(
            (command, explanation) -> {
              err.reset();
              assertThat(herald(("cluster " + command).split(" ", -1))).as(command).isPositive();
              assertThat(err.toString(UTF_8)).contains(explanation);
            });
  }

  @Test
  void anUnknownChannelIsNamed() {
    lines("topic", "create", "typo");
    for (String command :
        List.of("dead-letters", "channel peek", "channel config", "channel pause", "stat")) {
      err.reset();
      assertThat(herald((command + " typo biling").split(" ", -1))).as(command).isOne();
      assertThat(err.toString(UTF_8)).isEqualTo("herald: topic typo has no channel biling\n");
    }
  }

  @Test
  void shortBodiesStayWithTheirMessages() {
    lines("topic", "create", "short");
    lines("channel", "create", "short", "c");
    lines("publish", "short", "b".repeat(24), "--key=customer-17");
    lines("publish", "short", "tiny");
    Await.until(
        "both wait",
        () -> lines("channel", "peek", "short", "c").contains("2 of 2 ready messages"));
    assertThat(lines("channel", "peek", "short", "c"))
        .doesNotContain("")
        .anyMatch(line -> line.matches("ID +PUBLISHED +ATTEMPTS +KEY +BODY"))
        .anyMatch(line -> line.matches("\\p{XDigit}{16} .* tiny"))
        .anyMatch(line -> line.endsWith("b".repeat(24)));
  }

  @Test
  void clientsThatGiveUpAreReported() throws Exception {
    String warning =
        "Consumers of lossy/c may have abandoned 1 message at their own attempt limit.";
    try (NsqConnection consumer = NsqConnection.open(node.tcp().socketAddress())) {
      consumer.identify("{\"user_agent\":\"go-nsq/1.1.0\"}");
      consumer.sub("lossy", "c");
      consumer.rdy(1);
      lines("publish", "lossy", "x");
      for (int attempt = 1; attempt < 6; attempt++) {
        consumer.req(NodeUnderTest.next(consumer).id(), Duration.ZERO);
      }
      consumer.fin(NodeUnderTest.next(consumer).id());
      Await.until(
          "status warns",
          () -> {
            out.reset();
            var unused = herald("status", "--interval=0"); // 3 while the dead-letter topic loads
            return String.join(" ", out.toString(UTF_8).lines().toList()).contains(warning);
          });
    }
    assertThat(String.join(" ", lines("channel", "describe", "lossy", "c")))
        .contains(warning, "herald dead-letters lossy c");
  }

  @ParameterizedTest
  @ValueSource(strings = {"start", "config show", "nsqd", "nsqlookupd", "nsqadmin"})
  void theHelpOfSettingsFits80Columns(String command) {
    assertThat(run((command + " --help").split(" ", -1))).isZero();
    assertThat(out.toString(UTF_8).lines().filter(line -> line.length() > 80)).isEmpty();
  }

  @Test
  void allTablesFit80ColumnsWithTheLongestNames() throws Exception {
    String topic = "t".repeat(64);
    String channel = "c".repeat(64);
    lines("topic", "create", topic, "--partitions=2");
    lines("channel", "create", topic, channel);
    lines(
        "channel",
        "config",
        topic,
        channel,
        "trace-one-in=1",
        "dead-letter-topic=" + "d".repeat(64));
    lines("publish", topic, "x".repeat(3000), "--key=" + "k".repeat(200));
    try (NsqConnection consumer = NsqConnection.open(node.tcp().socketAddress())) {
      consumer.sub(topic, channel);
      consumer.rdy(1);
      String id = NodeUnderTest.next(consumer).id();
      String commands =
          """
          status --interval=0, topic list --interval=1ms, topic describe T, topic config T,
          channel list --interval=0, channel list T --interval=0, channel describe T C,
          channel config T C, channel peek T C --state=inflight, stat T C -n 1 --interval=1ms,
          channel seek T C --to=end --dry-run, search T, trace T ID, verify T, cluster status""";
      for (String command : commands.split(",\\s", -1)) {
        String line = command.replace("T", topic).replace("C", channel).replace("ID", id);
        assertThat(lines(line.split(" ", -1)))
            .as(command)
            .hasSizeGreaterThan(1)
            .filteredOn(text -> !text.matches("(key|body, utf-8 .truncated.): .*"))
            .allSatisfy(text -> assertThat(text).hasSizeLessThanOrEqualTo(80));
      }
      JsonNode listed = json("channel", "list", topic, "--interval=1ms").at("/channels/0");
      assertThat(listed.path("consumers").asInt()).isEqualTo(1);
      assertThat(listed.path("in_flight").asInt()).isEqualTo(1);
      assertThat(listed.path("in_rate").isNumber()).isTrue();
    }
    out.reset();
    assertThat(run("config", "show")).isZero();
    assertThat(out.toString(UTF_8).lines()).allMatch(text -> text.length() <= 80);
  }

  @Test
  void everyCommandHasExamplesThatParse() {
    CommandLine herald = HeraldCommand.complete(new PrintStream(out, true, UTF_8));
    List<CommandLine> commands = new ArrayList<>(herald.getSubcommands().values());
    for (int i = 0; i < commands.size(); i++) {
      CommandSpec command = commands.get(i).getCommandSpec();
      commands.addAll(command.subcommands().values());
      String examples = command.usageMessage().headerHeading();
      assertThat(examples)
          .as(command.qualifiedName())
          .contains(command.qualifiedName().replace("nsq_pubsub", "pubsub"));
      if (examples.startsWith("Examples:") && command.subcommands().isEmpty()) {
        for (String example : examples.split("%n", -1)) {
          if (example.startsWith("  herald ")) {
            String words = example.replaceAll("  herald | <.*", "").replaceAll("'[^']*'", "x");
            herald.parseArgs(words.split(" ", -1));
          }
        }
      }
    }
  }

  private List<String> topics() throws Exception {
    return json("topic", "list", "--interval=0").findValuesAsText("topic");
  }

  private List<String> channels(String topic) throws Exception {
    return json("channel", "list", topic, "--interval=0").findValuesAsText("channel");
  }

  private void expect(String line, String... command) {
    assertThat(lines(command)).containsExactly(line);
  }

  private JsonNode describe(String topic) throws Exception {
    return json("topic", "describe", topic);
  }

  private JsonNode json(String... command) throws Exception {
    List<String> arguments = new ArrayList<>(List.of(command));
    arguments.add("--json");
    return new ObjectMapper().readTree(String.join("\n", lines(arguments.toArray(String[]::new))));
  }

  private List<String> lines(String... command) {
    out.reset();
    int success = command[0].equals("status") ? 4 : 0; // other tests leave backlogs
    assertThat(herald(command)).as("%s: %s", List.of(command), err).isIn(0, success);
    return out.toString(UTF_8).lines().toList();
  }

  /** Runs a command that connects to this node, unless it names another. */
  private int herald(String... command) {
    List<String> arguments = new ArrayList<>(List.of(command));
    if (arguments.stream().noneMatch(argument -> argument.startsWith("--server"))) {
      arguments.addAll(List.of("--server", node.http().toString()));
    }
    return run(arguments.toArray(String[]::new));
  }

  private int run(String... arguments) {
    return HeraldCommand.run(
        (settings, serving) -> {
          throw new AssertionError("starts nothing");
        },
        new PrintStream(out, true, UTF_8),
        new PrintStream(err, true, UTF_8),
        arguments);
  }
}
