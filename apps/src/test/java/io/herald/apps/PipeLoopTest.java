package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.testkit.Await;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.sink.TopicOutput;
import io.herald.tools.source.TopicInput;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Pipes between three sites stop loops, and keep the last copy of a message. */
@Tag("long")
final class PipeLoopTest {
  @TempDir private static Path directory;
  private static NodeUnderTest a;
  private static NodeUnderTest b;
  private static NodeUnderTest c;

  private final List<Pipe> pipes = new ArrayList<>();
  private List<String> options = List.of(); // of the next pipes

  @BeforeAll
  static void startSites() throws Exception {
    a = new NodeUnderTest(directory.resolve("a"));
    b = new NodeUnderTest(directory.resolve("b"));
    c = new NodeUnderTest(directory.resolve("c"));
  }

  @AfterAll
  static void stopSites() throws Exception {
    for (NodeUnderTest site : List.of(a, b, c)) {
      site.stop();
    }
  }

  @AfterEach
  void closePipes() {
    pipes.forEach(Pipe::close);
    pipes.clear();
  }

  /** Copies {@code topic} through a channel that is named after {@code copy}. */
  private Pipe pipe(NodeUnderTest from, String topic, String copy, NodeUnderTest... to)
      throws Exception {
    from.post("/topic/create?topic=" + topic);
    from.post("/channel/create?topic=" + topic + "&channel=" + copy);
    TopicInput input = new TopicInput();
    PartOptions.commandLine(input).parseArgs(address(from), "--channel=" + copy, topic);
    TopicOutput output = new TopicOutput();
    PartOptions.commandLine(output)
        .parseArgs(
            Stream.concat(
                    Stream.of(to).map(PipeLoopTest::address),
                    Stream.concat(options.stream(), Stream.of(copy)))
                .toArray(String[]::new));
    Pipe pipe = Pipe.start(input, List.of(), output);
    pipes.add(pipe);
    return pipe;
  }

  private static String address(NodeUnderTest site) {
    return "--nsqd-tcp-address=" + site.running().tcp();
  }

  private static void expect(Pipe pipe, long stored, long skipped) {
    expect(pipe, stored, skipped, 0);
  }

  private static void expect(Pipe pipe, long stored, long skipped, long rejected) {
    Await.until(
        "the pipe has handled the messages",
        NodeUnderTest.TIMEOUT,
        pipe::stats,
        now -> now.stored() + now.skipped() + now.rejected() >= stored + skipped + rejected);
    Pipe.Stats stats = pipe.stats();
    assertThat(List.of(stats.stored(), stats.skipped(), stats.rejected()))
        .containsExactly(stored, skipped, rejected);
  }

  @Test
  void aRingOfRenamedTopicsEndsEvenIfTheHeadersAreAtTheirLimit() throws Exception {
    options = List.of("--returning=skip");
    Pipe first = pipe(a, "ring-a", "ring-b", b);
    Pipe second = pipe(b, "ring-b", "ring-c", c);
    Pipe last = pipe(c, "ring-c", "ring-a", a);
    try (Producer producer = Producer.to(a.running().tcp().toString())) {
      producer.publish(
          Publication.of("ring-a", "full".getBytes(UTF_8)).withHeader("h", "x".repeat(4088)));
    }
    expect(last, 0, 1);

    c.publish("ring-c", "plain");
    expect(second, 1, 1);
    expect(first, 2, 0);
    expect(last, 1, 1);
    Await.until(
        "the skipped message is finished",
        () -> c.counts("ring-c", "ring-a").path("finished").asInt() == 2);
  }

  @Test
  void aSiteIsRecognizedAfterARestartAndUnderAnotherAddress() throws Exception {
    b.post("/topic/create?topic=back");
    b.post("/channel/create?topic=back&channel=forth");
    Pipe forth = pipe(a, "forth", "back", b);
    a.publish("forth", "once");
    expect(forth, 1, 0);
    closePipes();

    a.restart();

    Pipe back = pipe(b, "back", "forth", a);
    expect(back, 0, 0, 1);
    Await.until(
        "the last copy is a dead letter",
        () ->
            b.get("/stats?format=json&topic=back.forth.dead").at("/topics/0/message_count").asInt()
                == 1);
  }

  @Test
  void aBacklogReturnsToAnotherTopicByDefaultAndToTheSameOnRequest() throws Exception {
    b.post("/topic/create?topic=away");
    b.post("/channel/create?topic=away&channel=returned");
    b.post("/channel/create?topic=away&channel=home");
    Pipe forth = pipe(a, "home", "away", b);
    a.publish("home", "moved");
    expect(forth, 1, 0);
    closePipes();

    expect(pipe(b, "away", "returned", a), 1, 0);
    options = List.of("--returning=copy");
    expect(pipe(b, "away", "home", a), 1, 0);
  }

  @Test
  void copiesWithinASiteAndSeparatePathsToASiteAreNotSkipped() throws Exception {
    pipe(a, "one", "two", a);
    Pipe within = pipe(a, "two", "three", a);
    Pipe direct = pipe(a, "three", "end", c);
    pipe(a, "three", "detour", b);
    Pipe indirect = pipe(b, "detour", "end", c);

    a.publish("one", "twice");

    expect(within, 1, 0);
    expect(direct, 1, 0);
    expect(indirect, 1, 0);
  }

  @Test
  void allIndependentNodesOfADestinationCountAsOneSite() throws Exception {
    options = List.of("--returning=skip");
    Pipe back = pipe(c, "hub", "edge", a, b);
    pipe(a, "edge", "hub", c);
    pipe(b, "edge", "hub", c);

    a.publish("edge", "from a");
    b.publish("edge", "from b");

    expect(back, 0, 2);
  }
}
