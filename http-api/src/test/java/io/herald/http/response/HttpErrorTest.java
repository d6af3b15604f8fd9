package io.herald.http.response;

import static org.assertj.core.api.Assertions.assertThat;

import akka.http.scaladsl.model.EntityStreamException;
import akka.http.scaladsl.model.EntityStreamSizeException;
import akka.http.scaladsl.model.ErrorInfo;
import akka.stream.AbruptStageTerminationException;
import io.herald.broker.request.BrokerException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

/** Only a bug is an internal error. */
class HttpErrorTest {
  @Test
  void anExpectedFailureHasASpecificStatus() {
    Map<Throwable, String> expected = new LinkedHashMap<>();
    expected.put(new EntityStreamException(new ErrorInfo("cut", "")), "400 INVALID_REQUEST");
    expected.put(EntityStreamSizeException.apply(9, scala.Option.empty()), "413 BODY_TOO_BIG");
    expected.put(new TimeoutException("Ask timed out"), "503 TIMEOUT");
    expected.put(new AbruptStageTerminationException(null), "503 EXITING");
    expected.put(new RejectedExecutionException(), "503 EXITING");
    expected.put(BrokerException.notStored("full"), "503 NOT_STORED");
    expected.put(BrokerException.unknown("failed"), "504 OUTCOME_UNKNOWN");
    expected.put(BrokerException.noTopic(), "404 TOPIC_NOT_FOUND");
    expected.put(new IllegalStateException("bug"), "500 INTERNAL_ERROR");
    expected.forEach(
        (failure, answer) -> {
          HttpError error = HttpError.of(new CompletionException(failure));
          assertThat(error.status() + " " + error.code()).as("%s", failure).isEqualTo(answer);
        });
  }
}
