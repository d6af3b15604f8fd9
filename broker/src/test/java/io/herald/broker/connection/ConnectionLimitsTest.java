package io.herald.broker.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.connection.ConnectionLimits.Slot;
import io.herald.broker.connection.ConnectionMemory.Part;
import io.herald.broker.stats.ConnectionCounters;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.HeapBudget;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("all ports of the JVM share their pending connections")
class ConnectionLimitsTest {
  private final ConnectionCounters counters = new ConnectionCounters(new Rejections());
  private final List<Slot> slots = new ArrayList<>();
  private final List<String> evicted = new ArrayList<>();

  @AfterEach
  void leave() {
    slots.forEach(Slot::leave);
  }

  private Optional<Reason> enter(ConnectionLimits limits, int host, boolean isPending)
      throws UnknownHostException {
    int index = slots.size();
    slots.add(limits.slot(address(host), reason -> evicted.add(index + " " + reason)));
    slots.get(index).measuredBy(() -> 100);
    return slots.get(index).enter(isPending);
  }

  @Test
  void aFloodClosesOnlyItsOwnPendingConnections() throws Exception {
    ConnectionLimits limits = new ConnectionLimits(Port.TCP, 4, 0, counters);
    enter(limits, 1, true);
    enter(limits, 2, true);
    slots.get(1).establish();
    for (int i = 0; i < 4; i++) {
      assertThat(enter(limits, 2, true)).isEmpty();
    }
    assertThat(evicted).containsExactly("2 CONNECTION_LIMIT", "3 CONNECTION_LIMIT");
    assertThat(counters.open()).isEqualTo(4);
  }

  @Test
  void aPendingConnectionGivesWayAtTheLimitOfItsAddress() throws Exception {
    ConnectionLimits limits = new ConnectionLimits(Port.TCP, 0, 1, counters);
    enter(limits, 1, true);
    enter(limits, 2, true);
    assertThat(enter(limits, 2, false)).isEmpty();
    assertThat(enter(limits, 2, true)).contains(Reason.ADDRESS_LIMIT);
    assertThat(evicted).containsExactly("1 ADDRESS_LIMIT");
  }

  @Test
  void pendingConnectionsOfAllPortsGiveUpTheirMemory() throws Exception {
    ConnectionLimits tcp = new ConnectionLimits(Port.TCP, 0, 0, counters);
    ConnectionLimits http = new ConnectionLimits(Port.HTTP, 0, 0, counters);
    enter(tcp, 1, true);
    enter(tcp, 1, true);
    for (int i = 0; i < 18; i++) {
      enter(http, 1, true);
    }
    ConnectionMemory memory =
        new ConnectionMemory(new HeapBudget("full", 0), slots.get(0)::reclaim);
    assertThat(memory.tryGrow(Part.LAYERS, 150)).isTrue();
    assertThat(evicted).containsExactly("2 MEMORY", "3 MEMORY");
    assertThat(memory.tryGrow(Part.SECRET, 150)).as("HTTP keeps its last 16").isFalse();
    assertThat(evicted).containsExactly("2 MEMORY", "3 MEMORY", "1 MEMORY");
  }

  @Test
  void totalConnectionsAreLimited() throws Exception {
    ConnectionLimits limits = new ConnectionLimits(Port.TCP, 2, 0, counters);
    assertThat(enter(limits, 1, false)).isEmpty();
    assertThat(enter(limits, 2, false)).isEmpty();
    assertThat(enter(limits, 3, false)).contains(Reason.CONNECTION_LIMIT);
    assertThat(counters.open()).isEqualTo(2);
    assertThat(counters.rejections().total(Reason.CONNECTION_LIMIT)).isEqualTo(1);
    slots.get(0).leave();
    assertThat(enter(limits, 3, false)).isEmpty();
  }

  @Test
  void connectionsPerAddressAreLimited() throws Exception {
    ConnectionLimits limits = new ConnectionLimits(Port.TCP, 3, 1, counters);
    assertThat(enter(limits, 1, false)).isEmpty();
    assertThat(enter(limits, 1, false)).contains(Reason.ADDRESS_LIMIT);
    assertThat(enter(limits, 1, false)).contains(Reason.ADDRESS_LIMIT);
    assertThat(enter(limits, 2, false)).isEmpty();
    assertThat(enter(limits, 3, false)).as("the rejected take no room").isEmpty();
    assertThat(counters.rejections().total(Reason.ADDRESS_LIMIT)).isEqualTo(2);
    slots.get(0).leave();
    assertThat(enter(limits, 1, false)).isEmpty();
    assertThat(counters.open()).isEqualTo(3);
  }

  @Test
  void zeroMeansNoLimit() throws Exception {
    ConnectionLimits limits = new ConnectionLimits(Port.TCP, 0, 0, counters);
    for (int i = 0; i < 10_000; i++) {
      assertThat(enter(limits, 1, false)).isEmpty();
    }
    assertThat(counters.open()).isEqualTo(10_000);
  }

  private static InetAddress address(int last) throws UnknownHostException {
    return InetAddress.getByAddress(new byte[] {10, 0, 0, (byte) last});
  }
}
