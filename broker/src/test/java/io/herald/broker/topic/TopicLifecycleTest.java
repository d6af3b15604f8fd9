package io.herald.broker.topic;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.Freeze;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Converge;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicProtocol.Ask;
import io.herald.broker.api.TopicProtocol.Attach;
import io.herald.broker.api.TopicProtocol.Attached;
import io.herald.broker.api.TopicProtocol.Command;
import io.herald.broker.api.TopicProtocol.Converged;
import io.herald.broker.api.TopicProtocol.Delete;
import io.herald.broker.api.TopicProtocol.Describe;
import io.herald.broker.api.TopicProtocol.Gone;
import io.herald.broker.api.TopicProtocol.Notice;
import io.herald.broker.api.TopicProtocol.PartitionIdle;
import io.herald.broker.api.TopicProtocol.Wake;
import io.herald.broker.request.Change.EmptyTopic;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest.AwaitPartition;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.ExpandTopic;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.request.TopicVersion;
import io.herald.broker.topic.TopicLifecycle.Effect;
import io.herald.broker.topic.TopicLifecycle.Phase;
import io.herald.broker.topic.TopicLifecycle.Send;
import io.herald.broker.topic.TopicLifecycle.Timer;
import io.herald.lookup.announce.Listing;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Runs the lifecycle with a model of its host, store, partitions and one gateway, while messages
 * are lost, writes fail and the topic crashes. {@code -Dseed=N} replays a failure.
 */
class TopicLifecycleTest {
  private static final ChannelName CHANNEL = new ChannelName("c");
  private static final ActorRef<Object> ANY = TestInbox.create().getRef();
  private static final ActorRef<Notice> GATEWAY = TestInbox.<Notice>create().getRef();

  /** The table in the Javadoc. A transfer can also stop the topic in any phase. */
  private static final String TRANSITIONS =
      "LOADING>ABSENT LOADING>OPEN LOADING>DELETING ABSENT>CREATING CREATING>ABSENT CREATING>OPEN"
          + " OPEN>DELETING OPEN>QUERYING QUERYING>STOPPING QUERYING>OPEN DELETING>PURGING";

  /** These abandon a passivation, and are too rare to occur in every run. */
  private static final Set<String> RARE =
      Set.of("QUERYING>DELETING", "STOPPING>OPEN", "STOPPING>QUERYING", "STOPPING>DELETING");

  private final Set<String> transitions = new TreeSet<>();

  @Test
  void everythingConvergesOnTheStoredStateOnceTheFaultsEnd() {
    long first = Seeds.first();
    for (long seed = first; seed < first + Volume.of(1_500, 30_000); seed++) {
      try {
        new World(seed).run();
      } catch (RuntimeException | AssertionError e) {
        throw new AssertionError("replay with -Dseed=" + seed, e);
      }
    }
    transitions.removeAll(RARE);
    assertThat(transitions).containsExactlyInAnyOrder(TRANSITIONS.split(" ", -1));
  }

  @Test
  void aTopicThatIsDeletedWhileItStartsLeavesNothing() {
    World world = open();
    world.crash();
    world.route(new Delete(world.stored.incarnation()));
    assertThat(world.topic.phase()).isEqualTo(Phase.LOADING);
    world.settle();
    assertThat(world.stored).isEqualTo(TopicState.NONE);
    assertThat(world.partitions).isEmpty();
  }

  /** The gateway would resend the appends that a re-created topic has already stored. */
  @Test
  void aDeposedTopicTellsGatewaysAndPartitionsNothing() {
    World world = open();
    world.isLeader = false;
    assertThat(world.topic.on(new Attach(false, TopicSpec.of(1), GATEWAY, false))).isEmpty();
    assertThat(world.topic.on(new Describe(0, ANY.narrow()))).isEmpty();
  }

  @Test
  void theStateIsResentToAPartitionThatADeposedLeaderHasDescribed() {
    World world = open();
    assertThat(world.topic.on(new Converged(0, world.stored.incarnation(), 0, Set.of())))
        .hasAtLeastOneElementOfType(TopicLifecycle.Schedule.class);
    assertThat(states(world.topic.on(Timer.RESEND))).isOne();
  }

  /** After a failover, thousands of consumers subscribe before the first report arrives. */
  @Test
  void aSilentPartitionIsNotSentTheStateWithEveryRequest() {
    TopicLifecycle topic = open().topic;
    topic.on(Wake.INSTANCE);
    var ask = new Ask(new AwaitPartition(0), ANY.narrow());
    assertThat(states(topic.on(ask))).isOne();
    assertThat(states(topic.on(ask))).isZero();
  }

  @Test
  void aChannelExpiresOnlyIfAllPartitionsReportItUnderTheSameState() {
    World world = open();
    world.ask(new CreateChannel(CHANNEL, List.of()));
    world.settle();
    world.reportUnused(0, 1);
    assertThat(world.stored.settings(CHANNEL).unusedSince()).isAfter(Instant.EPOCH);

    world.reportUnused(0);
    world.ask(new PauseTopic(true));
    world.settle();
    world.reportUnused(1);
    assertThat(world.stored.channels()).contains(CHANNEL);
    world.reportUnused(0);
    assertThat(world.stored.channels()).isEmpty();
  }

  /** It would otherwise empty the topic after the retry has been answered. */
  @Test
  void anAttemptThatWaitsBehindItsRetryIsOutdated() {
    World world = open();
    var version = Optional.of(TopicVersion.of(world.stored));
    ActorRef<PartitionReply> first = TestInbox.<PartitionReply>create("first").getRef();
    assertThat(world.topic.on(new Ask(new EmptyTopic(), ANY.narrow(), version)))
        .containsExactly(new TopicLifecycle.Store(TopicRequest.FENCE));
    assertThat(world.topic.on(new Ask(new EmptyTopic(), first, version))).isEmpty();

    TopicState fenced = world.stored.apply(TopicRequest.FENCE.get(0));
    assertThat(world.topic.on(new TopicLifecycle.Stored(Optional.of(fenced))))
        .endsWith(new Send<>(first, new PartitionReply.Outdated(TopicVersion.of(fenced))));
  }

  /** Such a partition would accept messages, and then purge them. */
  @Test
  void aDeletionIsNotConfirmedWhileAPartitionLacksIt() {
    World world = open();
    TopicState deleted = world.stored.apply(TopicEvent.TopicDeleted.INSTANCE);
    TopicLifecycle topic = world.topic;
    topic.on(new Delete(deleted.incarnation()));
    topic.on(new TopicLifecycle.Stored(Optional.of(deleted)));
    topic.on(new Converged(0, deleted.incarnation(), deleted.revision(), Set.of()));

    assertThat(topic.on(new Describe(0, ANY.narrow(), true)))
        .containsExactly(new Send<>(ANY, new TopicProtocol.Described(deleted)));
    topic.on(new Converged(1, deleted.incarnation(), deleted.revision(), Set.of()));
    assertThat(topic.on(new TopicLifecycle.Purged()))
        .endsWith(new Send<>(ANY, TopicProtocol.NotDescribed.INSTANCE));
  }

  /** One that still has the channel would give it the messages that are meant for the next one. */
  @Test
  void onlyThePartitionsReportThatAChannelToDeleteIsMissing() {
    assertThat(open().topic.on(new Ask(new DeleteChannel(CHANNEL), ANY.narrow())))
        .startsWith(new Send<>(ANY, new PartitionReply.Expected(List.of(0, 1), false)));
  }

  private World open() {
    World world = new World(1);
    world.route(new Attach(true, TopicSpec.of(2), GATEWAY, false));
    world.settle();
    return world;
  }

  private static long states(List<Effect> effects) {
    return effects.stream()
        .filter(
            it -> it instanceof TopicLifecycle.ToPartition to && to.command() instanceof Converge)
        .count();
  }

  private final class World implements TopicLifecycle.Node {
    @Override
    public Freeze freeze() {
      return new Freeze();
    }

    private final SplittableRandom random;
    private final Deque<Runnable> network = new ArrayDeque<>();
    private final Deque<Runnable> disk = new ArrayDeque<>();
    private final Deque<Command> buffered = new ArrayDeque<>();
    private final Deque<Command> mailbox = new ArrayDeque<>();
    private final Set<Timer> timers = EnumSet.noneOf(Timer.class);
    private final Map<Integer, TopicState> partitions = new HashMap<>(); // those with data
    private final Map<ActorRef<?>, TopicRequest> unanswered = new HashMap<>();
    private TopicLifecycle topic; // null while it does not run
    private TopicState stored = TopicState.NONE;
    private Attached gateway; // null unless it is attached to the running topic
    private boolean isSuspended;
    private boolean isLeaving;
    private boolean isLeader = true;
    private boolean hasFaults;
    private long now = 1_000_000;

    World(long seed) {
      random = new SplittableRandom(seed);
    }

    void run() {
      hasFaults = true;
      for (int step = 0; step < 60; step++) {
        act();
        for (int left = random.nextInt(12); left > 0; left--) {
          advance();
        }
      }
      hasFaults = false;
      settle();
      route(new Describe(0, ANY.narrow())); // starts it, as the loader does
      settle();
      assertThat(unanswered).isEmpty();
      assertThat(buffered).isEmpty();
      assertThat(stored.phase()).isNotEqualTo(TopicState.Phase.DELETED);
      assertThat(partitions.values()).hasSize(stored.partitions()).allMatch(stored::equals);
      assertThat(stored.origin(CHANNEL).isPending()).isFalse();
      assertThat(gateway == null ? stored.spec() : gateway.spec()).isEqualTo(stored.spec());
    }

    private void act() {
      now += 20_000;
      switch (random.nextInt(14)) {
        case 0, 1 -> route(new Attach(random.nextBoolean(), TopicSpec.of(1), GATEWAY, true));
        case 2 -> route(new Delete(stored.incarnation() - random.nextInt(2)));
        case 3 -> ask(new ExpandTopic(random.nextInt(1, 4), false, false));
        case 4, 5 -> ask(new CreateChannel(CHANNEL, List.of()));
        case 6 -> ask(new PauseTopic(random.nextBoolean()));
        case 7 -> crash();
        case 8 -> leave();
        case 9, 10 -> fire(Timer.RESEND);
        default -> fire(Timer.IDLE);
      }
    }

    private void advance() {
      int which = random.nextInt(3);
      if (which == 0 && !mailbox.isEmpty()) {
        apply(mailbox.remove());
      } else if (which > 0) {
        Optional.ofNullable((which == 1 ? disk : network).poll()).ifPresent(Runnable::run);
      }
    }

    void settle() {
      for (int step = 0; step < 10_000; step++) {
        if (mailbox.isEmpty() && disk.isEmpty() && network.isEmpty() && !fire(Timer.RESEND)) {
          return;
        }
        advance();
      }
      throw new AssertionError("it does not converge");
    }

    private boolean fire(Timer timer) {
      return timers.remove(timer) && mailbox.add(timer);
    }

    private boolean fails() {
      return hasFaults && random.nextInt(6) == 0;
    }

    private void transmit(Runnable arrival) {
      if (!fails()) {
        network.add(arrival);
      }
    }

    void ask(TopicRequest request) {
      ActorRef<PartitionReply> caller = TestInbox.<PartitionReply>create("c" + now).getRef();
      unanswered.put(caller, request);
      route(new Ask(request, caller));
    }

    void reportUnused(int... indexes) {
      for (int index : indexes) {
        route(new Converged(index, stored.incarnation(), stored.revision(), Set.of(CHANNEL)));
      }
      settle();
    }

    void route(Command command) {
      if (topic == null) {
        topic = new TopicLifecycle(new TopicName("t"), ANY.narrow(), Duration.ofSeconds(30), this);
        isSuspended = true;
        disk.add(() -> mailbox.add(new TopicLifecycle.Loaded(stored, stored)));
      }
      (isSuspended || isLeaving ? buffered : mailbox).add(command);
    }

    private void reroute() {
      for (int left = buffered.size(); left > 0; left--) {
        route(buffered.remove());
      }
    }

    private void leave() {
      isLeaving = topic != null && mailbox.add(TopicProtocol.Leave.INSTANCE);
    }

    void crash() {
      buffered.clear();
      network.clear();
      unanswered.clear();
      end();
    }

    private void end() {
      topic = null;
      gateway = null;
      isLeaving = false;
      List.of(disk, mailbox, timers).forEach(Collection::clear);
      reroute();
    }

    private void apply(Command input) {
      Phase before = topic.phase();
      topic.on(input).forEach(this::execute);
      if (topic.phase() == Phase.STOPPED) {
        assertThat(before != Phase.PURGING || input instanceof TopicLifecycle.Purged).isTrue();
        topic.stopped().forEach(this::execute);
        end();
      } else if (topic.phase() != before) {
        transitions.add(before + ">" + topic.phase());
      }
    }

    private void execute(Effect effect) {
      if (effect instanceof TopicLifecycle.Send<?> send) {
        onSend(send.to(), send.message());
      } else if (effect instanceof TopicLifecycle.ToPartition to) {
        transmit(() -> inPartition(to));
      } else if (effect instanceof TopicLifecycle.Forward forward) {
        buffered.add(forward.command());
      } else if (effect instanceof TopicLifecycle.Store store) {
        assertThat(disk).as("other writes").isEmpty();
        disk.add(() -> write(store.events()));
      } else if (effect instanceof TopicLifecycle.QueryServers query) {
        disk.add(() -> mailbox.add(new TopicLifecycle.Listed(query.creator(), Listing.NONE)));
      } else if (effect instanceof TopicLifecycle.Suspend suspend) {
        isSuspended = true;
        mailbox.add(suspend.confirmation());
      } else if (effect instanceof TopicLifecycle.Resume) {
        isSuspended = false;
        reroute();
      } else if (effect instanceof TopicLifecycle.Purge) {
        assertThat(partitions).as("data that the purge would orphan").isEmpty();
        stored = TopicState.NONE;
        disk.add(() -> mailbox.add(new TopicLifecycle.Purged()));
      } else if (effect instanceof TopicLifecycle.Schedule schedule) {
        timers.add(schedule.timer());
      }
    }

    private void write(List<TopicEvent> events) {
      boolean isFailed = fails();
      if (!isFailed || random.nextBoolean()) {
        events.forEach(event -> stored = stored.apply(event));
      }
      mailbox.add(new TopicLifecycle.Stored(isFailed ? Optional.empty() : Optional.of(stored)));
    }

    private void onSend(ActorRef<?> to, Object message) {
      if (message instanceof PartitionReply) {
        TopicRequest request = unanswered.remove(to);
        assertThat(request).as("the request, unless it was answered before").isNotNull();
        if (request instanceof CreateChannel && message instanceof PartitionReply.Expected asked) {
          partitions.forEach(
              (index, state) ->
                  assertThat(asked.partitions().contains(index) || !state.channels().isEmpty())
                      .as("a skipped partition has the channel")
                      .isTrue());
        }
      } else if (message instanceof Attached attached && !fails()) {
        gateway = attached;
        if (!fails()) {
          mailbox.add(new TopicProtocol.GatewayConverged(GATEWAY, attached.revision()));
        }
      } else if (message == Gone.INSTANCE) {
        assertThat(stored.isLive()).isFalse();
      }
    }

    private void inPartition(TopicLifecycle.ToPartition to) {
      int index = to.index();
      if (to.command() instanceof Converge next && to.incarnation() == stored.incarnation()) {
        TopicState state = next.topic();
        partitions.compute(index, (any, old) -> state.isLive() ? state : null);
        transmit(() -> route(new Converged(index, to.incarnation(), state.revision(), Set.of())));
      } else if (to.command() instanceof PartitionProtocol.Passivate query
          && !isSuspended
          && topic != null) {
        mailbox.add(new PartitionIdle(query.round(), index, !fails()));
      }
    }

    @Override
    public boolean isLeader() {
      return isLeader;
    }

    @Override
    public long millis() {
      return ++now;
    }

    @Override
    public long monotonicMillis() {
      return now;
    }

    @Override
    public Optional<String> unavailableReason(int... indexes) {
      return Optional.of("cut off").filter(any -> IntStream.of(indexes).sum() > 0 && fails());
    }

    @Override
    public boolean hasHeap(long moreBytes) {
      return true;
    }

    @Override
    public Optional<String> diskRejection() {
      return Optional.of("full").filter(any -> fails());
    }

    @Override
    public Optional<String> reserve(TopicState state, TopicSpec spec, Set<ChannelName> channels) {
      return Optional.empty();
    }
  }
}
