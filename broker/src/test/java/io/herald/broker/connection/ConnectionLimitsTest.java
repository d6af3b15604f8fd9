package io.herald.broker.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.ConnectionCounters;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import java.net.InetAddress;
import java.net.UnknownHostException;
import org.junit.jupiter.api.Test;

class ConnectionLimitsTest {
  private final ConnectionCounters counters = new ConnectionCounters(new Rejections());

  @Test
  void totalConnectionsAreLimited() throws Exception {
    ConnectionLimits limits = new ConnectionLimits(Port.TCP, 2, 0, counters, () -> false);
    assertThat(limits.enter(address(1))).isEmpty();
    assertThat(limits.enter(address(2))).isEmpty();
    assertThat(limits.enter(address(3))).contains(Reason.CONNECTION_LIMIT);
    assertThat(counters.open()).isEqualTo(2);
    assertThat(counters.rejections().total(Reason.CONNECTION_LIMIT)).isEqualTo(1);
    limits.leave(address(1));
    assertThat(limits.enter(address(3))).isEmpty();
  }

  @Test
  void connectionsPerAddressAreLimited() throws Exception {
    ConnectionLimits limits = new ConnectionLimits(Port.TCP, 3, 1, counters, () -> false);
    assertThat(limits.enter(address(1))).isEmpty();
    assertThat(limits.enter(address(1))).contains(Reason.ADDRESS_LIMIT);
    assertThat(limits.enter(address(1))).contains(Reason.ADDRESS_LIMIT);
    assertThat(limits.enter(address(2))).isEmpty();
    assertThat(limits.enter(address(3))).as("the rejected take no room").isEmpty();
    assertThat(counters.rejections().total(Reason.ADDRESS_LIMIT)).isEqualTo(2);
    limits.leave(address(1));
    assertThat(limits.enter(address(1))).isEmpty();
    assertThat(counters.open()).isEqualTo(3);
  }

  @Test
  void zeroMeansNoLimit() throws Exception {
    ConnectionLimits limits = new ConnectionLimits(Port.TCP, 0, 0, counters, () -> false);
    for (int i = 0; i < 10_000; i++) {
      assertThat(limits.enter(address(1))).isEmpty();
    }
    assertThat(counters.open()).isEqualTo(10_000);
  }

  private static InetAddress address(int last) throws UnknownHostException {
    return InetAddress.getByAddress(new byte[] {10, 0, 0, (byte) last});
  }
}
