package io.herald.http;

import static java.util.function.Predicate.not;

import akka.http.javadsl.model.HttpResponse;
import io.herald.broker.Broker;
import io.herald.broker.inspect.CancelMessage;
import io.herald.broker.inspect.SkipLost;
import io.herald.broker.inspect.SkipLost.LostMessages;
import io.herald.broker.inspect.UnblockKeys;
import io.herald.broker.inspect.UnblockKeys.KeysUnblocked;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.SeekResult;
import io.herald.broker.seek.ChannelSeek;
import io.herald.broker.seek.DescribeUndo;
import io.herald.broker.seek.FindPosition.Position;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.seek.Undo;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HttpError;
import io.herald.http.response.ResponseBodies.Cancelled;
import io.herald.http.response.ResponseBodies.ChannelCreated;
import io.herald.http.response.ResponseBodies.LostSkipped;
import io.herald.http.response.ResponseBodies.Moved;
import io.herald.http.response.ResponseBodies.Unblocked;
import io.herald.http.response.ResponseBodies.UndoDescription;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RouteTable;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.ToLongFunction;

/**
 * Channel endpoints that nsqd does not have: replay, canceling deferred messages, unblocking keys,
 * and skipping lost messages in all channels.
 */
record ChannelRoutes(Broker broker) {
  private static final int BODY_BYTES_MAX = 256;
  private static final int CANCEL_IDS_MAX = 100;

  static void addTo(RouteTable routes, Function<Exchange, Broker> brokers) {
    Function<Exchange, ChannelRoutes> of = it -> new ChannelRoutes(brokers.apply(it));
    routes
        .add(ChannelOperations.CREATE, it -> of.apply(it).create(it))
        .add(ChannelOperations.SET_OFFSET, it -> of.apply(it).setOffset(it))
        .add(ChannelOperations.SEEK, it -> of.apply(it).seek(it))
        .add(TopicOperations.UNDO, it -> of.apply(it).undo(it))
        .add(TopicOperations.SKIP_LOST, it -> of.apply(it).skipLost(it))
        .add(ChannelOperations.CANCEL, it -> of.apply(it).cancel(it))
        .add(ChannelOperations.UNBLOCK, it -> of.apply(it).unblock(it));
  }

  /**
   * Creates a channel. Without {@code from}, it behaves as in nsqd: the channel starts at the next
   * message and may already exist.
   */
  private CompletionStage<?> create(Exchange exchange) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    Optional<String> from = exchange.query().find("from");
    if (from.isEmpty() && exchange.query().find("dry_run").isPresent()) {
      throw HttpError.invalid("dry_run: only allowed with from");
    } else if (from.isEmpty()) {
      return broker.change(topic, new CreateChannel(channel, List.of()));
    }
    return new ChannelSeek(broker)
        .create(
            topic,
            channel,
            SeekParameter.parse("from", from.get()),
            exchange.query().discardPolicy())
        .thenApply(
            effect ->
                new ChannelCreated(
                    topic,
                    channel,
                    effect.partitions().rows(Position.class),
                    effect.warnings(),
                    effect.undo()));
  }

  private CompletionStage<Moved> seek(Exchange exchange) {
    String to = exchange.query().find("to").orElseThrow(() -> SeekParameter.invalid("to"));
    return seek(exchange, SeekParameter.parse("to", to), exchange.query().discardPolicy());
  }

  /** Seeks as Youzan's nsqd does: with the target in the body, and without a confirmation. */
  private CompletionStage<HttpResponse> setOffset(Exchange exchange) {
    DiscardPolicy policy =
        exchange.query().isTrue("dry_run") ? DiscardPolicy.DRY_RUN : DiscardPolicy.CONFIRMED;
    return exchange
        .body(BODY_BYTES_MAX, new HttpError(413, "BODY_TOO_BIG"))
        .thenCompose(
            body ->
                exchange.withMemory(
                    exchange.fanOutBytes(),
                    () ->
                        seek(
                            exchange,
                            SeekParameter.ofYouzan(new String(body, StandardCharsets.UTF_8)),
                            policy)))
        .thenApplyAsync(Responses::json, exchange.account());
  }

  private CompletionStage<Moved> seek(Exchange exchange, SeekTarget target, DiscardPolicy policy) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    boolean isDryRun = policy == DiscardPolicy.DRY_RUN;
    return new ChannelSeek(broker)
        .seek(topic, channel, target, partition(exchange.query(), target), policy)
        .thenApply(effect -> moved(topic, channel, isDryRun, effect));
  }

  private static Moved moved(
      TopicName topic, ChannelName channel, boolean isDryRun, ChannelSeek.Effect effect) {
    Collection<SeekResult> all = effect.partitions().as(SeekResult.class).values();
    return new Moved(
        topic,
        channel,
        isDryRun,
        sum(all, SeekResult::replayed),
        sum(all, SeekResult::skipped),
        sum(all, SeekResult::dropped),
        effect.partitions().rows(SeekResult.class),
        effect.warnings(),
        effect.undo());
  }

  /** Says whether emptying or deleting the topic, or the given channel, could be undone. */
  private CompletionStage<UndoDescription> undo(Exchange exchange) {
    Optional<ChannelName> channel = exchange.query().find("channel").map(any -> exchange.channel());
    String action = exchange.query().either("action");
    if (action.equals("delete") && channel.isEmpty()) {
      throw HttpError.invalid("channel: required, because deleting a topic can never be undone");
    }
    Undo.Action ofChannel = action.equals("delete") ? Undo.Action.DELETE_CHANNEL : Undo.Action.SKIP;
    Undo.Action discard = channel.isPresent() ? ofChannel : Undo.Action.EMPTY_TOPIC;
    return new DescribeUndo(channel, PartitionRequest.ALL)
        .ask(broker, exchange.topic())
        .thenApply(undo -> new UndoDescription(undo.text(discard), undo.position()));
  }

  private static long sum(Collection<SeekResult> all, ToLongFunction<SeekResult> count) {
    return all.stream().mapToLong(count).sum();
  }

  private CompletionStage<LostSkipped> skipLost(Exchange exchange) {
    TopicName topic = exchange.topic();
    DiscardPolicy policy = exchange.query().discardPolicy();
    return SkipLost.run(broker, topic, policy, exchange.query().isTrue("archive_lost"))
        .thenApply(
            answers ->
                LostSkipped.of(
                    topic, policy == DiscardPolicy.DRY_RUN, answers.rows(LostMessages.class)));
  }

  /** The partition to seek in; all by default. It cannot be combined with a message ID. */
  private static int partition(QueryParameters query, SeekTarget target) {
    int partition = query.number("partition", PartitionRequest.ALL);
    if (partition != PartitionRequest.ALL && target.kind() == SeekTarget.Kind.MESSAGE) {
      throw HttpError.invalid(
          "partition: not allowed with id:, which already determines the partition");
    }
    return partition;
  }

  private CompletionStage<Unblocked> unblock(Exchange exchange) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    QueryParameters query = exchange.query();
    String action = query.either("action");
    long id = query.find("id").isPresent() ? query.messageIds(1).get(0) : MessageId.NONE;
    return broker
        .ask(topic, new UnblockKeys(channel, id, action.equals("retry")))
        .thenApply(answers -> answers.as(KeysUnblocked.class).values().stream())
        .thenApply(
            all ->
                new Unblocked(topic, channel, action, all.mapToLong(KeysUnblocked::count).sum()));
  }

  /** Cancels the messages one by one. Fails only if none of them is deferred. */
  private CompletionStage<Cancelled> cancel(Exchange exchange) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    List<Long> ids = exchange.query().messageIds(CANCEL_IDS_MAX);
    Map<String, HttpError> rejected = new LinkedHashMap<>();
    CompletionStage<?> all = CompletableFuture.completedStage(null);
    for (long id : ids) {
      all = all.thenCompose(before -> cancel(topic, new CancelMessage(id, channel), rejected));
    }
    return (ids.size() == 1 ? all : BrokerException.afterStoring(all))
        .thenApply(
            ended -> {
              List<String> done =
                  ids.stream().map(MessageId::toString).filter(not(rejected::containsKey)).toList();
              if (done.isEmpty()) {
                throw rejected.values().iterator().next();
              }
              return new Cancelled(
                  topic, channel, done.get(0), true, done.size(), List.copyOf(rejected.keySet()));
            });
  }

  private CompletionStage<?> cancel(
      TopicName topic, CancelMessage request, Map<String, HttpError> rejected) {
    return broker
        .ask(topic, request)
        .exceptionally(
            failure -> {
              HttpError error = HttpError.of(failure);
              if (InspectRoutes.isUnknown(failure)) {
                error = InspectRoutes.unknown(topic, request.id());
              } else if (!error.code().equals(Reason.MESSAGE_NOT_DEFERRED.name())) {
                throw failure instanceof CompletionException e
                    ? e
                    : new CompletionException(failure);
              }
              rejected.put(MessageId.toString(request.id()), error);
              return null;
            });
  }
}
