package io.herald.broker.statsd;

import static io.herald.broker.stats.Count.MESSAGES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import io.herald.broker.stats.BrokerStats;
import io.herald.config.StatsdSettings;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Pushing over real sockets: rounds, pacing, failures and shutdown. */
class StatsdPushTest {
  private static final Duration SHORT = Duration.ofMillis(100);
  private static final int DEADLINE_MILLIS = 20_000;

  private final BrokerStats stats = new BrokerStats(Instant.now(), 10_000);
  private final CapturedLog log = CapturedLog.of(StatsdPush.class);

  private StatsdPush push;

  @BeforeEach
  void start() {
    for (String topic : List.of("a", "b", "c")) {
      stats.topic(new TopicName(topic)).partition(0).set(MESSAGES, 1);
    }
  }

  @AfterEach
  void stop() {
    if (push != null) {
      push.close();
    }
    log.close();
  }

  @Test
  void everyRoundReportsTheIncrease() throws Exception {
    try (DatagramSocket daemon = bound(0)) {
      push(daemon.getLocalPort(), SHORT, 1000);
      String first = receive(daemon);
      assertThat(first)
          .startsWith("nsq.127_0_0_1_4151.topic.a.message_count:1|c\n")
          .endsWith("nsq.127_0_0_1_4151.topic.c.backend_depth:0|g\n");
      assertThat(receive(daemon)).contains("topic.a.message_count:0|c");
      assertThat(warnings()).isEmpty();
    }
  }

  @Test
  void packetsArePacedAndTheRestAreSentOnClose() throws Exception {
    Duration interval = Duration.ofSeconds(1).plus(SHORT);
    long start = System.nanoTime();
    try (DatagramSocket daemon = bound(0)) {
      push(daemon.getLocalPort(), interval, 1);
      assertThat(receive(daemon)).contains("topic.a.message_count");
      assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(interval);
      push.close();
      for (int i = 1; i < 3 * 4; i++) {
        receive(daemon);
      }
      daemon.setSoTimeout(200);
      assertThatThrownBy(() -> daemon.receive(new DatagramPacket(new byte[10], 10)))
          .isInstanceOf(IOException.class);
    }
  }

  @Test
  void anUnreachableDaemonIsLoggedOncePerRoundAndRetried() throws Exception {
    int port;
    try (DatagramSocket free = bound(0)) {
      port = free.getLocalPort();
    }
    push(port, SHORT, 1);
    String warning = awaitWarning(0);
    assertThat(warning)
        .startsWith("statsd: cannot send to 127.0.0.1:" + port + ": connection refused; ");
    assertThat(awaitWarning(1)).isEqualTo(warning);
    try (DatagramSocket daemon = bound(port)) {
      assertThat(receive(daemon)).contains(".topic.");
    }
  }

  @Test
  void anUnknownHostIsLoggedOncePerRoundAndRetried() throws Exception {
    StatsdSettings settings =
        new StatsdSettings("no-such-host.invalid:8125", "nsq.%s", SHORT, true, 508, false);
    push = StatsdPush.start(settings, "127.0.0.1", 4151, stats);
    for (int round = 0; round < 2; round++) {
      assertThat(awaitWarning(round))
          .startsWith("statsd: cannot send to no-such-host.invalid:8125: unknown host; retrying");
    }
  }

  @Test
  void anInvalidAddressFailsStartup() {
    StatsdSettings settings = new StatsdSettings("localhost:99999", "", SHORT, true, 508, false);
    assertThatThrownBy(() -> StatsdPush.start(settings, "h", 1, stats))
        .isInstanceOf(IllegalStateException.class)
        .hasMessage("--statsd-address=localhost:99999: must be host:port");
  }

  private void push(int port, Duration interval, int packetBytes) {
    StatsdSettings settings =
        new StatsdSettings("127.0.0.1:" + port, "nsq.%s", interval, false, packetBytes, false);
    push = StatsdPush.start(settings, "127.0.0.1", 4151, stats);
  }

  private List<String> warnings() {
    return log.events().stream()
        .filter(event -> event.getLevel().isGreaterOrEqual(Level.WARN))
        .map(ILoggingEvent::getFormattedMessage)
        .toList();
  }

  private String awaitWarning(int index) {
    return Await.until("a warning is logged", this::warnings, all -> all.size() > index).get(index);
  }

  private static DatagramSocket bound(int port) throws IOException {
    DatagramSocket socket =
        new DatagramSocket(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    socket.setSoTimeout(DEADLINE_MILLIS);
    return socket;
  }

  private static String receive(DatagramSocket socket) throws IOException {
    DatagramPacket packet = new DatagramPacket(new byte[70_000], 70_000);
    socket.receive(packet);
    return new String(packet.getData(), 0, packet.getLength(), UTF_8);
  }
}
