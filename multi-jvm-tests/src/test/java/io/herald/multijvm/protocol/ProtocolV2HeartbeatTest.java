package io.herald.multijvm.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests heartbeats and the disconnection of clients that ignore them (nsq-facts 1.4). */
@Tag("long")
class ProtocolV2HeartbeatTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private final long interval = Await.shortTimeout().toMillis();
  private final String withHeartbeats = "{\"heartbeat_interval\":" + interval + "}";

  @Test
  void aProducerGetsAHeartbeatEachInterval() throws IOException {
    untilInTime(
        connection -> {
          long start = System.nanoTime();
          connection.identify(withHeartbeats);
          for (int beat = 1; beat <= 3; beat++) {
            Frame frame = connection.read();
            assertThat(frame.type()).isEqualTo(Frame.RESPONSE);
            assertThat(frame.text()).isEqualTo("_heartbeat_");
            assertThat(millisSince(start)).isGreaterThan(beat * interval - 100);
            connection.nop();
          }
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aClientSilentForTwoIntervalsIsClosedWithoutAFrame(boolean subscribed) throws IOException {
    untilInTime(
        connection -> {
          long start = System.nanoTime();
          connection.identify(withHeartbeats);
          if (subscribed) {
            connection.sub(BROKER.topic(), "channel");
          }

          assertThatThrownBy(
                  () -> {
                    for (int beat = 0; beat < 10; beat++) { // two are expected
                      assertThat(connection.read().text()).isEqualTo("_heartbeat_");
                    }
                  })
              .isInstanceOf(EOFException.class);
          assertThat(millisSince(start)).isGreaterThan(2 * interval - 100);
        });
  }

  @Test
  void anyCommandCountsAsAHeartbeatReply() throws IOException {
    String topic = BROKER.topic();
    untilInTime(
        connection -> {
          connection.identify(withHeartbeats);
          for (int beat = 0; beat < 3; beat++) {
            assertThat(connection.read().isHeartbeat()).isTrue();
            connection.send(CommandBytes.pub(topic, new byte[] {1}));
            assertThat(connection.reply().text()).isEqualTo("OK");
          }
        });
  }

  @Test
  void disablingHeartbeatsStopsThemAndMakesSubInvalid() throws IOException {
    try (NsqConnection connection = BROKER.connect()) {
      connection.identify("{\"heartbeat_interval\":-1}");
      assertThat(connection.poll(Duration.ofMillis(1500))).isEmpty();
      connection.send(CommandBytes.sub(BROKER.topic(), "channel"));
      Expect.fatal(connection, "E_INVALID");
    }
  }

  private interface Dialog {
    void on(NsqConnection connection) throws IOException;
  }

  /** Repeats a dialog if the node hangs up, as it must when this JVM stalls for two intervals. */
  private static void untilInTime(Dialog dialog) throws IOException {
    Await.until(
        "the node keeps the connection open for long enough",
        () -> {
          try (NsqConnection connection = BROKER.connect()) {
            dialog.on(connection);
            return true;
          } catch (EOFException | SocketException closed) {
            return false;
          }
        });
  }

  private static long millisSince(long start) {
    return (System.nanoTime() - start) / 1_000_000;
  }
}
