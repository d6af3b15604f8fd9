package io.herald.http;

import static io.herald.config.RuntimeSettings.CHANNEL;
import static io.herald.config.RuntimeSettings.TOPIC;

import io.herald.broker.Broker;
import io.herald.broker.inspect.PreviewSettings;
import io.herald.broker.redrive.DeadLetterPath;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.OrderingRules;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.DeclareTopic;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.schedule.ScheduleStatus;
import io.herald.broker.schedule.admin.Schedules;
import io.herald.common.text.JsonPath;
import io.herald.config.ChannelSettings;
import io.herald.config.EffectiveValue;
import io.herald.config.OrderBy;
import io.herald.config.RuntimeSettings;
import io.herald.config.Setting;
import io.herald.config.StoreSettings;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.MessageOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HttpError;
import io.herald.http.response.ResponseBodies.Config;
import io.herald.http.response.ResponseBodies.ConfigValue;
import io.herald.http.response.ResponseBodies.Declared;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RouteTable;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Shows and changes the settings of a topic or channel: /topic/config, /channel/config, and
 * /message/trace/enable as a shortcut. /topic/apply creates or updates a topic and all its channels
 * from a declaration.
 *
 * @param hasIndependentNodes whether other nodes may store their own part of a topic
 */
record ConfigureRoutes(
    Broker broker,
    StoreSettings node,
    BooleanSupplier hasIndependentNodes,
    ScheduleRoutes schedules) {
  private static final String DEAD_LETTER_TOPIC = "dead-letter-topic";
  private static final String RESTORED = "Herald-Restored";

  /** The channel settings whose effect depends on the topic's partitions and nodes. */
  private static final List<String> SCOPED =
      List.of("order-by", "order-on-failure", "max-in-flight", "rate-limit", "rate-limit-bytes");

  static void addTo(
      RouteTable routes,
      Function<Exchange, Broker> brokers,
      Supplier<StoreSettings> node,
      BooleanSupplier hasIndependentNodes,
      ScheduleRoutes schedules) {
    Function<Exchange, ConfigureRoutes> of =
        it -> new ConfigureRoutes(brokers.apply(it), node.get(), hasIndependentNodes, schedules);
    routes
        .add(TopicOperations.SETTINGS, it -> of.apply(it).show(it, TOPIC))
        .add(TopicOperations.CONFIGURE, it -> of.apply(it).change(it, TOPIC))
        .addNaming(
            TopicOperations.APPLY,
            ConfigureRoutes::topicsInBody,
            (it, body) -> of.apply(it).apply(it, body))
        .add(ChannelOperations.SETTINGS, it -> of.apply(it).show(it, CHANNEL))
        .addNaming(
            ChannelOperations.CONFIGURE,
            ConfigureRoutes::topicsInQuery,
            (it, body) -> of.apply(it).change(it, CHANNEL))
        .add(MessageOperations.ENABLE_TRACING, it -> of.apply(it).trace(it, oneIn(it)))
        .add(MessageOperations.DISABLE_TRACING, it -> of.apply(it).trace(it, "0"));
  }

  private static Stream<TopicName> topicsInQuery(Exchange exchange, byte[] unusedBody) {
    return topicsOf(exchange.topic(), exchange.channel(), values(exchange.query(), CHANNEL));
  }

  private static Stream<TopicName> topicsInBody(Exchange exchange, byte[] body) {
    return DeclarationBody.read(body).channels().entrySet().stream()
        .flatMap(channel -> topicsOf(exchange.topic(), channel.getKey(), channel.getValue()));
  }

  /** The topics that a channel with these settings creates and publishes to. */
  private static Stream<TopicName> topicsOf(
      TopicName topic, ChannelName channel, Map<String, String> settings) {
    boolean limitsAttempts = !settings.getOrDefault("max-attempts", "").matches("0?");
    return limitsAttempts || settings.containsKey(DEAD_LETTER_TOPIC)
        ? Stream.of(
            DeadLetterTopic.of(topic, channel, settings.getOrDefault(DEAD_LETTER_TOPIC, "")))
        : Stream.empty();
  }

  private CompletionStage<Config> show(Exchange exchange, RuntimeSettings settings) {
    return show(exchange.topic(), channel(exchange, settings), false);
  }

  /** The channel whose settings are requested; empty for the topic's settings. */
  private static Optional<ChannelName> channel(Exchange exchange, RuntimeSettings settings) {
    return settings.equals(CHANNEL) ? Optional.of(exchange.channel()) : Optional.empty();
  }

  /** Returns the settings after the change. */
  private CompletionStage<Config> change(Exchange exchange, RuntimeSettings settings) {
    TopicName topic = exchange.topic();
    Optional<ChannelName> channel = channel(exchange, settings);
    ConfigChange change = new ConfigChange(channel, values(exchange.query(), settings));
    if (change.values().isEmpty()) {
      throw HttpError.invalid("no setting given; add NAME=VALUE");
    }
    if (channel.isPresent()) {
      checkChannel(exchange, change.values(), "");
    }
    DiscardPolicy policy = exchange.query().discardPolicy();
    Map<ChannelName, Map<String, String>> ofChannel =
        channel.map(name -> Map.of(name, change.values())).orElse(Map.of());
    var preview = new PreviewSettings(channel.isEmpty() ? change.values() : Map.of(), ofChannel);
    return rejectCycle(topic, ofChannel)
        .thenCompose(done -> check(topic, preview, policy))
        .thenCompose(
            warning ->
                policy == DiscardPolicy.DRY_RUN
                    ? show(topic, channel, false).thenApply(current -> current.with(warning))
                    : change(topic, change));
  }

  private CompletionStage<Config> change(TopicName topic, ConfigChange change) {
    return broker
        .change(topic, change)
        .thenCompose(
            done ->
                BrokerException.afterStoring(
                    show(topic, change.channel(), isScoped(change.values()))));
  }

  /** Applies the policy to a change, and returns what the change would discard at once. */
  private CompletionStage<Optional<String>> check(
      TopicName topic, PreviewSettings preview, DiscardPolicy policy) {
    if (policy == DiscardPolicy.CONFIRMED) {
      return CompletableFuture.completedStage(Optional.empty());
    }
    return preview
        .warning(broker, topic)
        .thenApply(
            warning -> {
              policy.check(warning);
              return warning;
            });
  }

  private static boolean isScoped(Map<String, String> values) {
    return SCOPED.stream().anyMatch(values::containsKey);
  }

  private List<String> warnings(ConfigShown shown, Map<String, String> channel) {
    return OrderingRules.warnings(
        shown.spec(), ChannelSettings.of(channel), hasIndependentNodes.getAsBoolean());
  }

  /** Creates the topic and its channels if they do not exist, and applies the declared settings. */
  private CompletionStage<Declared> apply(Exchange exchange, byte[] body) {
    TopicName topic = exchange.topic();
    DiscardPolicy policy = exchange.query().discardPolicy();
    return exchange
        .withMemory(
            DeclarationBody.heapBytes(body), () -> apply(topic, read(exchange, body), policy))
        .thenApply(
            declared -> {
              exchange.remark(
                  String.join(",", declared.changes())); // the changes are not in the query string
              return declared;
            });
  }

  private DeclarationBody read(Exchange exchange, byte[] body) {
    DeclarationBody wanted = DeclarationBody.read(body);
    wanted
        .channels()
        .forEach((name, values) -> checkChannel(exchange, values, "channels." + name + ": "));
    schedules.check(exchange, wanted.schedules().byName());
    return wanted;
  }

  private static void checkChannel(Exchange exchange, Map<String, String> values, String where) {
    if (!values.isEmpty() && exchange.request().getHeader(RESTORED).isEmpty()) {
      rejectMistakes(values, where);
    }
  }

  /**
   * Rejects channel settings that are valid, but do not mean what their author expects. A backup
   * may have them, and must be restored as it is.
   */
  private static void rejectMistakes(Map<String, String> values, String where) {
    if ("-".equals(values.get(DEAD_LETTER_TOPIC))) { // tables show an unset value like this
      throw HttpError.invalid(
          where + "dead-letter-topic: - is not allowed; to unset a setting, give an empty value");
    }
    OrderBy order = OrderBy.parse(values.getOrDefault("order-by", ""));
    try {
      if (order.kind() == OrderBy.Kind.JSON) {
        var unused = JsonPath.parse(order.name());
      }
    } catch (IllegalArgumentException ambiguous) {
      throw HttpError.invalid(where + "order-by: " + ambiguous.getMessage());
    }
    if (order.kind() == OrderBy.Kind.HEADER && order.name().contains(",")) {
      throw HttpError.invalid(where + "order-by: must name one header, not a list");
    }
  }

  private CompletionStage<Declared> apply(
      TopicName topic, DeclarationBody wanted, DiscardPolicy policy) {
    int partitions = initialPartitions(wanted);
    return rejectCycle(topic, wanted.channels())
        .thenCompose(done -> ifExists(topic))
        .thenCompose(
            before ->
                applySettings(topic, wanted, partitions, before, policy)
                    .thenCompose(done -> applySchedules(done, wanted, before, policy)));
  }

  private CompletionStage<Declared> applySettings(
      TopicName topic,
      DeclarationBody wanted,
      int partitions,
      Optional<ConfigShown> before,
      DiscardPolicy policy) {
    if (policy == DiscardPolicy.DRY_RUN) {
      wanted.check(before);
    } else if (before.isEmpty()) { // a rejection must not leave an empty topic behind
      wanted.checkEachChannel();
    }
    return check(topic, wanted.preview(before), policy)
        .thenCompose(
            warning ->
                policy == DiscardPolicy.DRY_RUN
                    ? CompletableFuture.completedStage(
                        new Declared(topic, wanted.dryRun(before), List.of(), warning))
                    : apply(topic, wanted, partitions, before));
  }

  /** Runs last, so that the first occurrence finds all channels and partitions. */
  private CompletionStage<Declared> applySchedules(
      Declared sofar, DeclarationBody wanted, Optional<ConfigShown> before, DiscardPolicy policy) {
    if (wanted.schedules().byName().isEmpty()) {
      return CompletableFuture.completedStage(sofar);
    }
    TopicName topic = sofar.topic();
    Schedules stored = new Schedules(broker);
    CompletionStage<List<ScheduleStatus>> existing =
        before.isEmpty() ? CompletableFuture.completedStage(List.of()) : stored.list(topic);
    CompletionStage<Declared> declared =
        existing
            .thenApply(wanted.schedules()::changes)
            .thenApply(more -> sofar.plus(new Declared(topic, more, List.of(), Optional.empty())));
    return policy == DiscardPolicy.DRY_RUN
        ? declared
        : BrokerException.afterStoring(
            declared.thenCompose(
                all -> stored.set(topic, wanted.schedules().byName()).thenApply(done -> all)));
  }

  private CompletionStage<Declared> apply(
      TopicName topic, DeclarationBody wanted, int partitions, Optional<ConfigShown> before) {
    return broker
        .createTopic(topic, partitions, wanted.isOrdered())
        .thenCompose(done -> broker.ask(topic, wanted.request()))
        .thenCompose(answers -> BrokerException.afterStoring(expand(topic, wanted, before)))
        .thenCompose(declared -> BrokerException.afterStoring(withWarnings(declared, wanted)));
  }

  /** The topic checks this too, but by then a new topic would have too many partitions. */
  private static int initialPartitions(DeclarationBody wanted) {
    if (wanted.channels().values().stream().noneMatch(ConfigureRoutes::isScoped)) {
      return wanted.partitions(); // converting thousands of channels would block the HTTP thread
    }
    DeclareTopic request = wanted.request();
    OrderingRules.requireOnePartition(request.channels(), wanted.partitions());
    return OrderingRules.needsOnePartition(request.channels()) ? 1 : wanted.partitions();
  }

  /** Adds the scope of the ordering and the limits that the declaration specifies. */
  private CompletionStage<Declared> withWarnings(Declared declared, DeclarationBody wanted) {
    List<ChannelName> ordered =
        wanted.channels().keySet().stream()
            .filter(channel -> isScoped(wanted.channels().get(channel)))
            .toList();
    if (ordered.isEmpty() && !wanted.isOrdered()) {
      return CompletableFuture.completedFuture(declared);
    }
    return shown(declared.topic())
        .thenApply(
            shown -> {
              List<String> all = new ArrayList<>(warnings(shown, Map.of()));
              ordered.forEach(each -> all.addAll(warnings(shown, shown.values(Optional.of(each)))));
              return declared.plus(
                  new Declared(declared.topic(), List.of(), all, Optional.empty()));
            });
  }

  private CompletionStage<ConfigShown> shown(TopicName topic) {
    return broker
        .ask(topic, new ShowConfig())
        .thenApply(answers -> answers.as(ConfigShown.class).get(0));
  }

  private CompletionStage<Optional<ConfigShown>> ifExists(TopicName topic) {
    return shown(topic)
        .thenApply(Optional::of)
        .exceptionallyCompose(
            failure ->
                HttpError.of(failure).code().equals("TOPIC_NOT_FOUND")
                    ? CompletableFuture.completedFuture(Optional.empty())
                    : CompletableFuture.failedStage(failure));
  }

  private CompletionStage<Declared> expand(
      TopicName topic, DeclarationBody wanted, Optional<ConfigShown> before) {
    return wanted.partitions() <= 1
        ? expand(topic, wanted, 1, before)
        : shown(topic).thenCompose(now -> expand(topic, wanted, now.partitions(), before));
  }

  private CompletionStage<Declared> expand(
      TopicName topic, DeclarationBody wanted, int partitions, Optional<ConfigShown> before) {
    List<String> changes = wanted.changes(before);
    if (partitions >= wanted.partitions()) {
      return CompletableFuture.completedFuture(
          new Declared(topic, changes, List.of(), Optional.empty()));
    }
    changes.add("partitions=" + wanted.partitions());
    return broker
        .expandTopic(topic, wanted.partitions(), false)
        .thenApply(expanded -> new Declared(topic, changes, expanded.warnings(), Optional.empty()));
  }

  private CompletionStage<Void> rejectCycle(
      TopicName topic, Map<ChannelName, Map<String, String>> channels) {
    Map<ChannelName, String> targets = new TreeMap<>();
    channels.forEach((channel, values) -> targets.put(channel, values.get(DEAD_LETTER_TOPIC)));
    targets.values().removeIf(Objects::isNull);
    return DeadLetterPath.findCycle(broker, topic, targets)
        .thenAccept(
            circle ->
                circle.ifPresent(
                    way -> {
                      throw HttpError.invalid("dead-letter-topic: dead letters would loop: " + way);
                    }));
  }

  /** The sampling rate: one in this many messages is traced. */
  private static String oneIn(Exchange exchange) {
    String oneIn = exchange.query().find("one_in").orElse("1");
    if (!oneIn.matches("[0-9]{1,9}") || Integer.parseInt(oneIn) == 0) {
      throw HttpError.invalid("one_in: must be a whole number from 1 to 999999999");
    }
    return oneIn;
  }

  private CompletionStage<Config> trace(Exchange exchange, String oneIn) {
    TopicName topic = exchange.topic();
    Optional<ChannelName> channel =
        exchange.query().find("channel").map(name -> exchange.channel());
    return change(topic, new ConfigChange(channel, Map.of("trace-one-in", oneIn)));
  }

  /**
   * Reads the settings, which are all parameters that have no other meaning. Underscores in names
   * count as dashes.
   */
  private static Map<String, String> values(QueryParameters query, RuntimeSettings settings) {
    Map<String, String> given = query.toMap();
    given.remove("topic");
    given.remove("cluster", "false");
    given.remove("dry_run");
    given.remove("confirm");
    if (settings.equals(CHANNEL)) {
      given.remove("channel");
    }
    return DeclarationBody.checked(settings, given, "");
  }

  private CompletionStage<Config> show(
      TopicName topic, Optional<ChannelName> channel, boolean warns) {
    return shown(topic)
        .thenApply(
            shown -> {
              if (channel.isPresent() && !shown.channels().contains(channel.get())) {
                throw new HttpError(404, "CHANNEL_NOT_FOUND");
              }
              RuntimeSettings settings = channel.isPresent() ? CHANNEL : TOPIC;
              return new Config(
                  topic,
                  channel,
                  settings.all().stream().map(each -> value(each, topic, channel, shown)).toList(),
                  warns ? warnings(shown, shown.values(channel)) : List.of(),
                  Optional.empty());
            });
  }

  private ConfigValue value(
      Setting<?> setting, TopicName topic, Optional<ChannelName> channel, ConfigShown shown) {
    Map<String, String> values = shown.values(channel);
    EffectiveValue effective =
        channel.isPresent()
            ? EffectiveValue.ofChannel(
                setting,
                topic,
                channel.get(),
                values,
                shown.values(Optional.empty()),
                shown.hasOrderedTopic())
            : EffectiveValue.ofTopic(setting, values, node);
    return new ConfigValue(
        setting.name(),
        Optional.ofNullable(values.get(setting.name())),
        effective.text(),
        effective.source(),
        setting.description());
  }
}
