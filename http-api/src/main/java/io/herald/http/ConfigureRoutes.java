package io.herald.http;

import static io.herald.config.RuntimeSettings.CHANNEL;
import static io.herald.config.RuntimeSettings.TOPIC;
import static io.herald.http.route.Access.ADMIN_TOPIC;
import static io.herald.http.route.Access.READ_TOPIC;

import io.herald.broker.Broker;
import io.herald.broker.redrive.DeadLetterPath;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Change.ConfigChange;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.config.RuntimeSettings;
import io.herald.config.Setting;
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
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Shows and changes the settings of a topic or channel: /topic/config, /channel/config, and
 * /message/trace/enable as a shortcut. /topic/apply creates or updates a topic and all its channels
 * from a declaration.
 */
record ConfigureRoutes(Broker broker) {
  private static final String DEAD_LETTER_TOPIC = "dead-letter-topic";

  static void addTo(RouteTable routes, Function<Exchange, Broker> brokers) {
    Function<Exchange, ConfigureRoutes> of = it -> new ConfigureRoutes(brokers.apply(it));
    routes
        .addOwn("GET", "/topic/config", READ_TOPIC, it -> of.apply(it).show(it, TOPIC))
        .addOwn("POST", "/topic/config", ADMIN_TOPIC, it -> of.apply(it).change(it, TOPIC))
        .addOwnNaming(
            "POST",
            "/topic/apply",
            ADMIN_TOPIC,
            ConfigureRoutes::topicsInBody,
            (it, body) -> of.apply(it).apply(it, body))
        .addOwn("GET", "/channel/config", READ_TOPIC, it -> of.apply(it).show(it, CHANNEL))
        .addOwnNaming(
            "POST",
            "/channel/config",
            ADMIN_TOPIC,
            ConfigureRoutes::topicsInQuery,
            (it, body) -> of.apply(it).change(it, CHANNEL))
        .addOwn(
            "POST", "/message/trace/enable", ADMIN_TOPIC, it -> of.apply(it).trace(it, oneIn(it)))
        .addOwn("POST", "/message/trace/disable", ADMIN_TOPIC, it -> of.apply(it).trace(it, "0"));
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
    return show(exchange.topic(), channel(exchange, settings));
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
    return refuseCircle(topic, change)
        .thenCompose(done -> broker.change(topic, change))
        .thenCompose(done -> BrokerException.afterStoring(show(topic, channel)));
  }

  /** Creates the topic and its channels if they do not exist, and applies the declared settings. */
  private CompletionStage<Declared> apply(Exchange exchange, byte[] body) {
    TopicName topic = exchange.topic();
    return exchange
        .holding(DeclarationBody.heapBytes(body), () -> apply(topic, DeclarationBody.read(body)))
        .thenApply(
            declared -> {
              exchange.remark(
                  String.join(",", declared.changes())); // the changes are not in the query string
              return declared;
            });
  }

  private CompletionStage<Declared> apply(TopicName topic, DeclarationBody wanted) {
    CompletionStage<Void> checked = CompletableFuture.completedFuture(null);
    for (Map.Entry<ChannelName, Map<String, String>> each : wanted.channels().entrySet()) {
      ConfigChange change = new ConfigChange(Optional.of(each.getKey()), each.getValue());
      checked = checked.thenCompose(done -> refuseCircle(topic, change));
    }
    return checked
        .thenCompose(done -> ifExists(topic))
        .thenCompose(
            before ->
                broker
                    .createTopic(topic, wanted.partitions(), wanted.isOrdered())
                    .thenCompose(done -> broker.ask(topic, wanted.request()))
                    .thenCompose(
                        answers -> expand(topic, wanted, answers.byPartition().size(), before)));
  }

  private CompletionStage<Optional<ConfigShown>> ifExists(TopicName topic) {
    return broker
        .ask(topic, new ShowConfig())
        .thenApply(answers -> Optional.of(answers.as(ConfigShown.class).get(0)))
        .exceptionallyCompose(
            failure ->
                HttpError.of(failure).code().equals("TOPIC_NOT_FOUND")
                    ? CompletableFuture.completedFuture(Optional.empty())
                    : CompletableFuture.failedStage(failure));
  }

  private CompletionStage<Declared> expand(
      TopicName topic, DeclarationBody wanted, int partitions, Optional<ConfigShown> before) {
    List<String> changes = wanted.changes(before);
    if (partitions >= wanted.partitions()) {
      return CompletableFuture.completedFuture(new Declared(topic, changes));
    }
    changes.add("partitions=" + wanted.partitions());
    return broker
        .expandTopic(topic, wanted.partitions())
        .thenApply(done -> new Declared(topic, changes));
  }

  private CompletionStage<Void> refuseCircle(TopicName topic, ConfigChange change) {
    String deadLetterTopic = change.values().get(DEAD_LETTER_TOPIC);
    if (deadLetterTopic == null) {
      return CompletableFuture.completedFuture(null);
    }
    return DeadLetterPath.findCycle(broker, topic, change.channel().orElseThrow(), deadLetterTopic)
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
    ConfigChange change = new ConfigChange(channel, Map.of("trace-one-in", oneIn));
    return broker
        .change(topic, change)
        .thenCompose(done -> BrokerException.afterStoring(show(topic, channel)));
  }

  /**
   * Reads the settings, which are all parameters except topic and channel. Underscores in names
   * count as dashes.
   */
  private static Map<String, String> values(QueryParameters query, RuntimeSettings settings) {
    Map<String, String> given = query.toMap();
    given.remove("topic");
    given.remove("channel");
    return DeclarationBody.checked(settings, given, "");
  }

  private CompletionStage<Config> show(TopicName topic, Optional<ChannelName> channel) {
    return broker
        .ask(topic, new ShowConfig())
        .thenApply(
            answers -> {
              ConfigShown shown = answers.as(ConfigShown.class).get(0);
              if (channel.isPresent() && !shown.channels().contains(channel.get())) {
                throw new HttpError(404, "CHANNEL_NOT_FOUND");
              }
              Map<String, String> values = shown.values(channel);
              RuntimeSettings settings = channel.isPresent() ? CHANNEL : TOPIC;
              return new Config(
                  topic,
                  channel,
                  settings.all().stream().map(each -> value(each, values)).toList());
            });
  }

  private static ConfigValue value(Setting<?> setting, Map<String, String> values) {
    return new ConfigValue(
        setting.name(), Optional.ofNullable(values.get(setting.name())), setting.description());
  }
}
