package io.herald.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TlsConnectionTest {
  private static final TestCertificates CA = TestCertificates.create("CA of this test");
  private static final TestIdentity SERVER = CA.issue("server", KeyKind.EC_P256);

  private final ExecutorService serving = Executors.newSingleThreadExecutor();
  private FakeBroker broker;

  @BeforeEach
  void listen() throws IOException {
    broker = new FakeBroker();
  }

  @AfterEach
  void close() throws IOException {
    serving.shutdownNow();
    broker.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
  void commandsAndResponsesOfAnySizePass(String protocol) throws Exception {
    String large =
        new Random(1)
            .ints(300_000, 32, 127)
            .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
            .toString();
    Future<String> peer = serving.submit(echo(3));
    try (NsqConnection connection = connect()) {
      connection.upgradeTls(CA.clientContext(), new SSLParameters(null, new String[] {protocol}));
      for (String body : new String[] {"x", large, "0".repeat(16_384)}) {
        connection.send(CommandBytes.withBody("PUB t", body.getBytes(UTF_8)));
        assertThat(connection.read().text()).isEqualTo("PUB t " + body);
      }
      assertThat(peer.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .isEqualTo(protocol + " anonymous");
    }
  }

  @Test
  void aClientCertificateIsPresented() throws Exception {
    TestIdentity client = CA.issue("client", KeyKind.EC_P256);
    Future<String> peer = serving.submit(echo(0));
    try (NsqConnection connection = connect()) {
      connection.upgradeTls(CA.clientContext(client));
      assertThat(peer.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .isEqualTo("TLSv1.3 CN=client");
    }
  }

  @Test
  void anUnknownServerIsRejected() throws Exception {
    Future<String> peer = serving.submit(echo(0));
    try (NsqConnection connection = connect()) {
      SSLContext other = TestCertificates.create("another CA").clientContext();
      assertThatThrownBy(() -> connection.upgradeTls(other)).isInstanceOf(SSLException.class);
      assertThatThrownBy(() -> peer.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .as("it is told why")
          .rootCause()
          .hasMessageEndingWith("Received fatal alert: certificate_unknown");
    }
  }

  @Test
  void anUnknownServerIsAcceptedIfVerificationIsOff() throws Exception {
    Future<String> peer = serving.submit(echo(0));
    try (NsqConnection connection = connect()) {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, new TrustManager[] {new TrustsEverything()}, null);
      connection.upgradeTls(context);
      assertThat(peer.get(Await.limitMillis(), TimeUnit.MILLISECONDS))
          .isEqualTo("TLSv1.3 anonymous");
    }
  }

  @Test
  void aReadThatTimesOutBetweenAnyTwoBytesOfARecordLosesNothing() throws Exception {
    Semaphore bytes = new Semaphore(0);
    Future<?> server =
        serving.submit(
            () -> {
              Socket socket = broker.accept();
              Dribble dribble = new Dribble(socket.getOutputStream(), bytes);
              Socket below = new StreamSocket(socket.getInputStream(), dribble, socket.getPort());
              Socket layer = serverContext().getSocketFactory().createSocket(below, null, true);
              FakeBroker.respond(layer.getOutputStream(), "OK");
              dribble.byteByByte = true;
              FakeBroker.respond(layer.getOutputStream(), "all of it");
              return null;
            });
    try (NsqConnection connection = connect()) {
      connection.upgradeTls(CA.clientContext());
      Optional<Frame> frame = Optional.empty();
      while (frame.isEmpty()) {
        bytes.release();
        frame = connection.poll(Duration.ofMillis(2));
      }
      assertThat(frame.get().text()).isEqualTo("all of it");
    }
    server.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
  }

  private NsqConnection connect() throws IOException {
    return NsqConnection.open(broker.address()).readTimeout(Duration.ofSeconds(30));
  }

  /** Upgrades, echoes this many commands, and returns the protocol and the client's identity. */
  private Callable<String> echo(int commands) {
    return () -> {
      Socket plain = broker.accept();
      SSLSocket socket =
          (SSLSocket) serverContext().getSocketFactory().createSocket(plain, null, true);
      socket.setWantClientAuth(true);
      FakeBroker.respond(socket.getOutputStream(), "OK");
      for (int i = 0; i < commands; i++) {
        String command = FakeBroker.command(socket.getInputStream());
        FakeBroker.respond(socket.getOutputStream(), command);
      }
      return socket.getSession().getProtocol() + " " + client(socket);
    };
  }

  private static String client(SSLSocket socket) {
    try {
      return socket.getSession().getPeerPrincipal().getName();
    } catch (SSLPeerUnverifiedException e) {
      return "anonymous";
    }
  }

  private static SSLContext serverContext() throws Exception {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    store.setCertificateEntry("ca", CA.certificate());
    store.setKeyEntry(
        "server", SERVER.privateKey(), new char[0], SERVER.chain().toArray(X509Certificate[]::new));
    KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, new char[0]);
    TrustManagerFactory trust =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  /** Once enabled, writes one byte per permit. */
  private static final class Dribble extends FilterOutputStream {
    private final Semaphore permits;
    private boolean byteByByte;

    Dribble(OutputStream out, Semaphore permits) {
      super(out);
      this.permits = permits;
    }

    @Override
    public void write(byte[] bytes, int at, int length) throws IOException {
      if (!byteByByte) {
        out.write(bytes, at, length);
        return;
      }
      for (int i = at; i < at + length; i++) {
        permits.acquireUninterruptibly();
        out.write(bytes[i]);
      }
    }
  }

  private static final class TrustsEverything extends X509ExtendedTrustManager {
    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) {}

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {}

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type) {}

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type) {}

    @Override
    public X509Certificate[] getAcceptedIssuers() {
      return new X509Certificate[0];
    }
  }
}
