package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.Done;
import io.herald.broker.imports.ImportService;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;

/** A node in a two-node cluster that is alive but not ready, and counts drain requests. */
final class FixedStatus implements NodeStatus {
  final AtomicInteger drains = new AtomicInteger();
  final AtomicInteger drainsUntilEmpty = new AtomicInteger();

  @Override
  public CompletionStage<HealthResult> ready(boolean toPublish) {
    return CompletableFuture.completedFuture(
        new HealthResult(false, Map.of("store", "disk \"a\" is full", "joined", "joining")));
  }

  @Override
  public CompletionStage<HealthResult> alive() {
    return CompletableFuture.completedFuture(new HealthResult(true, Map.of()));
  }

  @Override
  public ClusterResponse cluster() {
    return new ClusterResponse(
        "blue",
        "h1:1",
        "h2:1",
        List.of(
            new MemberResponse(
                "one",
                "h1:1",
                "up",
                List.of("broker"),
                true,
                "0.1.0",
                "b1:2",
                "b1:3",
                "b1:4",
                "b1:5",
                7,
                1200,
                List.of(new ReplicaSummary(0, "follower", 4, "h2:1", 90, 3, 2, true, 0))),
            new MemberResponse(
                "", "h2:1", "down", List.of(), false, "", "", "", "", "", -1, -1, List.of())));
  }

  @Override
  public CompletionStage<RemovalProgress> remove(String node) {
    return node.equals("h1:1")
        ? CompletableFuture.completedFuture(
            new RemovalProgress(2, true, List.of(), Optional.of("1f@h1:1")))
        : CompletableFuture.failedFuture(new IllegalStateException("there would be 2"));
  }

  @Override
  public CompletionStage<RemovalProgress> removal(String disk) {
    return remove(disk.substring(disk.indexOf('@') + 1));
  }

  @Override
  public CompletionStage<Done> cancelRemoval(String node) {
    return remove(node).thenApply(progress -> Done.getInstance());
  }

  /** Reports the lost nodes as topics in a dry run, and fails otherwise. */
  @Override
  public CompletionStage<RecoveryReport> recover(List<String> lost, boolean isDryRun) {
    var group =
        new RecoveryReport.Group(1, true, "h1:1", RecoveryReport.Source.COMPLETE, lost, List.of());
    return isDryRun
        ? CompletableFuture.completedFuture(new RecoveryReport(List.of(group), 1))
        : CompletableFuture.failedFuture(new IOException("h1:1 did not respond"));
  }

  @Override
  public ImportService.Store store() {
    return () -> Optional.of("site");
  }

  @Override
  public Points backups() {
    return new Points() {
      @Override
      public InputStream open(Set<String> topics) {
        return backup(topics);
      }

      @Override
      public InputStream follow(OptionalLong previous, byte[] positions) {
        return new ByteArrayInputStream(positions);
      }
    };
  }

  private static InputStream backup(Set<String> topics) {
    if (topics.contains("endless")) {
      return new InputStream() {
        @Override
        public int read() {
          return 0;
        }

        @Override
        public int read(byte[] bytes, int from, int length) {
          return length;
        }
      };
    }
    return new ByteArrayInputStream(topics.toString().getBytes(UTF_8));
  }

  @Override
  public CompletionStage<Done> backupStored(
      long beganMillis, Duration interval, Optional<String> destination) {
    return forgetBackups();
  }

  @Override
  public CompletionStage<Done> forgetBackups() {
    return CompletableFuture.completedFuture(Done.getInstance());
  }

  @Override
  public CompletionStage<Done> supersede(long promotion) {
    return freeze();
  }

  @Override
  public CompletionStage<Done> freeze() {
    return CompletableFuture.completedFuture(Done.getInstance());
  }

  @Override
  public CompletionStage<Done> unfreeze(boolean isConfirmed) {
    return freeze();
  }

  @Override
  public CompletionStage<Done> drain(boolean untilEmpty, boolean isConfirmed) {
    (untilEmpty ? drainsUntilEmpty : drains).incrementAndGet();
    return freeze();
  }
}
