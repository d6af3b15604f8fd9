package io.herald.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.testkit.CapturedLog;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Tests the log lines and exceptions for unavailable brokers and lookups. */
@Isolated("reads or changes the log of the whole JVM")
class ClientLogTest {
  private interface Action {
    void run() throws Exception;
  }

  private static List<String> logged(Class<?> by, Action action) throws Exception {
    try (CapturedLog log = CapturedLog.of(by)) {
      action.run();
      return log.lines();
    }
  }

  /** Like a command that publishes its input and exits. */
  @Test
  void aClosingProducerLogsWhyItIsWaiting() throws Exception {
    String unusedAddress = FreePort.address();
    ClientSettings settings =
        ClientSettings.DEFAULTS.with(ClientSettings.CLOSE_TIMEOUT, Duration.ofSeconds(2));
    List<String> lines =
        logged(
            Producer.class,
            () -> {
              Producer producer =
                  Producer.builder().brokers(unusedAddress).settings(settings).start();
              var unused = producer.send(Publication.of("t", "hello".getBytes(UTF_8)));
              producer.close();
            });
    // Later attempts are logged at debug level, which this module's tests enable.
    assertThat(lines)
        .hasSizeGreaterThan(1)
        .startsWith(unusedAddress + ": Connection refused; reconnecting");
  }

  /** The broker's tests cover the response that Herald sends. */
  @Test
  void aPartitionKeyOnAnUnorderedTopicLogsOneWarning() throws Exception {
    try (ServerSocket broker = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
      Thread answering =
          new Thread(
              () -> {
                try (Socket client = broker.accept()) {
                  answer(client, "}", "{\"headers\":true}");
                  answer(client, "hello", "OK not ordered");
                  answer(client, "hello", "OK not ordered");
                  client.getInputStream().readAllBytes();
                } catch (IOException e) {
                  throw new UncheckedIOException(e);
                }
              });
      answering.start();
      List<String> lines =
          logged(
              Producer.class,
              () -> {
                try (Producer producer = Producer.to("127.0.0.1:" + broker.getLocalPort())) {
                  Publication keyed = Publication.of("orders", "hello".getBytes(UTF_8));
                  producer.send(keyed.withPartitionKey("c5")).get();
                  assertThat(producer.publish(keyed.withPartitionKey("c5")).id()).isEmpty();
                }
              });
      answering.join();
      assertThat(lines)
          .filteredOn(line -> line.startsWith("topic orders is not ordered"))
          .hasSize(1);
    }
  }

  @Test
  void aSwitchToAnotherBrokerIsLoggedWithTheRemedy() throws Exception {
    String error = "E_INVALID cannot PUB in current state (TLS required)";
    assertThat(logged(Producer.class, () -> new RejectedPublishTest().publishesAfter(error)))
        .anyMatch(line -> line.contains(error) && line.contains("--server=https://HOST:4152"))
        .anyMatch(line -> line.endsWith("publishing them to other brokers instead"));
  }

  /** Reads one command and responds to it. */
  private static void answer(Socket client, String end, String text) throws IOException {
    StringBuilder command = new StringBuilder();
    while (command.indexOf(end) < 0) {
      command.append((char) client.getInputStream().read());
    }
    byte[] answer = text.getBytes(UTF_8);
    ByteBuffer frame = ByteBuffer.allocate(8 + answer.length).putInt(4 + answer.length).putInt(0);
    client.getOutputStream().write(frame.put(answer).array());
  }

  /** Otherwise, a broker could inject lines into its clients' logs. */
  @Test
  void aBrokerErrorIsLoggedOnOneLine() throws Exception {
    byte[] error = "E_INVALID no\n[app] ERROR: forged\r\u001b[2J\u009b\u2028".getBytes(UTF_8);
    byte[] frame =
        ByteBuffer.allocate(8 + error.length).putInt(4 + error.length).putInt(1).put(error).array();
    try (ServerSocket broker = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
      Thread answering =
          new Thread(
              () -> {
                try (Socket client = broker.accept()) {
                  client.getOutputStream().write(frame);
                  client.getInputStream().readAllBytes();
                  broker.accept().close(); // the client has logged why it is retrying
                } catch (IOException e) {
                  throw new UncheckedIOException(e);
                }
              });
      answering.start();
      String address = "127.0.0.1:" + broker.getLocalPort();
      List<String> lines =
          logged(
              Producer.class,
              () -> {
                Producer producer = Producer.builder().brokers(address).start();
                answering.join();
                producer.close();
              });
      assertThat(lines)
          .anyMatch(line -> line.contains("E_INVALID no [app] ERROR: forged"))
          .noneMatch(line -> line.matches("(?s).*[\\p{Cntrl}\\x80-\\x9f\u2028].*"));
    }
  }

  /** Many programs that try out this client have no logging configured. */
  @Test
  @Tag("long")
  void theExceptionExplainsWhyNoBrokerConfirmed() {
    String unusedAddress = FreePort.address();
    assertThat(failure(Producer.builder().brokers(unusedAddress)))
        .isEqualTo(
            "not confirmed by a broker within 5s (" + unusedAddress + ": Connection refused)");
    assertThat(failure(Producer.builder().lookup(unusedAddress)))
        .isEqualTo(
            "not confirmed by a broker within 5s (lookup http://"
                + unusedAddress
                + ": Connection refused)");
  }

  private static String failure(Producer.Builder builder) {
    ClientSettings settings =
        ClientSettings.DEFAULTS.with(ClientSettings.PUBLISH_TIMEOUT, Duration.ofSeconds(5));
    try (Producer producer = builder.settings(settings).start()) {
      Throwable failure = catchThrowable(() -> producer.publish("t", "hello".getBytes(UTF_8)));
      assertThat(failure).isInstanceOf(UnconfirmedException.class);
      return failure.getMessage();
    }
  }
}
