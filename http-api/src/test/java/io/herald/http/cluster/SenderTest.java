package io.herald.http.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.http.javadsl.model.HttpRequest;
import org.junit.jupiter.api.Test;

class SenderTest {
  /** Without --auth, the header is unused and must not fail the requests to other nodes. */
  @Test
  void onlyAsciiCredentialsAreForwarded() {
    assertThat(forwarded("secret")).isEqualTo("Bearer secret");
    assertThat(forwarded("Zo\ufffd")).isEmpty();
  }

  private static String forwarded(String token) {
    HttpRequest request = Sender.withToken(HttpRequest.create("/"), token);
    return new Sender(request, null).forwardedCredentials();
  }
}
