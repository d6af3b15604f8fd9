package io.herald.multijvm.model;

import static io.herald.multijvm.faults.history.Occurrences.PERIOD_MILLIS;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Occurrences;
import io.herald.multijvm.faults.history.Occurrences.Stored;
import io.herald.multijvm.model.Run.Reply;
import io.herald.testkit.Await;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Runs the steps of a schedule that fires every minute. It has a separate topic without channels,
 * which therefore keeps every occurrence, and is passivated between them.
 */
final class Schedules {
  static final Set<String> VERBS =
      Set.of(
          "/topic/schedule",
          "/topic/schedule/delete",
          "/topic/schedule/run",
          "expand-schedule",
          "wait-for-minute",
          "occurrences");

  private static final long LATE_MILLIS_MAX = 1000;

  private final Run run;
  private final Occurrences occurrences;
  private final String query;
  private volatile boolean isUsed;

  Schedules(Run run) {
    this.run = run;
    this.occurrences = new Occurrences(run.history);
    this.query = Run.query(run.topics.get(0)) + ".scheduled";
  }

  void execute(Step step) throws InterruptedException {
    isUsed = true;
    switch (step.verb()) {
      case "wait-for-minute" -> passUntil(nextMinute() - step.number("before", 0));
      case "occurrences" -> checkNextOccurrence(step);
      case "expand-schedule" ->
          run.post(run.node(step), "/topic/partition/expand" + query + "&partition_num=3", "");
      default -> request(step);
    }
  }

  private void request(Step step) throws InterruptedException {
    Call call = run.history.begin();
    boolean isSet = step.verb().equals("/topic/schedule");
    if (step.verb().endsWith("/run")) {
      occurrences.runManually(call);
    } else {
      occurrences.change(call, isSet);
    }
    String zone = step.options().getOrDefault("zone", "UTC");
    String path =
        step.verb() + query + "&name=tick" + (isSet ? "&cron=*+*+*+*+*&zone=" + zone : "");
    Reply reply = run.post(run.node(step), path, isSet ? "tick" : "");
    run.end(call, reply.outcome());
    run.tally.count(step.verb(), reply.isOk());
  }

  private long nextMinute() {
    return (run.history.now() / PERIOD_MILLIS + 1) * PERIOD_MILLIS;
  }

  private void passUntil(long time) {
    Await.pass(Duration.ofMillis(Math.max(0, time - run.history.now())));
  }

  private void checkNextOccurrence(Step step) throws InterruptedException {
    long time = nextMinute();
    passUntil(time + LATE_MILLIS_MAX);
    long askedAt = run.history.now();
    Optional<List<Stored>> stored = list(run.node(step));
    if (stored.isPresent()
        && mustFire(time)
        && !run.freezes.mayBeFrozen()
        && run.deployment.isPunctualSince(time - LATE_MILLIS_MAX)) {
      run.tally.count("punctual occurrence", true);
      if (stored.get().stream()
          .noneMatch(it -> it.scheduledAt() == time && it.storedAt() < askedAt)) {
        throw new Finding(Invariant.I6_TIMELY, "the occurrence at " + time + " is late: " + stored);
      }
    }
  }

  private boolean mustFire(long time) {
    return occurrences.isUnchangedSince(time) && !run.history.wasDiskSmall;
  }

  /** Lists and checks the stored occurrences; empty if they cannot all be read now. */
  private Optional<List<Stored>> list(Deployment.Node node) throws InterruptedException {
    Reply reply = run.get(node, "/message/search" + query + "&body=none&limit=1000&order=newest");
    if (!reply.isOk()) {
      return Optional.empty();
    }
    List<Stored> all = new ArrayList<>();
    for (JsonNode message : reply.json().path("messages")) {
      all.add(
          new Stored(
              millis(message.path("headers").path("herald-scheduled-at")),
              millis(message.path("published_at"))));
    }
    occurrences.check(all, run.deployment.limits());
    all.forEach(each -> run.freezes.checkOpenAt(each.storedAt(), "stored " + each));
    run.tally.count("occurrence", !all.isEmpty());
    return Optional.of(all);
  }

  private static long millis(JsonNode time) {
    return Instant.parse(time.asText()).toEpochMilli();
  }

  /** Checks that the schedule has caught up after all faults, and deletes its topic. */
  void finish() throws Exception {
    if (!isUsed) {
      return;
    }
    long time = nextMinute() - PERIOD_MILLIS;
    Deployment.Node node = run.deployment.node(0);
    run.await(
        () -> "the schedule has not caught up on its occurrence at " + time,
        () ->
            list(node).orElse(List.of()).stream().anyMatch(each -> each.scheduledAt() >= time)
                || !mustFire(time));
    run.await(
        () -> "the schedule's topic cannot be deleted",
        () -> Set.of(200, 404).contains(run.post(node, "/topic/delete" + query, "").status()));
  }
}
