package io.herald.lookup.registry;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeId;
import io.herald.config.Endpoint;
import io.herald.lookup.registry.Directory.DebugResponse;
import io.herald.lookup.registry.Directory.NodeResponse;
import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * An immutable snapshot of the registry, with nsqlookupd's query semantics. HTTP threads read it
 * directly instead of sending a message to the {@link Registry}. Lists are sorted so that all nodes
 * return the same response; nsqlookupd's order is random.
 *
 * <p>An nsqd may be connected to several nodes. Responses list it once, using its connection to the
 * first of these nodes in node order.
 */
public final class RegistryView {
  /** The number of nodes for a client that wants a standby. */
  static final int WITH_STANDBY = 2;

  private final RegistryParts parts;
  private final RegistryMembers.Nodes nodes;
  private final Map<Long, Instant> heard;
  private final RegistryRules rules;
  private final Function<TopicOrPartition, Optional<String>> leaders;
  private volatile TopicIndex index; // null until first used

  /**
   * {@code heard} has the time of each local producer's last PING, by serial. {@code leaders}
   * returns the current {@link NodeId#address} of a partition's leader.
   */
  RegistryView(
      RegistryParts parts,
      RegistryMembers.Nodes nodes,
      Map<Long, Instant> heard,
      RegistryRules rules,
      Function<TopicOrPartition, Optional<String>> leaders) {
    this.leaders = leaders;
    this.parts = parts;
    this.nodes = nodes;
    this.heard = heard;
    this.rules = rules;
  }

  RegistryParts parts() {
    return parts;
  }

  /** The producers that have a topic; empty if there is no such topic. */
  public Optional<TopicResponse> lookup(String topic, Instant now) {
    return answer(topic, listed(topic, now));
  }

  /** {@code GET /lookup}. With a shared store, the Herald nodes are those of {@link #brokers}. */
  Optional<TopicResponse> whereToConsume(
      String topic, Instant now, Set<NodeId> unavailable, int wanted) {
    return answer(topic, chosen(topic, now, unavailable, wanted));
  }

  /** {@code GET /lookup?access=w}: excludes producers on nodes that are down or stopping. */
  Optional<TopicResponse> whereToPublish(String topic, Instant now, Set<NodeId> unavailable) {
    Set<ProducerId> chosen = chosen(topic, now, unavailable, WITH_STANDBY);
    chosen.removeIf(id -> !nodes.serving().contains(id.owner()));
    return answer(topic, chosen);
  }

  private Set<ProducerId> chosen(String topic, Instant now, Set<NodeId> unavailable, int wanted) {
    Set<ProducerId> chosen = listed(topic, now);
    if (rules.everyNodeServes()) {
      chosen.removeIf(ProducerId::isBroker);
      chosen.addAll(brokers(topic, now, unavailable, wanted));
    }
    return chosen;
  }

  /**
   * The Herald nodes for a topic in a shared store: its leaders that accept clients, and standbys
   * if these are fewer than {@code wanted}. If no node accepts clients, returns all, because some
   * may only be slow. Empty if the topic does not exist, because a consumer would create it.
   *
   * @param unavailable nodes that do not accept clients, although the cluster may not have detected
   *     that yet
   */
  List<ProducerId> brokers(String topic, Instant now, Set<NodeId> unavailable, int wanted) {
    TopicRows rows = parts.topic(topic);
    if (!rows.isStored() && rows.producers(TopicRows.TOPIC, ProducerId::isBroker).isEmpty()) {
      return List.of();
    }
    List<ProducerId> chosen = new ArrayList<>(listed(topic, now));
    chosen.removeIf(id -> !isServingBroker(id) || unavailable.contains(id.owner()));
    // This node is known to be alive. Beside a leader, all nodes must choose the same standby.
    ProducerId first = chosen.isEmpty() ? ProducerId.broker(nodes.self()) : chosen.get(0);
    List<ProducerId> standbys =
        nodes.serving().stream()
            .map(ProducerId::broker)
            .filter(id -> isPresent(id) && !chosen.contains(id) && !hasTombstone(topic, id, now))
            .sorted(
                Comparator.comparing((ProducerId id) -> id.compareTo(first) < 0)
                    .thenComparing(Comparator.naturalOrder()))
            .toList();
    standbys.stream()
        .filter(id -> !unavailable.contains(id.owner()))
        .limit(Math.max(0, wanted - chosen.size()))
        .forEach(chosen::add);
    return chosen.isEmpty() ? standbys : chosen;
  }

  /** The producers in a row, with the stamps after which tombstones apply to them. */
  private Map<ProducerId, Long> producersOf(String topic, String row) {
    TopicRows rows = parts.topic(topic);
    Map<ProducerId, Long> producers = rows.producers(row, this::isPresent);
    if (rows.life(row).isStored()) {
      producers.keySet().removeIf(ProducerId::isBroker); // registered with an ephemeral channel
      leadersOf(topic).forEach(id -> producers.put(id, rows.life(row).removed()));
    }
    return producers;
  }

  private List<ProducerId> leadersOf(String topic) {
    Set<String> addresses =
        parts
            .topic(topic)
            .layout()
            .keys(topic)
            .map(leaders)
            .flatMap(Optional::stream)
            .collect(Collectors.toSet());
    return nodes.members().stream()
        .filter(node -> addresses.contains(node.address()))
        .map(ProducerId::broker)
        .filter(this::isPresent)
        .toList();
  }

  /** A topic's partitions and those that a node leads; empty unless the registry has its layout. */
  Optional<PartitionMap.Partitions> partitions(String topic, NodeId node) {
    TopicLayout layout = parts.topic(topic).layout();
    if (!parts.topic(topic).isStored() || !layout.isKnown()) {
      return Optional.empty();
    }
    List<Integer> led =
        layout
            .keys(topic)
            .filter(key -> leaders.apply(key).equals(Optional.of(node.address())))
            .map(TopicOrPartition::partition)
            .toList();
    return Optional.of(
        new PartitionMap.Partitions(
            layout.partitions(), layout.keyPartitions(), layout.isOrdered(), led));
  }

  /** The Herald node of a listed producer; empty for an nsqd, and for a node that is down. */
  Optional<NodeId> nodeOf(ProducerInfo listed) {
    return nodes.serving().stream()
        .map(ProducerId::broker)
        .filter(id -> isPresent(id) && producer(id).clientAddress().equals(listed.clientAddress()))
        .map(ProducerId::owner)
        .findFirst();
  }

  /** Tests whether a listed producer is a node of this cluster, rather than a registered nsqd. */
  Predicate<ProducerInfo> isNode() {
    Set<String> addresses =
        presentProducers().stream()
            .filter(ProducerId::isBroker)
            .map(id -> producer(id).clientAddress())
            .collect(Collectors.toSet());
    return listed -> addresses.contains(listed.clientAddress());
  }

  private boolean isServingBroker(ProducerId id) {
    return id.isBroker() && nodes.serving().contains(id.owner());
  }

  private Set<ProducerId> listed(String topic, Instant now) {
    TopicRows rows = parts.topic(topic);
    Set<ProducerId> listed = new TreeSet<>();
    producersOf(topic, TopicRows.TOPIC)
        .forEach(
            (id, registered) -> {
              if (isActive(id, now) && !isTombstoned(rows.tombstone(id, registered), now)) {
                listed.add(id);
              }
            });
    return listed;
  }

  private Optional<TopicResponse> answer(String topic, Set<ProducerId> listed) {
    if (!parts.topic(topic).isShown(TopicRows.TOPIC, this::isPresent)) {
      return Optional.empty();
    }
    NavigableMap<ProducerId, ProducerInfo> found = new TreeMap<>();
    listed.forEach(id -> found.put(id, producer(id)));

    List<ProducerInfo> producers = eachOnce(found).values().stream().toList();
    return Optional.of(new TopicResponse(channels(topic), producers));
  }

  /**
   * Whether a producer has been tombstoned for a topic since the topic was last deleted from the
   * registry.
   */
  boolean hasTombstone(String topic, ProducerId id, Instant now) {
    TopicRows rows = parts.topic(topic);
    return isTombstoned(rows.tombstone(id, rows.life(TopicRows.TOPIC).removed()), now);
  }

  /** Whether a topic or channel was removed after this time and has not been listed again. */
  boolean isRemovedSince(Registration registration, Instant time) {
    TopicRows.RowLife life = parts.topic(registration.topic()).life(registration.channel());
    return !life.isLive() && life.removed() > time.toEpochMilli();
  }

  private TopicIndex index() {
    if (index == null) { // two threads may both compute it
      index = TopicIndex.of(parts, this::isPresent);
    }
    return index;
  }

  /** Whether a topic of this node's broker is listed as such. */
  boolean isOwn(TopicName topic) {
    TopicRows rows = parts.topic(topic.value());
    return (rules.everyNodeServes() && !topic.isEphemeral())
        ? rows.isStored()
        : rows.isRegistered(ProducerId.broker(nodes.self()), TopicRows.TOPIC);
  }

  /** {@code GET /topics}, sorted. */
  public List<String> topics() {
    return index().topics();
  }

  /** {@code GET /channels}, sorted; empty for an unknown topic. */
  public List<String> channels(String topic) {
    TopicRows rows = parts.topic(topic);
    return rows.rows().keySet().stream()
        .filter(row -> !row.isEmpty() && rows.isShown(row, this::isPresent))
        .sorted()
        .toList();
  }

  /**
   * The non-ephemeral channels of a topic that exist on other nodes. Channels without producers are
   * included unless a broker deleted them, because their node may be down or they may have been
   * created over HTTP.
   */
  Set<ChannelName> channelsElsewhere(TopicName topic) {
    TopicRows rows = parts.topic(topic.value());
    return channels(topic.value()).stream()
        .filter(channel -> !TopicRows.isEphemeral(topic.value(), channel))
        .filter(channel -> isElsewhere(Registration.of(topic, new ChannelName(channel)), rows))
        .map(ChannelName::new)
        .collect(Collectors.toUnmodifiableSet());
  }

  List<String> otherNodesWith(TopicName topic) {
    return producersOf(topic.value(), TopicRows.TOPIC).keySet().stream()
        .filter(id -> id.isBroker() && !id.owner().equals(nodes.self()))
        .map(id -> id.owner().address())
        .sorted()
        .toList();
  }

  private boolean isElsewhere(Registration registration, TopicRows rows) {
    ProducerId own = ProducerId.broker(nodes.self());
    String row = registration.channel();
    if (rules.everyNodeServes()) {
      // The topic is new to all Herald nodes. Their entries belong to a deleted topic whose removal
      // has not been replicated here yet.
      long added = rows.life(row).added();
      boolean isFromBroker =
          rows.life(row).stored() == added
              || rows.producers(row, ProducerId::isBroker).containsValue(added);
      return !isFromBroker || !rows.producers(row, id -> !id.isBroker() && isPresent(id)).isEmpty();
    }
    boolean isOwn = rows.isRegistered(own, row); // only while the broker is deleting it
    return !isOwn || !rows.producers(row, id -> !id.equals(own) && isPresent(id)).isEmpty();
  }

  /** The active producers, including tombstoned ones. */
  List<ProducerInfo> producers(Instant now) {
    return List.copyOf(active(now, id -> true).values());
  }

  /** The source IP addresses of the nsqds that are connected to this node. */
  Set<String> nsqdAddresses() {
    return presentProducers().stream()
        .filter(id -> id.owner().equals(nodes.self()) && !id.isBroker())
        .map(id -> Endpoint.parse(parts.producer(id).producer().remoteAddress()).host())
        .collect(Collectors.toSet());
  }

  private NavigableMap<ProducerId, ProducerInfo> active(
      Instant now, Predicate<ProducerId> isWanted) {
    NavigableMap<ProducerId, ProducerInfo> active = new TreeMap<>();
    presentProducers().stream()
        .filter(id -> isActive(id, now) && isWanted.test(id))
        .forEach(id -> active.put(id, producer(id)));
    return eachOnce(active);
  }

  /** {@code GET /nodes}: the active producers, including tombstoned ones. */
  public List<NodeResponse> nodes(Instant now) {
    return nodes(now, id -> true);
  }

  /** {@code GET /nodes?access=w}: excludes producers on nodes that are down or stopping. */
  List<NodeResponse> nodesToPublish(Instant now) {
    return nodes(now, id -> nodes.serving().contains(id.owner()));
  }

  private List<NodeResponse> nodes(Instant now, Predicate<ProducerId> isWanted) {
    List<NodeResponse> nodes = new ArrayList<>();
    Map<ProducerId, List<TopicIndex.Produced>> stored = storedTopics(now);
    active(now, isWanted)
        .forEach(
            (id, producer) -> {
              List<TopicIndex.Produced> topics = new ArrayList<>(index().of(id));
              if (topics.addAll(stored.getOrDefault(id, List.of()))) {
                topics.sort(Comparator.comparing(TopicIndex.Produced::topic));
              }
              nodes.add(
                  new NodeResponse(
                      producer,
                      topics.stream().map(TopicIndex.Produced::topic).toList(),
                      topics.stream().map(topic -> isTombstoned(topic.tombstone(), now)).toList()));
            });
    return nodes;
  }

  /** The topics of the shared store by leader. A topic whose leaders have left is on a standby. */
  private Map<ProducerId, List<TopicIndex.Produced>> storedTopics(Instant now) {
    Map<ProducerId, List<TopicIndex.Produced>> byNode = new HashMap<>();
    for (String topic : rules.everyNodeServes() ? topics() : List.<String>of()) {
      TopicRows rows = parts.topic(topic);
      if (rows.isStored()) {
        List<ProducerId> led = leadersOf(topic);
        long removed = rows.life(TopicRows.TOPIC).removed();
        for (ProducerId id : led.isEmpty() ? brokers(topic, now, Set.of(), 1) : led) {
          byNode
              .computeIfAbsent(id, any -> new ArrayList<>())
              .add(new TopicIndex.Produced(topic, rows.tombstone(id, removed)));
        }
      }
    }
    return byNode;
  }

  /** {@code GET /debug}: each row that has producers, as {@code category:key:subkey}. */
  public NavigableMap<String, List<DebugResponse>> debug(Instant now) {
    NavigableMap<String, List<DebugResponse>> rows = new TreeMap<>();
    for (ProducerId id : presentProducers()) {
      DebugResponse answer = new DebugResponse(producer(id), lastUpdate(id, now), Optional.empty());
      rows.computeIfAbsent("client::", any -> new ArrayList<>()).add(answer);
    }
    for (RegistryPart part : parts.all()) {
      part.topics()
          .forEach(
              (name, topic) -> topic.rows().keySet().forEach(row -> debug(name, row, now, rows)));
    }
    return rows;
  }

  private void debug(String name, String row, Instant now, Map<String, List<DebugResponse>> rows) {
    TopicRows topic = parts.topic(name);
    String key = row.isEmpty() ? "topic:" + name + ":" : "channel:" + name + ":" + row;
    List<DebugResponse> answers = new ArrayList<>();
    new TreeMap<>(producersOf(name, row))
        .forEach(
            (id, registered) -> {
              TopicRows.Tombstone tombstone =
                  row.isEmpty() ? topic.tombstone(id, registered) : null;
              answers.add(
                  new DebugResponse(
                      producer(id),
                      lastUpdate(id, now),
                      Optional.ofNullable(tombstone)
                          .map(set -> Instant.ofEpochMilli(set.atMillis()))));
            });
    if (!answers.isEmpty()) {
      rows.put(key, answers);
    }
  }

  private Set<ProducerId> presentProducers() {
    Set<ProducerId> present = new TreeSet<>();
    for (RegistryPart part : parts.all()) {
      part.producers()
          .forEach(
              (owner, slot) -> {
                for (long serial : slot.producers().keySet()) {
                  present.add(new ProducerId(owner, serial));
                }
              });
    }
    present.removeIf(id -> !isPresent(id));
    return present;
  }

  /**
   * Omits duplicate registrations of the same broker. A broker may have registered with another
   * node or, if it was started with nsqd flags, with its own node.
   */
  private static NavigableMap<ProducerId, ProducerInfo> eachOnce(
      NavigableMap<ProducerId, ProducerInfo> all) {
    Map<String, ProducerId> firstIds = new HashMap<>();
    NavigableMap<ProducerId, ProducerInfo> once = new TreeMap<>();
    all.forEach(
        (id, producer) -> {
          ProducerId first = firstIds.putIfAbsent(producer.clientAddress(), id);
          if (first == null
              || (first.owner().equals(id.owner()) && first.serial() != ProducerId.OWN_BROKER)) {
            once.put(id, producer);
          }
        });
    return once;
  }

  private ProducerInfo producer(ProducerId id) {
    return parts.producer(id).producer();
  }

  private boolean isPresent(ProducerId id) {
    return nodes.isMember(id.owner()) && parts.producer(id) != null;
  }

  private boolean isTombstoned(TopicRows.Tombstone tombstone, Instant now) {
    return tombstone != null
        && Duration.between(Instant.ofEpochMilli(tombstone.atMillis()), now)
                .compareTo(rules.tombstoneLifetime())
            < 0;
  }

  /**
   * Whether a producer is active. Its own node has the time of the last PING; other nodes rely on
   * the replicated flag.
   */
  private boolean isActive(ProducerId id, Instant now) {
    if (!id.owner().equals(nodes.self())) {
      return !parts.producer(id).silent();
    }
    Duration silence = Duration.between(lastUpdate(id, now), now);
    return silence.compareTo(rules.inactiveProducerTimeout()) <= 0;
  }

  private Instant lastUpdate(ProducerId id, Instant now) {
    if (id.serial() == ProducerId.OWN_BROKER) {
      return now; // this node's broker is active by definition
    }
    Instant replicated = Instant.ofEpochMilli(parts.producer(id).lastSeenMillis());
    return id.owner().equals(nodes.self())
        ? heard.getOrDefault(id.serial(), replicated)
        : replicated;
  }

  /** An index over all topics, computed at most once per snapshot. */
  record TopicIndex(List<String> topics, Map<ProducerId, List<Produced>> produced) {

    /** A topic that a producer has registered; the tombstone may be null. */
    record Produced(String topic, TopicRows.Tombstone tombstone) {}

    static TopicIndex of(RegistryParts parts, Predicate<ProducerId> isPresent) {
      Map<String, TopicRows> listed = new HashMap<>();
      for (RegistryPart part : parts.all()) {
        part.topics()
            .forEach(
                (name, rows) -> {
                  if (rows.isShown(TopicRows.TOPIC, isPresent)) {
                    listed.put(name, rows);
                  }
                });
      }
      List<String> topics = listed.keySet().stream().sorted().toList();
      Map<NodeId, Map<Long, List<Produced>>> byOwner = new HashMap<>();
      topics.forEach(name -> index(name, listed.get(name), byOwner));
      Map<ProducerId, List<Produced>> produced = new HashMap<>();
      byOwner.forEach(
          (owner, bySerial) ->
              bySerial.forEach((serial, own) -> produced.put(new ProducerId(owner, serial), own)));
      return new TopicIndex(topics, produced);
    }

    private static void index(
        String name, TopicRows rows, Map<NodeId, Map<Long, List<Produced>>> byOwner) {
      long removed = rows.life(TopicRows.TOPIC).removed();
      rows.slots()
          .forEach(
              (owner, slot) -> {
                Map<Long, List<Produced>> bySerial =
                    byOwner.computeIfAbsent(owner, any -> new TreeMap<>());
                slot.producers(TopicRows.TOPIC)
                    .forEach(
                        (serial, stamp) -> {
                          if (stamp > removed
                              && !(serial == ProducerId.OWN_BROKER && rows.isStored())) {
                            TopicRows.Tombstone tombstone =
                                rows.tombstones().isEmpty()
                                    ? null
                                    : rows.tombstone(new ProducerId(owner, serial), stamp);
                            bySerial
                                .computeIfAbsent(serial, any -> new ArrayList<>())
                                .add(new Produced(name, tombstone));
                          }
                        });
              });
    }

    List<Produced> of(ProducerId id) {
      return produced.getOrDefault(id, List.of());
    }
  }
}
