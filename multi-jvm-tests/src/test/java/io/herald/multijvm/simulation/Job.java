package io.herald.multijvm.simulation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.UnsynchronizedAppenderBase;
import io.herald.cluster.runtime.NodeRuntime;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An argument of a simulator's {@code main}.
 *
 * <pre>
 *   KIND:SEED          one seed
 *   KIND:SEED+COUNT    that many seeds
 *   KIND:SEED+Ns       as many seeds as fit in N seconds
 * </pre>
 */
public record Job(String kind, long firstSeed, String limit) {
  /** Whether a simulator continues after a failure. */
  public static final boolean CONTINUES = Boolean.getBoolean("model.continue");

  /** Runs one seed, and returns whether it has passed. */
  public interface Seed {
    boolean passes(long seed) throws Exception;
  }

  public static Job parse(String job) {
    String[] words = job.split("[:+]", 3);
    return new Job(words[0], Long.parseLong(words[1]), words.length > 2 ? words[2] : "1");
  }

  /**
   * The jobs in the property {@code model.jobs} whose kind matches a regex, or the default jobs if
   * there is no such property. Spaces separate the jobs.
   */
  public static String[] requested(String kinds, String defaults) {
    String jobs = System.getProperty("model.jobs", "");
    return Stream.of((jobs.isEmpty() ? defaults : jobs).split(" ", -1))
        .filter(job -> job.matches("(" + kinds + "):.*"))
        .toArray(String[]::new);
  }

  /** Runs the seeds, and returns whether all have passed. */
  public boolean run(Seed each) throws Exception {
    long count = Long.parseLong(limit.replace("s", ""));
    long began = System.nanoTime();
    boolean hasPassed = true;
    long seconds = 0;
    long n = 0;
    for (; (hasPassed || CONTINUES) && (limit.endsWith("s") ? seconds : n) < count; n++) {
      hasPassed &= each.passes(firstSeed + n);
      seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - began);
    }
    System.out.printf("%s:%d+%d ran in %d s%n", kind, firstSeed, n, seconds);
    return hasPassed;
  }

  /** Prints the line by which two runs of a seed are compared. */
  public static void printHash(String job, Simulation ended) {
    System.out.printf(
        "%s hash %016x, %d events, %d simulated seconds%n",
        job, ended.hash(), ended.events(), TimeUnit.NANOSECONDS.toSeconds(ended.nanos()));
  }

  /** Redirects the log of all live hosts. The property {@code model.log} sets Herald's level. */
  public static void captureLog(Consumer<ILoggingEvent> target) {
    LoggerContext context = (LoggerContext) LoggerFactory.getILoggerFactory();
    context.reset();
    var trace =
        new UnsynchronizedAppenderBase<ILoggingEvent>() {
          @Override
          protected void append(ILoggingEvent event) {
            if (NodeRuntime.current() instanceof Simulation.Host host && host.isAlive()) {
              target.accept(event);
            }
          }
        };
    trace.start();
    context.getLogger(Logger.ROOT_LOGGER_NAME).setLevel(Level.WARN);
    context
        .getLogger("io.herald")
        .setLevel(Level.toLevel(System.getProperty("model.log"), Level.INFO));
    context.getLogger(Logger.ROOT_LOGGER_NAME).addAppender(trace);
  }

  /** A log line of the running host, with its stack trace if it has one. */
  public static String describe(ILoggingEvent event) {
    String line =
        "%s %s %s: %s"
            .formatted(
                Simulation.Host.running().name,
                event.getLevel(),
                event.getLoggerName().substring(event.getLoggerName().lastIndexOf('.') + 1),
                event.getFormattedMessage());
    return event.getThrowableProxy() == null
        ? line
        : line + "\n" + ThrowableProxyUtil.asString(event.getThrowableProxy());
  }
}
