package io.herald.http.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.http.response.HttpError;
import org.junit.jupiter.api.Test;

class ResponseMemoryTest {
  private final HeapBudget clients = new HeapBudget("clients", 72 << 20);
  private final HeapBudget nsqds = new HeapBudget("nsqds", 18 << 20);

  @Test
  void allRequestsShareOneLimitForNsqdResponses() {
    try (ResponseMemory first = new ResponseMemory(clients);
        ResponseMemory second = new ResponseMemory(clients)) {
      first.within(nsqds).take(12 << 20);
      assertThatThrownBy(() -> second.within(nsqds).take(12 << 20)).isInstanceOf(HttpError.class);
      second.take(12 << 20);
      assertThat(clients.bytes()).isEqualTo(24 << 20);
    }
    assertThat(clients.bytes()).isZero();
    assertThat(nsqds.bytes()).isZero();
  }

  @Test
  void aRejectedOrLateResponseReleasesItsShare() {
    ResponseMemory request = new ResponseMemory(clients);
    request.close();
    request.within(nsqds).take(1 << 20);
    clients.add(clients.bytesMax());
    assertThatThrownBy(() -> request.within(nsqds).take(1 << 20)).isInstanceOf(HttpError.class);
    assertThat(nsqds.bytes()).isZero();
  }
}
