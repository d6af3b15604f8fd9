package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.HeapBudget;
import io.herald.http.answer.HttpError;
import org.junit.jupiter.api.Test;

class AnswerMemoryTest {
  private final HeapBudget clients = new HeapBudget("clients", 72 << 20);
  private final HeapBudget nsqds = new HeapBudget("nsqds", 18 << 20);

  @Test
  void allRequestsShareOneLimitForTheAnswersOfNsqds() {
    try (AnswerMemory first = new AnswerMemory(clients);
        AnswerMemory second = new AnswerMemory(clients)) {
      first.within(nsqds).take(12 << 20);
      assertThatThrownBy(() -> second.within(nsqds).take(12 << 20)).isInstanceOf(HttpError.class);
      second.take(12 << 20);
      assertThat(clients.bytes()).isEqualTo(24 << 20);
    }
    assertThat(clients.bytes()).isZero();
    assertThat(nsqds.bytes()).isZero();
  }

  @Test
  void aRefusedOrLateAnswerKeepsNothingOfTheShare() {
    AnswerMemory request = new AnswerMemory(clients);
    request.close();
    request.within(nsqds).take(1 << 20);
    clients.add(clients.bytesMax());
    assertThatThrownBy(() -> request.within(nsqds).take(1 << 20)).isInstanceOf(HttpError.class);
    assertThat(nsqds.bytes()).isZero();
  }
}
