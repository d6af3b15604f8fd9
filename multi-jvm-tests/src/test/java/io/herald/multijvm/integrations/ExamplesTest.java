package io.herald.multijvm.integrations;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.ClassArchive;
import io.herald.multijvm.harness.GoModule;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the services in {@code examples/} with their real clients, as the tutorials describe. */
class ExamplesTest {
  private static final Path ROOT = Path.of("..");
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Pattern CODE = Pattern.compile("(?s)```(?:go|js|python|yaml)\n(.*?)```");

  /**
   * The tutorials run one after the other on this node, as they do for a reader who tries several.
   */
  private static BrokerProcess broker;

  @TempDir private Path directory;
  private final List<String> variables = new ArrayList<>();

  @AfterAll
  static void stopBroker() throws Exception {
    if (broker != null) {
      broker.close();
    }
  }

  @Tag("long")
  @ParameterizedTest
  @CsvSource({
    "go,     billing,  go build,         go test,             ./orders",
    "node,   billing,  npm ci,           npm test,            node main.js",
    "python, invoices, python3 --version, python3 -m unittest, python3 orders.py"
  })
  void theTutorialWorks(String language, String channel, String install, String test, String run)
      throws Exception {
    String tool = install.substring(0, install.indexOf(' '));
    assumeTrue(Programs.find(tool).isPresent(), tool + " is not installed");
    copy(language);
    if (language.equals("go")) {
      GoModule.download(directory);
    }
    succeed(install);
    variables.add("HERALD=" + launcher());
    succeed(test);

    startBroker();
    String topic = "orders-" + language;
    HttpProbe http = new HttpProbe(broker.http());
    // The first node is down, so every request has to fail over.
    variables.add("BROKER_TCP=127.0.0.1:1," + text(broker.tcp()));
    variables.add("BROKER_HTTP=127.0.0.1:1," + text(broker.http()));
    for (String order : List.of("order-1 alice 1250", "order-1 alice 1250", "order-2 bob 0")) {
      succeed(run + " place " + order);
    }
    ChildProcess consumer = start(run + " bill");
    try {
      Await.until(
          "the dead letter",
          LIMIT,
          () -> http.get("/channel/peek?topic=" + topic + "&state=dead&channel=" + channel),
          response -> response.text().contains("the amount must be positive"));
      consumer.awaitLine(Pattern.compile("charged"), LIMIT);
      consumer.signalTerminate();
      assertThat(consumer.awaitEnd(LIMIT)).as(consumer.logTail()).isZero();
    } finally {
      consumer.kill9();
    }
    assertThat(consumer.output())
        .containsOnlyOnce("charged alice 1250 cents for order-1 in shop")
        .doesNotContain("E_FIN_FAILED");
    Await.until(
        "both orders are finished",
        LIMIT,
        () -> http.channelStats(topic, channel),
        stats -> stats.path("depth").asInt() + stats.path("in_flight_count").asInt() == 0);
  }

  @Tag("long")
  @Test
  void theJobsTutorialWorks() throws Exception {
    copy("jobs");
    GoModule.download(directory);
    succeed("go build -o jobs");
    HttpProbe http = declareJobs();
    variables.add("BROKER_TCP=" + text(broker.tcp()));
    // The worker starts last, so that no reminder runs before it is replaced or canceled.
    for (String command :
        List.of(
            "add 'welcome alice'",
            "add 'call a broken webhook'",
            "remind cart-1 1s 'ask alice'",
            "remind cart-2 1s 'ask bob'",
            "cancel cart-2",
            "remind cart-1 2s 'ask alice again'")) {
      succeed("./jobs " + command);
    }
    ChildProcess worker = start("./jobs work");
    try {
      worker.awaitLine(Pattern.compile("ask alice again"), LIMIT);
      Await.until(
          "the dead letter",
          LIMIT,
          () -> http.get("/channel/peek?topic=jobs&channel=workers&state=dead"),
          response -> response.text().contains("call a broken webhook"));
      succeed("./herald replay jobs workers --from=1h --contains=welcome");
      succeed("./herald schedule run jobs nightly");
      worker.awaitLine(Pattern.compile("build the report"), LIMIT);
      worker.signalTerminate();
      assertThat(worker.awaitEnd(LIMIT)).as(worker.logTail()).isZero();
    } finally {
      worker.kill9();
    }
    assertThat(worker.output().lines().filter(line -> line.startsWith("done: ")))
        .map(line -> line.substring("done: ".length()))
        .containsExactlyInAnyOrder(
            "welcome alice", "ask alice again", "welcome alice", "build the report");
    assertThat(worker.output()).contains("(attempt 3)").doesNotContain("(attempt 4)");
  }

  /** Unlike the rest of that tutorial, this needs no Go module proxy. */
  @Tag("long")
  @Test
  void theJobsTutorialDeclaresItsQueue() throws Exception {
    copy("jobs");
    HttpProbe http = declareJobs();

    assertThat(http.get("/channel/config?topic=jobs&channel=workers").text()).contains("100/m");
    assertThat(http.get("/topic/schedule?topic=jobs").json().at("/schedules/0/body").asText())
        .isEqualTo("build the report");
  }

  private HttpProbe declareJobs() throws Exception {
    startBroker();
    launcher();
    variables.add("HERALD_SERVER=" + text(broker.http()));
    succeed("./herald topic apply topics.yaml");
    return new HttpProbe(broker.http());
  }

  private static void startBroker() throws Exception {
    if (broker == null) {
      broker = BrokerProcess.start(LaunchOptions.defaults());
    }
  }

  private void copy(String example) throws IOException {
    for (Path file : files(example)) {
      Files.copy(file, directory.resolve(file.getFileName()));
    }
  }

  /** Only nsqjs can be installed everywhere; see {@link #theTutorialWorks} for Go. */
  @Tag("long")
  @Test
  void theSecurityGuideWorksWithNsqjs() throws Exception {
    assumeTrue(Programs.find("npm").isPresent(), "npm is not installed");
    copy("node");
    succeed("npm ci");
    String page = Files.readString(ROOT.resolve("docs/guide/security.md"));
    launcher();
    for (String line : page.lines().toList()) {
      if (line.matches("\\$ (openssl|printf|./herald token payments) .*")) {
        succeed("env " + line.substring(2));
      }
    }
    LaunchOptions options =
        LaunchOptions.defaults().with("--tls-required=true").with("--auth=token");
    for (String flag : List.of("auth-file=callers", "tls-cert=cert.pem", "tls-key=key.pem")) {
      options = options.with("--" + flag.replace("=", "=" + directory + "/"));
    }
    try (BrokerProcess node = BrokerProcess.start(options)) {
      String code = page.replaceFirst("(?s).*```js\n(.*?)```.*", "$1");
      Files.writeString(
          directory.resolve("secure.cjs"),
          code.replaceAll(", 'localhost:4[23]50'", "").replace("4150", "" + node.tcp().getPort()));
      ChildProcess client = start("node secure.cjs");
      try {
        client.awaitLine(Pattern.compile("from Node.js"), LIMIT);
      } finally {
        client.kill9();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"go", "node", "python", "jobs"})
  void theTutorialQuotesItsExample(String language) throws IOException {
    StringBuilder source = new StringBuilder();
    for (Path file : files(language)) {
      source.append(Files.readString(file));
    }
    String page = Files.readString(ROOT.resolve("docs/guide/" + language + ".md"));
    Matcher code = CODE.matcher(page.replaceFirst("(?s)## With pynsq.*", ""));
    assertThat(code.results().map(found -> unindented(found.group(1))))
        .isNotEmpty()
        .allMatch(unindented(source.toString())::contains);
  }

  private static String unindented(String code) {
    return code.lines().map(String::strip).collect(joining("\n"));
  }

  private static List<Path> files(String language) throws IOException {
    try (Stream<Path> files = Files.list(ROOT.resolve("examples").resolve(language))) {
      return files.filter(file -> file.getFileName().toString().matches("\\w.*\\..*")).toList();
    }
  }

  /** A {@code herald} command that runs this build's classes. */
  private Path launcher() throws Exception {
    List<String> command = JavaCommand.forHerald();
    command.add("-XX:+UseSerialGC");
    command.addAll(ClassArchive.options());
    String java = command.stream().collect(joining("' '", "'", "'"));
    Path script = directory.resolve("herald");
    Files.writeString(script, "#!/bin/sh\nexec " + java + " io.herald.apps.Main \"$@\"\n");
    return Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
  }

  private void succeed(String command) throws IOException {
    ChildProcess process = start(command);
    assertThat(process.awaitEnd(LIMIT)).as("%s: %s", command, process.logTail()).isZero();
  }

  private ChildProcess start(String command) throws IOException {
    List<String> words = new ArrayList<>(List.of("env"));
    words.addAll(variables);
    words.addAll(List.of("sh", "-c", "cd \"$0\" && exec " + command, directory.toString()));
    return ChildProcess.start(words, WorkDirectory.newLog("example"));
  }

  private static String text(InetSocketAddress address) {
    return address.getHostString() + ":" + address.getPort();
  }
}
