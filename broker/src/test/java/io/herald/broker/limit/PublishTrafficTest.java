package io.herald.broker.limit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.herald.broker.limit.BusiestPublishers.PublisherRate;
import io.herald.broker.limit.TopicTraffic.Counts;
import io.herald.broker.limit.Verdict.Kind;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.TopicSettings;
import io.herald.protocol.message.Headers;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Simulates publishers against the limits, on a clock that the test advances. */
class PublishTrafficTest {
  /** Fixed by default, because the tolerances are statistical. */
  private static final long SEED = Long.getLong("seed", 1);

  private static final TopicName LOGS = new TopicName("logs");
  private static final int BODY_BYTES = 100;

  private final Random random = new Random(SEED);
  private final HeapBudget budget = new HeapBudget("publishers", 1 << 20);
  private long now = -5_000; // a monotonic clock may be negative
  private final PublishTraffic node = new PublishTraffic(budget, () -> now);
  private final List<Client> clients = new ArrayList<>();

  @BeforeAll
  static void printSeed() {
    System.out.println("PublishTrafficTest: -Dseed=" + SEED);
  }

  /** A TCP client that publishes at an interval (0 = flat out), and is delayed like a real one. */
  private final class Client {
    final TopicTraffic topic;
    final String name;
    final int batch;
    final int intervalMillis;
    long nextMillis = now;
    long stored;
    long waits;

    Client(TopicTraffic topic, String name, int batch, int intervalMillis) {
      this.topic = topic;
      this.name = name;
      this.batch = batch;
      this.intervalMillis = intervalMillis;
      clients.add(this);
    }

    void step() {
      while (now >= nextMillis) {
        Verdict verdict = publish(topic, name, batch);
        if (verdict.kind() == Kind.ADMIT) {
          stored += batch;
          nextMillis = now + intervalMillis;
        } else {
          waits++;
          nextMillis = now + Math.max(10, Math.min(100, verdict.waitMillis())) + random.nextInt(50);
        }
      }
    }
  }

  private static TopicTraffic limit(PublishTraffic on, String... settings) {
    Map<String, String> values = new HashMap<>();
    for (String setting : settings) {
      values.put(setting.split("=", 2)[0], setting.split("=", 2)[1]);
    }
    on.opened(LOGS, TopicSettings.of(values));
    return on.find(LOGS);
  }

  @Test
  void aLimitOutlivesItsRouteForALimitedTime() {
    TopicTraffic topic = limit(node, "publish-rate=1000");
    node.released(LOGS);
    now += PublishTraffic.RELEASED_MILLIS - 1;
    node.sweep(any -> false);
    assertThat(node.find(LOGS)).isSameAs(topic);
    now++;
    node.sweep(any -> false);
    assertThat(node.find(LOGS)).isNull();
  }

  @Test
  void aTopicWithoutALimitIsForgottenUnlessItsRouteReturns() {
    TopicTraffic topic = limit(node);
    node.released(LOGS);
    limit(node);
    node.sweep(any -> false);
    assertThat(node.find(LOGS)).isSameAs(topic);
    node.released(LOGS);
    node.sweep(any -> false);
    assertThat(node.find(LOGS)).isNull();
  }

  private static Demand demand(String publisher, int messages, Headers headers) {
    return new Demand(
        publisher,
        messages,
        (long) messages * BODY_BYTES,
        headers,
        sizes -> IntStream.range(0, messages).forEach(n -> sizes.accept(BODY_BYTES)));
  }

  private static Verdict publish(TopicTraffic topic, String publisher, int messages) {
    return topic.admit(demand(publisher, messages, Headers.NONE), "h:1", Waiting.POSSIBLE);
  }

  /** Publishes one message for each JSON object of headers. */
  private static Kind publishWith(TopicTraffic topic, String publisher, String... jsons) {
    TreeMap<Long, String> all = new TreeMap<>();
    IntStream.range(0, jsons.length).forEach(n -> all.put((long) n, jsons[n]));
    Demand demand = demand(publisher, jsons.length, new Headers(all));
    return topic.admit(demand, "h:1", Waiting.POSSIBLE).kind();
  }

  /** Runs the clients, whose counters cover only this run. */
  private void run(int seconds, LongConsumer eachMillisecond) {
    for (Client client : clients) {
      client.stored = 0;
      client.waits = 0;
    }
    for (long end = now + 1000L * seconds; now < end; now++) {
      eachMillisecond.accept(now);
      clients.forEach(Client::step);
    }
  }

  private void run(int seconds) {
    run(seconds, millis -> {});
  }

  private long stored() {
    return clients.stream().mapToLong(client -> client.stored).sum();
  }

  @ParameterizedTest
  @ValueSource(strings = {"publish-rate=100", "publish-byte-rate=10000"})
  void allowsOneSecondOfBurstAndThenTheRate(String setting) {
    Client flood = new Client(limit(node, setting), "flood", 1, 0);
    flood.step();
    assertThat(flood.stored).isEqualTo(100);
    run(100);
    assertThat(flood.stored).isBetween(9_900L, 10_000L);
  }

  @Test
  void aPublishLargerThanTheBurstPassesWholeAndDelaysTheNext() {
    TopicTraffic topic = limit(node, "publish-rate=10", "when-limited=reject");
    assertThat(publish(topic, "a", 1000).kind()).isEqualTo(Kind.ADMIT);
    Verdict rejection = publish(topic, "b", 1000);
    assertThat(rejection.reason())
        .isEqualTo(
            "topic logs is over its publish limit (publish-rate=10, publish-limit-by=topic);"
                + " nothing is stored, try again in 100 s");
    now += 1000 * rejection.retryAfterSeconds();
    assertThat(publish(topic, "b", 1000).kind()).isEqualTo(Kind.ADMIT);
    assertThat(topic.counts()).isEqualTo(new Counts(0, 1000, 0));
  }

  @Test
  void theRestOfAPartlyStoredRequestIsCountedButNotRejected() {
    TopicTraffic topic = limit(node, "publish-rate=10", "when-limited=reject");
    publish(topic, "a", 100);
    assertThat(topic.admit(demand("a", 100, Headers.NONE), "h:1", Waiting.TOO_LATE))
        .isEqualTo(Verdict.ADMIT);
    assertThat(publish(topic, "a", 1).retryAfterSeconds()).isEqualTo(20);
  }

  @ParameterizedTest
  @ValueSource(strings = {"wait", "reject"})
  void aSmallFirstPartDoesNotLetAnOversizedRequestThrough(String action) {
    TopicTraffic topic = limit(node, "publish-rate=100", "when-limited=" + action);
    List<Kind> rests = new ArrayList<>();
    for (String name : List.of("a", "b", "c")) {
      assertThat(publish(topic, name, 1).kind()).isEqualTo(Kind.ADMIT);
      rests.add(topic.admit(demand(name, 5000, Headers.NONE), "h:1", Waiting.TOO_LATE).kind());
    }
    rests.add(topic.admit(demand("a", 5000, Headers.NONE), "h:1", Waiting.TOO_LATE).kind());

    assertThat(rests).containsExactly(Kind.ADMIT, Kind.REJECT, Kind.REJECT, Kind.ADMIT);
    assertThat(topic.admit(demand("b", 5000, Headers.NONE), "h:1", Waiting.ADMITTED).kind())
        .as("after its largest part")
        .isEqualTo(Kind.ADMIT);
  }

  @Test
  void overflowDoesNotUseTheLimit() {
    TopicTraffic topic = limit(node, "publish-rate=10", "when-limited=overflow");
    publish(topic, "a", 10);
    assertThat(publish(topic, "a", 500).kind()).isEqualTo(Kind.OVERFLOW);
    now += 200;
    assertThat(publish(topic, "a", 1).kind()).isEqualTo(Kind.ADMIT);
    assertThat(topic.counts()).isEqualTo(new Counts(0, 0, 500));
  }

  @Test
  void waitingPublishersGetEqualSharesWhateverTheirBatchSize() {
    TopicTraffic topic = limit(node, "publish-rate=1000");
    for (int batch : new int[] {1, 1, 10, 200, 3000}) {
      new Client(topic, "client-" + clients.size(), batch, 0);
    }
    run(300);
    assertThat(stored()).isCloseTo(300_000, withinPercentage(2));
    assertThat(clients)
        .allSatisfy(client -> assertThat(client.stored).isCloseTo(60_000, withinPercentage(10)));
  }

  @Test
  @Tag("long")
  void manyWaitingPublishersUseTheWholeLimit() {
    TopicTraffic topic = limit(node, "publish-rate=5000");
    IntStream.range(0, 100).forEach(n -> new Client(topic, "client-" + n, 1 + n % 20, 0));
    run(100); // until the others have caught up with those that got the burst
    run(60); // at any moment, a publisher with large batches may be a few seconds ahead or behind
    assertThat(stored()).isCloseTo(300_000, withinPercentage(5));
    assertThat(clients)
        .extracting(client -> client.stored)
        .allSatisfy(stored -> assertThat(stored).isBetween(2400L, 3600L));
  }

  @Test
  void aQuietPublisherDoesNotWaitBehindAFlood() {
    TopicTraffic topic = limit(node, "publish-rate=1000");
    Client flood = new Client(topic, "flood", 100, 0);
    Client quiet = new Client(topic, "quiet", 1, 20);
    run(3);
    run(60);
    assertThat(quiet.waits).isZero();
    assertThat(flood.stored).isCloseTo(57_000, withinPercentage(2));
  }

  @ParameterizedTest
  @CsvSource({
    "publish-rate=100, topic, reject, 1000",
    "publish-rate=100, topic, wait, 100000",
    "publish-rate=100, topic, overflow, 1",
    "publish-byte-rate=10000, topic, reject, 300",
    "publish-rate=100, header:tenant, reject, 1000"
  })
  void publishersBelowTheirShareNeverPayForAFlood(
      String rate, String by, String action, int batch) {
    TopicTraffic topic = limit(node, rate, "publish-limit-by=" + by, "when-limited=" + action);
    new Client(topic, "flood", batch, 0);
    List<Client> quiet =
        List.of(
            new Client(topic, "batches", 150, 20_000),
            new Client(topic, "steady", 1, 40),
            new Client(topic, "rare", 1, 7_000));
    run(300);
    assertThat(quiet).allSatisfy(client -> assertThat(client.waits).as(client.name).isZero());
    assertThat(stored()).isBetween(29_000L, 30_400L + batch);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 50, 5000})
  @Tag("long")
  void manyNamesDoNotMultiplyATopicsLimit(int batch) {
    TopicTraffic topic = limit(node, "publish-rate=100");
    IntStream.range(0, 200).forEach(n -> new Client(topic, "client-" + n, batch, 0));
    long[] cycled = {0};
    run(
        40,
        millis -> cycled[0] += publish(topic, "n" + millis, batch).waitMillis() == 0 ? batch : 0);
    assertThat(stored() + cycled[0]).isBetween(4_000L, 5_500L);
  }

  @Test
  void aNewPublisherDoesNotPayForTheBatchesOfOtherNewOnes() {
    TopicTraffic topic = limit(node, "publish-rate=100", "publish-limit-by=publisher");
    IntStream.range(0, 20).forEach(n -> publish(topic, "flood-" + n, 100_000));
    assertThat(publish(topic, "quiet", 1).kind()).isEqualTo(Kind.ADMIT);
  }

  @Test
  void quietPublishersDoNotPayForAFloodOnAnotherNode() {
    PublishTraffic other = new PublishTraffic(budget, () -> now);
    new Client(limit(other, "publish-rate=1000"), "flood", 100, 0);
    TopicTraffic topic = limit(node, "publish-rate=1000");
    IntStream.range(0, 10).forEach(n -> new Client(topic, "quiet-" + n, 1, 13 + n / 2));
    LongConsumer heartbeats =
        millis -> {
          if (millis % 500 == 0) {
            node.received("other", other.own());
            other.received("node", node.own());
          }
        };
    run(5, heartbeats);
    run(60, heartbeats);
    assertThat(clients.subList(1, 11)).allSatisfy(client -> assertThat(client.waits).isZero());
    assertThat(stored()).isCloseTo(60_000, withinPercentage(10));
  }

  @Test
  void eachPublisherHasASeparateLimit() {
    TopicTraffic topic = limit(node, "publish-rate=1", "publish-limit-by=publisher");
    publish(topic, "flood", 100_000);
    assertThat(publish(topic, "flood", 1).kind()).isEqualTo(Kind.WAIT);
    assertThat(publish(topic, "quiet", 1).kind()).isEqualTo(Kind.ADMIT);
    assertThat(publishWith(topic, "pipe", "{\"herald-publisher\":\"flood\"}")).isEqualTo(Kind.WAIT);
    assertThat(publishWith(topic, "pipe", "{\"other\":\"flood\"}")).isEqualTo(Kind.ADMIT);
  }

  @Test
  void aPublishWithSeveralHeaderValuesIsAllowedOnlyAsAWhole() {
    TopicTraffic topic = limit(node, "publish-rate=2", "publish-limit-by=header:tenant");
    String loud = "{\"x\":{\"tenant\":1},\"tenant\":\"loud\"}";
    String quiet = "{\"tenant\":7}";
    assertThat(publishWith(topic, "p", loud, quiet, loud)).isEqualTo(Kind.ADMIT);
    assertThat(publishWith(topic, "p", quiet, loud)).isEqualTo(Kind.WAIT);
    assertThat(publishWith(topic, "p", quiet)).as("has used nothing").isEqualTo(Kind.ADMIT);
    assertThat(publishWith(topic, "p", "{\"tenant\":\"7\"}")).isEqualTo(Kind.WAIT);
    assertThat(publish(topic, "p", 2).kind()).as("without the header").isEqualTo(Kind.ADMIT);
    assertThat(publishWith(topic, "p", "{\"other\":1}")).isEqualTo(Kind.WAIT);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 100, 5000})
  @Tag("long")
  void cyclingThroughNamesGetsOneLimitAndSparesEstablishedPublishers(int batch) {
    TopicTraffic topic = limit(node, "publish-rate=100", "publish-limit-by=publisher");
    Client quiet = new Client(topic, "quiet", 10, 5_000);
    run(6);
    long[] cycled = {0};
    LongConsumer cycle =
        millis -> cycled[0] += publish(topic, "n" + millis, batch).waitMillis() == 0 ? batch : 0;
    run(20, cycle);
    cycled[0] = 0;
    run(100, cycle);
    assertThat(cycled[0]).isLessThanOrEqualTo(100 * 100 + batch + 1);
    assertThat(quiet.waits).isZero();
    assertThat(budget.bytes()).isBetween(budget.bytesMax() / 2, budget.bytesMax() + 1024);
    node.closed(LOGS);
    assertThat(budget.bytes()).isZero();
  }

  @Test
  void idlePublishersAreForgotten() {
    TopicTraffic topic = limit(node, "publish-rate=100", "publish-limit-by=publisher");
    publish(topic, "a", 1);
    topic.published("a", "h:1", Headers.NONE, 1, 1);
    assertThat(budget.bytes()).isPositive();
    now += 601_000;
    node.sweep(any -> false);
    assertThat(budget.bytes()).isZero();
  }

  @Test
  void onlyAChangeOfTheLimitResetsIt() {
    TopicTraffic topic = limit(node, "publish-rate=1");
    publish(topic, "a", 1000);
    limit(node, "publish-rate=1", "ttl=1h");
    assertThat(publish(topic, "a", 1).kind()).isEqualTo(Kind.WAIT);
    limit(node, "publish-rate=2");
    assertThat(publish(topic, "a", 1).kind()).isEqualTo(Kind.ADMIT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"topic", "publisher"})
  void nodesDivideALimitAndTakeOverTheShareOfAFailedNode(String by) {
    List<PublishTraffic> nodes = new ArrayList<>();
    for (int interval : new int[] {0, 0, 100}) {
      PublishTraffic added = new PublishTraffic(budget, () -> now);
      new Client(limit(added, "publish-rate=1000", "publish-limit-by=" + by), "p", 10, interval);
      nodes.add(added);
    }
    LongConsumer heartbeats =
        millis -> {
          for (int from = 0; from < nodes.size(); from++) {
            for (int to = 0; to < nodes.size(); to++) {
              if (from != to && (millis + 130L * from) % 500 == 0) {
                nodes.get(to).received("node " + from, nodes.get(from).own());
              }
            }
          }
        };
    run(5, heartbeats);
    run(60, heartbeats);
    assertThat(stored()).isCloseTo(60_000, withinPercentage(3));
    assertThat(clients.get(0).stored).isCloseTo(27_000, withinPercentage(5));
    assertThat(clients.get(2).stored).isEqualTo(6_000);
    clients.subList(1, 3).clear();
    run(5);
    run(60);
    assertThat(stored()).isCloseTo(60_000, withinPercentage(3));
  }

  @Test
  void heartbeatsCarryOnlyTheBusiestGroups() {
    TopicTraffic topic = limit(node, "publish-rate=100", "publish-limit-by=publisher");
    IntStream.range(0, 1000).forEach(n -> publish(topic, "p" + n, n == 500 ? 90 : 5));
    now += 1000;
    assertThat(node.own()).hasSize(PublishTraffic.USAGES_MAX);
    assertThat(node.own().get(0).group()).isEqualTo("p500");
    now += 1000;
    assertThat(node.own()).isEmpty();
  }

  @Test
  void theBusiestPublisherIsFoundAmongThousandsWithoutALimit() {
    TopicTraffic topic = limit(node);
    run(
        25,
        millis -> {
          topic.published("quiet-" + random.nextInt(5000), "h:1", Headers.NONE, 5, 500);
          topic.published("flood", "h:2", Headers.NONE, 1, 100);
        });
    assertThat(topic.busiest())
        .hasSize(BusiestPublishers.SIZE_MAX)
        .startsWith(new PublisherRate("flood", "h:2", 1000, 100_000, false));
    assertThat(node.withCounts()).isEmpty();
    now += 20_000;
    assertThat(topic.busiest()).isEmpty();
    assertThat(budget.bytes()).isZero();
  }
}
