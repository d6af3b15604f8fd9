package io.herald.broker.connection;

import static io.herald.broker.connection.ConnectionMemory.PARTITION_BYTES;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.Administered;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.ConnectionMessage.AuthAnswered;
import io.herald.broker.api.ConnectionMessage.CallersReloaded;
import io.herald.broker.api.ConnectionMessage.ChannelMessage;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.CommandFailed;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.ConnectionMessage.Drain;
import io.herald.broker.api.ConnectionMessage.Failure;
import io.herald.broker.api.ConnectionMessage.OpenFailed;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.SettleFailed;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.ConnectionMessage.TopicExpanded;
import io.herald.broker.api.ConnectionMessage.TopicOpened;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.Subscriber;
import io.herald.broker.api.TopicDirectory.OpenTopic;
import io.herald.broker.auth.AuthGrant;
import io.herald.broker.auth.Caller;
import io.herald.broker.auth.DefaultAccess;
import io.herald.broker.connection.ConnectionLimits.Slot;
import io.herald.broker.connection.ConnectionMemory.Part;
import io.herald.broker.connection.NegotiatedSettings.Features;
import io.herald.broker.connection.OutboundQueue.Ticket;
import io.herald.broker.loop.FairScheduler;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.tls.CertificateSubject;
import io.herald.broker.tls.HandshakeFailure;
import io.herald.broker.tls.ServerTls;
import io.herald.broker.transport.DeflateLayer;
import io.herald.broker.transport.SnappyLayer;
import io.herald.broker.transport.TlsLayer;
import io.herald.broker.transport.TransportLayer;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.common.concurrent.Failures;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.ClientCommand.Auth;
import io.herald.protocol.command.ClientCommand.Cls;
import io.herald.protocol.command.ClientCommand.Fin;
import io.herald.protocol.command.ClientCommand.Identify;
import io.herald.protocol.command.ClientCommand.InvalidReq;
import io.herald.protocol.command.ClientCommand.Nop;
import io.herald.protocol.command.ClientCommand.Publish.Unfinished;
import io.herald.protocol.command.ClientCommand.Rdy;
import io.herald.protocol.command.ClientCommand.Req;
import io.herald.protocol.command.ClientCommand.Sub;
import io.herald.protocol.command.ClientCommand.Touch;
import io.herald.protocol.command.CommandDecoder;
import io.herald.protocol.command.CommandEncoder;
import io.herald.protocol.command.SessionPhase;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.frame.FrameEncoder;
import io.herald.protocol.message.Headers;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import javax.net.ssl.SSLSession;

/**
 * The protocol state machine of one connection. It executes the client's commands and relays
 * messages from the broker's actors. It is independent of sockets: input arrives through {@link
 * #received(byte[], int, int)}, and output goes to {@link #outbound}.
 *
 * <pre>
 *   PUB MPUB DPUB               Publishing       one Append for each chunk and topic
 *   SUB RDY FIN REQ TOUCH CLS   Subscription     one Settlement for each chunk and partition
 *   IDENTIFY                    NegotiatedSettings
 *   AUTH                        Authentication
 * </pre>
 */
final class ConnectionSession {
  private static final byte[] MAGIC = CommandEncoder.MAGIC_V2.getBytes(StandardCharsets.US_ASCII);
  private static final byte[] HEARTBEAT = FrameEncoder.response("_heartbeat_");
  private static final byte[] CLOSE_WAIT = FrameEncoder.response("CLOSE_WAIT");

  /** Reading from the socket pauses when unsent replies exceed this size. */
  private static final int REPLY_BYTES_MAX = 64 << 10;

  /** Input pauses if pending commands use more than this and the client budget is half used. */
  private static final int SHORT_BACKLOG_BYTES_MAX = 4 << 10;

  /** The {@code pub_counts} statistics are charged as extra memory only beyond this many topics. */
  private static final int PUBLISH_COUNTS_FREE = 8;

  private final ConnectionContext context;
  private final long id;
  private final String remoteIp;
  private final LocalPeer peer;
  private final ClientStats stats;
  private final ActorRef<ConnectionMessage> self;
  private final Consumer<ActorRef<?>> watch;
  private final CommandDecoder decoder;
  private final OutboundQueue outbound = new OutboundQueue();
  private final Slot slot;
  private final ConnectionMemory memory;

  private final LongConsumer heartbeats;
  private final Publishing publishing;
  private final Authentication authentication; // null if clients are not authenticated

  private ClientMemory clientMemory;
  private TopicName chargedTopic; // null until the client publishes or subscribes
  private String subTopic = ""; // set even if the SUB is rejected
  private NegotiatedSettings client;
  private SessionPhase phase = SessionPhase.CONNECTED;

  private Subscription subscription; // null before SUB
  private long partitionBytes; // heap charged per consumed partition, including its filter
  private PublishReservation reservation; // null unless a publish is partially received

  /** Number of bytes received so far of the four-byte magic that identifies the protocol. */
  private int magicBytes;

  private boolean isOtherProtocol;

  private boolean isPaused; // too many commands await a reply, so no more are executed
  private boolean awaitsSubscribed; // waiting for the first reply to SUB
  private ClientCommand administered; // the command that waits for its Administration, or null
  private boolean isDisconnected; // disconnected by its channel, which no longer replies
  private boolean isInterrupted; // ended by a shutdown or an admin, not by the client's fault
  private boolean hasReceivedCommand; // only complete commands count

  /** Whether a command has been completed since memory was last reserved for a partial publish. */
  private boolean isReservationStale;

  /** Whether an IDENTIFY may have changed the heartbeat interval since the timer was set. */
  private boolean isHeartbeatStale;

  private Closing closing = Closing.NOT_YET;

  /** The pending TLS or compression upgrade, or null. */
  private SocketFlow.Upgrade upgrade;

  private boolean isUpgraded;

  private enum Closing {
    NOT_YET,
    /** No more commands are executed, but the client still receives its pending replies. */
    AFTER_REPLIES,
    NOW
  }

  /**
   * Starts a session.
   *
   * @param watch must call {@link #terminated} when a watched actor stops
   * @param heartbeats receives the heartbeat interval in milliseconds, at the start and again after
   *     IDENTIFY; 0 = no heartbeats
   */
  ConnectionSession(
      ConnectionContext context,
      long id,
      String remoteIp,
      LocalPeer peer,
      Slot slot,
      ClientStats stats,
      ActorRef<ConnectionMessage> self,
      Consumer<ActorRef<?>> watch,
      LongConsumer heartbeats) {
    this.context = context;
    this.id = id;
    this.remoteIp = remoteIp;
    this.peer = peer;
    this.slot = slot;
    this.memory = new ConnectionMemory(ConnectionMemory.UNASSIGNED, slot::reclaim);
    slot.measuredBy(memory::bytes);
    this.stats = stats;
    this.self = self;
    this.watch = watch;
    this.decoder = new CommandDecoder(context.limits());
    this.clientMemory = context.connections().memory();
    this.heartbeats = heartbeats;
    this.publishing = new Publishing(context, id, self, outbound, stats);
    this.authentication =
        context.authenticator().protectsTcp()
            ? new Authentication(
                context.authenticator(),
                context.administration()::denied,
                self,
                outbound,
                stats,
                remoteIp)
            : null;
    this.client = NegotiatedSettings.defaults(context.settings(), remoteIp);
    heartbeats.accept(client.heartbeatMillis());
  }

  OutboundQueue outbound() {
    return outbound;
  }

  /** The topic that the client consumes, or else the first it published to; null if neither. */
  TopicName chargedTopic() {
    return chargedTopic;
  }

  /**
   * Charges this connection's memory to a topic. Call this only after authorization, or a client
   * could use up another tenant's guaranteed minimum.
   */
  private void chargeTo(TopicName topic, ErrorCode failure, String command)
      throws ProtocolException {
    chargedTopic = topic;
    clientMemory = clientMemory.of(topic);
    memory.assign(topic, failure, command);
  }

  /** Whether more bytes may be read from the socket. */
  boolean wantsInput() {
    return takesCommands()
        && (reservation == null || reservation.hasRoom())
        && !publishing.isFull(clientMemory)
        && (subscription == null || !subscription.isFull())
        && outbound.replyBytes() <= REPLY_BYTES_MAX;
  }

  /** The heap used by this client's buffered input, pending commands and unsent replies. */
  long heapBytes() {
    return unreservedBytes() + backlogBytes();
  }

  /** The memory used by commands that are waiting for a reply from a partition or channel. */
  private long backlogBytes() {
    return publishing.unansweredBytes()
        + (subscription == null ? 0 : subscription.unacknowledgedBytes());
  }

  /**
   * Whether unanswered commands use too much memory. Checked after each command, because a chunk of
   * small commands can use thirty times its size in heap.
   */
  private boolean isBacklogTooLarge() {
    return backlogBytes() > SHORT_BACKLOG_BYTES_MAX && clientMemory.isHalfFull();
  }

  private void resumeIfPaused() {
    if (isPaused && !isBacklogTooLarge()) {
      isPaused = false;
      execute();
    }
  }

  /** The size of buffered input and unsent replies. A large publish is accounted for separately. */
  long unreservedBytes() {
    return (isReceivingLargePublish() ? 0 : decoder.bufferedBytes()) + outbound.replyBytes();
  }

  boolean isConsumer() {
    return subscription != null;
  }

  /** Whether the connection should be closed as soon as {@link #outbound} is empty. */
  boolean isClosing() {
    return closing == Closing.NOW || (closing == Closing.AFTER_REPLIES && !outbound.owesReply());
  }

  /** Starts closing. Frees the input buffer at once, because closing waits for a slow client. */
  private void close(Closing when) {
    if (closing != Closing.NOW) {
      closing = when;
    }
    decoder.discard();
    endReservation();
  }

  /** Handles bytes from the client; see {@link CommandDecoder#feed}. The array is not kept. */
  void received(byte[] array, int from, int to) {
    int at = from;
    while (magicBytes < MAGIC.length && at < to) {
      isOtherProtocol |= array[at++] != MAGIC[magicBytes++];
    }
    if (isOtherProtocol && magicBytes == MAGIC.length) {
      reject(new ProtocolException(ErrorCode.E_BAD_PROTOCOL, ""));
      return;
    }
    decoder.feed(array, at, to);
    execute();
  }

  /** The client has closed its output, but may still be waiting for replies. */
  void inputEnded() {
    if (phase == SessionPhase.CONNECTED) {
      close(Closing.AFTER_REPLIES);
    } else {
      close(Closing.NOW);
    }
  }

  /** Whether a publish is delayed by its topic's rate limit or is waiting for memory. */
  boolean isPublishDelayed() {
    return publishing.isThrottled() || (reservation != null && !reservation.hasRoom());
  }

  /**
   * Whether a command is waiting for a rate limit, memory, a leader or an auth server. Waiting for
   * a write to be stored does not count.
   */
  boolean isBlocked() {
    return isPublishDelayed()
        || publishing.hasUnsent()
        || isSubscribing()
        || administered != null
        || awaitsGrant();
  }

  boolean awaitsGrant() {
    return authentication != null && authentication.isWaiting();
  }

  /** Ends the pending state once the client has sent a command, and all that the node requires. */
  private void establishIfAdmitted() {
    if (slot.isPending()
        && hasReceivedCommand
        && (!context.requiresTls() || stats.transport().tls())
        && (authentication == null || authentication.isAuthenticated())) {
      slot.establish();
    }
  }

  boolean awaitsTopic() {
    return publishing.awaitsTopic();
  }

  /** Rejects the publishes that have not been sent to a partition, and discards any later input. */
  void discardUnsent() {
    if (publishing.hasUnsent()) {
      publishing.discardUnsent();
      close(Closing.AFTER_REPLIES);
      sendReplies();
    } else if (isPublishDelayed()) {
      reject(reservation.rejection(Cancellation.error().getMessage()));
    }
  }

  /**
   * Whether a closed connection must wait for pending replies before releasing its memory.
   * Otherwise, a client could flood actor mailboxes by reconnecting.
   */
  boolean hasBacklog() {
    return !isDisconnected
        && (awaitsSubscribed || administered != null || backlogBytes() > SHORT_BACKLOG_BYTES_MAX);
  }

  /** Handles a message after {@link #ended}. Returns whether more replies are pending. */
  boolean awaitsMoreAfter(ConnectionMessage message) {
    if (message instanceof AppendReply reply) {
      publishing.forget(reply);
    } else if (message instanceof ReadySet set) {
      subscription.acknowledged(set.partition());
    } else if (message instanceof Subscribed || message instanceof SubscribeFailed) {
      awaitsSubscribed = false;
    } else if (message instanceof Administered || message instanceof CommandFailed) {
      awaitsSubscribed = false;
      administered = null;
    }
    return hasBacklog() && message != Disconnect.INSTANCE && !(message instanceof ChannelMoved);
  }

  /** Releases the memory. Call this after {@link #ended}. */
  void release() {
    memory.release();
  }

  void ended() {
    close(Closing.NOW);
    publishing.ended();
    if (authentication != null) {
      authentication.ended();
    }
    if (subscription != null) {
      if (backlogBytes() > SHORT_BACKLOG_BYTES_MAX) {
        subscription.requestAnswers();
        subscription.send();
      }
      subscription.ended(isInterrupted);
    }
  }

  /** Keeps the messages in flight from counting as failed when the connection ends. */
  void interrupt() {
    isInterrupted = true;
  }

  boolean hasReceivedCommand() {
    return hasReceivedCommand;
  }

  /** Whether TLS or compression should be enabled as soon as {@link #outbound} is empty. */
  boolean isUpgradeDue() {
    return upgrade != null && !outbound.owesReply();
  }

  /** Returns the pending TLS or compression upgrade. Input resumes afterward. */
  SocketFlow.Upgrade takeUpgrade() {
    SocketFlow.Upgrade taken = upgrade;
    upgrade = null;
    return taken;
  }

  void heartbeat() {
    if (upgrade != null) {
      return; // a frame here would reach the client in the middle of its handshake
    }
    outbound.send(HEARTBEAT);
  }

  /** Whether the next command must wait for the reply to an earlier one. */
  private boolean isWaiting() {
    return isPaused
        || isSubscribing()
        || administered != null
        || publishing.isWaiting()
        || upgrade != null
        || awaitsGrant();
  }

  private boolean takesCommands() {
    return closing == Closing.NOT_YET && !isWaiting();
  }

  private boolean isSubscribing() {
    return subscription != null && phase == SessionPhase.CONNECTED;
  }

  /** Executes all complete commands. */
  private void execute() {
    boolean mayPause = clientMemory.isHalfFull(); // read only once: the counter is contended
    try {
      while (takesCommands()) {
        ClientCommand command = decoder.next(phase);
        if (command == null) {
          break;
        }
        hasReceivedCommand = true;
        boolean isReserved = !isReservationStale && isReceivingLargePublish();
        isReservationStale = true;
        requireTls(command);
        if (!isReserved && command instanceof ClientCommand.Publish whole) {
          PublishReservation.checkUnreserved(
              whole, chargedTopic == null ? clientMemory.of(whole.topic()) : clientMemory);
        }
        execute(command);
        isPaused = mayPause && decoder.bufferedBytes() > 0 && isBacklogTooLarge();
      }
      publishing.send();
      if (takesCommands()) { // if so, the decoder has at most a partial command left
        expect(decoder.unfinished());
      } else if (publishing.isThrottled()) {
        endReservation(); // frees the memory that was only needed to receive the publish
        publishing.throttle().chargeInput(decoder.bufferedBytes());
      }
    } catch (ProtocolException violation) {
      publishing.send(); // sends the publishes that preceded the invalid command
      reject(violation);
    }
    establishIfAdmitted();
    if (isHeartbeatStale) { // reset the timer once per chunk, not for every IDENTIFY
      isHeartbeatStale = false;
      heartbeats.accept(client.heartbeatMillis());
    }
    chargePublishCounts();
    sendSettlements();
    decoder.retain();
    sendReplies();
  }

  private void chargePublishCounts() {
    long bytes = (long) stats.publishedTopics() * ConnectionMemory.PUBLISH_COUNT_BYTES;
    if (stats.publishedTopics() > PUBLISH_COUNTS_FREE
        && !memory.tryGrow(Part.PUBLISH_COUNTS, bytes)) {
      stats.forgetPublished();
    }
  }

  /** Reserves memory for a partly received publish, or rejects it if it is unauthorized. */
  private void expect(Unfinished publish) throws ProtocolException {
    if (publish == null || (authentication != null && !authentication.admits(publish))) {
      endReservation();
      return;
    }
    if (chargedTopic == null) {
      chargeTo(publish.topic(), publish.kind().failure(), publish.command());
    }
    if (reservation == null || isReservationStale) {
      endReservation();
      reservation = new PublishReservation(clientMemory);
    }
    reservation.expect(publish, !hasReceivedCommand);
  }

  private void endReservation() {
    isReservationStale = false;
    if (reservation != null) {
      reservation.end();
      reservation = null;
    }
  }

  private boolean isReceivingLargePublish() {
    return reservation != null && reservation.isActive();
  }

  private void execute(ClientCommand command) throws ProtocolException {
    if (command instanceof Fin fin) {
      subscription.settle(Settlement.FINISH, fin.id(), 0, "");
    } else if (command instanceof ClientCommand.Publish publish) {
      if (authentication == null || authentication.admits(publish)) {
        if (chargedTopic == null) {
          chargeTo(publish.topic(), publish.failure(), publish.word());
        }
        publishing.accept(publish);
      }
    } else if (command instanceof Rdy rdy) {
      subscription.ready(rdy.count());
    } else if (command instanceof Req req) {
      subscription.requeue(req);
    } else if (command instanceof InvalidReq req) {
      subscription.reject(Reason.INVALID, Failure.invalidOption(req.id(), req.problem()));
    } else if (command instanceof Touch touch) {
      subscription.settle(Settlement.TOUCH, touch.id(), 0, "");
    } else if (command instanceof Sub sub) {
      subscribe(sub);
    } else if (command instanceof Identify identify) {
      identify(identify);
    } else if (command instanceof Cls) {
      stopConsuming();
    } else if (command instanceof Auth auth) {
      authenticate(auth);
    } else if (command instanceof ClientCommand.CreateTopic create) {
      if (authentication != null) {
        authentication.requireAuth(create.word(), create.topic(), "");
      }
      administer(command);
    } else if (!(command instanceof Nop)) {
      throw new AssertionError("unhandled " + command);
    }
  }

  private void authenticate(Auth auth) throws ProtocolException {
    if (authentication == null) {
      throw new ProtocolException(ErrorCode.E_AUTH_DISABLED, "AUTH disabled");
    }
    // Charge twice the secret's size: it is kept, and each auth request encodes a copy.
    memory.require(Part.SECRET, 2L * auth.length(), ErrorCode.E_AUTH_FAILED, "AUTH");
    authentication.accept(auth);
  }

  private void identify(Identify identify) throws ProtocolException {
    client =
        client.identify(
            identify.array(),
            identify.from(),
            identify.length(),
            context.settings(),
            context.tls().isPresent());
    long identityBytes =
        (long) client.identity().length() * ConnectionMemory.CHARACTER_BYTES
            + client.filter().textBytes();
    memory.require(Part.IDENTITY, identityBytes, ErrorCode.E_IDENTIFY_FAILED, "IDENTIFY");
    stats.identity(client.identity());
    publishing.identified(client);
    decoder.readyCountMax(client.readyCountMax());
    isHeartbeatStale = true;
    if (client.featureNegotiation()) {
      upgrade(client.features()); // may throw, in which case no reply is sent
      outbound.reply(
          FrameEncoder.response(
              client.reply(
                  context.settings(),
                  context.version(),
                  context.authenticator().needsSecret(),
                  context.siteId().get())));
    } else {
      outbound.ok();
    }
  }

  private void requireTls(ClientCommand command) throws ProtocolException {
    if (context.requiresTls() && !stats.transport().tls() && !(command instanceof Identify)) {
      throw new ProtocolException(
          ErrorCode.E_INVALID, "cannot " + command.word() + " in current state (TLS required)");
    }
  }

  /**
   * Prepares TLS and compression, which start right after the reply to IDENTIFY. Input already
   * buffered after IDENTIFY also passes through them, so plaintext commands injected by an attacker
   * are never executed.
   */
  private void upgrade(Features features) throws ProtocolException {
    if (!features.isAny()) {
      return;
    }
    if (isUpgraded) {
      throw new ProtocolException(
          ErrorCode.E_IDENTIFY_FAILED, "IDENTIFY failed: the connection is already upgraded");
    }
    long bytes =
        (features.tls() ? ConnectionMemory.TLS_BYTES : 0L)
            + (features.snappy() ? ConnectionMemory.SNAPPY_BYTES : 0L)
            + (features.deflate() ? ConnectionMemory.DEFLATE_BYTES : 0L);
    memory.require(Part.LAYERS, bytes, ErrorCode.E_IDENTIFY_FAILED, "IDENTIFY");
    isUpgraded = true;
    endReservation(); // the handshake may be slow, so free an earlier publish's memory
    List<TransportLayer> layers = new ArrayList<>();
    if (features.tls()) {
      ServerTls tls = context.tls().orElseThrow();
      Duration timeout = context.settings().tlsHandshakeTimeout();
      layers.add(
          new TlsLayer(
              tls.newEngine(), tls.handshakes(), timeout, this::secured, this::notSecured));
    }
    if (features.snappy()) {
      layers.add(new SnappyLayer());
    } else if (features.deflate()) {
      layers.add(new DeflateLayer(features.deflateLevel()));
    }
    upgrade = new SocketFlow.Upgrade(layers, decoder.takeRest());
    stats.transport(stats.transport().compressed(features.snappy(), features.deflate()));
  }

  private void secured(SSLSession session) {
    stats.transport(stats.transport().secured(session.getProtocol(), session.getCipherSuite(), ""));
    if (authentication != null) {
      authentication.secured(CertificateSubject.of(session));
    }
    establishIfAdmitted();
  }

  private void notSecured(Throwable cause) {
    rejected(Reason.TLS_HANDSHAKE, HandshakeFailure.describe(cause));
  }

  private void subscribe(Sub sub) throws ProtocolException {
    subTopic = sub.topic().value();
    if (client.heartbeatMillis() == 0) {
      throw new ProtocolException(ErrorCode.E_INVALID, "cannot SUB with heartbeats disabled");
    }
    if (sub.kind() == Sub.Kind.SUB_ORDERED && client.identity().sampleRate() != 0) {
      throw new ProtocolException(ErrorCode.E_INVALID, "cannot SUB_ORDERED with a sample rate");
    }
    if (authentication != null && !authentication.admits(sub)) {
      return;
    }
    chargeTo(sub.topic(), ErrorCode.E_SUB_FAILED, "SUB");
    stats.consumes(sub.topic(), sub.channel());
    HeaderFilter filter = client.validFilter();
    partitionBytes = PARTITION_BYTES + filter.textBytes() + filter.compiledBytes();
    OpenTopic open = context.directory().find(sub.topic());
    boolean isForOne = open == null || sub.partition() != ClientCommand.NO_PARTITION;
    reservePartitions(isForOne ? 1 : open.spec().indexes().length);
    Subscriber consumer =
        new Subscriber(
            id,
            self,
            stats,
            client.messageTimeoutMillis(),
            sub.isYouzan() ? client.headers().binary(sub.kind() != Sub.Kind.SUB) : client.headers(),
            filter,
            false,
            authentication != null && !authentication.allowsDeadLetters(sub),
            client.hasOwnTimeout());
    FairScheduler.chargeActorTo(new ClientsOf(sub.topic()));
    subscription = new Subscription(context, sub, consumer, outbound, watch);
    if (sub.kind() == Sub.Kind.SUB_ORDERED || !sub.start().isEmpty() || mayDenyGuests(sub)) {
      administer(sub);
    } else {
      startSubscription();
    }
  }

  private boolean mayDenyGuests(Sub sub) {
    return authentication == null
        && !context.authenticator().defaults().isOpen()
        && DeadLetterTopic.hasDefaultForm(sub.topic().value());
  }

  private void startSubscription() {
    awaitsSubscribed = true;
    subscription.start(count -> memory.tryGrow(Part.SUBSCRIPTION, count * partitionBytes));
  }

  /** Authorizes a command and makes the change that it requests. Later commands wait. */
  private void administer(ClientCommand command) {
    administered = command;
    DefaultAccess defaults = context.authenticator().defaults();
    CompletionStage<Caller> caller =
        authentication == null && !defaults.isOpen()
            ? peer.lookUp().thenApply(defaults::overTcp)
            : CompletableFuture.completedStage(
                authentication == null ? Caller.ANONYMOUS : authentication.caller());
    var unused =
        caller
            .thenCompose(known -> context.administration().execute(command, known, remoteIp))
            .whenComplete(
                (done, failure) -> {
                  if (failure == null) {
                    self.tell(Administered.INSTANCE);
                  } else if (Failures.unwrap(failure) instanceof BrokerException rejection) {
                    self.tell(new CommandFailed(rejection));
                  } else {
                    self.tell(new CommandFailed(BrokerException.unknown(failure.toString())));
                  }
                });
  }

  private void onAdministered() {
    boolean isSub = administered instanceof Sub;
    administered = null;
    if (!isSub) {
      outbound.ok();
      execute();
    } else if (closing == Closing.NOT_YET) {
      startSubscription();
    }
  }

  private void onCommandFailed(BrokerException rejection) {
    boolean isSub = !(administered instanceof ClientCommand.CreateTopic);
    administered = null;
    awaitsSubscribed = false;
    ErrorCode code =
        switch (rejection.reason()) {
          case PARTITION_NOT_FOUND -> ErrorCode.E_TOPIC_NOT_EXIST;
          case FORBIDDEN -> ErrorCode.E_UNAUTHORIZED;
          case INVALID -> ErrorCode.E_INVALID;
          default -> isSub ? ErrorCode.E_SUB_FAILED : ErrorCode.E_CREATE_TOPIC_FAILED;
        };
    reject(new ProtocolException(code, outbound.disclosed(rejection.getMessage())));
  }

  private void reservePartitions(long partitions) throws ProtocolException {
    memory.require(Part.SUBSCRIPTION, partitions * partitionBytes, ErrorCode.E_SUB_FAILED, "SUB");
  }

  /** Reserves memory for partitions added since SUB. Disconnects the consumer if that fails. */
  private boolean tryReservePartitions(long partitions) {
    try {
      reservePartitions(partitions);
      return true;
    } catch (ProtocolException shortage) {
      if (!isSubscribing()) {
        disconnect(shortage);
      } else if (closing == Closing.NOT_YET) {
        reject(shortage);
      }
      close(Closing.NOW);
      return false;
    }
  }

  private void stopConsuming() {
    subscription.stop();
    enter(SessionPhase.CLOSING);
    outbound.reply(CLOSE_WAIT);
  }

  private void enter(SessionPhase next) {
    phase = next;
    stats.phase(next);
  }

  private void sendSettlements() {
    if (subscription != null) {
      if (isPaused) {
        subscription.requestAnswers();
      }
      subscription.send();
    }
  }

  /** Called when the socket has accepted a write and is ready for the next one. */
  void written() {
    if (subscription != null) {
      subscription.written();
    }
  }

  boolean needsTick() {
    return isPaused
        || isReceivingLargePublish()
        || publishing.needsTick()
        || (subscription != null && subscription.needsTick());
  }

  /** Retries all waiting operations. */
  void tick() {
    if (isReceivingLargePublish()
        && takesCommands()) { // while input is paused, the client cannot be blamed for slowness
      try {
        reservation.tick(decoder.bufferedBytes(), publishing.isFull(clientMemory));
      } catch (ProtocolException late) {
        reject(late);
      }
    }
    if (publishing.tick()) {
      execute();
    } else {
      sendReplies(); // the tick may have rejected a publish
    }
    if (subscription != null) {
      subscription.tick();
      sendSettlements();
    }
    resumeIfPaused();
  }

  /** Whether a rate limit delays a publish, so that {@link #retryThrottled} must be called. */
  boolean isThrottled() {
    return publishing.isThrottled();
  }

  /** When to call {@link #retryThrottled}, in milliseconds. */
  long throttledMillis() {
    return publishing.throttle().retryMillis();
  }

  void retryThrottled() {
    if (closing != Closing.NOW && publishing.isThrottled() && publishing.resume()) {
      execute();
    }
  }

  void terminated(akka.actor.ActorRef actor) {
    subscription.terminated(actor);
    subscription.send();
  }

  void received(ConnectionMessage message) {
    if (message instanceof ChannelMessage ofChannel) {
      if (authentication != null && message instanceof SettleFailed failed) {
        authentication.settleFailed(failed);
      }
      subscription.received(ofChannel);
      subscription.send();
      sendReplies();
    } else if (message instanceof AppendReply reply) {
      publishing.replied(reply);
      sendReplies();
      if (closing != Closing.NOW && publishing.resume()) {
        execute();
      }
    } else if (message instanceof TopicOpened opened) {
      publishing.opened(opened.topic());
      publishing.resume();
      execute();
    } else if (message instanceof OpenFailed failed) {
      publishing.openFailed(failed);
      execute();
    } else {
      onRareMessage(message);
    }
    resumeIfPaused();
  }

  private void onRareMessage(ConnectionMessage message) {
    if (message instanceof Subscribed subscribed) {
      onSubscribed(subscribed);
    } else if (message instanceof SubscribeFailed failed) {
      onSubscribeFailed(failed);
    } else if (message instanceof TopicExpanded expanded) {
      if (subscription != null
          && subscription.consumes(expanded.topic())
          && tryReservePartitions(subscription.partitionsOf(expanded.spec()).length)) {
        subscription.expanded(expanded.spec());
      }
    } else if (message instanceof AuthAnswered answered) {
      onAuthAnswered(answered);
    } else if (message == CallersReloaded.INSTANCE) {
      reauthorize();
    } else if (message == Administered.INSTANCE) {
      onAdministered();
    } else if (message instanceof CommandFailed failure) {
      onCommandFailed(failure.reason());
    } else if (message == Disconnect.INSTANCE) {
      if (!isSubscribing() || administered != null || !subscription.startAgain()) {
        isDisconnected = true;
        close(Closing.NOW);
      }
    } else if (message == Drain.INSTANCE) {
      drain();
    } else {
      throw new AssertionError("unhandled " + message);
    }
  }

  private void onSubscribed(Subscribed subscribed) {
    awaitsSubscribed = false;
    subscription.subscribed(subscribed);
    if (!tryReservePartitions(subscription.partitionCount())) {
      return;
    }
    if (isSubscribing()) { // reply to SUB as soon as the first partition has accepted it
      enter(SessionPhase.SUBSCRIBED);
      if (client.headers() == Headers.Layout.WITH_KEY && subscription.isTopicOrdered()) {
        outbound.reply(FrameEncoder.response("OK ordered"));
      } else {
        outbound.ok();
      }
    }
    execute();
  }

  private void onSubscribeFailed(SubscribeFailed failed) {
    awaitsSubscribed = false;
    if (isSubscribing()) {
      if (failed.partition() == SubscribeFailed.WHOLE || !subscription.startAgain()) {
        reject(
            new ProtocolException(
                ErrorCode.E_SUB_FAILED, "SUB failed " + outbound.disclosed(failed.reason())));
      }
    } else if (failed.isFinal()) {
      close(Closing.NOW); // the channel was deleted, which disconnects all its consumers
    } else {
      subscription.onRejected(failed.partition());
    }
  }

  /** Executes the command that was waiting for the auth query. */
  private void onAuthAnswered(AuthAnswered answered) {
    try {
      long grantBytes = answered.grant().map(AuthGrant::heapBytes).orElse(0L);
      memory.require(Part.GRANT, grantBytes, ErrorCode.E_AUTH_FAILED, "AUTH");
      ClientCommand waiting = authentication.answered(answered);
      if (waiting != null) {
        execute(waiting);
        publishing.send(); // send it alone: an append's bodies must share one buffer
      }
    } catch (ProtocolException violation) {
      reject(violation);
    }
    execute();
  }

  private void reauthorize() {
    try {
      authentication.reauthorize();
    } catch (ProtocolException revoked) {
      if (subscription != null) { // stop deliveries now, because closing can take a while
        subscription.stop();
        sendSettlements();
      }
      disconnect(revoked);
    }
  }

  private void drain() {
    isInterrupted = true;
    publishing.throttle().stop();
    retryThrottled();
    if (phase == SessionPhase.SUBSCRIBED) {
      stopConsuming();
      sendSettlements();
      sendReplies();
    } else if (phase == SessionPhase.CONNECTED) {
      close(Closing.AFTER_REPLIES);
    }
  }

  /**
   * Closes the connection for a reason that is not the result of a command. Like nsqd, it sends no
   * error then: clients match each frame to a command, and go-nsq panics if there is none.
   */
  private void disconnect(ProtocolException reason) {
    if (closing == Closing.NOT_YET) {
      rejected(reasonOf(reason), reason.getMessage());
      close(Closing.AFTER_REPLIES);
      sendReplies();
    }
  }

  /** Responds to the current command with an error, and closes the connection. */
  private void reject(ProtocolException violation) {
    if (!violation.isHarmless()) {
      rejected(reasonOf(violation), violation.getMessage());
    }
    close(Closing.AFTER_REPLIES);
    if (!violation.isSilent()) {
      outbound.reply(FrameEncoder.error(violation.getMessage()));
    }
    sendReplies();
  }

  /** Records a rejection for the topic of the current publish, or else of the subscription. */
  void rejected(Reason reason, String why) {
    context.rejected(
        stats, reason, decoder.publishTopic().map(TopicName::value).orElse(subTopic), why);
  }

  private static Reason reasonOf(ProtocolException violation) {
    if (violation.isTooBig()) {
      return Reason.TOO_LARGE;
    }
    return switch (violation.code()) {
      case E_AUTH_FIRST, E_AUTH_FAILED, E_UNAUTHORIZED -> Reason.UNAUTHORIZED;
      case E_TOPIC_NOT_EXIST -> Reason.NOT_FOUND;
      case E_PUB_FAILED,
              E_MPUB_FAILED,
              E_DPUB_FAILED,
              E_FAILED_ON_NOT_WRITABLE,
              E_SUB_FAILED,
              E_CREATE_TOPIC_FAILED ->
          Reason.UNAVAILABLE;
      default -> Reason.INVALID;
    };
  }

  private void sendReplies() {
    Ticket failed = outbound.sendReplies();
    if (failed != null) {
      context.rejected(stats, failed.reason, failed.topic.value(), "publish: " + failed.failure);
      close(Closing.NOW);
    }
  }
}
