package io.herald.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.herald.testkit.tls.KeyFormat;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientSettingsTest {
  /** The names, defaults and ranges of go-nsq 1.1. ClientSettings explains where Herald differs. */
  @ParameterizedTest
  @CsvSource({
    "dial_timeout, PT1S, 1s, ",
    "read_timeout, PT1M, 5m, 6m",
    "write_timeout, PT30S, 1s, 99ms",
    "lookupd_poll_interval, PT5S, 10ms, 9ms",
    "lookupd_poll_jitter, 0.3, 1, 1.1",
    "lookupd_poll_timeout, PT1M, 5s, ",
    "max_requeue_delay, PT15M, 60m, 61m",
    "default_requeue_delay, PT1M30S, 0, 61m",
    "backoff_strategy, exponential, full_jitter, none",
    "max_backoff_duration, PT2M, 0, 61m",
    "backoff_multiplier, PT1S, 60m, 61m",
    "max_attempts, 0, 65535, 65536",
    "low_rdy_idle_timeout, PT10S, 1s, 999ms",
    "low_rdy_timeout, PT30S, 5m, 301s",
    "rdy_redistribute_interval, PT5S, 1ms, 6s",
    "heartbeat_interval, PT30S, 5s, ",
    "sample_rate, 0, 99, 100",
    "tls_v1, false, true, maybe",
    "deflate, false, 1, 2",
    "deflate_level, 6, 9, 10",
    "snappy, false, T, yes",
    "output_buffer_size, 16384, 64, many",
    "output_buffer_timeout, PT0.25S, 0, soon",
    "max_in_flight, 16, 0, -1",
    "msg_timeout, PT0S, 5s, ",
  })
  void namesDefaultsAndRangesMatchGoNsq(
      String name, String fallback, String valid, String invalid) {
    ClientSettings.Setting<?> setting =
        ClientSettings.all().stream()
            .filter(each -> each.name().equals(name))
            .findAny()
            .orElseThrow();
    assertThat(setting.defaultValue()).hasToString(fallback);
    ClientSettings.DEFAULTS.with(name, valid);
    if (invalid != null) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> ClientSettings.DEFAULTS.with(name, invalid))
          .withMessageContaining(name)
          .withMessageContaining("must be");
    }
  }

  @Test
  void aPlainNumberMeansMillisecondsAndDashesCountAsUnderscores() {
    ClientSettings settings = ClientSettings.DEFAULTS.with("msg-timeout", "1500");
    assertThat(settings.value(ClientSettings.MSG_TIMEOUT)).isEqualTo(Duration.ofMillis(1_500));
  }

  @Test
  void conflictingSettingsAreRejected() {
    ClientSettings both = ClientSettings.DEFAULTS.with("snappy", "true").with("deflate", "true");
    assertThatIllegalArgumentException().isThrownBy(both::checked).withMessageContaining("snappy");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ClientSettings.DEFAULTS.with("colour", "blue"))
        .withMessage("unknown setting colour");
  }

  /** Fails at startup, where it is noticed, instead of logging on every connection attempt. */
  @Test
  void unusableFilesAreRejected(@TempDir Path directory) {
    TestCertificates authority = TestCertificates.create("ours");
    var identity = authority.issue("client", KeyKind.EC_P256);
    identity.writeTo(directory);
    Path certificate = directory.resolve("cert.pem");
    Path key = directory.resolve("key.pem");
    Path other = directory.resolve("other.pem");
    authority.issue("other", KeyKind.EC_P256).writeKey(other, KeyFormat.PKCS8);
    Path missing = directory.resolve("missing.pem");

    assertThat(withFiles(certificate, key).checked()).isNotNull();
    identity.writeKey(key, KeyFormat.SEC1);
    assertThat(withFiles(certificate, key).checked()).isNotNull();
    rejects(withFiles(certificate, other), other + " does not match the certificate");
    rejects(withFiles(key, certificate), key + ": has no certificate");
    rejects(withFiles(missing, key), missing + " does not exist");
  }

  private static ClientSettings withFiles(Path certificate, Path key) {
    return ClientSettings.DEFAULTS
        .with("tls_cert", certificate.toString())
        .with("tls_key", key.toString());
  }

  private static void rejects(ClientSettings settings, String problem) {
    assertThatIllegalArgumentException()
        .isThrownBy(settings::checked)
        .withMessage("TLS: " + problem);
  }

  @Test
  void addressesAreCheckedBeforeAnythingStarts() {
    Consumer.Builder consumer = Consumer.of("t", "c");
    for (String wrong : List.of("my host:4161", "ftp://host:4161", "http://")) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> consumer.lookup(wrong))
          .withMessageStartingWith(wrong + " must be host:port, or a URL");
    }
    consumer.lookup("my_host:4161", "https://host:4161");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> consumer.brokers("127.0.0.1:99999"))
        .withMessage("127.0.0.1:99999 is not host:port");
  }
}
