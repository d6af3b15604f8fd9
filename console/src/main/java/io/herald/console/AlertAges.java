package io.herald.console;

import io.herald.console.HealthAlerts.Alert;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Adds the observed duration to each problem. Nodes are observed only while a page is open.
 * Thread-safe.
 */
final class AlertAges {
  /** After a longer gap between checks, any problem may have ended and begun unnoticed. */
  private static final Duration GAP_MAX = Duration.ofMinutes(2);

  private Map<String, Beginning> beginnings = Map.of();
  private Instant checkedAt = Instant.MIN;

  private record Beginning(Instant at, boolean isExact) {}

  /** Returns the alerts with their ages. Each check must call this with all current alerts. */
  synchronized List<Alert> addTo(List<Alert> alerts, Instant now) {
    boolean isExact = checkedAt.isAfter(now.minus(GAP_MAX));
    Map<String, Beginning> current = new HashMap<>();
    for (Alert alert : alerts) {
      String key = key(alert);
      Beginning first = new Beginning(now, isExact);
      current.put(key, isExact ? beginnings.getOrDefault(key, first) : first);
    }
    beginnings = current;
    checkedAt = now;
    return alerts.stream().map(each -> aged(each, current.get(key(each)), now)).toList();
  }

  /** The key that identifies an alert. It ignores numbers, which change while a problem lasts. */
  private static String key(Alert alert) {
    return alert.path() + " " + alert.text().replaceAll("[0-9,.]+", "");
  }

  private static Alert aged(Alert alert, Beginning beginning, Instant now) {
    Duration age = Duration.between(beginning.at(), now);
    if (alert.isAboutChannel() || age.toMinutes() < 1) {
      return alert;
    }
    String text =
        "%s This has lasted %s%s."
            .formatted(alert.text(), beginning.isExact() ? "" : "at least ", HealthAlerts.age(age));
    return new Alert(alert.isUrgent(), text, alert.path());
  }
}
