package io.herald.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.TopicStats;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A small request that uses a lot of memory once parsed must reserve that memory. */
class ExpandingRequestsTest {
  @RegisterExtension static final TestNode node = TestNode.start();

  private static final String RECEIPTS =
      IntStream.rangeClosed(1, 100)
          .mapToObj(consumer -> "%016x%016x".formatted(1, consumer))
          .collect(Collectors.joining(","));

  @ParameterizedTest
  @ValueSource(strings = {"finish", "requeue", "touch"})
  void receiptsOfManyConsumersWaitForMemory(String change) throws Exception {
    String target = "/channel/" + change + "?topic=t&channel=c";
    expectToWait(target, RECEIPTS);
    expectToWait(target + "&receipt=" + RECEIPTS, "");
  }

  @ParameterizedTest
  @ValueSource(strings = {"{\"channels\":\"LIST\"}", "{\"channels\":[LIST]}"})
  void aDeclarationOfManyChannelsWaitsForMemory(String json) throws Exception {
    String names =
        IntStream.range(0, 100).mapToObj(Integer::toString).collect(Collectors.joining(","));
    expectToWait("/topic/apply?topic=t", json.replace("LIST", names));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRedriveWaitsForMemory(boolean isDryRun) throws Exception {
    expectToWait("/channel/redrive?topic=t&channel=c&dry_run=" + isDryRun, "");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"/topic/pause", "/channel/empty", "/channel/setoffset", "/channel/config"})
  void aRequestToManyPartitionsWaitsForMemory(String path) throws Exception {
    TopicStats wide = node.broker.stats().topic(new TopicName("wide"));
    IntStream.range(0, 64).forEach(wide::partition);
    expectToWait(path + "?topic=wide&channel=c", "");
  }

  @Test
  void theFirstStatsOfManyTopicsWaitForMemory() throws Exception {
    IntStream.range(0, 40).forEach(i -> node.broker.stats().topic(new TopicName("t" + i)));
    expectToWait(() -> node.probe().get("/stats").text());
  }

  private static void expectToWait(String target, String body) throws Exception {
    expectToWait(() -> node.probe().post(target, body).text());
  }

  private static void expectToWait(Supplier<String> request) throws Exception {
    ClientMemory memory = node.runtime.memory();
    long others = memory.bytesMax() / 4;
    List<ClientMemory> owners =
        List.of(memory, memory.of(new TopicName("t")), memory.of(new TopicName("wide")));
    owners.forEach(owner -> owner.budget().add(others));
    var reply = CompletableFuture.supplyAsync(request);
    try {
      Await.until("it waits", () -> memory.responses().waiting() == 1);
    } finally {
      owners.forEach(owner -> owner.budget().add(-others));
    }
    assertThat(reply.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
        .doesNotContain("low on memory");
    Await.until("its memory is released", () -> memory.bytes() == 0);
  }
}
