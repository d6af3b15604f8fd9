package io.herald.multijvm.model;

import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.ChannelHistory;
import io.herald.multijvm.faults.history.Effect;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Message;
import io.herald.multijvm.faults.history.Register;
import io.herald.multijvm.faults.history.Settings;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.multijvm.model.Run.Reply;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Runs administrative requests, and tells the model what each may change. Options other than {@code
 * node}, {@code after}, {@code late} and {@code message} are the request's parameters.
 */
final class Operator {
  /** The most messages that one step traces. */
  private static final int TRACED_MAX = 12;

  private final Run run;

  Operator(Run run) {
    this.run = run;
  }

  Reply request(Step step) throws Exception {
    Map<String, String> parameters = new LinkedHashMap<>(step.options());
    parameters.keySet().removeAll(Set.of("node", "after", "late", "message"));
    parameters.replaceAll(
        (name, value) ->
            value.endsWith("MiB")
                ? Long.toString(Settings.bytes(value) / run.deployment.scale)
                : value);
    boolean isValid = isCertainlyValid(step);
    Call call = run.history.begin();
    retainBacklog(step, call);
    String body =
        step.channel().isEmpty() || step.verb().equals("/topic/apply")
            ? changeTopic(step, call, parameters)
            : changeChannel(step, call, parameters);
    boolean isOfChannel = step.verb().startsWith("/channel/");
    String query = isOfChannel ? Run.query(run.channel(step)) : Run.query(run.topic(step));
    for (Map.Entry<String, String> each : parameters.entrySet()) {
      query += "&" + each.getKey() + "=" + each.getValue();
    }
    if (step.verb().matches(".*/(config|apply)")) {
      query += "&confirm=true"; // the model knows which messages a setting may discard
    }
    Reply reply = run.post(run.node(step), step.verb() + query, body);
    run.end(call, mayBePartial(step, reply) ? Outcome.UNKNOWN : reply.outcome());
    if (step.verb().matches(".*/(delete|empty|seek|setoffset|config|pause|unpause)")) {
      run.history.answered(step.verb() + query + body, call, reply.status() == 404);
    }
    if (step.verb().equals("/channel/redrive") && !call.isOk()) {
      run.channel(step).interrupt(call); // a later redrive may repeat some messages
    }
    if (step.verb().equals("/channel/redrive") && reply.json().path("redriven").asLong(1) > 0) {
      run.topic(step).mayHaveCopies = true;
    }
    run.tally.count(step.verb(), reply.isOk());
    if (isValid && reply.status() / 100 == 4) {
      throw new Finding(
          Invariant.I11_REMEMBERED, step.verb() + query + " is valid, but got " + reply.json());
    }
    return reply;
  }

  private static boolean mayBePartial(Step step, Reply reply) {
    if (step.verb().equals("/channel/replay") && reply.json().path("more").asBoolean()) {
      return true;
    }
    boolean hasStages = step.verb().matches("/topic/apply|/channel/(redrive|replay)");
    return hasStages && !reply.isOk() && reply.status() != 404;
  }

  /** A discarded backlog can be replayed. Another step could finish its messages just before. */
  private void retainBacklog(Step step, Call call) {
    boolean discardsAll =
        step.verb().matches("/channel/(empty|delete|setoffset)")
            || (step.verb().equals("/topic/empty") && step.is("channels"))
            || (step.verb().equals("/channel/seek")
                && step.text("to").equals("end")
                && !step.is("dry_run"));
    if (discardsAll && run.isStepAlone) {
      (step.channel().isEmpty() ? run.topic(step).channels : List.of(run.channel(step)))
          .forEach(each -> each.retainBacklog(call));
    }
  }

  /** Whether a node has no reason for a 4xx response. A busy or failing one may return 503. */
  private boolean isCertainlyValid(Step step) {
    boolean isUnconditional =
        step.verb().matches("/(topic|channel)/(pause|unpause|empty|delete)")
            || (step.verb().equals("/channel/seek")
                && step.text("to").matches(step.is("confirm") ? "beginning|end" : "beginning"));
    if (!isUnconditional || !run.isStepAlone || !run.deployment.isComplete()) {
      return false;
    }
    long now = run.history.now();
    List<ChannelHistory> proofs =
        step.channel().isEmpty() ? run.topic(step).channels : List.of(run.channel(step));
    return proofs.stream().anyMatch(each -> each.exists.is(true, now, now));
  }

  /** Returns the request's body. */
  private String changeTopic(Step step, Call call, Map<String, String> parameters) {
    TopicHistory topic = run.topic(step);
    switch (step.verb()) {
      case "/topic/create" -> {
        if (step.is("ordered")) {
          topic.isOrdered.write(call, true);
        }
      }
      case "/topic/partition/expand" -> {
        topic.reshapes.add(call);
        topic.mayBeRemapped |= step.is("remap-keys");
      }
      case "/topic/config" ->
          parameters.forEach((name, value) -> topic.settings.get(name).write(call, value));
      case "/topic/pause" -> topic.isPaused.write(call, true);
      case "/topic/unpause" -> topic.isPaused.write(call, false);
      case "/topic/empty" -> {
        topic.channels.forEach(each -> each.outcomes.mayCause(call, "emptied"));
        if (step.is("channels")) {
          topic.empty(call);
        } else {
          topic.dropHeld(call);
        }
      }
      case "/message/cancel" -> topic.cancellations.add(call, step.text("key"));
      case "/topic/delete" -> topic.delete(call);
      case "/topic/skip-lost" -> {} // may remove only what the archive has destroyed
      case "/topic/apply" -> {
        return apply(step, call, parameters);
      }
      default -> throw new IllegalArgumentException(step.verb());
    }
    return "";
  }

  /** Declares {@code partitions}, and a channel that has the other options as its settings. */
  private String apply(Step step, Call call, Map<String, String> parameters) {
    ChannelHistory channel = run.channel(step);
    channel.create(call);
    if (parameters.remove("partitions") != null) {
      channel.topic.reshapes.add(call);
    }
    configure(channel, call, parameters);
    String settings =
        parameters.entrySet().stream()
            .map(each -> "\"%s\":\"%s\"".formatted(each.getKey(), each.getValue()))
            .collect(joining(","));
    parameters.clear();
    return "{\"partitions\":%d,\"channels\":{\"%s\":{%s}}}"
        .formatted(step.number("partitions", 1), channel.name, settings);
  }

  private String changeChannel(Step step, Call call, Map<String, String> parameters) {
    ChannelHistory channel = run.channel(step);
    switch (step.verb()) {
      case "/channel/create" -> {
        channel.create(call);
        parameters.computeIfPresent("from", (any, target) -> seek(step, call, target, true));
      }
      case "/channel/config" -> configure(channel, call, parameters);
      case "/channel/pause" -> channel.isPaused.write(call, true);
      case "/channel/unpause" -> channel.isPaused.write(call, false);
      case "/channel/empty" -> {
        channel.skip(call, any -> Effect.CERTAIN);
        channel.outcomes.mayCause(call, "emptied");
      }
      case "/channel/delete" -> channel.delete(call, true);
      case "/channel/seek" ->
          parameters.put("to", seek(step, call, step.text("to"), step.is("confirm")));
      case "/channel/setoffset" -> {
        seek(step, call, "end", true);
        return "special:-1";
      }
      case "/channel/cancel" -> {
        Message message =
            chosen(step, each -> each.publish.delayMillis() > 0 || run.isPoison(each));
        channel.discard(call, each -> each == message ? Effect.CERTAIN : Effect.NONE);
        channel.outcomes.mayCause(call, "canceled");
        parameters.put("id", "%016x".formatted(message == null ? 0 : message.id));
      }
      case "/channel/unblock" -> channel.unblock(call, step.text("action").equals("skip"));
      case "/channel/replay" -> replay(step, call, parameters);
      case "/channel/redrive" -> {} // the message stays unfinished
      default -> throw new IllegalArgumentException(step.verb());
    }
    return "";
  }

  private void configure(ChannelHistory channel, Call call, Map<String, String> parameters) {
    parameters.computeIfPresent(
        "dead-letter-topic", (any, name) -> name.isEmpty() ? "" : channel.topic.name + ".dead");
    parameters.forEach((name, value) -> channel.settings.get(name).write(call, value));
    if (parameters.getOrDefault("expire-unused", "").endsWith("s")) {
      channel.delete(run.history.begin(), false); // at any time from now on
    }
  }

  /** One of a topic's acknowledged messages, by the option {@code message}; null if none. */
  private Message chosen(Step step, Predicate<Message> isSuitable) {
    List<Message> suitable =
        run.topic(step).messages.stream()
            .filter(each -> each.publish.isOk())
            .filter(isSuitable)
            .toList();
    return suitable.isEmpty() ? null : suitable.get(step.number("message", 0) % suitable.size());
  }

  /**
   * Models a seek, and returns its position.
   *
   * @param kind {@code beginning}, {@code end}, or the {@code id}, {@code offset} or {@code time}
   *     of a message
   * @param mayDiscard whether the operator has agreed to discard unfinished messages
   */
  private String seek(Step step, Call call, String kind, boolean mayDiscard) {
    Message target = chosen(step, any -> true);
    String actual = target == null && !kind.equals("end") ? "beginning" : kind;
    if (!step.is("dry_run")) {
      ChannelHistory channel = run.channel(step);
      Function<Message, Effect> isAhead = each -> isAhead(each, actual, target);
      channel.rewind(call, each -> inPartition(step, each, isAhead.apply(each)));
      if (mayDiscard) {
        channel.outcomes.mayCause(call, "skipped");
        // A position that the channel has already read past is a rewind.
        boolean isForward = actual.equals("end");
        channel.skip(
            call,
            each -> inPartition(step, each, isAhead.apply(each).inverse().certainIf(isForward)));
      }
    }
    return position(actual, target);
  }

  /** Replays {@code from} a position, with {@code to=time} only up to the chosen message. */
  private void replay(Step step, Call call, Map<String, String> parameters) {
    Message target = chosen(step, any -> true);
    String kind = target == null ? "beginning" : step.text("from");
    parameters.put("from", position(kind, target));
    parameters.computeIfPresent("to", (any, to) -> target == null ? null : position(to, target));
    parameters.computeIfPresent("once", (any, flag) -> "r" + call.begin);
    parameters.computeIfPresent("header", (any, value) -> "k%3D" + value);
    boolean hasEnd = parameters.containsKey("to");
    String key = step.text("key") + step.text("header");
    Function<Message, Effect> selected =
        each -> {
          Effect isBeforeEnd = hasEnd ? isAhead(each, "time", target).inverse() : Effect.CERTAIN;
          return isBeforeEnd == Effect.NONE || !(key.isEmpty() || key.equals(each.publish.key))
              ? Effect.NONE
              : isAhead(each, kind, target).certainIf(isBeforeEnd == Effect.CERTAIN);
        };
    if (!step.is("dry_run")) {
      run.channel(step).replays.add(call, selected);
      run.topic(step).mayHaveCopies = true;
    }
  }

  private static String position(String kind, Message target) {
    return switch (kind) {
      case "id" -> "id:%016x".formatted(target.id);
      case "offset" -> "offset:" + target.offset();
      case "time" -> "timestamp:" + target.publish.begin;
      default -> kind;
    };
  }

  /** Whether a message is at or after the position of a seek. */
  private static Effect isAhead(Message message, String kind, Message target) {
    if (kind.equals("beginning") || kind.equals("end")) {
      return kind.equals("end") ? Effect.NONE : Effect.CERTAIN;
    } else if (message.id == MessageId.NONE) {
      return Effect.POSSIBLE;
    } else if (kind.equals("offset")
        || (kind.equals("id") && message.partition() == target.partition())) {
      return message.offset() >= target.offset() ? Effect.CERTAIN : Effect.NONE;
    } else if (message.publish.end() < target.publish.begin - TopicHistory.CLOCK_ERROR_MILLIS) {
      return Effect.NONE;
    }
    return Effect.CERTAIN.certainIf(
        message.publish.begin > target.publish.end() + TopicHistory.CLOCK_ERROR_MILLIS);
  }

  private static Effect inPartition(Step step, Message message, Effect effect) {
    int partition = step.number("partition", -1);
    boolean isUnclear =
        message.partition() < 0 || message.partition() == MessageId.OVERFLOW_PARTITION;
    return partition < 0 || partition == message.partition()
        ? effect
        : isUnclear ? effect.certainIf(false) : Effect.NONE;
  }

  /** Sends one of Youzan's TCP commands that change a topic or channel, and disconnects. */
  void command(Step step) {
    TopicHistory topic = run.topic(step);
    Call call = run.history.begin();
    String line = step.verb() + " " + topic.name + " ";
    if (step.verb().equals("INTERNAL_CREATE_TOPIC")) {
      topic.reshapes.add(call);
      line += step.number("partition", 0);
    } else if (step.channel().isEmpty()) { // SUB
      topic.ephemeralChannels.add(call);
      line += "tail#ephemeral";
    } else {
      ChannelHistory channel = run.channel(step);
      channel.create(call);
      line += channel.name + " 0";
      if (step.verb().equals("SUB_ORDERED")) {
        channel.settings.get("order-by").write(call, "partition", false);
      } else { // SUB_ADVANCED, which seeks only if the partition has no consumer
        channel.skip(
            call,
            each ->
                each.partition() % MessageId.OVERFLOW_PARTITION > 0
                    ? Effect.NONE
                    : Effect.POSSIBLE);
        channel.outcomes.mayCause(call, "skipped");
        line += " special:-1";
      }
    }
    Outcome outcome = Outcome.UNKNOWN;
    try (NsqConnection connection = run.node(step).connect()) {
      connection.send(line + "\n");
      Frame reply = connection.readTimeout(Run.STALL_LIMIT).reply();
      run.note(line + " -> " + reply.text());
      outcome = reply.type() == Frame.RESPONSE ? Outcome.OK : outcome;
    } catch (IOException broken) {
      run.note(line + " -> " + broken);
    }
    run.end(call, outcome);
    run.tally.count(step.verb(), outcome == Outcome.OK);
  }

  /** Describes a topic, and compares its channels and pauses with the model. */
  Reply describe(TopicHistory topic, int node) throws InterruptedException {
    long from = run.history.knownAt(run.history.now());
    Reply reply = run.get(run.deployment.node(node), "/topic/describe" + Run.query(topic));
    if (reply.isOk() || reply.status() == 404) {
      expect(topic.isPaused, reply.json().path("paused").asBoolean(), from, topic + " is paused");
      for (ChannelHistory channel : topic.channels) {
        JsonNode shown = find(reply.json(), channel);
        expect(channel.exists, !shown.isMissingNode(), from, channel + " exists");
        boolean isPaused = shown.path("paused").asBoolean();
        if (!isPaused || !run.freezes.mayBeFrozen()) { // a freeze shows as a pause
          expect(channel.isPaused, isPaused, from, channel + " is paused");
        }
        for (JsonNode partition : reply.json().path("partitions")) {
          // A partition also reports a pause while it does not deliver for other reasons.
          if (!find(partition, channel).path("paused").asBoolean(true)) {
            expect(channel.isPaused, false, from, channel + " is paused in every partition");
          }
        }
      }
    }
    return reply;
  }

  /** A channel's part of a topic's description, or a missing node. */
  static JsonNode find(JsonNode description, ChannelHistory channel) {
    for (JsonNode each : description.path("channels")) {
      if (each.path("channel").asText().equals(channel.name)) {
        return each;
      }
    }
    return MissingNode.getInstance();
  }

  /** Runs the queries about a channel, whose answers must be possible in the model. */
  void inspect(Step step) throws InterruptedException {
    ChannelHistory channel = run.channel(step);
    describe(channel.topic, step.number("node", 0));
    compareSettings(step, "/topic/config" + Run.query(channel.topic), channel.topic.settings);
    compareSettings(step, "/channel/config" + Run.query(channel), channel.settings);
    if (run.deployment.bucket.faults().isEmpty() && !channel.topic.mayHaveLostSegments) {
      for (String state : List.of("ready", "deferred")) {
        String path = "/channel/peek" + Run.query(channel) + "&body=none&state=" + state;
        run.get(run.node(step), path);
      }
      run.get(run.node(step), "/message/search" + Run.query(channel.topic) + "&body=none&limit=3");
      previewRewind(step);
    }
  }

  /** Traces messages from all over a topic, and compares their states with the model. */
  void traceOutcomes(Step step) throws InterruptedException {
    TopicHistory topic = run.topic(step);
    if (topic.mayHaveLostSegments || run.deployment.mayHaveHadDamage()) {
      return;
    }
    List<Message> known = topic.messages.stream().filter(each -> each.publish.isOk()).toList();
    for (int n = known.size() - 1; n >= 0; n -= 1 + known.size() / TRACED_MAX) {
      Message message = known.get(n);
      long askedAt = run.history.now();
      String path = "/message/trace%s&id=%016x".formatted(Run.query(topic), message.id);
      Reply reply = run.get(run.node(step), path);
      if (!reply.isOk() && reply.status() != 404) {
        return;
      }
      // A new topic of the same name may use the ID again.
      if (reply.json().toString().contains("<m" + message.number + ">")) {
        for (JsonNode shown : reply.json().path("channels")) {
          String name = shown.path("channel").asText();
          String state = shown.path("state").asText();
          topic.channels.stream()
              .filter(each -> each.name.equals(name))
              .forEach(
                  each -> each.outcomes.check(message, state, askedAt, run.deployment.limits()));
          run.tally.count("traced as " + state, true);
        }
      }
    }
  }

  private void previewRewind(Step step) throws InterruptedException {
    String path = "/channel/seek" + Run.query(run.channel(step)) + "&to=beginning&dry_run=true";
    JsonNode effect = run.post(run.node(step), path, "").json();
    if (effect.path("skipped").asLong() > 0) {
      throw new Finding(Invariant.I1_KEPT, "a rewind would discard messages: " + effect);
    }
  }

  private void compareSettings(Step step, String path, Settings settings)
      throws InterruptedException {
    long from = run.history.knownAt(run.history.now());
    for (JsonNode setting : run.get(run.node(step), path).json().path("settings")) {
      String name = setting.path("name").asText();
      boolean isSet = setting.path("value").isTextual();
      if (settings.since(name, from).stream().noneMatch(value -> value.isEmpty() != isSet)) {
        throw new Finding(
            Invariant.I11_REMEMBERED,
            "%s shows %s instead of %s".formatted(path, setting, settings.since(name, from)));
      }
    }
  }

  private void expect(Register<Boolean> model, boolean shown, long from, String claim) {
    if (!model.mayBe(shown, from, run.history.now())) {
      throw new Finding(
          Invariant.I11_REMEMBERED,
          "/topic/describe wrongly %s that %s".formatted(shown ? "says" : "denies", claim));
    }
  }
}
