package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.Subject;
import io.herald.apps.text.Human;
import io.herald.http.response.HeraldJson;
import io.herald.tools.StopSignals;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "stat", description = "Print a channel's rates and depth every few seconds.")
public final class StatCommand implements Callable<Integer> {
  private static final int LINES_PER_TITLE = 25;
  private static final String LINE = "%7s %7s %10s %9s %9s %10s %10s %9s%n";

  private final PrintStream out;

  @Mixin private Subject.OfChannel channel;

  @Option(
      names = "--interval",
      paramLabel = "DURATION",
      defaultValue = "2s",
      description = "Time between lines. [${DEFAULT-VALUE}]")
  private Duration interval;

  @Option(
      names = {"-n", "--count"},
      paramLabel = "N",
      description = "Exit after this many lines.")
  private long count = Long.MAX_VALUE;

  @Mixin private NodeOptions node;

  public StatCommand(PrintStream out) {
    this.out = out;
  }

  @Override
  public Integer call() throws NodeException, InterruptedException {
    node.require(!interval.isZero(), "--interval must be positive");
    node.require(count > 0, "--count must be 1 or more");
    Traffic traffic = read(null);
    StopSignals signals = StopSignals.install();
    signals.started();
    List<String> reported = List.of();
    for (long line = 0; line < count && !out.checkError(); line++) {
      if (line % LINES_PER_TITLE == 0 && !node.isJson()) {
        out.printf(
            LINE,
            "IN/S",
            "OUT/S",
            "DEPTH",
            "IN FLIGHT",
            "DEFERRED",
            "REQUEUED",
            "TIMED OUT",
            "CONSUMERS");
      }
      Optional<Traffic> next = next(traffic, signals);
      if (next.isEmpty()) {
        break;
      }
      traffic = next.get();
      print(traffic.channels().get(0));
      List<String> problems = traffic.responses().problems();
      if (!problems.isEmpty() && !problems.equals(reported) && line + 1 < count) {
        node.warn("incomplete: " + String.join("; ", problems));
      }
      reported = problems;
    }
    traffic.responses().requireAll();
    return 0;
  }

  /** Waits for the next reading, also while the token is rotated; empty if asked to stop. */
  private Optional<Traffic> next(Traffic before, StopSignals signals)
      throws NodeException, InterruptedException {
    for (boolean isFirst = true; !signals.await(interval); isFirst = false) {
      try {
        return Optional.of(read(before));
      } catch (NodeException failure) {
        if (!failure.awaitsToken()) {
          throw failure;
        } else if (isFirst) {
          node.warn(failure.getMessage() + "; retrying");
        }
      }
    }
    return Optional.empty();
  }

  private Traffic read(Traffic before) throws NodeException {
    Traffic now = Traffic.read(node, channel.subject(), before);
    now.requireKnown(node, channel.subject());
    return now;
  }

  private void print(Traffic.Channel now) {
    if (node.isJson()) {
      out.println(HeraldJson.text(now));
      return;
    }
    out.printf(
        LINE,
        Human.rate(now.inRate()),
        Human.rate(now.outRate()),
        now.depth(),
        now.inFlight(),
        now.deferred(),
        now.requeued(),
        now.timedOut(),
        now.consumers());
  }
}
