package io.herald.persistence.archive;

import static io.herald.persistence.archive.ArchiveContract.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.common.file.IoCallable;
import io.herald.config.Settings;
import io.herald.persistence.archive.ObjectStore.Content;
import io.herald.persistence.archive.ObjectStore.Digest;
import io.herald.testkit.Await;
import io.herald.testkit.S3Server;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A server that accepts connections and then stalls fails the call and does not keep its thread.
 */
@Tag("long")
class StalledServerTest {
  /** Only the abort can end a call, because the sockets never time out during a test. */
  private static final Duration SOCKET_TIMEOUT = Duration.ofHours(1);

  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private final Workers workers = new Workers("stalled", 1, Await.shortTimeout());

  private void assertTimesOut(IoCallable<?> call) throws InterruptedException {
    var returned = new CountDownLatch(1);
    CompletableFuture<?> result =
        workers.submit(
            () -> {
              try {
                return call.run();
              } finally {
                returned.countDown();
              }
            });

    assertThatThrownBy(() -> await(result)).hasMessageContaining("no response for");
    assertThat(returned.await(Await.limitMillis(), TimeUnit.MILLISECONDS)).isTrue();
  }

  @Test
  void requestsToS3TimeOut() throws Exception {
    S3Server.setCredentialProperties();
    try (var server = new ServerSocket(0, 50, LOOPBACK)) {
      String endpoint = "http://127.0.0.1:" + server.getLocalPort();
      ObjectStore store =
          S3Store.of(
              Settings.ofFlags("--archive=s3://bucket", "--archive-endpoint=" + endpoint).archive(),
              SOCKET_TIMEOUT);
      var large = new byte[32 << 20];
      Content content = () -> new ByteArrayInputStream(large);
      Digest digest = Digest.of(content);

      assertTimesOut(() -> store.get("key", 10, 0, 10));
      assertTimesOut(() -> store.get("key", 10, 0, 10)); // the SDK has been loaded by now
      assertTimesOut(
          () -> {
            store.put("key", content, digest);
            return null;
          });
    }
  }

  @Test
  void aBlockedWriteOverTlsIsAborted() throws Exception {
    TestCertificates authority = TestCertificates.create("ca");
    var connections =
        new AbortableConnections(SOCKET_TIMEOUT, authority.clientContext().getSocketFactory());
    SSLContext tls = authority.issue("s3", KeyKind.EC_P256).serverContext();
    try (ServerSocket server = tls.getServerSocketFactory().createServerSocket(0, 50, LOOPBACK)) {
      CompletableFuture<SSLSocket> accepted =
          new Workers("server", 1, SOCKET_TIMEOUT)
              .submit(
                  () -> {
                    var socket = (SSLSocket) server.accept();
                    socket.startHandshake();
                    return socket;
                  });
      // Connected outside the call, so that a slow handshake cannot use up the timeout.
      HttpURLConnection upload =
          connections.exchange(
              URI.create("https://localhost:" + server.getLocalPort()), any -> any);
      upload.setDoOutput(true);
      upload.setFixedLengthStreamingMode(1L << 40);
      OutputStream body = upload.getOutputStream();

      assertTimesOut(() -> writeForever(upload, body));

      await(accepted).close();
    }
  }

  private static Object writeForever(HttpURLConnection upload, OutputStream body)
      throws IOException {
    Workers.onTimeout(upload::disconnect);
    var bytes = new byte[64 << 10];
    while (true) {
      body.write(bytes);
      Workers.progress();
    }
  }

  @Test
  void aThrottledCallIsNotMistakenForAStalledOne() throws Exception {
    Duration timeout = Await.shortTimeout().plusSeconds(10);
    var throttled = new Workers("throttled", 1, timeout, bytes -> timeout.plusSeconds(1).toNanos());
    CompletableFuture<String> paused =
        throttled.submit(
            () -> {
              Workers.throttle(1);
              return "sent";
            });
    CompletableFuture<String> queued = throttled.submit(() -> "started");

    assertThat(await(paused)).isEqualTo("sent");
    assertThat(await(queued)).isEqualTo("started");
  }

  @Test
  void aQueuedCallFailsIfEveryThreadIsStuck() {
    var release = new CompletableFuture<Object>();
    CompletableFuture<Object> stuck = workers.submit(release::join);
    CompletableFuture<Object> queued = workers.submit(() -> "never");
    try {
      assertThatThrownBy(() -> await(stuck)).hasMessageContaining("no response for");
      assertThatThrownBy(() -> await(queued)).hasMessageContaining("no response for");
    } finally {
      release.complete("released");
    }
  }
}
