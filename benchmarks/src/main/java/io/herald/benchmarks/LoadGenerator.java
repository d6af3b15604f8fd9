package io.herald.benchmarks;

import com.sun.management.OperatingSystemMXBean;
import io.herald.testkit.CommandBytes;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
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
    Measurement published = measure(count, publishers(List.of(topic), messages(), how), List.of());
    return checked(published, List.of(consumers(CHANNEL, 1, READY, how.connections() == 1)));
  }

  /** Publishes synchronously, with one topic per connection. */
  Measurement publishToTopics(int connections) throws Exception {
    List<LoadPublisher> publishers = new ArrayList<>();
    List<ChannelConsumers> channels = new ArrayList<>();
    long each = Math.max(1, count / connections);
    for (int i = 0; i < connections; i++) {
      String name = topic + "-" + i;
      topics.add(name);
      target.createChannel(name, CHANNEL);
      publishers.addAll(
          publishers(List.of(name), new NumberedMessages(each), new Publishing(1, 1, 1)));
      channels.add(new ChannelConsumers(name, CHANNEL, new Receipts(each, true)));
    }
    Measurement published = measure(each * connections, publishers, List.of());
    for (ChannelConsumers channel : channels) {
      channel.connect(target, 1, READY);
    }
    return checked(published, channels);
  }

  /** Publishes synchronously to many topics in turn, over connections that they share. */
  Measurement publishAcrossTopics(int topicCount, int connections) throws Exception {
    List<String> names = IntStream.range(0, topicCount).mapToObj(i -> topic + "-" + i).toList();
    topics.addAll(names);
    Tasks.forEach(names, Tasks.REQUESTS, name -> target.createChannel(name, CHANNEL));
    long each = Math.max(1, count / topicCount);
    NumberedMessages messages = new NumberedMessages(each * topicCount);
    var publishers = publishers(names, messages, new Publishing(connections, 1, 1));
    Measurement published = measure(each * topicCount, publishers, List.of());
    Tasks.forEach(
        names,
        Tasks.REQUESTS,
        name -> consumers(name, CHANNEL, Receipts.ofEvery(topicCount, each), 1).consumeAll());
    return published;
  }

  /** Publishes with POST /pub or, if {@code batch} is more than 1, with POST /mpub. */
  Measurement publishOverHttp(int connections, int batch) throws Exception {
    target.createChannel(topic, CHANNEL);
    NumberedMessages messages = messages();
    List<HttpPublisher> publishers = new ArrayList<>();
    for (int i = 0; i < connections; i++) {
      publishers.add(new HttpPublisher(target, topic, batch, messages, okTimes));
    }
    Measurement published = measure(count, publishers, List.of());
    return checked(published, List.of(consumers(CHANNEL, 1, READY, false)));
  }

  /** Consumes messages that were published before the measurement. */
  Measurement drain(int connections, int readyCount) throws Exception {
    target.createChannel(topic, CHANNEL);
    LoadLoop.serve(publishers(List.of(topic), messages(), AHEAD));
    okTimes.reset();
    ChannelConsumers channel = consumers(CHANNEL, connections, readyCount, connections == 1);
    return measure(count, List.of(), List.of(channel));
  }

  /**
   * Publishes log lines into a backlog, waits until the broker has compressed it, and then drains
   * it. The result describes the publishing, and its {@link Backlog} the rest.
   */
  Measurement storm() throws Exception {
    target.createChannel(topic, CHANNEL);
    LogLines lines = new LogLines();
    NumberedMessages messages = new NumberedMessages(count, lines);
    Measurement published = measure(count, publishers(List.of(topic), messages, AHEAD), List.of());
    long diskBytes = Backlog.awaitDiskBytes(target, topic);
    long messageBytes = LongStream.range(0, count).map(lines::length).sum();
    var channel = new ChannelConsumers(topic, CHANNEL, new Receipts(count, true), lines);
    channel.connect(target, 1, READY);
    double drained = measure(count, List.of(), List.of(channel)).perSecond();
    Backlog backlog = new Backlog(messageBytes, diskBytes, drained);
    return channel.receipts().verified(published).withBacklog(backlog);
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
    return measure(count * channels, publishers(List.of(topic), messages(), how), consuming);
  }

  /**
   * Publishes and consumes at the same time on a channel with {@code order-by=key}, and verifies
   * each key's order. There is one publisher, so that the order is defined.
   */
  Measurement orderByKey(int keys, int consumers) throws Exception {
    target.createOrderedChannel(topic, CHANNEL, "key");
    var channel = consumers(topic, CHANNEL, Receipts.inKeyOrder(count, keys), consumers);
    Publishing how = new Publishing(1, 1, 2000, keys);
    return measure(count, publishers(List.of(topic), messages(), how), List.of(channel));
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
    try (LoadLoop deliveries = new LoadLoop(consumers(topic, CHANNEL, receipts, 1).connections());
        LoadLoop answers = new LoadLoop(List.of(publisher))) {
      return receipts.verified(measure(count, deliveries::run, answers::run, publisher::publish));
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

  private NumberedMessages messages() {
    return new NumberedMessages(count);
  }

  /** Publishes message {@code n} to topic {@code n % names.size()}. */
  private List<LoadPublisher> publishers(
      List<String> names, NumberedMessages messages, Publishing how) throws IOException {
    List<LoadPublisher> publishers = new ArrayList<>();
    for (int i = 0; i < how.connections(); i++) {
      publishers.add(
          new LoadPublisher(target, LoadPublisher.lines(names, how), messages, how, okTimes));
    }
    return publishers;
  }

  private ChannelConsumers consumers(
      String channel, int connections, int readyCount, boolean ordered) throws IOException {
    return new ChannelConsumers(topic, channel, new Receipts(count, ordered))
        .connect(target, connections, readyCount);
  }

  private ChannelConsumers consumers(
      String ofTopic, String channel, Receipts receipts, int connections) throws IOException {
    return new ChannelConsumers(ofTopic, channel, receipts).connect(target, connections, READY);
  }

  private static List<LoadConnection> connectionsOf(List<ChannelConsumers> channels) {
    return channels.stream()
        .<LoadConnection>flatMap(channel -> channel.connections().stream())
        .toList();
  }

  /** Consumes the published messages to verify that none were lost. */
  private static Measurement checked(Measurement published, List<ChannelConsumers> channels)
      throws IOException {
    LoadLoop.serve(connectionsOf(channels));
    return verified(published, channels);
  }

  private static Measurement verified(Measurement measured, List<ChannelConsumers> channels) {
    Measurement verified = measured;
    for (ChannelConsumers channel : channels) {
      verified = channel.receipts().verified(verified);
    }
    return verified;
  }

  /** Runs the publishers and the consumers, either of which may be absent, at the same time. */
  private Measurement measure(
      long messages, List<? extends LoadConnection> publishers, List<ChannelConsumers> channels)
      throws Exception {
    try (LoadLoop consuming = new LoadLoop(connectionsOf(channels));
        LoadLoop publishing = new LoadLoop(publishers)) {
      return verified(measure(messages, consuming::run, publishing::run), channels);
    }
  }

  /** Runs each worker on its own thread until all have finished. */
  private Measurement measure(long messages, Tasks.Work... workers) throws Exception {
    double cpuBefore = target.cpuSeconds();
    double generatorCpuBefore = generatorCpuSeconds();
    long start = System.nanoTime();
    Tasks.forEach(List.of(workers), workers.length, Tasks.Work::run);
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

  void deleteTopics() throws Exception {
    Tasks.forEach(topics, Tasks.REQUESTS, target::deleteTopic);
  }

  /**
   * A connection that publishes at a fixed rate, with one PUB per message. Its loop reads the
   * responses, while {@link #publish} runs on a separate thread. Latency is measured from the
   * scheduled time to avoid coordinated omission.
   */
  private static final class PacedPublisher extends FrameConnection {
    private static final int ANSWER_BYTES = 1024;
    private static final long LEAD_NANOS = 10_000_000;

    private final Bodies bodies = FixedLogLines.INSTANCE;
    private final long count;
    private final long intervalNanos;
    private final ByteBuffer command;
    private final int bodyAt;
    private long answered;
    private volatile long start;

    PacedPublisher(Target target, String topic, long count, int perSecond) throws IOException {
      super(target, ANSWER_BYTES, COMMAND_BYTES_MAX);
      this.count = count;
      this.intervalNanos = 1_000_000_000L / perSecond;
      byte[] pub = CommandBytes.pub(topic, new byte[NumberedMessages.BODY_BYTES]);
      this.bodyAt = pub.length - NumberedMessages.BODY_BYTES;
      this.command = ByteBuffer.allocateDirect(pub.length).put(pub);
    }

    /** Publishes each message when it is due, starting after the consumer has sent RDY. */
    void publish() throws IOException {
      start = System.nanoTime() + LEAD_NANOS;
      for (long number = 0; number < count; number++) {
        for (long late = late(number); late < 0; late = late(number)) {
          LockSupport.parkNanos(-late);
        }
        bodies.write(command.clear().position(bodyAt), number);
        command.clear();
        while (command.hasRemaining()) {
          if (channel().write(command) == 0) {
            Thread.onSpinWait();
          }
        }
      }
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
