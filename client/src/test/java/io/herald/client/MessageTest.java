package io.herald.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNullPointerException;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests messages created without a broker for testing handlers. */
class MessageTest {
  private static final Publication ORDER =
      Publication.of("orders", "one book".getBytes(UTF_8)).withHeader("tenant", "shop");

  @Test
  void aHandlerSeesTheTestMessage() {
    Message message = Message.of(ORDER, 3);
    assertThat(message.topic()).isEqualTo("orders");
    assertThat(message.text()).isEqualTo("one book");
    assertThat(message.headers()).isEqualTo(Map.of("tenant", "shop"));
    assertThat(message.attempts()).isEqualTo(3);
    assertThat(message.id()).hasSize(16);
    assertThat(message.outcome()).isEqualTo(Message.Outcome.NONE);
  }

  @Test
  void aHeaderWithoutAValueIsReportedByName() {
    assertThatNullPointerException()
        .isThrownBy(() -> ORDER.withHeader("item", null))
        .withMessage("header item has no value");
  }

  @Test
  void theTestSeesTheFirstOutcome() {
    Message message = Message.of(ORDER, 1);
    CompletableFuture<Void> work = new CompletableFuture<>();
    message.finishAfter(work);
    assertThat(message.outcome()).isEqualTo(Message.Outcome.NONE);
    work.complete(null);
    assertThat(message.outcome()).isEqualTo(Message.Outcome.FINISHED);
    assertThat(message.requeue()).isFalse();
    assertThat(message.outcome()).isEqualTo(Message.Outcome.FINISHED);

    Message hopeless = Message.of(ORDER, 1);
    NotRetryableException reason = new NotRetryableException("no such customer");
    hopeless.finishAfter(CompletableFuture.failedFuture(reason));
    assertThat(hopeless.outcome()).isEqualTo(Message.Outcome.DEAD_LETTERED);
  }
}
