package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.connection.OutboundQueue.Ticket;
import io.herald.broker.limit.Verdict;
import io.herald.broker.loop.FairScheduler;
import io.herald.broker.publish.AppendSender;
import io.herald.broker.publish.AppendSender.Destination;
import io.herald.broker.publish.PublishAdmission;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.stats.ClientAuth;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.SendWindow;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.PartitionUnavailable;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * The publishing half of a connection. The PUBs, MPUBs and DPUBs of one chunk of input become one
 * {@link Append} per topic, and the append replies become the client's OKs.
 *
 * <pre>
 *   accept ──► Throttle ──► Collector ── send ──► AppendSender ──► OK
 * </pre>
 *
 * <p>A publish that cannot be sent yet is blocked, along with all later commands. A publish with a
 * deduplication key always becomes a separate append, because it may be a duplicate that must not
 * be stored again.
 */
final class Publishing {
  /**
   * The minimum size of the window for unacknowledged publishes. With the embedded store, the
   * window never grows beyond this.
   */
  private static final int WINDOW_BYTES_MIN = 1 << 20;

  /**
   * Ticks after which a publish is rejected if its deduplication key maps to an unavailable
   * partition, so that the client can retry with another key. This is longer than a partition takes
   * to move or fail over.
   */
  private static final int UNAVAILABLE_TICKS_MAX = 25;

  private final TopicDirectory directory;
  private final long connection;
  private final ActorRef<ConnectionMessage> self;
  private final OutboundQueue outbound;
  private final ClientStats stats;
  private final PublishAdmission admission;
  private final Throttle throttle;
  private final AppendSender sender;
  private final boolean isStoreShared;
  private final SendWindow window = new SendWindow(WINDOW_BYTES_MIN);
  private PublishMetadata metadata;
  private ClientAuth auth = ClientAuth.NONE; // the identity currently in the metadata
  private String clientId = ""; // on an ordered topic, clients with the same ID share a partition

  private boolean warnsUser;
  private boolean wantsIds;

  /** The messages in the current input chunk. Each collector becomes one append. */
  private final List<Collector> collectors = new ArrayList<>();

  /** The blocked command, which also blocks all later input; null if there is none. */
  private Publish held;

  private WaitsFor heldFor = WaitsFor.ANSWERS;
  private int awaitedPartition;
  private int ticksHeld; // while waiting for a partition

  /**
   * The error for the blocked publish if its deduplication key alone selected the unavailable
   * partition; otherwise null.
   */
  private PartitionUnavailable unavailable;

  private long collectedBytes; // bytes that the collectors will add to unansweredBytes

  /** The event that the blocked command is waiting for. */
  private enum WaitsFor {
    /** Waiting for the replies to earlier appends. */
    ANSWERS,
    /** Waiting until the topic's publish limit allows it; see {@link Throttle#retryMillis}. */
    LIMIT,
    /** Waiting for the topic to open. */
    TOPIC,
    /** Waiting for the only eligible partition to become available. Checked on every tick. */
    PARTITION
  }

  Publishing(
      ConnectionContext context,
      long connection,
      ActorRef<ConnectionMessage> self,
      OutboundQueue outbound,
      ClientStats stats) {
    this.directory = context.directory();
    this.sender = new AppendSender(directory, context.topics(), connection, self.narrow());
    this.isStoreShared = context.isStoreShared();
    this.connection = connection;
    this.self = self;
    this.outbound = outbound;
    this.stats = stats;
    this.metadata = PublishMetadata.of(stats.remoteAddress());
    this.admission = new PublishAdmission(context.stats().traffic(), directory, metadata);
    this.throttle = new Throttle(admission, context.connections().memory());
  }

  void identified(NegotiatedSettings client) {
    clientId = client.identity().clientId();
    describeClient();
    admission.identified(metadata);
    warnsUser =
        client.headers() == Headers.Layout.IF_ANY || client.headers() == Headers.Layout.WITH_KEY;
    wantsIds = client.messageIds();
  }

  private void describeClient() {
    auth = stats.auth();
    metadata = PublishMetadata.of(stats.remoteAddress(), clientId, auth.identity());
  }

  /** Handles PUB, MPUB or DPUB. The body stays in the input until {@link #send}. */
  void accept(Publish command) {
    accept(command, false);
  }

  private void accept(Publish command, boolean wasHeld) {
    if (command.options().partition() != ClientCommand.NO_PARTITION && isOutOfRange(command)) {
      throttle.release();
      return;
    }
    Verdict verdict = sender.hasFailed() ? Verdict.ADMIT : throttle.check(command, wasHeld);
    if (verdict.kind() == Verdict.Kind.REJECT) {
      send(); // send earlier publishes first, or this rejection would fail them too
      reject(command, Reason.RATE_LIMITED, verdict.reason());
      return;
    }
    Collector collector = null;
    if (verdict.kind() == Verdict.Kind.WAIT) {
      heldFor = WaitsFor.LIMIT;
    } else {
      collector = collector(command, verdict.kind() == Verdict.Kind.OVERFLOW);
    }
    if (collector == null) {
      held = wasHeld ? command : command.copied();
      return;
    }
    int first = collector.count;
    collector.headers.add(command.headers(), first);
    if (command.kind() == Publish.Kind.DPUB) {
      collector.deferNext(command.delayMillis());
    }
    command.forEachBody(collector);
    collectedBytes += sizeBytes(command) + (first == 0 ? AppendSender.APPEND_BYTES : 0);
    answer(command, collector, first);
  }

  /** Rejects the publish if its topic is open and lacks the partition that it names. */
  private boolean isOutOfRange(Publish command) {
    OpenTopic topic = directory.find(command.topic());
    int partition = command.options().partition();
    if (topic == null || partition < topic.spec().partitions()) {
      return false;
    }
    Ticket rejected = new Ticket(command.topic());
    rejected.failed(BrokerException.noPartition(partition, topic.spec().partitions()));
    outbound.publish(rejected, ErrorCode.E_TOPIC_NOT_EXIST);
    return true;
  }

  private static long sizeBytes(Publish command) {
    return (long) command.count() * MessageFrame.HEADER_BYTES
        + command.bodyBytes()
        + command.headers().sizeBytes();
  }

  /**
   * Queues the OK. It may include the ID of the first message (at index {@code first} in its
   * append) and a warning that the partition key does not order these messages.
   */
  private void answer(Publish command, Collector collector, int first) {
    ErrorCode failure = command.failure();
    if (command.traceId().isPresent() && !wantsIds) {
      long traceId = command.traceId().getAsLong();
      outbound.publishTraced(collector.ticket, failure, first, traceId, command.count());
      return;
    }
    boolean isUnordered = false;
    if (warnsUser && !command.options().partitionKey().isEmpty()) {
      OpenTopic topic = directory.find(command.topic());
      isUnordered = topic != null && !topic.ordersByKey();
    }
    if (wantsIds || isUnordered) {
      outbound.publishDetailed(collector.ticket, failure, wantsIds ? first : -1, isUnordered);
    } else {
      outbound.publish(collector.ticket, failure);
    }
  }

  /**
   * The collector for the publish. If the publish must wait, sets {@link #heldFor} and returns
   * null.
   */
  private Collector collector(Publish command, boolean isLow) {
    if (sender.hasFailed()) {
      heldFor = WaitsFor.ANSWERS;
      return null;
    }
    TopicName name = command.topic();
    PublishOptions options = command.options();
    boolean isPlain = options.equals(PublishOptions.NONE);
    Collector open = isPlain ? openForPlain(name, isLow) : null;
    if (open != null) {
      return open; // the usual case
    }
    OpenTopic topic = directory.find(name);
    int index = topic == null ? PartitionChoice.ANY : partitionFor(topic.spec(), options, isLow);
    Destination destination = new Destination(name, index);
    open = isPlain || options.once().isPresent() ? null : openFor(destination);
    if (open != null) {
      return open;
    }
    if (sender.isResending(destination)) {
      heldFor = WaitsFor.ANSWERS;
      return null;
    }
    if (topic == null) {
      heldFor = WaitsFor.TOPIC;
      sender.open(name);
      return null;
    }
    PartitionRef partition = topic.partition(index, connection);
    if (partition == null) {
      heldFor = WaitsFor.PARTITION;
      awaitedPartition = index;
      unavailable =
          PartitionChoice.isByDedupKey(topic.spec(), options)
              ? new PartitionUnavailable(index, topic.spec().partitions())
              : null;
      return null;
    }
    if (sender.hasMoved(destination, partition.actor())) {
      heldFor = WaitsFor.ANSWERS;
      return null;
    }
    if (!auth.equals(stats.auth())) {
      describeClient();
    }
    PublishMetadata from = options.once().map(metadata::once).orElse(metadata);
    Collector collector =
        new Collector(destination, topic.spec(), isPlain, isLow, from, partition.actor());
    collectors.add(collector);
    return collector;
  }

  private int partitionFor(TopicSpec topic, PublishOptions options, boolean isLow) {
    int normal = PartitionChoice.forConnection(topic, options, clientId, connection);
    return PartitionChoice.withPriority(topic, normal, options.once().isPresent(), isLow);
  }

  /**
   * The topic's newest collector with this priority; null if there is none, or if it is for
   * publishes with options.
   */
  private Collector openForPlain(TopicName topic, boolean isLow) {
    for (int n = collectors.size() - 1; n >= 0; n--) {
      Collector collector = collectors.get(n);
      if (collector.isLow == isLow && collector.destination.topic().equals(topic)) {
        return collector.isPlain ? collector : null;
      }
    }
    return null;
  }

  /**
   * The destination's newest collector; null if there is none, or if it has a deduplication key.
   */
  private Collector openFor(Destination destination) {
    for (int n = collectors.size() - 1; n >= 0; n--) {
      Collector collector = collectors.get(n);
      if (collector.destination.equals(destination)) {
        return collector.metadata.key().isEmpty() ? collector : null;
      }
    }
    return null;
  }

  /** Sends the collected messages to their partitions. The input may be reused afterward. */
  void send() {
    for (Collector collector : collectors) {
      Headers headers = collector.headers.build();
      Append append =
          new Append(
              sender.nextToken(),
              collector.layOutFrames(),
              collector.count,
              collector.bodyBytes,
              collector.deferrals(),
              collector.metadata.with(headers),
              collector.target,
              PartitionProtocol.Forwarder.NONE,
              self.narrow());
      sender.send(
          collector.destination, collector.topic, collector.partition, append, collector.ticket);
      FairScheduler.chargeActorTo(new ClientsOf(collector.destination.topic()));
      stats.published(collector.destination.topic(), collector.count);
      admission.sent(collector.destination.topic(), headers, collector.count, collector.bodyBytes);
    }
    admission.endChunk();
    collectors.clear();
    collectedBytes = 0;
    updateWindow();
  }

  private void updateWindow() {
    if (isStoreShared) {
      window.update(sender.unansweredBytes(), NodeClock.monotonicNanos());
    }
  }

  /** Estimated memory of all accepted publishes that have not been acknowledged. */
  long unansweredBytes() {
    return sender.unansweredBytes() + collectedBytes + (held == null ? 0 : sizeBytes(held));
  }

  /**
   * Whether so much data is unacknowledged that reading from the socket must pause. The window may
   * grow only while the topic stays within its guaranteed minimum of the memory budget, so that it
   * cannot slow down other topics.
   *
   * @param memory the memory account that this connection is charged to
   */
  boolean isFull(ClientMemory memory) {
    long bytes = sender.unansweredBytes();
    if (bytes > WINDOW_BYTES_MIN && (bytes > window.bytes() || !memory.budget().isGuaranteed(0))) {
      return true;
    }
    return bytes > 0 && memory.isHalfFull();
  }

  /** Whether a command is blocked, in which case later commands must not be executed. */
  boolean isWaiting() {
    return held != null;
  }

  /** Whether the blocked command is waiting for its topic's rate limit. */
  boolean isThrottled() {
    return held != null && heldFor == WaitsFor.LIMIT;
  }

  /** Whether the blocked command is waiting for its topic to open. */
  boolean awaitsTopic() {
    return held != null && heldFor == WaitsFor.TOPIC;
  }

  Throttle throttle() {
    return throttle;
  }

  /** Retries the blocked command and returns whether it succeeded. */
  boolean resume() {
    if (held == null || heldFor == WaitsFor.TOPIC) {
      return false;
    }
    Publish command = held;
    held = null;
    accept(command, true);
    send();
    ticksHeld = held == null ? 0 : ticksHeld;
    return held == null;
  }

  /** Whether a publish is blocked or is waiting to be resent. */
  boolean hasUnsent() {
    return held != null || sender.isWaiting();
  }

  /**
   * Rejects the publishes that are blocked or waiting to be resent, because the client may have
   * disconnected.
   */
  void discardUnsent() {
    BrokerException error = Cancellation.error();
    sender.failWaiting(error);
    if (held != null) {
      rejectHeld(error.getMessage());
    }
  }

  /** Drops the blocked command when the connection closes. */
  void ended() {
    held = null;
    throttle.release();
    sender.failWaiting(Cancellation.error());
  }

  void replied(AppendReply reply) {
    sender.replied(reply);
    updateWindow();
  }

  /** Handles a reply after the connection has closed. Nothing is resent. */
  void forget(AppendReply reply) {
    sender.forget(reply);
  }

  void opened(TopicName topic) {
    unblock(topic);
    sender.opened(topic);
  }

  /** Fails all publishes that are waiting for a topic that cannot be opened. */
  void openFailed(TopicName topic, String reason) {
    unblock(topic);
    sender.openFailed(topic, BrokerException.notStored(reason));
    if (held != null && held.topic().equals(topic)) {
      rejectHeld(reason);
    }
  }

  private void rejectHeld(String reason) {
    reject(held, Reason.UNAVAILABLE, reason);
    held = null;
    ticksHeld = 0;
    throttle.release();
  }

  private void reject(Publish command, Reason reason, String why) {
    Ticket rejected = new Ticket(command.topic());
    rejected.failed(reason, why);
    sender.failNext();
    outbound.publish(rejected, command.failure());
  }

  private void unblock(TopicName topic) {
    if (held != null && held.topic().equals(topic) && heldFor == WaitsFor.TOPIC) {
      heldFor = WaitsFor.ANSWERS;
    }
  }

  /** Whether {@link #tick} must be called on the next tick. */
  boolean needsTick() {
    return sender.needsTick() || (held != null && heldFor == WaitsFor.PARTITION);
  }

  /**
   * Retries publishes that are waiting for a partition. Returns whether the blocked command has now
   * been sent or rejected.
   */
  boolean tick() {
    sender.tick();
    if (held == null || heldFor != WaitsFor.PARTITION) {
      return false;
    }
    ticksHeld++;
    if (!resume() && heldFor == WaitsFor.PARTITION) {
      Optional<String> reason = directory.unavailableReason(held.topic(), awaitedPartition);
      if (reason.isPresent()) {
        rejectHeld((unavailable == null ? "" : unavailable + ": ") + reason.get());
      } else if (unavailable != null && ticksHeld >= UNAVAILABLE_TICKS_MAX) {
        rejectHeld(unavailable.toString());
      }
    }
    return held == null;
  }

  /**
   * Messages from one chunk of input that become one append. Their bodies stay in the chunk until
   * all have been collected, and are then copied into frames in an array of exactly the right size.
   */
  private static final class Collector implements ClientCommand.BodyVisitor {
    final Destination destination;
    final TopicSpec topic;
    final boolean isPlain; // whether publishes without options go here
    final boolean isLow;
    final AppendTarget target;
    final PublishMetadata metadata;
    final ActorRef<PartitionProtocol.Command> partition;
    final Ticket ticket;
    private byte[] array;
    private int[] froms = new int[2];
    private int[] lengths = new int[2];
    int count;
    int bodyBytes;
    private long[] deferredIndexes = new long[0];
    private long[] delays = new long[0];
    private int deferredCount;
    private final Headers.Builder headers = new Headers.Builder();

    Collector(
        Destination destination,
        TopicSpec topic,
        boolean isPlain,
        boolean isLow,
        PublishMetadata metadata,
        ActorRef<PartitionProtocol.Command> partition) {
      this.destination = destination;
      this.ticket = new Ticket(destination.topic());
      this.topic = topic;
      this.isPlain = isPlain;
      this.isLow = isLow;
      this.target = PartitionChoice.target(topic, metadata.key().isPresent(), isLow);
      this.metadata = metadata;
      this.partition = partition;
    }

    /** Adds a message. All bodies of one chunk are in the same array. */
    @Override
    public void body(byte[] source, int from, int length) {
      array = source;
      if (count == froms.length) {
        froms = Arrays.copyOf(froms, 4 * count);
        lengths = Arrays.copyOf(lengths, 4 * count);
      }
      froms[count] = from;
      lengths[count] = length;
      count++;
      bodyBytes += length;
    }

    void deferNext(long delayMillis) {
      if (deferredCount == delays.length) {
        int room = Math.max(8, 2 * deferredCount);
        deferredIndexes = Arrays.copyOf(deferredIndexes, room);
        delays = Arrays.copyOf(delays, room);
      }
      deferredIndexes[deferredCount] = count;
      delays[deferredCount] = delayMillis;
      deferredCount++;
    }

    Deferrals deferrals() {
      return deferredCount == 0
          ? Deferrals.NONE
          : new Deferrals(
              Arrays.copyOf(deferredIndexes, deferredCount), Arrays.copyOf(delays, deferredCount));
    }

    byte[] layOutFrames() {
      byte[] frames = new byte[count * MessageFrame.HEADER_BYTES + bodyBytes];
      int at = 0;
      for (int n = 0; n < count; n++) {
        at = MessageFrame.layOut(frames, at, array, froms[n], lengths[n]);
      }
      return frames;
    }
  }
}
