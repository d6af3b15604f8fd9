package io.herald.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class HandlerRunnerTest {
  @Test
  void afterABatchHasFailedRedeliveriesAreHandledOneByOne() throws InterruptedException {
    BlockingQueue<Integer> sizes = new LinkedBlockingQueue<>();
    BatchHandler failing =
        batch -> {
          sizes.add(batch.size());
          throw new IllegalStateException("expected by the test");
        };
    Inbox inbox = new Inbox(1000);
    var application = new HandlerRunner.Application(null, failing, ClientListener.NONE, false);
    HandlerRunner runner = new HandlerRunner("t/c", ClientSettings.DEFAULTS, inbox, application);
    Publication publication = Publication.of("t", new byte[1]);
    List<Message> first = List.of(Message.of(publication, 1), Message.of(publication, 1));
    runner.start();
    try {
      inbox.add(first);
      assertThat(sizes.poll(1, TimeUnit.MINUTES)).isEqualTo(2);

      inbox.add(List.of(Message.of(publication, 2), Message.of(publication, 2)));
      assertThat(sizes.poll(1, TimeUnit.MINUTES)).isEqualTo(1);
      assertThat(first).map(Message::outcome).containsOnly(Message.Outcome.POSTPONED);
    } finally {
      runner.close();
    }
  }

  @Test
  void aFailureThatCannotBeLoggedDoesNotFailTheNextMessage() {
    Message bad = Message.of(Publication.of("t", new byte[1]), 1);
    Message good = Message.of(Publication.of("t", new byte[1]), 1);
    MessageHandler handler =
        message -> {
          if (message == bad) {
            throw new IllegalStateException() {
              @Override
              public String getMessage() {
                throw new IllegalStateException("expected by the test");
              }
            };
          }
        };
    Inbox inbox = new Inbox(1000);
    var application = new HandlerRunner.Application(handler, null, ClientListener.NONE, false);
    HandlerRunner runner = new HandlerRunner("t/c", ClientSettings.DEFAULTS, inbox, application);
    inbox.add(List.of(bad, good));
    runner.start();
    try {
      Await.until("it is settled", good::outcome, outcome -> outcome != Message.Outcome.NONE);
      assertThat(bad.outcome()).isEqualTo(Message.Outcome.REQUEUED);
      assertThat(good.outcome()).isEqualTo(Message.Outcome.FINISHED);
    } finally {
      runner.close();
    }
  }
}
