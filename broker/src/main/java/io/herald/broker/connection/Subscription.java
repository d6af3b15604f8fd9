package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Adapter;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.ChannelMessage;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.ConnectionMessage.Failure;
import io.herald.broker.api.ConnectionMessage.MoreWaits;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.Reserve;
import io.herald.broker.api.ConnectionMessage.SettleFailed;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.Subscriber;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.delivery.Isolation;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Settlement;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.common.format.DataFormat;
import io.herald.common.retry.Backoff;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.command.ClientCommand.Req;
import io.herald.protocol.command.ClientCommand.Sub;
import io.herald.protocol.frame.FrameEncoder;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.stream.Stream;

/**
 * The consuming half of a connection. A channel has one actor per partition, on any node, and the
 * connection talks to all of them.
 *
 * <pre>
 *   Channel ──── Deliver ────► OutboundQueue ──► client
 *   Channel ◄─── Settle ◄───── Settlement ◄───── FIN REQ TOUCH    by the partition in the message ID
 *                                         ◄───── RDY              divided by {@link ReadyShares}
 * </pre>
 *
 * <p>When a partition moves, its next leader redelivers the in-flight messages. Until the
 * connection has resubscribed, FIN, REQ and TOUCH for these messages are rejected as if they had
 * timed out.
 *
 * <p>Mailboxes are unbounded, so the socket is not read while the channels are far behind ({@link
 * #isFull}). A channel's reply to a ready count acknowledges all earlier commands.
 */
public final class Subscription {
  /** The maximum number of retries of a SUB whose ephemeral topic is being deleted. */
  private static final int RESTARTS_MAX = 5;

  private static final Duration TICK = Duration.ofMillis(100);

  /** The delay before retrying a rejected subscription. */
  private static final Backoff RETRY = new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(4));

  /** Most partition moves take under a second, so this many resubscriptions skip the backoff. */
  private static final int QUICK_RETRIES = 10;

  /** The time after which an unconfirmed subscription is considered lost and retried. */
  private static final Backoff TIMEOUT =
      new Backoff(Duration.ofSeconds(10), Duration.ofSeconds(40));

  /** Estimated memory of an empty batch of commands in a channel's mailbox. */
  private static final int SETTLEMENT_BYTES = 256;

  /** Estimated memory of one command, including a possible error reply. */
  private static final int COMMAND_BYTES = 64;

  /** After sending this many bytes of commands, the connection requests an acknowledgment. */
  private static final int UNREQUESTED_BYTES_MAX = 256 << 10;

  /**
   * The socket is not read while more command bytes than this are unacknowledged. The limit allows
   * 2,500 unbatched FINs to an unreachable partition.
   */
  private static final int UNACKNOWLEDGED_BYTES_MAX = 5 * UNREQUESTED_BYTES_MAX;

  private static final int NO_READY_COUNT = -1;

  private final ConnectionContext context;
  private final Sub sub;
  private final Subscriber consumer;
  private final OutboundQueue outbound;
  private final Consumer<ActorRef<?>> watch;
  private final ReadyShares shares = new ReadyShares(new Shares());
  private final Deque<Run> unwritten = new ArrayDeque<>();
  private Link[] links = new Link[2]; // see indexOf
  private int linkCount;
  private int unsubscribed; // number of partitions that are waiting to be resubscribed
  private int retryInTicks; // 0 = nothing to retry
  private int quickRetries; // remaining retries that skip the backoff; reset when a partition moves
  private int slowRetries; // the backoff step; reset once every partition is subscribed
  private int restarts;
  private boolean isStopped;
  private boolean isBusyStale; // whether reportBusy may have news
  private int nextReadyCount = NO_READY_COUNT; // the latest RDY, until send() applies it
  private long unacknowledgedBytes; // total across all links
  private long unrequestedBytes; // command bytes for which no acknowledgment was requested yet

  /** One partition's channel. */
  private static final class Link {
    final int partition;

    /** Null while the partition moves. */
    ActorRef<ChannelProtocol.Command> channel;

    /** The previous channel of this partition, which has moved or failed; null if there is none. */
    ActorRef<ChannelProtocol.Command> gone;

    Settlement settlement = new Settlement();
    boolean isSettling; // whether the settlement contains a FIN, REQ or TOUCH
    long writtenBytes; // bytes written to the socket but not yet reported to the channel
    long unanswered; // deliveries that the client has neither finished nor requeued
    boolean isBusyElsewhere; // what the channel was last told
    boolean isReserved;
    long unrequestedBytes; // size of the commands since the last acknowledgment request

    /** For each acknowledgment requested from the channel, the size of the commands it covers. */
    final Deque<Long> requestedBytes = new ArrayDeque<>(1);

    Link(int partition, ActorRef<ChannelProtocol.Command> channel) {
      this.partition = partition;
      this.channel = channel;
    }
  }

  /** Consecutive bytes in the output queue that come from the same partition. */
  private static final class Run {
    final Link link;
    long bytes;

    Run(Link link) {
      this.link = link;
    }
  }

  /** The caller must call {@link #terminated} when a channel passed to {@code watch} stops. */
  Subscription(
      ConnectionContext context,
      Sub sub,
      Subscriber consumer,
      OutboundQueue outbound,
      Consumer<ActorRef<?>> watch) {
    this.context = context;
    this.sub = sub;
    this.consumer = consumer;
    this.outbound = outbound;
    this.watch = watch;
  }

  void subscribed(Subscribed subscribed) {
    int partition = subscribed.partition();
    Link before = link(partition);
    if (before != null) {
      unsubscribed -= before.channel == null ? 1 : 0;
      forgetUnacknowledged(before);
      shares.leave(partition); // its new channel has no ready count yet
    }
    retryInTicks = unsubscribed > 0 ? retryInTicks : 0;
    slowRetries = unsubscribed > 0 ? slowRetries : 0;
    link(partition, subscribed.channel());
    if (isRemote(subscribed.channel())) {
      watch.accept(subscribed.channel());
    }
    readOverflowShare();
    shares.join(partition);
  }

  private void readOverflowShare() {
    if (link(MessageId.OVERFLOW_PARTITION) != null) {
      OpenTopic topic = context.directory().find(sub.topic());
      if (topic != null) {
        shares.overflowShare(topic.settings().overflowShare());
        shares.expect(partitionsOf(topic.spec()).length);
      }
    }
  }

  /** A partition's index in {@code links}. The overflow partition has index 0. */
  private static int indexOf(int partition) {
    return partition == MessageId.OVERFLOW_PARTITION ? 0 : partition + 1;
  }

  /** The number of partitions that the client consumes or is subscribing to. */
  int partitionCount() {
    return linkCount;
  }

  private void link(int partition, ActorRef<ChannelProtocol.Command> channel) {
    int index = indexOf(partition);
    if (index >= links.length) {
      links = Arrays.copyOf(links, Math.max(index + 1, 2 * links.length));
    }
    linkCount += links[index] == null ? 1 : 0;
    links[index] = new Link(partition, channel);
  }

  private static boolean isRemote(ActorRef<?> actor) {
    return actor.path().address().hasGlobalScope();
  }

  void received(ChannelMessage message) {
    if (message instanceof Deliver deliver) {
      delivered(deliver);
    } else if (message instanceof SettleFailed failed) {
      failed.failures().forEach(this::reject);
    } else if (message instanceof ReadySet set) {
      acknowledged(link(set.partition()));
      shares.readySet(set.partition(), set.inFlight(), set.moreWaits());
    } else if (message instanceof MoreWaits more) {
      shares.moreWaits(more.partition());
    } else if (message instanceof Reserve reserve) {
      reserve(reserve);
    } else if (message instanceof ChannelMoved moved) {
      moved(moved.partition(), moved.channel());
    } else {
      throw new AssertionError("unhandled " + message);
    }
  }

  private void reserve(Reserve reserve) {
    Link link = link(reserve.partition());
    if (link != null) {
      link.isReserved = reserve.reservation() != Isolation.NONE;
      isBusyStale = true;
    }
    shares.reserve(reserve.partition(), reserve.reservation());
  }

  /**
   * Tells the channels whether the client also has messages of other partitions, which they need to
   * know to blame a message for a timeout or disconnect. Once per tick is often enough for that.
   */
  private void reportBusy() {
    isBusyStale = false;
    if (linkCount < 2 || !context.directory().has(DataFormat.V10)) {
      return;
    }
    long unanswered = Stream.of(links).mapToLong(link -> link == null ? 0 : link.unanswered).sum();
    for (Link link : links) {
      if (link == null || link.channel == null) {
        continue;
      }
      boolean isBusy = unanswered > link.unanswered;
      if (isBusy != link.isBusyElsewhere && (!isBusy || link.unanswered > 0 || link.isReserved)) {
        link.isBusyElsewhere = isBusy;
        add(link, Settlement.BUSY_ELSEWHERE, 0, isBusy ? 1 : 0, "");
        sendSettlement(link);
      }
    }
  }

  /** Whether the channels must catch up before more commands are read. */
  boolean isFull() {
    return unacknowledgedBytes > UNACKNOWLEDGED_BYTES_MAX;
  }

  /** Estimated memory of the commands that the channels may not have executed yet. */
  long unacknowledgedBytes() {
    return unacknowledgedBytes;
  }

  /** Whether the sent commands use enough memory to be worth requesting an acknowledgment. */
  private boolean needsAnswers() {
    return unrequestedBytes >= ClientMemory.SMALL_BYTES;
  }

  /** Makes the next {@link #send} request an acknowledgment of all commands. */
  void requestAnswers() {
    for (Link link : links) {
      if (link != null && link.unrequestedBytes > 0) {
        shares.requestAnswer(link.partition);
      }
    }
  }

  private void countUnacknowledged(Link link, long bytes) {
    link.unrequestedBytes += bytes;
    unrequestedBytes += bytes;
    unacknowledgedBytes += bytes;
  }

  /** Handles a channel's acknowledgment that arrives after the connection has closed. */
  void acknowledged(int partition) {
    acknowledged(link(partition));
  }

  private void acknowledged(Link link) {
    if (link != null && !link.requestedBytes.isEmpty()) {
      unacknowledgedBytes -= link.requestedBytes.removeFirst();
    }
  }

  private void forgetUnacknowledged(Link link) {
    countUnacknowledged(link, -link.unrequestedBytes);
    while (!link.requestedBytes.isEmpty()) {
      acknowledged(link);
    }
  }

  private void add(Link link, byte kind, long offset, long argument, String why) {
    int overhead = link.settlement.size() == 0 ? SETTLEMENT_BYTES : 0;
    countUnacknowledged(link, overhead + COMMAND_BYTES + 2L * why.length());
    link.settlement.add(kind, offset, argument);
    link.settlement.because(why);
  }

  boolean isTopicOrdered() {
    OpenTopic topic = context.directory().find(sub.topic());
    return topic != null && topic.spec().isOrdered();
  }

  private void reject(Failure failure) {
    reject(Reason.NOT_IN_FLIGHT, failure);
  }

  void reject(Reason reason, Failure failure) {
    String error = failure.code() + " " + failure.text();
    context.rejected(consumer.stats(), reason, sub.topic().value(), error);
    outbound.reply(FrameEncoder.error(error));
  }

  /** Resubscribes after a channel has moved or failed, possibly before it confirmed the SUB. */
  private void moved(int partition, ActorRef<ChannelProtocol.Command> channel) {
    Link link = link(partition);
    if (link == null || (link.channel == null && !channel.equals(link.gone))) {
      onRejected(partition);
      return;
    }
    if (!channel.equals(link.channel)) {
      return; // a late notice from a channel that has already been replaced
    }
    link.channel = null;
    link.gone = channel;
    link.settlement = new Settlement();
    forgetUnacknowledged(link);
    unsubscribed++;
    shares.leave(partition);
    if (!isStopped) {
      resubscribe(partition);
      retryInTicks = retryInTicks > 0 ? retryInTicks : ticks(TIMEOUT);
      quickRetries = QUICK_RETRIES;
    }
  }

  void terminated(akka.actor.ActorRef actor) {
    for (Link link : links) {
      if (link != null && link.channel != null && Adapter.toClassic(link.channel).equals(actor)) {
        moved(link.partition, link.channel);
        return;
      }
    }
  }

  private void resubscribe(int partition) {
    context
        .topics()
        .tell(new TopicsProtocol.Resubscribe(sub.topic(), sub.channel(), partition, consumer));
  }

  /**
   * Retries a SUB that raced with the deletion of an ephemeral topic, and so re-creates the topic.
   * Returns false if the client must be rejected instead.
   */
  boolean startAgain() {
    if (!sub.topic().isEphemeral() || restarts == RESTARTS_MAX) {
      return false;
    }
    restarts++;
    start(one -> true);
    return true;
  }

  /** Requests the subscription; see {@link TopicsProtocol.Subscribe#reserve}. */
  void start(IntPredicate reserve) {
    context
        .topics()
        .tell(
            new TopicsProtocol.Subscribe(
                sub.topic(), sub.channel(), sub.partition(), consumer, reserve));
  }

  /** The partitions of the topic that the client consumes. */
  int[] partitionsOf(TopicSpec topic) {
    return topic.consumedWith(sub.partition());
  }

  /** Schedules a retry after a partition has rejected the subscription. */
  void onRejected(int partition) {
    if (partition != SubscribeFailed.WHOLE && link(partition) == null) {
      link(partition, null);
      unsubscribed++;
    }
    if (unsubscribed > 0 && !isStopped) {
      retryInTicks = quickRetries > 0 ? 1 : ticks(RETRY);
      slowRetries = quickRetries > 0 ? 0 : slowRetries;
      quickRetries = Math.max(0, quickRetries - 1);
    }
  }

  private int ticks(Backoff backoff) {
    return (int) backoff.exactDelay(slowRetries).dividedBy(TICK);
  }

  boolean consumes(TopicName topic) {
    return !isStopped && topic.equals(sub.topic());
  }

  /** Subscribes to partitions that were added to the topic. */
  void expanded(TopicSpec topic) {
    for (int partition : partitionsOf(topic)) {
      if (link(partition) == null) {
        link(partition, null);
        unsubscribed++;
        resubscribe(partition);
        retryInTicks = retryInTicks > 0 ? retryInTicks : ticks(TIMEOUT);
      }
    }
  }

  void requeue(Req req) {
    boolean hasFormat = context.directory().has(DataFormat.V10);
    String problem = req.intent() == Req.Intent.POSTPONE ? postponeProblem(req, hasFormat) : "";
    if (!problem.isEmpty()) {
      reject(Reason.INVALID, Failure.invalidOption(req.id(), problem));
      return;
    }
    byte kind =
        switch (req.intent()) {
          case PLAIN, DEAD -> Settlement.REQUEUE;
          case POSTPONE -> Settlement.POSTPONE;
          case DEFAULT_DELAY -> hasFormat ? Settlement.RETRY : Settlement.REQUEUE;
        };
    long delay = req.intent() == Req.Intent.DEAD ? Settlement.NEVER : req.delayMillis();
    settle(kind, req.id(), delay, req.why());
  }

  private String postponeProblem(Req req, boolean hasFormat) {
    if (!hasFormat) {
      return "postpone: " + BrokerException.needs(DataFormat.V10).getMessage();
    }
    return req.delayMillis() > context.settings().maxReqTimeout().toMillis()
        ? "postpone: the delay must be at most --max-req-timeout"
        : "";
  }

  /** Handles FIN, REQ or TOUCH, identified by its {@link Settlement} kind. */
  void settle(byte kind, long messageId, long argument, String why) {
    Link link = messageId == MessageId.NONE ? null : link(MessageId.partition(messageId));
    if (link == null || link.channel == null) {
      reject(Failure.notInFlight(kind, messageId));
    } else {
      add(link, kind, MessageId.offset(messageId), argument, why);
      link.isSettling = true;
      link.unanswered -= kind != Settlement.TOUCH && link.unanswered > 0 ? 1 : 0;
      isBusyStale = true;
    }
  }

  private Link link(int partition) {
    int index = indexOf(partition);
    return index < links.length ? links[index] : null;
  }

  /** Handles RDY. If several RDY commands are read together, only the last one is applied. */
  void ready(int count) {
    nextReadyCount = count;
  }

  /** Handles CLS: delivery stops, but the client can still finish its in-flight messages. */
  void stop() {
    isStopped = true;
    nextReadyCount = 0;
  }

  private final class Shares implements ReadyShares.Output {
    @Override
    public void alone(int partition, long reservation) {
      add(link(partition), Settlement.ALONE, 0, reservation, "");
    }

    @Override
    public void ready(int partition, int count, boolean toBeAnswered) {
      byte kind = toBeAnswered ? Settlement.READY_ANSWERED : Settlement.READY;
      Link link = link(partition);
      add(link, kind, 0, count == 0 && shares.isReady() ? Settlement.ELSEWHERE : count, "");
      if (toBeAnswered) {
        link.requestedBytes.addLast(link.unrequestedBytes);
        unrequestedBytes -= link.unrequestedBytes;
        link.unrequestedBytes = 0;
      }
    }
  }

  private void delivered(Deliver deliver) {
    Link link = link(deliver.partition());
    if (link == null || link.channel == null) {
      return; // the channel actor has stopped; its successor redelivers these messages
    }
    Run run = unwritten.peekLast();
    if (run == null || run.link != link) {
      run = new Run(link);
      unwritten.addLast(run);
    }
    int count = 0;
    for (FrameSlice slice : deliver.slices()) {
      count += slice.count();
      run.bytes += slice.sizeBytes();
      outbound.send(slice);
    }
    link.unanswered += isStopped ? 0 : count; // after CLS, the client may have stopped reading
    isBusyStale = true;
    shares.delivered(deliver.partition(), count);
    consumer.stats().delivered(count);
  }

  /** Reports written bytes to the channels, which pause delivery if too many are unwritten. */
  void written() {
    accountWritten();
    for (Link link : links) {
      if (link != null && link.writtenBytes > Subscriber.WRITTEN_BYTES_PER_REPORT) {
        sendSettlement(link);
      }
    }
  }

  /** Attributes the bytes written to the socket to their partitions, in the order of delivery. */
  private void accountWritten() {
    long bytes = outbound.takeMessageBytesWritten();
    while (bytes > 0) {
      Run run = unwritten.peekFirst();
      long part = Math.min(bytes, run.bytes);
      run.link.writtenBytes += part;
      run.bytes -= part;
      bytes -= part;
      if (run.bytes == 0) {
        unwritten.removeFirst();
      }
    }
  }

  boolean needsTick() {
    return retryInTicks > 0
        || shares.needsTick()
        || needsAnswers()
        || (isBusyStale && linkCount > 1);
  }

  /** Advances {@link ReadyShares} by one tick and retries subscriptions that are due. */
  void tick() {
    readOverflowShare();
    shares.tick();
    reportBusy();
    if (needsAnswers()) {
      requestAnswers();
    }
    if (retryInTicks > 0 && --retryInTicks == 0 && !isStopped) {
      for (Link link : links) {
        if (link != null && link.channel == null) {
          resubscribe(link.partition);
        }
      }
      slowRetries++;
      retryInTicks = unsubscribed > 0 ? ticks(TIMEOUT) : 0;
    }
  }

  /** Sends the collected commands to their channels. */
  void send() {
    if (nextReadyCount != NO_READY_COUNT) {
      shares.ready(nextReadyCount);
      nextReadyCount = NO_READY_COUNT;
    }
    if (unrequestedBytes > UNREQUESTED_BYTES_MAX) {
      requestAnswers();
    }
    for (Link link : links) {
      if (link != null && link.settlement.size() > 0) {
        if (link.isSettling) {
          shares.settling(link.partition);
        }
        sendSettlement(link);
      }
    }
  }

  /**
   * Sends the batch of commands to the channel, which takes ownership of it, and starts a new one.
   */
  private void sendSettlement(Link link) {
    accountWritten();
    if (link.channel != null) {
      link.channel.tell(
          new ChannelProtocol.Settle(consumer.id(), link.settlement, link.writtenBytes));
    }
    link.settlement = new Settlement();
    link.isSettling = false;
    link.writtenBytes = 0;
  }

  void ended(boolean isInterrupted) {
    reportBusy();
    for (Link link : links) {
      if (link != null && link.channel != null) {
        // If the client owes no answer, then what is in flight has not reached it in time.
        boolean isBlameless = isInterrupted || link.unanswered == 0;
        link.channel.tell(new ChannelProtocol.Unsubscribe(consumer.id(), isBlameless));
      }
    }
  }
}
