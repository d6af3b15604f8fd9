package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.StartsCluster;
import io.herald.multijvm.faults.FaultCatalog.Entry;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.slf4j.LoggerFactory;

/**
 * Runs one round of each fault ({@code -Dfaults.profile=short}, the default), or random faults for
 * a set time ({@code long}). {@code -Dfaults.only=REGEX} selects faults by name or cluster shape,
 * such as {@code zombie, three sharded}. Different kinds of cluster are tested in parallel.
 */
@Tag("long")
@HeraldOnly("keeps messages in memory and loses them")
@StartsCluster
class FaultsTest {
  private static final Pattern ONLY = Pattern.compile(System.getProperty("faults.only", ""));
  private static final Duration LONG = Duration.ofMinutes(Integer.getInteger("faults.minutes", 60));

  /**
   * The minimum number of messages that the short profile verifies in total, even if some rounds
   * are skipped.
   */
  private static final long ACKNOWLEDGED_MIN = 130_000;

  /** I3: the maximum fraction of all deliveries that faults may redeliver after FIN. */
  private static final double DUPLICATE_SHARE_MAX = 0.01;

  private static Summary summary;

  @BeforeAll
  static void begin() throws IOException {
    summary = new Summary("summary.md", Long.getLong("faults.seed", System.nanoTime()));
  }

  @AfterAll
  static void enoughWasVerifiedAndLittleCameAgainAfterFin() {
    if (!isLong() && !isPicked()) {
      assertThat(summary.acknowledged()).isGreaterThanOrEqualTo(ACKNOWLEDGED_MIN);
    }
    assertThat(summary.duplicateShare()).isLessThan(DUPLICATE_SHARE_MAX);
  }

  /**
   * Injects random faults into all kinds of clusters. Continues after a failure, and lists all
   * failures in the summary.
   */
  @Test
  @EnabledIf("isLong")
  void nothingIsLostInALongRun() throws Exception {
    List<Entry> chosen = new ArrayList<>(chosen().filter(FaultsTest::isPossible).toList());
    Random random = new Random(summary.nextSeed());
    List<String> violations = new ArrayList<>();
    long end = System.nanoTime() + LONG.toNanos();
    try (Rounds rounds = new Rounds(summary)) {
      for (int round = 0; System.nanoTime() < end; round++) {
        if (round % chosen.size() == 0) { // every fault occurs before any is repeated
          Collections.shuffle(chosen, random);
        }
        violations.addAll(violations(rounds, chosen.get(round % chosen.size())));
      }
    }
    assertThat(violations).isEmpty();
  }

  private static List<String> violations(Rounds rounds, Entry entry) throws InterruptedException {
    try {
      RoundResult result = rounds.play(entry);
      return result.report().violations().stream()
          .map(text -> result.row() + "\n  " + text)
          .toList();
    } catch (InterruptedException stopped) {
      throw stopped;
    } catch (Exception | AssertionError failure) {
      String text = entry.fault().name() + ", " + entry.fault().shape() + " did not finish";
      LoggerFactory.getLogger(FaultsTest.class).error(text, failure);
      return List.of(text + ": " + failure);
    }
  }

  @Nested
  class OneNode extends OneRoundEach {
    OneNode() {
      super(shape -> shape.nodeCount() == 1);
    }
  }

  @Nested
  class SeveralNodes extends OneRoundEach {
    SeveralNodes() {
      super(shape -> shape.nodeCount() > 1 && !shape.isShared());
    }
  }

  @Nested
  class OnCassandra extends OneRoundEach {
    OnCassandra() {
      super(shape -> shape.nodeCount() > 1 && shape.hasCassandra());
    }
  }

  @Nested
  class Replicated extends OneRoundEach {
    Replicated() {
      super(ClusterShape::isReplicated);
    }
  }

  /**
   * Runs the selected faults of some clusters sequentially, in parallel with those of other
   * clusters.
   */
  @Execution(ExecutionMode.CONCURRENT)
  @TestInstance(TestInstance.Lifecycle.PER_CLASS)
  abstract static class OneRoundEach {
    private final Predicate<ClusterShape> shapes;
    private final Rounds rounds = new Rounds(summary);

    OneRoundEach(Predicate<ClusterShape> shapes) {
      this.shapes = shapes;
    }

    @AfterAll
    void end() throws IOException {
      rounds.close();
    }

    @TestFactory
    @Execution(ExecutionMode.SAME_THREAD)
    Stream<DynamicTest> nothingIsLostWhateverBreaks() {
      return isLong()
          ? Stream.empty()
          : chosen().filter(entry -> shapes.test(entry.fault().shape())).map(this::round);
    }

    private DynamicTest round(Entry entry) {
      return dynamicTest(
          entry.fault().name() + ", " + entry.fault().shape(),
          () -> {
            Optional<String> obstacle = entry.fault().shape().obstacle();
            assumeTrue(obstacle.isEmpty(), () -> "skipped: " + obstacle.get());
            assertKept(rounds.play(entry));
          });
    }
  }

  private static Stream<Entry> chosen() {
    List<Entry> known = isLong() || isPicked() ? FaultCatalog.all() : FaultCatalog.SHORT;
    return known.stream()
        .filter(e -> ONLY.matcher(e.fault().name() + ", " + e.fault().shape()).find());
  }

  private static boolean isLong() {
    return Volume.isLong();
  }

  private static boolean isPicked() {
    return !ONLY.pattern().isEmpty();
  }

  private static boolean isPossible(Entry entry) {
    return entry.fault().shape().obstacle().isEmpty();
  }

  static void assertKept(RoundResult result) {
    assertThat(result.report().violations())
        .as("%s, -Dfaults.seed=%d, %s", result.fault(), result.seed(), result.history())
        .isEmpty();
  }
}
