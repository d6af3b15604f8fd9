package io.herald.lookup.announce;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Props;
import io.herald.cluster.node.NodeActors;
import io.herald.common.http.WebClient;
import io.herald.common.retry.Backoff;
import io.herald.config.Endpoint;
import io.herald.lookup.registry.LedTopics;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.registry.Registration;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import scala.concurrent.ExecutionContextExecutor;

/**
 * The external nsqlookupds that list this node's topics and channels. Connects to them once the
 * node is {@link #announce announced}. Thread-safe and non-blocking.
 */
public final class Nsqlookupds {
  /**
   * A restarted nsqlookupd knows no channels. An nsqd notices the restart at its next PING and
   * registers again at the one after that; the third is a margin.
   */
  private static final int PINGS_TO_REGISTER = 3;

  /** A connection keeps the names of all topics and channels until its actor has closed it. */
  static final int CLOSING_MAX = 16;

  private static final Duration FOLLOW_INTERVAL = Duration.ofMillis(100);

  private final ActorSystem<?> system;
  private final Timing timing;
  private WebClient http; // created for the first query
  private final Map<Endpoint, Peer> peers = new LinkedHashMap<>();
  private final Map<String, Set<Registration>> registrations = new LinkedHashMap<>(); // by topic
  private List<Endpoint> addresses;
  private Optional<ProducerInfo> self = Optional.empty();
  private Optional<LedTopics> led = Optional.empty();
  private boolean isFollowing;
  private int started;
  private int closing;

  /**
   * Timeouts and intervals for communicating with an nsqlookupd.
   *
   * @param pingInterval time between PINGs
   * @param responseTimeout connect and response timeout
   * @param reconnect the delays after connection failures
   * @param queryMax timeout for each HTTP request to an nsqlookupd or one of its nsqds
   */
  public record Timing(
      Duration pingInterval, Duration responseTimeout, Backoff reconnect, Duration queryMax) {

    /** Uses nsqd's PING and retry intervals, but a longer response timeout than its 1 s. */
    public static Timing of(Duration queryMax) {
      return new Timing(
          Duration.ofSeconds(15),
          Duration.ofSeconds(5),
          new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(15)),
          queryMax);
    }
  }

  /** A connection, and the address of that nsqlookupd's HTTP API once it is known. */
  private static final class Peer {
    private volatile CompletableFuture<Optional<Endpoint>> httpAddress = new CompletableFuture<>();
    private ActorRef<LookupdConnection.Command> connection;
    private volatile OptionalLong returnedNanos = OptionalLong.empty();

    private boolean hasReturnedWithin(Duration span) {
      return returnedNanos.stream().anyMatch(then -> System.nanoTime() - then < span.toNanos());
    }

    private void answersAt(Optional<Endpoint> address) {
      if (address.isPresent() && httpAddress.isDone()) { // not the first attempt to connect
        returnedNanos = OptionalLong.of(System.nanoTime());
      }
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

  private synchronized WebClient http() {
    if (http == null) {
      http = new WebClient(WebClient.Servers.NODES, null, null, timing.queryMax(), blocking());
    }
    return http;
  }

  private ExecutionContextExecutor blocking() {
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

  /** Keeps these topics of a shared store registered. Call it before {@link #announce}. */
  public synchronized void follow(LedTopics topics) {
    led = Optional.of(topics);
  }

  /** Repeats itself while there are nsqlookupds. */
  private synchronized void registerLed() {
    isFollowing = led.isPresent() && !peers.isEmpty();
    if (isFollowing) {
      led.orElseThrow().update(System.nanoTime(), this::register, this::unregister);
      var unused = system.scheduler().scheduleOnce(FOLLOW_INTERVAL, this::registerLed, blocking());
    }
  }

  /** Registers a new topic or channel of this node. */
  public synchronized void register(Registration registration) {
    if (registrations
        .computeIfAbsent(registration.topic(), topic -> new HashSet<>())
        .add(registration)) {
      tellAll(new LookupdConnection.Register(registration));
    }
  }

  /** Unregisters a channel, or a topic and its channels. */
  public synchronized void unregister(Registration registration) {
    if (!registration.isChannel()) {
      registrations.remove(registration.topic());
    } else if (registrations.containsKey(registration.topic())) {
      registrations.get(registration.topic()).remove(registration);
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
    if (!isFollowing) {
      registerLed();
    }
  }

  private Peer connected(Endpoint address) {
    Peer peer = new Peer();
    peer.connection =
        system.systemActorOf(
            NodeActors.supervised(
                LookupdConnection.create(
                    address,
                    self.orElseThrow(),
                    registrations.values().stream().flatMap(Set::stream).toList(),
                    timing,
                    peer::answersAt)),
            "herald-nsqlookupd-" + ++started,
            Props.empty().withDispatcherFromConfig(NodeActors.DISPATCHER));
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
   * What the nsqlookupds and their nsqds know about a topic. A new topic starts with these
   * channels, so that they do not miss messages published here before their consumers connect.
   * Never fails: the listing is incomplete if a server does not respond.
   */
  public synchronized CompletionStage<Listing> listing(TopicName topic) {
    if (addresses.isEmpty()) {
      return CompletableFuture.completedFuture(Listing.NONE);
    }
    if (self.isEmpty()) {
      return CompletableFuture.completedFuture(
          Listing.incomplete("this node is not connected to nsqlookupd yet"));
    }
    Endpoint own = new Endpoint(self.get().broadcastAddress(), self.get().httpPort());
    ListingQuery query = new ListingQuery(topic, own, this::http, blocking(), timing.queryMax());
    CompletableFuture<Listing> all = CompletableFuture.completedFuture(Listing.NONE);
    for (Map.Entry<Endpoint, Peer> peer : peers.entrySet()) {
      all = all.thenCombine(listing(query, peer.getKey(), peer.getValue()), Listing::and);
    }
    return all;
  }

  private CompletableFuture<Listing> listing(ListingQuery query, Endpoint address, Peer peer) {
    String lookupd = "nsqlookupd " + address;
    return peer.httpAddress.thenCompose(
        known -> {
          if (known.isEmpty()) {
            return CompletableFuture.completedFuture(
                Listing.incomplete(lookupd + ": not connected"));
          }
          Listing doubt =
              peer.hasReturnedWithin(timing.pingInterval().multipliedBy(PINGS_TO_REGISTER))
                  ? Listing.incomplete(lookupd + ": nsqds may not have registered again yet")
                  : Listing.NONE;
          return query.ofLookupd(known.get()).thenApply(doubt::and);
        });
  }
}
