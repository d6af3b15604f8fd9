package io.herald.multijvm.harness;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** {@code herald backup --follow} or {@code herald restore --follow} in a separate process. */
public final class FollowerProcess implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  /** Leaves the CPU to the nodes. */
  private static final Duration PACE = Duration.ofMillis(100);

  private final InetSocketAddress metrics = FreePort.onLoopback();
  private final String prefix;
  private final ChildProcess process;

  private FollowerProcess(String prefix, String... arguments) throws Exception {
    this.prefix = prefix;
    List<String> all = new ArrayList<>(List.of(arguments));
    all.addAll(List.of("--follow", "--metrics-address=127.0.0.1:" + metrics.getPort()));
    process = HeraldTool.start(List.of(), List.of("-Xmx128m"), all);
  }

  /** Stores a point every second. */
  public static FollowerProcess backup(Path destination, String serverFlag) throws Exception {
    return new FollowerProcess(
        "herald_backup_follower_", "backup", destination.toString(), serverFlag, "--interval=1s");
  }

  /** Keeps a standby directory at the newest point. */
  public static FollowerProcess restore(Path destination, Path dataPath) throws Exception {
    return new FollowerProcess(
        "herald_standby_", "restore", destination.toString(), "--data-path=" + dataPath);
  }

  public ChildProcess process() {
    return process;
  }

  /** The value of a metric, named without the command's prefix; 0 while it is starting. */
  public double metric(String name) throws InterruptedException {
    assertThat(process.isAlive()).as(process::logTail).isTrue();
    try {
      return new HttpProbe(metrics)
          .get("/metrics")
          .text()
          .lines()
          .filter(line -> line.startsWith(prefix + name + " "))
          .mapToDouble(line -> Double.parseDouble(line.substring(line.indexOf(' '))))
          .sum();
    } catch (IOException starting) {
      return 0;
    }
  }

  /** When its newest point began, in epoch milliseconds. */
  public long lastPointMillis() throws InterruptedException {
    return Math.round(metric("last_point_timestamp_seconds") * 1000);
  }

  /** Waits until it has a point that began after this call. */
  public void awaitNewPoint() throws InterruptedException {
    long now = System.currentTimeMillis();
    Await.until(
        () -> "a new point: " + process.logTail(),
        LIMIT,
        () -> {
          Await.pass(PACE);
          return lastPointMillis() > now;
        });
  }

  /** Waits until it has exited with 0, and returns its output. */
  public String awaitSuccess() {
    assertThat(process.awaitEnd(LIMIT)).as(process::logTail).isZero();
    assertThat(process.traced()).isEmpty();
    return process.output();
  }

  /** Sends SIGTERM, and waits until it has exited with 0. */
  public void stop() {
    process.signalTerminate();
    awaitSuccess();
  }

  @Override
  public void close() {
    process.kill9();
  }
}
