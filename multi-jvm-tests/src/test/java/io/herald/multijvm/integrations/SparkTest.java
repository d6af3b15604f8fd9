package io.herald.multijvm.integrations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A real Apache Spark job copies a topic and is killed twice. Every message must be copied exactly
 * once.
 */
@Tag("long")
@Tag("spark")
class SparkTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static final Path SPARK = Path.of("spark", "target", "lib").toAbsolutePath();
  private static final Path CONNECTOR = Path.of("..", "client", "spark", "target").toAbsolutePath();
  private static final int MESSAGES = 100_000;
  private static final Duration LIMIT = Duration.ofMinutes(3);

  /** The packages that spark-submit also opens. */
  private static final List<String> OPEN =
      List.of(
          "java.lang",
          "java.lang.invoke",
          "java.lang.reflect",
          "java.io",
          "java.net",
          "java.nio",
          "java.util",
          "java.util.concurrent",
          "java.util.concurrent.atomic",
          "sun.nio.ch",
          "sun.nio.cs",
          "sun.security.action",
          "sun.util.calendar");

  @BeforeAll
  static void look() {
    assumeTrue(Files.isDirectory(SPARK), "./mvnw -f multi-jvm-tests/spark package makes " + SPARK);
  }

  private static String address(InetSocketAddress address) {
    return address.getHostString() + ":" + address.getPort();
  }

  private static ChildProcess start(String... words) throws Exception {
    List<String> command = JavaCommand.shortLived();
    command.add("-Xmx900m");
    OPEN.forEach(each -> command.add("--add-opens=java.base/" + each + "=ALL-UNNAMED"));
    String job = CONNECTOR + "/test-classes";
    command.addAll(List.of("-cp", String.join(":", job, CONNECTOR + "/jars/*", SPARK + "/*")));
    command.add("io.herald.spark.SparkJob");
    command.addAll(List.of(words));
    return ChildProcess.start(command, WorkDirectory.newLog("spark"));
  }

  private static int copied(String topic) throws Exception {
    Await.pass(Duration.ofMillis(100)); // leave it the CPU
    return BROKER.http().topicStats(topic).path("message_count").asInt();
  }

  @Test
  void everyMessageIsCopiedOnce() throws Exception {
    String from = BROKER.topic();
    String to = BROKER.topic();
    String lines =
        IntStream.range(0, MESSAGES).mapToObj(n -> "" + n).collect(Collectors.joining("\n"));
    BROKER.http().post("/mpub?topic=" + from, lines);
    String half = "/pub?topic=" + from + "&ext=%7B%22half%22:%2250000%22%7D";
    BROKER.http().post(half, "" + MESSAGES);

    String http = address(BROKER.process().http());
    String tcp = address(BROKER.process().tcp());
    Path checkpoint = WorkDirectory.create();
    for (int share = 1; share <= 3; share++) {
      int wanted = share * (MESSAGES + 1) / 3;
      ChildProcess job = start("copy", http, tcp, from, to, checkpoint.toString());
      Await.until(
          () -> "Spark does not copy: " + job.logTail(),
          LIMIT,
          () -> copied(to) >= wanted || !job.isAlive());
      assertThat(job.isAlive()).as(job::logTail).isTrue();
      job.kill9();
    }
    ChildProcess sums = start("sum", http, to);
    String found = sums.awaitLine(Pattern.compile("SUMS (.*)\n"), LIMIT).group(1);
    sums.awaitEnd(LIMIT);
    long sum = (long) MESSAGES * (MESSAGES + 1) / 2;
    assertThat(found)
        .as("count, different ones, sum, header")
        .isEqualTo("%d %d %d 50000".formatted(MESSAGES + 1, MESSAGES + 1, sum));
    assertThat(BROKER.http().channelStats(from, "spark").path("depth").asInt())
        .as("the query's progress is a channel's")
        .isLessThan(MESSAGES);
    WorkDirectory.delete(checkpoint);
  }
}
