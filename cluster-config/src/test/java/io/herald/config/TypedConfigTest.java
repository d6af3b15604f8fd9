package io.herald.config;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Settings as people type them, and files as editors save them. */
class TypedConfigTest {
  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          herald.node-name = 007                       | node-name           | 007
          herald.node-name = 1.10                      | node-name           | 1.10
          herald.node-name = 1e3                       | node-name           | 1e3
          herald.admin-user = [007, 1.10]              | admin-user          | 007,1.10
          herald.tls-root-ca-file = null               | tls-root-ca-file    | ``
          herald.data-path = "/srv/a#b" # a comment    | data-path           | /srv/a#b
          herald.msg-timeout = 30s# a comment          | msg-timeout         | 30s
          herald { snappy = false }                    | snappy              | false
          herald.lookupd-tcp-address = "a:1, b:2"      | lookupd-tcp-address | a:1,b:2
          nsqlookupd_tcp_addresses = "a:1,b:2"         | lookupd-tcp-address | a:1,b:2
          auth_http_addresses = 'a:1, b:2'             | auth-http-address   | a:1,b:2
          """)
  void aValueIsReadAsItIsWritten(String line, String key, String value) throws IOException {
    assertThat(value(load(line), key)).isEqualTo(value);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          herald.data-path = '/srv/herald'           | only straight double quotes
          herald.cassandra-password = “word”         | only straight double quotes
          herald.cassandra-password = pass#word      | start a comment
          herald.data-path = /srv//herald            | start a comment
          herald.data-path = ~/herald                | only a shell expands
          herald.node-name = [a, b]                  | one value, not a list
          herald.tls-cert.file = a                   | not an object
          herald.max-rdy-count = 1.000               | must be a whole number
          herald.allow-config-from-cidr = "10.1/16"  | must be
          include required("absent.conf")            | absent.conf, which does not exist
          include classpath("reference.conf")        | only files
          include "herald.conf"                      | includes itself
          broadcast_address = 1.10                   | text in double quotes
          snappy = [true]                            | in place of a single value
          data_path = "C:\\temp"                     | must be a path
          """)
  void anAmbiguousValueIsRejectedWithItsCause(String line, String cause) {
    rejects(line, cause);
  }

  @ParameterizedTest
  @ValueSource(strings = {"# Büro\nherald.node-id = 7\n", "# Büro\nid = 7\n"})
  void bothFormatsAreReadAsEditorsSaveThem(String text) throws IOException {
    for (byte[] saved :
        List.of(
            ("\uFEFF" + text).getBytes(UTF_8),
            ("\uFEFF" + text.replace("\n", "\r\n")).getBytes(UTF_16LE),
            text.replace('\n', '\r').getBytes(UTF_8))) {
      assertThat(value(load(saved), "node-id")).isEqualTo("7");
    }
    assertThatThrownBy(() -> load(text.getBytes(ISO_8859_1)))
        .hasMessageContaining("line 1 is not valid UTF-8");
  }

  @Test
  void aSyntaxErrorIsReportedInTheFormatOfTheKeys() {
    rejects("id = 7\nsnappy = false\nmsg_timeout = 30s\n", "must be a TOML file", "line 3");
    rejects("herald {\n  snappy = false\n", "must be a HOCON file");
  }

  @Test
  void anIncludedFileIsDecodedAndNamed() throws IOException {
    Files.writeString(directory.resolve("more.conf"), "\uFEFF\nherald.node-id = 7", UTF_16LE);

    LoadedSettings loaded = load("include \"more\"\ninclude \"absent\"");

    assertThat(value(loaded, "node-id")).isEqualTo("7");
    assertThat(loaded.values()).anyMatch(each -> each.origin().place().endsWith("more.conf:2"));
    assertThat(loaded.warnings()).singleElement().asString().contains("absent, which does not");
  }

  @Test
  void filesPastALimitAreRejected() {
    rejects("#".repeat(ConfigText.BYTES_MAX + 1), "larger than the limit of 128KiB");
    rejects("id = " + "[".repeat(50_000), "more than 32 levels");
    rejects("herald.node-id = " + "[\"]\",".repeat(20_000), "more than 32 levels");
    rejects("herald" + ".a".repeat(50_000) + " = 1", "nested too deeply");
    rejects(
        "herald.node-name = a\n"
            + "herald.node-name = ${herald.node-name}${herald.node-name}\n".repeat(40),
        "more than 16 substitutions");
    rejects("herald.node-name = " + "\"\\".repeat(60_000), "must be a HOCON file");
    rejects("id = " + "[".repeat(32) + "]".repeat(32), "in place of a single value");
    rejects("A = a\n" + "A = ${A}${A}\n".repeat(40), "unknown key A");
  }

  @Test
  void variablesAndFlagsLoseOnlyWhatTheirFileAdded() {
    Settings settings =
        SettingsLoader.load(
                List.of("--node-name=007\r", "--allowed-host=a.example, b.example"),
                Map.of(
                    "HERALD_CASSANDRA_PASSWORD",
                    "\uFEFF'pass word'\r\n",
                    "HERALD_CASSANDRA_USERNAME",
                    "u"))
            .settings();

    assertThat(settings.node().nodeName()).isEqualTo("007");
    assertThat(settings.http().allowedHost()).containsExactly("a.example", "b.example");
    assertThat(settings.cassandra().cassandraPassword()).isEqualTo("'pass word'");
    assertThatThrownBy(() -> SettingsLoader.load(List.of(), Map.of("HERALD_DATA_PATH", "\"/srv\"")))
        .hasMessageContaining("the quotes would be part of the value");
  }

  private void rejects(String text, String... causes) {
    assertThatThrownBy(() -> load(text))
        .isInstanceOf(SettingException.class)
        .hasMessageContainingAll(causes);
  }

  private LoadedSettings load(String text) throws IOException {
    return load(text.getBytes(UTF_8));
  }

  private LoadedSettings load(byte[] content) throws IOException {
    Path file = Files.write(directory.resolve("herald.conf"), content);
    return SettingsLoader.load(List.of("--config=" + file), Map.of());
  }

  private static String value(LoadedSettings loaded, String key) {
    return loaded.values().stream()
        .filter(each -> each.key().equals(key))
        .findFirst()
        .orElseThrow()
        .value();
  }
}
