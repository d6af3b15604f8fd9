package io.herald.lookup.announce;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.config.Endpoint;
import io.herald.lookup.actor.NodeActors;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;
import io.herald.protocol.http.BoundedBody;
import io.herald.protocol.http.HttpUrl;
import io.herald.protocol.http.ResponseDeadline;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.text.UntrustedJson;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The external nsqlookupds that list this node's topics and channels. Connects to them once the
 * node is {@link #announce announced}. Thread-safe and non-blocking.
 */
public final class Nsqlookupds {
  /** Enough for the names of 4,000 channels of one topic. */
  private static final int CHANNELS_BYTES_MAX = 256 << 10;

  /** A connection holds the names of all topics and channels until its actor has closed it. */
  static final int CLOSING_MAX = 16;

  private static final Logger LOG = LoggerFactory.getLogger(Nsqlookupds.class);
  private static final ObjectMapper JSON = new ObjectMapper(UntrustedJson.factory());

  private final ActorSystem<?> system;
  private final Timing timing;
  private HttpClient http; // created for the first query
  private final Map<Endpoint, Peer> peers = new LinkedHashMap<>();
  private final Set<Registration> registrations = new LinkedHashSet<>();
  private List<Endpoint> addresses;
  private Optional<ProducerInfo> self = Optional.empty();
  private int started;
  private int closing;

  /**
   * Timeouts and intervals for communicating with an nsqlookupd.
   *
   * @param pingInterval time between PINGs
   * @param responseTimeout connect and response timeout
   * @param retryMin initial backoff after a connection failure; doubles each time
   * @param retryMax maximum backoff
   * @param queryMax how long a new topic waits for its channels from nsqlookupd's HTTP API
   */
  public record Timing(
      Duration pingInterval,
      Duration responseTimeout,
      Duration retryMin,
      Duration retryMax,
      Duration queryMax) {

    /** Uses nsqd's PING and retry intervals, but a longer response timeout than its 1 s. */
    public static Timing of(Duration queryMax) {
      return new Timing(
          Duration.ofSeconds(15),
          Duration.ofSeconds(5),
          Duration.ofSeconds(1),
          Duration.ofSeconds(15),
          queryMax);
    }
  }

  /** A connection, and the address of that nsqlookupd's HTTP API once it is known. */
  private static final class Peer {
    private volatile CompletableFuture<Optional<Endpoint>> httpAddress = new CompletableFuture<>();
    private ActorRef<LookupdConnection.Command> connection;

    private void answersAt(Optional<Endpoint> address) {
      if (!httpAddress.complete(address)) {
        httpAddress = CompletableFuture.completedFuture(address);
      }
    }
  }

  /** Connects to the TCP ports of these nsqlookupds after {@link #announce}. */
  public Nsqlookupds(ActorSystem<?> system, List<Endpoint> addresses, Timing timing) {
    this.system = system;
    this.addresses = List.copyOf(addresses);
    this.timing = timing;
  }

  private synchronized HttpClient http() {
    if (http == null) {
      http = HttpClient.newBuilder().connectTimeout(timing.queryMax()).executor(blocking()).build();
    }
    return http;
  }

  private Executor blocking() {
    return system.dispatchers().lookup(DispatcherSelector.blocking());
  }

  /** Registers this node, once its ports are bound. */
  public synchronized void announce(ProducerInfo node) {
    self = Optional.of(node);
    connect();
  }

  public synchronized List<Endpoint> addresses() {
    return addresses;
  }

  /**
   * Replaces the addresses. Connections to unchanged addresses stay open.
   *
   * @return false, without a change, while too many replaced connections are still closing
   */
  public synchronized boolean moveTo(List<Endpoint> others) {
    if (closing > CLOSING_MAX) {
      return false;
    }
    addresses = List.copyOf(others);
    connect();
    return true;
  }

  /** Registers a new topic or channel of this node. */
  public synchronized void register(Registration registration) {
    if (registrations.add(registration)) {
      tellAll(new LookupdConnection.Register(registration));
    }
  }

  /** Unregisters a channel, or a topic and its channels. */
  public synchronized void unregister(Registration registration) {
    registrations.remove(registration);
    if (!registration.isChannel()) {
      registrations.removeIf(other -> other.topic().equals(registration.topic()));
    }
    tellAll(new LookupdConnection.Unregister(registration));
  }

  /** Closes all connections, so that consumers are no longer sent to this node. */
  public synchronized void close() {
    self = Optional.empty();
    peers.values().forEach(this::disconnect);
    peers.clear();
  }

  private void connect() {
    if (self.isEmpty()) {
      return;
    }
    peers.entrySet().stream()
        .filter(peer -> !addresses.contains(peer.getKey()))
        .forEach(peer -> disconnect(peer.getValue()));
    peers.keySet().retainAll(addresses);
    addresses.forEach(address -> peers.computeIfAbsent(address, this::connected));
  }

  private Peer connected(Endpoint address) {
    Peer peer = new Peer();
    peer.connection =
        system.systemActorOf(
            NodeActors.supervised(
                LookupdConnection.create(
                    address,
                    self.orElseThrow(),
                    List.copyOf(registrations),
                    timing,
                    peer::answersAt)),
            "herald-nsqlookupd-" + ++started,
            Props.empty().withDispatcherFromConfig(LookupRegistry.DISPATCHER));
    return peer;
  }

  private synchronized void disconnect(Peer peer) {
    closing++;
    peer.connection.tell(new LookupdConnection.Close(this::onClosed));
  }

  private synchronized void onClosed() {
    closing--;
  }

  private void tellAll(LookupdConnection.Command command) {
    peers.values().forEach(peer -> peer.connection.tell(command));
  }

  /**
   * The durable channels that the nsqlookupds list for a topic. A new topic starts with them, so
   * that they do not miss messages published here before their consumers connect. Never fails: an
   * unresponsive nsqlookupd is skipped with a warning.
   */
  public CompletionStage<Set<ChannelName>> channels(TopicName topic) {
    Collection<Peer> asked;
    synchronized (this) {
      asked = List.copyOf(peers.values());
    }
    CompletableFuture<Set<ChannelName>> all = CompletableFuture.completedFuture(Set.of());
    for (Peer peer : asked) {
      all = all.thenCombine(channels(topic, peer), Nsqlookupds::union);
    }
    return all;
  }

  private CompletableFuture<Set<ChannelName>> channels(TopicName topic, Peer peer) {
    return peer.httpAddress.thenComposeAsync(
        address ->
            address
                .map(known -> query(topic, known))
                .orElseGet(() -> CompletableFuture.completedFuture(Set.of())),
        blocking()); // may do a DNS lookup
  }

  private CompletableFuture<Set<ChannelName>> query(TopicName topic, Endpoint lookupd) {
    HttpRequest request =
        HttpUrl.request(
                lookupd.url("http") + "/channels?topic=" + topic.value().replace("#", "%23"))
            .header("Accept", "application/vnd.nsq; version=1.0")
            .timeout(timing.queryMax())
            .build();
    return ResponseDeadline.to(http(), request, BoundedBody.upTo(CHANNELS_BYTES_MAX))
        .thenApply(Nsqlookupds::durableChannels)
        .orTimeout(timing.queryMax().toMillis(), TimeUnit.MILLISECONDS)
        .exceptionally(
            failure -> {
              LOG.warn(
                  "topic {}: cannot get its channels from nsqlookupd {} ({}); starting without"
                      + " them",
                  topic,
                  lookupd,
                  failure.toString());
              return Set.of();
            });
  }

  private static Set<ChannelName> durableChannels(HttpResponse<byte[]> answer) {
    if (answer.statusCode() != 200) {
      throw new IllegalStateException("status " + answer.statusCode());
    }
    Set<ChannelName> channels = new HashSet<>();
    try {
      for (JsonNode name : JSON.readTree(answer.body()).path("channels")) {
        if (ChannelName.isValid(name.asText()) && !new ChannelName(name.asText()).isEphemeral()) {
          channels.add(new ChannelName(name.asText()));
        }
      }
    } catch (IOException notJson) {
      throw new UncheckedIOException(notJson);
    }
    return channels;
  }

  private static Set<ChannelName> union(Set<ChannelName> some, Set<ChannelName> others) {
    Set<ChannelName> all = new HashSet<>(some);
    all.addAll(others);
    return all;
  }
}
