package io.herald.http.server;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.http.javadsl.model.HttpRequest;
import io.herald.http.response.HttpError;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Only sustained slow work causes queries to be rejected. */
class QueryTimeTest {
  private long now;
  private final QueryTime all = new QueryTime(Runnable::run, () -> now);
  private final QueryTime.Account time = all.of("team", HttpRequest.create("/stats"));

  @Test
  void sustainedSlowWorkRejectsQueriesUntilItStops() {
    work(40, 1000, 0);
    assertThatThrownBy(time::admit).isInstanceOf(HttpError.class);
    now += TimeUnit.SECONDS.toNanos(12);
    assertThatCode(time::admit).doesNotThrowAnyException();
  }

  @Test
  void otherCallersAndScrapesAreAdmitted() {
    work(100, 1000, 0);
    QueryTime.Account other = all.of("other", HttpRequest.create("/stats"));
    other.execute(() -> now += TimeUnit.SECONDS.toNanos(1));
    assertThatThrownBy(time::admit).isInstanceOf(HttpError.class);
    assertThatCode(other::admit).doesNotThrowAnyException();
    assertThatCode(all.of("team", HttpRequest.create("/metrics"))::admit)
        .doesNotThrowAnyException();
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
      time.execute(() -> now += TimeUnit.MILLISECONDS.toNanos(millis));
      now += TimeUnit.MILLISECONDS.toNanos(pauseMillis);
    }
  }
}
