package io.herald.tools.pipe;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.tools.pipe.Output.Failure;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The target of each item is the first letter of its ID. */
class OutputWriterTest {
  private final List<String> stored = new CopyOnWriteArrayList<>();
  private final List<String> rejected = new CopyOnWriteArrayList<>();
  private final List<String> abandoned = new CopyOnWriteArrayList<>();
  private final List<String> givenBack = new CopyOnWriteArrayList<>();
  private final List<Exception> problems = new CopyOnWriteArrayList<>();
  private final AtomicInteger failures = new AtomicInteger();
  private volatile boolean takesBack;
  private volatile boolean isDown = true;
  private OutputWriter writer;

  private void start(Function<List<Item>, CompletionStage<List<Failure>>> receiver) {
    Output output =
        new Output() {
          @Override
          public CompletionStage<List<Failure>> write(List<Item> items) {
            return receiver.apply(items);
          }

          @Override
          public String target(Item item) {
            return item.id().substring(0, 1);
          }

          @Override
          public int batchMax() {
            return 2;
          }
        };
    writer = new OutputWriter(output, problems::add);
  }

  private CompletionStage<List<Failure>> blockingA(List<Item> items) {
    boolean isBlocked = isDown;
    List<Failure> failed = new ArrayList<>();
    for (Item item : items) {
      if (isBlocked && item.id().startsWith("a")) {
        failures.incrementAndGet();
        failed.add(new Failure(item, "read-only", Fault.DESTINATION));
      }
    }
    return CompletableFuture.completedStage(failed);
  }

  private CompletionStage<List<Failure>> failingIf(boolean fails, IOException failure) {
    if (fails) {
      failures.incrementAndGet();
      return CompletableFuture.failedStage(failure);
    }
    return CompletableFuture.completedStage(List.of());
  }

  private Item item(String id) {
    Receipt receipt =
        new Receipt() {
          @Override
          public void stored() {
            stored.add(id);
          }

          @Override
          public boolean postpone(Duration delay) {
            return takesBack && givenBack.add(id);
          }

          @Override
          public void rejected(String reason) {
            rejected.add(id);
          }

          @Override
          public void abandoned(String reason) {
            abandoned.add(id);
          }
        };
    return new Item("t", id, 1, 1, id.getBytes(UTF_8), receipt);
  }

  private void write(String... ids) {
    await(writer.write(Stream.of(ids).map(this::item).toList()));
  }

  private static void await(CompletionStage<?> stage) {
    CompletableFuture<?> future = stage.toCompletableFuture();
    Await.until("it has ended", future::isDone);
    future.join();
  }

  @Test
  void aBlockedTargetKeepsItsOrderAndDelaysNoOther() {
    start(this::blockingA);
    write("a1", "b1");
    write("a2", "a3");
    write("b2", "a4");
    assertThat(stored).containsExactly("b1", "b2");
    Await.until("it is retried", () -> failures.get() > 1);

    isDown = false;
    write("a5");
    await(writer.drain());

    assertThat(stored).containsExactly("b1", "b2", "a1", "a2", "a3", "a4", "a5");
  }

  /** They would otherwise use up the topic's {@code max-in-flight}. */
  @Test
  @Tag("long")
  void blockedItemsArePostponedOnlyIfTheyShareATopicWithOthersAndHaveNoKey() {
    takesBack = true;
    start(this::blockingA);
    await(writer.write(List.of(item("a1").withKey("k"), item("a2").withTopic("alone"))));
    write("a3", "b1");

    Await.until("one is postponed", () -> !givenBack.isEmpty());
    isDown = false;
    await(writer.drain());

    assertThat(givenBack).containsExactly("a3");
    assertThat(stored).containsExactly("b1", "a1", "a2");
  }

  @Test
  void aClosingPipeLetsTheInputSaveBlockedItems() {
    start(this::blockingA);
    write("a1", "a2");

    writer.stop();
    writer.close();
    await(writer.drain());

    assertThat(abandoned).containsExactly("a1", "a2");
    assertThat(problems).isNotEmpty();
  }

  /** Elasticsearch responds with 429 to a request that exceeds its memory limit. */
  @Test
  @Tag("long")
  void aBatchThatKeepsFailingIsHalved() {
    start(items -> failingIf(items.size() > 1, new IOException("429")));
    write("a1", "a2");
    assertThat(stored).containsExactly("a1", "a2");
  }

  @Test
  @Tag("long")
  void closedConnectionsNeitherReorderAKeyNorUseAttempts() {
    takesBack = true;
    start(items -> failingIf(failures.get() < 4, new Output.UnansweredException("closed")));
    await(writer.write(List.of(item("a1").withKey("k"), item("a2").withKey("k"))));
    assertThat(stored).containsExactly("a1", "a2");
    assertThat(givenBack).isEmpty();
  }

  @Test
  @Tag("long")
  void aSmallItemThatAlwaysEndsTheConnectionIsRejectedEventually() {
    start(
        items ->
            failingIf(items.get(0).id().equals("a1"), new Output.UnansweredException("closed")));
    write("a1");
    Await.until(
        "it is rejected",
        () -> {
          write("a2");
          return rejected.contains("a1");
        });
    assertThat(failures).hasValueGreaterThan(20);
  }

  @Test
  @Tag("long")
  void aLargeLastItemDoesNotKeepAFinitePipeRunning() {
    start(items -> failingIf(items.get(0).body().length > 9, new Output.UnansweredException("no")));
    write("a1");
    await(writer.write(List.of(item("a2").withBody(new byte[2_000]))));

    await(writer.drain());

    assertThat(abandoned).containsExactly("a2");
    assertThat(problems).hasSize(1);
  }
}
