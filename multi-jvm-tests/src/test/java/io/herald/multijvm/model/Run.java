package io.herald.multijvm.model;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.ChannelHistory;
import io.herald.multijvm.faults.history.Checker;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Message;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One execution of a script: its model, its connections and its first finding. Thread-safe. */
final class Run {
  static final List<String> TOPICS = List.of("a", "b");

  private static final List<String> CHANNELS = List.of("c", "d");

  /** How long a node may make no progress, on an idle machine. Retries back off for up to 30 s. */
  static final Duration STALL_LIMIT = Duration.ofSeconds(Long.getLong("model.stall-seconds", 50));

  static final Pattern NUMBER = Pattern.compile("<m(\\d+)>");
  private static final ObjectMapper JSON = new ObjectMapper();

  /** An HTTP response; status 0 if there was none. */
  record Reply(Outcome outcome, int status, JsonNode json, String id) {
    boolean isOk() {
      return outcome == Outcome.OK;
    }
  }

  /**
   * What a message contains.
   *
   * @param payload the part of the body that identifies it, and that an envelope leaves unchanged
   * @param isPoison whether consumers fail to process it
   */
  record Content(Message message, String payload, boolean isPoison) {}

  final Deployment<?> deployment;
  final ExecutorService threads = NodeRuntime.current().pool("model", 64);
  final Freezes freezes = new Freezes(this);
  final Tally tally;
  final History history;
  final List<TopicHistory> topics;
  final List<Consumer> consumers = new CopyOnWriteArrayList<>();
  final Map<Long, Content> contents = new ConcurrentHashMap<>();

  private final long startMillis;
  private final AtomicReference<Throwable> failure = new AtomicReference<>();

  /** Whether no other step runs. */
  volatile boolean isStepAlone = true;

  Run(Deployment<?> deployment, Tally tally, int number) throws IOException {
    this.deployment = deployment;
    this.tally = tally;
    this.history = new History(WorkDirectory.newLog("model"), deployment::millis);
    this.startMillis = deployment.millis();

    this.topics = TOPICS.stream().map(each -> history.topic(each + number)).toList();
    topics.forEach(topic -> CHANNELS.forEach(topic::channel));
  }

  TopicHistory topic(Step step) {
    return topics.get(TOPICS.indexOf(step.topic()));
  }

  ChannelHistory channel(Step step) {
    return topic(step).channel(step.channel());
  }

  Deployment.Node node(Step step) {
    return deployment.node(step.number("node", 0));
  }

  boolean isPoison(Message message) {
    return contents.get(message.number).isPoison();
  }

  /** The message that has this body, which may be inside an envelope. */
  Message messageOf(TopicHistory topic, String body) {
    Matcher number = NUMBER.matcher(body);
    Content content = number.find() ? contents.get(Long.valueOf(number.group(1))) : null;
    if (content == null
        || !body.contains(content.payload())
        || !topic.messages.contains(content.message())) {
      throw new Finding(
          Invariant.I2_EXPECTED, "never published to " + topic + ": " + abbreviated(body));
    }
    return content.message();
  }

  static String query(TopicHistory topic) {
    return "?topic=" + topic.name;
  }

  static String query(ChannelHistory channel) {
    return query(channel.topic) + "&channel=" + channel.name;
  }

  Reply get(Deployment.Node node, String path) throws InterruptedException {
    return request("GET " + path, () -> node.get(path));
  }

  Reply post(Deployment.Node node, String path, String body) throws InterruptedException {
    return request("POST " + path, () -> node.post(path, Map.of(), body));
  }

  /** Sends a request, and classifies its outcome as docs/guide/errors.md does. */
  Reply request(String what, Callable<Deployment.Response> send) throws InterruptedException {
    try {
      Deployment.Response response = send.call();
      int status = response.status();
      note("%s -> %d %s".formatted(what, status, response.text()));
      if (status == 500) {
        throw new Finding(Invariant.I11_REMEMBERED, what + " failed with " + response.text());
      }
      Outcome outcome =
          status == 200
              ? Outcome.OK
              : status <= 503 && status != 502 ? Outcome.REJECTED : Outcome.UNKNOWN;
      JsonNode json =
          response.text().startsWith("{") ? JSON.readTree(response.body()) : JSON.missingNode();
      return new Reply(outcome, status, json, response.messageId());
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
        throw new Finding(Invariant.I9_RECOVERED, problem.get());
      }
      before = finishedCount();
    }
  }

  private long finishedCount() {
    return topics.stream()
        .flatMap(topic -> topic.channels.stream())
        .mapToLong(ChannelHistory::finishedCount)
        .sum();
  }

  /** Closes a channel's consumers, or all of them for null. */
  void closeConsumers(ChannelHistory channel) throws InterruptedException {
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
      throw Finding.unexpected("a step has failed", cause);
    }
    deployment.checkAlive();
  }

  /** Adds the failovers and moves that the nodes have logged to the history. */
  void readLogs() {
    deployment.tellDisruptions(history, startMillis);
  }

  /** Throws the first violation in the history, if there is one. All clients must have stopped. */
  void checkHistory() {
    readLogs();

    List<Finding> findings = new Checker(deployment.limits()).check(history);
    findings.forEach(finding -> note(finding.getMessage()));
    if (!findings.isEmpty()) {
      throw findings.get(0);
    }
  }

  void note(String event) {
    history.note(abbreviated(event.strip()));
  }

  private static String abbreviated(String text) {
    return text.length() > 2000 ? text.substring(0, 2000) + "…" : text;
  }
}
