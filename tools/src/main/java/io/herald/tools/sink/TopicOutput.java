package io.herald.tools.sink;

import static io.herald.client.ClientSettings.USER_AGENT;

import io.herald.client.BrokerRejectedException;
import io.herald.client.ClientSettings;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.ServerOptions;
import io.herald.tools.source.BrokerOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Publishes to another cluster, or to other topics of the same one. */
@Command(name = "topic", description = "Publish messages to other brokers or topics.")
public final class TopicOutput implements Output, ServerOptions.User {
  /** Batches are pipelined while earlier ones await their OK, unless they share a key. */
  private static final int BATCHES = 4;

  @Mixin private final BrokerOptions to;

  @Parameters(
      arity = "0..1",
      paramLabel = "TOPIC",
      description = "Topic for all messages (default: the same as the source).")
  private String topic;

  @Option(
      names = "--idempotent",
      description = {
        "Deduplicate messages, so each is stored once even if the pipe is"
            + " interrupted and restarted.",
        "Requires Herald as the destination, and is somewhat slower."
      })
  private boolean once;

  @Option(
      names = "--producer-opt",
      paramLabel = "NAME,VALUE",
      description = BrokerOptions.SETTING_HELP)
  private final List<String> options;

  private final String userAgent;
  private Producer producer; // null until opened

  public TopicOutput() {
    this("pipe", BrokerOptions.of(new ServerOptions()), null, new ArrayList<>());
  }

  /**
   * {@code topic} is the destination for all messages; if it is null, each message keeps its source
   * topic.
   */
  public TopicOutput(String tool, BrokerOptions to, String topic, List<String> options) {
    this.userAgent = tool;
    this.to = to;
    this.topic = topic;
    this.options = options;
  }

  @Override
  public Optional<ServerOptions> server() {
    return to.server();
  }

  @Override
  public void check() {
    to.check();
  }

  @Override
  public void open() {
    check();
    producer =
        to.producer(to.connect(ClientSettings.DEFAULTS.with(USER_AGENT, userAgent), options))
            .start();
  }

  @Override
  public int parallelism() {
    return BATCHES;
  }

  @Override
  public CompletionStage<List<Failure>> write(List<Item> items) {
    List<CompletableFuture<?>> answers =
        items.stream().<CompletableFuture<?>>map(this::send).toList();
    return CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new))
        .thenApply(done -> List.<Failure>of())
        .exceptionallyCompose(failure -> refusals(items, answers));
  }

  private CompletableFuture<?> send(Item item) {
    try {
      Publication plain =
          Publication.of(topic == null ? item.topic() : topic, item.body())
              .withPartitionKey(item.key())
              .withHeaders(item.headers());
      return producer.send(once ? plain.withDedupKey(item.topic() + ":" + item.id()) : plain);
    } catch (IllegalArgumentException e) { // such as an empty message
      return CompletableFuture.failedFuture(e);
    }
  }

  private CompletionStage<List<Failure>> refusals(
      List<Item> items, List<CompletableFuture<?>> answers) {
    List<Failure> refusals = new ArrayList<>();
    boolean isUnreachable = true;
    for (int i = 0; i < items.size(); i++) {
      Throwable reason = answers.get(i).handle((done, failure) -> failure).join();
      if (reason != null) {
        refusals.add(
            new Failure(
                items.get(i), reason.getMessage(), BrokerRejectedException.isPermanent(reason)));
        isUnreachable &= !BrokerRejectedException.isPermanent(reason);
      }
    }
    return isUnreachable && refusals.size() == items.size()
        ? CompletableFuture.failedStage(new IOException(refusals.get(0).reason()))
        : CompletableFuture.completedStage(refusals);
  }

  @Override
  public String toString() {
    return "topics at " + String.join(", ", to.brokers()) + String.join(", ", to.lookups());
  }

  @Override
  public void close() {
    if (producer != null) {
      producer.close();
    }
  }
}
