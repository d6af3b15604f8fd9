package io.herald.http.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.runtime.HeapBudget;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** HTTP connections share the connection budget with NSQ connections. */
class ConnectionLimitTest {
  @Test
  void aConnectionWaitsForMemoryAndAllMemoryIsReturned() {
    HeapBudget budget = new HeapBudget("test", 2L * ConnectionLimit.CONNECTION_BYTES);
    EmbeddedChannel listener =
        new EmbeddedChannel(new ConnectionLimit(1024, budget, () -> {}, bytes -> false));
    int fitting = ConnectionLimit.UNCHARGED_MAX + 2;
    List<EmbeddedChannel> clients = new ArrayList<>();
    for (int i = 0; i <= fitting; i++) {
      clients.add(new EmbeddedChannel());
      listener.writeInbound(clients.get(i));
    }
    assertThat(listener.inboundMessages()).hasSize(fitting);
    assertThat(budget.bytes()).isEqualTo(budget.bytesMax());

    clients.forEach(EmbeddedChannel::finish);
    listener.runPendingTasks();

    assertThat(listener.inboundMessages()).hasSize(fitting + 1);
    assertThat(budget.bytes()).isZero();
  }
}
