package io.herald.http.server;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.http.response.HttpError;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Only sustained slow work causes queries to be rejected. */
@Tag("fast")
class QueryTimeTest {
  private long now;
  private final QueryTime time = new QueryTime(() -> now);

  @Test
  void sustainedSlowWorkRejectsQueriesUntilItStops() {
    work(40, 1000, 0);
    assertThatThrownBy(time::admit).isInstanceOf(HttpError.class);
    now += TimeUnit.SECONDS.toNanos(10);
    assertThatCode(time::admit).doesNotThrowAnyException();
  }

  @Test
  void fastWorkOccasionalSlowWorkAndAProcessPauseAreAdmitted() {
    work(100_000, 1, 0);
    work(1000, 1000, 1000);
    work(1, 600_000, 0);
    assertThatCode(time::admit).doesNotThrowAnyException();
  }

  private void work(int times, long millis, long pauseMillis) {
    for (int i = 0; i < times; i++) {
      time.run(() -> now += TimeUnit.MILLISECONDS.toNanos(millis));
      now += TimeUnit.MILLISECONDS.toNanos(pauseMillis);
    }
  }
}
