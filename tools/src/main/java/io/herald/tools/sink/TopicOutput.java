package io.herald.tools.sink;

import static io.herald.client.ClientSettings.CLOSE_TIMEOUT;
import static io.herald.client.ClientSettings.MAX_BATCH_BYTES;
import static io.herald.client.ClientSettings.MAX_PENDING_BYTES;
import static io.herald.client.ClientSettings.PUBLISH_TIMEOUT;
import static io.herald.client.ClientSettings.USER_AGENT;
import static io.herald.client.ClientSettings.WRITE_TIMEOUT;

import io.herald.client.BrokerRejectedException;
import io.herald.client.ClientSettings;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.client.TlsFiles;
import io.herald.common.tls.CertificateExpiry;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.VisitedSites;
import io.herald.protocol.name.TopicName;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.ServerOptions;
import io.herald.tools.source.BrokerOptions;
import io.herald.tools.source.CompressionOption;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Publishes to another site, or to other topics of the same one. A message that leaves a site gets
 * that site and its topic in a header, so that a pipe can tell when it is about to loop.
 */
@Command(name = "topic", description = "Publish messages to other brokers or topics.")
public final class TopicOutput implements Output, ServerOptions.User, PartOptions.Extended {

  /**
   * Batches are pipelined while earlier ones await their OK, unless they share a key. They are few
   * and large, because those that share a key take a round trip each.
   */
  private static final int BATCHES = 8;

  private static final int BATCH_MESSAGES = 16_384;

  /** The broker can store a command of this size while the next ones are still arriving. */
  private static final int COMMAND_BYTES = 256 << 10;

  /**
   * The producer resends a command with its deduplication key, whereas a retry by the pipe would
   * get a new one. So the producer keeps its messages as long as it can. The input bounds their
   * memory.
   */
  private static final ClientSettings SETTINGS =
      ClientSettings.DEFAULTS
          .with(PUBLISH_TIMEOUT, Duration.ofHours(24))
          .with(WRITE_TIMEOUT, Duration.ofMinutes(5)) // a publish limit pauses the broker's reading
          .with(CLOSE_TIMEOUT, Duration.ZERO)
          .with(MAX_PENDING_BYTES, Integer.MAX_VALUE)
          .with(MAX_BATCH_BYTES, COMMAND_BYTES);

  /**
   * The header cannot tell a message that was copied, and that its first site still has, from one
   * that was moved. Only the user knows that skipping it loses nothing.
   */
  private enum Returning {
    REJECT,
    SKIP,
    COPY
  }

  private static final String RETURNING =
      "it would return to a topic that it has left; pass --returning=skip to copy in both"
          + " directions, or --returning=copy to move a backlog back";

  private static final class PipeOptions {
    @Mixin private final CompressionOption compression = new CompressionOption();

    @Option(
        names = "--new-timestamps",
        description =
            "Let the destination assign the timestamps. By default, messages from a topic keep"
                + " theirs if the destination is Herald.")
    private boolean hasNewTimestamps;

    @Option(
        names = "--returning",
        paramLabel = "reject|skip|copy",
        description = {
          "What to do with a message that has come from the destination. reject: dead-letter it if"
              + " it would return to the same topic (default).",
          "skip: finish it, for pipes in both directions. copy: publish it, to move a backlog back."
        })
    private Returning returning = Returning.REJECT;
  }

  @Mixin private final BrokerOptions to;

  @Parameters(
      arity = "0..1",
      paramLabel = "TOPIC",
      description = "Topic for all messages (default: the same as the source).")
  private String topic;

  @Option(
      names = "--idempotent",
      description = {
        "Give each message a deduplication key, so it is stored once even if the pipe or the"
            + " source crashes. A broken connection causes no duplicates even without this.",
        "Requires Herald as the destination, and is slower."
      })
  private boolean once;

  @Option(
      names = "--producer-opt",
      paramLabel = "NAME,VALUE",
      description = BrokerOptions.SETTING_HELP)
  private final List<String> options;

  private final PipeOptions pipeOptions = new PipeOptions();
  private final String userAgent;
  private ClientSettings settings;
  private volatile Producer producer; // null until opened

  /** Completes once the latest write has begun. Guarded by this. */
  private CompletionStage<?> lastBegun = CompletableFuture.completedStage(null);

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
  public Object pipeOptions() {
    return pipeOptions;
  }

  /** Like the original, nsq_to_nsq does not compress, keep timestamps or skip messages. */
  private boolean isPipe() {
    return to.server().isPresent();
  }

  @Override
  public void check() {
    to.check();
    PartOptions.require(topic == null || TopicName.isValid(topic), "invalid topic name: " + topic);
  }

  @Override
  public List<CertificateExpiry> certificates() throws IOException {
    return TlsFiles.expiries(settings);
  }

  @Override
  public void open() {
    check();
    ClientSettings defaults = SETTINGS.with(USER_AGENT, userAgent);
    if (isPipe()) {
      defaults = pipeOptions.compression.applyTo(defaults, options);
    }
    settings = to.connect(defaults, options);
    producer = to.producer(settings).start();
  }

  @Override
  public int batchMax() {
    return BATCH_MESSAGES;
  }

  @Override
  public int parallelism() {
    return BATCHES;
  }

  @Override
  public synchronized CompletionStage<List<Failure>> write(List<Item> items) {
    // Writes that wait for the first connection must keep their order.
    CompletionStage<CompletionStage<List<Failure>>> begun =
        lastBegun.thenCompose(any -> producer.siteIds()).thenApply(sites -> write(items, sites));
    lastBegun = begun.exceptionally(failure -> null).thenAccept(any -> {});
    return begun.thenCompose(written -> written);
  }

  private CompletionStage<List<Failure>> write(List<Item> items, Set<String> destination) {
    List<Item> outgoing = new ArrayList<>(items.size());
    List<Failure> stopped = new ArrayList<>();
    for (Item item : items) {
      if (!wouldLoop(item, destination)) {
        outgoing.add(item);
      } else if (pipeOptions.returning == Returning.SKIP) {
        stopped.add(Failure.skipped(item));
      } else {
        stopped.add(new Failure(item, RETURNING, Fault.MESSAGE));
      }
    }
    return publish(outgoing, destination)
        .thenApply(failed -> Stream.concat(failed.stream(), stopped.stream()).toList());
  }

  private boolean wouldLoop(Item item, Set<String> destination) {
    if (!isPipe() || destination.contains(item.receipt().siteId())) {
      return false;
    }
    return switch (pipeOptions.returning) {
      case REJECT -> VisitedSites.hasLeft(item.headers(), destination, target(item));
      case SKIP -> VisitedSites.hasLeft(item.headers(), destination);
      case COPY -> false;
    };
  }

  @Override
  public String target(Item item) {
    return topic == null ? item.topic() : topic;
  }

  private static Map<String, String> headers(Item item, Set<String> destination) {
    String source = item.receipt().siteId();
    boolean leaves = !source.isEmpty() && !destination.isEmpty() && !destination.contains(source);
    return leaves
        ? VisitedSites.with(item.headers(), source, item.receipt().sourceTopic())
        : item.headers();
  }

  private CompletionStage<List<Failure>> publish(List<Item> items, Set<String> destination) {
    List<CompletableFuture<?>> answers =
        items.stream().<CompletableFuture<?>>map(item -> send(item, destination)).toList();
    producer.sendQueued();
    return CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new))
        .thenApply(done -> List.<Failure>of())
        .exceptionally(failure -> failures(items, answers));
  }

  private CompletableFuture<?> send(Item item, Set<String> destination) {
    try {
      boolean keepsTime =
          isPipe() && !pipeOptions.hasNewTimestamps && item.receipt().isFromBroker();
      return producer.send(
          new Publication(
              target(item),
              item.body(),
              Duration.ZERO,
              item.key(),
              once ? DedupKey.AUTOMATIC_PREFIX + item.topic() + ":" + item.id() : "",
              headers(item, destination),
              keepsTime ? Math.max(0, item.timestampNanos()) : 0));
    } catch (IllegalArgumentException e) { // such as an empty message
      return CompletableFuture.failedFuture(e);
    }
  }

  private static List<Failure> failures(List<Item> items, List<CompletableFuture<?>> answers) {
    List<Failure> failures = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      Throwable reason = answers.get(i).handle((done, failure) -> failure).join();
      if (reason != null) {
        boolean isPermanent = BrokerRejectedException.isPermanent(reason);
        Fault fault = isPermanent ? Fault.MESSAGE : Fault.DESTINATION;
        failures.add(new Failure(items.get(i), reason.getMessage(), fault));
      }
    }
    return failures;
  }

  @Override
  public String toString() {
    return "topics at " + String.join(", ", to.brokers()) + String.join(", ", to.lookups());
  }

  @Override
  public void abandon() {
    close();
  }

  @Override
  public void close() {
    if (producer != null) {
      producer.close();
    }
  }
}
