package io.herald.multijvm.model;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.WorkDirectory;
import io.herald.multijvm.model.Call.Outcome;
import io.herald.multijvm.model.Finding.Rule;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One execution of a script: its model, its connections and its first finding. Thread-safe. */
final class Run {
  static final List<String> TOPICS = List.of("a", "b");

  /** How long a node may make no progress, on an idle machine. Retries back off for up to 30 s. */
  static final Duration STALL_LIMIT = Duration.ofSeconds(Long.getLong("model.stall-seconds", 50));

  private static final AtomicInteger RUNS = new AtomicInteger();
  private static final Pattern NUMBER = Pattern.compile("<m(\\d+)>");
  private static final ObjectMapper JSON = new ObjectMapper();

  /** An HTTP response; status 0 if there was none. */
  record Reply(Outcome outcome, int status, JsonNode json, String id) {
    boolean isOk() {
      return outcome == Outcome.OK;
    }
  }

  final Deployment deployment;
  final History history;
  final List<ModelTopic> topics;
  final List<Consumer> consumers = new CopyOnWriteArrayList<>();
  final Map<Integer, Message> messages = new ConcurrentHashMap<>();
  private final long startNanos = System.nanoTime();
  private final long startMillis = System.currentTimeMillis();
  private final AtomicReference<Throwable> failure = new AtomicReference<>();
  private final Queue<String> trace = new ConcurrentLinkedQueue<>();

  Run(Deployment deployment) {
    this.deployment = deployment;
    this.history =
        new History(
            () -> (System.nanoTime() - startNanos) / 1_000_000,
            () -> deployment.mayHaveFailedOver(startNanos));
    String suffix = Integer.toString(RUNS.incrementAndGet());
    this.topics = TOPICS.stream().map(each -> new ModelTopic(history, each + suffix)).toList();
  }

  ModelTopic topic(Step step) {
    return topics.get(TOPICS.indexOf(step.topic()));
  }

  ModelChannel channel(Step step) {
    return topic(step).channel(step.channel());
  }

  Deployment.Node node(Step step) {
    return deployment.node(step.number("node", 0));
  }

  long epochMillis(long time) {
    return startMillis + time;
  }

  /** The message that has this body, which may be inside an envelope. */
  Message messageOf(String body) {
    Matcher number = NUMBER.matcher(body);
    Message message = number.find() ? messages.get(Integer.valueOf(number.group(1))) : null;
    if (message == null || !body.contains(message.payload())) {
      throw new Finding(Rule.UNEXPECTED, "never published: " + abbreviated(body));
    }
    return message;
  }

  static String query(ModelTopic topic) {
    return "?topic=" + topic.name;
  }

  static String query(ModelChannel channel) {
    return query(channel.topic) + "&channel=" + channel.name;
  }

  Reply get(Deployment.Node node, String path) throws InterruptedException {
    return request("GET " + path, () -> node.http().get(path));
  }

  Reply post(Deployment.Node node, String path, String body) throws InterruptedException {
    return request("POST " + path, () -> node.http().post(path, body));
  }

  /** Sends a request, and classifies its outcome as docs/guide/errors.md does. */
  Reply request(String what, Callable<HttpProbe.Response> send) throws InterruptedException {
    try {
      HttpProbe.Response response = send.call();
      int status = response.status();
      note("%s -> %d %s".formatted(what, status, response.text()));
      if (status == 500) {
        throw new Finding(Rule.RESPONSE, what + " failed with " + response.text());
      }
      Outcome outcome =
          status == 200
              ? Outcome.OK
              : status <= 503 && status != 502 ? Outcome.REJECTED : Outcome.UNKNOWN;
      JsonNode json = response.text().startsWith("{") ? response.json() : JSON.missingNode();
      return new Reply(outcome, status, json, response.header("Herald-Message-Id").orElse(""));
    } catch (InterruptedException e) {
      throw e;
    } catch (Exception broken) {
      note(what + " -> " + broken);
      Outcome outcome = broken instanceof ConnectException ? Outcome.REJECTED : Outcome.UNKNOWN;
      return new Reply(outcome, 0, JSON.missingNode(), "");
    }
  }

  /**
   * A time that the script gives a node for background work; up to three times longer under load.
   */
  static Duration scaled(int millis) {
    return Await.shortTimeout().multipliedBy(millis).dividedBy(1000);
  }

  /** Ends a call, and lets the clock advance so that the next call does not overlap it. */
  void end(Call call, Outcome outcome) {
    call.end(outcome);
    Await.pass(Duration.ofMillis(1));
  }

  /**
   * Waits for a condition that must become true without an operator. The time limit starts again
   * whenever consumers have finished more messages.
   */
  void await(Supplier<String> problem, Await.Probe<Boolean, Exception> condition) throws Exception {
    Await.Probe<Boolean, Exception> checked =
        () -> {
          check();
          return condition.get();
        };
    long before = finishedCount();
    while (!Await.isMetWithin(STALL_LIMIT, checked)) {
      if (finishedCount() == before) {
        throw new Finding(Rule.STUCK, problem.get());
      }
      before = finishedCount();
    }
  }

  private long finishedCount() {
    return topics.stream()
        .flatMap(topic -> topic.channels.stream())
        .mapToLong(ModelChannel::finishedCount)
        .sum();
  }

  /** Closes a channel's consumers, or all of them for null. */
  void closeConsumers(ModelChannel channel) throws InterruptedException {
    for (Consumer consumer : consumers) {
      if (channel == null || consumer.channel == channel) {
        consumer.close(false);
      }
    }
  }

  /** Records a failure on another thread. */
  void fail(Throwable cause) {
    note("FAILED " + cause);
    failure.compareAndSet(null, cause);
  }

  /** Throws the first failure, if there is one. */
  void check() {
    Throwable cause = failure.get();
    if (cause instanceof Finding finding) {
      throw finding;
    } else if (cause != null) {
      throw new IllegalStateException(cause);
    }
    deployment.checkAlive();
  }

  void note(String event) {
    trace.add(LocalTime.now(ZoneId.systemDefault()) + " " + abbreviated(event.strip()));
  }

  private static String abbreviated(String text) {
    return text.length() > 2000 ? text.substring(0, 2000) + "…" : text;
  }

  /** Writes all steps, responses and deliveries to a new file. */
  Path saveTrace() throws IOException {
    return Files.write(WorkDirectory.newLog("model"), trace);
  }
}
