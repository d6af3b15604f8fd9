package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.Peers.Greeting;
import io.herald.cluster.membership.Peers.Heartbeat;
import io.herald.cluster.node.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Both ends of a link, with a tick of half a second and a timeout of three seconds. */
class HeartbeatsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final Greeting FIRST = greeting(1);
  private static final Greeting SECOND = greeting(2);

  private final Heartbeats sender = new Heartbeats(TIMEOUT, 0);
  private Heartbeats receiver = new Heartbeats(TIMEOUT, 0);
  private long now;

  @BeforeEach
  void exchangeTheFirstGreeting() {
    assertThat(receiver.receive(tick(FIRST, true).orElseThrow())).contains(FIRST);
    respond();
  }

  @Test
  void anUnchangedNodeSendsOnlyAVersionEachSecondAndPaddingEveryTen() {
    List<Heartbeat> sent = new ArrayList<>();
    for (int ticks = 0; ticks < 40; ticks++) {
      tick(FIRST, true).ifPresent(sent::add);
    }
    assertThat(sent).hasSize(20).allMatch(each -> each.greeting().isEmpty());
    assertThat(sent).allMatch(each -> receiver.receive(each).equals(Optional.of(FIRST)));
    assertThat(sent).filteredOn(each -> each.padding().isPresent()).hasSize(2);
  }

  @Test
  void aChangeIsSentAtOnceAndRepeatedUntilItIsConfirmed() {
    assertThat(tick(SECOND, true).orElseThrow().greeting()).contains(SECOND); // and lost
    respond();
    assertThat(receiver.receive(tick(SECOND, true).orElseThrow())).contains(SECOND);
    respond();
    assertThat(tick(SECOND, true)).isEmpty();
  }

  @Test
  void aHeartbeatDoesNotCountWithoutItsGreeting() {
    receiver = new Heartbeats(TIMEOUT, now);
    assertThat(tick(FIRST, true)).isEmpty();
    assertThat(receiver.receive(tick(FIRST, true).orElseThrow())).isEmpty();
    respond();
    assertThat(receiver.receive(tick(FIRST, true).orElseThrow())).contains(FIRST);

    var newer = new Heartbeat("", -1, 0, List.of(), Optional.empty(), Optional.empty());
    assertThat(receiver.receive(newer)).isEmpty();
  }

  @Test
  void onlyLargePacketsCanRestoreContact() {
    String padding = tick(FIRST, false).orElseThrow().padding().orElseThrow();
    assertThat(
            IntStream.range(4, padding.length())
                .mapToObj(end -> padding.substring(end - 4, end))
                .distinct()
                .count())
        .as("LZ4 would shorten repetitions of four bytes")
        .isGreaterThan(1400);
  }

  @Test
  void theGossipCountersAreRestoredFromTheirValues() {
    var status = new GossipRules.Status(7, "a:1", Map.of(7L, 10L, -3L, 20L, 5L, 30L));
    var constant = status.withCounters(List.of());
    assertThat(constant.counters()).containsOnlyKeys(7L, -3L, 5L).doesNotContainValue(10L);
    assertThat(constant.withCounters(status.counterValues())).isEqualTo(status);
  }

  private Optional<Heartbeat> tick(Greeting state, boolean isReachable) {
    now += Duration.ofMillis(500).toNanos();
    return sender.next(state, List.of(), isReachable, now);
  }

  private void respond() {
    assertThat(sender.receive(receiver.next(FIRST, List.of(), false, now).orElseThrow()))
        .isPresent();
  }

  private static Greeting greeting(long registry) {
    return new Greeting(
        new NodeId("akka://herald@a:1", 1),
        "1.0.0",
        Map.of(),
        ClusterView.NodeProfile.UNKNOWN,
        List.of(),
        0,
        GossipRules.Status.STOPPED,
        registry,
        false,
        List.of(),
        List.of(),
        false,
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }
}
