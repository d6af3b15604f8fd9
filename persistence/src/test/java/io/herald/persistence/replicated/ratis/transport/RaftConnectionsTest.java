package io.herald.persistence.replicated.ratis.transport;

import static io.herald.persistence.replicated.ratis.transport.RaftConnections.HANDSHAKES_MAX;
import static io.herald.persistence.replicated.ratis.transport.RaftConnections.Kind.STATUS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.cluster.runtime.TaskThreads;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.settings.RaftTls;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RaftConnectionsTest {
  private static final Duration FOR_EVER = Duration.ofHours(1);
  private static final Duration TICK = Duration.ofMillis(20);

  private final Endpoint first = address();
  private final Endpoint second = address();
  private final List<AutoCloseable> opened = new ArrayList<>();

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable each : opened) {
      each.close();
    }
  }

  @Test
  void aFailureReachesTheCallerAndDoesNotAffectLaterCalls() throws Exception {
    RaftConnections caller = start(first);
    start(second);
    assertThatThrownBy(() -> call(caller, "")).hasMessageContaining("nothing was said");
    String large = "x".repeat(3 << 20);
    assertThat(call(caller, large)).isEqualTo(large);
  }

  @Test
  void theFramesAreThoseOfTheFirstRelease() throws Exception {
    start(second);
    try (Socket socket = new Socket(second.host(), second.port() + 1)) {
      socket.setSoTimeout(Await.limitMillis());
      var out = new DataOutputStream(socket.getOutputStream());
      byte[] hello = StringValue.of(first + " " + second).toByteArray();
      out.write(0);
      out.writeInt(hello.length);
      out.write(hello);
      out.write(HexFormat.of().parseHex("01" + "00000004" + "0a026869"));
      out.write(HexFormat.of().parseHex("7f" + "00000000")); // a kind from a later release fails
      assertThat(HexFormat.of().formatHex(socket.getInputStream().readNBytes(10)))
          .isEqualTo("00" + "00000004" + "0a026869" + "01");
    }
  }

  @ParameterizedTest
  @CsvSource({"2, 1, has format 2", "1, 200, unknown kind 200"})
  void aRequestOfALaterReleaseIsRejected(int version, int kind, String reason) throws Exception {
    start(second);
    try (Socket socket = new Socket(second.host(), second.port() + 1)) {
      socket.setSoTimeout(Await.limitMillis());
      var out = new DataOutputStream(socket.getOutputStream());
      byte[] message = StringValue.of(first + " " + second).toByteArray();
      for (int code : List.of(version, kind)) {
        out.write(code);
        out.writeInt(message.length);
        out.write(message);
      }
      var in = new DataInputStream(socket.getInputStream());
      assertThat(in.read()).isEqualTo(1);
      assertThat(StringValue.parseFrom(in.readNBytes(in.readInt())).getValue())
          .contains(reason, "later release");
    }
  }

  @Test
  void aLargeResponseIsCompressed() throws Exception {
    start(second);
    try (Socket socket = new Socket(second.host(), second.port() + 1)) {
      socket.setSoTimeout(Await.limitMillis());
      var out = new DataOutputStream(socket.getOutputStream());
      List<String> texts = List.of(first + " " + second, "x".repeat(100_000));
      for (int kind = 0; kind < texts.size(); kind++) { // HELLO and STATUS
        byte[] message = StringValue.of(texts.get(kind)).toByteArray();
        out.write(kind);
        out.writeInt(message.length);
        out.write(message);
      }
      assertThat(ByteBuffer.wrap(socket.getInputStream().readNBytes(5)).getInt(1)).isLessThan(1000);
    }
  }

  @Test
  void theFirstCallAfterARestartSucceeds() throws Exception {
    RaftConnections caller = start(first);
    RaftConnections before = start(second);
    assertThat(call(caller, "one")).isEqualTo("one");
    before.close();
    start(second);
    assertThat(call(caller, "two")).isEqualTo("two");
  }

  /** The node at the second address has a different identity, as after an IP address swap. */
  @Test
  void aCallThatReachesTheWrongNodeIsNotHandledAndTheNextOneReconnects() throws Exception {
    RaftConnections caller = start(first);
    var handled = new AtomicInteger();
    var other = new RaftConnections(Endpoint.parse("pod-2:4550"), Optional.empty(), TICK);
    opened.add(other);
    other.listen(second, 0, (kind, request) -> StringValue.of("" + handled.incrementAndGet()));

    String reason = second + " resolves to 127.0.0.1, but the node at that address is pod-2:4550";
    assertThatThrownBy(() -> call(caller, "x".repeat(3 << 20))).hasMessage(reason);
    var statuses =
        new StatusExchange(
            second.withPort(1), new SocketCalls(caller), TaskThreads.unbounded("polls"));
    assertThat(statuses.pollTransitively(List.of(second))).isEmpty();
    assertThat(handled).hasValue(0);
    assertThat(caller.misdirected()).hasValue(reason);

    other.close();
    start(second);
    assertThat(call(caller, "one")).isEqualTo("one");
    assertThat(caller.misdirected()).isEmpty();
  }

  @Test
  void aNodeRemembersThatAnotherRefusesConnections() throws Exception {
    RaftConnections caller = start(first);
    assertThatThrownBy(() -> call(caller, "one")).isInstanceOf(IOException.class);
    assertThat(caller.isRefusing(second)).isTrue();
    start(second);
    assertThat(call(caller, "one")).isEqualTo("one");
    assertThat(caller.isRefusing(second)).isFalse();
  }

  /** The request exceeds the socket buffers, so the caller blocks in a write. */
  @Test
  @Tag("long")
  void aNodeThatReadsNothingDoesNotBlockACallerForever() throws Exception {
    RaftConnections caller = start(first);
    opened.add(new ServerSocket(second.port() + 1));
    StringValue large = StringValue.of("x".repeat(32 << 20));
    assertThatThrownBy(() -> caller.call(second, STATUS, large, Duration.ofMillis(50)))
        .hasMessageContaining("is not responding");
    assertThatThrownBy(() -> caller.call(second, STATUS, large, FOR_EVER, () -> false))
        .isInstanceOf(IOException.class); // possibly while still connecting
    var interrupted = new CompletableFuture<Thread>();
    CompletableFuture<byte[]> call =
        caller.async(
            () -> {
              Thread self = Thread.currentThread();
              return caller.call(
                  second,
                  STATUS,
                  large,
                  FOR_EVER,
                  () -> {
                    interrupted.complete(self);
                    return true;
                  });
            });
    interrupted.get(Await.limitMillis(), TimeUnit.MILLISECONDS).interrupt();
    Await.until("the call ends", call::isCompletedExceptionally);
  }

  /** A suspended leader accepts connections. */
  @Test
  @Tag("long")
  void aCallCanBeAbortedDuringItsHandshake() throws Exception {
    RaftConnections caller = start(first, Optional.of(tls(new AtomicInteger())));
    opened.add(new ServerSocket(second.port() + 1));
    var asked = new AtomicInteger();
    StringValue one = StringValue.of("one");
    assertThatThrownBy(
            () -> caller.call(second, STATUS, one, FOR_EVER, () -> asked.incrementAndGet() < 0))
        .isInstanceOf(IOException.class);
    assertThat(asked).hasPositiveValue();
  }

  /** A resumed session would admit a node whose certificate is no longer trusted. */
  @Test
  void eachConnectionPresentsItsCertificate() throws Exception {
    var checks = new AtomicInteger();
    start(second, Optional.of(tls(checks)));
    Optional<RaftTls> same = Optional.of(tls(new AtomicInteger()));
    for (int connections = 1; connections <= 2; connections++) {
      try (RaftConnections caller = start(first, same)) {
        assertThat(call(caller, "one")).isEqualTo("one");
      }
      assertThat(checks).hasValue(connections);
    }
  }

  /** Trusts every peer and counts the client certificates. */
  private static RaftTls tls(AtomicInteger checks) throws Exception {
    TestIdentity own = TestCertificates.create("ca").issue("127.0.0.1", KeyKind.EC_P256);
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setKeyEntry(
        "own", own.privateKey(), new char[0], own.chain().toArray(X509Certificate[]::new));
    KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, new char[0]);
    var anybody =
        new X509TrustManager() {
          @Override
          public void checkClientTrusted(X509Certificate[] chain, String type) {
            checks.incrementAndGet();
          }

          @Override
          public void checkServerTrusted(X509Certificate[] chain, String type) {}

          @Override
          public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
          }
        };
    return new RaftTls(keys.getKeyManagers()[0], anybody, failure -> {});
  }

  @Test
  void stalledHandshakesAreEvicted() throws Exception {
    RaftConnections caller = start(first);
    start(second);
    List<Socket> idleSockets = new ArrayList<>();
    while (idleSockets.size() < 2 * HANDSHAKES_MAX) {
      idleSockets.add(new Socket(second.host(), second.port() + 1));
    }
    opened.addAll(idleSockets);
    assertThat(call(caller, "one")).isEqualTo("one");
    // The connection closes once its reader wakes up, long before the 10 s handshake timeout.
    idleSockets.get(0).setSoTimeout(5000);
    assertThat(idleSockets.get(0).getInputStream().read()).isNegative();
  }

  private static Endpoint address() {
    return new Endpoint("127.0.0.1", FreePort.pairOnLoopback().getPort());
  }

  private RaftConnections start(Endpoint self) throws IOException {
    return start(self, Optional.empty());
  }

  /** An echo server. */
  private RaftConnections start(Endpoint self, Optional<RaftTls> tls) throws IOException {
    var node = new RaftConnections(self, tls, TICK);
    opened.add(node);
    node.listen(
        self,
        0,
        (kind, request) -> {
          if (request.length == 0) {
            throw new IOException("nothing was said");
          }
          return StringValue.parseFrom(request);
        });
    return node;
  }

  private String call(RaftConnections caller, String text) throws IOException {
    return StringValue.parseFrom(caller.call(second, STATUS, StringValue.of(text), FOR_EVER))
        .getValue();
  }
}
