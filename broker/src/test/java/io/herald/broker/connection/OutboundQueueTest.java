package io.herald.broker.connection;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.connection.OutboundQueue.Ticket;
import io.herald.broker.request.BrokerException;
import io.herald.broker.wire.FrameSlice;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.frame.FrameEncoder;
import io.herald.protocol.name.TopicName;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class OutboundQueueTest {
  private static final int WRITE_BYTES_MAX = 256 * 1024;

  private static final TopicName TOPIC = new TopicName("t");

  private final OutboundQueue queue = new OutboundQueue();
  private boolean mayContinue;

  private String write() {
    ByteBuf write = queue.nextWrite(UnpooledByteBufAllocator.DEFAULT);
    try {
      return write.toString(US_ASCII);
    } finally {
      write.release();
    }
  }

  private static FrameSlice slice(char content, int bytes, int count) {
    byte[] array = ("<" + String.valueOf(content).repeat(bytes) + ">").getBytes(US_ASCII);
    return new FrameSlice(array, 1, 1 + bytes, count);
  }

  /** The replies that can be sent now. */
  private List<String> sent(OutboundQueue from) {
    mayContinue = from.sendReplies() == null;
    List<String> texts = new ArrayList<>();
    while (!from.isEmpty()) {
      ByteBuf write = from.nextWrite(UnpooledByteBufAllocator.DEFAULT);
      while (write.isReadable()) {
        int size = write.readInt() - Integer.BYTES;
        write.skipBytes(Integer.BYTES);
        texts.add(write.readCharSequence(size, US_ASCII).toString());
      }
      write.release();
    }
    return texts;
  }

  @Test
  void repliesWithAnIdCountAsMemoryUntilTheyAreWritten() {
    OutboundQueue.Ticket ticket = new OutboundQueue.Ticket(TOPIC);
    for (int i = 0; i < 10; i++) {
      queue.publishDetailed(ticket, ErrorCode.E_PUB_FAILED, i, false);
    }
    assertThat(queue.replyBytes()).isPositive();
    ticket.stored(1, false);
    assertThat(sent(queue)).hasSize(10);
    assertThat(queue.replyBytes()).isZero();
  }

  @Test
  void slicesAreCombinedIntoOneWriteInOrder() {
    queue.send(slice('a', 2, 1));
    queue.send(slice('b', 3, 0));
    queue.send(slice('c', 1, 2));
    assertThat(write()).isEqualTo("aabbbc");
    assertThat(queue.isEmpty()).isTrue();
  }

  @Test
  void onlyMessageBytesAreCounted() {
    queue.send(slice('a', 2, 1));
    queue.send(slice('b', 3, 0));
    queue.send(slice('c', 4, 2));
    write();
    assertThat(queue.takeMessageBytesWritten()).isEqualTo(6);
    assertThat(queue.takeMessageBytesWritten()).isZero();
  }

  @Test
  void aWriteIsBoundedAndSlicesAreNeverSplit() {
    queue.send(slice('a', WRITE_BYTES_MAX - 1, 1));
    queue.send(slice('b', 1, 1));
    queue.send(slice('c', 1, 1));
    queue.send(slice('d', 2 * WRITE_BYTES_MAX, 1));
    queue.send(slice('e', 1, 1));
    assertThat(write()).hasSize(WRITE_BYTES_MAX).endsWith("ab");
    assertThat(write()).isEqualTo("c");
    assertThat(write()).hasSize(2 * WRITE_BYTES_MAX);
    assertThat(queue.isEmpty()).isFalse();
    assertThat(write()).isEqualTo("e");
  }

  @Test
  void repliesFollowCommandOrderRegardlessOfWhichTopicRespondsFirst() {
    Ticket first = new Ticket(TOPIC);
    Ticket second = new Ticket(TOPIC);
    queue.ok();
    queue.publish(first, ErrorCode.E_PUB_FAILED);
    queue.publish(second, ErrorCode.E_PUB_FAILED);
    queue.reply(FrameEncoder.response("CLOSE_WAIT"));
    second.stored(0, false);
    assertThat(sent(queue)).containsExactly("OK");
    first.stored(0, false);
    assertThat(sent(queue)).containsExactly("OK", "OK", "CLOSE_WAIT");
    assertThat(queue.owesReply()).isFalse();
  }

  @Test
  void aFailureIsReportedInOrderAndEndsTheQueue() {
    Ticket good = new Ticket(TOPIC);
    Ticket bad = new Ticket(TOPIC);
    queue.publish(good, ErrorCode.E_PUB_FAILED);
    queue.publish(good, ErrorCode.E_MPUB_FAILED);
    queue.publish(bad, ErrorCode.E_DPUB_FAILED);
    queue.publish(bad, ErrorCode.E_PUB_FAILED);
    queue.ok();
    bad.failed(BrokerException.notStored("disk full"));
    assertThat(sent(queue)).isEmpty();
    good.stored(0, false);
    assertThat(sent(queue)).containsExactly("OK", "OK", "E_DPUB_FAILED disk full");
    assertThat(mayContinue).isFalse();
    assertThat(queue.owesReply()).isFalse();
    assertThat(sent(queue)).isEmpty();
  }

  @Test
  void thousandsOfPublishesInOneAppendAreAcknowledgedIndividually() {
    Ticket ticket = new Ticket(TOPIC);
    for (int n = 0; n < 2500; n++) {
      queue.publish(ticket, ErrorCode.E_PUB_FAILED);
    }
    ticket.stored(0, false);
    assertThat(sent(queue)).hasSize(2500).containsOnly("OK");
  }

  @Test
  void everyCommandGetsOneReplyRegardlessOfTicketOrder() {
    for (long seed = 0; seed < 500; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      OutboundQueue mixed = new OutboundQueue();
      List<Ticket> open =
          new ArrayList<>(List.of(new Ticket(TOPIC), new Ticket(TOPIC), new Ticket(TOPIC)));
      List<String> expected = new ArrayList<>();
      for (int n = 0; n < 20; n++) {
        if (random.nextInt(4) == 0) {
          mixed.reply(FrameEncoder.response("r" + n));
          expected.add("r" + n);
        } else {
          mixed.publish(open.get(random.nextInt(3)), ErrorCode.E_PUB_FAILED);
          expected.add("OK");
        }
      }
      List<String> sent = new ArrayList<>();
      while (!open.isEmpty()) {
        open.remove(random.nextInt(open.size())).stored(0, false);
        sent.addAll(sent(mixed));
        assertThat(expected.subList(0, sent.size())).as("seed %d", seed).isEqualTo(sent);
      }
      assertThat(sent).as("seed %d", seed).isEqualTo(expected);
    }
  }
}
