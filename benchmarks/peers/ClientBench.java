import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import io.herald.benchmarks.FixedLogLines;
import io.herald.client.ClientSettings;
import io.nats.client.ConsumeOptions;
import io.nats.client.Nats;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.StreamConfiguration;
import java.io.File;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Runs four loads of {@code herald bench} through a broker's official Java client, and writes the
 * same JSON. Started by compare.sh.
 *
 * <p>Arguments: kafka, kafka-fsync, rabbitmq, nats or herald; port; replicas; broker PID or 0;
 * loads; rounds; seconds per round; seconds of warm-up; JSON file.
 */
public final class ClientBench {
  private static final String HOST = "127.0.0.1";
  private static final int BODY_BYTES = 200;
  private static final int PREFETCH = 2500;
  private static final int TIMEOUT_SECONDS = 60;
  private static final ExecutorService THREADS = Executors.newCachedThreadPool();

  /**
   * The connections and the topic of the current load, in the order in which they are closed. The
   * topic is deleted, because flushing or compressing its data would slow down the next load.
   */
  private static final Deque<AutoCloseable> OPEN = new ConcurrentLinkedDeque<>();

  private enum Load {
    pub8(8, 2000, 0),
    pubsub8(8, 2000, 8),
    psync64(64, 1, 0),
    psync1(1, 1, 0);

    final int publishers;
    final int window;
    final int consumers;

    Load(int publishers, int window, int consumers) {
      this.publishers = publishers;
      this.window = window;
      this.consumers = consumers;
    }
  }

  /** One topic, queue or stream. Each publisher and each consumer has its own connection. */
  private interface Topic {
    Publisher publisher(boolean isPipelined) throws Exception;

    /** Passes each message to the handler, and then acknowledges it. */
    void consume(Consumer<byte[]> handler) throws Exception;
  }

  private interface Publisher {
    /** Calls {@code done} with null once the broker has acknowledged, or with the failure. */
    void publish(byte[] body, Consumer<Throwable> done) throws Exception;
  }

  public static void main(String[] args) {
    try {
      run(args);
      System.exit(0);
    } catch (Throwable failure) {
      failure.printStackTrace();
      System.exit(1);
    }
  }

  private static void run(String[] args) throws Exception {
    int port = Integer.parseInt(args[1]);
    int replicas = Integer.parseInt(args[2]);
    long pid = Long.parseLong(args[3]);
    int rounds = Integer.parseInt(args[5]);
    double seconds = Double.parseDouble(args[6]);
    double warmUp = Double.parseDouble(args[7]);
    File file = new File(args[8]);
    ObjectMapper mapper = new ObjectMapper();
    ObjectNode root = mapper.createObjectNode().put("rounds", rounds).put("seconds", seconds);
    String broker = file.getName().replaceFirst("\\..*", "");
    var schedule = new Schedule(broker, rounds, seconds, warmUp, root.putArray("loads"));
    for (String load : args[4].split(",")) {
      String name = "bench-" + load + "-" + System.nanoTime();
      Topic topic =
          switch (args[0]) {
            case "kafka" -> kafka(port, name, replicas, Map.of());
            case "kafka-fsync" -> kafka(port, name, replicas, Map.of("flush.messages", "1"));
            case "rabbitmq" -> rabbitMq(port, name, replicas);
            case "nats" -> nats(port, name, replicas);
            case "herald" -> herald(port, name);
            default -> throw new IllegalArgumentException("unknown broker " + args[0]);
          };
      schedule.measure(new Run(topic, Load.valueOf(load), pid));
      mapper.writerWithDefaultPrettyPrinter().writeValue(file, root);
      while (!OPEN.isEmpty()) {
        OPEN.pop().close();
      }
    }
  }

  /** Warms up and measures, and adds the results to {@code loads}. Times are in seconds. */
  private record Schedule(
      String broker, int rounds, double seconds, double warmUp, ArrayNode loads) {
    void measure(Run run) throws Exception {
      run.round(0, loads.objectNode());
      long end = System.nanoTime() + (long) (warmUp * 1e9);
      while (System.nanoTime() < end) {
        run.round(seconds / 4, loads.objectNode());
      }
      String name = run.load.name();
      ArrayNode results = loads.addObject().put("load", name).putObject("brokers").putArray(broker);
      for (int round = 0; round < rounds; round++) {
        run.round(seconds, results.addObject());
        System.out.printf("%-14s %-16s %,10.0f messages/s%n", name, broker, run.rate);
      }
    }
  }

  /** The rounds of one load. Messages are numbered to detect losses and duplicates. */
  private static final class Run {
    private final List<Publisher> publishers = new ArrayList<>();
    private final BitSet received = new BitSet();
    private final Semaphore deliveries = new Semaphore(0);
    private final Load load;
    private final long pid;
    private double rate; // of the last round, in messages per second
    private int published;
    private int firstMissing;
    private volatile Throwable failure;

    Run(Topic topic, Load load, long pid) throws Exception {
      this.load = load;
      this.pid = pid;
      for (int i = 0; i < load.consumers; i++) {
        topic.consume(this::receive);
      }
      for (int i = 0; i < load.publishers; i++) {
        publishers.add(topic.publisher(load.window > 1));
      }
    }

    private synchronized void receive(byte[] body) {
      int number = (int) ByteBuffer.wrap(body).getLong();
      if (received.get(number)) {
        failure = new IllegalStateException("message " + number + " was delivered twice");
      }
      received.set(number);
      if (number == firstMissing) {
        firstMissing = received.nextClearBit(firstMissing);
        if (firstMissing == published) {
          deliveries.release();
        }
      }
    }

    /** Publishes for about this many seconds, and awaits all acknowledgments and deliveries. */
    void round(double duration, ObjectNode result) throws Exception {
      int count = (int) Math.max(load == Load.psync1 ? 20 : 200, rate * duration);
      AtomicInteger next = new AtomicInteger(published);
      synchronized (this) {
        published += count;
      }
      Histogram micros = new ConcurrentHistogram(TIMEOUT_SECONDS * 1_000_000L, 2);
      double cpuBefore = cpuSeconds();
      long start = System.nanoTime();
      List<Callable<Void>> work = new ArrayList<>();
      publishers.forEach(publisher -> work.add(() -> publish(publisher, next, micros)));
      for (Future<Void> each : THREADS.invokeAll(work)) {
        each.get();
      }
      if (load.consumers > 0) {
        acquire(deliveries, 1);
      }
      double seconds = (System.nanoTime() - start) / 1e9;
      result.put("messages", count).put("seconds", seconds);
      result.put("cpuSeconds", cpuSeconds() - cpuBefore);
      result.put("okP50Micros", micros.getValueAtPercentile(50));
      result.put("okP99Micros", micros.getValueAtPercentile(99));
      rate = count / seconds;
    }

    private Void publish(Publisher publisher, AtomicInteger next, Histogram micros)
        throws Exception {
      Semaphore window = new Semaphore(load.window);
      int end = published;
      for (int number = next.getAndIncrement(); number < end; number = next.getAndIncrement()) {
        acquire(window, 1);
        ByteBuffer body = ByteBuffer.allocate(BODY_BYTES);
        FixedLogLines.INSTANCE.write(body, number);
        long sent = load.window == 1 ? System.nanoTime() : 0;
        publisher.publish(
            body.array(),
            error -> {
              if (error != null) {
                failure = error;
              } else if (load.window == 1) {
                micros.recordValue((System.nanoTime() - sent) / 1000);
              }
              window.release();
            });
      }
      acquire(window, load.window);
      return null;
    }

    private void acquire(Semaphore semaphore, int permits) throws InterruptedException {
      boolean isAcquired =
          semaphore.tryAcquire(permits)
              || semaphore.tryAcquire(permits, TIMEOUT_SECONDS, TimeUnit.SECONDS);
      if (!isAcquired || failure != null) {
        throw new IllegalStateException(load + " failed or timed out", failure);
      }
    }

    private double cpuSeconds() {
      return pid == 0
          ? 0
          : ProcessHandle.of(pid).orElseThrow().info().totalCpuDuration().orElseThrow().toMillis()
              / 1e3;
    }
  }

  private static <T extends AutoCloseable> T open(T resource) {
    OPEN.push(resource);
    return resource;
  }

  private static Topic kafka(int port, String name, int replicas, Map<String, String> durability)
      throws Exception {
    Map<String, Object> server = Map.of("bootstrap.servers", HOST + ":" + port);
    Admin admin = open(Admin.create(server));
    NewTopic topic = new NewTopic(name, 1, (short) replicas).configs(durability);
    admin.createTopics(List.of(topic)).all().get();
    OPEN.push(() -> admin.deleteTopics(List.of(name)).all().get());
    var earliest = new ConfigEntry("share.auto.offset.reset", "earliest");
    admin
        .incrementalAlterConfigs(
            Map.of(
                new ConfigResource(ConfigResource.Type.GROUP, name),
                List.of(new AlterConfigOp(earliest, AlterConfigOp.OpType.SET))))
        .all()
        .get();
    return new Topic() {
      @Override
      public Publisher publisher(boolean isPipelined) {
        Map<String, Object> config = new HashMap<>(server);
        config.put("acks", "all");
        config.put("linger.ms", isPipelined ? 5 : 0);
        config.put("batch.size", isPipelined ? 256 * 1024 : 16 * 1024);
        var bytes = new ByteArraySerializer();
        var producer = open(new KafkaProducer<>(config, bytes, bytes));
        producer.partitionsFor(name);
        return (body, done) ->
            producer.send(new ProducerRecord<>(name, body), (stored, error) -> done.accept(error));
      }

      @Override
      public void consume(Consumer<byte[]> handler) {
        Map<String, Object> config = new HashMap<>(server);
        config.put("group.id", name);
        config.put("max.poll.records", PREFETCH);
        AtomicBoolean isClosed = new AtomicBoolean();
        var bytes = new ByteArrayDeserializer();
        Runnable poll =
            () -> {
              try (var consumer = new KafkaShareConsumer<>(config, bytes, bytes)) {
                consumer.subscribe(List.of(name));
                while (!isClosed.get()) { // each poll acknowledges the previous records
                  consumer.poll(Duration.ofMillis(100)).forEach(one -> handler.accept(one.value()));
                }
              }
            };
        OPEN.push(THREADS.submit(poll)::get);
        OPEN.push(() -> isClosed.set(true));
      }
    };
  }

  private static Topic rabbitMq(int port, String name, int replicas) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setHost(HOST);
    factory.setPort(port);
    Channel admin = open(factory.newConnection()).createChannel();
    Map<String, Object> quorum =
        Map.of(
            "x-queue-type",
            "quorum",
            "x-quorum-initial-group-size",
            replicas,
            "x-queue-leader-locator",
            "client-local");
    admin.queueDeclare(name, true, false, false, quorum);
    OPEN.push(() -> admin.queueDelete(name));
    return new Topic() {
      @Override
      public Publisher publisher(boolean isPipelined) throws Exception {
        Channel channel = open(factory.newConnection()).createChannel();
        channel.confirmSelect();
        var pending = new ConcurrentSkipListMap<Long, Consumer<Throwable>>();
        channel.addConfirmListener(
            (tag, multiple) -> {
              var confirmed = pending.subMap(multiple ? 0 : tag, true, tag, true);
              confirmed.values().forEach(done -> done.accept(null));
              confirmed.clear();
            },
            (tag, multiple) -> pending.get(tag).accept(new IllegalStateException("nack")));
        return (body, done) -> {
          pending.put(channel.getNextPublishSeqNo(), done);
          channel.basicPublish("", name, null, body); // quorum queues persist every message
        };
      }

      @Override
      public void consume(Consumer<byte[]> handler) throws Exception {
        Channel channel = open(factory.newConnection()).createChannel();
        channel.basicQos(PREFETCH);
        channel.basicConsume(
            name,
            (consumerTag, message) -> {
              handler.accept(message.getBody());
              long tag = message.getEnvelope().getDeliveryTag();
              if (tag % 100 == 0) {
                channel.basicAck(tag, true);
              }
            },
            consumerTag -> {});
      }
    };
  }

  private static Topic nats(int port, String name, int replicas) throws Exception {
    String url = "nats://" + HOST + ":" + port;
    var admin = open(Nats.connect(url)).jetStreamManagement();
    admin.addStream(
        StreamConfiguration.builder().name(name).subjects(name).replicas(replicas).build());
    OPEN.push(() -> admin.deleteStream(name));
    return new Topic() {
      @Override
      public Publisher publisher(boolean isPipelined) throws Exception {
        var stream = open(Nats.connect(url)).jetStream();
        if (isPipelined) {
          return (body, done) ->
              stream.publishAsync(name, body).whenComplete((ack, error) -> done.accept(error));
        }
        return (body, done) -> {
          stream.publish(name, body);
          done.accept(null);
        };
      }

      @Override
      public void consume(Consumer<byte[]> handler) throws Exception {
        var durable = ConsumerConfiguration.builder().durable("bench").maxAckPending(8 * PREFETCH);
        open(
            open(Nats.connect(url))
                .getStreamContext(name)
                .createOrUpdateConsumer(durable.build())
                .consume(
                    ConsumeOptions.builder().batchSize(PREFETCH).build(),
                    message -> {
                      handler.accept(message.getData());
                      message.ack();
                    }));
      }
    };
  }

  private static Topic herald(int port, String name) {
    String address = HOST + ":" + port;
    OPEN.push(() -> post("http://" + HOST + ":" + (port + 1) + "/topic/delete?topic=" + name));
    return new Topic() {
      @Override
      public Publisher publisher(boolean isPipelined) {
        var producer = open(io.herald.client.Producer.to(address));
        if (isPipelined) {
          return (body, done) ->
              producer.send(name, body).whenComplete((stored, error) -> done.accept(error));
        }
        return (body, done) -> {
          producer.publish(name, body);
          done.accept(null);
        };
      }

      @Override
      public void consume(Consumer<byte[]> handler) {
        open(
            io.herald.client.Consumer.of(name, "bench")
                .brokers(address)
                .settings(ClientSettings.DEFAULTS.with(ClientSettings.MAX_IN_FLIGHT, PREFETCH))
                .start(message -> handler.accept(message.body())));
      }
    };
  }

  private static void post(String url) throws IOException {
    var request = (HttpURLConnection) URI.create(url).toURL().openConnection();
    request.setRequestMethod("POST");
    request.getInputStream().close(); // throws if the status is an error
  }
}
