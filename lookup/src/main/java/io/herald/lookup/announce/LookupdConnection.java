package io.herald.lookup.announce;

import akka.Done;
import akka.NotUsed;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.AbstractOnMessageBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.TimerScheduler;
import akka.japi.Pair;
import akka.stream.ActorAttributes;
import akka.stream.BoundedSourceQueue;
import akka.stream.KillSwitches;
import akka.stream.SharedKillSwitch;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Framing;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import akka.stream.javadsl.Tcp;
import akka.util.ByteString;
import akka.util.ByteStringBuilder;
import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.cluster.node.NodeActors;
import io.herald.common.net.Dialer;
import io.herald.common.text.GoDuration;
import io.herald.common.text.UntrustedJson;
import io.herald.config.Endpoint;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;
import io.herald.protocol.name.ServerAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this node registered with one nsqlookupd. Commands are sent in batches, each after the
 * previous batch has been fully acknowledged. If the connection fails, it reconnects with
 * exponential backoff and registers everything again.
 */
final class LookupdConnection extends AbstractOnMessageBehavior<LookupdConnection.Command> {
  private static final Logger LOG = LoggerFactory.getLogger(LookupdConnection.class);
  private static final ObjectMapper JSON = new ObjectMapper(UntrustedJson.factory());
  private static final String MAGIC = "  V1";
  private static final String IDENTIFY = "IDENTIFY";
  private static final String PING = "PING";
  private static final int BATCH = 200;
  private static final int REPLY_BYTES_MAX = 64 << 10;

  sealed interface Command {}

  /** The node has a new topic or channel. */
  record Register(Registration registration) implements Command {}

  /** The node no longer has a topic or channel. */
  record Unregister(Registration registration) implements Command {}

  /** Closes the connection, so that nsqlookupd no longer lists this node. */
  record Close(Runnable onClosed) implements Command {}

  /** An event from a connection, which may already have been replaced. */
  private sealed interface LinkEvent extends Command {
    int link();
  }

  private record Replied(int link, String reply) implements LinkEvent {}

  private record Ended(int link, String reason) implements LinkEvent {}

  private enum Tick implements Command {
    CONNECT,
    PING,
    ANSWER_IS_LATE
  }

  private final TimerScheduler<Command> timers;
  private final Endpoint address;
  private final ProducerInfo self;
  private final Nsqlookupds.Timing timing;
  private final Consumer<Optional<Endpoint>> httpAddress;
  private final RegistrationDiff registrations = new RegistrationDiff();
  private final Queue<String> unanswered = new ArrayDeque<>();
  private BoundedSourceQueue<ByteString> commands;
  private SharedKillSwitch end;
  private int link;
  private int retries;
  private boolean isRegistered;
  private boolean isFailureLogged;

  private LookupdConnection(
      ActorContext<Command> context,
      TimerScheduler<Command> timers,
      Endpoint address,
      ProducerInfo self,
      Collection<Registration> registrations,
      Nsqlookupds.Timing timing,
      Consumer<Optional<Endpoint>> httpAddress) {
    super(context);
    this.timers = timers;
    this.address = address;
    this.self = self;
    this.timing = timing;
    this.httpAddress = httpAddress;
    registrations.forEach(this.registrations::add);
    connect();
  }

  /**
   * {@code httpAddress} receives the address of nsqlookupd's HTTP API, or an empty value if
   * nsqlookupd is unreachable. It is first called when the first connection attempt completes.
   */
  static Behavior<Command> create(
      Endpoint address,
      ProducerInfo self,
      Collection<Registration> registrations,
      Nsqlookupds.Timing timing,
      Consumer<Optional<Endpoint>> httpAddress) {
    return Behaviors.setup(
        context ->
            Behaviors.withTimers(
                timers ->
                    new LookupdConnection(
                        context, timers, address, self, registrations, timing, httpAddress)));
  }

  @Override
  public Behavior<Command> onMessage(Command command) {
    if (command instanceof Register register) {
      registrations.add(register.registration());
      sendChanges();
    } else if (command instanceof Unregister unregister) {
      registrations.remove(unregister.registration());
      sendChanges();
    } else if (command instanceof LinkEvent event && (event.link() != link || commands == null)) {
      return this; // from a closed connection
    } else if (command instanceof Replied replied) {
      onReply(replied.reply());
    } else if (command instanceof Ended ended) {
      onLost(ended.reason());
    } else if (command == Tick.CONNECT) {
      connect();
    } else if (command == Tick.PING) {
      if (unanswered.isEmpty()) {
        send(ByteString.fromString(PING + "\n"), List.of(PING));
      }
    } else if (command == Tick.ANSWER_IS_LATE) {
      onLost("no response within " + GoDuration.format(timing.responseTimeout()));
    } else if (command instanceof Close close) {
      disconnect();
      close.onClosed().run();
      return Behaviors.stopped();
    } else {
      throw new AssertionError("unhandled " + command);
    }
    return this;
  }

  private void connect() {
    int number = ++link;
    end = KillSwitches.shared("nsqlookupd-" + address);
    Sink<ByteString, CompletionStage<Done>> replies =
        Framing.lengthField(Integer.BYTES, 0, REPLY_BYTES_MAX, ByteOrder.BIG_ENDIAN)
            .map(frame -> new Replied(number, frame.drop(Integer.BYTES).utf8String()))
            .toMat(Sink.foreach(getContext().getSelf()::tell), Keep.right());
    Pair<CompletionStage<Done>, BoundedSourceQueue<ByteString>> running =
        Flow.completionStageFlow(dial())
            .joinMat(
                Flow.fromSinkAndSourceCoupledMat(
                    replies, Source.<ByteString>queue(1).via(end.flow()), Pair::create),
                Keep.right())
            .withAttributes(ActorAttributes.dispatcher(NodeActors.DISPATCHER))
            .run(getContext().getSystem());
    getContext().pipeToSelf(running.first(), (done, failure) -> new Ended(number, reason(failure)));
    commands = running.second();
    timers.startTimerWithFixedDelay(Tick.PING, timing.pingInterval());
    send(identify(), List.of(IDENTIFY));
  }

  /** Each retry uses the next address of the host. */
  private CompletionStage<Flow<ByteString, ByteString, NotUsed>> dial() {
    ActorSystem<?> system = getContext().getSystem();
    int attempt = retries;
    return CompletableFuture.supplyAsync(
        () -> {
          try {
            List<InetSocketAddress> all = Dialer.addresses(address.host(), address.port());
            InetSocketAddress next = all.get(attempt % all.size());
            return Tcp.get(system)
                .outgoingConnection(next.getAddress().getHostAddress(), next.getPort())
                .mapMaterializedValue(connection -> NotUsed.getInstance());
          } catch (UnknownHostException unknown) {
            throw new CompletionException(unknown);
          }
        },
        system.dispatchers().lookup(DispatcherSelector.blocking()));
  }

  private ByteString identify() {
    byte[] body =
        JSON.createObjectNode()
            .put("broadcast_address", self.broadcastAddress())
            .put("hostname", self.hostname())
            .put("http_port", self.httpPort())
            .put("tcp_port", self.tcpPort())
            .put("topology_region", self.topologyRegion())
            .put("topology_zone", self.topologyZone())
            .put("version", self.version())
            .toString()
            .getBytes(StandardCharsets.UTF_8);
    return new ByteStringBuilder()
        .append(ByteString.fromString(MAGIC + IDENTIFY + "\n"))
        .putInt(body.length, ByteOrder.BIG_ENDIAN)
        .putBytes(body)
        .result();
  }

  private void sendChanges() {
    if (commands == null || !unanswered.isEmpty()) {
      return; // sent once connected, or after the response
    }
    List<String> changes = registrations.next(BATCH);
    if (!changes.isEmpty()) {
      send(ByteString.fromString(String.join("\n", changes) + "\n"), changes);
    } else if (!isRegistered) {
      onRegistered();
    }
  }

  private void send(ByteString bytes, List<String> sent) {
    unanswered.addAll(sent);
    timers.startSingleTimer(Tick.ANSWER_IS_LATE, timing.responseTimeout());
    // If the stream has ended, it reports the reason itself. Otherwise, the timer fires.
    var unused = commands.offer(bytes);
  }

  private void onReply(String reply) {
    String command = unanswered.poll();
    if (command == null) {
      onLost("unexpected response: " + reply);
    } else if (command.equals(IDENTIFY)) {
      onIdentified(reply);
    } else if (!reply.equals("OK")) {
      onLost("it rejected " + command + ": " + reply);
      return;
    }
    if (unanswered.isEmpty()) {
      timers.cancel(Tick.ANSWER_IS_LATE);
      sendChanges();
    }
  }

  private void onIdentified(String reply) {
    try {
      JsonNode lookupd = JSON.readTree(reply);
      String host = lookupd.path("broadcast_address").asText();
      int port = lookupd.path("http_port").asInt();
      httpAddress.accept(
          ServerAddress.isValid(host, port)
              ? Optional.of(new Endpoint(host, port))
              : Optional.empty());
    } catch (JacksonException rejection) {
      onLost("it rejected " + IDENTIFY + ": " + reply);
    }
  }

  private void onRegistered() {
    isRegistered = true;
    isFailureLogged = false;
    retries = 0;
    LOG.info("nsqlookupd {}: registered this node", address);
  }

  private void onLost(String reason) {
    disconnect();
    if (!isFailureLogged) {
      LOG.warn(
          "nsqlookupd {}: {}. Retrying; in the meantime, consumers that query only"
              + " this nsqlookupd cannot find this node",
          address,
          reason);
      isFailureLogged = true;
    }
    timers.startSingleTimer(Tick.CONNECT, timing.reconnect().delay(retries++));
  }

  private void disconnect() {
    timers.cancelAll();
    unanswered.clear();
    registrations.disconnected();
    isRegistered = false;
    httpAddress.accept(Optional.empty());
    if (commands != null) {
      commands = null;
      end.shutdown();
    }
  }

  /** Extracts the cause from the end of Akka's verbose description of the failed command. */
  private static String reason(Throwable failure) {
    if (failure == null) {
      return "the connection was closed";
    }
    return String.valueOf(failure.getMessage())
        .replaceFirst("(.*UnknownHostException: |unknown host ).*", "unknown host")
        .replaceFirst(".*because of java[.\\w]*: ", "");
  }
}
