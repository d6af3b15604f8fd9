package io.herald.benchmarks;

import io.herald.benchmarks.BackupSite.Stored;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import io.herald.testkit.S3Server;
import io.herald.testkit.S3Server.Vendor;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

/**
 * {@code herald bench --backup}: measures a continuous backup to MinIO. It starts all processes
 * itself.
 */
final class BackupBench {
  private static final Duration ROUND_TRIP = Duration.ofMillis(80);
  private static final int LINES_PER_SECOND = 10_000;
  private static final int BATCH_LINES = 100;
  private static final int CONNECTIONS = 24;
  private static final int IDLE_TOPICS = 5000;

  /** A round measures two intervals of the follower, after one in which it starts to have work. */
  private static final Duration INTERVAL = Duration.ofSeconds(5);

  private final List<List<byte[]>> batches = new ArrayList<>();
  private final int rounds;
  private final double scale;

  enum Part {
    AGE,
    PEAK,
    IDLE
  }

  /** Messages per second, and CPU microseconds per message. */
  private record Round(double rate, double nodeMicros, double followerMicros, double minioMicros) {}

  /** {@code scale} multiplies the durations and the number of topics. */
  BackupBench(int rounds, double scale) {
    this.rounds = rounds;
    this.scale = scale;
    var lines = new LogLines();
    for (int number = 0; number < 650 * BATCH_LINES; number++) {
      if (number % BATCH_LINES == 0) {
        batches.add(new ArrayList<>());
      }
      var line = ByteBuffer.allocate(lines.length(number));
      lines.write(line, number);
      batches.get(batches.size() - 1).add(line.array());
    }
  }

  void run(List<Part> parts) throws Exception {
    if (!Vendor.MINIO.isInstalled()) {
      throw new IllegalStateException("--backup " + Vendor.MINIO.missing());
    }
    LocalSite.inNewDirectory("backup", work -> run(parts, work));
  }

  private void run(List<Part> parts, Path work) throws Exception {
    try (var s3 = new S3Server(Vendor.MINIO, work.resolve("s3"))) {
      if (parts.contains(Part.AGE) || parts.contains(Part.PEAK)) {
        onCluster(parts, work, URI.create(s3.endpoint()).getPort());
      }
      if (parts.contains(Part.IDLE)) {
        idle(work, s3.endpoint());
      }
    }
  }

  private void onCluster(List<Part> parts, Path work, int s3Port) throws Exception {
    try (var link = new LongLink(s3Port, ROUND_TRIP);
        var site = new BackupSite(work.resolve("cluster"))) {
      site.startNodes(3);
      site.follow("http://127.0.0.1:" + link.port());
      if (parts.contains(Part.AGE)) {
        age(site);
      }
      if (parts.contains(Part.PEAK)) {
        peak(site);
      }
      print("", "the follower had %.0f failures", site.stored().failures());
    }
  }

  /** The age of the newest point and the growth of the bucket, at a fixed rate with a consumer. */
  private void age(BackupSite site) throws Exception {
    site.createTopic("logs", "&partition_num=1");
    try (var load = new Load()) {
      long periodNanos = CONNECTIONS * BATCH_LINES * 1_000_000_000L / LINES_PER_SECOND;
      load.publish(site, "logs", CONNECTIONS, periodNanos);
      load.clients.start(() -> load.consume(site.nodes.get(2), "logs"));
      Stored first = site.awaitPoints(2);
      long start = System.nanoTime();
      long lines = load.lines.get();
      long bytes = load.bytes.get();
      List<Double> ages = sampleAges(site, Duration.ofMillis((long) (40_000 * scale)));
      double seconds = (System.nanoTime() - start) / 1e9;
      double rate = (load.lines.get() - lines) / seconds;
      double byteRate = (load.bytes.get() - bytes) / seconds;
      Stored last = site.stored();
      print(
          "age",
          "%,.0f lines/s: the newest point is at most %.1f s old, and %.1f s in the median",
          rate,
          ages.get(ages.size() - 1),
          ages.get(ages.size() / 2));
      print(
          "age",
          "%.0f points grew the destination by %.2f times the payload",
          last.points() - first.points(),
          (last.bytes() - first.bytes()) / (last.beganSeconds() - first.beganSeconds()) / byteRate);
    }
    site.change("/topic/delete?topic=logs");
  }

  /** The ages of the newest point, ten times a second, in ascending order. */
  private static List<Double> sampleAges(BackupSite site, Duration time) throws Exception {
    List<Double> ages = new ArrayList<>();
    for (long start = System.nanoTime(); System.nanoTime() - start < time.toNanos(); ) {
      ages.add(site.stored().ageSeconds());
      Await.pass(Duration.ofMillis(100));
    }
    return ages.stream().sorted().toList();
  }

  /** The peak rate with and without the follower, which alternate in going first. */
  private void peak(BackupSite site) throws Exception {
    var unused = round(site, "warm-up", true);
    List<Round> with = new ArrayList<>();
    List<Round> without = new ArrayList<>();
    for (int n = 0; n < 2 * rounds; n++) {
      boolean follows = n % 4 == 1 || n % 4 == 2;
      (follows ? with : without).add(round(site, follows ? "with" : "without", follows));
    }
    site.setFollowing(true);
    print(
        "peak",
        "with the follower, %.2f times the rate, and %.2f times the nodes' CPU per line",
        mean(with, Round::rate) / mean(without, Round::rate),
        mean(with, Round::nodeMicros) / mean(without, Round::nodeMicros));
  }

  private static double mean(List<Round> rounds, ToDoubleFunction<Round> value) {
    return rounds.stream().mapToDouble(value).average().orElseThrow();
  }

  /** Uses a new topic, so that a follower that resumes has nothing to catch up on. */
  private Round round(BackupSite site, String label, boolean follows) throws Exception {
    String topic = "peak-" + System.nanoTime();
    site.setFollowing(follows);
    site.createTopic(topic, "&partition_num=" + site.nodes.size());
    Duration interval = Duration.ofMillis((long) (INTERVAL.toMillis() * scale));
    Round round;
    try (var load = new Load()) {
      load.publish(site, topic, CONNECTIONS, 0);
      Await.pass(interval);
      round = measure(site, load, interval.multipliedBy(2));
      print(
          "peak",
          "%-8s %,9.0f lines/s; CPU s per million: nodes %.2f, follower %.2f, MinIO %.2f%s",
          label,
          round.rate(),
          round.nodeMicros(),
          round.followerMicros(),
          round.minioMicros(),
          follows ? "; the point is %.0f s old".formatted(site.stored().ageSeconds()) : "");
    }
    site.change("/topic/delete?topic=" + topic);
    return round;
  }

  private static Round measure(BackupSite site, Load load, Duration time) {
    double nodes = site.nodeCpuSeconds();
    double follower = site.followerCpuSeconds();
    double minio = minioCpuSeconds();
    long lines = load.lines.get();
    long start = System.nanoTime();
    Await.pass(time);
    double count = (double) load.lines.get() - lines;
    nodes = site.nodeCpuSeconds() - nodes;
    follower = site.followerCpuSeconds() - follower;
    return new Round(
        count * 1e9 / (System.nanoTime() - start),
        nodes * 1e6 / count,
        follower * 1e6 / count,
        (minioCpuSeconds() - minio) * 1e6 / count);
  }

  private static double minioCpuSeconds() {
    return ProcessHandle.current()
        .children()
        .filter(child -> child.info().command().orElse("").endsWith("/minio"))
        .mapToDouble(
            child -> child.info().totalCpuDuration().orElse(Duration.ZERO).toMillis() / 1e3)
        .sum();
  }

  /**
   * The cost of a point with one busy topic, on a node with and one without idle topics. These are
   * single nodes, because a cluster needs minutes to create the topics.
   */
  private void idle(Path work, String endpoint) throws Exception {
    int topics = (int) (IDLE_TOPICS * scale);
    try (var crowded = new BackupSite(work.resolve("crowded"))) {
      crowded.startNodes(1, "--durability=process");
      long start = System.nanoTime();
      createIdleTopics(crowded, topics);
      print("idle", "created the topics in %.0f s", (System.nanoTime() - start) / 1e9);
      try (var empty = new BackupSite(work.resolve("empty"))) { // meanwhile, they become idle
        empty.startNodes(1, "--durability=process");
        withBusyTopic(empty, endpoint, 0);
      }
      withBusyTopic(crowded, endpoint, topics);
    }
  }

  private void withBusyTopic(BackupSite site, String endpoint, int idleTopics) throws Exception {
    site.createTopic("busy", "&partition_num=1");
    long start = System.nanoTime();
    site.follow(endpoint, "--interval=100ms");
    double seconds = (System.nanoTime() - start) / 1e9;
    print("idle", "%,5d idle topics: the first point took %.0f s", idleTopics, seconds);
    try (var load = new Load()) {
      load.publish(site, "busy", 1, Duration.ofMillis(100).toNanos());
      measurePoints(site, idleTopics, Math.max(5, (int) (50 * scale)));
    }
  }

  private void createIdleTopics(BackupSite site, int count) throws Exception {
    Tasks.forEach(
        IntStream.range(0, count).mapToObj(n -> "idle-" + n).toList(),
        32,
        topic -> {
          site.nodes.get(0).createChannel(topic, "c");
          try (NsqConnection publisher = NsqConnection.open(site.nodes.get(0).tcp())) {
            publisher.pub(topic, batches.get(0).get(0));
          }
        });
  }

  private static void measurePoints(BackupSite site, int topics, int count) throws Exception {
    Stored first = site.awaitPoints(count); // the warm-up
    double node = site.nodeCpuSeconds();
    double follower = site.followerCpuSeconds();
    long start = System.nanoTime();
    Stored last = site.awaitPoints(count);
    node = site.nodeCpuSeconds() - node;
    follower = site.followerCpuSeconds() - follower;
    Duration time = Duration.ofNanos(System.nanoTime() - start);
    site.setFollowing(false);
    double alone = site.nodeCpuSeconds();
    Await.pass(time);
    alone = site.nodeCpuSeconds() - alone;
    double points = last.points() - first.points();
    print(
        "idle",
        "%,5d idle topics: per point %,.0f bytes, and CPU ms: follower %.1f, node %.1f"
            + " (%.1f without the follower)",
        topics,
        (last.bytes() - first.bytes()) / points,
        follower * 1e3 / points,
        node * 1e3 / points,
        alone * 1e3 / points);
  }

  @SuppressWarnings("AnnotateFormatMethod") // the annotation is not on the class path
  private static void print(String part, String format, Object... values) {
    System.out.printf("%-5s %s%n", part, String.format(Locale.ROOT, format, values));
  }

  /** Clients that run until this is closed, which reports their failures. */
  private final class Load implements AutoCloseable {
    private final AtomicLong lines = new AtomicLong();
    private final AtomicLong bytes = new AtomicLong();
    private final AtomicLong nextBatch = new AtomicLong();
    private final Tasks clients = new Tasks(CONNECTIONS + 1);
    private volatile boolean isClosed;

    /** Each connection publishes a batch per period, or as fast as it can if that is 0. */
    void publish(BackupSite site, String topic, int connections, long periodNanos) {
      for (int n = 0; n < connections; n++) {
        Target node = site.nodes.get(n % site.nodes.size());
        clients.start(() -> publish(node, topic, periodNanos));
      }
    }

    private void publish(Target node, String topic, long periodNanos) throws IOException {
      try (NsqConnection publisher = NsqConnection.open(node.tcp())) {
        for (long due = System.nanoTime(); !isClosed; due += periodNanos) {
          LockSupport.parkNanos(due - System.nanoTime());
          List<byte[]> batch = batches.get((int) (nextBatch.getAndIncrement() % batches.size()));
          publisher.mpub(topic, batch);
          lines.addAndGet(batch.size());
          bytes.addAndGet(batch.stream().mapToInt(line -> line.length).sum());
        }
      }
    }

    void consume(Target node, String topic) throws IOException {
      try (NsqConnection consumer = NsqConnection.open(node.tcp())) {
        consumer.sub(topic, "c");
        consumer.rdy(2500);
        while (!isClosed) {
          Optional<ReceivedMessage> message = consumer.delivery(Duration.ofSeconds(1));
          if (message.isPresent()) {
            consumer.fin(message.get().id());
          }
        }
      }
    }

    @Override
    public void close() throws IOException {
      isClosed = true;
      try (clients) {
        clients.await();
      } catch (ExecutionException | InterruptedException failure) {
        throw new IOException("a client failed: " + failure.getMessage(), failure);
      }
    }
  }
}
