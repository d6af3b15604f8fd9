package io.herald.multijvm.faults;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sproutsocial.nsq.Client;
import com.sproutsocial.nsq.Message;
import com.sproutsocial.nsq.Subscriber;
import io.herald.multijvm.BrokerProcess;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The clients of {@link ScaleOutTest}. Each topic has one publisher, which retries each numbered
 * message with its deduplication key until it is acknowledged. The unmodified nsq-j consumes a
 * plain and an ordered channel. A third channel keeps its backlog, because the loss of a delivered
 * message would otherwise go unnoticed.
 */
final class NumberedLoad implements AutoCloseable {
  /** Consecutive hash codes, so each of six groups gets one of these topics. */
  static final List<String> TOPICS = IntStream.range(0, 6).mapToObj(n -> "numbered" + n).toList();

  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Duration PACE = Duration.ofMillis(300);
  private static final String PLAIN = "plain";
  private static final String ORDERED = "ordered";
  private static final String BACKLOG = "backlog";
  private static final int KEYS = 4;
  private static final int DEFERRED_ONE_IN = 15;
  private static final Duration DELAY = Duration.ofSeconds(3);
  private static final int CLOCK_ERROR_MILLIS = 50;
  private static final int IN_FLIGHT = 50;
  private static final int LOOKUP_SECONDS = 3;
  private static final int FLUSH_MILLIS = 50; // by default, nsq-j buffers FINs for two seconds

  /** The first messages fill a segment, so that there is something to archive before any split. */
  private static final int LARGE_MESSAGES = 5;

  private record Delivery(int number, String id, boolean isEarly) {}

  private final TestCluster cluster;
  private final List<Topic> topics = TOPICS.stream().map(Topic::new).toList();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<Future<?>> publishers = new ArrayList<>();
  private final Client client = new Client();
  private final AtomicLong longestPauseNanos = new AtomicLong();
  private final Queue<String> errors = new ConcurrentLinkedQueue<>();
  private volatile boolean isStopped;

  NumberedLoad(TestCluster cluster) {
    this.cluster = cluster;
  }

  /** Starts all clients. Consumers look topics up on {@code entry}, which must remain a member. */
  void start(ClusterNode entry) throws Exception {
    client.setExecutor(Executors.newSingleThreadExecutor()); // keeps the order of arrival
    Subscriber subscriber = subscriber(client, entry.process());
    for (Topic topic : topics) {
      String query = "?topic=" + topic.name;
      entry.http().change("/topic/create" + query);
      for (String channel : List.of(PLAIN, ORDERED, BACKLOG)) {
        entry.http().change("/channel/create" + query + "&channel=" + channel);
      }
      entry.http().change("/channel/config" + query + "&order-by=key&channel=" + ORDERED);
      topic.consume(subscriber, PLAIN, topic.plain);
      topic.consume(subscriber, ORDERED, topic.ordered);
    }
    topics.forEach(topic -> publishers.add(threads.submit(topic::publish)));
  }

  private static Subscriber subscriber(Client client, BrokerProcess node) {
    Subscriber subscriber =
        new Subscriber(
            client, LOOKUP_SECONDS, Integer.MAX_VALUE, NodeAddresses.text(node.lookupHttp()));
    subscriber.setMaxFlushDelayMillis(FLUSH_MILLIS);
    return subscriber;
  }

  /** The number of acknowledged messages by topic. */
  Map<String, Integer> acknowledged() {
    return topics.stream()
        .collect(Collectors.toMap(topic -> topic.name, topic -> topic.next.get()));
  }

  /** Describes what the publishers have noticed since the previous call. */
  String disruptions() {
    String text =
        "longest publish %d ms, %d errors %s"
            .formatted(
                Duration.ofNanos(longestPauseNanos.getAndSet(0)).toMillis(),
                errors.size(),
                errors.stream().distinct().limit(3).toList());
    errors.clear();
    return text;
  }

  /** Lets stalled topics lose the messages that were published after {@code safe}. */
  void allowLoss(Set<String> names, Map<String, Integer> safe) {
    for (Topic topic : topics) {
      if (names.contains(topic.name)) {
        IntStream.rangeClosed(safe.get(topic.name), topic.next.get()).forEach(topic.doubtful::add);
      }
    }
  }

  /** Waits until these topics have delivered a new message and all earlier ones. */
  void awaitProgress(List<String> names) {
    Map<String, Integer> before = acknowledged();
    for (Topic topic : topics) {
      if (names.contains(topic.name)) {
        topic.awaitLive(before.get(topic.name) + 2); // one may be on its way already
      }
    }
  }

  /** Stops publishing, and checks all three channels. */
  void verify(ClusterNode entry) throws Exception {
    isStopped = true;
    for (Future<?> publisher : publishers) {
      publisher.get();
    }
    topics.forEach(topic -> topic.awaitLive(topic.next.get()));
    verifyBacklog(entry.process(), acknowledged());
  }

  /** Consumes the backlog, which must have at least these numbers of messages. */
  void verifyBacklog(BrokerProcess node, Map<String, Integer> counts) {
    Client reader = new Client();
    try {
      Subscriber subscriber = subscriber(reader, node);
      for (Topic topic : topics) {
        Queue<Delivery> backlog = new ConcurrentLinkedQueue<>();
        topic.consume(subscriber, BACKLOG, backlog);
        topic.await(BACKLOG, backlog, counts.get(topic.name));
      }
    } finally {
      reader.stop(FLUSH_MILLIS);
    }
  }

  @Override
  public void close() {
    isStopped = true;
    threads.shutdownNow();
    client.stop(FLUSH_MILLIS);
  }

  private final class Topic {
    final String name;
    final AtomicInteger next = new AtomicInteger();
    final Queue<Delivery> plain = new ConcurrentLinkedQueue<>();
    final Queue<Delivery> ordered = new ConcurrentLinkedQueue<>();

    /** The messages that a recovery may have lost, along with their FINs and deduplication keys. */
    final Set<Integer> doubtful = new HashSet<>();

    Topic(String name) {
      this.name = name;
    }

    void publish() {
      long since = System.nanoTime();
      for (int attempt = TOPICS.indexOf(name); !isStopped; attempt++) {
        List<ClusterNode> nodes = cluster.running();
        try (NsqConnection connection =
            NsqConnection.open(nodes.get(attempt % nodes.size()).tcp())) {
          while (!isStopped) {
            send(connection, next.get());
            longestPauseNanos.accumulateAndGet(System.nanoTime() - since, Math::max);
            if (next.incrementAndGet() % DEFERRED_ONE_IN == 0) {
              send(connection, LARGE_MESSAGES); // its key must survive every change
            }
            Await.pass(PACE);
            since = System.nanoTime();
          }
        } catch (IOException failed) {
          errors.add(String.valueOf(failed.getMessage()));
          Await.pass(PACE);
        }
      }
    }

    private void send(NsqConnection connection, int number) throws IOException {
      byte[] noise = new byte[number < LARGE_MESSAGES ? 200_000 : 2_000];
      new Random(number).nextBytes(noise);
      long delay = number % DEFERRED_ONE_IN == 0 ? DELAY.toMillis() : 0;
      String body =
          number
              + " "
              + (System.currentTimeMillis() + delay)
              + " "
              + Base64.getEncoder().encodeToString(noise);
      String command = delay == 0 ? "PUB " + name : "DPUB " + name + " " + delay;
      connection.send(
          CommandBytes.withBody(
              command + " once=" + number + " key=" + number % KEYS, body.getBytes(UTF_8)));
      String reply = connection.reply().text();
      if (!reply.equals("OK")) {
        throw new IOException(reply);
      }
    }

    void consume(Subscriber subscriber, String channel, Queue<Delivery> deliveries) {
      subscriber.subscribe(
          name,
          channel,
          IN_FLIGHT,
          (Message message) -> {
            String[] words = new String(message.getData(), UTF_8).split(" ", 3);
            boolean isEarly =
                System.currentTimeMillis() + CLOCK_ERROR_MILLIS < Long.parseLong(words[1]);
            deliveries.add(new Delivery(Integer.parseInt(words[0]), message.getId(), isEarly));
            message.finish();
          });
    }

    void awaitLive(int count) {
      await(PLAIN, plain, count);
      await(ORDERED, ordered, count);
      int[] last = IntStream.range(-KEYS, 0).toArray();
      for (Delivery delivery : ordered) {
        int number = delivery.number();
        int previous = last[number % KEYS];
        boolean isInOrder =
            number < previous
                ? doubtful.contains(number)
                : IntStream.iterate(previous + KEYS, n -> n < number, n -> n + KEYS)
                    .allMatch(doubtful::contains);
        assertThat(isInOrder).as("%s may deliver %d after %d", name, number, previous).isTrue();
        last[number % KEYS] = number;
      }
    }

    /** Waits for the first {@code count} messages, each of which must be stored once. */
    void await(String channel, Queue<Delivery> deliveries, int count) {
      Await.until(
          "no message of " + name + "/" + channel + " is missing",
          LIMIT,
          () -> {
            BitSet missing = new BitSet();
            missing.set(0, count);
            doubtful.forEach(missing::clear);
            deliveries.forEach(delivery -> missing.clear(delivery.number()));
            return missing;
          },
          BitSet::isEmpty);
      Map<Integer, String> ids = new HashMap<>();
      Map<String, Integer> numbers = new HashMap<>();
      for (Delivery each : deliveries) {
        assertThat(each.isEarly()).as("%s: %s", name, each).isFalse();
        assertThat(numbers.computeIfAbsent(each.id(), any -> each.number()))
            .as("%s reuses no ID: %s", name, each)
            .isEqualTo(each.number());
        if (!doubtful.contains(each.number())) {
          assertThat(ids.computeIfAbsent(each.number(), any -> each.id()))
              .as("%s stores it once: %s", name, each)
              .isEqualTo(each.id());
        }
      }
    }
  }
}
