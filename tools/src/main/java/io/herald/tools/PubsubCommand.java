package io.herald.tools;

import akka.NotUsed;
import akka.actor.ActorSystem;
import akka.http.javadsl.Http;
import akka.http.javadsl.ServerBinding;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.Query;
import akka.http.javadsl.model.StatusCodes;
import akka.http.javadsl.model.ws.BinaryMessage;
import akka.http.javadsl.model.ws.Message;
import akka.http.javadsl.model.ws.TextMessage;
import akka.http.javadsl.model.ws.WebSocketUpgrade;
import akka.http.javadsl.settings.ServerSettings;
import akka.io.Inet;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import com.typesafe.config.ConfigFactory;
import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.akka.NsqStreams;
import io.herald.common.http.BrowserCheck;
import io.herald.common.net.KeepAlive;
import io.herald.common.text.GoDuration;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.ServerOptions;
import io.herald.tools.source.BrokerOptions;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * {@code herald pubsub} and {@code nsq_pubsub}: channels over HTTP, for programs that do not speak
 * the NSQ protocol. A message is finished as soon as it is sent to the client.
 *
 * <pre>
 *   GET /sub?topic=T&amp;channel=C   one line per message, and a heartbeat every 30 s
 *                               the same over WebSocket, one frame per message
 *   GET /stats                  the connected clients
 * </pre>
 */
@Command(
    abbreviateSynopsis = true,
    name = "pubsub",
    headerHeading =
        "Example:%n  herald pubsub &%n"
            + "  curl -N 'http://127.0.0.1:8080/sub?topic=greetings&channel=web%%23ephemeral'%n%n",
    description = {
      "Serve topics as HTTP streams (one line per message) and over WebSocket"
          + " (one frame per message)."
    })
final class PubsubCommand extends Tool implements ServerOptions.User {
  private static final Duration HEARTBEAT = Duration.ofSeconds(30);
  private static final Duration GOODBYE = Duration.ofSeconds(2);

  private static final String AKKA =
      """
      akka {
        loggers = ["akka.event.slf4j.Slf4jLogger"]
        logging-filter = "akka.event.slf4j.Slf4jLoggingFilter"
        loglevel = WARNING
        logger-startup-timeout = 60s
        log-dead-letters = off
        jvm-shutdown-hooks = off
        coordinated-shutdown.run-by-jvm-shutdown-hook = off
        http.server { server-header = "", remote-address-attribute = on }
      }
      """;

  @Mixin private final BrokerOptions from;

  @Option(
      names = "--http-address",
      paramLabel = "HOST:PORT",
      description = "Address to listen on (default: ${DEFAULT-VALUE}).")
  private HostPort address;

  @Option(
      names = "--max-in-flight",
      paramLabel = "N",
      defaultValue = "100",
      description = "Maximum messages in flight to a client (default: ${DEFAULT-VALUE}).")
  private int maxInFlight;

  @Option(
      names = "--consumer-opt",
      paramLabel = "NAME,VALUE",
      description = BrokerOptions.SETTING_HELP)
  private final List<String> options = new ArrayList<>();

  @Option(
      names = "--allowed-host",
      paramLabel = "NAME",
      description =
          "Site whose pages may subscribe, or additional host name that browsers can use to reach"
              + " this server; may be repeated.")
  private final List<String> allowedHosts = new ArrayList<>();

  private final LongAdder sent = new LongAdder();
  private final Set<Subscriber> subscribers = ConcurrentHashMap.newKeySet();
  private ClientSettings settings;

  private record Subscriber(String remote, String topic, String channel, Instant since) {}

  PubsubCommand(Console console, BrokerOptions from) {
    super(console);
    this.from = from;
    // Its clients use its access to the brokers. Only nsq_pubsub keeps the original's address.
    this.address = HostPort.parse(from.server().isPresent() ? "127.0.0.1:8080" : "0.0.0.0:8080");
  }

  @Override
  public Optional<ServerOptions> server() {
    return from.server();
  }

  @Override
  protected int run() throws InterruptedException {
    from.check();
    settings =
        from.connect(
            ClientSettings.DEFAULTS
                .with(ClientSettings.USER_AGENT, "nsq_pubsub")
                .with(ClientSettings.MAX_IN_FLIGHT, maxInFlight),
            options);
    String host = address.host().isEmpty() ? "0.0.0.0" : address.host();
    StopSignals signals = StopSignals.install();
    ActorSystem system =
        ActorSystem.create(
            "herald-tools", ConfigFactory.parseString(AKKA).withFallback(ConfigFactory.load()));
    BrowserCheck browsers = new BrowserCheck(allowedHosts, List.of(host), system.dispatcher());
    try {
      ServerBinding server =
          Http.get(system)
              .newServerAt(host, address.port())
              .withSettings(
                  ServerSettings.create(system).withSocketOptions(List.of(new KeepAliveOption())))
              .bindSync(request -> answer(request, browsers))
              .toCompletableFuture()
              .join();
      log("listening on " + host + ":" + server.localAddress().getPort());
      signals.started();
      signals.await();
      server.terminate(GOODBYE).toCompletableFuture().join();
      return 0;
    } catch (CompletionException e) {
      return failed(e.getCause().getMessage());
    } finally {
      system.terminate();
    }
  }

  private HttpResponse answer(HttpRequest request, BrowserCheck browsers) {
    String path = request.getUri().path();
    Optional<BrowserCheck.Rejection> foreign =
        browsers.check(
            request.method().value(),
            name -> request.getHeader(name).map(HttpHeader::value),
            !path.equals("/sub")); // it finishes messages, even if the page cannot read them
    if (foreign.isPresent()) {
      return rejected(
          StatusCodes.FORBIDDEN.intValue(), foreign.get().code() + ": " + foreign.get().message());
    }
    return switch (path) {
      case "/sub" -> subscribe(request);
      case "/stats" -> HttpResponse.create().withEntity(stats());
      case "/ping" -> HttpResponse.create().withEntity("OK");
      default -> rejected(StatusCodes.NOT_FOUND.intValue(), "NOT_FOUND");
    };
  }

  private static HttpResponse rejected(int status, String reason) {
    return HttpResponse.create().withStatus(status).withEntity(reason + "\n");
  }

  private String stats() {
    StringBuilder text = new StringBuilder("Total Messages: " + sent.sum() + "\n\n");
    for (Subscriber each : subscribers) {
      Duration age = Duration.ofSeconds(Duration.between(each.since, Instant.now()).toSeconds());
      text.append(
          "[%s] [%s : %s] connected: %s%n"
              .formatted(each.remote, each.topic, each.channel, GoDuration.format(age)));
    }
    return text.toString();
  }

  private HttpResponse subscribe(HttpRequest request) {
    Query query = request.getUri().query();
    Optional<String> topic = query.get("topic");
    Optional<String> channel = query.get("channel");
    if (topic.isEmpty() || channel.isEmpty()) {
      return rejected(
          StatusCodes.BAD_REQUEST.intValue(),
          topic.isEmpty() ? "MISSING_ARG_TOPIC" : "MISSING_ARG_CHANNEL");
    }
    Consumer.Builder consumer;
    try {
      consumer = from.consumer(topic.get(), channel.get(), settings);
    } catch (IllegalArgumentException e) {
      return rejected(StatusCodes.BAD_REQUEST.intValue(), e.getMessage());
    }
    String remote =
        request.getAttribute(AttributeKeys.remoteAddress).map(Object::toString).orElse("-");
    Source<byte[], NotUsed> bodies =
        bodies(consumer, new Subscriber(remote, topic.get(), channel.get(), Instant.now()));
    Optional<WebSocketUpgrade> upgrade = request.getAttribute(AttributeKeys.webSocketUpgrade);
    if (upgrade.isPresent()) {
      return upgrade
          .get()
          .handleMessagesWith(
              Flow.fromSinkAndSourceCoupled(Sink.ignore(), bodies.map(PubsubCommand::frame)));
    }
    ByteString end = ByteString.fromString("\n");
    return HttpResponse.create()
        .withEntity(
            HttpEntities.createChunked(
                ContentTypes.TEXT_PLAIN_UTF8,
                bodies.map(body -> ByteString.fromArrayUnsafe(body).concat(end))));
  }

  private Source<byte[], NotUsed> bodies(Consumer.Builder consumer, Subscriber subscriber) {
    Source<byte[], ?> heartbeats =
        Source.tick(HEARTBEAT, HEARTBEAT, "").map(tick -> heartbeat(Instant.now()));
    return NsqStreams.source(consumer)
        .map(
            message -> {
              message.finish();
              sent.increment();
              return message.body();
            })
        .merge(heartbeats, true)
        .watchTermination(
            (nothing, end) -> {
              subscribers.add(subscriber);
              end.whenComplete((done, failure) -> subscribers.remove(subscriber));
              return nothing;
            });
  }

  private static byte[] heartbeat(Instant now) {
    return ("{\"_heartbeat_\":" + now.getEpochSecond() + "}").getBytes(StandardCharsets.UTF_8);
  }

  /** Uses a text frame if the body is text, so that a browser receives a string. */
  private static Message frame(byte[] body) {
    try {
      return TextMessage.create(
          StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(body)).toString());
    } catch (CharacterCodingException e) {
      return BinaryMessage.create(ByteString.fromArrayUnsafe(body));
    }
  }

  private static final class KeepAliveOption extends Inet.AbstractSocketOption {
    @Override
    public void afterConnect(Socket socket) {
      try {
        KeepAlive.enable(socket);
      } catch (IOException closed) {
        // The next read reports it.
      }
    }
  }
}
