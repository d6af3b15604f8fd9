package io.herald.multijvm.model;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.ChannelHistory;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Message;
import io.herald.multijvm.faults.history.Settings;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.multijvm.model.Run.Reply;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The checks that a node makes progress: after all faults have ended, and during a fault. */
final class Liveness {
  private static final Duration OPTIONAL_WAIT = Duration.ofMillis(500);

  /** How late a delay and a timeout may end together, and the poll that notices it. */
  private static final long LATE_MILLIS_MAX = 300;

  private static final int SLOW_PER_SECOND = 100;
  private static final int PROBE_TIMEOUT_MILLIS = 1000;

  /** Far beyond every {@code max-retry-delay} of the scripts. */
  private static final int EXCESSIVE_DELAY_MILLIS = 30_000;

  private final Run run;
  private final Operator operator;
  private final Publisher publisher;
  private final Faults faults;
  private final Map<ChannelHistory, Consumer> consumers = new HashMap<>();

  /** The requests that have succeeded during the current {@link #settle}. */
  private final Set<String> done = new HashSet<>();

  private String state = "";

  Liveness(Run run, Operator operator, Publisher publisher, Faults faults) {
    this.run = run;
    this.operator = operator;
    this.publisher = publisher;
    this.faults = faults;
  }

  /**
   * Ends all faults. Every channel must then drain, although poison messages still fail, and
   * publishes must be accepted. After the dead letters are redriven, nothing may be missing.
   *
   * <p>The operator only undoes what the script has asked for: it resumes, unblocks, removes slow
   * rate limits and TTLs that withhold messages, and skips segments that the archive has destroyed.
   */
  void settle() throws Exception {
    run.closeConsumers(null);
    faults.end();
    faults.awaitDelays();
    done.clear();
    if (mayDeadLettersFillDisk()) {
      run.await(
          () -> "a channel does not drain, although its dead letters have room: " + state,
          () -> run.deployment.mayLackRoomForDeadLetters() || isDrained(true));
      closeConsumers(false);
      finishEverything();
    }
    run.await(() -> "a channel does not drain: " + state, () -> isDrained(true));
    for (TopicHistory topic : run.topics) {
      if (!topic.messages.isEmpty()) {
        Step step = Step.parse("/pub " + name(topic));
        run.await(
            () -> topic + " rejects publishes, although it has drained",
            () -> publisher.publish(step).publish.isOk());
      }
    }
    run.await(() -> "a channel does not drain: " + state, () -> isDrained(true));
    closeConsumers(true);
    finishEverything();
  }

  /** If so, nothing can drain until the consumers stop failing and the letters are redriven. */
  private boolean mayDeadLettersFillDisk() {
    return run.history.wasDiskSmall
        && run.topics.stream()
                .flatMap(topic -> topic.channels.stream())
                .mapToLong(ChannelHistory::failedBytes)
                .sum()
            > (1 << 20) / run.deployment.scale;
  }

  /** Lets consumers finish poison messages too, redrives, and checks that nothing is missing. */
  private void finishEverything() throws Exception {
    Call[] call = new Call[1];
    run.await(
        () -> "a channel does not drain after a redrive: " + state,
        () -> {
          call[0] = run.history.begin();
          return isDrained(false) && areDeadLettersGone() && isVerified() && isDrained(false);
        });
    closeConsumers(true);
    run.check();
    run.end(call[0], Outcome.OK);
    run.topics.forEach(topic -> topic.channels.forEach(each -> each.drained(call[0])));
    Await.pass(Duration.ofMillis(2)); // so that the next step begins after the drain
  }

  private void closeConsumers(boolean isDrained) throws InterruptedException {
    for (Consumer consumer : consumers.values()) {
      consumer.close(isDrained);
    }
    consumers.clear();
  }

  private boolean isDrained(boolean isPoisonFailing) throws Exception {
    boolean isDrained = true;
    for (TopicHistory topic : run.topics) {
      Reply reply = operator.describe(topic, 0);
      if (reply.status() != 404
          && !(reply.isOk() && isDrained(topic, reply.json(), isPoisonFailing))) {
        state = reply.json().toString();
        isDrained = false;
      }
    }
    return isDrained;
  }

  private boolean isDrained(TopicHistory topic, JsonNode description, boolean isPoisonFailing)
      throws Exception {
    long now = run.history.now();
    boolean isDrained =
        isDone(topic.isPaused.mayBe(true, now, now), "/topic/unpause " + name(topic));
    if (topic.mayHaveLostSegments) {
      isDrained &=
          isDone(true, "/topic/skip-lost %s confirm=true archive_lost=true".formatted(name(topic)));
    }
    if (topic.channels.stream()
        .allMatch(each -> Operator.find(description, each).isMissingNode())) {
      operator.request(Step.parse("/channel/create " + name(topic.channels.get(0))));
      return false;
    }
    for (ChannelHistory channel : topic.channels) {
      JsonNode shown = Operator.find(description, channel);
      if (!shown.isMissingNode()) {
        isDrained &=
            isDone(channel.isPaused.mayBe(true, now, now), "/channel/unpause " + name(channel));
        isDrained &=
            isDone(mayBeSlow(channel), "/channel/config %s rate-limit=".formatted(name(channel)));
        isDrained &=
            isDone(mayWithhold(topic, shown), "/topic/config %s ttl=".formatted(name(topic)));
        consume(channel, isPoisonFailing);
        isDrained &= shown.path("lag_messages").asLong() == 0;
      }
    }
    return isDrained;
  }

  /** Whether a channel may withhold messages past their TTL for longer than a script waits. */
  private boolean mayWithhold(TopicHistory topic, JsonNode channel) {
    long age = channel.path("oldest_unfinished_age_ms").asLong();
    return run.history.mayDistrustClock
        && topic.settings.since("ttl", run.history.now()).stream()
            .filter(ttl -> !ttl.isEmpty())
            .map(Settings::millis)
            .anyMatch(ttl -> ttl > Run.STALL_LIMIT.toMillis() / 2 && age >= ttl);
  }

  /** Whether it may have a rate limit that a backlog would take minutes to pass. */
  private boolean mayBeSlow(ChannelHistory channel) {
    return channel.settings.since("rate-limit", run.history.now()).stream()
        .anyMatch(each -> !each.isEmpty() && Settings.perSecond(each) < SLOW_PER_SECOND);
  }

  /** Sends a request unless it is needless or has succeeded, and says whether it was. */
  private boolean isDone(boolean isNeeded, String request) throws Exception {
    if (!isNeeded || done.contains(request)) {
      return true;
    }
    if (operator.request(Step.parse(request)).isOk()) {
      done.add(request);
    }
    return false;
  }

  private void consume(ChannelHistory channel, boolean isPoisonFailing) throws Exception {
    long now = run.history.now();
    boolean mayBlock = channel.settings.since("order-on-failure", now).contains("block");
    if (mayBlock) {
      operator.request(Step.parse("/channel/unblock %s action=retry".formatted(name(channel))));
    }
    Consumer consumer = consumers.get(channel);
    if (consumer == null || !consumer.isOpen()) {
      boolean isLimited = !channel.settings.constantSince("max-attempts", now).isEmpty();
      String ttl = channel.topic.settings.constantSince("ttl", now);
      boolean expires = !ttl.isEmpty() && Settings.millis(ttl) < Run.STALL_LIMIT.toMillis();
      String answer =
          !isPoisonFailing || mayBlock
              ? "FIN"
              : isLimited ? "REQ" : expires ? "REQ delay=200" : "FIN";
      Consumer.open(run, Step.parse("SUB %s poison=%s".formatted(name(channel), answer)))
          .ifPresent(opened -> consumers.put(channel, opened));
    }
  }

  /** Redrives from each topic that has been a channel's dead-letter topic. */
  private boolean areDeadLettersGone() throws Exception {
    boolean areGone = true;
    for (ChannelHistory channel : consumers.keySet()) {
      Set<String> topics = channel.settings.since("dead-letter-topic", 0);
      for (String topic : topics) {
        String setting = "/channel/config %s dead-letter-topic=%s".formatted(name(channel), topic);
        areGone &=
            (topics.size() == 1 || operator.request(Step.parse(setting)).isOk())
                && redrivesNothing(channel);
      }
    }
    return areGone;
  }

  private boolean redrivesNothing(ChannelHistory channel) throws Exception {
    String peek = "/channel/peek" + Run.query(channel) + "&state=dead&body=none";
    JsonNode missing = run.get(run.deployment.node(0), peek).json().path("lost");
    if (!missing.isEmpty()) {
      throw new Finding(
          Invariant.I11_REMEMBERED,
          "%s lists %d dead letters as lost".formatted(channel, missing.size()));
    }
    Reply reply = operator.request(Step.parse("/channel/redrive " + name(channel)));
    boolean isEmpty = reply.isOk() && reply.json().path("redriven").asLong() == 0;
    state = isEmpty ? state : reply.json().toString();
    return isEmpty;
  }

  /** Whether all cursors are stored, and {@code herald verify} finds no differences. */
  private boolean isVerified() throws InterruptedException {
    for (TopicHistory topic : run.topics) {
      Reply reply = run.get(run.deployment.node(0), "/verify" + Run.query(topic));
      state = reply.json().toString();
      boolean isCurrent = !reply.json().findValuesAsText("cursor").contains("behind");
      boolean isExpected =
          reply.json().path("consistent").asBoolean() || run.deployment.hasDamagedCursor();
      if (reply.status() != 404 && !(isExpected && isCurrent)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Checks, without ending any fault, that a new message is accepted, delivered and retried. It may
   * wait behind a message that is only in an archive that cannot be read; its retry may not. With
   * {@code timeout=true}, the consumer lets it time out instead of requeuing it. With {@code
   * policy=true}, it relies on the channel's timeout, or asks for more than max-retry-delay.
   */
  void probe(Step step) throws Exception {
    ChannelHistory channel = run.channel(step);
    if (!isUnobstructed(channel)) {
      return;
    }
    run.closeConsumers(channel);
    boolean mayWait =
        channel.mayBeUnfinished().stream()
            .anyMatch(each -> faults.mayBeUnreadable(channel.topic, each));
    boolean isIdle = channel.mayBeUnfinished().isEmpty();
    Message[] probe = new Message[1];
    run.await(
        () -> channel.topic + " rejects publishes during a fault that they do not depend on",
        () -> {
          // A failed attempt may be stored too, and would then block its key forever.
          Step publish =
              Step.parse(
                  "/pub %s poison=true key=p%d defer=%d"
                      .formatted(step.topic(), run.history.now(), step.number("defer", 0)));
          probe[0] = publisher.publish(publish);
          return probe[0].publish.isOk();
        });
    Failure failure = failure(step, channel);
    Step subscribe = Step.parse("SUB %s poison=%s".formatted(name(channel), failure.answer()));
    Consumer[] consumer = new Consumer[1];
    long begin = run.history.now();
    run.await(
        () -> "%s does not deliver or retry %s during a fault".formatted(channel, probe[0]),
        () -> {
          if (consumer[0] == null || !consumer[0].isOpen()) {
            consumer[0] = Consumer.open(run, subscribe).orElse(null);
          }
          int count = consumer[0] == null ? 0 : consumer[0].countOf(probe[0]);
          return count > 1
              || (count == 0 && mayWait && run.history.now() - begin > OPTIONAL_WAIT.toMillis());
        });
    long sent = probe[0].publish.begin;
    long due = sent + step.number("defer", 0) + failure.millis();
    long late = consumer[0] == null ? 0 : consumer[0].receivedAt(probe[0]) - due;
    if (isIdle
        && late > LATE_MILLIS_MAX
        && run.deployment.isPunctualSince(sent)
        && isUnlimited(channel, sent)) {
      throw new Finding(
          Invariant.I6_TIMELY, "%s retried %s %d ms late".formatted(channel, probe[0], late));
    }
    run.closeConsumers(channel);
  }

  /** How a consumer fails a probe, and the longest time until the retry. */
  private record Failure(String answer, long millis) {}

  private Failure failure(Step step, ChannelHistory channel) {
    long now = run.history.now();
    long delay =
        channel.settings.since("retry-delay", now).stream()
            .mapToLong(each -> each.isEmpty() ? 0 : Settings.millis(each) * 6 / 5)
            .max()
            .orElseThrow();
    if (step.is("timeout")) {
      String timeout = channel.settings.constantSince("msg-timeout", now);
      return step.is("policy")
              && !timeout.isEmpty()
              && Settings.millis(timeout) < Run.STALL_LIMIT.toMillis() / 2
          ? new Failure("hold timeout=0", Settings.millis(timeout) + delay)
          : new Failure("hold timeout=" + PROBE_TIMEOUT_MILLIS, PROBE_TIMEOUT_MILLIS + delay);
    }
    String cap = channel.settings.constantSince("max-retry-delay", now);
    return step.is("policy")
            && !cap.isEmpty()
            && !channel.settings.constantSince("retry-delay", now).isEmpty()
        ? new Failure(
            "REQ delay=" + EXCESSIVE_DELAY_MILLIS, Math.max(EXCESSIVE_DELAY_MILLIS, delay))
        : new Failure("REQ", delay);
  }

  private static boolean isUnlimited(ChannelHistory channel, long since) {
    return Stream.of("rate-limit", "rate-limit-bytes")
        .allMatch(each -> channel.settings.isUnsetSince(each, since));
  }

  /** Whether no setting can reject, remove or delay a message with a new key. */
  private boolean isUnobstructed(ChannelHistory channel) {
    long now = run.history.now();
    TopicHistory topic = channel.topic;
    return !run.history.wasDiskSmall
        && !run.freezes.mayBeFrozen()
        && channel.exists.is(true, now, now)
        && Stream.of(channel.isPaused, topic.isPaused, topic.isOrdered)
            .allMatch(each -> each.is(false, now, now))
        && Stream.of("ttl", "limit-bytes", "overflow-limit-bytes")
            .allMatch(each -> topic.settings.isUnsetSince(each, now))
        && !mayBeSlow(channel)
        && Stream.of("skip", "max-attempts", "max-in-flight")
            .allMatch(each -> channel.settings.isUnsetSince(each, now))
        && !channel.settings.since("order-by", now).contains("partition");
  }

  private String name(TopicHistory topic) {
    return Run.TOPICS.get(run.topics.indexOf(topic));
  }

  private String name(ChannelHistory channel) {
    return name(channel.topic) + "/" + channel.name;
  }
}
