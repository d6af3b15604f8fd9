package io.herald.http.response;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.runtime.ClientMemory;
import java.util.List;
import org.junit.jupiter.api.Test;

class ResponseBufferTest {
  private static final int BUDGET_BYTES = 1 << 20;

  private final ClientMemory memory = new ClientMemory(BUDGET_BYTES);

  @Test
  void aResponseIsChargedAsItGrowsAndRejectedWhenItOverdrawsTheBudget() {
    String half = "x".repeat(BUDGET_BYTES / 2);
    try (ResponseBuffer buffer = new ResponseBuffer(memory)) {
      buffer.print(half);
      assertThat(memory.bytes()).isEqualTo(BUDGET_BYTES);
      assertThatThrownBy(() -> buffer.print(half)).isInstanceOf(HttpError.class);
    }
    assertThat(memory.bytes()).isZero();
  }

  @Test
  void aSmallResponseIsNeverRejected() {
    memory.budget().add(2L * BUDGET_BYTES);
    try (ResponseBuffer buffer = new ResponseBuffer(memory)) {
      buffer.print("x".repeat(BUDGET_BYTES / 16));
      assertThat(buffer.toByteArray()).hasSize(BUDGET_BYTES / 16);
    }
  }

  @Test
  void anHttpErrorIsNotWrappedByTheMapper() {
    Iterable<String> tooLong =
        () -> {
          throw HttpError.lowOnMemory();
        };
    assertThatThrownBy(() -> HeraldJson.write(List.of(tooLong))).isInstanceOf(HttpError.class);
  }
}
