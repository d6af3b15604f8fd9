package io.herald.apps;

import static io.herald.client.ClientSettings.*;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.client.MessagePublisher;
import io.herald.testkit.Await;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.source.TopicInput;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Herald's consumers fail only the messages that are at fault. Each channel has {@code
 * max-attempts=1}, so every failure is a dead letter.
 */
@SuppressWarnings("try") // the consumers work in the background
final class PostponingConsumersTest {
  private static final ClientSettings SETTINGS =
      DEFAULTS.with(MAX_IN_FLIGHT, 10).with(DEFAULT_REQUEUE_DELAY, Duration.ZERO);

  @TempDir private static Path directory;
  private static NodeUnderTest node;

  @BeforeAll
  static void startNode() throws Exception {
    node = new NodeUnderTest(directory.resolve("data"));
  }

  @AfterAll
  static void stopNode() throws Exception {
    node.stop();
  }

  private static Consumer.Builder channel(String topic, String... bodies) throws Exception {
    node.post("/topic/create?topic=" + topic);
    node.post("/channel/create?channel=c&topic=" + topic);
    node.post("/channel/config?channel=c&max-attempts=1&topic=" + topic);
    node.post("/mpub?topic=" + topic, String.join("\n", bodies));
    return Consumer.of(topic, "c").brokers(node.running().tcp().toString()).settings(SETTINGS);
  }

  private static JsonNode stats(String topic) throws Exception {
    return node.get("/stats?format=json&topic=" + topic).at("/topics/0/channels/0");
  }

  private static void awaitOutcomes(String topic, int finished, int dead) throws Exception {
    JsonNode stats =
        Await.until(
            "all are settled",
            () -> stats(topic),
            now -> now.path("finish_count").asInt() + deadLetters(now) >= finished + dead);
    assertThat(deadLetters(stats)).as("dead letters").isEqualTo(dead);
  }

  private static int deadLetters(JsonNode stats) {
    return stats.path("dead_lettered_count").asInt();
  }

  private static void assertAllCanBeFinished(Consumer.Builder builder, String topic, int count)
      throws Exception {
    try (Consumer unused = builder.start(message -> {})) {
      awaitOutcomes(topic, count, 0);
    }
  }

  @Test
  void aPostponedMessageUsesNoAttemptOfTheChannelOrTheClient() throws Exception {
    List<Integer> attempts = new CopyOnWriteArrayList<>();
    try (Consumer unused =
        channel("quota", "one")
            .settings(SETTINGS.with(MAX_ATTEMPTS, 1))
            .start(
                message -> {
                  attempts.add(message.attempts());
                  if (attempts.size() < 4) {
                    message.postpone(Duration.ZERO);
                  }
                })) {
      awaitOutcomes("quota", 1, 0);
    }
    assertThat(attempts).containsExactly(1, 2, 2, 2);
  }

  @Test
  void theBrokerMayShortenTheDefaultDelayOfAnOrderingKey() throws Exception {
    Consumer.Builder builder = channel("keyed", "{\"key\":\"a\"}");
    node.post("/channel/config?topic=keyed&channel=c&max-attempts=2&order-by=json:key");
    try (Consumer unused =
        builder
            .settings(SETTINGS.with(DEFAULT_REQUEUE_DELAY, Duration.ofHours(1)))
            .start(
                message -> {
                  throw new IllegalStateException("expected by the test");
                })) {
      awaitOutcomes("keyed", 0, 1);
    }
  }

  /** The broker counts a disconnect as a failure if only one message is in flight. */
  @Test
  void closingPostponesAnUnfinishedMessage() throws Exception {
    Consumer.Builder builder = channel("close", "one");
    Consumer busy = builder.start(message -> new CompletableFuture<>().get());
    Await.until("it has come", busy::stats, stats -> stats.received() == 1);
    busy.close(Duration.ZERO);
    assertAllCanBeFinished(builder, "close", 1);
  }

  @Test
  void closingEndsWhenTheLastMessageIsPostponed() throws Exception {
    CompletableFuture<Message> held = new CompletableFuture<>();
    Consumer consumer =
        channel("prompt", "one")
            .start(
                message -> {
                  message.finishLater();
                  held.complete(message);
                });
    Await.until("it has come", held::isDone);
    Thread closing = new Thread(() -> consumer.close(Duration.ofHours(1)));
    closing.setDaemon(true);
    closing.start();
    Await.until("it waits", closing::getState, state -> state == Thread.State.TIMED_WAITING);
    held.join().postpone(Duration.ZERO);
    Await.until("it is closed", () -> !closing.isAlive());
  }

  @Test
  void aRejectingExecutorFailsNoMessageButCausesABackoff() throws Exception {
    AtomicInteger tasks = new AtomicInteger();
    Executor full =
        task -> {
          tasks.incrementAndGet();
          throw new RejectedExecutionException("expected by the test");
        };
    ClientSettings settings =
        SETTINGS
            .with(EXECUTOR, Optional.of(full))
            .with(BACKOFF_MULTIPLIER, Duration.ofMinutes(10))
            .with(MAX_BACKOFF_DURATION, Duration.ofHours(1));
    Consumer.Builder builder = channel("executor", "one");
    try (Consumer unused = builder.settings(settings).start(message -> {})) {
      Await.until("it is rejected repeatedly", tasks::get, count -> count >= 10);
      Await.until(
          "the consumer pauses",
          () -> stats("executor").at("/clients/0/ready_count").asInt(-1),
          count -> count == 0);
    }
    assertAllCanBeFinished(builder.settings(SETTINGS), "executor", 1);
  }

  @Test
  void onlyTheBadMessageOfABatchFails() throws Exception {
    try (Consumer unused =
        channel("batch", "good", "bad", "good")
            .startBatches(
                messages -> {
                  if (messages.stream().anyMatch(message -> message.text().equals("bad"))) {
                    throw new IllegalStateException("expected by the test");
                  }
                })) {
      awaitOutcomes("batch", 2, 1);
    }
  }

  /** The subscriber may have canceled because of the message that it received. */
  @Test
  void aCanceledStreamPostponesWhatItsSubscriberHasNotReceived() throws Exception {
    Consumer.Builder builder =
        channel("stream", "received", "waiting")
            .settings(SETTINGS.with(CLOSE_TIMEOUT, Duration.ofMillis(100)));
    new MessagePublisher(builder).subscribe(new CancelingSubscriber());
    Await.until("one fails", () -> deadLetters(stats("stream")) > 0);
    try (Consumer unused = builder.start(message -> {})) {
      awaitOutcomes("stream", 1, 1);
    }
  }

  private static final class CancelingSubscriber implements Flow.Subscriber<Message> {
    private Flow.Subscription subscription;

    @Override
    public void onSubscribe(Flow.Subscription started) {
      subscription = started;
      started.request(1);
    }

    @Override
    public void onNext(Message message) {
      subscription.cancel();
    }

    @Override
    public void onError(Throwable failure) {}

    @Override
    public void onComplete() {}
  }

  private static Pipe pipe(String topic, Exception failure) throws Exception {
    TopicInput input = new TopicInput("pipe");
    PartOptions.commandLine(input)
        .parseArgs("--nsqd-tcp-address=" + node.running().tcp(), "--channel=c", topic);
    return Pipe.start(input, List.of(), items -> CompletableFuture.failedStage(failure));
  }

  @Test
  void aPipeThatStopsDuringAnOutageFailsNoMessage() throws Exception {
    Consumer.Builder builder = channel("outage", "one", "two");
    try (Pipe pipe = pipe("outage", new Output.RetryLaterException("503", Duration.ofHours(1)))) {
      Await.until("a write fails", pipe::stats, stats -> stats.failedAttempts() > 0);
    }
    assertAllCanBeFinished(builder, "outage", 2);
  }

  @Test
  void aPipeFailsAMessageThatMayHaveCausedTheError() throws Exception {
    channel("error", "one");
    try (Pipe unused = pipe("error", new Output.ServerErrorException("500"))) {
      awaitOutcomes("error", 0, 1);
    }
  }
}
