package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.faults.FaultCatalog.Entry;
import io.herald.multijvm.faults.harness.PowerDisk;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs a node on a disk that repeatedly fails and loses power. Each round uses a new disk, and its
 * seed selects one of the {@link PowerFault}s.
 *
 * <pre>
 *   -Dpower.minutes=60     run rounds for this long instead of the default number
 *   -Dpower.seed=N         reproduce this round; with minutes, start from it
 *   -Dpower.only=REGEX     only faults whose name matches
 * </pre>
 */
@Tag("long")
@HeraldOnly("loses what it has in memory")
class PowerTest {
  private static final int ROUNDS = 2;
  private static final int STRIKES = 2;
  private static final long ACKNOWLEDGED = 1000;

  private static final Optional<Long> SEED = Optional.ofNullable(Long.getLong("power.seed"));
  private static final Optional<Duration> TIME =
      Optional.ofNullable(Integer.getInteger("power.minutes")).map(Duration::ofMinutes);

  private static final Pattern ONLY =
      Pattern.compile(
          System.getProperty(
              "power.only", SEED.isEmpty() && TIME.isEmpty() ? PowerFault.ANY.name() : ""));

  @Test
  void acknowledgedMessagesSurviveAPowerCut() throws Exception {
    Optional<String> obstacle = PowerDisk.obstacle();
    assumeTrue(obstacle.isEmpty(), () -> "skipped: " + obstacle.get());
    Summary summary = new Summary("power.md", SEED.orElseGet(System::nanoTime));
    List<String> violations = new ArrayList<>();
    long begin = System.nanoTime();
    int rounds = 0;
    do {
      while (!ONLY.matcher(fault(summary).name()).find()) {
        summary.nextSeed();
      }
      violations.addAll(play(summary));
      rounds++;
    } while (TIME.isPresent()
        ? System.nanoTime() - begin < TIME.get().toNanos()
        : SEED.isEmpty() && rounds < ROUNDS);
    assertThat(violations).isEmpty();
  }

  /** The fault that the next seed selects. */
  private static PowerFault fault(Summary summary) {
    long kinds = PowerFault.ALL.size();
    return PowerFault.ALL.get((int) Math.floorMod(summary.peekSeed(), kinds));
  }

  private static List<String> play(Summary summary) {
    try (Rounds onNewDisk = new Rounds(summary)) {
      RoundResult result = onNewDisk.play(new Entry(fault(summary), STRIKES, ACKNOWLEDGED));
      return result.report().violations().stream()
          .map(text -> result.row() + "\n  " + text)
          .toList();
    } catch (Exception | AssertionError failed) { // e.g. a node that no longer starts
      failed.printStackTrace();
      return List.of(failed.toString());
    }
  }
}
