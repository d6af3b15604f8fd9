package io.herald.multijvm.model;

import io.herald.multijvm.LaunchOptions;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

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

  private final Store store;
  private final Callable<LaunchOptions> options;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  final Tally tally = new Tally();
  private Deployment deployment;

  /** Creates a driver; {@code options} supplies the base options of each new deployment. */
  Driver(Store store, Callable<LaunchOptions> options) {
    this.store = store;
    this.options = options;
  }

  Optional<Failure> run(Script script) throws Exception {
    if (deployment == null) {
      deployment = new Deployment(store, options.call());
    }
    Execution execution = new Execution(new Run(deployment, tally));
    try {
      execution.begin();
      for (String line : script.lines()) {
        execution.execute(line);
      }
      execution.finish();
      execution.run.history.delete();
      if (deployment.hasGrown()) {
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
      execution.run.history.close();
    }
  }

  @Override
  public void close() throws IOException {
    threads.shutdownNow();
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
    int steps;

    Execution(Run run) {
      this.run = run;
      this.operator = new Operator(run);
      this.publisher = new Publisher(run);
      this.faults = new Faults(run);
      this.liveness = new Liveness(run, operator, publisher, faults);
    }

    /** Without its topic, a request for a channel or a setting would only return 404. */
    void begin() throws Exception {
      for (String topic : Run.TOPICS) {
        Step step = Step.parse("/topic/create " + topic);
        run.await(() -> "topics cannot be created", () -> operator.request(step).isOk());
      }
    }

    void execute(String line) throws InterruptedException {
      run.note("== " + line);
      List<Callable<Object>> tasks = new ArrayList<>();
      for (Step step : Script.steps(line)) {
        tasks.add(Executors.callable(() -> attempt(step)));
      }
      steps += tasks.size();
      run.isStepAlone = tasks.size() == 1;
      threads.invokeAll(tasks);
      run.isStepAlone = true;
      run.check();
    }

    private void attempt(Step step) {
      try {
        Await.pass(Duration.ofMillis(step.number("after", 0)));
        dispatch(step);
      } catch (Exception | AssertionError failure) {
        run.fail(failure);
      }
    }

    private void dispatch(Step step) throws Exception {
      if (Publisher.VERBS.contains(step.verb())) {
        publisher.publish(step);
      } else if (Faults.VERBS.contains(step.verb())) {
        faults.inject(step);
      } else {
        switch (step.verb()) {
          case "republish" -> publisher.republish(step);
          case "SUB" -> subscribe(step);
          case "CLS" -> run.closeConsumers(run.channel(step));
          case "/channel/receive" -> Consumer.receive(run, step);
          case "SUB_ORDERED", "SUB_ADVANCED", "INTERNAL_CREATE_TOPIC" -> operator.command(step);
          case "inspect" -> operator.inspect(step);
          case "probe" -> liveness.probe(step);
          case "settle" -> liveness.settle();
          case "await-idle" ->
              run.await(
                  () -> "the topics are not passivated",
                  () -> deployment.idleTopics() >= Run.TOPICS.size());
          case "wait" -> Await.pass(Run.scaled(step.number("millis", 0)));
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
      for (TopicHistory topic : run.topics) {
        for (String suffix : List.of("", ".c.dead", ".d.dead", ".dead")) {
          String path = "/topic/delete" + Run.query(topic) + suffix;
          run.await(
              () -> path + " fails",
              () -> Set.of(200, 404).contains(run.post(deployment.node(0), path, "").status()));
        }
      }
      deployment.checkLogs();
    }
  }
}
