package io.herald.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class InFlightMessagesTest {
  private final InFlightMessages inFlight = new InFlightMessages();

  private static Message message(long id, int attempts) {
    byte[] frame = ByteBuffer.allocate(26).putShort(8, (short) attempts).putLong(18, id).array();
    return new Message(null, frame, 0, frame.length, 2);
  }

  @Test
  void aRedeliveryOfAnInFlightMessageOnlyRestartsItsTimeout() {
    Message first = message(1, 1);
    Message second = message(2, 1);
    Message third = message(3, 2);
    inFlight.addNew(new ArrayList<>(List.of(first, second)), 10);
    List<Message> arrived = new ArrayList<>(List.of(message(1, 2), third));
    inFlight.addNew(arrived, 20);

    assertThat(arrived).containsExactly(third);
    assertThat(first.touchedAt).isEqualTo(20);
    assertThat(inFlight.size()).isEqualTo(3);
    for (Message next : List.of(second, first, third)) {
      assertThat(inFlight.oldest()).isSameAs(next);
      inFlight.remove(next);
    }
    assertThat(inFlight.oldest()).isNull();
  }
}
