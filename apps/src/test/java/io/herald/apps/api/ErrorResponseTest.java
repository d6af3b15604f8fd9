package io.herald.apps.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.operation.MonitorOperations;
import io.herald.tools.pipe.HostPort;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ErrorResponseTest {
  @ParameterizedTest
  @CsvSource({"4150, h:4151", "4161, h:4151", "4171, h:4151", "4261, h:4251", "8080, 4151 by"})
  void anUnknownEndpointPointsToTheHttpPort(int port, String hint) {
    byte[] body = "{\"message\":\"NOT_FOUND\"}".getBytes(UTF_8);
    assertThat(
            ErrorResponse.of(
                new HostPort("h", port), RequestTarget.of(MonitorOperations.STATS), 404, body))
        .hasMessageContaining(hint);
  }
}
