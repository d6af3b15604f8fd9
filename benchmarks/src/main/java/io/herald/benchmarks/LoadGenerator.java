package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.HdrHistogram.Histogram;

/**
 * Runs publishers and consumers against one broker and measures its throughput and CPU time. All
 * publishers of a load share one thread, and all consumers share another.
 */
final class LoadGenerator {
  /** The ready count of consumers, which is the default maximum in nsqd. */
  private static final int READY = 2500;

  private static final String CHANNEL = "channel";

  /** How many topics are created, verified or deleted concurrently. */
  private static final int TOPICS_AT_ONCE = 16;

  /** Builds a backlog quickly and in order before the measurement. */
  private static final Publishing AHEAD = new Publishing(1, 200, 8);

  private final Target target;
  private final String topic;
  private final long count;
  private final Set<String> topics = new LinkedHashSet<>();
  private final Histogram okTimes = new Histogram(3); // in nanoseconds
  private final Histogram deliveryTimes = new Histogram(3); // in nanoseconds

  LoadGenerator(Target target, String topic, long count) {
    this.target = target;
    this.topic = topic;
    this.count = count;
    this.topics.add(topic);
  }

  /**
   * How a load publishes.
   *
   * @param connections number of publishers
   * @param batch messages per command; 1 means PUB, more MPUB
   * @param window maximum commands in flight per connection
   * @param keys number of partition keys, which the commands use in turn; 0 = none
   */
  record Publishing(int connections, int batch, int window, int keys) {
    Publishing(int connections, int batch, int window) {
      this(connections, batch, window, 0);
    }
  }

  /** Publishes, then verifies outside the measurement that all messages are delivered. */
  Measurement publish(Publishing how) throws Exception {
    target.createChannel(topic, CHANNEL);
    Measurement published = publishToOneTopic(how);
    return checked(published, List.of(consumers(CHANNEL, 1, READY, how.connections() == 1)));
  }

  private Measurement publishToOneTopic(Publishing how) throws Exception {
    try (LoadLoop publishers = new LoadLoop(publishers(how))) {
      return measure(count, List.of(publishers));
    }
  }

  /** Publishes synchronously, with one topic per connection. */
  Measurement publishToTopics(int connections) throws Exception {
    List<LoadPublisher> publishers = new ArrayList<>();
    List<ChannelConsumers> channels = new ArrayList<>();
    Publishing how = new Publishing(connections, 1, 1);
    long each = Math.max(1, count / connections);
    for (int i = 0; i < connections; i++) {
      String name = topic + "-" + i;
      topics.add(name);
      target.createChannel(name, CHANNEL);
      publishers.add(new LoadPublisher(target, name, new NumberedMessages(each), how, okTimes));
      channels.add(new ChannelConsumers(name, CHANNEL, new Receipts(each, true)));
    }
    try (LoadLoop loop = new LoadLoop(publishers)) {
      Measurement published = measure(each * connections, List.of(loop));
      for (ChannelConsumers channel : channels) {
        channel.connect(target, 1, READY);
      }
      return checked(published, channels);
    }
  }

  /** Publishes synchronously to many topics in turn, over connections that they share. */
  Measurement publishAcrossTopics(int topicCount, int connections) throws Exception {
    List<String> names = IntStream.range(0, topicCount).mapToObj(i -> topic + "-" + i).toList();
    topics.addAll(names);
    forEach(names, name -> target.createChannel(name, CHANNEL));
    long each = Math.max(1, count / topicCount);
    NumberedMessages messages = new NumberedMessages(each * topicCount);
    Publishing how = new Publishing(connections, 1, 1);
    List<LoadPublisher> publishers = new ArrayList<>();
    for (int i = 0; i < connections; i++) {
      publishers.add(new LoadPublisher(target, names, messages, how, okTimes));
    }
    try (LoadLoop loop = new LoadLoop(publishers)) {
      Measurement published = measure(each * topicCount, List.of(loop));
      forEach(
          names,
          name -> {
            var channel = new ChannelConsumers(name, CHANNEL, Receipts.ofEvery(topicCount, each));
            channel.connect(target, 1, READY);
            checked(published, List.of(channel));
          });
      return published;
    }
  }

  /** Publishes with POST /pub or, if {@code batch} is more than 1, with POST /mpub. */
  Measurement publishOverHttp(int connections, int batch) throws Exception {
    target.createChannel(topic, CHANNEL);
    NumberedMessages messages = new NumberedMessages(count);
    try (HttpLoad requests = new HttpLoad(target, topic, connections, batch, messages, okTimes)) {
      Measurement published = measure(count, List.of(requests));
      return checked(published, List.of(consumers(CHANNEL, 1, READY, false)));
    }
  }

  /** Consumes messages that were published before the measurement. */
  Measurement drain(int connections, int readyCount) throws Exception {
    target.createChannel(topic, CHANNEL);
    publishToOneTopic(AHEAD);
    okTimes.reset();
    ChannelConsumers channel = consumers(CHANNEL, connections, readyCount, connections == 1);
    try (LoadLoop consumers = new LoadLoop(channel.connections())) {
      Measurement consumed = measure(count, List.of(consumers));
      return channel.receipts().verified(consumed);
    }
  }

  /**
   * Publishes log lines into a backlog, waits until the broker has compressed it, and then drains
   * it. The result describes the publishing, and its {@link Backlog} the rest.
   */
  Measurement storm() throws Exception {
    target.createChannel(topic, CHANNEL);
    LogLines lines = new LogLines();
    NumberedMessages messages = new NumberedMessages(count, lines);
    Measurement published;
    try (LoadLoop publisher =
        new LoadLoop(List.of(new LoadPublisher(target, topic, messages, AHEAD, okTimes)))) {
      published = measure(count, List.of(publisher));
    }
    long diskBytes = Backlog.awaitDiskBytes(target, topic);
    long messageBytes = LongStream.range(0, count).map(lines::length).sum();
    var channel = new ChannelConsumers(topic, CHANNEL, new Receipts(count, true), lines);
    channel.connect(target, 1, READY);
    try (LoadLoop consumer = new LoadLoop(channel.connections())) {
      double drained = measure(count, List.of(consumer)).perSecond();
      Backlog backlog = new Backlog(messageBytes, diskBytes, drained);
      return channel.receipts().verified(published).withBacklog(backlog);
    }
  }

  /**
   * Publishes and consumes at the same time, and counts deliveries.
   *
   * @param channels number of channels, each of which receives every message
   * @param consumers number of consumers per channel
   */
  Measurement publishAndConsume(Publishing how, int channels, int consumers) throws Exception {
    List<ChannelConsumers> consuming = new ArrayList<>();
    for (int i = 0; i < channels; i++) {
      consuming.add(consumers(CHANNEL + i, consumers, READY, how.connections() == 1));
    }
    try (LoadLoop consumerLoop = new LoadLoop(connectionsOf(consuming));
        LoadLoop publisherLoop = new LoadLoop(publishers(how))) {
      Measurement measured = measure(count * channels, List.of(consumerLoop, publisherLoop));
      return verified(measured, consuming);
    }
  }

  /**
   * Publishes and consumes at the same time on a channel with {@code order-by=key}, and verifies
   * each key's order. There is one publisher, so that the order is defined.
   */
  Measurement orderByKey(int keys, int consumers) throws Exception {
    target.createOrderedChannel(topic, CHANNEL, "key");
    ChannelConsumers channel =
        new ChannelConsumers(topic, CHANNEL, Receipts.inKeyOrder(count, keys));
    channel.connect(target, consumers, READY);
    try (LoadLoop consumerLoop = new LoadLoop(channel.connections());
        LoadLoop publisherLoop = new LoadLoop(publishers(new Publishing(1, 1, 2000, keys)))) {
      return channel.receipts().verified(measure(count, List.of(consumerLoop, publisherLoop)));
    }
  }

  /**
   * Publishes at a fixed rate, and measures the time from each scheduled publish to its delivery.
   */
  Measurement latency(int perSecond) throws Exception {
    PacedPublisher publisher = new PacedPublisher(target, topic, count, perSecond);
    Receipts receipts =
        new Receipts(count, true) {
          @Override
          void tick(long number) {
            deliveryTimes.recordValue(publisher.late(number));
            super.tick(number);
          }
        };
    ChannelConsumers channel = new ChannelConsumers(topic, CHANNEL, receipts);
    channel.connect(target, 1, READY);
    try (LoadLoop deliveries = new LoadLoop(channel.connections());
        LoadLoop answers = new LoadLoop(List.of(publisher))) {
      return receipts.verified(measure(count, List.of(deliveries, answers, publisher::publish)));
    }
  }

  /** Like {@link #latency}, while another topic overloads the broker. */
  Measurement latencyWithNoise(int perSecond) throws Exception {
    topics.add(topic + "-noise");
    try (NoisyNeighbor neighbor = new NoisyNeighbor()) {
      neighbor.start(target, topic + "-noise");
      Measurement quiet = latency(perSecond);
      neighbor.verify();
      return quiet;
    }
  }

  private List<LoadPublisher> publishers(Publishing how) throws Exception {
    NumberedMessages messages = new NumberedMessages(count);
    List<LoadPublisher> publishers = new ArrayList<>();
    for (int i = 0; i < how.connections(); i++) {
      publishers.add(new LoadPublisher(target, topic, messages, how, okTimes));
    }
    return publishers;
  }

  private ChannelConsumers consumers(
      String channel, int connections, int readyCount, boolean ordered) throws Exception {
    ChannelConsumers consumers = new ChannelConsumers(topic, channel, new Receipts(count, ordered));
    consumers.connect(target, connections, readyCount);
    return consumers;
  }

  private static List<LoadConnection> connectionsOf(List<ChannelConsumers> channels) {
    return channels.stream()
        .<LoadConnection>flatMap(channel -> channel.connections().stream())
        .toList();
  }

  /** Consumes the published messages to verify that none were lost. */
  private static Measurement checked(Measurement published, List<ChannelConsumers> channels)
      throws Exception {
    try (LoadLoop consumers = new LoadLoop(connectionsOf(channels))) {
      consumers.call();
    }
    return verified(published, channels);
  }

  private static Measurement verified(Measurement measured, List<ChannelConsumers> channels) {
    Measurement verified = measured;
    for (ChannelConsumers channel : channels) {
      verified = channel.receipts().verified(verified);
    }
    return verified;
  }

  /** Runs each worker on its own thread until all have finished. */
  private Measurement measure(long messages, List<Callable<Void>> workers)
      throws InterruptedException, ExecutionException {
    double cpuBefore = target.cpuSeconds();
    double generatorCpuBefore = generatorCpuSeconds();
    long start = System.nanoTime();
    run(workers, workers.size());
    return new Measurement(
        messages,
        (System.nanoTime() - start) / 1e9,
        target.cpuSeconds() - cpuBefore,
        generatorCpuSeconds() - generatorCpuBefore,
        target.residentMebibytes(),
        deliveryTimes.getValueAtPercentile(50) / 1000,
        deliveryTimes.getValueAtPercentile(99) / 1000,
        okTimes.getValueAtPercentile(50) / 1000,
        okTimes.getValueAtPercentile(99) / 1000,
        null,
        null);
  }

  private static double generatorCpuSeconds() {
    return ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
            .getProcessCpuTime()
        / 1e9;
  }

  static void run(List<Callable<Void>> workers, int threadCount)
      throws InterruptedException, ExecutionException {
    ExecutorService threads = Executors.newFixedThreadPool(threadCount);
    try {
      ExecutorCompletionService<Void> ended = new ExecutorCompletionService<>(threads);
      workers.forEach(ended::submit);
      for (int i = 0; i < workers.size(); i++) {
        ended.take().get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  void deleteTopics() throws Exception {
    forEach(topics, target::deleteTopic);
  }

  interface TopicStep {
    void run(String topic) throws Exception;
  }

  static void forEach(Collection<String> names, TopicStep step)
      throws InterruptedException, ExecutionException {
    List<Callable<Void>> steps = new ArrayList<>();
    for (String name : names) {
      steps.add(
          () -> {
            step.run(name);
            return null;
          });
    }
    run(steps, TOPICS_AT_ONCE);
  }

  /**
   * A connection that publishes at a fixed rate, with one PUB per message. Its loop reads the
   * responses, while {@link #publish} runs on a separate thread. Latency is measured from the
   * scheduled time to avoid coordinated omission.
   */
  private static final class PacedPublisher extends LoadConnection {
    private static final int ANSWER_BYTES = 1024;
    private static final long LEAD_NANOS = 10_000_000;

    private final NumberedMessages messages;
    private final long count;
    private final long intervalNanos;
    private final ByteBuffer command;
    private final int bodyAt;
    private long answered;
    private volatile long start;

    PacedPublisher(Target target, String topic, long count, int perSecond) throws IOException {
      super(target, ANSWER_BYTES, COMMAND_BYTES_MAX);
      this.messages = new NumberedMessages(count);
      this.count = count;
      this.intervalNanos = 1_000_000_000L / perSecond;
      byte[] line = ("PUB " + topic + "\n").getBytes(US_ASCII);
      this.bodyAt = line.length + Integer.BYTES;
      this.command = ByteBuffer.allocateDirect(bodyAt + NumberedMessages.BODY_BYTES);
      this.command.put(line).putInt(NumberedMessages.BODY_BYTES);
    }

    /** Publishes each message when it is due, starting after the consumer has sent RDY. */
    Void publish() throws IOException {
      start = System.nanoTime() + LEAD_NANOS;
      while (!messages.exhausted()) {
        long number = messages.take(1);
        for (long late = late(number); late < 0; late = late(number)) {
          LockSupport.parkNanos(-late);
        }
        messages.write(command.clear().position(bodyAt), number);
        command.clear();
        while (command.hasRemaining()) {
          if (channel().write(command) == 0) {
            Thread.onSpinWait();
          }
        }
      }
      return null;
    }

    /** Nanoseconds since message {@code number} was due. */
    long late(long number) {
      return System.nanoTime() - start - number * intervalNanos;
    }

    @Override
    int received() throws IOException {
      int oks = receivedOks();
      answered += oks;
      return oks;
    }

    @Override
    boolean done() {
      return answered == count;
    }
  }
}
