package io.herald.node;

import static io.herald.node.Steps.bound;

import akka.actor.typed.ActorSystem;
import io.herald.broker.BrokerStore;
import io.herald.broker.LocalBroker;
import io.herald.broker.api.OtherNodes;
import io.herald.broker.partition.KnownChannels;
import io.herald.broker.partition.TopicListener;
import io.herald.broker.request.BrokerException;
import io.herald.cluster.membership.ClusterView;
import io.herald.cluster.node.Rejections;
import io.herald.config.Endpoint;
import io.herald.config.HeraldVersion;
import io.herald.config.Host;
import io.herald.config.Settings;
import io.herald.lookup.announce.Listing;
import io.herald.lookup.announce.Nsqlookupds;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.PartitionMap.Partitions;
import io.herald.lookup.registry.ProducerInfo;
import io.herald.lookup.tcp.LookupListener;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;

/**
 * How consumers find this node's topics: the lookup registry, its TCP port, and external
 * nsqlookupds. It also finds the channels and settings that a new topic already has elsewhere.
 */
final class NodeLookups implements KnownChannels {
  /** How long startup waits for the first stored topic to appear in the lookup registry. */
  private static final Duration LISTED_WITHIN = Duration.ofSeconds(20);

  /**
   * How long startup waits for each further topic to appear in the lookup registry. The wait is
   * short because a topic that was deleted only from the registry never appears.
   */
  private static final Duration NEXT_LISTED_WITHIN = Duration.ofSeconds(4);

  /**
   * Extends the startup wait for the lookup registry by this much per topic that is still missing.
   * A leader registers all topics of a shard at once, so a large shard takes longer to appear.
   */
  private static final Duration LISTING_PER_TOPIC = Duration.ofMillis(4);

  /**
   * While startup polls the lookup registry, the interval grows by {@code POLL_INTERVAL} for every
   * 500 stored topics, because each poll copies all topic names.
   */
  private static final int TOPICS_PER_POLL = 500;

  /** The time that a new leader gets to register its topics with external nsqlookupds. */
  private static final Duration REGISTERED_WITHIN = Duration.ofSeconds(1);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  private final Logger log;
  private final Settings settings;
  private final LookupRegistry lookup;
  private final ClusterView cluster;
  private final Nsqlookupds lookupds;
  private final TopicSettingsSync settingsSync;
  private final KeyCancellations cancellations;
  private final BooleanSupplier isImporting;

  NodeLookups(
      ActorSystem<?> system,
      Settings settings,
      LookupRegistry lookup,
      ClusterView cluster,
      BooleanSupplier isImporting) {
    this.log = system.log();
    this.settings = settings;
    this.lookup = lookup;
    this.cluster = cluster;
    this.isImporting = isImporting;
    var timing = Nsqlookupds.Timing.of(settings.auth().httpClientRequestTimeout());
    lookupds = new Nsqlookupds(system, settings.lookup().lookupdTcpAddress(), timing);
    settingsSync = new TopicSettingsSync(system, () -> cluster.others(system.address()));
    cancellations = new KeyCancellations(system, cluster);
    // Only a complete drain can show that an independent node has no deferred messages.
    cluster.stayMember(!settings.store().store().isShared());
  }

  LookupRegistry registry() {
    return lookup;
  }

  Nsqlookupds lookupds() {
    return lookupds;
  }

  TopicListener listener(BrokerStore store) {
    if (!settings.store().store().isShared()) {
      return new TopicAnnouncer(lookup, Optional.of(lookupds));
    }
    lookup.follow(store.leadership(), () -> store.trouble().get().isEmpty());
    lookupds.follow(lookup.ledTopics());
    return new TopicAnnouncer(lookup, Optional.empty());
  }

  /** Starts to answer queries about the broker's topics. */
  void serve(LocalBroker broker) {
    lookup.describeWith(topic -> partitions(broker, topic));
    broker.servingPeers(this::servingPeers);
    settingsSync.serve(broker);
    if (!settings.store().store().isShared()) {
      cancellations.serve(broker);
    }
  }

  /** The other nodes that are reachable, and that the lookup registry offers to clients. */
  private Set<Endpoint> servingPeers() {
    Set<String> listed =
        lookup.producers().stream()
            .map(node -> new Endpoint(node.broadcastAddress(), node.httpPort()).toString())
            .collect(Collectors.toSet());
    String self = cluster.self().endpoint();
    return cluster.members().stream()
        .filter(member -> member.isReachable() && listed.contains(member.profile().http()))
        .map(ClusterView.Member::endpoint)
        .filter(endpoint -> !endpoint.equals(self))
        .map(Endpoint::parse)
        .collect(Collectors.toSet());
  }

  private static CompletionStage<Partitions> partitions(LocalBroker broker, TopicName topic) {
    return broker
        .spec(topic)
        .thenApply(
            spec ->
                new Partitions(
                    spec.partitions(), spec.keyPartitions(), spec.isOrdered(), List.of()))
        .exceptionallyCompose(
            failure ->
                BrokerException.hasReason(failure, BrokerException.Reason.TOPIC_NOT_FOUND)
                    ? CompletableFuture.completedStage(Partitions.NONE)
                    : CompletableFuture.failedStage(failure));
  }

  /** Opens the port where nsqds register; {@code flag} names its setting in errors. */
  static LookupListener.Bound listen(
      String flag,
      ActorSystem<?> system,
      Settings settings,
      LookupRegistry lookup,
      int httpPort,
      Rejections rejections) {
    LookupListener.Identity identity =
        new LookupListener.Identity(
            settings.broker().broadcastAddress(), Host.name(), httpPort, HeraldVersion.NSQ_VERSION);
    return bound(
        flag,
        settings.lookup().lookupTcpAddress().orElseThrow(),
        address ->
            LookupListener.bind(
                system,
                address.host(),
                address.port(),
                lookup,
                identity,
                LookupListener.Limits.DEFAULT,
                rejections));
  }

  /**
   * Waits until all stored topics appear in the lookup registry, which takes a while after a full
   * cluster restart. A consumer that does not find its topic would not retry for a minute.
   */
  void awaitListed(List<TopicName> stored, CompletableFuture<?> ended) {
    Set<String> missing = new HashSet<>();
    stored.forEach(topic -> missing.add(topic.value()));
    long begun = System.nanoTime();
    long timeout = LISTED_WITHIN.toNanos();
    while (!missing.isEmpty() && System.nanoTime() - begun < timeout) {
      if (ended.isDone()) {
        throw new CancellationException("stopped while waiting for the stored topics");
      }
      if (missing.removeAll(Set.copyOf(lookup.topics()))) {
        long sofar = System.nanoTime() - begun;
        timeout =
            Math.min(LISTED_WITHIN.toNanos(), sofar + NEXT_LISTED_WITHIN.toNanos())
                + LISTING_PER_TOPIC.toNanos() * missing.size();
      } else {
        LockSupport.parkNanos(POLL_INTERVAL.toNanos() * (1 + stored.size() / TOPICS_PER_POLL));
      }
    }
    if (!missing.isEmpty()) {
      log.warn(
          "{} stored topics are not listed yet, such as {}; starting anyway. /lookup"
              + " lists each topic as soon as it has a leader",
          missing.size(),
          missing.iterator().next());
    }
  }

  void announce(ProducerInfo self) {
    if (self.tcpPort() > 0) { // the port is -1 for a Unix socket
      lookup.announce(self);
      lookupds.announce(self);
    }
  }

  /** Stops offering this node to consumers, except where a successor must be listed first. */
  void withdraw(boolean hasSuccessor) {
    lookup.withdraw();
    if (!hasSuccessor) {
      lookupds.close();
    }
  }

  /**
   * Disconnects from external nsqlookupds, but first gives the new leaders time to register this
   * node's former topics there. A consumer looks up its topic once as soon as it loses its
   * connection, and that lookup must find a node.
   */
  void leaveLookupds(boolean hasSuccessor) {
    if (hasSuccessor && !lookupds.addresses().isEmpty()) {
      var unused = Steps.endsWithin(REGISTERED_WITHIN, new CompletableFuture<>());
    }
    lookupds.close();
  }

  @Override
  public CompletionStage<Listing> of(TopicName topic) {
    if (isImporting.getAsBoolean()) { // an imported topic gets its channels from nsqd's files
      return CompletableFuture.completedFuture(Listing.NONE);
    }
    return settingsSync
        .whileCreating(topic, () -> retry(topic))
        .thenApply(listed -> listed.and(Listing.of(lookup.channelsElsewhere(topic))));
  }

  @Override
  public CompletionStage<Listing> retry(TopicName topic) {
    return cluster
        .syncRegistry() // a publish can arrive before startup has synced the registry
        .thenCompose(synced -> lookup.refresh(topic.value()))
        .thenCompose(fresh -> settingsSync.listing(topic, lookup.otherNodesWith(topic)))
        .thenCombine(external(topic), Listing::and);
  }

  private CompletionStage<Listing> external(TopicName topic) {
    return settings
            .broker()
            .tcpAddress()
            .isPath() // a node on a Unix socket does not use nsqlookupds
        ? CompletableFuture.completedFuture(Listing.NONE)
        : lookupds.listing(topic);
  }

  @Override
  public Optional<OtherNodes> otherNodes() {
    boolean areAny = !settings.store().store().isShared() && cluster.members().size() > 1;
    return areAny ? Optional.of(cancellations) : Optional.empty();
  }

  @Override
  public Duration retryTimeout() {
    return settings.lookup().lookupdRetryTimeout();
  }
}
