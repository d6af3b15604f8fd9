package io.herald.node;

import akka.Done;
import io.herald.broker.imports.ImportService;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.node.NodeActors;
import io.herald.config.Settings;
import io.herald.http.NodeStatus;
import io.herald.http.NodeStatus.HealthResult;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HttpError;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import io.herald.node.site.FreezeRules.Rejection;
import io.herald.node.site.NodeBackups;
import io.herald.node.site.SiteAgreement;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Serves the HTTP API's queries about this node and its cluster.
 *
 * @param readiness the readiness checks by name; while any of them fails, clients should use other
 *     nodes
 * @param publishing the checks that matter only to publishers; each overrides the readiness check
 *     with the same name
 * @param site empty with Cassandra, and if the node stores nothing
 * @param end stops this node, as SIGTERM does
 * @param endWhenEmpty stops this node once consumers have finished all messages
 */
record LocalNodeStatus(
    NodeActors actors,
    Map<String, Supplier<Optional<String>>> readiness,
    Map<String, Supplier<Optional<String>>> publishing,
    ClusterAdmin admin,
    Optional<SiteAgreement> site,
    Runnable end,
    Runnable endWhenEmpty,
    Supplier<Points> points,
    ImportService.Store store,
    Supplier<Settings> inEffect)
    implements NodeStatus {

  @Override
  public CompletionStage<HealthResult> ready(boolean toPublish) {
    var checks = new TreeMap<>(readiness);
    if (toPublish) {
      checks.putAll(publishing);
    }
    return health(checks);
  }

  @Override
  public CompletionStage<HealthResult> alive() {
    return health(Map.of("replication", admin::restartReason));
  }

  private CompletionStage<HealthResult> health(Map<String, Supplier<Optional<String>>> checks) {
    Map<String, String> problems = new TreeMap<>();
    checks.forEach((name, check) -> check.get().ifPresent(found -> problems.put(name, found)));
    return actors
        .checkHealth()
        .thenApply(
            trouble -> {
              trouble.ifPresent(found -> problems.put("actors", found));
              return new HealthResult(problems.isEmpty(), problems);
            });
  }

  @Override
  public ClusterResponse cluster() {
    return admin.describe().withSite(site.map(SiteAgreement::describe));
  }

  @Override
  public CompletionStage<RemovalProgress> remove(String node) {
    return admin.remove(node);
  }

  @Override
  public CompletionStage<RemovalProgress> removal(String disk) {
    return admin.removal(disk);
  }

  @Override
  public CompletionStage<Done> cancelRemoval(String node) {
    return admin.cancelRemoval(node);
  }

  @Override
  public Optional<Settings> settingsInEffect() {
    return Optional.of(inEffect.get());
  }

  @Override
  public CompletionStage<RecoveryReport> recover(List<String> lost, boolean isDryRun) {
    return admin.recover(lost, isDryRun);
  }

  @Override
  public Points backups() {
    return points.get();
  }

  @Override
  public CompletionStage<Done> backupStored(
      long beganMillis, Duration interval, Optional<String> destination) {
    return withHttpError(
        site.orElseThrow(LocalNodeStatus::noBackups)
            .backupStored(beganMillis, interval, destination));
  }

  @Override
  public CompletionStage<Done> forgetBackups() {
    return withHttpError(site.orElseThrow(LocalNodeStatus::noBackups).forgetBackups());
  }

  private static HttpError noBackups() {
    return NodeBackups.rejection("Cassandra has its own backups");
  }

  @Override
  public CompletionStage<Done> freeze() {
    return withHttpError(site.orElseThrow(this::cannotFreeze).freeze());
  }

  @Override
  public CompletionStage<Done> supersede(long promotion) {
    return withHttpError(site.orElseThrow(this::cannotFreeze).supersede(promotion));
  }

  @Override
  public CompletionStage<Done> unfreeze(boolean isConfirmed) {
    return withHttpError(site.orElseThrow(this::cannotFreeze).unfreeze(isConfirmed));
  }

  private static CompletionStage<Done> withHttpError(CompletionStage<Done> request) {
    return request.exceptionallyCompose(
        failure -> {
          if (HttpError.rootOf(failure) instanceof Rejection rejection) {
            int status =
                switch (rejection.reason()) {
                  case CONFIRMATION_REQUIRED, PROMOTION_OVERRULED -> 409;
                  case NOT_AVAILABLE, NOT_STORED, FREEZE_PENDING -> 503;
                  case OUTCOME_UNKNOWN, UNFREEZE_PENDING -> 504;
                };
            throw new HttpError(status, rejection.reason().name(), rejection.getMessage());
          }
          return request;
        });
  }

  private HttpError cannotFreeze() {
    return new HttpError(
        409,
        "CANNOT_FREEZE",
        inEffect.get().store().store().isShared()
            ? "a freeze is not supported with --store=cassandra; for a standby site, use Cassandra's own"
                + " replication between data centers"
            : "this node stores nothing; send the request to a broker");
  }

  @Override
  public CompletionStage<Done> drain(boolean untilEmpty, boolean isConfirmed) {
    return admin
        .permitStop(isConfirmed)
        .thenApply(
            permitted -> {
              (untilEmpty ? endWhenEmpty : end).run();
              return permitted;
            });
  }
}
