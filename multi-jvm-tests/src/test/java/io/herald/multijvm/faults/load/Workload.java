package io.herald.multijvm.faults.load;

import io.herald.multijvm.faults.harness.BookKeeper;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.Books;
import io.herald.multijvm.faults.history.ChannelKey;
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
 * Publishers and consumers of a round: some topics, on each some publishers and two channels with a
 * consumer that requeues and keeps some messages.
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
  private final BookKeeper bookKeeper;
  private final Set<String> topics = new ConcurrentSkipListSet<>();
  private final List<ChannelKey> unread = new CopyOnWriteArrayList<>(); // until all is over
  private final List<FaultPublisher> publishers = new ArrayList<>();
  private final List<KeyedPublisher> keyedPublishers = new ArrayList<>();
  private final List<Subscription> subscriptions = new ArrayList<>();
  private final ExecutorService publishing = Executors.newCachedThreadPool();
  private final ExecutorService consuming = Executors.newCachedThreadPool();
  private final AtomicInteger composers = new AtomicInteger();
  private long emptySince; // ns; 0 while there are messages
  private Books books; // as they were read last

  /**
   * How much there is to do.
   *
   * @param topics how many
   * @param publishers of each topic
   * @param messagesPerSecond of all publishers together, at most
   * @param paddingMax how much longer a message may be than it must
   * @param isVaried whether each topic has one more publisher, who uses HTTP and publish keys, new
   *     topics are begun all the time, and the second channel of the first topic is consumed only
   *     when all is over: what others have received could be lost without being missed. For one
   *     node
   */
  public record Plan(
      int topics, int publishers, int messagesPerSecond, int paddingMax, boolean isVaried) {
    public static final Plan DEFAULT = new Plan(2, 2, Volume.of(1000, 2500), 200, false);
    public static final Plan LIGHT = new Plan(2, 2, Volume.of(400, 2500), 200, false);
  }

  public Workload(TestCluster cluster, History history, Plan plan, Random random) {
    this.cluster = cluster;
    this.history = history;
    this.plan = plan;
    this.random = random;
    this.bookKeeper = new BookKeeper(cluster);
  }

  /** Creates topics and channels, and starts everybody. */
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
        publishKeyed(() -> composer, KEYED_PER_SECOND);
      }
    }
    if (plan.isVaried()) {
      Random founding = newRandom(); // on another thread
      publishKeyed(() -> found("round" + round + "-new" + unread.size(), founding), NEW_PER_SECOND);
    }
  }

  /**
   * A topic that begins with its first message. Its first channel comes when all is over, and gets
   * what has waited.
   */
  private Composer found(String topic, Random founding) {
    ChannelKey first = new ChannelKey(topic, CHANNELS.get(0));
    history.channelExists(first);
    unread.add(first);
    topics.add(topic);
    return composer(topic, new Random(founding.nextLong()));
  }

  private void publishKeyed(Supplier<Composer> composers, int rate) {
    KeyedPublisher publisher =
        new KeyedPublisher(cluster.nodes().get(0), composers, history, new Pace(rate));
    keyedPublishers.add(publisher);
    publishing.execute(publisher);
  }

  /**
   * As long as nodes share no topics, each must be told of the channels before the first message.
   */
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
        new Subscription(cluster, key, history, Manner.UNRELIABLE, consuming, newRandom());
    subscriptions.add(subscription);
    consuming.execute(subscription);
  }

  private void publish(Composer composer, int rate) {
    FaultPublisher publisher =
        new FaultPublisher(cluster::nodes, composer, history, new Pace(rate), newRandom());
    publishers.add(publisher);
    publishing.execute(publisher);
  }

  /** For one more publisher, who may not know how to behave. */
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

  /** All consumers' connections end with RST, and new ones follow. */
  public void resetConsumers() {
    subscriptions.forEach(Subscription::reset);
  }

  /** From now on most messages time out at their consumers. */
  public void forgetMessages() {
    subscriptions.forEach(subscription -> subscription.behave(Manner.FORGETFUL));
  }

  /** Consumers are as in the beginning. */
  public void rememberMessages() {
    subscriptions.forEach(subscription -> subscription.behave(Manner.UNRELIABLE));
  }

  /** When a publisher failed again with no success between, ms since 1970. */
  public List<Long> failedRetries() {
    return publishers.stream().flatMap(publisher -> publisher.failedRetries().stream()).toList();
  }

  /** Ends publishing, consumes what is left, and returns what the nodes say then. */
  public Books drain() throws Exception {
    stopPublishing();
    end(publishing);
    unread.forEach(this::subscribe);
    subscriptions.forEach(subscription -> subscription.behave(Manner.DRAINING));
    if (!Await.isMetWithin(DRAIN_LIMIT, this::isDrained)) {
      history.found(Invariant.I7_BALANCED, "not drained within " + DRAIN_LIMIT);
      books = bookKeeper.read(topics);
    }
    subscriptions.forEach(Subscription::stop);
    end(consuming);
    return books;
  }

  private void stopPublishing() {
    publishers.forEach(FaultPublisher::stop);
    keyedPublishers.forEach(KeyedPublisher::stop);
  }

  /**
   * Nothing is left, at two looks in a row: counters are read one after the other. What has not
   * come some time after that is lost.
   */
  private boolean isDrained() throws InterruptedException {
    try {
      books = bookKeeper.read(topics);
      if (books.left() > 0 || !bookKeeper.isNothingOnItsWay(topics)) {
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
    if (!threads.awaitTermination(Await.patience(END_LIMIT).toMillis(), TimeUnit.MILLISECONDS)) {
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
