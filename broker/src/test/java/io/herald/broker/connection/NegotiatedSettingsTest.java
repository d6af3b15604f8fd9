package io.herald.broker.connection;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.HeaderFilter.Condition;
import io.herald.broker.api.HeaderFilter.Kind;
import io.herald.broker.connection.NegotiatedSettings.Features;
import io.herald.broker.stats.ClientIdentity;
import io.herald.config.BrokerSettings;
import io.herald.config.Settings;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.Headers;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** NSQ protocol, IDENTIFY; nsqd's defaults and limits. */
class NegotiatedSettingsTest {
  private static final BrokerSettings BROKER = Settings.defaults().broker();
  private static final NegotiatedSettings BEFORE = NegotiatedSettings.defaults(BROKER, "10.1.2.3");

  private static NegotiatedSettings identify(String json) throws ProtocolException {
    byte[] body = ("\n" + json).getBytes(UTF_8);
    return BEFORE.identify(body, 1, body.length - 1, BROKER, true);
  }

  private static Features features(String json, String... flags) throws ProtocolException {
    byte[] body = json.getBytes(UTF_8);
    BrokerSettings broker = Settings.ofFlags(flags).broker();
    return BEFORE.identify(body, 0, body.length, broker, false).features();
  }

  @Test
  void featuresRequireFeatureNegotiation() throws ProtocolException {
    assertThat(identify("{\"feature_negotiation\":true,\"tls_v1\":true}").features())
        .isEqualTo(new Features(true, false, false, 6));
    assertThat(identify("{\"feature_negotiation\":true,\"snappy\":true}").features())
        .isEqualTo(new Features(false, true, false, 6));
    assertThat(identify("{\"tls_v1\":true,\"snappy\":true}").features()).isEqualTo(Features.NONE);
  }

  @ParameterizedTest
  @CsvSource({"0,6", "-3,6", "1,1", "5,5", "6,6", "9,6"})
  void theDeflateLevelIsCapped(int asked, int granted) throws ProtocolException {
    String json = "{\"feature_negotiation\":true,\"deflate\":true,\"deflate_level\":" + asked + "}";
    assertThat(identify(json).features()).isEqualTo(new Features(false, false, true, granted));
  }

  @Test
  void disabledFeaturesAreNotGranted() throws ProtocolException {
    String all = "{\"feature_negotiation\":true,\"tls_v1\":true,\"snappy\":true,\"deflate\":true}";
    assertThat(features(all, "--snappy=false", "--deflate=false")).isEqualTo(Features.NONE);
    assertThat(features(all, "--snappy=false", "--max-deflate-level=2"))
        .isEqualTo(new Features(false, false, true, 2));
  }

  @Test
  void requestingBothCompressionsIsRejected() {
    assertThatThrownBy(
            () -> identify("{\"feature_negotiation\":true,\"snappy\":true,\"deflate\":true}"))
        .hasMessage("E_IDENTIFY_FAILED cannot enable both deflate and snappy compression");
  }

  @Test
  void aClientThatAsksForNothingGetsNsqdsDefaults() throws ProtocolException {
    NegotiatedSettings expected =
        new NegotiatedSettings(
            ClientIdentity.unknown("10.1.2.3"),
            false,
            30_000,
            60_000,
            false,
            16_384,
            250,
            Headers.Layout.NONE,
            false,
            false,
            false,
            false,
            2500,
            HeaderFilter.NONE,
            Features.NONE);
    assertThat(BEFORE).isEqualTo(expected);
    assertThat(identify("{}")).isEqualTo(expected);
    assertThat(identify("null")).isEqualTo(expected);
    assertThat(
            identify(
                "{\"heartbeat_interval\":0,\"output_buffer_size\":0,\"output_buffer_timeout\":0,"
                    + "\"msg_timeout\":0,\"sample_rate\":0,\"client_id\":null,\"unheard\":[1]}"))
        .isEqualTo(expected);
  }

  @Test
  void everyFieldIsReadAndTheCaseOfKeysDoesNotMatter() throws ProtocolException {
    assertThat(
            identify(
                "{\"client_id\":\"c\",\"hostname\":\"h\",\"user_agent\":\"u/1\","
                    + "\"Feature_Negotiation\":true,\"HEARTBEAT_INTERVAL\":1000,"
                    + "\"output_buffer_size\":64,\"output_buffer_timeout\":25,"
                    + "\"sample_rate\":99,\"msg_timeout\":900000,"
                    + "\"topology_zone\":\"z\",\"topology_region\":\"r\","
                    + "\"extend_support\":true,\"message_ids\":true,\"desired_tag\":\"blue\","
                    + "\"timestamps\":true,\"site_id\":true,\"postpone\":true,\"max_rdy_count\":3000,"
                    + "\"ext_filter\":{\"type\":4,"
                    + "\"inverse\":true,\"filter_ext_key\":\"any\",\"filter_data_list\":["
                    + "{\"filter_ext_key\":\"a\",\"filter_data\":\"1\"}]}}"))
        .isEqualTo(
            new NegotiatedSettings(
                new ClientIdentity("c", "h", "u/1", 99, "z", "r"),
                true,
                1000,
                900_000,
                true,
                64,
                25,
                Headers.Layout.ALWAYS,
                true,
                true,
                true,
                true,
                3000,
                new HeaderFilter("blue", List.of(new Condition(Kind.EQUAL, "a", "1")), true, true),
                Features.NONE));
  }

  @Test
  void aRequestedReadyCountLimitStaysBetweenTheTwoSettings() throws ProtocolException {
    assertThat(identify("{\"max_rdy_count\":10}").readyCountMax()).isEqualTo(2500);
    assertThat(identify("{\"max_rdy_count\":9000000000}").readyCountMax()).isEqualTo(65_536);
  }

  @Test
  void anInvalidFilterIsRejected() {
    rejects("{\"type\":5}", "type must be 1 to 4");
    rejects(
        "{\"type\":1,\"filter_ext_key\":\"a\"}",
        "filter_ext_key and filter_data must have 1 to 1024 characters");
    rejects(
        "{\"type\":4,\"filter_ext_key\":\"any\",\"filter_data_list\":[null]}",
        "filter_ext_key and filter_data must have 1 to 1024 characters");
    rejects("{\"type\":4}", "filter_data_list must have 1 to 16 conditions");
    String list = "\"filter_data_list\":[{\"filter_ext_key\":\"a\",\"filter_data\":\"1\"}]";
    rejects("{\"type\":4," + list + "}", "filter_ext_key must be any or all");
  }

  @Test
  void aPatternIsNotCompiledBeforeSub() throws ProtocolException {
    NegotiatedSettings identified =
        identify("{\"ext_filter\":{\"type\":2,\"filter_ext_key\":\"a\",\"filter_data\":\"(\"}}");
    assertThatThrownBy(identified::validFilter)
        .hasMessage("E_BAD_BODY IDENTIFY ext_filter: filter_data: missing closing )");
  }

  @Test
  void aFilterThatWouldFillTheHeapIsNotCompiled() {
    String filter = "{\"type\":%d,\"filter_ext_key\":\"a\",\"filter_data\":\"%s\"}";
    String tooLarge =
        "filter_data: too large; it may have 1024 characters and 1024 operators, with repetitions"
            + " expanded";
    rejects(filter.formatted(2, "((a{1000}){1000}){1000}"), tooLarge);
    rejects(filter.formatted(2, "(" + "a".repeat(1000) + "){5}"), tooLarge);
    rejects(filter.formatted(3, "{".repeat(500) + "}".repeat(500)), tooLarge);
  }

  @Test
  void theEmptyFilterFromYouzansJavaClientIsIgnored() throws ProtocolException {
    String sent = "{\"type\":1,\"inverse\":false,\"filter_ext_key\":\"\",\"filter_data\":\"\"}";
    assertThat(identify("{\"ext_filter\":" + sent + "}").filter()).isEqualTo(HeaderFilter.NONE);
  }

  /** Youzan's nsqd ignores these, and its Java client applies them by itself. */
  @Test
  void aFilterThatYouzansServerIgnoresSelectsAllMessages() throws ProtocolException {
    String list = "\"filter_data_list\":[{\"filter_ext_key\":\"a\",\"filter_data\":\"1\"}]";
    String multi = "{\"type\":3,\"inverse\":true,\"filter_ext_key\":\"any\"," + list + "}";
    assertThat(ofYouzan(false, multi)).isEqualTo(HeaderFilter.ofTag("blue"));
    for (String filter :
        List.of(
            multi,
            "{\"type\":1,\"filter_ext_key\":\"a\",\"filter_data\":null}",
            "{\"type\":2,\"filter_ext_key\":\"a\",\"filter_data\":\"\"}",
            "{\"type\":3,\"filter_ext_key\":\"\",\"filter_data\":\"*\"}",
            "{\"type\":2,\"filter_ext_key\":\"a\",\"filter_data\":\"(?!red).*\"}",
            "{\"type\":2,\"filter_ext_key\":\"a\",\"filter_data\":\"a++\"}")) {
      assertThat(ofYouzan(true, filter)).as(filter).isEqualTo(HeaderFilter.ofTag("blue"));
    }
  }

  /** Youzan's nsqd applies it, so a client may rely on it. */
  @Test
  void aPatternOverTheLimitsIsNeverIgnored() {
    String filter = "{\"type\":2,\"filter_ext_key\":\"a\",\"filter_data\":\"a{0,300}\"}";
    assertThatThrownBy(() -> ofYouzan(true, filter)).hasMessageContaining("it may compile to");
  }

  private static HeaderFilter ofYouzan(boolean isExtended, String filter) throws ProtocolException {
    String json = "{\"extend_support\":%s,\"desired_tag\":\"blue\",\"ext_filter\":%s}";
    return identify(json.formatted(isExtended, filter)).validFilter();
  }

  private static void rejects(String filter, String reason) {
    assertThatThrownBy(() -> identify("{\"ext_filter\":" + filter + "}"))
        .hasMessage("E_BAD_BODY IDENTIFY ext_filter: " + reason);
  }

  @Test
  void minusOneDisablesASetting() throws ProtocolException {
    assertThat(identify("{\"heartbeat_interval\":-1}").heartbeatMillis()).isZero();
    assertThat(identify("{\"output_buffer_timeout\":-1}").outputBufferMillis()).isZero();
    NegotiatedSettings unbuffered = identify("{\"output_buffer_size\":-1}");
    assertThat(unbuffered.outputBufferBytes()).isEqualTo(1);
    assertThat(unbuffered.outputBufferMillis()).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "heartbeat_interval,    1000, 60000,  heartbeat interval",
    "output_buffer_size,    64,   65536,  output buffer size",
    "output_buffer_timeout, 25,   30000,  output buffer timeout",
    "sample_rate,           0,    99,     sample rate",
    "msg_timeout,           1000, 900000, msg timeout"
  })
  void anOutOfRangeNumberIsABadBody(String key, long min, long max, String name)
      throws ProtocolException {
    assertThat(identify("{\"" + key + "\":" + min + "}")).isNotNull();
    assertThat(identify("{\"" + key + "\":" + max + "}")).isNotNull();
    for (long bad : new long[] {min == 0 ? -1 : min - 1, max + 1, -2, 1L << 40}) {
      assertThatThrownBy(() -> identify("{\"" + key + "\":" + bad + "}"))
          .isInstanceOf(ProtocolException.class)
          .hasMessage("E_BAD_BODY IDENTIFY " + name + " (" + bad + ") is invalid");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "x",
        "{",
        "[]",
        "7",
        "{} {}",
        "{\"client_id\":7}",
        "{\"hostname\":true}",
        "{\"user_agent\":1.5}",
        "{\"heartbeat_interval\":\"1000\"}",
        "{\"heartbeat_interval\":1000.5}",
        "{\"heartbeat_interval\":99999999999999999999}",
        "{\"feature_negotiation\":1}",
        "{\"feature_negotiation\":\"true\"}"
      })
  void invalidJsonOrAWrongTypeIsABadBody(String body) {
    assertThatThrownBy(() -> identify(body))
        .isInstanceOf(ProtocolException.class)
        .hasMessage("E_BAD_BODY IDENTIFY failed to decode JSON body");
  }

  @Test
  void theReplyHasNsqdsKeys() throws IOException, ProtocolException {
    NegotiatedSettings client =
        identify("{\"sample_rate\":7,\"msg_timeout\":2000,\"output_buffer_timeout\":-1}");
    JsonNode reply = new ObjectMapper().readTree(client.reply(BROKER, "1.3.0", false, "site"));
    assertThat(reply)
        .isEqualTo(
            new ObjectMapper()
                .readTree(
                    """
                    {"max_rdy_count": 2500, "version": "1.3.0", "max_msg_timeout": 900000,
                     "msg_timeout": 2000, "tls_v1": false, "deflate": false, "deflate_level": 6,
                     "max_deflate_level": 6, "snappy": false, "sample_rate": 7,
                     "auth_required": false, "output_buffer_size": 16384,
                     "output_buffer_timeout": 0, "topology_region": "", "topology_zone": ""}
                    """));
  }
}
