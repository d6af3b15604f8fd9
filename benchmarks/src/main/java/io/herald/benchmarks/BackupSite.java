package io.herald.benchmarks;

import io.herald.testkit.FreePort;
import io.herald.testkit.ProcessUsage;
import io.herald.testkit.S3Server;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** New nodes and their {@code herald backup --follow}, as processes of {@code ./herald}. */
final class BackupSite extends LocalSite {
  private final String metrics = FreePort.address();
  private Process follower;

  /**
   * The follower's metrics.
   *
   * @param beganSeconds when the newest point in the destination began, since 1970
   */
  record Stored(double points, double bytes, double beganSeconds, double failures) {
    double ageSeconds() {
      return System.currentTimeMillis() / 1e3 - beganSeconds;
    }
  }

  BackupSite(Path directory) throws IOException {
    super(directory);
  }

  /** Starts the follower, and waits for its first point. */
  void follow(String endpoint, String... options) throws Exception {
    String bucket = "s3://" + S3Server.BUCKET + "/" + directory.getFileName();
    List<String> flags = new ArrayList<>(List.of("backup", bucket, "--follow"));
    flags.addAll(List.of("--endpoint=" + endpoint, "--metrics-address=" + metrics));
    flags.add("--server=" + address(nodes.get(0)));
    flags.addAll(List.of(options));
    follower = start("follower", flags);
    awaitPoints(1);
  }

  /** Waits until the follower has stored this many further points. */
  Stored awaitPoints(int count) throws Exception {
    double wanted = stored().points() + count;
    await("a point", () -> stored().points() >= wanted);
    return stored();
  }

  Stored stored() throws InterruptedException {
    List<String> lines = send("GET", metrics + "/metrics", "").orElse("").lines().toList();
    return new Stored(
        metric(lines, "points_total"),
        metric(lines, "written_bytes_total"),
        metric(lines, "last_point_timestamp_seconds"),
        metric(lines, "failures_total"));
  }

  private static double metric(List<String> lines, String name) {
    String start = "herald_backup_follower_" + name + " ";
    return lines.stream()
        .filter(line -> line.startsWith(start))
        .mapToDouble(line -> Double.parseDouble(line.substring(start.length())))
        .sum();
  }

  /** Suspends or resumes the follower. Unlike a restart, this keeps its compiled code. */
  void setFollowing(boolean isFollowing) throws IOException, InterruptedException {
    signal(isFollowing ? "CONT" : "STOP", follower.pid());
  }

  double followerCpuSeconds() {
    return new ProcessUsage(follower.pid()).cpu().toMillis() / 1e3;
  }
}
