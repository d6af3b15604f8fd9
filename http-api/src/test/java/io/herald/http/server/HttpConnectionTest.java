package io.herald.http.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.node.Rejections;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.runtime.ClientMemory;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Which connection is evicted first when there are too many. */
class HttpConnectionTest {
  private final EmbeddedChannel socket = new EmbeddedChannel();
  private final HttpConnection connection =
      new HttpConnection(socket, Port.HTTP, new Rejections(), 500, new ClientMemory(1 << 20));

  @Test
  void aStreamsMemoryIsChargedUntilItEnds() {
    ClientMemory memory = new ClientMemory(8 << 20);
    var streaming = new HttpConnection(socket, Port.HTTP, new Rejections(), 500, memory);
    streaming.chargeStream(1 << 20);
    streaming.streams(true);
    assertThat(memory.bytes()).isGreaterThan(1 << 20);
    streaming.streams(false);
    assertThat(memory.bytes()).isZero();
  }

  @Test
  void largeHeadsLeaveMemoryForOtherClients() {
    ClientMemory memory = new ClientMemory(1 << 20);
    List<EmbeddedChannel> sockets = Stream.generate(EmbeddedChannel::new).limit(30).toList();
    for (EmbeddedChannel each : sockets) {
      new HttpConnection(each, Port.HTTP, new Rejections(), 500, memory).headParsed(64 << 10);
    }
    assertThat(sockets).filteredOn(EmbeddedChannel::isOpen).hasSize(4);
    assertThat(memory.bytes()).isEqualTo(memory.bytesMax() / 4);
    sockets.forEach(EmbeddedChannel::finishAndReleaseAll);
    assertThat(memory.heads().bytes()).isZero();
  }

  @Test
  void aClientKeepsTheNodeWaitingUntilItHasSentAWholeRequest() {
    assertThat(connection.waitedNanos()).as("nothing yet").isPositive();
    connection.onRequestHead();
    assertThat(connection.waitedNanos()).as("a head").isNegative();
    connection.awaitBody(0);
    assertThat(connection.waitedNanos()).as("no body").isPositive();
    assertGrants(2_000_000L, () -> connection.awaitBody(1));
    assertGrants(2_000_000_000L, () -> connection.awaitBody(1_000_000));
    connection.onBodyChunk();
    assertThat(connection.waitedNanos()).as("a whole request").isLessThan(-2_000_000_000L);
    assertGrants(2_000_000_000L, connection::answered);
  }

  /** Checks how much time an event gives the client, however long the test itself takes. */
  private void assertGrants(long nanos, Runnable event) {
    long start = System.nanoTime();
    event.run();
    long waited = connection.waitedNanos();
    assertThat(waited).isBetween(-nanos, System.nanoTime() - start - nanos);
  }

  @Test
  void aClientThatIsReadingItsResponseIsNotIdle() {
    assertThat(connection.waitedNanos()).isPositive();
    var unused = socket.write(Unpooled.copyInt(1));
    assertThat(connection.waitedNanos()).isNegative();
    socket.flush();
    assertThat(connection.waitedNanos()).isPositive();
  }
}
