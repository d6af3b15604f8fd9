package io.herald.client;

import static org.assertj.core.api.Assertions.assertThat;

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
      assertThat(first).map(Message::outcome).containsOnly(Message.Outcome.REQUEUED);
    } finally {
      runner.close();
    }
  }
}
