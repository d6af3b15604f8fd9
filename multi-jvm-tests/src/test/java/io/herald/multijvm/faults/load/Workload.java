package io.herald.multijvm.faults.load;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.CountsReader;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.ChannelKey;
import io.herald.multijvm.faults.history.FinalCounts;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/**
 * The publishers and consumers of a round. Each topic has several publishers and two channels, each
 * with a consumer that requeues or holds some messages.
 */
public final class Workload implements AutoCloseable {
  private static final Duration END_LIMIT = Duration.ofMinutes(1);
  private static final Duration DRAIN_LIMIT = Duration.ofMinutes(4);
  private static final Duration LOST_AFTER = Duration.ofSeconds(10);
  private static final List<String> CHANNELS = List.of("first", "second");
  private static final int KEYED_PER_SECOND = 100;
  private static final int NEW_PER_SECOND = 4;
  private static final AtomicInteger ROUNDS = new AtomicInteger();

  private final TestCluster cluster;
  private final History history;
  private final Plan plan;
  private final Random random;
  private final CountsReader bookKeeper;
  private final Set<String> topics = new ConcurrentSkipListSet<>();
  private final List<ChannelKey> unread = new CopyOnWriteArrayList<>(); // until the round ends
  private final List<FaultPublisher> publishers = new ArrayList<>();
  private final List<KeyedPublisher> keyedPublishers = new ArrayList<>();
  private final List<Subscription> subscriptions = new ArrayList<>();
  private final ExecutorService publishing = Executors.newCachedThreadPool();
  private final ExecutorService consuming = Executors.newCachedThreadPool();
  private final AtomicInteger composers = new AtomicInteger();
  private long emptySince; // ns; 0 while there are messages
  private FinalCounts counts; // the latest reading

  /**
   * The size of the workload.
   *
   * @param topics the number of topics
   * @param publishers the number of publishers per topic
   * @param messagesPerSecond the maximum total publish rate
   * @param paddingMax the maximum padding of a message
   * @param isVaried for single nodes only. Adds an HTTP publisher with deduplication keys to each
   *     topic, and creates new topics continuously. Also leaves the first topic's second channel
   *     unread until the end, because the loss of messages that were already delivered would
   *     otherwise go unnoticed
   */
  public record Plan(
      int topics, int publishers, int messagesPerSecond, int paddingMax, boolean isVaried) {
    public static final Plan DEFAULT = new Plan(2, 2, Volume.of(1000, 2500), 200, false);
    public static final Plan LIGHT = new Plan(2, 2, Volume.of(400, 2500), 200, false);

    /** A topic in each of up to six Raft groups. */
    public static final Plan EVERY_GROUP = new Plan(6, 1, Volume.of(120, 600), 200, false);
  }

  public Workload(TestCluster cluster, History history, Plan plan, Random random) {
    this.cluster = cluster;
    this.history = history;
    this.plan = plan;
    this.random = random;
    this.bookKeeper = new CountsReader(cluster);
  }

  /** Creates topics and channels, and starts all clients. */
  public void start() throws Exception {
    int round = ROUNDS.incrementAndGet();
    int rate = plan.messagesPerSecond() / plan.topics() / plan.publishers();
    for (int i = 0; i < plan.topics(); i++) {
      String topic = "round" + round + "-" + i;
      topics.add(topic);
      for (String channel : CHANNELS) {
        ChannelKey key = new ChannelKey(topic, channel);
        createEverywhere(key);
        if (plan.isVaried() && i == 0 && !channel.equals(CHANNELS.get(0))) {
          unread.add(key);
        } else {
          subscribe(key);
        }
      }
      for (int p = 0; p < plan.publishers(); p++) {
        publish(composer(topic), rate);
      }
      if (plan.isVaried()) {
        Composer composer = composer(topic);
        dedupKeyed(() -> composer, KEYED_PER_SECOND);
      }
    }
    if (plan.isVaried()) {
      Random founding = newRandom(); // on another thread
      dedupKeyed(() -> found("round" + round + "-new" + unread.size(), founding), NEW_PER_SECOND);
    }
  }

  /**
   * A topic that is created by its first message. Its first channel is created at the end and
   * receives the backlog.
   */
  private Composer found(String topic, Random founding) {
    ChannelKey first = new ChannelKey(topic, CHANNELS.get(0));
    history.channelExists(first);
    unread.add(first);
    topics.add(topic);
    return composer(topic, new Random(founding.nextLong()));
  }

  private void dedupKeyed(Supplier<Composer> composers, int rate) {
    KeyedPublisher publisher =
        new KeyedPublisher(cluster.nodes().get(0), composers, history, new Pace(rate));
    keyedPublishers.add(publisher);
    publishing.execute(publisher);
  }

  /** Nodes that do not share topics each need the channels created before the first message. */
  private void createEverywhere(ChannelKey key) throws Exception {
    for (ClusterNode node : cluster.nodes()) {
      String path = "/channel/create?topic=" + key.topic() + "&channel=" + key.channel();
      Await.until(
          node + " has " + key,
          END_LIMIT,
          () -> {
            node.http().post("/topic/create?topic=" + key.topic());
            return node.http().post(path).status();
          },
          code -> code == 200);
    }
    history.channelExists(key);
  }

  private void subscribe(ChannelKey key) {
    Subscription subscription =
        new Subscription(
            cluster, key, history, ConsumerBehavior.UNRELIABLE, consuming, newRandom());
    subscriptions.add(subscription);
    consuming.execute(subscription);
  }

  private void publish(Composer composer, int rate) {
    FaultPublisher publisher =
        new FaultPublisher(cluster::nodes, composer, history, new Pace(rate), newRandom());
    publishers.add(publisher);
    publishing.execute(publisher);
  }

  /** A composer for an additional publisher, which may misbehave. */
  public Composer composer(String topic) {
    return composer(topic, newRandom());
  }

  private Composer composer(String topic, Random own) {
    return new Composer(history, composers.incrementAndGet(), topic, plan.paddingMax(), own);
  }

  private Random newRandom() {
    return new Random(random.nextLong());
  }

  /** One of its topics. */
  public String anyTopic() {
    return List.copyOf(topics).get(random.nextInt(topics.size()));
  }

  /** One of its channels. */
  public ChannelKey anyChannel() {
    return new ChannelKey(anyTopic(), CHANNELS.get(random.nextInt(CHANNELS.size())));
  }

  /** Resets all consumer connections, which are then reopened. */
  public void resetConsumers() {
    subscriptions.forEach(Subscription::reset);
  }

  /** From now on most messages time out at their consumers. */
  public void forgetMessages() {
    subscriptions.forEach(subscription -> subscription.behave(ConsumerBehavior.FORGETFUL));
  }

  /** Restores the consumers' initial behavior. */
  public void rememberMessages() {
    subscriptions.forEach(subscription -> subscription.behave(ConsumerBehavior.UNRELIABLE));
  }

  /** The times of consecutive publish failures, in epoch milliseconds. */
  public List<Long> failedRetries() {
    return publishers.stream().flatMap(publisher -> publisher.failedRetries().stream()).toList();
  }

  /** Stops publishing, consumes the remaining messages, and returns the nodes' final counts. */
  public FinalCounts drain() throws Exception {
    stopPublishing();
    end(publishing);
    unread.forEach(this::subscribe);
    subscriptions.forEach(subscription -> subscription.behave(ConsumerBehavior.DRAINING));
    if (!Await.isMetWithin(DRAIN_LIMIT, this::isDrained)) {
      history.found(Invariant.I7_BALANCED, "not drained within " + DRAIN_LIMIT);
      counts = bookKeeper.read(topics);
    }
    subscriptions.forEach(Subscription::stop);
    end(consuming);
    return counts;
  }

  private void stopPublishing() {
    publishers.forEach(FaultPublisher::stop);
    keyedPublishers.forEach(KeyedPublisher::stop);
  }

  /**
   * True if nothing is left in two consecutive polls, because counters are not read atomically.
   * Messages that have not arrived some time after that are lost.
   */
  private boolean isDrained() throws InterruptedException {
    try {
      counts = bookKeeper.read(topics);
      if (counts.left() > 0 || !bookKeeper.isNothingOnItsWay(topics)) {
        emptySince = 0;
        return false;
      }
    } catch (IOException notNow) {
      return false;
    }
    long now = System.nanoTime();
    if (emptySince == 0) {
      emptySince = now;
      return false;
    }
    return history.isAllReceived() || now - emptySince > LOST_AFTER.toNanos();
  }

  /** Leaves the nodes as they were. */
  public void deleteTopics() throws IOException, InterruptedException {
    for (ClusterNode node : cluster.running()) {
      for (String topic : topics) {
        node.http().post("/topic/delete?topic=" + topic);
      }
    }
  }

  private static void end(ExecutorService threads) throws InterruptedException {
    threads.shutdown();
    if (!threads.awaitTermination(Await.scaled(END_LIMIT).toMillis(), TimeUnit.MILLISECONDS)) {
      throw new AssertionError("a client still runs after " + END_LIMIT);
    }
  }

  @Override
  public void close() {
    stopPublishing();
    subscriptions.forEach(Subscription::stop);
    publishing.shutdownNow();
    consuming.shutdownNow();
  }
}
