package io.herald.tools;

import io.herald.common.retry.LogLimit;
import io.herald.common.text.Terminal;
import io.herald.common.tls.CertificateExpiry;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Output.Reopening;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.pipe.Step;
import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.model.registry.Collector;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs pipes until they end or are stopped, and shows their progress. */
final class PipeRun implements AutoCloseable {
  private static final int FAILED = 1;
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private final StopSignals signals = StopSignals.install();
  private final PrintStream err;
  private final Duration statusEvery;
  private volatile Supplier<Pipe.Stats> stats = () -> Pipe.Stats.NONE;
  private final Certificates certificates = new Certificates();
  private MetricsServer metrics; // null unless metrics are served

  /** See {@link Progress} for {@code statusEvery}. */
  PipeRun(PrintStream err, Duration statusEvery) {
    this.err = err;
    this.statusEvery = statusEvery;
  }

  /** Serves the counters of pipes and of their metrics outputs to Prometheus. */
  void serveMetrics(HostPort address) throws IOException {
    metrics = new MetricsServer(address);
    metrics.add(expiries());
    count("received", "Messages received.", Pipe.Stats::received);
    count("stored", "Messages stored by the output.", Pipe.Stats::stored);
    count("dropped", "Messages dropped by a step.", Pipe.Stats::dropped);
    count(
        "skipped",
        "Messages left out of an HTTP sample, or not copied to a site that they had passed through.",
        Pipe.Stats::skipped);
    count(
        "retries",
        "Failed attempts to store a message, which are retried.",
        Pipe.Stats::failedAttempts);
    count(
        "rejected", "Messages rejected permanently, which are not retried.", Pipe.Stats::rejected);
    show(
        "newest_timestamp_seconds",
        "Publish time of the newest stored message; 0 = none yet.",
        Pipe.Stats::newestNanos);
    show(
        "lag_seconds",
        "Age of the messages that are being stored; 0 = none are waiting.",
        Pipe.Stats::lagNanos);
  }

  private void count(String name, String help, ToLongFunction<Pipe.Stats> value) {
    metrics.counter("herald_pipe_" + name, help, () -> (double) value.applyAsLong(stats.get()));
  }

  private void show(String name, String help, ToLongFunction<Pipe.Stats> nanos) {
    metrics.gauge("herald_pipe_" + name, help, () -> nanos.applyAsLong(stats.get()) / 1e9);
  }

  private Collector expiries() {
    return GaugeWithCallback.builder()
        .name("herald_pipe_certificate_expiry_timestamp_seconds")
        .help("When the first certificate in each certificate or CA file expires, since 1970.")
        .labelNames("file")
        .callback(
            gauge ->
                certificates.expiries.forEach(
                    each ->
                        gauge.call((double) each.at().getEpochSecond(), each.file().toString())))
        .build();
  }

  /** Runs a single pipe; returns 0 if everything was stored, even after SIGINT or SIGTERM. */
  static int run(PrintStream err, Input input, List<Step> steps, Output output)
      throws InterruptedException {
    try (PipeRun run = new PipeRun(err, Duration.ZERO)) {
      return run.run(input, steps, output);
    }
  }

  int run(Input input, List<Step> steps, Output output) throws InterruptedException {
    Pipe pipe;
    try {
      pipe = Pipe.start(input, steps, output);
    } catch (IllegalArgumentException e) {
      throw e;
    } catch (Exception e) {
      err.println("herald: " + explained(e));
      return FAILED;
    }
    signals.started();
    if (output instanceof Reopening files) {
      StopSignals.on("HUP", files::reopen);
    }
    pipe.ended().whenComplete((done, failure) -> signals.requestStop());
    stats = pipe::stats;
    Progress progress = new Progress(err, statusEvery, stats);
    certificates.check(pipe::certificates);
    while (!signals.await(CHECK_INTERVAL)) {
      certificates.check(pipe::certificates);
      progress.show();
    }
    pipe.close();
    progress.end();
    return outcome(pipe);
  }

  /** Explains why a pipe cannot start; the exception message may be only a file name. */
  static String explained(Exception problem) {
    if (problem instanceof NoSuchFileException missing) {
      return missing.getFile() + " does not exist";
    }
    return problem instanceof AccessDeniedException denied
        ? denied.getFile() + ": permission denied"
        : problem.getMessage();
  }

  private int outcome(Pipe pipe) {
    try {
      pipe.ended().toCompletableFuture().join();
      return 0;
    } catch (CompletionException e) {
      err.println("herald: " + e.getCause().getMessage());
      return Output.GoneException.isNormal(e) ? 0 : FAILED;
    }
  }

  /** Runs all pipes of a file until a stop is requested; returns 0. */
  int run(PipeFile file) throws InterruptedException {
    file.follow();
    signals.started();
    StopSignals.on("HUP", file::reopen);
    stats = file::stats;
    Progress progress = new Progress(err, statusEvery, stats);
    certificates.check(file::certificates);
    while (!signals.await(CHECK_INTERVAL)) {
      file.follow();
      certificates.check(file::certificates);
      progress.show();
    }
    file.close();
    progress.end();
    return 0;
  }

  @Override
  public void close() {
    if (metrics != null) {
      metrics.close();
    }
  }

  /**
   * Shows pipe progress on the last line of the terminal, or as log lines if there is no terminal.
   */
  private static final class Progress {
    private static final String START_OF_LINE = "\r\u001b[K";

    private final PrintStream err;
    private final Supplier<Pipe.Stats> stats;
    private final long everyNanos;
    private final boolean isTerminal = Terminal.isInteractive();
    private long lastStored;
    private long lastNanos = System.nanoTime();

    /** {@code every} is the interval between log lines if there is no terminal; 0 disables them. */
    Progress(PrintStream err, Duration every, Supplier<Pipe.Stats> stats) {
      this.err = err;
      this.everyNanos = every.toNanos();
      this.stats = stats;
    }

    /** Call once per second. */
    void show() {
      if (isTerminal) {
        clearLine();
        err.print(line());
        err.flush();
      } else if (everyNanos > 0 && System.nanoTime() - lastNanos >= everyNanos) {
        err.println(Instant.now().truncatedTo(ChronoUnit.SECONDS) + " " + line());
      }
    }

    void end() {
      if (isTerminal) {
        clearLine();
        err.println(line());
      } else if (everyNanos > 0) {
        err.println(Instant.now().truncatedTo(ChronoUnit.SECONDS) + " " + line());
      }
    }

    /** Writes bytes, because the stream escapes control characters in strings. */
    private void clearLine() {
      err.writeBytes(START_OF_LINE.getBytes(StandardCharsets.US_ASCII));
    }

    /** {@code 1,204,332 stored, 60,210/s, 0.3 s behind, 12 retries}. */
    String line() {
      Pipe.Stats now = stats.get();
      long nanos = System.nanoTime();
      double seconds = (nanos - lastNanos) / 1e9;
      long rate = Math.round((now.stored() - lastStored) / Math.max(seconds, 1e-3));
      lastStored = now.stored();
      lastNanos = nanos;
      String line = "%,d stored, %,d/s".formatted(now.stored(), rate);
      if (now.received() > 0) {
        line += ", %.1f s behind".formatted(now.lagNanos() / 1e9);
      }
      if (now.skipped() > 0) {
        line += ", %,d skipped".formatted(now.skipped());
      }
      if (now.failedAttempts() > 0) {
        line += ", %,d retries".formatted(now.failedAttempts());
      }
      if (now.rejected() > 0) {
        line += ", %,d rejected".formatted(now.rejected());
      }
      return line;
    }
  }

  /** Tracks when the pipes' certificates expire, and logs a daily warning before they do. */
  private static final class Certificates {
    private static final Logger LOG = LoggerFactory.getLogger(PipeRun.class);
    private static final Duration INTERVAL = Duration.ofSeconds(10);

    private final LogLimit reads = new LogLimit(INTERVAL);
    private final CertificateExpiry.Reminders reminders = new CertificateExpiry.Reminders();
    private volatile List<CertificateExpiry> expiries = List.of();

    void check(Supplier<List<CertificateExpiry>> source) {
      long nanos = System.nanoTime();
      if (reads.allows(nanos)) {
        expiries = CertificateExpiry.byFile(source.get().stream());
        reminders.due(expiries, Instant.now(), nanos).forEach(LOG::warn);
      }
    }
  }
}
