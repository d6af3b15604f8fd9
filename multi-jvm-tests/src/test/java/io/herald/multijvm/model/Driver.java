package io.herald.multijvm.model;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/**
 * Runs scripts against one deployment, each with the new topics {@code a} and {@code b}, and
 * replaces the deployment after a finding or growth. Every script ends with {@link
 * Liveness#settle}.
 */
final class Driver implements AutoCloseable {
  /**
   * A finding, with the files that explain it.
   *
   * @param steps the number of the script's steps that had begun
   */
  record Failure(Finding finding, int steps, Path trace, List<Path> logs) {
    @Override
    public String toString() {
      return "%s%ntrace: %s%nlogs: %s".formatted(finding.getMessage(), trace, logs);
    }
  }

  /** Requests that fail for a missing topic or an empty body, and must leave nothing behind. */
  private static final List<String> REJECTED =
      List.of(
          "/channel/create",
          "/channel/delete",
          "/channel/empty",
          "/channel/redrive",
          "/channel/receive",
          "/topic/pause",
          "/pub");

  private final Callable<Deployment<?>> deployments;
  private final Tally tally;
  private Deployment<?> deployment;
  private int runs;

  Driver(Callable<Deployment<?>> deployments, Tally tally) {
    this.deployments = deployments;
    this.tally = tally;
  }

  Optional<Failure> run(Script script) throws Exception {
    if (deployment == null) {
      deployment = deployments.call();
    }
    Execution execution = new Execution(new Run(deployment, tally, ++runs));
    try {
      execution.begin();
      for (String line : script.lines()) {
        execution.execute(line);
      }
      execution.finish();
      execution.run.history.delete();
      if (!deployment.isReusable()) {
        deployment.close();
        deployment = null;
      }
      return Optional.empty();
    } catch (Finding finding) {
      Path trace = execution.run.history.path();
      Failure failure = new Failure(finding, execution.steps, trace, deployment.logs());
      deployment.close();
      deployment = null;
      execution.run.closeConsumers(null);
      return Optional.of(failure);
    } finally {
      execution.run.threads.shutdown();
      execution.run.history.close();
    }
  }

  @Override
  public void close() throws IOException {

    if (deployment != null) {
      deployment.close();
    }
  }

  private final class Execution {
    final Run run;
    final Operator operator;
    final Publisher publisher;
    final Faults faults;
    final Liveness liveness;
    final Schedules schedules;
    int steps;

    Execution(Run run) {
      this.run = run;
      this.operator = new Operator(run);
      this.publisher = new Publisher(run);
      this.faults = new Faults(run);
      this.liveness = new Liveness(run, operator, publisher, faults);
      this.schedules = new Schedules(run);
    }

    /** Without its topic, a request for a channel or a setting would only return 404. */
    void begin() throws Exception {
      deployment.begin(run);
      for (String topic : Run.TOPICS) {
        Step step = Step.parse("/topic/create " + topic);
        run.await(() -> "topics cannot be created", () -> operator.request(step).isOk());
      }
    }

    void execute(String line) {
      run.note("== " + line);
      List<Step> all = Script.steps(line);
      steps += all.size();
      run.isStepAlone = all.size() == 1;
      NodeRuntime.current()
          .await(
              CompletableFuture.allOf(
                  all.stream()
                      .map(step -> CompletableFuture.runAsync(() -> attempt(step), run.threads))
                      .toArray(CompletableFuture<?>[]::new)));
      run.isStepAlone = true;
      run.check();
    }

    private void attempt(Step step) {
      try {
        Await.pass(Duration.ofMillis(step.number("after", 0)));
        deployment.step(step, true);
        dispatch(step);
      } catch (Exception | AssertionError failure) {
        run.fail(failure);
      }
      deployment.step(step, false);
    }

    private void dispatch(Step step) throws Exception {
      if (Publisher.VERBS.contains(step.verb())) {
        publisher.publish(step);
      } else if (Faults.VERBS.contains(step.verb())) {
        faults.inject(step);
      } else if (Schedules.VERBS.contains(step.verb())) {
        schedules.execute(step);
      } else {
        switch (step.verb()) {
          case "republish" -> publisher.republish(step);
          case "cancel-by-PUB" -> publisher.cancel(step);
          case "SUB" -> subscribe(step);
          case "CLS" -> run.closeConsumers(run.channel(step));
          case "/channel/receive" -> Consumer.receive(run, step);
          case "SUB_ORDERED", "SUB_ADVANCED", "INTERNAL_CREATE_TOPIC" -> operator.command(step);
          case "inspect" -> operator.inspect(step);
          case "outcomes" -> operator.traceOutcomes(step);
          case "probe" -> liveness.probe(step);
          case "settle" -> liveness.settle();
          case "await-idle" ->
              run.await(
                  () -> "the topics are not passivated",
                  () -> deployment.idleTopics() >= Run.TOPICS.size());
          case "wait" -> deployment.pass(Run.scaled(step.number("millis", 0)));
          default -> operator.request(step);
        }
      }
    }

    /** Consumes what has arrived, and with {@code stay=true}, what arrives later. */
    private void subscribe(Step step) throws Exception {
      if (step.channel().isEmpty()) {
        operator.command(step);
        return;
      }
      Optional<Consumer> consumer = Consumer.open(run, step);
      if (consumer.isPresent()) {
        consumer.get().awaitQuiet();
        if (!step.is("stay")) {
          consumer.get().close(false);
        }
      }
    }

    /** Settles, and leaves the deployment without topics. */
    void finish() throws Exception {
      run.note("== settle");
      liveness.settle();
      run.checkHistory();
      deployment.growDisks();
      schedules.finish();
      deployment.finishBackups();
      for (TopicHistory topic : run.topics) {
        for (String path : REJECTED) {
          run.post(
              deployment.node(REJECTED.indexOf(path)),
              path + Run.query(topic) + ".missing&channel=c",
              "");
        }
        for (String suffix : List.of("", ".c.dead", ".d.dead", ".dead", ".missing")) {
          String path = "/topic/delete" + Run.query(topic) + suffix;
          run.await(
              () -> path + " fails",
              () -> Set.of(200, 404).contains(run.post(deployment.node(0), path, "").status()));
        }
      }
      deployment.checkNothingIsLeft();
      deployment.checkLogs();
    }
  }
}
