package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.Message;
import io.herald.client.Publication;
import io.herald.tools.source.Deliveries.Delivery;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class DeliveriesTest {
  private final Deliveries deliveries = new Deliveries();

  @Test
  void finishesEveryDeliveryOfAMessageThatIsReplayedAndThenRedelivered() {
    List<Message> copies = sameMessage(1, 1, 2);
    Delivery first = add(copies.get(0));
    Delivery replayed = add(copies.get(1));
    assertThat(add(copies.get(2))).isNull();

    deliveries.finish(first);
    deliveries.finish(replayed);

    assertThat(copies).extracting(Message::outcome).containsOnly(Message.Outcome.FINISHED);
  }

  private Delivery add(Message message) {
    return deliveries.add(List.of(message), 10).get(0);
  }

  /** Messages without a broker have the same ID, and the millisecond in which they are created. */
  private static List<Message> sameMessage(int... attempts) {
    Publication publication = Publication.of("logs", new byte[1]);
    List<Message> copies;
    do {
      copies = IntStream.of(attempts).mapToObj(each -> Message.of(publication, each)).toList();
    } while (copies.stream().map(Message::timestampNanos).distinct().count() > 1);
    return copies;
  }
}
