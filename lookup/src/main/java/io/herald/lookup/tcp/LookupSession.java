package io.herald.lookup.tcp;

import akka.Done;
import akka.stream.Attributes;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.stage.AsyncCallback;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import akka.stream.stage.InHandler;
import akka.stream.stage.OutHandler;
import akka.stream.stage.TimerGraphStageLogic;
import akka.util.ByteString;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.RegistryChange;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An nsqd's connection to port 4160. All commands in a chunk form one request to the registry, and
 * the next chunk is read after the replies are written, so a connection buffers at most one chunk.
 * When the connection ends for any reason, the nsqd's registrations are removed.
 *
 * <p>After an error, the output is closed and further input is briefly discarded. Closing a socket
 * with unread input would reset the connection, and the peer might never see the error.
 */
final class LookupSession extends GraphStage<FlowShape<ByteString, ByteString>> {
  private static final Logger LOG = LoggerFactory.getLogger(LookupSession.class);
  private static final String IDLE = "idle";
  private static final String LINGER = "linger";
  private static final Duration LINGER_MAX = Duration.ofSeconds(1);

  private enum Phase {
    READING,
    ANSWERING,
    CLOSING
  }

  private final Inlet<ByteString> in = Inlet.create("commands");
  private final Outlet<ByteString> out = Outlet.create("replies");
  private final LookupRegistry lookup;
  private final LookupExchange exchange;
  private final Duration idleMax;
  private final PendingConnections<Port, Runnable> pending;
  private final BiConsumer<Reason, String> rejected;
  private final Runnable ended;

  /** {@code pending} tracks the connection until it has sent IDENTIFY. {@code ended} runs once. */
  LookupSession(
      LookupRegistry lookup,
      LookupExchange exchange,
      Duration idleMax,
      PendingConnections<Port, Runnable> pending,
      BiConsumer<Reason, String> rejected,
      Runnable ended) {
    this.rejected = rejected;
    this.lookup = lookup;
    this.exchange = exchange;
    this.idleMax = idleMax;
    this.pending = pending;
    this.ended = ended;
  }

  @Override
  public FlowShape<ByteString, ByteString> shape() {
    return FlowShape.of(in, out);
  }

  @Override
  public GraphStageLogic createLogic(Attributes attributes) {
    return new Logic();
  }

  private final class Logic extends TimerGraphStageLogic implements InHandler, OutHandler {
    private final Runnable closer;
    private final LookupCommandDecoder decoder = new LookupCommandDecoder(exchange.remoteAddress());
    private Phase phase = Phase.READING;
    private boolean connected;
    private boolean inputEnded;
    private boolean heard;

    Logic() {
      super(shape());
      AsyncCallback<Done> close =
          createAsyncCallback(
              any ->
                  abort(
                      Reason.CONNECTION_LIMIT, "sent no IDENTIFY, and all connections are in use"));
      this.closer = () -> close.invoke(Done.getInstance());
      setHandler(in, this);
      setHandler(out, this);
    }

    @Override
    public void preStart() {
      pending.add(Port.LOOKUP_TCP, closer);
      scheduleWithFixedDelay(IDLE, idleMax, idleMax);
    }

    @Override
    public void postStop() {
      pending.remove(Port.LOOKUP_TCP, closer);
      disconnect();
      ended.run();
    }

    @Override
    public void onPush() {
      ByteString bytes = grab(in);
      heard = true;
      if (phase == Phase.CLOSING) {
        pull(in);
        return;
      }
      List<LookupCommand> commands = new ArrayList<>();
      for (ByteBuffer buffer : bytes.getByteBuffers()) {
        commands.addAll(decoder.decode(buffer));
      }
      handle(commands);
    }

    @Override
    public void onPull() {
      readOn();
    }

    @Override
    public void onUpstreamFinish() {
      inputEnded = true;
      if (phase == Phase.READING) {
        handle(decoder.end());
      } else if (phase == Phase.CLOSING) {
        completeStage();
      }
    }

    @Override
    public void onUpstreamFailure(Throwable failure) {
      LOG.debug(
          "Lookup port: connection from nsqd {} failed: {}",
          exchange.remoteAddress(),
          failure.toString());
      completeStage();
    }

    @Override
    public void onDownstreamFinish(Throwable cause) {
      completeStage();
    }

    @Override
    public void onTimer(Object key) {
      if (key.equals(LINGER)) {
        completeStage();
      } else if (!heard) {
        abort(Reason.UNRESPONSIVE, "sent nothing for " + idleMax.toSeconds() + " s");
      }
      heard = false;
    }

    private void handle(List<LookupCommand> commands) {
      if (connected && commands.stream().anyMatch(LookupCommand.Ping.class::isInstance)) {
        lookup.heard(exchange.serial());
      }
      List<RegistryChange> changes = exchange.changes(commands);
      if (changes.isEmpty()) {
        write(exchange.answer(commands, List.of()));
        return;
      }
      if (!connected) { // changes imply that IDENTIFY has succeeded
        connected = true;
        pending.remove(Port.LOOKUP_TCP, closer);
        LOG.info("Lookup port: nsqd {} connected", exchange.remoteAddress());
      }
      phase = Phase.ANSWERING;
      AsyncCallback<Optional<List<Boolean>>> applied =
          createAsyncCallback(found -> onApplied(commands, found));
      lookup
          .apply(changes)
          .whenComplete(
              (done, failure) ->
                  applied.invoke(failure == null ? Optional.of(done.found()) : Optional.empty()));
    }

    private void onApplied(List<LookupCommand> commands, Optional<List<Boolean>> found) {
      if (found.isEmpty()) {
        abort(
            Reason.UNAVAILABLE,
            "the registry did not respond in time; the nsqd will reconnect and register again");
        return;
      }
      phase = Phase.READING;
      write(exchange.answer(commands, found.get()));
      if (inputEnded && phase == Phase.READING) {
        write(exchange.answer(decoder.end(), List.of()));
      }
    }

    private void abort(Reason reason, String why) {
      rejected.accept(reason, why);
      completeStage();
    }

    private void write(LookupExchange.Answer answer) {
      answer.error().ifPresent(error -> rejected.accept(Reason.INVALID, error));
      if (answer.bytes().length > 0) {
        emit(out, ByteString.fromArray(answer.bytes()));
      }
      if (answer.error().isPresent()) {
        close();
      } else if (inputEnded) {
        completeStage();
      } else {
        readOn();
      }
    }

    private void readOn() {
      if (phase == Phase.READING && isAvailable(out) && !isClosed(in) && !hasBeenPulled(in)) {
        pull(in);
      }
    }

    private void close() {
      phase = Phase.CLOSING;
      disconnect();
      complete(out);
      if (inputEnded) {
        completeStage();
        return;
      }
      scheduleOnce(LINGER, LINGER_MAX);
      if (!hasBeenPulled(in)) {
        pull(in);
      }
    }

    private void disconnect() {
      if (connected) {
        connected = false;
        LOG.info("Lookup port: nsqd {} disconnected", exchange.remoteAddress());
        lookup.tell(List.of(new RegistryChange.Disconnect(exchange.serial())));
      }
    }
  }
}
