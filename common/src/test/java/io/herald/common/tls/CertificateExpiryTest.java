package io.herald.common.tls;

import static java.time.temporal.ChronoUnit.DAYS;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class CertificateExpiryTest {
  @Test
  void theWarningStartsTwoWeeksAheadAndRepeatsDaily() {
    var ca = new CertificateExpiry(Path.of("ca.pem"), "CN=CA", Instant.EPOCH.plus(30, DAYS));
    var reminders = new CertificateExpiry.Reminders();
    List<String> logged = new ArrayList<>();
    for (int hour = 0; hour <= 30 * 24; hour++) {
      Duration passed = Duration.ofHours(hour);
      logged.addAll(reminders.due(List.of(ca), Instant.EPOCH.plus(passed), passed.toNanos()));
    }
    assertThat(logged).hasSize(15);
    assertThat(logged.get(13)).startsWith("The certificate CN=CA in ca.pem expires at 1970-01-31");
    assertThat(logged.get(14)).contains(" expired at ");
  }
}
