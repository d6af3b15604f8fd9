package io.herald.persistence.replicated.ratis.transport;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.cluster.runtime.TaskThreads;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.DiskStatus;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.peer.StatusExchange.Poll;
import io.herald.persistence.replicated.peer.StatusExchange.Report;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.serialization.Json;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class StatusExchangeTest {
  private static final TaskThreads THREADS = TaskThreads.unbounded("statuses");
  private static final Duration TICK = Duration.ofMillis(20);

  private final Endpoint node = new Endpoint("127.0.0.1", FreePort.pairOnLoopback().getPort());
  private volatile StatusExchange responder;
  private volatile NodeStatus current;
  private volatile boolean wasSentInFull;
  private volatile boolean losesStatuses;

  @Test
  void aStatusIsSentOnlyWhenItChangesAndIsUnknownUntilItArrives() throws IOException {
    try (var server = new RaftConnections(node, Optional.empty(), TICK);
        var client = new RaftConnections(node.withPort(1), Optional.empty(), TICK)) {
      responder = new StatusExchange(node, new SocketCalls(server), THREADS);
      server.listen(node, 0, (kind, request) -> SocketCalls.answer(this::answer, kind, request));
      var asking = new StatusExchange(node.withPort(1), new SocketCalls(client), THREADS);
      expectCurrent(asking, "a", 100);

      Await.until(
          "only the free space is sent",
          () -> {
            expectCurrent(asking, "a", current.disk().orElseThrow().freeBytes() - 1);
            return !wasSentInFull;
          });
      expectCurrent(asking, "b", 1);
      responder = new StatusExchange(node, new SocketCalls(server), THREADS); // as after a restart
      expectCurrent(asking, "c", 1);

      losesStatuses = true;
      current = inZone("d", 1);
      assertThat(asking.ask(node, "", false).join()).isEmpty();
      assertThat(asking.ask(node, "", false).join()).isEmpty();
    }
  }

  @Test
  void anEarlyBuildOfTheFirstReleaseIsNamedWithTheUpgradeStep() throws IOException {
    var report = new Report(1, Optional.empty(), Optional.of(inZone("a", 1)));
    String early = new String(Json.write(report), UTF_8).replace("\"replicas\"", "\"parts\"");
    try (var server = new RaftConnections(node, Optional.empty(), TICK);
        var client = new RaftConnections(node.withPort(1), Optional.empty(), TICK)) {
      server.listen(
          node,
          0,
          (kind, request) -> SocketCalls.answer((any, poll) -> UTF_8.encode(early), kind, request));
      var asking = new StatusExchange(node.withPort(1), new SocketCalls(client), THREADS);

      Throwable failure =
          Await.until(
              "it responds",
              () -> catchThrowable(() -> asking.pollTransitively(List.of(node))),
              Objects::nonNull);
      assertThat(failure).hasMessageContainingAll("node " + node, "Stop all nodes");
    }
  }

  private void expectCurrent(StatusExchange asking, String zone, long freeBytes) {
    current = inZone(zone, freeBytes);
    assertThat(
            Await.until(
                "it responds", () -> asking.ask(node, "", false).join(), Optional::isPresent))
        .contains(current);
  }

  private NodeStatus inZone(String zone, long freeBytes) {
    var disk = new DiskStatus(100, freeBytes, 0, false);
    return DiskIdentity.of(RaftMember.parse("0@" + node), 0, Optional.empty())
        .status("herald", zone, Optional.of(disk), List.of(), Set.of());
  }

  private ByteBuffer answer(PeerCalls.Kind kind, ByteBuffer poll) throws IOException {
    assertThat(kind).isEqualTo(PeerCalls.Kind.STATUS);
    Report report = responder.report(Json.read(poll, Poll.class), current);
    wasSentInFull = report.status().isPresent();
    if (wasSentInFull && losesStatuses) {
      throw new IOException("the response is lost");
    }
    return ByteBuffer.wrap(Json.write(report));
  }
}
