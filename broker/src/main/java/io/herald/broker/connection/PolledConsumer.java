package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.PostStop;
import akka.actor.typed.Signal;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.ConnectionMessage.Drain;
import io.herald.broker.api.ConnectionMessage.MoreWaits;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.Reserve;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.Subscriber;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.connection.ConnectionMemory.Part;
import io.herald.broker.connection.Pollers.Idle;
import io.herald.broker.delivery.Isolation;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.format.DataFormat;
import io.herald.common.text.GoDuration;
import io.herald.config.BrokerSettings;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Fetches messages from a channel for a connectionless client such as {@code curl}. The channel
 * sees an ordinary consumer whose ready count is the number of messages requested.
 *
 * <pre>
 * RECEIVING  waits for the first messages, or until the request times out
 * CLOSING    waits for the messages that the channels have already sent, then replies
 * SETTLING   waits until every message is finished, requeued or timed out, and then briefly for
 *            the client's next request; see {@link Pollers}
 * </pre>
 *
 * <p>The reply therefore contains every in-flight message. The client can settle the messages
 * through any node, which contacts the channel ({@link
 * io.herald.broker.request.Change.SettleMessages}) rather than this actor. If this node dies, the
 * channel redelivers the messages, as it does when a connection closes.
 *
 * <p>Requests never share a subscription, because its ID is what limits a receipt to one delivery.
 */
public final class PolledConsumer extends AbstractOnMessageBehavior<Object> {
  /** The tick interval of {@link ReadyShares}. */
  private static final Duration TICK_INTERVAL = Duration.ofMillis(100);

  /** The longest wait, after the first message, for partitions that may have more. */
  private static final Duration GATHER_TIME = Duration.ofMillis(20);

  /** How long to wait for the partitions to confirm RDY 0 before replying to the client. */
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  /**
   * How long a topic may take to start or fail over. If a client's {@code maxWait} is shorter, that
   * wait starts only once the subscription has succeeded.
   */
  private static final Duration START_TIME = Timeouts.FAILOVER;

  /** How often to look for timeouts. The first check also ends the wait for another request. */
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);

  /** Heap usage of one polled consumer, including its state in the channel. */
  private static final int CONSUMER_BYTES = 16 << 10;

  /** No more messages are requested once they total this many bytes. */
  private static final int RESPONSE_BYTES = 4 << 20;

  /** A message is in memory twice until the response is built: the original and its JSON. */
  private static final int COPIES = 2;

  /** What the polled consumers of a node share. */
  public static final class Shared {
    private final BrokerSettings settings;
    private final Connections connections;
    private final TopicDirectory directory;
    private final ActorRef<TopicsProtocol.Command> topics;
    final Pollers pollers = new Pollers();

    public Shared(
        BrokerSettings settings,
        Connections connections,
        TopicDirectory directory,
        ActorRef<TopicsProtocol.Command> topics) {
      this.settings = settings;
      this.connections = connections;
      this.directory = directory;
      this.topics = topics;
    }
  }

  /**
   * A client's request.
   *
   * @param max the maximum number of messages, at least 1
   * @param maxWait how long to wait for the first message
   * @param messageTimeout when unfinished messages are redelivered; empty = the channel's setting
   * @param responded completes when the response is built or has failed. Only then are the messages
   *     reported as written to the client, so channels cannot send faster than responses are
   *     encoded
   */
  public record ReceiveRequest(
      TopicName topic,
      ChannelName channel,
      int max,
      Duration maxWait,
      Optional<Duration> messageTimeout,
      ClientStats client,
      CompletionStage<?> responded) {}

  /**
   * A message for the client.
   *
   * @param consumer the consumer's unguessable ID, which the client needs to settle the message
   * @param attempts its failures plus one, and at least 2 for a redelivery
   * @param key the partition key; empty = none
   * @param headers as JSON; empty = none
   * @param timeoutAtMillis when it is redelivered unless the client settles or touches it
   */
  public record Received(
      long id,
      long consumer,
      long timestampNanos,
      int attempts,
      String key,
      String headers,
      byte[] body,
      long timeoutAtMillis) {

    /** Parses a frame in the {@link Headers.Layout#WITH_KEY} layout. */
    private static Received of(long consumer, byte[] frames, int at, long timeoutAtMillis) {
      int from = at + MessageFrame.HEADER_BYTES;
      ByteBuffer rest = ByteBuffer.wrap(frames, from, MessageFrame.next(frames, at) - from);
      MessageFrame.Extras extras = MessageFrame.Extras.read(MessageFrame.type(frames, at), rest);
      byte[] body = new byte[rest.remaining()];
      rest.get(body);
      return new Received(
          MessageFrame.id(frames, at),
          consumer,
          MessageFrame.timestampNanos(frames, at),
          MessageFrame.attempts(frames, at),
          extras.key(),
          extras.headers(),
          body,
          timeoutAtMillis);
    }
  }

  private enum Timer {
    TURN,
    TOO_LATE,
    CHECK
  }

  private enum Responded {
    INSTANCE
  }

  private enum Phase {
    RECEIVING,
    CLOSING,
    SETTLING
  }

  /** One partition's channel. */
  private static final class Link {
    final ActorRef<ChannelProtocol.Command> channel;
    final long timeoutMillis;
    int unanswered;
    int readyCount;
    int inFlight;
    boolean hasAnswered;
    boolean mayHaveMore = true; // messages may be waiting there
    long unreportedBytes; // received, but not yet reported as written to the client

    Link(ActorRef<ChannelProtocol.Command> channel, long timeoutMillis) {
      this.timeoutMillis = timeoutMillis;
      this.channel = channel;
    }

    /** Whether waiting would not bring more messages, except those that are yet to be published. */
    boolean isExhausted() {
      return !mayHaveMore || unreportedBytes > Subscriber.UNWRITTEN_BYTES_MAX;
    }
  }

  private final TimerScheduler<Object> timers;
  private final Shared node;
  private final ClientMemory memory;
  private final ReceiveRequest request;
  private final Pollers.Poller poller;
  private final boolean waitsForAll;
  private CompletableFuture<List<Received>> answer;
  private final long id;
  private final long timeoutMillis; // the client's or the node's, before the channel's settings
  private final int partitions;
  private final Map<Integer, Link> links = new HashMap<>(); // by partition
  private final ReadyShares shares = new ReadyShares(new Shares()); // used while RECEIVING
  private final List<Received> messages = new ArrayList<>();
  private final ConnectionMemory unforeseen; // memory for extra partitions found later
  private long messageBytes;
  private long countedBytes; // bytes currently charged to ClientMemory
  private boolean hasRequested; // whether the ready count was passed to ReadyShares
  private boolean hasResponded;
  private boolean isGathering; // whether GATHER_TIME has begun
  private boolean expectsSuccessor; // whether to stay subscribed once all messages are settled
  private Optional<Idle> predecessor; // empty once it has been told to stop
  private boolean isIdle;
  private int rejoining; // partitions that may yet accept a subscription made by rejoin()
  private Phase phase = Phase.RECEIVING;

  private PolledConsumer(
      ActorContext<Object> context,
      TimerScheduler<Object> timers,
      Shared node,
      ReceiveRequest request,
      int partitions,
      long countedBytes,
      CompletableFuture<List<Received>> answer) {
    super(context);
    this.partitions = partitions;
    this.countedBytes = countedBytes;
    this.timers = timers;
    this.node = node;
    this.memory = node.connections.memory().of(request.topic());
    this.unforeseen = new ConnectionMemory(memory.budget(), bytes -> false);
    this.request = request;
    this.answer = answer;
    this.id = Connections.nextSecretId();
    this.timeoutMillis = request.messageTimeout().orElse(node.settings.msgTimeout()).toMillis();
    this.poller = node.pollers.begin(request.topic(), request.channel(), request.client());
    this.waitsForAll = poller.mustWaitForAll.getAndSet(false);
    this.predecessor = poller.replaceIdle(Optional.empty());
    start();
  }

  private void start() {
    ActorRef<ConnectionMessage> self = getContext().getSelf().narrow();
    node.connections.add(id, self);
    count();
    int known = predecessor.map(Idle::partitions).orElse(0);
    if (node.settings.maxChannelConsumers() > 0) {
      stopPredecessor(); // it may have the last place
    }
    OpenTopic topic = node.directory.find(request.topic());
    if (topic != null && topic.spec().indexes().length == known) {
      rejoin(topic.spec().indexes());
    } else {
      subscribe();
    }
    CompletableFuture<List<Received>> awaited = answer;
    var unused =
        awaited.whenComplete(
            (taken, failure) -> {
              if (awaited.isCancelled()) {
                self.tell(Drain.INSTANCE);
              }
            });
    timers.startSingleTimer(Timer.TOO_LATE, isWaitShort() ? START_TIME : request.maxWait());
  }

  /** Subscribes, and creates the topic and the channel if necessary. */
  private void subscribe() {
    node.topics.tell(
        new TopicsProtocol.Subscribe(
            request.topic(),
            request.channel(),
            ClientCommand.NO_PARTITION,
            subscriber(),
            count ->
                unforeseen.tryGrow(Part.SUBSCRIPTION, heapBytes(count) - heapBytes(partitions))));
  }

  /** Subscribes without asking the topic for the channel, which the predecessor has just used. */
  private void rejoin(int[] indexes) {
    Subscriber subscriber = subscriber();
    rejoining = indexes.length;
    for (int index : indexes) {
      node.topics.tell(
          new TopicsProtocol.Resubscribe(request.topic(), request.channel(), index, subscriber));
    }
  }

  private Subscriber subscriber() {
    return new Subscriber(
        id,
        getContext().getSelf().narrow(),
        poller.newStats(),
        timeoutMillis,
        Headers.Layout.WITH_KEY,
        HeaderFilter.NONE,
        true,
        false,
        request.messageTimeout().isPresent());
  }

  private void stopPredecessor() {
    predecessor.ifPresent(PolledConsumer::stop);
    predecessor = Optional.empty();
  }

  private static void stop(Idle other) {
    other.subscription().tell(Drain.INSTANCE);
  }

  private boolean isWaitShort() {
    return request.maxWait().compareTo(START_TIME) < 0;
  }

  /**
   * Creates the actor that starts the consumers that it is sent. Starting and stopping a top-level
   * actor would involve another thread.
   */
  public static Behavior<Behavior<Object>> parent() {
    return Behaviors.receive(
        (context, consumer) -> {
          context.spawnAnonymous(consumer, DispatcherSelector.sameAsParent());
          return Behaviors.same();
        });
  }

  /**
   * Creates the consumer for one request.
   *
   * @param partitions the topic's known partition count. Memory for these partitions is reserved
   *     immediately, because many more requests can arrive before this consumer has subscribed
   * @param answer completes with the messages (none on a timeout), or fails with a {@link
   *     BrokerException}. Canceling it returns the messages to the channel
   * @throws BrokerException if the node is low on memory
   */
  public static Behavior<Object> create(
      Shared node,
      ReceiveRequest request,
      int partitions,
      CompletableFuture<List<Received>> answer) {
    ClientMemory memory = node.connections.memory().of(request.topic());
    if (memory.isLow()) {
      memory.budget().reportShortage();
      throw new BrokerException(
          Reason.TOO_MANY_CONSUMERS,
          "this node is low on memory for clients; finish some messages first");
    }
    long counted = memory.recount(0, heapBytes(partitions));
    // Akka retains the setup lambda for the actor's lifetime. Pass the future through a reference
    // that is then cleared, or the lambda would keep the future's messages in memory.
    var handOver = new AtomicReference<>(answer);
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers ->
                    new PolledConsumer(
                        context,
                        timers,
                        node,
                        request,
                        partitions,
                        counted,
                        handOver.getAndSet(null))));
  }

  @Override
  public Behavior<Object> onSignal(Signal signal) {
    return signal == PostStop.instance() ? onStopped() : Behaviors.unhandled();
  }

  private Behavior<Object> onStopped() {
    // Unsubscribe as "interrupted", so that in-flight messages do not count as failed.
    var unsubscribe = new ChannelProtocol.Unsubscribe(id, true, phase == Phase.SETTLING);
    links.values().forEach(link -> link.channel.tell(unsubscribe));
    node.connections.remove(id);
    if (phase != Phase.SETTLING) {
      poller.responded();
    }
    poller.unsubscribed(getContext().getSelf().narrow());
    stopPredecessor();
    count(0);
    unforeseen.release();
    answer.completeExceptionally(new BrokerException(Reason.EXITING, "the node is stopping"));
    return this;
  }

  @Override
  public Behavior<Object> onMessage(Object message) {
    if (message instanceof Deliver deliver) {
      onDeliver(deliver);
    } else if (message instanceof Subscribed subscribed) {
      return onSubscribed(subscribed);
    } else if (message instanceof ReadySet set) {
      onReadySet(set);
    } else if (message instanceof MoreWaits more) {
      Optional.ofNullable(links.get(more.partition())).ifPresent(link -> link.mayHaveMore = true);
      shares.moreWaits(more.partition());
    } else if (message instanceof Reserve reserve) {
      onReserve(reserve);
    } else if (message instanceof ChannelMoved moved) {
      onMoved(moved.partition());
    } else if (isRejoinRejected(message)) {
      if (--rejoining == 0) {
        subscribe(); // the channel has probably been deleted
      }
    } else if (message instanceof SubscribeFailed failed && links.isEmpty()) {
      return fail(failed.reason());
    } else if (message == Timer.TOO_LATE && phase == Phase.RECEIVING && links.isEmpty()) {
      return fail("the topic has not responded in time, so the channel may not exist yet");
    } else if (message == Timer.CHECK && isIdle) {
      return Behaviors.stopped();
    } else if (message instanceof Timer timer) {
      onTimer(timer);
    } else if (message == Responded.INSTANCE) {
      onResponded();
    } else if (message == Disconnect.INSTANCE) {
      return fail("the channel was deleted, or its topic has failed");
    } else if (message == Drain.INSTANCE) {
      return Behaviors.stopped(); // the request was canceled or replaced, or the node is stopping
    }
    return proceed();
  }

  private void onReserve(Reserve reserve) {
    if (reserve.reservation() != Isolation.NONE) {
      poller.mustWaitForAll.set(true);
    }
    shares.reserve(reserve.partition(), reserve.reservation());
  }

  /** A backlog on this node would otherwise keep a slower partition out of every response. */
  private void noteIfTooLate() {
    if (phase != Phase.RECEIVING) {
      poller.mustWaitForAll.set(true);
    }
  }

  private void onMoved(int partition) {
    links.remove(partition); // the next leader redelivers the in-flight messages
    shares.leave(partition);
    if (phase == Phase.RECEIVING) {
      close(); // reply now; the client's next request reaches the new leader
    }
  }

  private boolean isRejoinRejected(Object message) {
    return rejoining > 0 && (message instanceof SubscribeFailed || message == Disconnect.INSTANCE);
  }

  private Behavior<Object> onSubscribed(Subscribed subscribed) {
    long granted = subscribed.timeoutMillis();
    long longest = Math.max(granted, node.settings.maxMsgTimeout().toMillis());
    rejoining = 0;
    noteIfTooLate();
    boolean isFirst = phase == Phase.RECEIVING && links.isEmpty();
    links.put(
        subscribed.partition(),
        new Link(subscribed.channel(), granted > 0 ? granted : timeoutMillis));
    if (isFirst && request.messageTimeout().isPresent() && timeoutMillis > longest) {
      String message = "timeout: must be at most %s (max-msg-timeout of the channel or the node)";
      return fail(Reason.INVALID, message.formatted(GoDuration.format(Duration.ofMillis(longest))));
    } else if (isFirst && isWaitShort()) {
      timers.startSingleTimer(Timer.TOO_LATE, request.maxWait());
    }
    shares.join(subscribed.partition());
    requestMessages(false);
    count();
    if (predecessor.filter(each -> links.size() >= each.partitions()).isPresent()) {
      stopPredecessor();
    }
    return proceed();
  }

  private Behavior<Object> fail(String message) {
    return fail(Reason.NOT_AVAILABLE, message);
  }

  private Behavior<Object> fail(Reason reason, String message) {
    answer.completeExceptionally(new BrokerException(reason, message));
    return Behaviors.stopped();
  }

  /**
   * Sets the ready count. If the topic has an overflow partition, this first waits up to one tick
   * until all partitions are subscribed. Otherwise, low-priority messages could fill the response
   * just by arriving first. If a partition needs its turn, it also waits for all their replies.
   */
  private void requestMessages(boolean isOverdue) {
    if (hasRequested) {
      return;
    }
    OpenTopic topic = node.directory.find(request.topic());
    boolean hasOverflow = topic != null && topic.spec().hasOverflow();
    boolean haveAllJoined = topic == null || links.size() >= topic.partitions().size();
    boolean isReady =
        waitsForAll
            ? haveAllJoined && links.values().stream().allMatch(link -> link.unanswered == 0)
            : haveAllJoined || !hasOverflow;
    if (isOverdue || isReady) {
      hasRequested = true;
      int percent = hasOverflow ? topic.settings().overflowShare() : 0;
      // The overflow partition is guaranteed a percentage of the deliveries. Requests share no
      // state, so round that share randomly to make it correct on average.
      int guaranteed = (request.max() * percent + ThreadLocalRandom.current().nextInt(100)) / 100;
      shares.request(request.max(), guaranteed);
      links.forEach(this::askForBacklog);
    }
  }

  /** Makes a partition report whether it has more messages, unless that is known or useless. */
  private void askForBacklog(int partition, Link link) {
    if (phase == Phase.RECEIVING
        && request.max() > 1
        && !isFull()
        && !link.isExhausted()
        && link.unanswered == 0) {
      shares.requestAnswer(partition);
    }
  }

  private void onDeliver(Deliver deliver) {
    int before = messages.size();
    deliver.slices().forEach(slice -> receive(deliver.partition(), slice));
    shares.delivered(deliver.partition(), messages.size() - before);
    Link link = links.get(deliver.partition());
    if (link != null) {
      link.mayHaveMore |= link.inFlight >= link.readyCount;
      askForBacklog(deliver.partition(), link);
    }
  }

  private void receive(int partition, FrameSlice slice) {
    Link link = links.get(partition);
    for (int at = slice.from();
        link != null && at < slice.to();
        at = MessageFrame.next(slice.array(), at)) {
      messages.add(Received.of(id, slice.array(), at, NodeClock.millis() + link.timeoutMillis));
      link.inFlight++;
      link.unreportedBytes += MessageFrame.next(slice.array(), at) - at;
    }
    messageBytes += slice.sizeBytes();
    count();
  }

  private void count() {
    int linked = Math.max(links.size(), phase == Phase.RECEIVING ? partitions : 0);
    count(heapBytes(linked) + COPIES * messageBytes);
  }

  private static long heapBytes(int partitions) {
    return CONSUMER_BYTES + (long) partitions * ConnectionMemory.PARTITION_BYTES;
  }

  private void count(long heapBytes) {
    countedBytes = memory.recount(countedBytes, heapBytes);
  }

  private void onReadySet(ReadySet set) {
    Link link = links.get(set.partition());
    if (link != null) {
      if (!link.hasAnswered) {
        noteIfTooLate();
      }
      link.hasAnswered = true;
      link.unanswered = Math.max(0, link.unanswered - 1);
      link.inFlight = set.inFlight();
      link.mayHaveMore = set.moreWaits();
      shares.readySet(set.partition(), set.inFlight(), set.moreWaits());
      requestMessages(false);
    }
  }

  /** Releases the messages' memory charge once the HTTP connection has taken over the response. */
  private void onResponded() {
    hasResponded = true;
    messageBytes = 0;
    count();
    links.values().stream()
        .filter(link -> link.unreportedBytes >= Subscriber.WRITTEN_BYTES_PER_REPORT)
        .forEach(link -> sendReady(link, 0, false));
  }

  private void onTimer(Timer timer) {
    if (timer == Timer.TURN) {
      shares.tick();
      requestMessages(true);
    } else if (timer == Timer.CHECK) {
      expectsSuccessor = false;
      links.values().forEach(link -> sendReady(link, 0, true));
    } else if (phase == Phase.RECEIVING) {
      close();
    } else {
      links.values().forEach(link -> link.unanswered = 0);
    }
  }

  private boolean isFull() {
    return messages.size() >= request.max() || messageBytes >= RESPONSE_BYTES;
  }

  private boolean hasAllAvailable() {
    OpenTopic topic = node.directory.find(request.topic());
    return topic != null
        && links.size() >= topic.partitions().size()
        && links.values().stream().allMatch(Link::isExhausted);
  }

  /** Ends a response that has its first message, or limits the wait for more. */
  private void gather() {
    if (isFull() || hasAllAvailable()) {
      close();
    } else if (!isGathering) {
      isGathering = true;
      timers.startSingleTimer(Timer.TOO_LATE, GATHER_TIME);
    }
  }

  private Behavior<Object> proceed() {
    if (phase == Phase.RECEIVING && !messages.isEmpty()) {
      gather();
    }
    boolean needsTick = shares.needsTick() || (!hasRequested && !links.isEmpty());
    if (phase == Phase.RECEIVING && needsTick && !timers.isTimerActive(Timer.TURN)) {
      timers.startSingleTimer(Timer.TURN, TICK_INTERVAL);
    }
    if (phase == Phase.RECEIVING || links.values().stream().anyMatch(link -> link.unanswered > 0)) {
      return this;
    }
    if (phase == Phase.CLOSING) {
      reply();
    }
    return links.values().stream().anyMatch(link -> link.inFlight > 0) ? this : awaitSuccessor();
  }

  private void reply() {
    phase = Phase.SETTLING;
    poller.responded();
    List<Link> busy = links.values().stream().filter(link -> link.inFlight > 0).toList();
    if (busy.size() > 1 && node.directory.has(DataFormat.V10)) {
      busy.forEach(link -> send(link, Settlement.BUSY_ELSEWHERE, 1));
    }
    expectsSuccessor = !messages.isEmpty();
    stopPredecessor();
    timers.cancel(Timer.TOO_LATE);
    timers.startTimerWithFixedDelay(Timer.CHECK, CHECK_INTERVAL);
    answer.complete(List.copyOf(messages));
    answer = CompletableFuture.completedFuture(List.of()); // drops the reference to the messages
    messages.clear();
    ActorRef<Object> self = getContext().getSelf();
    var unused = request.responded().whenComplete((done, failure) -> self.tell(Responded.INSTANCE));
  }

  private Behavior<Object> awaitSuccessor() {
    if (!expectsSuccessor || links.isEmpty()) {
      return Behaviors.stopped();
    }
    if (!isIdle) {
      isIdle = true;
      Idle self = new Idle(links.size(), getContext().getSelf().narrow());
      poller.replaceIdle(Optional.of(self)).ifPresent(PolledConsumer::stop);
    }
    return this;
  }

  /** Sends RDY 0. Each partition's reply confirms that all of its messages have arrived. */
  private void close() {
    phase = Phase.CLOSING;
    timers.cancel(Timer.TURN);
    timers.startSingleTimer(Timer.TOO_LATE, CLOSE_TIMEOUT);
    links.values().forEach(link -> sendReady(link, 0, true));
  }

  private final class Shares implements ReadyShares.Output {
    @Override
    public void ready(int partition, int count, boolean toBeAnswered) {
      if (phase == Phase.RECEIVING) {
        sendReady(links.get(partition), count == 0 ? Settlement.ELSEWHERE : count, toBeAnswered);
      }
    }

    @Override
    public void alone(int partition, long reservation) {
      if (phase == Phase.RECEIVING && messages.isEmpty()) {
        send(links.get(partition), Settlement.ALONE, reservation);
      }
    }
  }

  private void sendReady(Link link, int count, boolean toBeAnswered) {
    link.unanswered += toBeAnswered ? 1 : 0;
    link.readyCount = count;
    send(link, toBeAnswered ? Settlement.READY_ANSWERED : Settlement.READY, count);
  }

  private void send(Link link, byte kind, long argument) {
    Settlement settlement = new Settlement();
    settlement.add(kind, 0, argument);
    long written = hasResponded ? link.unreportedBytes : 0;
    link.unreportedBytes -= written;
    link.channel.tell(new ChannelProtocol.Settle(id, settlement, written));
  }
}
