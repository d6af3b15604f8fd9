package io.herald.common.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A server cannot make the client keep the connection of a failed request. */
class ResponseDeadlineTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);

  @Test
  void aMalformedResponseClosesTheConnection() throws IOException {
    HttpClient client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      URI url = URI.create("http://127.0.0.1:" + server.getLocalPort());
      HttpRequest request = HttpRequest.newBuilder(url).timeout(LIMIT.multipliedBy(2)).build();
      var response = ResponseDeadline.to(client, request, BoundedBody.upTo(100));
      try (Socket connection = server.accept()) {
        connection.setSoTimeout((int) LIMIT.toMillis());
        assertThat(connection.getInputStream().read()).isEqualTo('G');
        connection.getOutputStream().write("nonsense\r\n".getBytes(US_ASCII));

        assertThat(connection.getInputStream().readAllBytes()).isNotEmpty();
        assertThat(response).failsWithin(LIMIT);
      }
    }
  }
}
