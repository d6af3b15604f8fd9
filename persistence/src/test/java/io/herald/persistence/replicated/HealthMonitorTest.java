package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import io.herald.persistence.replicated.membership.NodeHealth.DiskWait;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A node with two neighbors, in simulated time. */
class HealthMonitorTest {
  private static final LongUnaryOperator IDLE = millis -> 0;
  private static final LongUnaryOperator HUNG = millis -> millis;

  private final HealthMonitor monitor = new HealthMonitor(Duration.ofSeconds(30));
  private final DiskWindow others = new DiskWindow();
  private Map<Condition, String> problems = Map.of();
  private int responding = 2;
  private boolean areFresh = true;
  private long nowMillis;

  /** A disk that keeps one operation waiting at the start of each period. */
  private static LongUnaryOperator stalling(int stallMillis, int periodMillis, int offsetMillis) {
    return millis -> {
      long phase = (millis + offsetMillis) % periodMillis;
      return phase < stallMillis ? phase : 0;
    };
  }

  /** The whole seconds until the node is in a condition; −1 if that takes over two minutes. */
  private long secondsUntil(Condition wanted, LongUnaryOperator own, LongUnaryOperator theirs) {
    for (long millis = 0; millis < 120_000; millis += 1000 / DiskWindow.SAMPLES_PER_SECOND) {
      DiskWait reported = others.add(theirs.applyAsLong(millis));
      List<DiskWait> both = List.of(reported, reported);
      monitor.sample(own.applyAsLong(millis), both.subList(0, responding), areFresh);
      monitor.update(problems, Set.of(), TimeUnit.MILLISECONDS.toNanos(nowMillis + millis));
      if (monitor.health().condition() == wanted) {
        nowMillis += millis;
        return millis / 1000;
      }
    }
    return -1;
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    // the length and period of the stalls here and on the other nodes; the seconds until it is slow
    "a hung disk,                    999000, 999000, 5,    7,    3",
    "1.7 s of every 4 s,             1700,   4000,   5,    7,    8",
    "3 s of every 10 s,              3000,   10000,  5,    7,    10",
    "180 ms for each operation,      180,    180,    5,    7,    5",
    "a disk that is a little slower, 40,     41,     5,    7,    -1",
    "a short stall every minute,     2500,   60000,  5,    7,    -1",
    "periodic fsyncs on all nodes,   2000,   5000,   900,  5000, -1",
    "all disks slow,                 3000,   3000,   1500, 1500, -1",
  })
  void aDiskIsSlowIfItRegularlyWaitsMuchLongerThanTheOthers(
      String name, int stall, int period, int theirStall, int theirPeriod, int expected) {
    assertThat(
            secondsUntil(
                Condition.DISK_SLOW,
                stalling(stall, period, 0),
                stalling(theirStall, theirPeriod, 2500)))
        .as(name)
        .isEqualTo(expected);
  }

  @Test
  void aDiskIsNotSlowByOutdatedReportsOrWhileTheGroupsNeedIt() {
    areFresh = false;
    assertThat(secondsUntil(Condition.DISK_SLOW, HUNG, IDLE)).isNegative();
    areFresh = true;
    assertThat(secondsUntil(Condition.DISK_SLOW, HUNG, IDLE)).isZero();
    areFresh = false;
    assertThat(secondsUntil(Condition.COOLING_DOWN, millis -> 9000, IDLE)).isNegative();
    responding = 1;
    assertThat(secondsUntil(Condition.COOLING_DOWN, millis -> 9000, IDLE)).isZero();
  }

  @Test
  void aBusyDiskIsNotSlowMerelyBecauseMostNeighborsAreIdle() {
    var idle = new DiskWait(0, 0);
    for (int sample = 0; sample < 100; sample++) {
      monitor.sample(200, List.of(idle, idle, idle, new DiskWait(200, 200)), true);
    }
    monitor.update(problems, Set.of(), 0);
    assertThat(monitor.health().condition()).isEqualTo(Condition.HEALTHY);
  }

  @Test
  void aRecoveredDiskCoolsDownFirst() {
    assertThat(secondsUntil(Condition.DISK_SLOW, millis -> 900, IDLE)).isEqualTo(3);
    assertThat(secondsUntil(Condition.COOLING_DOWN, IDLE, IDLE)).isEqualTo(11);
    assertThat(secondsUntil(Condition.HEALTHY, IDLE, IDLE)).isEqualTo(29);
  }

  @Test
  void theCooldownOfARestartBeginsOnceTheNodeIsReady() {
    problems = Map.of(Condition.STARTING, "", Condition.CATCHING_UP, "");
    assertThat(secondsUntil(Condition.STARTING, IDLE, IDLE)).isZero();
    problems = Map.of();
    assertThat(secondsUntil(Condition.HEALTHY, IDLE, IDLE)).as("its first start").isZero();

    monitor.coolDown(0);
    nowMillis = 100_000;
    problems = Map.of(Condition.CATCHING_UP, "");
    assertThat(secondsUntil(Condition.CATCHING_UP, IDLE, IDLE)).isZero();
    problems = Map.of();
    assertThat(secondsUntil(Condition.HEALTHY, IDLE, IDLE)).isEqualTo(30);
  }
}
