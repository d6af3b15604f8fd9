package io.herald.multijvm.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.model.Driver.Failure;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/**
 * Compares one store with the model. The properties {@code model.*} are described in
 * docs/development/tests.md.
 */
@HeraldOnly("loses messages in a crash")
@TestInstance(Lifecycle.PER_CLASS)
abstract class ModelSuite {
  /** The steps that {@link #TOUR} must get done. */
  private static final Set<String> EXERCISED =
      Set.of(
          "MPUB",
          "DPUB",
          "SUB",
          "delivery",
          "redelivery",
          "/channel/create",
          "/channel/config",
          "/channel/pause",
          "/channel/empty",
          "/channel/seek",
          "/channel/redrive",
          "/channel/replay",
          "/message/cancel",
          "traced as finished",
          "traced as emptied",
          "/topic/config");

  /** Reaches every rule of the checker with a single crash, because a start is expensive. */
  private static final String TOUR =
      """
      /channel/create a/c
      /channel/config a/c max-attempts=2
      /channel/create b/c
      /channel/config b/c order-by=key
      /channel/create b/d
      MPUB a batches=10 count=2 pipelined=true
      SUB a/c rdy=4 others=hold
      SUB a/c
      MPUB b batches=5 count=2 pipelined=true key=k1 poison=true
      SUB b/d
      SUB b/c poison=hold
      probe b/c timeout=true
      MPUB b count=3 once=true key=k2
      DPUB a defer=5000
      DPUB a defer=5000
      /channel/cancel a/c message=1
      /channel/pause a/c
      MPUB a count=50 poison=true
      SUB a/c
      /channel/unpause a/c
      SUB a/c poison=REQ delay=200
      SUB a/c poison=REQ
      wait millis=1500
      /channel/redrive a/c & crash after=5
      republish b
      settle
      /channel/create a/d from=beginning
      /channel/seek a/c to=id message=10
      /channel/pause b/c
      /topic/config b ttl=1s
      MPUB b count=5
      /channel/empty a/d
      /channel/seek a/d to=beginning confirm=true
      /channel/empty b/c
      """;

  /** The steps of {@link JobFeatures} that need no long waits. */
  private static final String JOBS =
      """
      /channel/create a/c
      /channel/config a/c retry-delay=1s max-retry-delay=2s max-attempts=2 max-in-flight=2
      /channel/create b/c
      /channel/create b/d
      /channel/config b/c msg-timeout=2s max-msg-timeout=2s rate-limit=600/m
      /topic/schedule
      MPUB a count=5 poison=true
      SUB a/c others=hold poison=hold
      MPUB b count=3 key=k1
      /channel/empty b/d
      PUB b key=k2 at=1000
      PUB b key=k2 at=1500 replace=true
      /pub b key=k3 at=1000
      /message/cancel b key=k3
      /topic/schedule/run
      SUB b/c timeout=0
      settle
      outcomes b
      /channel/replay b/c from=beginning key=k1
      """;

  private final Store store;
  private final List<Long> seeds;
  private final Duration campaign;
  private final Tally tally = new Tally();
  private final Driver driver;

  /**
   * Creates the tests.
   *
   * @param campaign the time for new seeds with {@code -Dfaults.profile=long}
   * @param seeds the scripts of every build, besides the fixed ones
   */
  ModelSuite(Store store, Callable<LaunchOptions> options, Duration campaign, List<Long> seeds) {
    Duration usual = Volume.isLong() ? campaign : Duration.ZERO;
    this.store = store;
    this.seeds = seeds;
    this.campaign = Duration.ofSeconds(Long.getLong("model.seconds", usual.toSeconds()));
    this.driver = new Driver(() -> new ProcessDeployment(store, options.call()), tally);
  }

  @AfterAll
  void stopNodes() throws IOException {
    driver.close();
  }

  /** Runs a script, such as one from the message of a failure. */
  void assertPasses(String script) throws Exception {
    assertThat(driver.run(Script.parse(script))).isEmpty();
  }

  @Test
  void fixedScriptsMatchTheModel() throws Exception {
    assertPasses(TOUR);
    assertPasses(JOBS);
    for (long seed : seeds) {
      assertThat(driver.run(Generator.script(seed, store, Set.of())))
          .as("-Dmodel.seed=%d", seed)
          .isEmpty();
    }
    System.out.println(store + ": " + tally);
    tally.assertExercised(EXERCISED);
  }

  @Test
  void passivationKeepsMessagesAttemptsAndDeduplicationKeys() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        MPUB a count=5 poison=true
        MPUB b count=3 once=true
        SUB a/c poison=hold
        await-idle
        republish b
        /channel/create b/c
        inspect a/c
        await-idle
        """);
  }

  @Test
  @Tag("long")
  @Tag("campaign")
  void newScriptsMatchTheModel() throws Exception {
    long first = Long.getLong("model.seed", new Random().nextInt(1_000_000) * 1000L);
    String only = System.getProperty("model.features");
    Set<String> features = only == null ? Set.of() : Set.of(only.split(",", -1));
    long end = System.nanoTime() + campaign.toNanos();
    long seed = first;
    int steps = 0;
    do {
      System.out.printf("%s: -Dmodel.seed=%d%n", store, seed);
      Script script = Generator.script(seed, store, features);
      Optional<Failure> failure = driver.run(script);
      if (failure.isPresent()) {
        report(seed, steps + failure.get().steps(), script, failure.get());
      }
      steps += script.stepCount();
      seed++;
    } while (System.nanoTime() < end);
    System.out.printf("%s: %d scripts with %d steps match the model%n", store, seed - first, steps);
    tally.assertExercised(Set.of("delivery"));
  }

  private void report(long seed, int steps, Script script, Failure failure) {
    String found = "%s, -Dmodel.seed=%d, after %d steps: %s".formatted(store, seed, steps, failure);
    System.out.println(found + "\n" + script);
    long end =
        System.nanoTime() + Duration.ofSeconds(Long.getLong("model.shrink-seconds", 300)).toNanos();
    Script shrunk =
        script.shrink(
            shorter -> System.nanoTime() < end && breaks(shorter, failure.finding().invariant));
    throw new AssertionError("%s%n%nassertPasses(\"\"\"%n%s%n\"\"\");".formatted(found, shrunk));
  }

  private boolean breaks(Script script, Invariant invariant) {
    try {
      return driver
          .run(script)
          .filter(failure -> failure.finding().invariant == invariant)
          .isPresent();
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }
}
