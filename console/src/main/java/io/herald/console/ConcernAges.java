package io.herald.console;

import io.herald.console.Concerns.Concern;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Adds to each problem how long it has lasted, as far as it was observed: the console checks every
 * {@link #CHECK_INTERVAL} by itself. Thread-safe.
 */
final class ConcernAges {
  /** How often the console checks the nodes while nobody has a page open. */
  static final Duration CHECK_INTERVAL = Duration.ofSeconds(30);

  /** After a longer gap between checks, the start of a new problem is unknown. */
  private static final Duration GAP_MAX = Duration.ofMinutes(1);

  private Map<String, Beginning> beginnings = Map.of();
  private Instant checkedAt = Instant.MIN;

  private record Beginning(Instant at, boolean isExact) {}

  /** The same concerns with their age; called at each check with all of them. */
  synchronized List<Concern> addTo(List<Concern> concerns, Instant now) {
    boolean isExact = checkedAt.isAfter(now.minus(GAP_MAX));
    Map<String, Beginning> current = new HashMap<>();
    for (Concern concern : concerns) {
      String key = key(concern);
      current.put(key, beginnings.getOrDefault(key, new Beginning(now, isExact)));
    }
    beginnings = current;
    checkedAt = now;
    return concerns.stream().map(each -> aged(each, current.get(key(each)), now)).toList();
  }

  /** Numbers change while it lasts. */
  private static String key(Concern concern) {
    return concern.path() + " " + concern.text().replaceAll("[0-9,.]+", "");
  }

  private static Concern aged(Concern concern, Beginning beginning, Instant now) {
    boolean isWaiting = concern.oldestAt() > 0;
    Instant from = isWaiting ? Instant.ofEpochMilli(concern.oldestAt()) : beginning.at();
    Duration age = Duration.between(from, now);
    if (age.toMinutes() < 1) {
      return concern;
    }
    String words = isWaiting ? "The oldest has waited" : "This has lasted";
    return new Concern(
        concern.isUrgent(),
        "%s %s%s%s."
            .formatted(
                concern.text(),
                words,
                isWaiting || beginning.isExact() ? " " : " at least ",
                Concerns.age(age)),
        concern.path(),
        concern.oldestAt());
  }
}
