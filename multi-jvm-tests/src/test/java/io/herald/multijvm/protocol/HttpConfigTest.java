package io.herald.multijvm.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** GET and PUT /config/:opt (nsq-facts 3). */
class HttpConfigTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  @AfterEach
  void restoreTheLogLevel() throws Exception {
    BROKER.http().put("/config/log_level", "info");
  }

  @ParameterizedTest
  @CsvSource({
    "msg_timeout, 60000000000",
    "max_msg_timeout, 900000000000",
    "max_msg_size, 1048576",
    "max_body_size, 5242880",
    "max_rdy_count, 2500",
    "max_heartbeat_interval, 60000000000",
    "broadcast_address, 127.0.0.1",
    "log_level, 2"
  })
  void optionsAreReadByNsqdsKeys(String key, String value) throws Exception {
    HttpProbe.Response answer = BROKER.http().get("/config/" + key);
    assertThat(answer.status()).isEqualTo(200);
    assertThat(answer.text()).isEqualTo(value);
  }

  @Test
  void stringsAreUnquotedAndOtherValuesAreJson() throws Exception {
    HttpProbe http = BROKER.http();
    assertThat(http.get("/config/data_path").text())
        .isEqualTo(BROKER.process().dataPath().toString());
    assertThat(http.get("/config/nsqlookupd_tcp_addresses").json().isArray()).isTrue();
  }

  /** Not debug, because other classes check the log of the same node. */
  @ParameterizedTest
  @CsvSource({"info, 2", "warn, 3", "error, 4", "fatal, 5"})
  void theLogLevelChangesAtRunTime(String name, String number) throws Exception {
    HttpProbe.Response answer = BROKER.http().put("/config/log_level", name);
    assertThat(answer.status()).isEqualTo(200);
    assertThat(answer.text()).isEqualTo(number);
    assertThat(BROKER.http().get("/config/log_level").text()).isEqualTo(number);
  }

  @Test
  void lookupAddressesChangeAtRunTime() throws Exception {
    HttpProbe http = BROKER.http();
    String before = http.get("/config/nsqlookupd_tcp_addresses").text();
    String lookupd = "[\"127.0.0.1:" + BROKER.process().lookupTcp().getPort() + "\"]";
    String topic = BROKER.topic();
    http.post("/topic/create?topic=" + topic);
    assertThat(http.put("/config/nsqlookupd_tcp_addresses", lookupd).text()).isEqualTo(lookupd);
    awaitRegistration(topic, true);
    assertThat(http.put("/config/nsqlookupd_tcp_addresses", "[]").text()).isEqualTo("[]");
    awaitRegistration(topic, false);
    HttpProbe.Response rejected = http.put("/config/nsqlookupd_tcp_addresses", "not json");
    assertThat(rejected.text()).isEqualTo("{\"message\":\"INVALID_VALUE\"}");
    assertThat(http.put("/config/nsqlookupd_tcp_addresses", before).text()).isEqualTo(before);
  }

  /** Herald also lists itself without a connection, using its client address as the ID. */
  private static void awaitRegistration(String topic, boolean isExpected) throws Exception {
    String self = "127.0.0.1:" + BROKER.process().tcp().getPort();
    Await.until(
        "registered through a connection: " + isExpected,
        () -> BROKER.lookup().get("/debug").json().path("topic:" + topic + ":"),
        producers ->
            producers.findValuesAsText("id").stream().anyMatch(id -> !id.equals(self))
                == isExpected);
  }

  @ParameterizedTest
  @CsvSource({
    "log_level, verbose, 400, INVALID_VALUE",
    "log_level, '', 413, INVALID_VALUE",
    "max_rdy_count, 5, 400, INVALID_OPTION",
    "nonsense, 5, 400, INVALID_OPTION"
  })
  void readOnlyOptionsCannotBeSet(String key, String value, int status, String message)
      throws Exception {
    HttpProbe.Response answer = BROKER.http().put("/config/" + key, value);
    assertThat(answer.text()).isEqualTo("{\"message\":\"" + message + "\"}");
    assertThat(answer.status()).isEqualTo(status);
  }

  @ParameterizedTest
  @ValueSource(strings = {"nonsense", "MSG_TIMEOUT", "msg-timeout"})
  void anUnknownOptionIsRejected(String key) throws Exception {
    HttpProbe.Response answer = BROKER.http().get("/config/" + key);
    assertThat(answer.status()).isEqualTo(400);
    assertThat(answer.text()).isEqualTo("{\"message\":\"INVALID_OPTION\"}");
  }
}
