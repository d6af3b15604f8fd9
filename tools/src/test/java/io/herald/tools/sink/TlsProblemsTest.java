package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.client.ClientSettings;
import io.herald.client.TlsFiles;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Certificate errors describe the problem instead of naming Java classes. */
@Tag("long")
class TlsProblemsTest {
  private final TestCertificates authority = TestCertificates.create("ours");
  private final TestIdentity good = authority.issue("server", KeyKind.EC_P256);

  @TempDir private Path directory;

  @Test
  void certificateErrorsAreReadable() throws Exception {
    assertThat(problem(good, authority, "localhost")).isEmpty();
    assertThat(problem(good, TestCertificates.create("another"), "localhost"))
        .startsWith("its certificate is signed by an unknown CA");
    assertThat(problem(good, TestCertificates.create("ours"), "localhost"))
        .startsWith("its certificate is signed by an unknown CA");
    assertThat(problem(good, authority, "logs.example.org"))
        .startsWith("its certificate is for another host: ")
        .contains("logs.example.org");
    assertThat(problem(good, authority, "my_logs_1"))
        .startsWith("Java cannot verify certificates for host names that contain _");
    assertThat(problem(authority.issueExpired("old", KeyKind.EC_P256), authority, "localhost"))
        .startsWith("its certificate has expired: ");
  }

  @Test
  void aServerWithoutTlsIsRecognized() throws Exception {
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      CompletableFuture<Void> answering =
          CompletableFuture.runAsync(
              () -> {
                try (Socket client = server.accept()) {
                  client
                      .getOutputStream()
                      .write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(US_ASCII));
                  client.getInputStream().readAllBytes();
                } catch (IOException e) {
                  assertThat(server.isClosed()).isFalse();
                }
              });
      assertThat(connect(server.getLocalPort(), authority, "localhost"))
          .isEqualTo("it does not speak TLS");
      answering.join();
    }
  }

  private String problem(TestIdentity identity, TestCertificates trusted, String host)
      throws Exception {
    identity.writeTo(directory);
    SSLContext context =
        TlsFiles.context(
            ClientSettings.DEFAULTS
                .with(ClientSettings.TLS_CERT, Optional.of(directory.resolve("cert.pem")))
                .with(ClientSettings.TLS_KEY, Optional.of(directory.resolve("key.pem"))));
    try (ServerSocket server =
        context
            .getServerSocketFactory()
            .createServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      CompletableFuture<Void> answering =
          CompletableFuture.runAsync(
              () -> {
                try (Socket client = server.accept()) {
                  client.getInputStream().readAllBytes();
                } catch (IOException rejected) {
                  assertThat(rejected).isNotNull(); // the client does not like it
                }
              });
      String problem = connect(server.getLocalPort(), trusted, host);
      answering.join();
      return problem;
    }
  }

  /** The message of the failure; empty if there is none. */
  private String connect(int port, TestCertificates trusted, String host) throws Exception {
    Path file = directory.resolve("ca.pem");
    trusted.writeCa(file);
    SSLContext context =
        TlsFiles.context(
            ClientSettings.DEFAULTS.with(ClientSettings.TLS_ROOT_CA_FILE, Optional.of(file)));
    try (Socket plain = new Socket(InetAddress.getLoopbackAddress(), port);
        SSLSocket socket =
            (SSLSocket) context.getSocketFactory().createSocket(plain, host, port, true)) {
      SSLParameters parameters = socket.getSSLParameters();
      parameters.setEndpointIdentificationAlgorithm("HTTPS");
      socket.setSSLParameters(parameters);
      Throwable failure = catchThrowable(() -> TlsFiles.handshake(socket));
      return failure == null ? "" : failure.getMessage();
    }
  }
}
