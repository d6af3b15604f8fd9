package io.herald.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class InboxTest {
  @Test
  void aFullInboxHasRoomAgainOnceAHandlerTakesAMessage() {
    Inbox inbox = new Inbox(150);
    Publication publication = Publication.of("t", new byte[100]);
    inbox.add(List.of(Message.of(publication, 1), Message.of(publication, 1)));
    assertThat(inbox.awaitRoom(1)).isFalse();
    List<Message> taken = new ArrayList<>();
    assertThat(inbox.take(taken, true)).isTrue();
    assertThat(taken).hasSize(1);
    assertThat(inbox.awaitRoom(1)).isTrue();
  }
}
