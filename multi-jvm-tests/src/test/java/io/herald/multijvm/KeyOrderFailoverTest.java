package io.herald.multijvm;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import io.herald.testkit.Programs;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kills leaders of a replicated cluster and consumer processes, while unmodified clients publish
 * and consume numbered events. Each event of a key must repeat or directly follow the previous one.
 */
@Tag("long")
@HeraldOnly("has no order")
@Timeout(900)
@StartsCluster
class KeyOrderFailoverTest {
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final int EVENTS_PER_KEY = 300;
  private static final int CONSUMERS = 2;

  /** Kills alternate between a consumer and a leader. */
  private static final int KILLS = 5;

  private static final String TOPIC = "topic=" + OrderedAccounts.TOPIC;
  private static final String CHANNEL = TOPIC + "&channel=" + OrderedAccounts.CHANNEL;

  @TempDir private Path directory;
  private final List<ChildProcess> processes = new ArrayList<>();

  @AfterEach
  void stop() {
    processes.forEach(ChildProcess::kill9);
  }

  @Test
  void nsqJKeepsTheOrderOfAJsonField() throws Exception {
    List<String> program = JavaCommand.shortLived();
    program.addAll(List.of("-Xmx128m", "-cp", System.getProperty("java.class.path")));
    program.add(OrderedAccounts.class.getName());
    run(program, 50, "partition_num=1", "json:key");
  }

  @Test
  void goNsqKeepsTheOrderOfPartitionKeys() throws Exception {
    run(buildGo("nsqio", "github.com/nsqio/go-nsq@v1.1.0"), 50, "partition_num=4", "key");
  }

  @Test
  void youzansOrderedClientKeepsTheOrderOfItsKeys() throws Exception {
    List<String> program = buildGo("youzan", "github.com/youzan/go-nsq@v1.7.12-HA");
    run(program, 6, "partition_num=4&orderedmulti=true", "none");
  }

  private void run(List<String> program, int keys, String topicOptions, String orderBy)
      throws Exception {
    Random random = new Random();
    Path journal = Files.createFile(directory.resolve("journal"));
    long total = (long) keys * EVENTS_PER_KEY;
    try (TestCluster cluster = TestCluster.start(ClusterShape.THREE_REPLICATED)) {
      post(cluster, "/topic/create?" + TOPIC + "&" + topicOptions);
      post(cluster, "/channel/create?" + CHANNEL);
      post(cluster, "/channel/config?" + CHANNEL + "&order-by=" + orderBy);
      List<ChildProcess> consumers = new ArrayList<>();
      while (consumers.size() < CONSUMERS) {
        consumers.add(start(program, "consume", cluster, journal));
      }
      ChildProcess publisher = start(program, "publish", cluster, keys, EVENTS_PER_KEY);
      for (int kill = 1; kill <= KILLS; kill++) {
        awaitProcessed(journal, keys, total * kill / (KILLS + 2));
        if (kill % 2 == 1) {
          consumers.remove(0).kill9();
          consumers.add(start(program, "consume", cluster, journal));
        } else {
          cluster.recover(); // two nodes must remain
          cluster.anyOwner(random).kill9();
        }
      }
      assertThat(publisher.awaitEnd(LIMIT)).as(publisher.logTail()).isZero();
      awaitProcessed(journal, keys, total);
      assertThat(read(journal, keys).violations()).isEmpty();
    }
  }

  private static void awaitProcessed(Path journal, int keys, long count) throws Exception {
    Await.until(
        count + " events are processed",
        LIMIT,
        () -> read(journal, keys).arrived(),
        arrived -> arrived >= count);
  }

  private static OrderLedger read(Path journal, int keys) throws IOException {
    OrderLedger ledger = new OrderLedger(keys, EVENTS_PER_KEY);
    String text = Files.readString(journal);
    text.substring(0, text.lastIndexOf('\n') + 1).lines().forEach(ledger::arrived);
    return ledger;
  }

  private static void post(TestCluster cluster, String path) throws Exception {
    HttpProbe.Response response = cluster.nodes().get(0).http().post(path);
    assertThat(response.status()).as("%s: %s", path, response.text()).isEqualTo(200);
  }

  private ChildProcess start(List<String> program, String role, TestCluster cluster, Object... more)
      throws IOException {
    List<String> command = new ArrayList<>(program);
    command.add(role);
    command.add(addresses(cluster, ClusterNode::tcp));
    command.add(addresses(cluster, node -> node.process().lookupHttp()));
    List.of(more).forEach(argument -> command.add(argument.toString()));
    ChildProcess process = ChildProcess.start(command, WorkDirectory.newLog(role));
    processes.add(process);
    return process;
  }

  private static String addresses(
      TestCluster cluster, Function<ClusterNode, InetSocketAddress> port) {
    return cluster.nodes().stream()
        .map(port)
        .map(address -> address.getHostString() + ":" + address.getPort())
        .collect(joining(","));
  }

  /** Builds a program in {@code src/test/go}, or skips the test if its client is unavailable. */
  private List<String> buildGo(String name, String client) throws Exception {
    assumeTrue(Programs.find("go").isPresent(), "go is not installed");
    Path sources = Path.of("src/test/go").toAbsolutePath();
    shell("cp -R '%1$s/accounts' '%1$s/%2$s' .".formatted(sources, name), true);
    shell("go mod init example.com/keyorder", true);
    // Debian packages neither client, and not every build machine can reach a Go module proxy.
    shell("go get " + client, false);
    shell("go build -mod=mod -o program ./" + name, true);
    return List.of(directory.resolve("program").toString());
  }

  private void shell(String command, boolean isRequired) throws IOException {
    ChildProcess process =
        ChildProcess.start(
            List.of("sh", "-c", "cd \"$0\" && " + command, directory.toString()),
            WorkDirectory.newLog("go"));
    boolean hasSucceeded = process.awaitEnd(LIMIT) == 0;
    assumeTrue(hasSucceeded || isRequired, () -> command + ": " + process.logTail());
    assertThat(hasSucceeded).as("%s: %s", command, process.logTail()).isTrue();
  }
}
