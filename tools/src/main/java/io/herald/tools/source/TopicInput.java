package io.herald.tools.source;

import static io.herald.client.ClientSettings.LOOKUPD_POLL_TIMEOUT;
import static io.herald.client.ClientSettings.MAX_BACKOFF_DURATION;
import static io.herald.client.ClientSettings.MAX_BUFFERED_BYTES;
import static io.herald.client.ClientSettings.MAX_IN_FLIGHT;
import static io.herald.client.ClientSettings.USER_AGENT;
import static io.herald.tools.pipe.PartOptions.require;

import com.google.re2j.Pattern;
import io.herald.client.BatchHandler;
import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Lookup;
import io.herald.client.Message;
import io.herald.client.TlsFiles;
import io.herald.common.concurrent.DaemonThread;
import io.herald.common.retry.LogLimit;
import io.herald.common.tls.CertificateExpiry;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.ServerOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Consumes topics. A message is finished when the output has stored it. A message that the output
 * rejects permanently goes to the channel's dead-letter topic.
 */
@Command(name = "topic", description = "Consume messages of one or more topics.")
public final class TopicInput implements Input, ServerOptions.User, PartOptions.Extended {
  private static final Logger LOG = LoggerFactory.getLogger(TopicInput.class);

  /**
   * Enough for 300,000 messages/s at a round trip of 200 ms, and fewer than the automatic
   * deduplication keys that a partition keeps by default.
   */
  private static final int PIPE_IN_FLIGHT = 65_536;

  /** What may arrive while the window is full, before the pipe stops reading from the socket. */
  private static final int BUFFERED_BYTES = 1 << 20;

  private static final class PipeOptions {
    @Mixin private final CompressionOption compression = new CompressionOption();

    @Option(
        names = "--max-in-flight-bytes",
        paramLabel = "BYTES",
        description =
            "Memory for the messages in flight, for all topics together. Each counts its size plus "
                + TopicWindow.OVERHEAD_BYTES
                + " bytes (default: ${DEFAULT-VALUE}).")
    private long bytesMax = 32 << 20;
  }

  @Mixin private final BrokerOptions from;

  @Parameters(paramLabel = "TOPIC", description = "Same as --topic.")
  private final List<String> named = new ArrayList<>();

  @Option(names = "--topic", paramLabel = "TOPIC", description = "Topic to consume; repeatable.")
  private final List<String> topics = new ArrayList<>();

  @Option(
      names = "--topic-pattern",
      paramLabel = "REGEX",
      description = "Consume all topics whose names match, including new ones.")
  private Pattern pattern;

  @Option(
      names = "--topic-refresh",
      paramLabel = "DURATION",
      defaultValue = "1m",
      description = "How often to look for new topics (default: ${DEFAULT-VALUE}).")
  private Duration refresh;

  @Option(
      names = "--channel",
      paramLabel = "CHANNEL",
      description =
          "Channel to consume from; programs with the same channel share its messages (default:"
              + " ${DEFAULT-VALUE}).")
  private String channel;

  @Option(
      names = "--max-in-flight",
      paramLabel = "N",
      description = "Maximum messages in flight per topic (default: ${DEFAULT-VALUE}).")
  private int maxInFlight = 200; // as in the NSQ utilities

  @Option(
      names = "--consumer-opt",
      paramLabel = "NAME,VALUE",
      description = BrokerOptions.SETTING_HELP)
  private final List<String> consumerOptions = new ArrayList<>();

  @Mixin private LineOptions.RankOption rank;

  private final PipeOptions pipeOptions = new PipeOptions();
  private final String userAgent;
  private final Map<String, Consumer> consumers = new HashMap<>(); // guarded by this
  private final CountDownLatch closed = new CountDownLatch(1);
  private Duration lookupTimeout = LOOKUPD_POLL_TIMEOUT.defaultValue();
  private ClientSettings settings;
  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));
  private final LongAdder rejected = new LongAdder();

  /** Uses the tool's name as the default channel, as the NSQ utilities do. */
  public TopicInput(String tool) {
    this(tool, tool);
  }

  public TopicInput(String tool, String channel) {
    this(tool, channel, new BrokerOptions());
  }

  /** Creates the input of a pipe, which also accepts {@code --server}. */
  public TopicInput() {
    this("pipe", "pipe", BrokerOptions.of(new ServerOptions()));
    maxInFlight = PIPE_IN_FLIGHT;
  }

  private TopicInput(String tool, String channel, BrokerOptions from) {
    this.from = from;
    this.channel = channel;
    this.userAgent = tool;
  }

  public Set<String> topics() {
    Set<String> all = new LinkedHashSet<>(topics);
    all.addAll(named);
    return all;
  }

  @Override
  public Optional<ServerOptions> server() {
    return from.server();
  }

  @Override
  public Object pipeOptions() {
    return pipeOptions;
  }

  /** The NSQ tools keep a fixed ready count and do not compress, like the originals. */
  private boolean isPipe() {
    return from.server().isPresent();
  }

  public void lookupTimeout(Duration limit) {
    lookupTimeout = limit;
  }

  /** Limits the messages requested per topic to {@code count}. */
  public void atMost(int count) {
    maxInFlight = Math.min(maxInFlight, count);
  }

  @Override
  public void start(Feed feed) {
    TopicWindow window = isPipe() ? new TopicWindow(pipeOptions.bytesMax) : TopicWindow.fixed();
    TopicFeeder.Shared shared =
        new TopicFeeder.Shared(
            new Deliveries(), items -> feed.offer(rank.value(), items), this::deadLetter);
    consumeAll(
        builder -> {
          TopicWindow.Share share = window.share(settings.value(MAX_IN_FLIGHT), System.nanoTime());
          return new TopicFeeder(shared, share).start(builder);
        });
  }

  /** Consumes without a pipe; {@code handler} is called on one thread per topic. */
  public void start(BatchHandler handler) {
    consumeAll(builder -> builder.startBatches(handler));
  }

  private void consumeAll(Function<Consumer.Builder, Consumer> starter) {
    check();
    ClientSettings defaults =
        ClientSettings.DEFAULTS
            .with(MAX_IN_FLIGHT, maxInFlight)
            .with(MAX_BACKOFF_DURATION, Duration.ZERO) // the pipe has its own backoff
            .with(LOOKUPD_POLL_TIMEOUT, lookupTimeout)
            .with(USER_AGENT, userAgent);
    if (isPipe()) {
      defaults =
          pipeOptions
              .compression
              .applyTo(defaults, consumerOptions)
              .with(MAX_BUFFERED_BYTES, BUFFERED_BYTES);
    }
    settings =
        pattern == null
            ? from.connect(defaults, consumerOptions)
            : from.connectToLookups(defaults, consumerOptions);
    topics().forEach(topic -> consume(topic, starter));
    if (pattern != null) {
      new DaemonThread("herald-topics").start(() -> discover(starter));
    }
  }

  @Override
  public void check() {
    from.check();
    require(!topics().isEmpty() || pattern != null, "--topic or --topic-pattern required");
    require(
        pattern == null || from.usesServer() || !from.lookups().isEmpty(),
        "--topic-pattern needs --lookupd-http-address");
    require(
        pattern == null || !pattern.pattern().matches("[^{\\[]*,.*"),
        "--topic-pattern has a comma, which no topic name has; separate alternatives with |");
    for (String topic : topics()) {
      require(TopicName.isValid(topic), "--topic " + topic + " is invalid");
    }
    require(pipeOptions.bytesMax > 0, "--max-in-flight-bytes must be positive");
    require(ChannelName.isValid(channel), "--channel " + channel + " is invalid");
  }

  private synchronized void consume(String topic, Function<Consumer.Builder, Consumer> starter) {
    if (closed.getCount() > 0 && !consumers.containsKey(topic)) {
      consumers.put(topic, starter.apply(from.consumer(topic, channel, settings)));
    }
  }

  private void deadLetter(Message message, String reason) {
    rejected.increment();
    if (warnings.allows(System.nanoTime())) {
      LOG.warn(
          "dead-lettering message {} of topic {}: {} ({} so far)",
          message.id(),
          message.topic(),
          reason,
          rejected.sum());
    }
    message.deadLetter(reason);
  }

  private void discover(Function<Consumer.Builder, Consumer> starter) {
    try {
      do {
        for (Lookup lookup : from.asked(settings)) {
          find(lookup, starter);
        }
      } while (!closed.await(refresh.toNanos(), TimeUnit.NANOSECONDS));
    } catch (InterruptedException e) {
      LOG.debug("interrupted while looking for topics");
    }
  }

  private void find(Lookup lookup, Function<Consumer.Builder, Consumer> starter) {
    try {
      for (String topic : lookup.topics()) {
        if (pattern.matcher(topic).find()) {
          consume(topic, starter);
        }
      }
    } catch (IOException | IllegalArgumentException e) { // a TLS file may be missing for a moment
      LOG.warn("cannot get the topics from {}: {}", lookup, e.getMessage());
    }
  }

  @Override
  public List<CertificateExpiry> certificates() throws IOException {
    return TlsFiles.expiries(settings);
  }

  @Override
  public void close(Duration timeout) {
    List<Consumer> open;
    synchronized (this) {
      closed.countDown();
      open = List.copyOf(consumers.values());
    }
    open.parallelStream().forEach(consumer -> consumer.close(timeout));
  }
}
