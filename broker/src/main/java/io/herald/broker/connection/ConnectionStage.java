package io.herald.broker.connection;

import akka.actor.Terminated;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Adapter;
import akka.stream.Attributes;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import akka.stream.stage.InHandler;
import akka.stream.stage.OutHandler;
import akka.stream.stage.TimerGraphStageLogic;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.Terminate;
import io.herald.broker.api.DeliveryMemory;
import io.herald.broker.connection.ClientWatch.Input;
import io.herald.broker.connection.ConnectionLimits.Slot;
import io.herald.broker.connection.SocketFlow.Bytes;
import io.herald.broker.connection.SocketFlow.Output;
import io.herald.broker.loop.FairScheduler;
import io.herald.broker.stats.ClientConnection;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.name.TopicName;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.util.AttributeKey;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.FastThreadLocal;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import scala.Tuple2;
import scala.runtime.BoxedUnit;

/**
 * The stream stage for one TCP connection, which reads from and writes to the socket. To the rest
 * of the broker, it is the actor that represents the client. {@link ConnectionSession} implements
 * the protocol. This class handles backpressure, heartbeats, timeouts and closing.
 *
 * <p>Its state is not persisted. When a connection closes, its channel requeues the in-flight
 * messages.
 */
final class ConnectionStage extends GraphStage<FlowShape<ByteBuf, Output>> {
  private static final String BEAT = "beat";
  private static final String BACKLOG = "backlog";
  private static final String CLOSE = "close";
  private static final String FIRST_COMMAND = "first command";
  private static final String THROTTLED = "throttled";
  private static final String TURN = "turn";
  private static final String UNREAD = "unread";
  private static final String WATCH = "watch";

  /** Present on a socket that is still pending after its first command. */
  static final AttributeKey<Boolean> PAST_FIRST_COMMAND = AttributeKey.valueOf("pastFirstCommand");

  /** Limits for the socket's output buffer. */
  static final WriteBufferWaterMark WATER_MARKS = new WriteBufferWaterMark(64 << 10, 256 << 10);

  /** The output buffer limits for consumers while {@link DeliveryMemory} is low. */
  private static final WriteBufferWaterMark SHORT_WATER_MARKS =
      new WriteBufferWaterMark(4 << 10, 8 << 10);

  private static final Duration UNREAD_CHECK = Duration.ofSeconds(1);

  /** How long a consumer may go without reading while other deliveries are waiting for memory. */
  private static final Duration READ_PAUSE_MAX = Duration.ofSeconds(5);

  /** How long a closing connection waits for the client to read the remaining replies. */
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(30);

  /** How long a closed connection stays charged for memory while awaiting replies from actors. */
  private static final Duration BACKLOG_TIMEOUT = Duration.ofSeconds(30);

  /** How often the session retries waiting operations, and moves RDY between partitions. */
  private static final Duration TICK_INTERVAL = Duration.ofMillis(100);

  /** Space before the input, where the decoder prepends a partial command from the last read. */
  private static final int HEADROOM_BYTES = 32 << 10;

  /** Input is copied here, because the decoder needs an array and Netty's buffers are off-heap. */
  private static final FastThreadLocal<byte[]> INPUT =
      new FastThreadLocal<>() {
        @Override
        protected byte[] initialValue() {
          return new byte[HEADROOM_BYTES + SocketFlow.RECEIVE_BYTES_MAX];
        }
      };

  private final Inlet<ByteBuf> in = Inlet.create("fromSocket");
  private final Outlet<Output> out = Outlet.create("toSocket");
  private final ConnectionContext context;
  private final long id;
  private final InetSocketAddress remote;
  private final Channel socket;
  private final Supplier<Input> readAhead;
  private final Slot slot;
  private final Runnable stopped;

  /** Creates a stage, which runs {@code stopped} once the connection has released its memory. */
  ConnectionStage(
      ConnectionContext context,
      long id,
      InetSocketAddress remote,
      Channel socket,
      Supplier<Input> readAhead,
      Slot slot,
      Runnable stopped) {
    this.stopped = stopped;
    this.context = context;
    this.id = id;
    this.remote = remote;
    this.socket = socket;
    this.readAhead = readAhead;
    this.slot = slot;
  }

  @Override
  public FlowShape<ByteBuf, Output> shape() {
    return FlowShape.of(in, out);
  }

  @Override
  public GraphStageLogic createLogic(Attributes attributes) {
    return new Logic();
  }

  private final class Logic extends TimerGraphStageLogic implements InHandler, OutHandler {
    private final ClientWatch watch = new ClientWatch();
    private boolean isProbing; // the next write only tests whether the client is connected
    private ClientMemory memory = context.connections().memory();
    private TopicName chargedTopic; // null until the client publishes or subscribes
    private DeliveryMemory deliveries; // null until the client subscribes

    private ConnectionSession session;
    private ClientStats stats;
    private long beatMillis;
    private int beats;
    private long lastReadNanos = NodeClock.monotonicNanos();
    private long lastWriteNanos = lastReadNanos;
    private long countedBytes; // bytes currently charged to ClientMemory
    private long countedMessageBytes; // bytes currently charged to DeliveryMemory
    private boolean isCheckingUnread;
    private boolean hasShortWaterMarks;
    private boolean isEnded; // closed, but may still await replies from partitions or channels

    Logic() {
      super(shape());
      setHandler(in, this);
      setHandler(out, this);
    }

    @Override
    public void preStart() {
      setKeepGoing(true);
      FairScheduler.chargeActorTo(id);

      StageActor actor = getStageActor(this::onEnvelope);
      ActorRef<ConnectionMessage> self = Adapter.toTyped(actor.ref());
      String remoteIp = NetUtil.toAddressString(remote.getAddress()); // compressed IPv6, as in nsqd
      stats =
          new ClientStats(
              NetUtil.toSocketAddressString(remote),
              ClientIdentity.unknown(remoteIp),
              NodeClock.instant());
      context
          .stats()
          .add(
              new ClientConnection(
                  id, ClientConnection.Protocol.TCP, stats, () -> self.tell(Terminate.INSTANCE)));
      context.connections().add(id, self);
      session =
          new ConnectionSession(
              context,
              id,
              remoteIp,
              new LocalPeer(socket),
              slot,
              stats,
              self,
              other -> actor.watch(Adapter.toClassic(other)),
              this::scheduleHeartbeats);
      scheduleOnce(FIRST_COMMAND, context.settings().firstCommandTimeout());
      pull(in);
    }

    private BoxedUnit onEnvelope(Tuple2<akka.actor.ActorRef, Object> envelope) {
      if (isEnded) {
        if (envelope._2() instanceof ConnectionMessage late && session.awaitsMoreAfter(late)) {
          count(session.heapBytes());
        } else {
          completeStage();
        }
        return BoxedUnit.UNIT;
      }
      if (envelope._2() == Terminate.INSTANCE) {
        session.interrupt();
        abort(new IOException("closed by an administrator"));
        return BoxedUnit.UNIT;
      }
      if (envelope._2() instanceof Terminated terminated) {
        session.terminated(terminated.actor());
      } else {
        session.received((ConnectionMessage) envelope._2());
      }
      proceed();
      return BoxedUnit.UNIT;
    }

    @Override
    public void onTimer(Object key) {
      if (isEnded) {
        if (key.equals(BACKLOG)) {
          completeStage();
        }
        return;
      }
      switch ((String) key) {
        case FIRST_COMMAND -> onFirstCommandDeadline();
        case CLOSE ->
            abort(
                Reason.UNRESPONSIVE,
                "did not read its last replies within %d s".formatted(CLOSE_TIMEOUT.toSeconds()));
        case UNREAD -> onUnreadCheck();
        case WATCH -> onWatch();
        default -> onSessionTimer(key);
      }
    }

    private void onSessionTimer(Object key) {
      discardIfAbandoned();
      if (key.equals(TURN)) {
        session.tick();
        proceed();
      } else if (key.equals(THROTTLED)) {
        lastReadNanos = NodeClock.monotonicNanos(); // input is paused, so the client is not idle
        session.retryThrottled();
        proceed();
      } else {
        onBeat();
      }
    }

    /**
     * Discards delayed publishes if the client seems to have disconnected, as it will resend them.
     */
    private void discardIfAbandoned() {
      if (session.isPublishDelayed() && readAhead.get() == Input.ENDED) {
        session.discardUnsent();
      }
    }

    /**
     * While a command is blocked, sends heartbeats to detect whether the client has disconnected.
     */
    private void onWatch() {
      if (!session.isBlocked()) {
        watch.reset();
      } else if (session.awaitsTopic() ? watch.tickForTopic() : watch.tick()) {
        Input input = readAhead.get();
        if (!socket.isActive()) {
          end();
        } else if (beatMillis == 0 && input == Input.ENDED) {
          session.discardUnsent();
        } else if (beatMillis > 0 && watch.isProbeDue(input) && session.outbound().isEmpty()) {
          isProbing = true;
          session.heartbeat();
        }
      }
      proceed();
      isProbing = false;
    }

    private void onBeat() {
      long now = NodeClock.monotonicNanos();
      long intervalNanos = Duration.ofMillis(beatMillis).toNanos();
      boolean isSilent = now - lastReadNanos > 2 * intervalNanos && hasBeenPulled(in);
      boolean isStuck = !session.outbound().isEmpty() && now - lastWriteNanos > intervalNanos;
      if (isSilent || isStuck) {
        abort(
            Reason.UNRESPONSIVE,
            isSilent
                ? "sent nothing for two heartbeat intervals of " + beatMillis + " ms"
                : "read nothing for a heartbeat interval of " + beatMillis + " ms");
        return;
      }
      if (++beats % 2 == 0) {
        session.heartbeat();
        proceed();
      }
    }

    /**
     * Closes the socket immediately without an error frame, like nsqd. This fails the stage,
     * because completing it would wait until the client has read everything.
     */
    private void abort(Reason reason, String why) {
      session.rejected(reason, why);
      abort(new TimeoutException(why));
    }

    private void abort(Exception cause) {
      if (!isClosed(out)) {
        fail(out, cause);
      }
      end();
    }

    /** Closes the connection. The stage keeps running until its requests to actors are answered. */
    private void end() {
      if (isEnded) {
        return;
      }
      endSession();
      if (!session.hasBacklog()) {
        completeStage();
        return;
      }
      complete(out);
      cancel(in);
      count(session.heapBytes());
      scheduleOnce(BACKLOG, BACKLOG_TIMEOUT);
    }

    private void endSession() {
      isEnded = true;
      session.ended();
      context.stats().remove(id);
      context.connections().remove(id);
    }

    private void onUnreadCheck() {
      isCheckingUnread = false;
      countMessages(); // the socket may have sent the buffered messages by now
      if (countedMessageBytes > 0
          && NodeClock.monotonicNanos() - lastWriteNanos > READ_PAUSE_MAX.toNanos()
          && deliveries.isWanted()) {
        evict("read nothing for %d s".formatted(READ_PAUSE_MAX.toSeconds()));
      }
    }

    private void evict(String behavior) {
      abort(Reason.MEMORY, behavior + " while this node was low on memory");
    }

    /** An auth query has its own timeout, and ends with a grant or an error. */
    private void onFirstCommandDeadline() {
      if (slot.isPending() && !session.awaitsGrant()) {
        String failed =
            session.hasReceivedCommand() ? "did not authenticate" : "sent no complete command";
        abort(Reason.SLOW_REQUEST, failed + " within --first-command-timeout");
      }
    }

    /** Runs the timer twice per heartbeat interval, to detect a silent client promptly. */
    private void scheduleHeartbeats(long intervalMillis) {
      if (intervalMillis == beatMillis) {
        return;
      }
      beatMillis = intervalMillis;
      cancelTimer(BEAT);
      if (beatMillis > 0) {
        beats = 0;
        Duration half = Duration.ofMillis(beatMillis / 2);
        scheduleAtFixedRate(BEAT, half, half);
      }
    }

    /** Called after every event to write, read or close, as far as currently possible. */
    private void proceed() {
      if (isEnded) {
        return;
      }
      discardIfAbandoned();
      if (isAvailable(out)) {
        if (!session.outbound().isEmpty()) {
          push(out, new Bytes(session.outbound().nextWrite(socket.alloc())));
          if (!isProbing) {
            watch.reset();
          }
          lastWriteNanos = NodeClock.monotonicNanos();
        } else if (session.isUpgradeDue()) {
          push(out, session.takeUpgrade());
        }
      }
      if (session.isClosing() && session.outbound().isEmpty()) {
        end();
        return;
      } else if (session.isClosing() && !isTimerActive(CLOSE)) {
        scheduleOnce(CLOSE, CLOSE_TIMEOUT);
      } else if (session.wantsInput() && !hasBeenPulled(in) && !isClosed(in)) {
        pull(in);
      }
      if (session.isBlocked() && !isTimerActive(WATCH)) {
        scheduleOnce(WATCH, ClientWatch.TICK);
      }
      if (session.needsTick() && !isTimerActive(TURN)) {
        scheduleOnce(TURN, TICK_INTERVAL);
      }
      if (session.isThrottled() && !isTimerActive(THROTTLED)) {
        scheduleOnce(THROTTLED, Duration.ofMillis(session.throttledMillis()));
      }
      count();
    }

    private void count() {
      if (!Objects.equals(chargedTopic, session.chargedTopic())) {
        chargedTopic = session.chargedTopic();
        ClientMemory next = memory.of(chargedTopic);
        memory.budget().transfer(countedBytes, next.budget());
        memory = next;
      }
      long before = countedBytes;
      if (session.isConsumer()) {
        countMessages();
      }
      count(session.heapBytes() + (session.isConsumer() ? 0 : unsentBytes()));
      if (countedBytes > before
          && session.unreservedBytes() >= ClientMemory.SMALL_BYTES
          && memory.isOverdrawn()) {
        evict("left a large command incomplete or its replies unread");
      }
    }

    private void countMessages() {
      if (deliveries == null) {
        deliveries = new DeliveryMemory(chargedTopic);
      }
      long bytes = session.outbound().messageBytes() + unsentBytes();
      countedMessageBytes = deliveries.recount(countedMessageBytes, bytes);
      if (countedMessageBytes > 0 && !isCheckingUnread) {
        isCheckingUnread = true;
        scheduleOnce(UNREAD, UNREAD_CHECK);
      }
      if (hasShortWaterMarks != deliveries.isLow()) {
        hasShortWaterMarks = !hasShortWaterMarks;
        socket
            .config()
            .setWriteBufferWaterMark(hasShortWaterMarks ? SHORT_WATER_MARKS : WATER_MARKS);
      }
    }

    private void count(long heapBytes) {
      countedBytes = memory.recount(countedBytes, heapBytes);
    }

    private long unsentBytes() {
      ChannelOutboundBuffer output = socket.unsafe().outboundBuffer();
      return output == null ? 0 : output.totalPendingWriteBytes();
    }

    @Override
    public void postStop() {
      stopped.run();
      if (session != null) {
        if (!isEnded) {
          endSession();
        }
        session.release();
        count(0);
        if (deliveries != null) {
          countedMessageBytes = deliveries.recount(countedMessageBytes, 0);
        }
      }
    }

    @Override
    public void onPush() {
      lastReadNanos = NodeClock.monotonicNanos();
      ByteBuf chunk = grab(in);
      try {
        byte[] input = INPUT.get();
        while (chunk.isReadable()) {
          int bytes = Math.min(input.length - HEADROOM_BYTES, chunk.readableBytes());
          chunk.readBytes(input, HEADROOM_BYTES, bytes);
          session.received(input, HEADROOM_BYTES, HEADROOM_BYTES + bytes);
        }
      } finally {
        chunk.release();
      }
      if (slot.isPending() && session.hasReceivedCommand()) {
        socket.attr(PAST_FIRST_COMMAND).set(true);
      }
      proceed();
    }

    @Override
    public void onUpstreamFinish() {
      session.inputEnded();
      proceed();
    }

    @Override
    public void onDownstreamFinish(Throwable cause) {
      end();
    }

    @Override
    public void onPull() {
      lastWriteNanos = NodeClock.monotonicNanos();
      session.written();
      proceed();
    }
  }
}
