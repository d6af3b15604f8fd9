package io.herald.broker.topic;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.AbstractScheduler;
import akka.actor.Cancellable;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.event.LoggingAdapter;
import akka.pattern.StatusReply;
import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.OpenFailed;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.Subscriber;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.capacity.DiskReserve;
import io.herald.broker.capacity.TopicHeap;
import io.herald.broker.partition.PartitionActivity;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.request.Applied;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.ReplyCollector;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.Settings;
import io.herald.lookup.announce.Listing;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadFactory;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;
import scala.concurrent.ExecutionContext;
import scala.concurrent.duration.FiniteDuration;

/**
 * Runs random sequences of creates, deletes, publishes, subscriptions and requests while topics
 * open, close and fail. Every caller gets exactly one reply, which must be correct. The test
 * simulates the topics; everything runs in its thread. A failure prints its seed; {@code -Dseed=N}
 * replays it, {@code -Dfaults.profile=long} runs a million steps.
 */
class TopicsModelTest {
  private static final int STEPS = Volume.of(10_000, 1_000_000);
  private static final int STEPS_PER_RUN = 60; // by then, all callers must have a reply
  private static final List<TopicName> NAMES = List.of(new TopicName("a"), new TopicName("b"));

  private static ActorTestKit kit;

  private record PendingCall(String kind, TopicName topic, TestInbox<Object> answers) {}

  private enum Stored {
    NO,
    YES,
    HALF_DELETED
  }

  private Random random;
  private TopicDirectory directory;
  private ActorRef<TopicsProtocol.Command> topics;
  private final Map<TopicName, Stored> store = new HashMap<>();
  private final List<SimulatedTopic> running = new ArrayList<>();
  private final List<Runnable> late = new ArrayList<>(); // in-flight replies from partitions
  private final List<PendingCall> unanswered = new ArrayList<>();
  private final List<PendingCall> answered = new ArrayList<>();
  private final Set<TopicName> opened = new HashSet<>(); // during this step
  private final Set<TopicName> closed = new HashSet<>();
  private boolean hasBug; // whether the test injected a bug during this step
  private final StringBuilder steps = new StringBuilder();

  @BeforeAll
  static void start() {
    kit = ActorTestKit.create("topics", ManualScheduler.CONFIG.withFallback(ConfigFactory.load()));
    kit.spawn(UndeliveredResponder.create());
    logger().setLevel(Level.OFF); // thousands of topics fail
  }

  @AfterAll
  static void stop() {
    logger().setLevel(null);
    kit.shutdownTestKit();
  }

  private static Logger logger() {
    return (Logger) LoggerFactory.getLogger(Topics.class);
  }

  @Test
  void everyCallerGetsExactlyOneCorrectReply() {
    long seed = Seeds.first();
    for (int done = 0; done < STEPS; done += STEPS_PER_RUN, seed++) {
      try {
        run(seed);
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("replay with -Dseed=" + seed + "; after" + steps, e);
      }
    }
  }

  @Test
  void aGatewayIsReleasedOnceItHasNeitherPublishersNorConsumers() {
    TopicName name = NAMES.get(0);
    directory = new TopicDirectory();
    topics = kit.spawn(Topics.create(context(), new Router(this::start), 1, message -> {}));
    topics.tell(new TopicsProtocol.Open(name, true, kit.system().ignoreRef()));
    SimulatedTopic gateway = running.get(0);
    gateway.act(true);
    for (int n = 0; n < 6; n++) {
      ManualScheduler.pass(10_000);
      assertThat(directory.find(name)).isNotNull();
    }

    ActorRef<ConnectionMessage> connection = kit.spawn(Behaviors.ignore());
    topics.tell(
        new TopicsProtocol.Resubscribe(name, new ChannelName("c"), 0, subscriber(connection)));
    ManualScheduler.pass(60_000);
    assertThat(gateway.isReleased).isFalse();

    kit.stop(connection);
    ManualScheduler.pass(26_000);
    assertThat(gateway.isReleased).isTrue();
    assertThat(directory.find(name)).isNull();
    kit.stop(topics);
  }

  @Test
  void eachCallerWaitsUntilItsDeadline() {
    directory = new TopicDirectory();
    topics = kit.spawn(Topics.create(context(), new Router(this::start), 1, message -> {}));
    TestInbox<ConnectionMessage.Message> callers = TestInbox.create();
    for (int n = 0; n < 2; n++) {
      topics.tell(new TopicsProtocol.Open(NAMES.get(0), true, callers.getRef()));
      ManualScheduler.pass(10_000);
    }
    for (int n = 0; n < 2; n++) {
      ManualScheduler.pass(10_000);
      assertThat(callers.getAllReceived()).singleElement().isInstanceOf(OpenFailed.class);
    }
    kit.stop(topics);
  }

  private void run(long seed) {
    random =
        new Random(
            new SplittableRandom(seed)
                .nextLong()); // otherwise adjacent seeds start with similar values
    directory = new TopicDirectory();
    store.clear();
    List.<List<?>>of(running, late, unanswered, answered).forEach(List::clear);
    steps.setLength(0);
    topics = kit.spawn(Topics.create(context(), new Router(this::topic), 1, message -> {}));
    for (int i = 0; i < STEPS_PER_RUN; i++) {
      begin();
      if (random.nextInt(5) < 2) {
        ask(NAMES.get(random.nextInt(NAMES.size())));
      } else if (random.nextInt(10) == 0) {
        ManualScheduler.pass(100);
      } else if (!late.isEmpty() && random.nextInt(3) == 0) {
        steps.append(" a partition answers,");
        late.remove(0).run();
      } else if (!running.isEmpty()) {
        running.get(random.nextInt(running.size())).act(false);
      }
      check();
    }
    boolean isDraining = random.nextInt(4) == 0;
    if (isDraining) {
      ask("drain", NAMES.get(0), to -> new TopicsProtocol.Drain(to.narrow()));
    }
    finish(isDraining);
    kit.stop(topics);
  }

  private void finish(boolean isDraining) {
    for (int turn = 0; turn < 100 && !unanswered.isEmpty(); turn++) {
      begin();
      List.copyOf(running).forEach(topic -> topic.act(true));
      List.copyOf(late).forEach(Runnable::run);
      late.clear();
      check();
      begin();
      ManualScheduler.pass(1000);
      check();
    }
    assertThat(unanswered).as("callers without an answer").isEmpty();
    assertThat(answered).allMatch(call -> !call.answers().hasMessages(), "answered twice");
    for (TopicName name : NAMES) {
      List<SimulatedTopic> all =
          running.stream().filter(each -> each.name.equals(name) && !each.isReleased).toList();
      assertThat(all).as("actors of topic %s", name).hasSizeLessThan(2);
      if (!isDraining) {
        assertThat(directory.find(name) != null)
            .as("whether topic %s can be used", name)
            .isEqualTo(all.stream().anyMatch(topic -> topic.isOpen));
      }
    }
  }

  // ---- callers

  private void ask(TopicName name) {
    switch (random.nextInt(7)) {
      case 0, 1 -> {
        TopicSpec spec = TopicSpec.of(1);
        ask("create", name, to -> new TopicsProtocol.CreateTopic(name, spec, to.narrow()));
      }
      case 2, 3 ->
          ask(
              "delete",
              name,
              to -> new TopicsProtocol.DeleteTopic(name, Cancellation.NONE, to.narrow()));
      case 4 -> {
        var layout = FramedMessages.of(List.of(new byte[1]), 0, PublishMetadata.UNKNOWN);
        ask(
            "publish",
            name,
            to -> new TopicsProtocol.Publish(name, "", -1, layout, Cancellation.NONE, to.narrow()));
      }
      case 5 -> {
        ChannelName channel = new ChannelName("c");
        ask(
            "subscribe",
            name,
            to ->
                new TopicsProtocol.Subscribe(
                    name,
                    channel,
                    ClientCommand.NO_PARTITION,
                    subscriber(watchable(to).narrow()),
                    any -> true));
      }
      default -> {
        if (random.nextBoolean()) {
          ask("open", name, to -> new TopicsProtocol.Open(name, true, to.narrow()));
        } else {
          ask("pause", name, to -> new TopicsProtocol.Ask(name, new PauseTopic(true), to.narrow()));
        }
      }
    }
  }

  private void ask(
      String kind, TopicName name, Function<ActorRef<Object>, TopicsProtocol.Command> call) {
    steps.append(' ').append(kind).append(' ').append(name).append(',');
    TestInbox<Object> answers = TestInbox.create();
    unanswered.add(new PendingCall(kind, name, answers));
    topics.tell(call.apply(answers.getRef()));
  }

  /** A connection that closes after its first message. */
  private static ActorRef<Object> watchable(ActorRef<Object> inbox) {
    return kit.spawn(
        Behaviors.receiveMessage(
            message -> {
              inbox.tell(message);
              return Behaviors.stopped();
            }));
  }

  private static Subscriber subscriber(ActorRef<ConnectionMessage> connection) {
    ClientStats stats = new ClientStats("test:1", ClientIdentity.unknown("test"), Instant.EPOCH);
    return new Subscriber(
        1, connection, stats, 1000, Headers.Layout.NONE, HeaderFilter.NONE, false, false, false);
  }

  private void begin() {
    hasBug = false;
    closed.clear();
    opened.clear();
    NAMES.stream().filter(name -> directory.find(name) != null).forEach(opened::add);
  }

  /** Checks the replies produced by this step. */
  private void check() {
    for (PendingCall call : List.copyOf(unanswered)) {
      if (call.answers().hasMessages()) {
        Object answer = call.answers().receiveMessage();
        unanswered.remove(call);
        answered.add(call);
        assertThat(hasBug || !answer.toString().contains("internal error")).as("no bug").isTrue();
        boolean isDone = answer instanceof StatusReply<?> reply && reply.isSuccess();
        if (isDone && call.kind().equals("delete")) {
          assertThat(closed).as("deleted topics").contains(call.topic());
        } else if (isDone && call.kind().equals("create")) {
          assertThat(opened).as("topics that were open").contains(call.topic());
        }
      }
    }
  }

  // ---- topics

  private final class Router implements Topics.Router {
    private final BiFunction<TopicName, Boolean, Behavior<TopicProtocol.Command>> gateways;

    Router(BiFunction<TopicName, Boolean, Behavior<TopicProtocol.Command>> gateways) {
      this.gateways = gateways;
    }

    @Override
    public Behavior<TopicProtocol.Command> gateway(
        TopicName name, Optional<Topics.Creation> creation, ActorRef<TopicsProtocol.Command> user) {
      return gateways.apply(name, creation.isPresent());
    }

    @Override
    public void tell(TopicName name, TopicProtocol.Command command) {
      if (command instanceof TopicProtocol.Describe describe) {
        late.add(() -> describe.replyTo().tell(description(name)));
      } else if (command instanceof TopicProtocol.Delete) {
        store.replace(name, Stored.YES, Stored.HALF_DELETED);
      } else {
        running.stream().filter(it -> it.name.equals(name)).forEach(it -> it.commands.add(command));
      }
    }

    private TopicProtocol.Description description(TopicName name) {
      if (store.get(name) == Stored.YES) {
        var created = new TopicEvent.TopicCreated(1, TopicSpec.of(1));
        return new TopicProtocol.Described(TopicState.NONE.apply(created));
      }
      store.put(name, Stored.NO);
      closed.add(name);
      return TopicProtocol.NotDescribed.INSTANCE;
    }

    @Override
    public ReplyCollector.Retry retry() {
      return new ReplyCollector.Retry(Duration.ofSeconds(3), true);
    }

    @Override
    public Duration timeout(boolean isChange) {
      return Duration.ofSeconds(25);
    }

    @Override
    public Optional<String> storeTrouble() {
      return Optional.empty();
    }
  }

  private Behavior<TopicProtocol.Command> topic(TopicName name, boolean mayCreate) {
    if (random.nextInt(50) == 0) {
      steps.append(" bug at the start of ").append(name).append(',');
      hasBug = true;
      throw new IllegalStateException("a bug at the start of topic " + name);
    }
    return start(name, mayCreate);
  }

  private Behavior<TopicProtocol.Command> start(TopicName name, boolean mayCreate) {
    SimulatedTopic played = new SimulatedTopic(name, mayCreate);
    running.add(played);
    return Behaviors.<Object>setup(played::start).narrow();
  }

  /** A simulated topic with its partition. It acts only when the test tells it to. */
  private final class SimulatedTopic {
    private static final String END = "end";

    final TopicName name;
    private final boolean mayCreate;
    private final Deque<Object> commands = new ArrayDeque<>();
    private ActorRef<Object> actor;
    boolean isOpen;
    boolean isReleased;

    SimulatedTopic(TopicName name, boolean mayCreate) {
      this.name = name;
      this.mayCreate = mayCreate;
    }

    Behavior<Object> start(akka.actor.typed.javadsl.ActorContext<Object> context) {
      actor = context.getSelf();
      return Behaviors.receiveMessage(
          command -> {
            if (command.equals(END)) {
              return Behaviors.stopped();
            }
            if (command == TopicProtocol.Release.INSTANCE
                || command == TopicProtocol.Gone.INSTANCE) {
              isReleased = true;
            } else if (!(command instanceof TopicProtocol.Demand)) {
              commands.add(command);
            }
            return Behaviors.same();
          });
    }

    void act(boolean isWell) {
      int dice = isWell ? 99 : random.nextInt(100);
      Stored stored = store.getOrDefault(name, Stored.NO);
      if (isReleased) {
        commands.forEach(this::handle);
        commands.clear();
        tell("reports late", new TopicsProtocol.Closed());
        end("is released");
      } else if (dice < 4) {
        end("fails");
      } else if (stored == Stored.HALF_DELETED || (stored == Stored.NO && (isOpen || !mayCreate))) {
        close();
      } else if (!isOpen) {
        open(dice);
      } else if (dice < 8) {
        isOpen = false;
        tell("is away", new TopicsProtocol.Unavailable(dice < 6));
      } else if (dice < 10) {
        close();
      } else if (!commands.isEmpty()) {
        handle(commands.remove());
      }
    }

    private void open(int dice) {
      if (dice < 12) {
        tell("is rejected", new TopicsProtocol.OpenRejected("no space"));
      } else {
        isOpen = true;
        store.put(name, Stored.YES);
        opened.add(name);
        PartitionRef partition = new PartitionRef(0, actor.narrow(), true);
        tell(
            "is open",
            new TopicsProtocol.Opened(
                TopicFixtures.openTopic(name, TopicSpec.of(1), List.of(partition))));
      }
    }

    private void handle(Object command) {
      steps
          .append(' ')
          .append(name)
          .append(" handles ")
          .append(command.getClass().getSimpleName())
          .append(',');
      if (command instanceof TopicProtocol.Ask ask) {
        ask.replyTo().tell(new PartitionReply.Expected(List.of(0), true));
        late.add(() -> ask.replyTo().tell(new PartitionReply.Answered(0, Applied.INSTANCE)));
      } else if (command instanceof TopicProtocol.Subscribe subscribe) {
        subscribe.consumer().connection().tell(new Subscribed(0, null, 0));
      } else if (command instanceof PartitionProtocol.Append append) {
        append.replyTo().tell(new AppendReply.Appended(append.token(), 1, false));
      } else {
        throw new AssertionError("unhandled " + command);
      }
    }

    private void close() {
      store.put(name, Stored.NO);
      closed.add(name);
      tell("is closed", new TopicsProtocol.Closed());
      end("ends");
    }

    private void tell(String what, TopicsProtocol.Report event) {
      steps.append(' ').append(name).append(' ').append(what).append(',');
      topics.tell(new TopicsProtocol.FromGateway(name, actor.narrow(), event));
    }

    private void end(String how) {
      steps.append(' ').append(name).append(' ').append(how).append(',');
      running.remove(this);
      actor.tell(END);
      commands.forEach(kit.system().deadLetters()::tell);
    }
  }

  private TopicContext context() {
    Settings settings = Settings.ofFlags();
    return new TopicContext(
        () -> settings,
        null,
        Optional.empty(),
        null,
        directory,
        new BrokerStats(Instant.EPOCH, 10_000),
        new TopicHeap(
            new BrokerStats(Instant.EPOCH, 10_000),
            new HeapBudget("topics", Long.MAX_VALUE),
            false),
        new PartitionActivity(),
        new HeapBudget("cache", 1 << 20),
        new DiskReserve(DiskSpace.UNLIMITED, PeerDisks.NONE, 0),
        null,
        NodeArchive.none(new ArchiveStats()),
        new TopicListener() {},
        anyTopic -> CompletableFuture.completedFuture(Listing.NONE),
        1,
        () -> 0);
  }

  /**
   * Runs timers only when the test tells it to. Everything else runs immediately, in the test's
   * thread.
   */
  public static final class ManualScheduler extends AbstractScheduler {
    private static final Config CONFIG =
        ConfigFactory.parseString(
            """
akka.scheduler.implementation = "%s"
akka.actor.default-dispatcher.type = "akka.testkit.CallingThreadDispatcherConfigurator"
akka.actor.internal-dispatcher.type = "akka.testkit.CallingThreadDispatcherConfigurator"
"""
                .formatted(ManualScheduler.class.getName()));

    private static final PriorityQueue<Timer> TIMERS =
        new PriorityQueue<>(Comparator.comparingLong(Timer::at).thenComparingLong(Timer::number));
    private static long now;
    private static long last;

    private record Timer(long at, long number, Runnable task) implements Cancellable {
      @Override
      public boolean cancel() {
        return TIMERS.remove(this);
      }

      @Override
      public boolean isCancelled() {
        return !TIMERS.contains(this);
      }
    }

    /** Akka instantiates this class by name. */
    public ManualScheduler(Config config, LoggingAdapter log, ThreadFactory threads) {}

    static void pass(long millis) {
      long end = now + millis;
      while (!TIMERS.isEmpty() && TIMERS.peek().at() <= end) {
        Timer next = TIMERS.remove();
        now = next.at();
        next.task().run();
      }
      now = end;
    }

    @Override
    public Cancellable scheduleOnce(FiniteDuration delay, Runnable task, ExecutionContext any) {
      Timer timer = new Timer(now + delay.toMillis(), ++last, task);
      TIMERS.add(timer);
      return timer;
    }

    @Override
    @SuppressWarnings("deprecation") // Akka still requires it
    public Cancellable schedule(
        FiniteDuration delay, FiniteDuration interval, Runnable task, ExecutionContext any) {
      throw new UnsupportedOperationException("no actor of this test repeats at a fixed rate");
    }

    @Override
    public double maxFrequency() {
      return 1000;
    }
  }
}
