package io.herald.broker.connection;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.testkit.Await;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SocketFlowTest {
  private static final int RECORD_BYTES = 4 << 10;
  private static final int RECORDS = 16;

  private final ClientMemory memory = new ClientMemory(1 << 20);
  private final EmbeddedChannel channel = new EmbeddedChannel();
  private final SocketFlow flow = new SocketFlow(channel, memory);

  /** Simulates the records returned by one read from a TLS socket. */
  private void receiveRecords() {
    for (int n = 0; n < RECORDS; n++) {
      channel.writeInbound(Unpooled.wrappedBuffer(new byte[RECORD_BYTES]));
    }
  }

  @Test
  void consumedInputIsNoLongerCounted() throws Exception {
    receiveRecords();
    assertEquals(RECORDS * RECORD_BYTES, memory.bytes());
    ActorTestKit kit = ActorTestKit.create();
    try {
      List<Long> counted =
          Source.<SocketFlow.Output>maybe()
              .via(Flow.fromGraph(flow))
              .take(RECORDS)
              .map(
                  chunk -> {
                    chunk.release();
                    return memory.bytes();
                  })
              .runWith(Sink.seq(), kit.system())
              .toCompletableFuture()
              .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      assertEquals(0, counted.get(RECORDS - 1));
    } finally {
      kit.shutdownTestKit();
    }
  }

  @Test
  void theInputFromOneReadNeverClosesAConnection() {
    var unused = memory.recount(0, memory.bytesMax());
    receiveRecords();
    assertTrue(channel.isOpen());
  }

  @Test
  void aLittleUnrequestedInputClosesAConnectionIfMemoryIsOverBudget() {
    var unused = memory.recount(0, 2 * memory.bytesMax());
    for (int n = 0; n < RECORDS && channel.isOpen(); n++) {
      channel.writeInbound(Unpooled.wrappedBuffer(new byte[RECORD_BYTES]));
    }
    assertFalse(channel.isOpen());
  }

  @Test
  void aClosedSocketDropsItsOutput() throws Exception {
    receiveRecords();
    channel.close().sync();
    ActorTestKit kit = ActorTestKit.create();
    try {
      ByteBuf reply = Unpooled.wrappedBuffer(new byte[1]).retain(RECORDS - 1);
      var unused =
          Source.<SocketFlow.Output>repeat(new SocketFlow.Bytes(reply))
              .take(RECORDS)
              .watchTermination(Keep.right())
              .via(Flow.fromGraph(flow))
              .to(Sink.never())
              .run(kit.system())
              .toCompletableFuture()
              .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
    } finally {
      kit.shutdownTestKit();
    }
  }

  @Test
  void aLotOfUnrequestedInputClosesAConnectionIfMemoryIsLow() {
    ByteBuf much = Unpooled.wrappedBuffer(new byte[(1 << 20) + 1]);
    channel.writeInbound(much);
    assertEquals(0, memory.bytes());
    assertEquals(0, much.refCnt());
    assertFalse(channel.isOpen());
  }

  @Test
  void singleBytesThatAreReadAheadShareABuffer() {
    assertEquals(ClientWatch.Input.OPEN, flow.readAhead());
    List<ByteBuf> chunks =
        Stream.generate(() -> Unpooled.buffer(512).writeByte(1)).limit(1000).toList();
    chunks.forEach(channel::writeInbound);
    assertTrue(chunks.stream().filter(chunk -> chunk.refCnt() > 0).count() <= 1);
  }
}
