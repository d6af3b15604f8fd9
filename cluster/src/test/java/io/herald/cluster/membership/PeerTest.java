package io.herald.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.node.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** When a node counts as reachable, with a timeout of three seconds. */
@Tag("fast")
class PeerTest {
  private static final NodeId SELF = new NodeId("akka://herald@self:1", 1);
  private static final NodeId OTHER = new NodeId("akka://herald@other:1", 2);

  private final Peer peer = new Peer(null, false, null, Duration.ofSeconds(3), 0);

  @Test
  void aPunctualPeerGetsTheConfiguredTimeout() {
    greetAt(0, 1, 2);
    assertThat(peer.isHeard(seconds(5))).isTrue();
    assertThat(peer.isHeard(seconds(6))).isFalse();
  }

  @Test
  void aSlowPeerGetsMoreTimeForAWhile() {
    greetAt(0, 5, 6);
    assertThat(peer.isHeard(seconds(16))).isTrue();
    assertThat(peer.isHeard(seconds(17))).isFalse();
    for (int second = 7; second <= 40; second++) {
      greetAt(second);
    }
    assertThat(peer.isHeard(seconds(44))).isFalse();
  }

  @Test
  void anOutageDoesNotDelayTheNextDetection() {
    greetAt(0, 20);
    assertThat(peer.isHeard(seconds(24))).isFalse();
  }

  @Test
  void contactIsTwoWayOnlyIfThePeerHearsThisIncarnation() {
    greet(List.of(), SELF.incarnation(), 0);
    assertThat(peer.hears(SELF)).isFalse();
    greet(List.of(SELF.address()), SELF.incarnation() + 1, 0);
    assertThat(peer.hears(SELF)).isFalse();
    greetAt(0);
    assertThat(peer.hears(SELF)).isTrue();
  }

  private void greetAt(int... times) {
    for (int second : times) {
      greet(List.of(SELF.address()), SELF.incarnation(), second);
    }
  }

  private void greet(List<String> hears, long seenRun, int second) {
    var profile = ClusterView.NodeProfile.UNKNOWN;
    peer.greeted(
        new Peers.Greeting(
            OTHER, "1.0.0", Map.of(), profile, hears, 0, seenRun, 0, false, false, List.of()),
        SELF,
        seconds(second));
  }

  private static long seconds(int count) {
    return Duration.ofSeconds(count).toNanos();
  }
}
