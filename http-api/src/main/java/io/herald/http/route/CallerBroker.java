package io.herald.http.route;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Change;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.BrokerStats;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.http.access.Caller;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * A view of the broker restricted to one caller: an operation on a topic that the caller may not
 * use fails with 403. This covers topics that a handler discovers only while it runs, such as a
 * channel's dead-letter topic. {@link #stats} is not filtered.
 *
 * <p>The queries of a GET request end when its client leaves. Those of other requests do not,
 * because a change must not stop halfway.
 */
public final class CallerBroker implements Broker {
  private final Broker broker;
  private final Caller caller;
  private final Cancellation ofQueries;

  private CallerBroker(Broker broker, Caller caller, Cancellation ofQueries) {
    this.ofQueries = ofQueries;
    this.broker = broker;
    this.caller = caller;
  }

  /** The broker for each request. Route classes get this instead of the broker itself. */
  public static Function<Exchange, Broker> of(Broker broker) {
    return exchange ->
        new CallerBroker(
            broker,
            exchange.caller().orElse(Caller.ANONYMOUS),
            exchange.method().equals("GET") ? exchange.cancellation() : Cancellation.NONE);
  }

  private <T> CompletionStage<T> on(TopicName topic, Supplier<CompletionStage<T>> operation) {
    return caller.mayUse(topic.value())
        ? operation.get()
        : CompletableFuture.failedFuture(HttpGate.forbidden(topic));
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
    return on(topic, () -> broker.deleteTopic(topic));
  }

  @Override
  public CompletionStage<List<Received>> receive(ReceiveRequest request) {
    return on(request.topic(), () -> broker.receive(request));
  }

  @Override
  public CompletionStage<PartitionResults> ask(TopicName topic, TopicRequest request) {
    return on(topic, () -> broker.ask(topic, request, ofQueries));
  }

  @Override
  public CompletionStage<Done> change(TopicName topic, Change change) {
    return on(topic, () -> broker.change(topic, change));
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
  public CompletionStage<Done> counted() {
    return broker.counted();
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
}
