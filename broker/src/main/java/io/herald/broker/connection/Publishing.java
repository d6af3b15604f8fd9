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
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.connection.OutboundQueue.Ticket;
import io.herald.broker.limit.Verdict;
import io.herald.broker.request.BrokerException;
import io.herald.broker.stats.ClientStats;
import io.herald.config.ClientMemory;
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
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The publishing half of a connection. The PUBs, MPUBs and DPUBs of one chunk of input become one
 * {@link Append} per topic, and the append replies become the client's OKs.
 *
 * <pre>
 *   accept ──► Collector ── send ──► Append ──► TopicPartition ──► Appended ──► OK
 *                                       ▲              │
 *                                       └─ TopicGone ◄─┘  the partition has moved: resent
 * </pre>
 *
 * <p>Messages from one connection to one partition keep their order ({@link Destination}), even if
 * the partition moves. New publishes wait until the partition's old actor has replied to all
 * earlier appends. Any that it did not store are then resent to the new actor in order. A publish
 * with a deduplication key always becomes a separate append, because it may be a duplicate that
 * must not be stored again.
 */
final class Publishing {
  /** Reading from the socket pauses when unacknowledged publishes exceed this size. */
  private static final int UNANSWERED_BYTES_MAX = 1 << 20;

  /** Estimated memory overhead of an append, excluding its messages, here and in the partition. */
  private static final int APPEND_BYTES = 512;

  /**
   * Ticks after which a publish to an unavailable partition is rejected, if a different
   * deduplication key would select a different partition. This is longer than a partition takes to
   * move or fail over.
   */
  private static final int UNAVAILABLE_TICKS_MAX = 25;

  private final TopicDirectory directory;
  private final ActorRef<TopicsProtocol.Command> topics;
  private final ClientMemory memory;
  private final long connection;
  private final ActorRef<ConnectionMessage> self;
  private final OutboundQueue outbound;
  private final ClientStats stats;
  private final Throttle throttle;
  private PublishMetadata metadata;

  private String clientId = ""; // on an ordered topic, clients with the same ID share a partition

  private boolean warnsUser;
  private boolean wantsIds;

  /** The messages in the current input chunk. Each collector becomes one append. */
  private final List<Collector> collectors = new ArrayList<>();

  /** The blocked command, which also blocks all later input; null if there is none. */
  private Publish held;

  private WaitsFor heldFor = WaitsFor.ANSWERS;
  private int ticksHeld; // while waiting for a partition

  /** The unavailable partition, if a different deduplication key could avoid it; otherwise null. */
  private PartitionUnavailable unavailable;

  /** In-flight appends by token, in send order. */
  private final Map<Long, Unanswered> unanswered = new LinkedHashMap<>();

  private final Map<Destination, Route> routes = new HashMap<>();
  private long lastToken;
  private long unansweredBytes;
  private long collectedBytes; // bytes that the collectors will add to unansweredBytes
  private int outdatedRoutes;

  /**
   * The first append that failed. Its error closes the connection, but only after the earlier
   * publishes have been answered. Until then, no later publish may be sent or resent, because it
   * would overtake the client's retry.
   */
  private long failedToken = Long.MAX_VALUE;

  /** The event that the held command is waiting for. */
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

  /**
   * The target of a publish. Publishes to the same destination are stored in order.
   *
   * @param partition the result of {@link PartitionChoice}, which may be {@link
   *     PartitionChoice#ANY}
   */
  private record Destination(TopicName topic, int partition) {}

  /** The partition that a destination's in-flight appends were sent to. */
  private static final class Route {
    final Destination destination;
    final int keyPartitions; // of the topic, when the destination was chosen
    ActorRef<PartitionProtocol.Command> partition;
    int unanswered;
    int toResend; // appends that the partition rejected with TopicGone
    RouteState state = RouteState.IN_USE;

    Route(Collector first) {
      this.destination = first.destination;
      this.keyPartitions = first.keyPartitions;
      this.partition = first.partition;
    }

    /** Whether the destination is wrong, because the topic was re-created or its keys remapped. */
    boolean isObsolete(OpenTopic topic) {
      return (destination.partition() != PartitionChoice.ANY
              && !topic.spec().has(destination.partition()))
          || (topic.ordersByKey() && keyPartitions != topic.spec().keyPartitions());
    }
  }

  private enum RouteState {
    IN_USE,
    /** The partition reported that it is gone, and the topic is being reopened. */
    REOPENING,
    /** The directory still lists the stopped partition. Checked on every tick. */
    OUTDATED
  }

  private static final class Unanswered {
    final Route route;
    final Ticket ticket;
    final Append append;
    boolean needsResend;

    Unanswered(Route route, Ticket ticket, Append append) {
      this.route = route;
      this.ticket = ticket;
      this.append = append;
    }
  }

  Publishing(
      ConnectionContext context,
      long connection,
      ActorRef<ConnectionMessage> self,
      OutboundQueue outbound,
      ClientStats stats) {
    this.directory = context.directory();
    this.topics = context.topics();
    this.memory = context.connections().memory();
    this.connection = connection;
    this.self = self;
    this.outbound = outbound;
    this.stats = stats;
    this.metadata = PublishMetadata.of(stats.remoteAddress());
    this.throttle = new Throttle(context.stats().traffic(), memory, metadata);
  }

  void identified(NegotiatedSettings client) {
    clientId = client.identity().clientId();
    metadata = PublishMetadata.of(stats.remoteAddress(), clientId);
    throttle.identified(metadata);
    warnsUser =
        client.headers() == Headers.Layout.IF_ANY || client.headers() == Headers.Layout.WITH_KEY;
    wantsIds = client.messageIds();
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
    boolean isLow = isLowPriority(command);
    if (isLow) {
      throttle.release(); // it does not count against the limit
    }
    Verdict verdict = hasFailed() || isLow ? Verdict.ADMIT : throttle.check(command, wasHeld);
    if (verdict.kind() == Verdict.Kind.REFUSE) {
      send(); // the earlier publishes must get lower tokens than the failure
      refuse(command, verdict.reason());
      return;
    }
    Collector collector = null;
    if (verdict.kind() == Verdict.Kind.WAIT) {
      heldFor = WaitsFor.LIMIT;
    } else {
      collector = collector(command, isLow || verdict.kind() == Verdict.Kind.OVERFLOW);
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
    collectedBytes += sizeBytes(command) + (first == 0 ? APPEND_BYTES : 0);
    answer(command, collector, first);
  }

  private boolean isLowPriority(Publish command) {
    boolean hasHeaders = !command.headers().jsonByOffset().isEmpty(); // not just a key
    OpenTopic topic = hasHeaders ? directory.find(command.topic()) : null;
    return topic != null && topic.isLowPriority(command.headers(), command.count());
  }

  private boolean hasFailed() {
    return failedToken != Long.MAX_VALUE;
  }

  /** Rejects the publish if its topic is open and lacks the partition that it names. */
  private boolean isOutOfRange(Publish command) {
    OpenTopic topic = directory.find(command.topic());
    int partition = command.options().partition();
    if (topic == null || partition < topic.spec().partitions()) {
      return false;
    }
    Ticket refused = new Ticket();
    refused.failed(BrokerException.noPartition(partition, topic.spec().partitions()).getMessage());
    outbound.publish(refused, ErrorCode.E_TOPIC_NOT_EXIST);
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
    if (hasFailed()) {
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
    Route route = routes.get(destination);
    if (route != null && route.toResend > 0) {
      heldFor = WaitsFor.ANSWERS;
      return null;
    }
    if (topic == null) {
      heldFor = WaitsFor.TOPIC;
      topics.tell(new TopicsProtocol.Open(name, self.narrow()));
      return null;
    }
    PartitionRef partition = topic.partition(index, connection);
    if (partition == null) {
      heldFor = WaitsFor.PARTITION;
      unavailable =
          PartitionChoice.isByDedupKey(topic.spec(), options)
              ? new PartitionUnavailable(index, topic.spec().partitions())
              : null;
      return null;
    }
    if (route != null && !route.partition.equals(partition.actor())) {
      // The partition has moved, but its old actor may still store messages.
      heldFor = WaitsFor.ANSWERS;
      return null;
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
              ++lastToken,
              collector.layOutFrames(),
              collector.count,
              collector.bodyBytes,
              collector.deferrals(),
              collector.metadata.with(headers),
              collector.target,
              PartitionProtocol.Forwarder.NONE,
              self.narrow());
      Route route =
          routes.computeIfAbsent(collector.destination, destination -> new Route(collector));
      route.unanswered++;
      unanswered.put(append.token(), new Unanswered(route, collector.ticket, append));
      unansweredBytes += append.sizeBytes() + APPEND_BYTES;
      route.partition.tell(append);
      stats.published(collector.destination.topic(), collector.count);
      throttle.sent(collector.destination.topic(), headers, collector.count, collector.bodyBytes);
    }
    throttle.endChunk();
    collectors.clear();
    collectedBytes = 0;
  }

  /** Estimated memory of all accepted publishes that have not been acknowledged. */
  long unansweredBytes() {
    return unansweredBytes + collectedBytes + (held == null ? 0 : sizeBytes(held));
  }

  /** Whether so much data is unacknowledged that reading from the socket must pause. */
  boolean isFull() {
    return unansweredBytes > UNANSWERED_BYTES_MAX || (unansweredBytes > 0 && memory.isHalfFull());
  }

  /** Whether a command is held, in which case later commands must not be executed. */
  boolean isWaiting() {
    return held != null;
  }

  /** Whether the held command waits for its topic's publish limit. */
  boolean isThrottled() {
    return held != null && heldFor == WaitsFor.LIMIT;
  }

  Throttle throttle() {
    return throttle;
  }

  /** Retries the held command and returns whether it succeeded. */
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

  /** Handles a reply after the connection has closed. Nothing is resent. */
  void forget(AppendReply reply) {
    Unanswered answered = unanswered.get(reply.token());
    if (answered != null) {
      settle(answered, reply);
    }
  }

  /** Drops the held command when the connection closes. */
  void ended() {
    held = null;
    throttle.release();
    for (Unanswered waiting : List.copyOf(unanswered.values())) {
      if (waiting.needsResend) {
        settle(waiting, new AppendReply.TopicGone(waiting.append.token()));
      }
    }
  }

  void replied(AppendReply reply) {
    Unanswered answered = unanswered.get(reply.token());
    if (answered == null) {
      return;
    }
    Route route = answered.route;
    if (reply instanceof AppendReply.TopicGone) {
      // The partition is moving or the topic was deleted. As in nsqd, publishing re-creates it.
      route.toResend += answered.needsResend ? 0 : 1;
      answered.needsResend = true;
      if (route.state == RouteState.IN_USE) {
        reopen(route);
      }
    } else {
      settle(answered, reply);
    }
    resendIfDue(route);
  }

  private void settle(Unanswered answered, AppendReply reply) {
    unanswered.remove(reply.token());
    unansweredBytes -= answered.append.sizeBytes() + APPEND_BYTES;
    Route route = answered.route;
    route.toResend -= answered.needsResend ? 1 : 0;
    if (--route.unanswered == 0) {
      enter(route, RouteState.IN_USE);
      routes.remove(route.destination);
    }
    if (reply instanceof AppendReply.Failed failed) {
      answered.ticket.failed(failed.refusal().getMessage());
      failedToken = Math.min(failedToken, reply.token());
    } else if (reply instanceof AppendReply.Appended appended) {
      answered.ticket.stored(appended.firstId(), appended.isDuplicate());
    }
  }

  private void enter(Route route, RouteState next) {
    outdatedRoutes -= route.state == RouteState.OUTDATED ? 1 : 0;
    outdatedRoutes += next == RouteState.OUTDATED ? 1 : 0;
    route.state = next;
  }

  private void reopen(Route route) {
    enter(route, RouteState.REOPENING);
    topics.tell(new TopicsProtocol.Open(route.destination.topic(), self.narrow()));
  }

  /**
   * Resends appends once the old actor has replied to all of them. Resending earlier could reorder
   * them.
   */
  private void resendIfDue(Route route) {
    boolean isDue = route.toResend > 0 && route.toResend == route.unanswered;
    if (isDue && route.state != RouteState.REOPENING) {
      resend(route, false);
    }
  }

  /**
   * Sends the route's appends to the current actor of their partition.
   *
   * @param allowSameActor whether to send them even to the actor that already rejected them
   */
  private void resend(Route route, boolean allowSameActor) {
    OpenTopic topic = directory.find(route.destination.topic());
    if (topic == null) {
      reopen(route);
      return;
    }
    if (route.isObsolete(topic)) {
      rejectResends(
          waiting -> waiting.route == route, "the topic's partitions have changed; publish again");
      return;
    }
    PartitionRef partition = topic.partition(route.destination.partition(), connection);
    if (partition == null || (partition.actor().equals(route.partition) && !allowSameActor)) {
      enter(route, RouteState.OUTDATED);
      return;
    }
    enter(route, RouteState.IN_USE);
    route.partition = partition.actor();
    rejectResends(
        waiting -> waiting.route == route && waiting.append.token() > failedToken,
        "an earlier publish has failed");
    route.toResend = 0;
    for (Unanswered waiting : unanswered.values()) {
      if (waiting.route == route) {
        waiting.needsResend = false;
        route.partition.tell(waiting.append);
      }
    }
  }

  void opened(TopicName topic) {
    unblock(topic);
    routesTo(topic).forEach(this::resendIfDue);
  }

  /** Fails all publishes that are waiting for a topic that cannot be opened. */
  void openFailed(TopicName topic, String reason) {
    unblock(topic);
    rejectResends(waiting -> waiting.route.destination.topic().equals(topic), reason);
    if (held != null && held.topic().equals(topic)) {
      refuseHeld(reason);
    }
  }

  private void rejectResends(Predicate<Unanswered> isRejected, String reason) {
    for (Unanswered waiting : List.copyOf(unanswered.values())) {
      if (waiting.needsResend && isRejected.test(waiting)) {
        settle(waiting, new AppendReply.Rejected(waiting.append.token(), reason));
      }
    }
  }

  private void refuseHeld(String reason) {
    refuse(held, reason);
    held = null;
    ticksHeld = 0;
    throttle.release();
  }

  private void refuse(Publish command, String reason) {
    Ticket refused = new Ticket();
    refused.failed(reason);
    failedToken = Math.min(failedToken, ++lastToken);
    outbound.publish(refused, command.failure());
  }

  private void unblock(TopicName topic) {
    if (held != null && held.topic().equals(topic) && heldFor == WaitsFor.TOPIC) {
      heldFor = WaitsFor.ANSWERS;
    }
    for (Route route : routesTo(topic)) {
      if (route.state == RouteState.REOPENING) {
        enter(route, RouteState.IN_USE);
      }
    }
  }

  private List<Route> routesTo(TopicName topic) {
    return routes.values().stream()
        .filter(route -> route.destination.topic().equals(topic))
        .toList();
  }

  /** Whether {@link #tick} must be called on the next tick. */
  boolean needsTick() {
    return outdatedRoutes > 0 || (held != null && heldFor == WaitsFor.PARTITION);
  }

  /**
   * Retries publishes that are waiting for a partition. Returns whether the held command now has a
   * reply.
   */
  boolean tick() {
    for (Route route : List.copyOf(routes.values())) {
      if (route.state == RouteState.OUTDATED) {
        resend(route, true);
      }
    }
    if (held == null || heldFor != WaitsFor.PARTITION) {
      return false;
    }
    ticksHeld++;
    if (!resume()
        && heldFor == WaitsFor.PARTITION
        && unavailable != null
        && ticksHeld >= UNAVAILABLE_TICKS_MAX) {
      refuseHeld(unavailable.toString());
    }
    return held == null;
  }

  /**
   * Messages from one chunk of input that become one append. Their bodies stay in the chunk until
   * all have been collected, and are then copied into frames in an array of exactly the right size.
   */
  private static final class Collector implements ClientCommand.BodyVisitor {
    final Destination destination;
    final int keyPartitions;
    final boolean isPlain; // whether publishes without options go here
    final boolean isLow;
    final AppendTarget target;
    final PublishMetadata metadata;
    final ActorRef<PartitionProtocol.Command> partition;
    final Ticket ticket = new Ticket();
    private byte[] array;
    private int[] froms = new int[32];
    private int[] lengths = new int[32];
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
      this.keyPartitions = topic.keyPartitions();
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
        froms = Arrays.copyOf(froms, 2 * count);
        lengths = Arrays.copyOf(lengths, 2 * count);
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
