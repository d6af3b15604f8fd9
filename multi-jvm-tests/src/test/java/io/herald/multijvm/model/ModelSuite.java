package io.herald.multijvm.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.LaunchOptions;
import io.herald.multijvm.model.Driver.Failure;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/**
 * Compares one store with the model, mostly on random scripts. The properties {@code model.*} are
 * described in CONTRIBUTING.md.
 */
@HeraldOnly("loses messages in a crash")
@TestInstance(Lifecycle.PER_CLASS)
abstract class ModelSuite {
  private final Store store;
  private final Duration time;
  private final Driver driver;

  /**
   * Creates the tests.
   *
   * @param brief the time for random scripts in an ordinary build
   * @param thorough their time with {@code -Dmodel.profile=long}
   */
  ModelSuite(Store store, Callable<LaunchOptions> options, Duration brief, Duration thorough) {
    Duration usual = "long".equals(System.getProperty("model.profile")) ? thorough : brief;
    this.store = store;
    this.time = Duration.ofSeconds(Long.getLong("model.seconds", usual.toSeconds()));
    this.driver = new Driver(store, options);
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
  void replayDelaysDeadLettersAndExpirySurviveACrash() throws Exception {
    assertPasses(
        """
        /channel/create a/c
        /channel/config a/c max-attempts=2
        MPUB a count=50 poison=true
        DPUB a defer=5000
        DPUB a defer=5000
        /channel/cancel a/c message=1
        /channel/create b/c
        /topic/config b ttl=1s
        MPUB b count=5
        SUB a/c poison=REQ & crash after=20
        SUB a/c poison=REQ
        /channel/redrive a/c & crash after=5
        settle
        /channel/create a/d from=beginning
        /channel/seek a/c to=id message=10
        crash
        """);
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
  void randomScriptsMatchTheModel() throws Exception {
    long first = Long.getLong("model.seed", new Random().nextInt(1_000_000) * 1000L);
    String only = System.getProperty("model.features");
    Set<String> features = only == null ? Set.of() : Set.of(only.split(",", -1));
    long end = System.nanoTime() + time.toNanos();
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
  }

  private void report(long seed, int steps, Script script, Failure failure) {
    String found = "%s, -Dmodel.seed=%d, after %d steps: %s".formatted(store, seed, steps, failure);
    System.out.println(found + "\n" + script);
    long end =
        System.nanoTime() + Duration.ofSeconds(Long.getLong("model.shrink-seconds", 300)).toNanos();
    Script shrunk =
        script.shrink(
            shorter -> System.nanoTime() < end && breaks(shorter, failure.finding().rule));
    throw new AssertionError("%s%n%nassertPasses(\"\"\"%n%s%n\"\"\");".formatted(found, shrunk));
  }

  private boolean breaks(Script script, Finding.Rule rule) {
    try {
      return driver.run(script).filter(failure -> failure.finding().rule == rule).isPresent();
    } catch (Exception e) {
      throw new IllegalStateException(e);
    }
  }
}
