package io.herald.persistence.replicated.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.runtime.TaskThreads;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.peer.LinkProbes;
import io.herald.persistence.replicated.peer.LinkProbes.Request;
import io.herald.persistence.replicated.ratis.transport.RaftConnections.Kind;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LinkProbesTest {
  private static final Duration TICK = Duration.ofMillis(20);
  private static final TaskThreads THREADS = TaskThreads.unbounded("probes");
  private static final int SMALL_BYTES = 1400;

  private final Endpoint self = new Endpoint("127.0.0.1", FreePort.pairOnLoopback().getPort());
  private final Endpoint other = new Endpoint("127.0.0.1", FreePort.pairOnLoopback().getPort());
  private final RaftConnections own = new RaftConnections(self, Optional.empty(), TICK);
  private final RaftConnections theirs = new RaftConnections(other, Optional.empty(), TICK);
  private final LinkProbes probes = new LinkProbes(new SocketCalls(own), THREADS);
  private final LinkProbes responder = new LinkProbes(new SocketCalls(theirs), THREADS);
  private final CompletableFuture<Void> healed = new CompletableFuture<>();
  private volatile int lostFromBytes = Integer.MAX_VALUE;

  @BeforeEach
  void listen() throws IOException {
    theirs.listen(
        other,
        0,
        (kind, request) -> {
          if (request.length >= lostFromBytes) {
            healed.join();
          }
          return kind == Kind.PROBE
              ? SocketCalls.answer((any, probe) -> responder.answer(probe), kind, request)
              : StringValue.of("");
        });
  }

  @AfterEach
  void close() throws IOException {
    healed.complete(null);
    own.close();
    theirs.close();
  }

  private void probeUntil(String what, Await.Probe<Boolean, RuntimeException> condition) {
    Await.until(
        what,
        () -> {
          probes.round(self, Set.of(other), Request.ROUND_TRIPS);
          return condition.get();
        });
  }

  private boolean isMeasured() {
    return probes.reports(self).containsKey(other);
  }

  private byte[] heartbeat() throws IOException {
    return own.call(other, Kind.HEARTBEAT, StringValue.of(""), Timeouts.RAFT_SLOW_CALL);
  }

  @Test
  void aLinkThatLosesOnlyLargePacketsIsCutUntilTheyArriveAgain() throws IOException {

    probeUntil("the link is measured", this::isMeasured);

    lostFromBytes = SMALL_BYTES;
    probeUntil("the link is cut", () -> own.cutLinks().contains(other) && !isMeasured());
    assertThatThrownBy(this::heartbeat).hasMessageContaining("loses large packets");

    healed.complete(null);
    probeUntil("the link works", () -> own.cutLinks().isEmpty());
    assertThat(heartbeat()).isEmpty();
  }

  @Test
  void theLinkToAPausedNodeIsNotCut() {
    probeUntil("the link is measured", this::isMeasured);
    lostFromBytes = 0;
    probeUntil("a probe has failed", () -> !isMeasured());
    assertThat(own.cutLinks()).isEmpty();
  }
}
