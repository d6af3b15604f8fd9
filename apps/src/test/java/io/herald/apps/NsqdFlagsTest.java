package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Command lines that were written for nsqd, nsqlookupd or nsqadmin 1.3.0 are understood. */
class NsqdFlagsTest {
  /** Each flag with a value that Herald shows as it was given. */
  private static final String WITH_VALUE =
      """
      log-level debug
      log-prefix [mine]
      node-id 7
      https-address 127.0.0.1:1
      http-address 127.0.0.1:2
      tcp-address 127.0.0.1:3
      auth-http-address 127.0.0.1:4
      broadcast-address broker.example
      broadcast-tcp-port 5
      broadcast-http-port 6
      lookupd-tcp-address
      http-client-connect-timeout 3s
      http-client-request-timeout 6s
      data-path /tmp/nsq
      mem-queue-size 123
      max-bytes-per-file 104857600
      sync-every 2500
      sync-timeout 2s
      queue-scan-worker-pool-max 4
      queue-scan-selection-count 20
      msg-timeout 30s
      max-msg-timeout 20m
      max-msg-size 1000001
      max-req-timeout 2h
      max-body-size 5000001
      max-heartbeat-interval 30s
      max-rdy-count 99
      max-output-buffer-size 65537
      max-output-buffer-timeout 31s
      min-output-buffer-timeout 26ms
      output-buffer-timeout 251ms
      max-channel-consumers 7
      statsd-address 127.0.0.1:8125
      statsd-interval 30s
      statsd-prefix nsq.%s
      statsd-udp-packet-size 1400
      e2e-processing-latency-percentile 0.99
      e2e-processing-latency-window-time 10m
      tls-cert cert.pem
      tls-key key.pem
      tls-client-auth-policy require-verify
      tls-root-ca-file ca.pem
      tls-min-version tls1.3
      max-deflate-level 4
      inactive-producer-timeout 4m
      tombstone-lifetime 40s
      base-path /nsq
      admin-user ann
      acl-http-header X-User
      allow-config-from-cidr 10.0.0.0/8
      notification-http-endpoint http://chat.example/hook
      graphite-url http://graphite.example
      lookupd-http-address 127.0.0.1:4161
      nsqd-http-address 127.0.0.1:4151
      statsd-counter-format stats.counters.%s.count
      statsd-gauge-format stats.gauges.%s
      dev-static-dir /tmp
      """;

  private static final List<String> SWITCHES =
      List.of(
          "verbose",
          "worker-id",
          "statsd-mem-stats",
          "statsd-exclude-ephemeral",
          "tls-required",
          "deflate",
          "snappy");

  @TempDir private Path directory;
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  @Test
  void everyFlagWithAValueIsUnderstoodInGosFourForms() throws Exception {
    Map<String, String> samples = new LinkedHashMap<>();
    for (String line : WITH_VALUE.lines().toList()) {
      String[] parts = line.split(" ", 2);
      samples.put(parts[0], parts.length == 2 ? parts[1] : "");
    }
    for (String form : List.of("-%s\n%s", "-%s=%s", "--%s\n%s", "--%s=%s")) {
      expect(samples, form);
    }
  }

  @Test
  void everySwitchIsUnderstoodWithAndWithoutAValue() throws Exception {
    for (String value : List.of("true", "false")) {
      Map<String, String> samples = new LinkedHashMap<>();
      SWITCHES.forEach(name -> samples.put(name, value));
      for (String form : List.of("-%s=%s", "--%s=%s")) {
        expect(samples, form);
      }
      if (value.equals("true")) {
        expect(samples, "-%s");
        expect(samples, "--%s");
      }
    }
  }

  @Test
  void theConfigFlagAcceptsAnNsqdFile() throws Exception {
    Path file = Files.writeString(directory.resolve("nsqd.cfg"), "http_address = \"127.0.0.1:2\"");
    for (String dashes : List.of("-", "--")) {
      assertThat(shown(dashes + "config", file.toString()))
          .containsEntry("http-address", "127.0.0.1:2");
      assertThat(shown(dashes + "config=" + file)).containsEntry("http-address", "127.0.0.1:2");
    }
  }

  @Test
  void versionAndHelpArePrintedInsteadOfAStart() {
    for (String flag : List.of("-version", "--version")) {
      assertThat(herald("start", flag)).isZero();
      assertThat(out.toString(UTF_8)).startsWith("herald v").hasLineCount(1);
    }
    for (String flag : List.of("-h", "-help", "--help")) {
      assertThat(herald("start", flag)).isZero();
      assertThat(out.toString(UTF_8)).contains("Usage: herald start ");
    }
  }

  @Test
  void nsqServersPrintTheirVersionAndFlags() {
    for (String name : List.of("nsqd", "nsqlookupd", "nsqadmin")) {
      assertThat(herald(name, "-version")).isZero();
      assertThat(out.toString(UTF_8)).startsWith(name + " v1.3.0 (").hasLineCount(1);
      assertThat(herald(name, "--help")).isZero();
      assertThat(out.toString(UTF_8)).startsWith("Usage: " + name + " ");
    }
    assertThat(out.toString(UTF_8)).contains("\n  --lookupd-http-address=<host:port>\n");
  }

  /** Expects the values in the settings, except those of flags that Herald only tolerates. */
  private void expect(Map<String, String> samples, String form) throws Exception {
    List<String> flags = new ArrayList<>(List.of("-tls-cert=cert.pem", "-tls-key=key.pem"));
    samples.forEach(
        (name, value) -> flags.addAll(List.of(form.formatted(name, value).split("\n", -1))));
    Map<String, String> shown = shown(flags.toArray(String[]::new));
    samples.forEach(
        (name, value) ->
            assertThat(shown.getOrDefault(name, value))
                .as(form, name, value)
                .isEqualTo(value.replace("/hook", "/...")));
  }

  private Map<String, String> shown(String... flags) throws Exception {
    List<String> arguments = new ArrayList<>(List.of("config", "show", "--json"));
    arguments.addAll(List.of(flags));
    int exitCode = herald(arguments.toArray(String[]::new));
    assertThat(exitCode).as(arguments + ": " + err.toString(UTF_8)).isZero();
    Map<String, String> values = new HashMap<>();
    for (JsonNode line : new ObjectMapper().readTree(out.toByteArray())) {
      values.put(line.get("key").asText(), line.get("value").asText());
    }
    return values;
  }

  private int herald(String... arguments) {
    out.reset();
    err.reset();
    return HeraldCommand.run(
        (settings, serving) -> {
          throw new AssertionError("no node is to start");
        },
        new PrintStream(out, true, UTF_8),
        new PrintStream(err, true, UTF_8),
        arguments);
  }
}
