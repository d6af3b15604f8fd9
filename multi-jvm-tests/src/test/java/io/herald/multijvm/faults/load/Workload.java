package io.herald.multijvm.faults.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.CountsReader;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.ChannelKey;
import io.herald.multijvm.faults.history.FinalCounts;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The publishers and consumers of a round.
 *
 * <p>A plain topic has pipelining publishers that never retry, and two channels, each with a
 * consumer that requeues some messages or keeps them in flight.
 *
 * <p>A keyed topic has one {@link KeyedPublisher}, whose messages have ordering keys. Its second
 * channel is ordered by key. A third channel stays unread until the end, because the loss of a
 * message that was already delivered would otherwise go unnoticed.
 */
public final class Workload implements AutoCloseable {
  private static final Duration END_LIMIT = Duration.ofMinutes(1);
  private static final Duration DRAIN_LIMIT = Duration.ofMinutes(4);
  private static final Duration LOST_AFTER = Duration.ofSeconds(10);
  private static final List<String> CHANNELS = List.of("first", "second");
  private static final String BACKLOG = "backlog";
  private static final Duration PROGRESS_LIMIT = Duration.ofMinutes(3);
  private static final Duration PROGRESS_POLL = Duration.ofMillis(100);
  private static final int LARGE_PADDING = 256 << 10;
  private static final int ORDERED_PER_SECOND = 10;
  private static final int KEYED_PER_SECOND = 20;
  private static final int NEW_PER_SECOND = 1;
  private static final AtomicInteger ROUNDS = new AtomicInteger();

  private final TestCluster cluster;
  private final History history;
  private final Plan plan;
  private final Random random;
  private final CountsReader bookKeeper;
  private final Set<String> topics = new ConcurrentSkipListSet<>();
  private final List<String> plainTopics = new ArrayList<>();
  private final List<String> keyedTopics = new ArrayList<>();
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
   * @param topics the number of plain topics
   * @param publishers the number of publishers per plain topic
   * @param messagesPerSecond the maximum total publish rate of the plain topics, or of the keyed
   *     ones if there are no others
   * @param paddingMax the maximum padding of a message
   * @param isVaried for single nodes only. Adds an HTTP publisher with deduplication keys to each
   *     topic, and creates new topics continuously. Also leaves the first topic's second channel
   *     unread until the end, because the loss of messages that were already delivered would
   *     otherwise go unnoticed
   * @param keyedTopics the number of keyed topics. Next to plain topics, they are ordered topics
   *     with two partitions
   */
  public record Plan(
      int topics,
      int publishers,
      int messagesPerSecond,
      int paddingMax,
      boolean isVaried,
      int keyedTopics) {
    public static final Plan DEFAULT = new Plan(2, 2, Volume.of(1000, 2500), 200, false);
    public static final Plan LIGHT = new Plan(2, 2, Volume.of(400, 2500), 200, false);

    /** Plain topics, and one keyed topic. */
    public Plan(
        int topics, int publishers, int messagesPerSecond, int paddingMax, boolean isVaried) {
      this(topics, publishers, messagesPerSecond, paddingMax, isVaried, 1);
    }

    /** Only keyed topics, with one partition each. Their names have consecutive hash codes. */
    public static Plan keyed(int topics, int messagesPerSecond, int paddingMax) {
      return new Plan(0, 0, messagesPerSecond, paddingMax, false, topics);
    }
  }

  public Workload(TestCluster cluster, History history, Plan plan, Random random) {
    this.cluster = cluster;
    this.history = history;
    this.plan = plan;
    this.random = random;
    this.bookKeeper = new CountsReader(cluster);
    history.areNodesIndependent = !cluster.shape().isShared() && cluster.shape().nodeCount() > 1;
  }

  /** Creates topics and channels, and starts all clients. */
  public void start() throws Exception {
    int round = ROUNDS.incrementAndGet();
    for (int i = 0; i < plan.keyedTopics(); i++) {
      startKeyed("round" + round + "-keyed-" + (char) ('a' + i));
    }
    for (int i = 0; i < plan.topics(); i++) {
      startPlain("round" + round + "-" + i);
    }
    if (plan.isVaried()) {
      Random founding = newRandom(); // on another thread
      publishKeyed(
          () -> found("round" + round + "-new" + unread.size(), founding).post(), NEW_PER_SECOND);
    }
  }

  private void startPlain(String topic) throws Exception {
    topics.add(topic);
    plainTopics.add(topic);
    for (String channel : CHANNELS) {
      ChannelKey key = new ChannelKey(topic, channel);
      createEverywhere(key, "");
      if (plan.isVaried() && plainTopics.size() == 1 && !channel.equals(CHANNELS.get(0))) {
        unread.add(key);
      } else {
        subscribe(key, ConsumerBehavior.UNRELIABLE);
      }
    }
    for (int i = 0; i < plan.publishers(); i++) {
      publish(composer(topic), plan.messagesPerSecond() / plan.topics() / plan.publishers());
    }
    if (plan.isVaried()) {
      publishKeyed(composer(topic)::post, KEYED_PER_SECOND);
    }
  }

  private void startKeyed(String topic) throws Exception {
    topics.add(topic);
    keyedTopics.add(topic);
    boolean isOrdered = plan.topics() > 0;
    ChannelKey first = new ChannelKey(topic, CHANNELS.get(0));
    ChannelKey byKey = new ChannelKey(topic, CHANNELS.get(1));
    ChannelKey backlog = new ChannelKey(topic, BACKLOG);
    for (ChannelKey key : List.of(first, byKey, backlog)) {
      createEverywhere(key, isOrdered ? "&ordered=true&partition_num=2" : "");
    }
    postEverywhere("/channel/config" + query(byKey) + "&order-by=key");
    Call setup = history.between(history.now() - 1, history.now() - 1);
    history.channel(byKey).settings.get("order-by").write(setup, "key");
    history.topic(topic).isOrdered.write(setup, isOrdered);
    history.topic(topic).mayLoseStoredFins =
        cluster.shape().isOnPowerDisk() && !cluster.shape().isShared();
    subscribe(first, ConsumerBehavior.PROMPT);
    subscribe(byKey, ConsumerBehavior.PROMPT);
    unread.add(backlog);
    publishKeyed(
        composer(topic)::keyedPost,
        isOrdered ? ORDERED_PER_SECOND : plan.messagesPerSecond() / plan.keyedTopics());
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

  private void publishKeyed(Supplier<Composer.Post> posts, int rate) {
    KeyedPublisher publisher = new KeyedPublisher(keyedNodes(), posts, history, rate);
    keyedPublishers.add(publisher);
    publishing.execute(publisher);
  }

  /** Independent nodes share neither deduplication keys nor order, so only one of them is used. */
  private Supplier<List<HttpProbe>> keyedNodes() {
    List<ClusterNode> first = cluster.nodes().subList(0, 1);
    return () ->
        (cluster.shape().isShared() ? cluster.running() : first)
            .stream().map(ClusterNode::http).toList();
  }

  private void createEverywhere(ChannelKey key, String topicOptions) throws Exception {
    postEverywhere("/topic/create?topic=" + key.topic() + topicOptions);
    postEverywhere("/channel/create" + query(key));
    history.channelExists(key);
  }

  /** Nodes that do not share topics each need their channels before the first message. */
  private void postEverywhere(String path) throws Exception {
    List<ClusterNode> nodes = cluster.nodes();
    for (ClusterNode node : cluster.shape().isShared() ? nodes.subList(0, 1) : nodes) {
      Await.until(
          node + " accepts " + path,
          END_LIMIT,
          () -> node.http().post(path).status(),
          status -> status == 200);
    }
  }

  private static String query(ChannelKey key) {
    return "?topic=" + key.topic() + "&channel=" + key.channel();
  }

  private void subscribe(ChannelKey key, ConsumerBehavior manner) {
    Subscription subscription =
        new Subscription(cluster, key, history, manner, consuming, newRandom());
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

  /** Its plain topics, and then its keyed ones. */
  public List<String> topics() {
    return Stream.concat(plainTopics.stream(), keyedTopics.stream()).toList();
  }

  /** Waits until these topics have delivered a new message and all earlier ones. */
  public void awaitProgress(Collection<String> names) {
    long since = System.currentTimeMillis();
    Await.until(
        "all topics deliver new messages",
        PROGRESS_LIMIT,
        () -> {
          Await.pass(PROGRESS_POLL);
          return names.stream()
              .filter(topic -> !history.topic(topic).hasProgressed(since))
              .toList();
        },
        List::isEmpty);
  }

  /** Publishes at least this many bytes to a topic, in large messages. */
  public void fill(String topic, long bytes) throws Exception {
    Composer composer =
        new Composer(history, composers.incrementAndGet(), topic, LARGE_PADDING, newRandom());
    KeyedPublisher publisher = new KeyedPublisher(keyedNodes(), composer::keyedPost, history, 1);
    CompletableFuture.delayedExecutor(
            Await.scaled(PROGRESS_LIMIT).toMillis(), TimeUnit.MILLISECONDS)
        .execute(publisher::stop);
    for (long sent = 0; sent < bytes; ) {
      Composer.Post post = publisher.publish();
      if (!post.send().isOk()) {
        throw new AssertionError(topic + " accepts no publishes");
      }
      sent += post.body().length;
    }
  }

  /**
   * Lets a recovery lose what these topics have stored from a time in epoch milliseconds until now.
   * Call it while they are unavailable.
   */
  public void allowLoss(Collection<String> names, long since) {
    names.forEach(topic -> history.topic(topic).allowLoss(since));
  }

  /**
   * Checks that a node with a copy of the data has all channels of the keyed topics, and all their
   * messages that were acknowledged before a time in epoch milliseconds.
   */
  public void verifyRestored(BrokerProcess node, long before) throws Exception {
    for (String topic : keyedTopics) {
      assertThat(
              new HttpProbe(node.http())
                  .get("/topic/describe?topic=" + topic)
                  .json()
                  .path("channels")
                  .findValuesAsText("channel"))
          .as("the channels of " + topic)
          .containsAll(CHANNELS)
          .contains(BACKLOG);
      Backlog.verify(history, node.tcp(), new ChannelKey(topic, BACKLOG), before);
    }
  }

  /** One of its plain topics. */
  public String anyTopic() {
    return plainTopics.get(random.nextInt(plainTopics.size()));
  }

  /** A channel of a plain topic, for an additional consumer that finishes and records nothing. */
  public ChannelKey anyChannel() {
    ChannelKey key = new ChannelKey(anyTopic(), CHANNELS.get(random.nextInt(CHANNELS.size())));
    history.channel(key).hideConsumer(history.begin());
    return key;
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
    subscriptions.forEach(Subscription::behaveAsUsual);
  }

  /** The times of consecutive publish failures, in epoch milliseconds. */
  public List<Long> failedRetries() {
    return publishers.stream().flatMap(publisher -> publisher.failedRetries().stream()).toList();
  }

  /** Stops publishing, consumes the remaining messages, and returns the nodes' final counts. */
  public FinalCounts drain() throws Exception {
    stopPublishing();
    end(publishing);
    unread.forEach(key -> subscribe(key, ConsumerBehavior.DRAINING));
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
    return history.isAllFinished() || now - emptySince > LOST_AFTER.toNanos();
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
