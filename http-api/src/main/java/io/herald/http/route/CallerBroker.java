package io.herald.http.route;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.auth.Caller;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.inspect.UnblockKeys;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Change;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.DeclareTopic;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.BrokerStats;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.config.ChannelSettings;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A view of the broker restricted to one caller: an operation on a topic that the caller may not
 * use fails with 403. This covers topics that a handler discovers only while it runs, such as a
 * channel's dead-letter topic. {@link #stats} is not filtered.
 *
 * <p>The queries of a GET request end when its client leaves. Those of other requests do not,
 * because a change must not stop halfway. A conditional change does not begin after that, because
 * the client may have retried it and created something new.
 */
public final class CallerBroker implements Broker {
  private final Broker broker;
  private final Caller caller;
  private final Cancellation ofClient;
  private final boolean isQuery;

  private CallerBroker(Broker broker, Caller caller, Cancellation ofClient, boolean isQuery) {
    this.ofClient = ofClient;
    this.isQuery = isQuery;
    this.broker = broker;
    this.caller = caller;
  }

  /** The broker for each request. Route classes get this instead of the broker itself. */
  public static Function<Exchange, Broker> of(Broker broker) {
    return exchange ->
        new CallerBroker(
            broker,
            exchange.caller().orElse(Caller.ANONYMOUS),
            exchange.cancellation(),
            exchange.method().equals("GET"));
  }

  private <T> CompletionStage<T> on(TopicName topic, Supplier<CompletionStage<T>> operation) {
    return caller.mayUse(topic.value())
        ? operation.get()
        : CompletableFuture.failedFuture(HttpGate.forbidden(topic));
  }

  /** Also authorizes the dead-letter topics to which the request would send blocked messages. */
  private <T> CompletionStage<T> on(
      TopicName topic, TopicRequest request, Supplier<CompletionStage<T>> operation) {
    if (!caller.isLimited() || !ReleasedMessages.isPossible(request)) {
      return on(topic, operation);
    }
    return on(topic, () -> broker.ask(topic, new ShowConfig()))
        .thenCompose(
            answers -> {
              ConfigShown shown = answers.as(ConfigShown.class).get(0);
              ReleasedMessages.topics(topic, shown, request)
                  .filter(each -> !caller.mayUse(each.value()))
                  .findFirst()
                  .ifPresent(
                      denied -> {
                        throw HttpGate.forbidden(denied);
                      });
              return operation.get();
            });
  }

  @Override
  public CompletionStage<Published> publish(
      TopicName topic,
      String key,
      List<byte[]> bodies,
      long deferMillis,
      PublishMetadata metadata,
      Cancellation cancellation) {
    return on(topic, () -> broker.publish(topic, key, bodies, deferMillis, metadata, cancellation));
  }

  @Override
  public CompletionStage<Published> publish(
      TopicName topic, FramedMessages messages, Cancellation cancellation) {
    return on(topic, () -> broker.publish(topic, messages, cancellation));
  }

  @Override
  public CompletionStage<Published> publishTo(
      TopicName topic,
      int partition,
      List<byte[]> bodies,
      PublishMetadata metadata,
      Cancellation cancellation) {
    return on(topic, () -> broker.publishTo(topic, partition, bodies, metadata, cancellation));
  }

  @Override
  public CompletionStage<Published> publishAdmitted(
      TopicName topic, int partition, FramedMessages messages) {
    return on(topic, () -> broker.publishAdmitted(topic, partition, messages));
  }

  @Override
  public CompletionStage<Done> createTopic(TopicName topic, int partitions, boolean isOrdered) {
    return on(topic, () -> broker.createTopic(topic, partitions, isOrdered));
  }

  @Override
  public CompletionStage<Expanded> expandTopic(
      TopicName topic, int partitions, boolean remapsKeys) {
    return on(topic, () -> broker.expandTopic(topic, partitions, remapsKeys));
  }

  @Override
  public CompletionStage<Done> deleteTopic(TopicName topic) {
    return on(topic, () -> broker.deleteTopic(topic, ofClient));
  }

  @Override
  public CompletionStage<List<Received>> receive(ReceiveRequest request) {
    return on(request.topic(), () -> broker.receive(request));
  }

  @Override
  public CompletionStage<PartitionResults> ask(TopicName topic, TopicRequest request) {
    return ask(topic, request, isQuery || request.isConditional() ? ofClient : Cancellation.NONE);
  }

  @Override
  public CompletionStage<PartitionResults> ask(
      TopicName topic, TopicRequest request, Cancellation cancellation) {
    return on(topic, request, () -> broker.ask(topic, request, cancellation));
  }

  @Override
  public CompletionStage<Done> change(TopicName topic, Change change) {
    return on(topic, change, () -> broker.change(topic, change, ofClient));
  }

  @Override
  public CompletionStage<Set<TopicName>> topics() {
    return broker
        .topics()
        .thenApply(
            all ->
                all.stream()
                    .filter(each -> caller.mayUse(each.value()))
                    .collect(Collectors.toSet()));
  }

  @Override
  public CompletionStage<Done> recovered() {
    return broker.recovered();
  }

  @Override
  public CompletionStage<Done> counted(Optional<TopicName> topic) {
    return broker.counted(topic);
  }

  @Override
  public BrokerStats stats() {
    return broker.stats();
  }

  @Override
  public Optional<ReplicaReport> compareReplicas(boolean isNew) {
    return broker.compareReplicas(isNew);
  }

  @Override
  public Optional<String> unhealthyReason() {
    return broker.unhealthyReason();
  }

  @Override
  public Optional<String> rejectionReason() {
    return broker.rejectionReason();
  }

  @Override
  public Optional<String> incompleteReason(Optional<TopicName> topic) {
    return broker.incompleteReason(topic);
  }

  /** Blocked messages are dead-lettered when they are skipped, or their channel stops blocking. */
  private static final class ReleasedMessages {
    private static final Set<String> SETTINGS = Set.of("order-by", "order-on-failure");
    private static final String DEAD_LETTER_TOPIC = "dead-letter-topic";

    static boolean isPossible(TopicRequest request) {
      return request instanceof UnblockKeys unblock
          ? !unblock.isRetry()
          : orderChanges(request).findAny().isPresent();
    }

    static Stream<TopicName> topics(TopicName topic, ConfigShown shown, TopicRequest request) {
      Stream<ConfigChange> releasing =
          request instanceof UnblockKeys skip
              ? Stream.of(new ConfigChange(Optional.of(skip.channel()), Map.of()))
              : orderChanges(request)
                  .filter(change -> releases(change, shown.values(change.channel())));
      return releasing.map(
          change -> {
            String current = shown.values(change.channel()).getOrDefault(DEAD_LETTER_TOPIC, "");
            return DeadLetterTopic.of(
                topic,
                change.channel().orElseThrow(),
                change.values().getOrDefault(DEAD_LETTER_TOPIC, current));
          });
    }

    private static Stream<ConfigChange> orderChanges(TopicRequest request) {
      Stream<ConfigChange> changes = Stream.empty();
      if (request instanceof DeclareTopic declared) {
        changes = declared.channelChanges();
      } else if (request instanceof ConfigChange one) {
        changes = Stream.of(one);
      }
      return changes.filter(
          change ->
              change.channel().isPresent()
                  && !Collections.disjoint(SETTINGS, change.values().keySet()));
    }

    /** A new {@code order-by} releases the messages that have no key under it. */
    private static boolean releases(ConfigChange change, Map<String, String> current) {
      return ChannelSettings.of(current).orderOnFailure() == ChannelSettings.OnFailure.BLOCK
          && SETTINGS.stream()
              .filter(change.values()::containsKey)
              .anyMatch(name -> !change.values().get(name).equals(current.getOrDefault(name, "")));
    }
  }
}
