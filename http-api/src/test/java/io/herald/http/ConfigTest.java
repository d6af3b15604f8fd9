package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.config.SettingsLoader;
import io.herald.http.HttpProbe.Reply;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** /config/:opt; {@link LogLevelTest} covers the log level. */
class ConfigTest {
  private static final String JSON = "application/json; charset=utf-8";

  @RegisterExtension
  static final TestNode node =
      TestNode.start(
          "--tcp-address=127.0.0.1:24150",
          "--broadcast-http-port=80",
          "--msg-timeout=30s",
          "--e2e-processing-latency-percentile=0.5,0.99",
          "--lookupd-tcp-address=first:4160",
          "--max-deflate-level=4",
          "--auth-http-address=http://user:secret@h/auth?key=secret",
          "--auth-http-address=h:1");

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "id_is_a_number|id|\\d+",
        "the_port_that_clients_are_told|broadcast_http_port|80",
        "the_port_that_it_listens_on|broadcast_tcp_port|4150",
        "a_duration_in_nanoseconds|msg_timeout|30000000000",
        "a_size|max_msg_size|1048576",
        "another_size|max_body_size|5242880",
        "the_memory_queue|mem_queue_size|10000",
        "percentiles|e2e_processing_latency_percentiles|\\[0.99,0.5\\]",
        "their_window|e2e_processing_latency_window_time|600000000000",
        "an_empty_list|enable_experiment|\\[\\]",
        "addresses_without_secrets|auth_http_addresses|\\[\"http://...@h/[.]{3}\",\"h:1\"\\]",
        "a_switch|snappy|true",
        "another_switch|deflate|true",
        "a_level|max_deflate_level|4",
        "tls_not_required|tls_required|0",
        "tls_1.2_as_gos_number|tls_min_version|771",
        "a_timeout|http_client_connect_timeout|2000000000",
        "another_timeout|http_client_request_timeout|5000000000",
        "a_bool_of_statsd|statsd_mem_stats|true",
        "its_packets|statsd_udp_packet_size|508",
        "its_interval|statsd_interval|60000000000",
        "what_herald_lacks|queue_scan_worker_pool_max|0",
        "deferral|max_defer_timeout|2592000000000000"
      })
  void nonStringValuesAreJson(String name, String option, String value) {
    Reply reply = node.probe().get("/config/" + option);

    assertThat(reply.text()).as(name).matches(value);
    assertThat(reply.headers()).containsEntry("content-type", JSON);
  }

  @ParameterizedTest
  @CsvSource({
    "tcp_address, 127.0.0.1:24150",
    "broadcast_address, bhost",
    "http_address, 0.0.0.0:4151",
    "https_address, 0.0.0.0:4152",
    "auth_http_request_method, get",
    "statsd_prefix, nsq.%s",
    "auth, none",
    "durability, power",
    "retention_age, 72h"
  })
  void stringsAreUnquoted(String option, String value) {
    Reply reply = node.probe().get("/config/" + option);

    assertThat(reply.text()).isEqualTo(value);
    assertThat(reply.headers()).containsEntry("content-type", "text/plain; charset=utf-8");
  }

  @Test
  void tlsOptionsUseNsqdFormats() {
    ConfigRoutes.ConfigOptions options =
        new ConfigRoutes.ConfigOptions(
            SettingsLoader.load(
                List.of(
                    "--tls-cert=/etc/cert.pem",
                    "--tls-key=/etc/key.pem",
                    "--tls-client-auth-policy=require-verify",
                    "--tls-min-version=tls1.3"),
                Map.of()));

    assertThat(options.find("tls_cert")).contains("/etc/cert.pem");
    assertThat(options.find("tls_key")).contains("/etc/key.pem");
    assertThat(options.find("tls_root_ca_file")).contains("");
    assertThat(options.find("tls_client_auth_policy")).contains("require-verify");
    assertThat(options.find("tls_required")).as("implied: true").contains(2);
    assertThat(options.find("tls_min_version")).contains(0x0304);
    assertThat(options.find("auth_http_address")).isEmpty();
  }

  @Test
  void anEmptyStringHasNoContentType() {
    Reply reply = node.probe().get("/config/tls_cert");

    assertThat(reply.code()).isEqualTo(200);
    assertThat(reply.headers()).doesNotContainKey("content-type");
  }

  @Test
  void lookupdAddressesAreTheNodesOwnUntilTheyAreReplaced() {
    assertThat(node.probe().get("/config/nsqlookupd_tcp_addresses").text())
        .isEqualTo("[\"first:4160\"]");
    assertThat(put("/config/nsqlookupd_tcp_addresses", "[\"a:4160\"]").text())
        .isEqualTo("[\"a:4160\"]");
    assertThat(node.probe().get("/config/nsqlookupd_tcp_addresses").text())
        .isEqualTo("[\"a:4160\"]");
    assertThat(node.lookupds.addresses()).containsExactly(Endpoint.parse("a:4160"));
    for (String invalid : List.of("[1]", "[\"a\"]", "[\"a:0\"]", "\"a:4160\"")) {
      assertThat(put("/config/nsqlookupd_tcp_addresses", invalid).code())
          .as(invalid)
          .isEqualTo(400);
    }
    String sixteen = "[" + "\"a:4160\",".repeat(15) + "\"b:4160\"";
    assertThat(put("/config/nsqlookupd_tcp_addresses", sixteen + "]").code()).isEqualTo(200);
    assertThat(put("/config/nsqlookupd_tcp_addresses", sixteen + ",\"c:4160\"]").code())
        .isEqualTo(400);
    assertThat(node.lookupds.addresses()).hasSize(16);
    assertThat(put("/config/nsqlookupd_tcp_addresses", "[]").text()).isEqualTo("[]");
  }

  private static Reply put(String target, String body) {
    return node.probe().send("PUT", target, body.getBytes(UTF_8));
  }
}
