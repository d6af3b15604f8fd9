package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.broker.tls.CertificateSubject;
import io.herald.broker.tls.KeyMaterial;
import io.herald.client.ClientSettings;
import io.herald.client.Lookup;
import io.herald.client.TlsFiles;
import io.herald.config.Program;
import io.herald.config.SettingsLoader;
import io.herald.node.StandaloneServer;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Receipt;
import io.herald.tools.sink.ElasticsearchOutput;
import io.herald.tools.sink.HttpOutput;
import io.herald.tools.sink.OtlpOutput;
import io.herald.tools.sink.SyslogOutput;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Everything that connects over TLS verifies the server before it sends data or credentials. */
@Tag("long")
class OutgoingTlsTest {
  private static final byte[] RESPONSE =
      "HTTP/1.1 500 No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n".getBytes(UTF_8);
  private static final String TLS13 = "TLSv1.3";

  @TempDir private static Path files;

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private ServerSocket server;
  private String address;
  private volatile Peer peer;

  /** What the server presents, and for each connection the client's name and first bytes. */
  private record Peer(SSLContext context, String protocol, BlockingQueue<String> received) {}

  /** The self-signed certificate is trusted, but names no host. */
  @BeforeAll
  static void writeFiles() throws Exception {
    TestCertificates ours = TestCertificates.create("ours");
    ours.issue("own", KeyKind.EC_P256).writeTo(files);
    TestCertificates.create("theirs")
        .issue("foreign", KeyKind.EC_P256)
        .writeTo(Files.createDirectory(files.resolve("foreign")));
    TestCertificates.selfSigned().writeTo(Files.createDirectory(files.resolve("nameless")));
    ours.writeCa(files.resolve("ca.pem"));
    Files.write(
        files.resolve("ca.pem"),
        Files.readAllBytes(files.resolve("nameless/cert.pem")),
        StandardOpenOption.APPEND);
    Files.writeString(files.resolve("secret"), "X-Key: sesame\n");
  }

  @BeforeEach
  void listen() throws IOException {
    server = new ServerSocket(0, 9, InetAddress.getLoopbackAddress());
    address = "127.0.0.1:" + server.getLocalPort();
    threads.execute(this::accept);
  }

  @AfterEach
  void close() throws IOException {
    server.close();
    threads.shutdown();
  }

  @Test
  void aNodeVerifiesItsAuthServer(@TempDir Path data) throws Exception {
    var node = new NodeUnderTest(data, flags("CA MIN --auth-http-address=https://ADDRESS/auth"));
    Executable auth =
        () -> {
          try (NsqConnection client = node.connection()) {
            client.auth("sesame");
          }
        };
    try {
      assertThat(receivedOnlyIfVerified(auth)).contains("secret=sesame");
      assertThat(received("", "TLSv1.2", auth)).isEmpty();
    } finally {
      node.stop();
    }
  }

  /** The console has one HTTP client for Graphite, notifications and other nodes. */
  @ParameterizedTest
  @CsvSource({"CA MIN, anonymous", "CA MIN OWN, CN=own"})
  void theConsoleVerifiesItsServers(String tls, String name, @TempDir Path data) throws Exception {
    String ports = " --console-address=127.0.0.1:0 --https-address= GRAPHITE";
    var node = new NodeUnderTest(data, flags(tls + ports));
    Executable render = render(node.running().console().orElseThrow().toString());
    try {
      assertThat(receivedOnlyIfVerified(render)).startsWith(name + " GET /render");
      assertThat(received("", "TLSv1.2", render)).isEmpty();
    } finally {
      node.stop();
    }
  }

  @Test
  void nsqadminVerifiesItsServers() throws Exception {
    List<String> flags =
        Stream.of(
                flags("CA OWN GRAPHITE --http-address=127.0.0.1:0 --nsqd-http-address=127.0.0.1:1"))
            .map(flag -> flag.replace("--tls-", "--http-client-tls-"))
            .toList();
    var admin =
        StandaloneServer.start(
            Program.NSQADMIN, SettingsLoader.load(Program.NSQADMIN, flags, Map.of()));
    try {
      String http = admin.http().toString();
      assertThat(receivedOnlyIfVerified(render(http))).startsWith("CN=own GET /render");
    } finally {
      admin.stop().run();
    }
  }

  @Test
  void commandsVerifyTheirNode() throws Exception {
    String[] line = flags("topic pause t --server=https://ADDRESS CA OWN --token=sesame");
    var quiet = new PrintStream(OutputStream.nullOutputStream(), false, UTF_8);

    assertThat(receivedOnlyIfVerified(() -> HeraldCommand.run(Main.NODE, quiet, quiet, line)))
        .startsWith("CN=own ")
        .contains("Bearer sesame");
  }

  @Test
  void theClientVerifiesItsLookup() throws Exception {
    assertThat(receivedOnlyIfVerified(() -> new Lookup("https://" + address, trusting()).topics()))
        .contains("GET /topics");
    Lookup strict = new Lookup("https://" + address, trusting().with("tls_min_version", "tls1.3"));
    assertThat(received("", "TLSv1.2", strict::topics)).isEmpty();
  }

  @Test
  void theClientVerifiesItsBroker() throws Exception {
    ClientSettings settings = trusting().with("tls_min_version", "tls1.3");
    var broker = new InetSocketAddress(InetAddress.getLoopbackAddress(), server.getLocalPort());
    Executable send =
        () -> {
          try (Socket plain = new Socket(broker.getAddress(), broker.getPort())) {
            Socket encrypted = TlsFiles.encrypt(plain, broker, settings);
            encrypted.getOutputStream().write("NOP".getBytes(UTF_8));
            encrypted.getInputStream().readAllBytes();
          }
        };

    assertThat(receivedOnlyIfVerified(send)).endsWith("NOP");
    assertThat(received("", "TLSv1.2", send)).isEmpty();
  }

  static Stream<Arguments> outputs() {
    Supplier<Output> http = () -> new HttpOutput("test");
    Supplier<Output> otlp = OtlpOutput::new;
    Supplier<Output> search = ElasticsearchOutput::new;
    Supplier<Output> syslog = SyslogOutput::new;
    return Stream.of(
        Arguments.of("--post=https://ADDRESS --header=@SECRET", http, "X-Key: sesame"),
        Arguments.of("--url=https://ADDRESS --header=@SECRET", otlp, "X-Key: sesame"),
        Arguments.of("--url=https://ADDRESS --api-key=@SECRET", search, "ApiKey X-Key: sesame"),
        Arguments.of("--tls=ADDRESS --resend=0s OWN", syslog, "CN=own"));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("outputs")
  void pipeOutputsVerifyTheirServer(String options, Supplier<Output> kind, String expected)
      throws Exception {
    Item item = new Item("t", "1", 1, 1, "{}".getBytes(UTF_8), Receipt.NONE);
    Executable write =
        () -> {
          Output output = kind.get();
          PartOptions.commandLine(output).parseArgs(flags(options + " CA"));
          output.open();
          try {
            output
                .write(List.of(item))
                .toCompletableFuture()
                .get(Await.limitMillis(), TimeUnit.MILLISECONDS);
          } finally {
            output.close();
          }
        };

    assertThat(receivedOnlyIfVerified(write)).contains(expected);
  }

  private String[] flags(String line) {
    String expanded =
        line.replace("CA", "--tls-root-ca-file=DIR/ca.pem")
            .replace("OWN", "--tls-cert=DIR/cert.pem --tls-key=DIR/key.pem")
            .replace("MIN", "--tls-min-version=tls1.3")
            .replace("GRAPHITE", "--graphite-url=https://ADDRESS --proxy-graphite")
            .replace("SECRET", "DIR/secret")
            .replace("ADDRESS", address);
    return Stream.of(expanded.split(" ", -1))
        .map(flag -> flag.replace("DIR", files.toString()))
        .toArray(String[]::new);
  }

  private static ClientSettings trusting() {
    return ClientSettings.DEFAULTS.with("tls_root_ca_file", files.resolve("ca.pem").toString());
  }

  private static Executable render(String console) {
    return () -> URI.create("http://" + console + "/render?target=x").toURL().openStream().close();
  }

  private String receivedOnlyIfVerified(Executable request) throws Exception {
    assertThat(received("foreign", TLS13, request)).as("with an unknown CA").isEmpty();
    assertThat(received("nameless", TLS13, request)).as("with another host name").isEmpty();
    return received("", TLS13, request);
  }

  /** What a server with the certificate in a directory receives. The request itself may fail. */
  private String received(String directory, String protocol, Executable request) throws Exception {
    Path own = files.resolve(directory);
    SSLContext context =
        KeyMaterial.context(
            own.resolve("cert.pem"), own.resolve("key.pem"), KeyMaterial.trustAll());
    peer = new Peer(context, protocol, new LinkedBlockingQueue<>());
    Throwable failure = catchThrowable(request::execute);
    String first = peer.received().poll(Await.limitMillis(), TimeUnit.MILLISECONDS);
    assertThat(first).as("a connection, after %s", failure).isNotNull();
    return first;
  }

  private void accept() {
    try {
      while (true) {
        Socket plain = server.accept();
        Peer current = peer;
        threads.execute(() -> current.received().add(serve(plain, current)));
      }
    } catch (IOException closed) {
      assertThat(server.isClosed()).isTrue();
    }
  }

  private static String serve(Socket plain, Peer peer) {
    String received = "";
    try (var socket =
        (SSLSocket) peer.context().getSocketFactory().createSocket(plain, null, true)) {
      socket.setEnabledProtocols(new String[] {peer.protocol()});
      socket.setWantClientAuth(true);
      byte[] bytes = new byte[4096];
      int count = socket.getInputStream().read(bytes);
      if (count > 0) {
        String name =
            CertificateSubject.of(socket.getSession()).map(Object::toString).orElse("anonymous");
        received = name + " " + new String(bytes, 0, count, UTF_8);
        socket.getOutputStream().write(RESPONSE);
      }
      return received;
    } catch (IOException rejected) {
      return received;
    }
  }
}
