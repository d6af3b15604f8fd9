package io.herald.lookup.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.node.NodeId;
import io.herald.lookup.registry.Directory.NodeResponse;
import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The rules for queries, including those for clusters. */
class RegistryViewTest {
  private static final NodeId HERE = new NodeId("a", 1);
  private static final NodeId THERE = new NodeId("b", 2);
  private static final RegistryRules RULES = RegistryRules.DEFAULT;
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private final Replica here = new Replica(HERE, 8, RegistryParts.EMPTY);
  private final Replica there = new Replica(THERE, 8, RegistryParts.EMPTY);
  private final Map<Long, Instant> heard = new HashMap<>();
  private final Map<Integer, NodeId> leaders = new HashMap<>(); // by partition
  private Set<NodeId> members = Set.of(HERE, THERE);
  private Set<NodeId> serving = members;
  private RegistryRules rules = RULES;

  @Test
  void aProducerIsHiddenAfterTheInactivityTimeout() {
    connect(here, 1, "host", "t");
    heard.put(1L, START);
    Instant timeout = START.plus(RULES.inactiveProducerTimeout());
    assertThat(hosts("t", timeout)).containsExactly("host");
    assertThat(hosts("t", timeout.plusNanos(1))).isEmpty();
    assertThat(view().nodes(timeout.plusNanos(1))).isEmpty();
    assertThat(view().debug(timeout.plusNanos(1))).containsKeys("client::", "topic:t:");
  }

  @Test
  void registrationsInTheSameTopicAreLimitedUntilAProducerLeaves() {
    int limit = 8 * Replica.REGISTRATIONS_PER_ROW;
    for (int serial = 1; serial < limit; serial++) {
      connect(here, serial, "host" + serial, "t");
    }
    connect(here, limit, "last", "t");
    var known = new RegistryChange.Register(1, Registration.of(new TopicName("t")));
    var another = new RegistryChange.Register(1, Registration.of(new TopicName("u")));
    assertThat(here.apply(known, START)).isTrue();
    assertThat(here.apply(another, START)).isFalse();
    apply(here, new RegistryChange.Disconnect(limit));
    assertThat(here.apply(another, START)).isTrue();
  }

  @Test
  void aTombstoneExpiresAfterItsLifetime() {
    connect(here, 1, "host", "t");
    apply(here, new RegistryChange.TombstoneTopic("t", "host:4151"));
    Instant end = START.plus(RULES.tombstoneLifetime());
    assertThat(hosts("t", end.minusNanos(1))).isEmpty();
    assertThat(view().nodes(end.minusNanos(1)).get(0).tombstones()).containsExactly(true);
    assertThat(hosts("t", end)).containsExactly("host");
    assertThat(view().nodes(end).get(0).tombstones()).containsExactly(false);
  }

  @Test
  void aRemoteProducerIsHiddenOnlyWhenItsNodeReportsItInactive() {
    connect(there, 1, "host", "t");
    exchange();
    Instant muchLater = START.plus(Duration.ofDays(1));
    assertThat(hosts("t", muchLater)).containsExactly("host");
    ProducerInfo producer = there.parts().producer(new ProducerId(THERE, 1)).producer();
    there.write(1, new ProducerSlot.ProducerState(producer, START.toEpochMilli(), true), muchLater);
    exchange();
    assertThat(hosts("t", muchLater)).isEmpty();
  }

  @Test
  void producersOfANodeThatIsNotInTheClusterAreHiddenAndTheirRowsStay() {
    connect(there, 1, "host", "t");
    exchange();
    members = Set.of(HERE);
    assertThat(hosts("t", START)).isEmpty();
    assertThat(view().nodes(START)).isEmpty();
    assertThat(view().debug(START)).isEmpty();
    assertThat(view().topics()).containsExactly("t");
  }

  @Test
  void anNsqdAtTwoNodesIsListedOnceAndFallsBackToItsSecondConnection() {
    connect(here, 1, "host", "t");
    connect(there, 1, "host", "t");
    exchange();
    heard.put(1L, START);
    assertThat(hosts("t", START)).containsExactly("host");
    assertThat(view().nodes(START)).hasSize(1);
    Instant later = START.plus(RULES.inactiveProducerTimeout()).plusSeconds(1);
    assertThat(view().lookup("t", later).orElseThrow().producers())
        .extracting(ProducerInfo::remoteAddress)
        .containsExactly("b:1");
  }

  /** The nodes "one" (here) and "two" (there) share the topic t, which "two" leads. */
  private void shareStore() {
    rules = RULES.withSharedStore();
    apply(here, new RegistryChange.Connect(ProducerId.OWN_BROKER, producer("a:0", "one")));
    apply(there, new RegistryChange.Connect(ProducerId.OWN_BROKER, producer("b:0", "two")));
    store(there, "", layout(1));
    leaders.put(0, THERE);
    exchange();
  }

  private static TopicLayout layout(int partitions) {
    return new TopicLayout(partitions, partitions, false, false);
  }

  private static void store(Replica replica, String channel, TopicLayout layout) {
    apply(replica, new RegistryChange.Store(new Registration("t", channel), layout));
  }

  private List<List<String>> topicsByNode() {
    return view().nodes(START).stream().map(NodeResponse::topics).toList();
  }

  @Test
  void aStoredTopicAlwaysHasANode() {
    shareStore();
    assertThat(forConsumers(Set.of(), 1)).containsExactly("two");
    assertThat(forConsumers(Set.of(), 2)).as("standby=true").containsExactly("one", "two");
    assertThat(forConsumers(Set.of(HERE), 2)).as("the standby is stopping").containsExactly("two");
    assertThat(forConsumers(Set.of(THERE), 1)).as("paused").containsExactly("one");
    assertThat(forConsumers(members, 1)).as("all seem to reject").containsExactly("one", "two");
    serving = Set.of(HERE);
    assertThat(forConsumers(Set.of(), 1)).as("unreachable").containsExactly("one");
    members = serving;
    here.members(members);
    here.settle(Long.MAX_VALUE);
    assertThat(forConsumers(Set.of(), 1)).as("removed").containsExactly("one");
    leaders.clear();
    assertThat(publishHosts("t")).as("no leader").containsExactly("one");
    assertThat(topicsByNode()).isEqualTo(List.of(List.of("t")));
  }

  @Test
  void aLeadershipChangeWritesNothing() {
    shareStore();
    store(there, "c", TopicLayout.UNKNOWN);
    apply(
        there,
        new RegistryChange.Register(ProducerId.OWN_BROKER, new Registration("t", "e#ephemeral")));
    exchange();
    leaders.put(0, HERE);
    assertThat(forConsumers(Set.of(), 1)).containsExactly("one");
    assertThat(topicsByNode()).isEqualTo(List.of(List.of("t"), List.of()));
    apply(here, new RegistryChange.Found("t"));
    store(here, "", layout(1));
    store(here, "c", TopicLayout.UNKNOWN);
    assertThat(here.takeWritten()).isEmpty();
  }

  @Test
  void theLeadersOfAddedPartitionsAreListed() {
    shareStore();
    leaders.put(1, HERE);
    store(there, "", layout(2));
    exchange();
    assertThat(forConsumers(Set.of(), 1)).containsExactly("one", "two");
    assertThat(view().partitions("t", HERE))
        .contains(new PartitionMap.Partitions(2, 2, false, List.of(1)));
  }

  @Test
  void aDeletedTopicIsListedOnlyAtAnNsqdThatHasIt() {
    shareStore();
    connect(here, 1, "nsqd", "t");
    apply(here, new RegistryChange.Absent("t"));
    apply(here, new RegistryChange.Found("t")); // from a listing before the deletion
    assertThat(forConsumers(Set.of(), 2)).containsExactly("nsqd");
  }

  @Test
  void onlyTheLeaderRestoresATopicThatACutOffNodeHasNeverSeen() {
    shareStore();
    int index = RegistryParts.index("t");
    RegistryPart before = here.parts().part(index);
    here.merge(index, new RegistryPart(START.plusSeconds(1).toEpochMilli(), Map.of(), Map.of()));
    here.restoreStored(index, before, topic -> false, START);
    assertThat(view().topics()).isEmpty();
    here.restoreStored(index, before, topic -> true, START);
    assertThat(view().partitions("t", THERE)).isPresent();
  }

  @Test
  void aFormerLeaderStaysInExternalLookupsUntilTheNextOneCanHaveRegistered() {
    shareStore();
    Set<Integer> shards = new HashSet<>();
    Set<Registration> external = new HashSet<>();
    LedTopics led = new LedTopics(HERE, here::parts, () -> shards, () -> 2, key -> key.partition());
    led.update(0, external::add, external::remove);
    assertThat(external).isEmpty();
    shards.add(0);
    led.update(0, external::add, external::remove);
    assertThat(external).containsExactly(new Registration("t", ""));
    shards.clear();
    store(here, "c", TopicLayout.UNKNOWN);
    led.update(LedTopics.OVERLAP.toNanos(), external::add, external::remove);
    assertThat(external).hasSize(2);
    led.update(LedTopics.OVERLAP.toNanos() + 1, external::add, external::remove);
    assertThat(external).isEmpty();
  }

  @Test
  void aTopicThatIsSplitOffLeavesExternalLookupsAfterTheOverlap() {
    shareStore();
    var count = new AtomicInteger(1);
    Set<Registration> external = new HashSet<>();
    var led = new LedTopics(HERE, here::parts, () -> Set.of(0), count::get, key -> count.get() - 1);
    led.update(0, external::add, external::remove);
    count.set(2);
    store(here, "c", TopicLayout.UNKNOWN);
    led.update(0, external::add, external::remove);
    assertThat(external).hasSize(2);
    led.update(LedTopics.OVERLAP.toNanos() + 1, external::add, external::remove);
    assertThat(external).isEmpty();
  }

  @Test
  void aNewTopicInASharedStoreInheritsNoChannelsFromADeletedOne() {
    rules = RULES.withSharedStore();
    here.members(members);
    there.members(members);
    Registration topic = new Registration("t", "");
    shareStore();
    store(there, "old", TopicLayout.UNKNOWN);
    exchange();
    apply(there, new RegistryChange.Unregister(ProducerId.OWN_BROKER, topic));
    apply(there, new RegistryChange.Purge(topic));
    assertThat(view().channelsElsewhere(new TopicName("t"))).as("before gossip").isEmpty();
    exchange();
    assertThat(view().channelsElsewhere(new TopicName("t"))).isEmpty();
    assertThat(view().isRemovedSince(topic, START.minusSeconds(1))).isTrue();
    assertThat(view().isRemovedSince(topic, START.plusSeconds(1))).isFalse();
    apply(there, new RegistryChange.Create(new Registration("t", "old")));
    exchange();
    assertThat(view().channelsElsewhere(new TopicName("t"))).hasSize(1);
    assertThat(forConsumers(Set.of(), 2)).as("a consumer would create it").isEmpty();
  }

  @Test
  void anEphemeralRowIsRemovedWithItsLastProducerOnAnyNode() {
    connect(here, 1, "one", "e#ephemeral");
    connect(there, 1, "two", "e#ephemeral");
    exchange();
    apply(here, new RegistryChange.Disconnect(1));
    exchange();
    assertThat(view().topics()).containsExactly("e#ephemeral");
    apply(there, new RegistryChange.Disconnect(1));
    exchange();
    assertThat(view().topics()).isEmpty();
  }

  @Test
  void anEphemeralRowThatBothNodesLeftConcurrentlyIsCleanedUp() {
    connect(here, 1, "one", "e#ephemeral");
    connect(there, 1, "two", "e#ephemeral");
    exchange();
    apply(here, new RegistryChange.Disconnect(1));
    apply(there, new RegistryChange.Disconnect(1));
    exchange();
    assertThat(view().topics()).as("each saw the other's").containsExactly("e#ephemeral");
    Instant later = START.plus(RULES.settleAfter());
    here.tidy(START.toEpochMilli() + 1_000, later);
    assertThat(view().topics()).isEmpty();
  }

  @Test
  void aRegistrationSurvivesAnEarlierDeleteThatItHasNotSeen() {
    connect(here, 1, "one", "t");
    exchange();
    apply(there, new RegistryChange.DeleteTopic("t"));
    here.apply(new RegistryChange.Connect(2, producer("a:2", "two")), START.plusMillis(5));
    here.apply(new RegistryChange.Register(2, new Registration("t", "")), START.plusMillis(5));
    exchange();
    assertThat(hosts("t", START)).as("one went with the topic").containsExactly("two");
    assertThat(there.producersOf("t", "")).hasSize(1);
  }

  @Test
  void publishersAreSentOnlyToServingNodes() {
    connect(here, 1, "one", "t");
    connect(there, 1, "two", "t");
    exchange();
    heard.put(1L, START);
    assertThat(publishHosts("t")).containsExactly("one", "two");
    serving = Set.of(HERE);
    assertThat(publishHosts("t")).containsExactly("one");
    assertThat(hosts("t", START)).as("consumers may still find it").containsExactly("one", "two");
    apply(here, new RegistryChange.TombstoneTopic("t", "one:4151"));
    assertThat(publishHosts("t")).isEmpty();
    assertThat(view().whereToPublish("unknown", START, Set.of())).isEmpty();
  }

  private List<String> publishHosts(String topic) {
    return view().whereToPublish(topic, START, Set.of()).orElseThrow().producers().stream()
        .map(ProducerInfo::broadcastAddress)
        .toList();
  }

  @Test
  void aNewTopicStartsWithItsDurableChannelsFromOtherNodes() {
    connect(there, 1, "host", "t");
    apply(there, new RegistryChange.Register(1, new Registration("t", "busy")));
    apply(there, new RegistryChange.Register(1, new Registration("t", "passing#ephemeral")));
    apply(there, new RegistryChange.Create(new Registration("t", "by-hand")));
    apply(there, new RegistryChange.Create(new Registration("other", "ch")));
    exchange();
    assertThat(elsewhere("t")).containsExactlyInAnyOrder("busy", "by-hand");
    apply(there, new RegistryChange.Disconnect(1));
    exchange();
    assertThat(elsewhere("t")).as("its consumers may return").contains("busy");
    apply(there, new RegistryChange.DeleteChannel("t", "busy"));
    exchange();
    assertThat(elsewhere("t")).containsExactly("by-hand");
  }

  @Test
  void aLocallyDeletedChannelReturnsOnlyIfItExistsElsewhereOrIsRecreated() {
    long own = ProducerId.OWN_BROKER;
    connect(here, own, "host", "t");
    apply(here, new RegistryChange.Register(own, new Registration("t", "only-here")));
    apply(here, new RegistryChange.Register(own, new Registration("t", "shared")));
    exchange();
    connect(there, 1, "other", "t");
    apply(there, new RegistryChange.Register(1, new Registration("t", "shared")));
    exchange();
    assertThat(elsewhere("t")).as("asked before the deletion is known").containsExactly("shared");
    apply(here, new RegistryChange.Retire(new Registration("t", "")));
    here.tidy(0, START);
    assertThat(view().channels("t")).containsExactly("shared");
    assertThat(elsewhere("t")).containsExactly("shared");
    apply(here, new RegistryChange.Create(new Registration("t", "only-here")));
    assertThat(elsewhere("t")).containsExactlyInAnyOrder("only-here", "shared");
  }

  @Test
  void aTopicThatTwoNodesDeleteConcurrentlyDisappearsUntilItIsRecreated() {
    connect(here, ProducerId.OWN_BROKER, "one", "t");
    connect(there, ProducerId.OWN_BROKER, "two", "t");
    exchange();
    apply(here, new RegistryChange.Retire(new Registration("t", "")));
    apply(there, new RegistryChange.Retire(new Registration("t", "")));
    assertThat(view().topics()).as("it still seems to be there").containsExactly("t");
    exchange();
    assertThat(view().topics()).isEmpty();
    assertThat(view().lookup("t", START)).isEmpty();
    apply(there, new RegistryChange.Create(new Registration("t", "")));
    exchange();
    assertThat(view().topics()).containsExactly("t");
  }

  @Test
  void aDeletionDoesNotHideATopicThatAnUnreachableNodeHas() {
    connect(there, ProducerId.OWN_BROKER, "two", "t");
    connect(here, ProducerId.OWN_BROKER, "one", "t");
    here.apply(new RegistryChange.Retire(new Registration("t", "")), START.plusSeconds(1));
    assertThat(view().topics()).isEmpty();
    exchange();
    here.removeRetired(Long.MAX_VALUE, START.plusSeconds(2));
    assertThat(view().topics()).containsExactly("t");
    assertThat(hosts("t", START)).containsExactly("two");
  }

  private List<String> elsewhere(String topic) {
    return view().channelsElsewhere(new TopicName(topic)).stream().map(ChannelName::value).toList();
  }

  @Test
  void aFullRegistryAcceptsOnlyExistingRows() {
    for (int i = 0; i < 8; i++) {
      connect(here, i + 1, "host" + i, "t" + i);
    }
    assertThat(apply(here, new RegistryChange.Create(new Registration("more", "")))).isFalse();
    assertThat(apply(here, new RegistryChange.Register(1, new Registration("t0", "c")))).isFalse();
    assertThat(apply(here, new RegistryChange.Register(1, new Registration("t5", "")))).isTrue();
    apply(here, new RegistryChange.DeleteTopic("t7"));
    assertThat(apply(here, new RegistryChange.Create(new Registration("more", "")))).isTrue();
  }

  @Test
  void aRegistrationAfterADisconnectIsRejected() {
    connect(here, 1, "host", "t");
    apply(here, new RegistryChange.Disconnect(1));
    assertThat(apply(here, new RegistryChange.Register(1, new Registration("t", "")))).isFalse();
    assertThat(here.producersOf("t", "")).isEmpty();
  }

  @Test
  void removalMarkersMustOutliveTombstones() {
    assertThatThrownBy(
            () ->
                new RegistryRules(
                    Duration.ofSeconds(300),
                    Duration.ofMinutes(10),
                    Duration.ofSeconds(60),
                    Duration.ofMinutes(10),
                    1,
                    false))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("settleAfter");
    assertThat(RegistryRules.of(Duration.ofSeconds(1), Duration.ofHours(1)).settleAfter())
        .isEqualTo(Duration.ofHours(2));
  }

  private List<String> hosts(String topic, Instant now) {
    return addresses(view().lookup(topic, now));
  }

  private List<String> forConsumers(Set<NodeId> rejecting, int wanted) {
    return addresses(view().whereToConsume("t", START, rejecting, wanted));
  }

  private static List<String> addresses(Optional<TopicResponse> answer) {
    return answer.orElseThrow().producers().stream().map(ProducerInfo::broadcastAddress).toList();
  }

  private RegistryView view() {
    return new RegistryView(
        here.parts(),
        new RegistryMembers.Nodes(HERE, members, serving),
        Map.copyOf(heard),
        rules,
        key -> Optional.ofNullable(leaders.get(key.partition())).map(NodeId::address));
  }

  private void connect(Replica replica, long serial, String host, String topic) {
    String remote = (replica.equals(here) ? "a:" : "b:") + serial;
    apply(replica, new RegistryChange.Connect(serial, producer(remote, host)));
    apply(replica, new RegistryChange.Register(serial, new Registration(topic, "")));
  }

  private static ProducerInfo producer(String remote, String host) {
    return new ProducerInfo(remote, "h", host, 4150, 4151, "1.3.0", "", "");
  }

  private static boolean apply(Replica replica, RegistryChange change) {
    return replica.apply(change, START);
  }

  private void exchange() {
    here.members(members);
    there.members(members);
    Map<Integer, RegistryPart> heres = here.takeWritten();
    there.takeWritten().forEach(here::merge);
    heres.forEach(there::merge);
  }
}
