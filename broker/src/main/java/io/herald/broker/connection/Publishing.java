package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.AppendTarget;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.OpenFailed;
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
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.Marks.Marker;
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
   * The initial limit on unacknowledged bytes. It grows only if partitions can be on other nodes.
   */
  private static final int WINDOW_BYTES_MIN = 1 << 20;

  /**
   * A publish is rejected after this many 100 ms ticks (longer than a failover) if the partition of
   * its deduplication key is unavailable. The client can then retry with another key.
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
  private final long deferMillisMax;
  private final SendWindow window = new SendWindow(WINDOW_BYTES_MIN);
  private PublishMetadata metadata;
  private ClientAuth auth = ClientAuth.NONE; // the identity currently in the metadata
  private String clientId = ""; // on an ordered topic, clients with the same ID share a partition

  private boolean warnsUser;
  private boolean wantsIds;

  /** The messages in the current input chunk. Each collector becomes one append. */
  private final List<Collector> collectors = new ArrayList<>();

  /** The publish that cannot be sent yet, and that later commands wait for; null if none. */
  private Publish blocked;

  private WaitsFor waitsFor = WaitsFor.ANSWERS;
  private int awaitedPartition;
  private int ticksWaited; // while waiting for a partition

  /**
   * The error to report if the blocked publish times out waiting for its partition. Null unless the
   * partition was chosen by a deduplication key.
   */
  private PartitionUnavailable unavailable;

  private long collectedBytes; // size of the publishes that are still in collectors

  private enum WaitsFor {
    /** The publish waits for the replies to earlier appends. */
    ANSWERS,
    /** The publish waits for the topic's rate limit; see {@link Throttle#retryMillis}. */
    LIMIT,
    /** The publish waits for its topic to open. */
    TOPIC,
    /** The publish must go to one specific partition, and that partition is unavailable. */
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
    this.deferMillisMax = context.settings().maxDeferTimeout().toMillis();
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
    PublishOptions options = command.options();
    if (options.atMillis() == 0 || acceptsDueTime(command)) {
      accept(command, false);
    }
  }

  /** Rejects a due time that is out of range. */
  private boolean acceptsDueTime(Publish command) {
    Optional<String> problem = command.options().atProblem(NodeClock.millis(), deferMillisMax);
    if (problem.isEmpty()) {
      return true;
    }
    send(); // send earlier publishes first, or this rejection would fail them too
    reject(command, ErrorCode.E_BAD_OPTION, Reason.INVALID, "at: " + problem.get());
    return false;
  }

  private void accept(Publish command, boolean isRetry) {
    if (command.options().partition() != ClientCommand.NO_PARTITION && isOutOfRange(command)) {
      throttle.release();
      return;
    }
    boolean isExempt = sender.hasFailed() || command.options().cancels();
    Verdict verdict = isExempt ? Verdict.ADMIT : throttle.check(command, isRetry);
    if (verdict.kind() == Verdict.Kind.REJECT) {
      send(); // send earlier publishes first, or this rejection would fail them too
      reject(command, command.failure(), Reason.RATE_LIMITED, verdict.reason());
      return;
    }
    Collector collector = null;
    if (verdict.kind() == Verdict.Kind.WAIT) {
      waitsFor = WaitsFor.LIMIT;
    } else {
      collector =
          collector(command, verdict.kind() == Verdict.Kind.OVERFLOW && !isReminder(command));
    }
    if (collector == null) {
      blocked = isRetry ? command : command.copied();
      return;
    }
    int first = collector.count;
    collector.add(command);
    collectedBytes += sizeBytes(command) + (first == 0 ? AppendSender.APPEND_BYTES : 0);
    answer(command, collector, first);
  }

  /** Whether the key serves to cancel, so that the publish must stay in the key's partition. */
  private static boolean isReminder(Publish command) {
    PublishOptions options = command.options();
    return !options.partitionKey().isEmpty() && (options.hasMarker() || command.isDeferred());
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

  /** Queues the OK for a publish whose first message is at index {@code first} in its append. */
  private void answer(Publish command, Collector collector, int first) {
    ErrorCode failure = command.failure();
    if (command.options().cancels()) {
      outbound.publish(collector.ticket, failure); // there is no message ID
      return;
    }
    if (command.traceId().isPresent() && !wantsIds) {
      long traceId = command.traceId().getAsLong();
      outbound.publishTraced(collector.ticket, failure, first, traceId, command.count());
      return;
    }
    boolean isUnordered = false;
    if (warnsUser && !command.options().partitionKey().isEmpty()) {
      OpenTopic topic = directory.find(command.topic());
      isUnordered = topic != null && !topic.ordersByKey() && !isReminder(command);
    }
    if (wantsIds || isUnordered) {
      outbound.publishDetailed(collector.ticket, failure, wantsIds ? first : -1, isUnordered);
    } else {
      outbound.publish(collector.ticket, failure);
    }
  }

  /** The collector that turns this publish into an append; null if the publish must wait. */
  private Collector collector(Publish command, boolean isLow) {
    if (sender.hasFailed()) {
      return waitFor(WaitsFor.ANSWERS);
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
    } else if (sender.isResending(destination)) {
      return waitFor(WaitsFor.ANSWERS);
    } else if (topic == null) {
      sender.open(name, !options.cancels()); // a cancellation with a misspelled topic must fail
      return waitFor(WaitsFor.TOPIC);
    }
    PartitionRef partition = topic.partition(index, connection);
    if (partition == null) {
      return waitForPartition(topic.spec(), index, options);
    } else if (sender.hasMoved(destination, partition.actor())) {
      return waitFor(WaitsFor.ANSWERS);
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

  /** Records why the publish must wait, and returns null in place of its collector. */
  private Collector waitFor(WaitsFor event) {
    waitsFor = event;
    return null;
  }

  private Collector waitForPartition(TopicSpec topic, int index, PublishOptions options) {
    awaitedPartition = index;
    unavailable =
        PartitionChoice.isByDedupKey(topic, options)
            ? new PartitionUnavailable(index, topic.partitions())
            : null;
    return waitFor(WaitsFor.PARTITION);
  }

  private int partitionFor(TopicSpec topic, PublishOptions options, boolean isLow) {
    int normal = PartitionChoice.forConnection(topic, options, clientId, connection);
    return PartitionChoice.withPriority(topic, normal, options.once().isPresent(), isLow);
  }

  /** The newest collector for this topic and priority; null if there is none or it has options. */
  private Collector openForPlain(TopicName topic, boolean isLow) {
    for (int n = collectors.size() - 1; n >= 0; n--) {
      Collector collector = collectors.get(n);
      if (collector.isLow == isLow && collector.destination.topic().equals(topic)) {
        return collector.isPlain ? collector : null;
      }
    }
    return null;
  }

  /** The destination's newest collector; null if there is none or it has a deduplication key. */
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
              collector.metadata.with(headers).with(Marks.of(collector.markers)),
              collector.target,
              PartitionProtocol.Forwarder.NONE,
              self.narrow());
      sender.send(
          collector.destination, collector.topic, collector.partition, append, collector.ticket);
      FairScheduler.chargeActorTo(new ClientsOf(collector.destination.topic()));
      if (collector.count > 0) {
        stats.published(collector.destination.topic(), collector.count);
        admission.sent(
            collector.destination.topic(), headers, collector.count, collector.bodyBytes);
      }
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
    return sender.unansweredBytes() + collectedBytes + (blocked == null ? 0 : sizeBytes(blocked));
  }

  /**
   * Whether so much data is unacknowledged that reading from the socket must pause. The limit may
   * exceed its initial value only while the topic stays within its guaranteed share of memory, so
   * that other topics are not slowed.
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
    return blocked != null;
  }

  boolean isThrottled() {
    return blocked != null && waitsFor == WaitsFor.LIMIT;
  }

  boolean awaitsTopic() {
    return blocked != null && waitsFor == WaitsFor.TOPIC;
  }

  Throttle throttle() {
    return throttle;
  }

  /** Retries the blocked command and returns whether it succeeded. */
  boolean resume() {
    if (blocked == null || waitsFor == WaitsFor.TOPIC) {
      return false;
    }
    Publish command = blocked;
    blocked = null;
    accept(command, true);
    send();
    ticksWaited = blocked == null ? 0 : ticksWaited;
    return blocked == null;
  }

  /** Whether a publish is blocked or is waiting to be resent. */
  boolean hasUnsent() {
    return blocked != null || sender.isWaiting();
  }

  /** Rejects the publishes that are still waiting, because the client may have disconnected. */
  void discardUnsent() {
    BrokerException error = Cancellation.error();
    sender.failWaiting(error);
    if (blocked != null) {
      rejectBlocked(error.getMessage());
    }
  }

  /** Drops the blocked command when the connection closes. */
  void ended() {
    blocked = null;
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
  void openFailed(OpenFailed failed) {
    unblock(failed.topic());
    sender.openFailed(failed.topic(), BrokerException.notStored(failed.message()));
    if (blocked == null || !blocked.topic().equals(failed.topic())) {
      return;
    }
    if (blocked.options().cancels() && failed.reason() == BrokerException.Reason.TOPIC_NOT_FOUND) {
      rejectBlocked(ErrorCode.E_TOPIC_NOT_EXIST, Reason.NOT_FOUND, failed.message());
    } else {
      rejectBlocked(failed.message());
    }
  }

  private void rejectBlocked(String why) {
    rejectBlocked(blocked.failure(), Reason.UNAVAILABLE, why);
  }

  private void rejectBlocked(ErrorCode code, Reason reason, String why) {
    reject(blocked, code, reason, why);
    blocked = null;
    ticksWaited = 0;
    throttle.release();
  }

  private void reject(Publish command, ErrorCode code, Reason reason, String why) {
    Ticket rejected = new Ticket(command.topic());
    rejected.failed(reason, why);
    sender.failNext();
    outbound.publish(rejected, code);
  }

  private void unblock(TopicName topic) {
    if (blocked != null && blocked.topic().equals(topic) && waitsFor == WaitsFor.TOPIC) {
      waitsFor = WaitsFor.ANSWERS;
    }
  }

  boolean needsTick() {
    return sender.needsTick() || (blocked != null && waitsFor == WaitsFor.PARTITION);
  }

  /** Retries publishes that wait for a partition. Returns whether later commands may now run. */
  boolean tick() {
    sender.tick();
    if (blocked == null || waitsFor != WaitsFor.PARTITION) {
      return false;
    }
    ticksWaited++;
    if (!resume() && waitsFor == WaitsFor.PARTITION) {
      Optional<String> reason = directory.unavailableReason(blocked.topic(), awaitedPartition);
      if (reason.isPresent()) {
        rejectBlocked((unavailable == null ? "" : unavailable + ": ") + reason.get());
      } else if (unavailable != null && ticksWaited >= UNAVAILABLE_TICKS_MAX) {
        rejectBlocked(unavailable.toString());
      }
    }
    return blocked == null;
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
    private List<Marker> markers = List.of();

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

    void add(Publish command) {
      headers.add(command.headers(), count);
      if (command.options().hasMarker()) {
        markers = markers.isEmpty() ? new ArrayList<>() : markers;
        markers.add(new Marker(count, command.options().partitionKey()));
      }
      for (int n = 0; command.isDeferred() && n < command.count(); n++) {
        defer(count + n, command.options().delayMillis(command.delayMillis()));
      }
      command.forEachBody(this);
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

    private void defer(int index, long delayMillis) {
      if (deferredCount == delays.length) {
        int room = Math.max(8, 2 * deferredCount);
        deferredIndexes = Arrays.copyOf(deferredIndexes, room);
        delays = Arrays.copyOf(delays, room);
      }
      deferredIndexes[deferredCount] = index;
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
