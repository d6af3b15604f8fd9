package io.herald.http;

import static java.util.stream.Collectors.joining;

import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.broker.Broker;
import io.herald.broker.inspect.ChannelTrace;
import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribeHistory;
import io.herald.broker.inspect.DescribeHistory.HistoryRange;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.DescribePartition.PartitionDescription;
import io.herald.broker.inspect.FilteredPeek;
import io.herald.broker.inspect.ListKeys;
import io.herald.broker.inspect.ListKeys.KeysListed;
import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.MessageQuery;
import io.herald.broker.inspect.PeekChannel;
import io.herald.broker.inspect.PeekChannel.ChannelPeek;
import io.herald.broker.inspect.PeekState;
import io.herald.broker.inspect.ReadHistory;
import io.herald.broker.inspect.ReadHistory.HistoryPart;
import io.herald.broker.inspect.SearchMessages;
import io.herald.broker.inspect.SearchMessages.SearchFound;
import io.herald.broker.inspect.SearchMessages.SearchedRange;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.inspect.TraceMessage;
import io.herald.broker.inspect.TraceMessage.MessageTrace;
import io.herald.broker.limit.PublishTraffic;
import io.herald.broker.redrive.DeadLetterTrail;
import io.herald.broker.redrive.DeadLetterTrail.Trail;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.PartitionResults.Row;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.text.JsonPath;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.MessageOperations;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HttpError;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.MessageResponse.ChannelPlace;
import io.herald.http.response.MessageResponse.InChannel;
import io.herald.http.response.MessageResponse.MessageState;
import io.herald.http.response.MessageResponse.TracedDeadLetter;
import io.herald.http.response.ResponseBodies.ChannelKeys;
import io.herald.http.response.ResponseBodies.ConsistencyReport;
import io.herald.http.response.ResponseBodies.Found;
import io.herald.http.response.ResponseBodies.OfTopic;
import io.herald.http.response.ResponseBodies.Peek;
import io.herald.http.response.ResponseBodies.TopicDescription;
import io.herald.http.response.ResponseBodies.Trace;
import io.herald.http.response.Responses;
import io.herald.http.response.TopicPublishers;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RouteTable;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;

/** Read-only queries of a topic's partitions, on whichever nodes they run. */
record InspectRoutes(Broker broker, Executor executor, BooleanSupplier hasIndependentNodes) {
  private static final String DELETED =
      "; if it existed, it has been deleted, and whether it was processed is unknown";
  private static final int PARTITION_MAX = MessageId.OVERFLOW_PARTITION;
  private static final int TEXT_MAX = 4096;

  private static final long LISTING_MILLIS = 2_000;

  /**
   * The size of a body preview: enough to recognize a message, but small enough to return a
   * thousand of them.
   */
  private static final int PREVIEW_BYTES = 1024;

  static void addTo(
      RouteTable routes, Function<Exchange, Broker> brokers, BooleanSupplier hasIndependentNodes) {

    Function<Exchange, InspectRoutes> of =
        it -> new InspectRoutes(brokers.apply(it), it.account(), hasIndependentNodes);
    routes
        .add(TopicOperations.DESCRIBE, it -> of.apply(it).describe(it))
        .add(TopicOperations.PUBLISHERS, it -> of.apply(it).publishers(it))
        .add(MonitorOperations.VERIFY, it -> of.apply(it).verify(it))
        .add(MonitorOperations.VERIFY_REPLICAS, it -> of.apply(it).verifyReplicas(it))
        .add(MessageOperations.TRACE, it -> of.apply(it).trace(it))
        .add(MessageOperations.SEARCH, it -> of.apply(it).search(it))
        .add(MessageOperations.READ, it -> of.apply(it).read(it))
        .add(MessageOperations.PEEK, it -> of.apply(it).peek(it))
        .add(ChannelOperations.KEYS, it -> of.apply(it).keys(it));
  }

  /**
   * Queries the partitions. They reply on the event loops, so all later stages are moved to the
   * HTTP threads.
   */
  private CompletionStage<PartitionResults> ask(TopicName topic, PartitionRequest request) {
    return broker.ask(topic, request).thenApplyAsync(Function.identity(), executor);
  }

  /** The unmodified result of each partition. */
  private <A extends PartitionResult> CompletionStage<OfTopic<A>> ask(
      TopicName topic, PartitionRequest request, Class<A> kind) {
    return ask(topic, request).thenApply(answers -> new OfTopic<>(topic, answers.rows(kind)));
  }

  private <A extends MessageQuery.Messages> CompletionStage<SortedMap<Integer, A>> collect(
      TopicName topic, MessageQuery query, Class<A> kind) {
    return query.collect(part -> ask(topic, part).thenApply(answers -> answers.as(kind)));
  }

  private CompletionStage<TopicDescription> describe(Exchange exchange) {
    TopicName topic = exchange.topic();
    return ask(topic, new DescribePartition()).thenApply(answers -> description(topic, answers));
  }

  private TopicDescription description(TopicName topic, PartitionResults answers) {
    PartitionDescription first = answers.as(PartitionDescription.class).values().iterator().next();
    return TopicDescription.of(
        topic,
        first.isPaused(),
        first.order(),
        hasIndependentNodes.getAsBoolean(),
        first.settings(),
        answers.rows(PartitionDescription.class, PartitionDescription::contents));
  }

  /** Asks the topic only if this node has not opened it, to find out whether it exists. */
  private CompletionStage<TopicPublishers> publishers(Exchange exchange) {
    TopicName topic = exchange.topic();
    PublishTraffic traffic = broker.stats().traffic();
    CompletionStage<?> exists =
        traffic.find(topic) == null
            ? ask(topic, new ShowConfig())
            : CompletableFuture.completedFuture(null);
    return exists.thenApply(found -> TopicPublishers.of(topic, traffic.find(topic)));
  }

  /** Runs the consistency check for the requested topic, or for all topics. */
  private CompletionStage<ConsistencyReport> verify(Exchange exchange) {
    if (exchange.query().find("topic").isPresent()) {
      return verify(List.of(exchange.topic()));
    }
    Predicate<TopicName> isWanted =
        exchange.query().flag("idle", true) ? topic -> true : this::isRunning;
    return broker.topics().thenCompose(topics -> verify(topics.stream().filter(isWanted).toList()));
  }

  private boolean isRunning(TopicName topic) {
    TopicStats stats = broker.stats().topics().get(topic);
    return stats != null && !stats.isIdle();
  }

  private CompletionStage<ConsistencyReport> verify(List<TopicName> topics) {
    CompletionStage<List<OfTopic<PartitionMessageCounts>>> counts =
        CompletableFuture.completedFuture(new ArrayList<>());
    long deadline = NodeClock.monotonicMillis() + Timeouts.HTTP_STEP.toMillis();
    for (int n = 0; n < topics.size(); n++) { // sequentially, so that other topics are not delayed
      TopicName topic = topics.get(n);
      int left = topics.size() - n;
      counts =
          counts.thenCompose(
              sofar ->
                  ask(topic, checkUntil(deadline, left), PartitionMessageCounts.class)
                      .handle(
                          (found, failure) -> {
                            if (failure == null) {
                              sofar.add(found);
                            } else if (topics.size() == 1
                                || !HttpError.of(failure).code().equals("TOPIC_NOT_FOUND")) {
                              throw new CompletionException(failure);
                            }
                            return sofar;
                          }));
    }
    return counts.thenApply(
        all -> new ConsistencyReport(all.stream().allMatch(InspectRoutes::isConsistent), all));
  }

  /** Gives a topic its share of the remaining time, but enough to list its objects. */
  private static CheckConsistency checkUntil(long deadlineMillis, int topicsLeft) {
    long remaining = Math.max(1, deadlineMillis - NodeClock.monotonicMillis());
    long share = Math.max(remaining / topicsLeft, Math.min(remaining, LISTING_MILLIS));
    return new CheckConsistency(Math.min(share, Timeouts.ARCHIVE_WAIT.toMillis()));
  }

  /** With {@code start=true}, starts a replica comparison unless one is in progress. */
  private CompletionStage<ReplicaReport> verifyReplicas(Exchange exchange) {
    boolean isNew = exchange.query().isTrue("start");
    String none = "this node does not use the replicated store";
    return CompletableFuture.completedFuture(
        broker
            .compareReplicas(isNew)
            .orElseThrow(() -> new HttpError(404, "NOT_REPLICATED", none)));
  }

  private static boolean isConsistent(OfTopic<PartitionMessageCounts> counts) {
    return counts.partitions().stream()
            .flatMap(partition -> partition.answer().channels().stream())
            .allMatch(channel -> channel.differences().isEmpty())
        && counts.partitions().stream()
            .map(each -> each.answer())
            .allMatch(each -> each.archive().differences().isEmpty() && each.missing().isEmpty());
  }

  private CompletionStage<Trace> trace(Exchange exchange) {
    TopicName topic = exchange.topic();
    long id = exchange.query().messageId();
    return ask(topic, new TraceMessage(id, bodyBytes(exchange.query())))
        .thenApply(answers -> answers.as(MessageTrace.class).get(MessageId.partition(id)))
        .thenCompose(found -> trace(topic, found))
        .exceptionallyCompose(
            failure ->
                isUnknown(failure) ? notFound(topic, id) : CompletableFuture.failedStage(failure));
  }

  private CompletionStage<Trace> trace(TopicName topic, MessageTrace found) {
    DeadLetterTrail trails = new DeadLetterTrail(broker, executor);
    StoredMessage message = found.message();
    List<ChannelPlace> places = new ArrayList<>();
    CompletionStage<?> sofar = CompletableFuture.completedFuture(null);
    for (ChannelTrace channel : found.channels()) { // one at a time, because each may search a log
      sofar =
          sofar.thenCompose(done -> place(trails, topic, message, channel)).thenAccept(places::add);
    }
    return sofar
        .thenCompose(
            done ->
                message.isDeadLetter()
                    ? trails.ofLetter(topic, message.id())
                    : CompletableFuture.completedFuture(Optional.<Trail>empty()))
        .thenApply(
            own ->
                new Trace(
                    topic,
                    MessageResponse.of(message),
                    own.map(TracedDeadLetter::of).orElse(null),
                    places));
  }

  /** The state of a message in a channel, with its dead letter if it has one. */
  private static CompletionStage<ChannelPlace> place(
      DeadLetterTrail trails, TopicName topic, StoredMessage message, ChannelTrace channel) {
    ChannelPlace place = ChannelPlace.of(channel);
    if (!place.hasDeadLetter() && !channel.mayBeDeadLettered()) {
      return CompletableFuture.completedFuture(place);
    }
    String notFound = "a limited search of the dead-letter topic did not find it";
    return trails
        .ofMessage(topic, channel.channel(), message)
        .handle(
            (trail, failure) -> {
              if (failure == null && trail.isPresent()) {
                return place.with(TracedDeadLetter.of(trail.get()));
              }
              return place.withoutDeadLetter(
                  failure == null
                      ? notFound
                      : "reading it failed with " + HttpError.of(failure).code());
            });
  }

  /**
   * Whether a failure means that the message ID is unknown. This includes IDs from a nonexistent
   * partition.
   */
  static boolean isUnknown(Throwable failure) {
    return HttpError.of(failure).code().matches("(MESSAGE|PARTITION)_NOT_FOUND");
  }

  private record History(List<Row<HistoryRange>> history) {}

  private CompletionStage<Trace> notFound(TopicName topic, long id) {
    return ask(topic, new DescribeHistory())
        .thenApply(
            answers -> {
              HistoryRange range = answers.as(HistoryRange.class).get(MessageId.partition(id));
              boolean isOld = range != null && MessageId.offset(id) < range.firstOffset();
              throw unknown(topic, id, isOld ? DELETED : "")
                  .with(new History(answers.rows(HistoryRange.class)));
            });
  }

  static HttpError unknown(TopicName topic, long id) {
    return unknown(topic, id, "");
  }

  private static HttpError unknown(TopicName topic, long id, String ending) {
    String message = "no message %s in topic %s%s".formatted(MessageId.toString(id), topic, ending);
    return new HttpError(404, Reason.MESSAGE_NOT_FOUND.name(), message);
  }

  private CompletionStage<Peek> peek(Exchange exchange) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    QueryParameters query = exchange.query();
    String state = query.oneOf("state");
    int limit = query.number("limit");
    int bodyBytes = bodyBytes(query);
    if (state.equals("dead")) { // these are in another topic
      return new DeadLetterRoutes(broker).peek(exchange, limit, bodyBytes);
    }
    if (query.find("id").isPresent() || query.find("reason").isPresent()) {
      throw HttpError.invalid("id, reason: allowed only with state=dead");
    }
    PeekState listed = PeekState.valueOf(state.toUpperCase(Locale.ROOT));
    PeekChannel peek = PeekChannel.all(channel, listed, limit, bodyBytes, skip(query));
    MessageFilter filter = filter(query);
    FilteredPeek filtered =
        new FilteredPeek(
            filter, part -> ask(topic, part).thenApply(it -> it.as(ChannelPeek.class)));
    CompletionStage<SortedMap<Integer, ChannelPeek>> found =
        filter.equals(MessageFilter.ANY)
            ? collect(topic, peek, ChannelPeek.class)
            : peek.collect(part -> filtered.ask((PeekChannel) part));
    return found.thenApply(answers -> first(channel, peek, answers));
  }

  private static InChannel shown(ChannelPeek.Entry entry) {
    return new InChannel(MessageResponse.of(entry.message()), MessageState.of(entry.trace()), null);
  }

  /** Merges the messages of all partitions, up to the limit. */
  private static Peek first(
      ChannelName channel, PeekChannel peek, SortedMap<Integer, ChannelPeek> partitions) {
    List<ChannelPeek.Entry> entries = new ArrayList<>();
    partitions.values().forEach(partition -> entries.addAll(partition.entries()));
    if (partitions.size() > 1) {
      entries.sort(order(peek.state()));
    }
    int end = Math.min(peek.limit(), entries.size());
    List<ChannelPeek.Entry> left = entries.subList(end, entries.size()); // for the next page
    SortedMap<Integer, Integer> seen = seen(partitions, left);
    return new Peek(
        channel,
        partitions.values().stream().mapToLong(ChannelPeek::total).sum(),
        entries.subList(0, end).stream().map(InspectRoutes::shown).toList(),
        partitions.values().stream()
            .flatMap(partition -> partition.lost().stream())
            .map(MessageId::toString)
            .toList(),
        partitions.values().stream()
            .flatMap(partition -> partition.unreadable().stream())
            .map(MessageId::toString)
            .toList(),
        partitions.values().stream().anyMatch(ChannelPeek::isTruncated),
        next(seen),
        seen.keySet().stream().allMatch(index -> canSkip(seen.get(index), partitions.get(index)))
            && (!left.isEmpty() || partitions.values().stream().anyMatch(ChannelPeek::hasMore)));
  }

  private static boolean canSkip(int seen, ChannelPeek partition) {
    return seen < PeekChannel.SKIP_MAX || (seen == PeekChannel.SKIP_MAX && !partition.hasMore());
  }

  /** How many messages of each partition have been shown or skipped. */
  private static SortedMap<Integer, Integer> seen(
      SortedMap<Integer, ChannelPeek> partitions, List<ChannelPeek.Entry> left) {
    SortedMap<Integer, Integer> seen = new TreeMap<>();
    partitions.forEach((partition, peek) -> seen.put(partition, peek.seen()));
    left.forEach(
        entry -> seen.merge(MessageId.partition(entry.message().id()), entry.before(), Math::min));
    return seen;
  }

  /** One number for each partition, with the partition's index after a gap: {@code 5,0,7-3}. */
  private static String next(SortedMap<Integer, Integer> seen) {
    return seen.keySet().stream()
        .map(
            index ->
                (index == 0 || seen.containsKey(index - 1) ? "" : index + "-") + seen.get(index))
        .collect(joining(","));
  }

  /** Parses the result of {@link #next}. */
  private static Map<Integer, Integer> skip(QueryParameters query) {
    Map<Integer, Integer> skip = new TreeMap<>();
    int index = -1;
    // Split first, because a regex with a repeated group recurses for each repetition.
    for (String entry : query.find("skip").orElse("0").split(",", PARTITION_MAX + 1)) {
      if (!entry.matches("([0-9]{1,4}-)?[0-9]{1,6}")) {
        throw invalidSkip();
      }
      int dash = entry.indexOf('-');
      index = dash < 0 ? index + 1 : Integer.parseInt(entry.substring(0, dash));
      skip.put(index, Math.min(Integer.parseInt(entry.substring(dash + 1)), PeekChannel.SKIP_MAX));
    }
    return skip;
  }

  static HttpError invalidSkip() {
    return HttpError.invalid("skip: must be the 'next' field of the previous response");
  }

  private static Comparator<ChannelPeek.Entry> order(PeekState state) {
    return state == PeekState.DEFERRED
        ? Comparator.comparingLong(entry -> entry.trace().untilMillis())
        : Comparator.comparingLong(entry -> entry.message().timestampNanos());
  }

  private CompletionStage<ChannelKeys> keys(Exchange exchange) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    int limit = exchange.query().number("limit");
    return collect(topic, new ListKeys(PartitionRequest.ALL, channel, limit), KeysListed.class)
        .thenApply(
            answers ->
                answers.values().stream()
                    .map(partition -> ChannelKeys.of(topic, channel, partition))
                    .reduce((sum, more) -> sum.plus(more, limit))
                    .orElseThrow());
  }

  private CompletionStage<Found> search(Exchange exchange) {
    TopicName topic = exchange.topic();
    SearchMessages search = search(exchange.query());
    if (search.isNewestFirst()) {
      return searchIn(topic, search.narrowed(search.partition(), 0))
          .thenCompose(all -> newest(search, List.copyOf(all.keySet()), Found.none(topic)));
    }
    return search
        .collect(part -> searchIn(topic, (SearchMessages) part))
        .thenApply(answers -> found(topic, answers, Optional.empty()));
  }

  private CompletionStage<SortedMap<Integer, SearchFound>> searchIn(
      TopicName topic, SearchMessages search) {
    return ask(topic, search).thenApply(answers -> answers.as(SearchFound.class));
  }

  /** Any partition may have the newest hit, so this searches all, but retains only one page. */
  private CompletionStage<Found> newest(
      SearchMessages search, List<Integer> partitions, Found sofar) {
    CompletionStage<Found> merged = CompletableFuture.completedFuture(sofar);
    int count = Math.min(partitions.size(), search.partitionsAtOnce());
    for (int index : partitions.subList(0, count)) {
      merged =
          merged.thenCombine(
              searchIn(sofar.topic(), search.narrowed(index, search.limit())),
              (known, more) -> {
                SearchedRange range = more.get(index).range();
                Optional<Instant> nextTo =
                    range
                        .fromTime()
                        .filter(time -> !range.isComplete())
                        .map(time -> time.minusNanos(1));
                return known.plusNewest(found(known.topic(), more, nextTo), search.limit());
              });
    }
    List<Integer> rest = partitions.subList(count, partitions.size());
    return rest.isEmpty() ? merged : merged.thenCompose(known -> newest(search, rest, known));
  }

  private static Found found(
      TopicName topic, SortedMap<Integer, SearchFound> partitions, Optional<Instant> nextTo) {
    return new Found(
        topic,
        partitions.values().stream().allMatch(found -> found.range().isComplete()),
        partitions.values().stream()
            .flatMap(found -> found.hits().stream())
            .sorted(Comparator.comparingLong(StoredMessage::timestampNanos))
            .map(MessageResponse::of)
            .toList(),
        new PartitionResults(new TreeMap<>(partitions)).rows(SearchFound.class, SearchFound::range),
        nextTo);
  }

  /** Messages in their stored format, for bulk readers. */
  private CompletionStage<HttpResponse> read(Exchange exchange) {
    int partition = exchange.query().number("partition");
    boolean withKeys = exchange.query().flag("keys", false);
    return ask(exchange.topic(), new ReadHistory(partition, from(exchange.query()), withKeys))
        .thenApply(answers -> answers.as(HistoryPart.class).get(partition))
        .thenApply(
            part ->
                Responses.binary(part.frames())
                    .addHeader(RawHeader.create("Herald-From", "" + part.fromOffset()))
                    .addHeader(RawHeader.create("Herald-Next", "" + part.nextOffset()))
                    .addHeader(RawHeader.create("Herald-End", "" + part.endOffset())));
  }

  private static SeekTarget from(QueryParameters query) {
    return query
        .find("from")
        .map(text -> SeekParameter.parseSearchStart("from", text))
        .orElse(SeekTarget.BEGINNING);
  }

  private SearchMessages search(QueryParameters query) {
    long toNanos = SeekParameter.rangeEndNanos(query);
    return new SearchMessages(
        query.number("partition", PartitionRequest.ALL),
        from(query).notAfter(toNanos),
        toNanos,
        filter(query),
        query.number("limit"),
        query.number("scan"),
        bodyBytes(query),
        query.oneOf("order").equals("newest"));
  }

  /** The filter of a search, peek, count or redrive. */
  static MessageFilter filter(QueryParameters query) {
    String contains = text(query, "contains");
    String field = text(query, "field");
    String value = text(query, "value");
    if (field.isEmpty() != query.find("value").isEmpty()) {
      throw HttpError.invalid("field, value: must be given together, as field=a.b&value=V");
    }
    if (!field.isEmpty()) {
      try {
        var unused = JsonPath.parse(field);
      } catch (IllegalArgumentException e) {
        throw HttpError.invalid("field: " + e.getMessage());
      }
    }
    String header = text(query, "header");
    if (query.find("header").isPresent() && !header.matches("(?s)[^=]*[^=!<>~ ]=.*")) {
      throw HttpError.invalid("header: must be NAME=VALUE");
    }
    return new MessageFilter(
        contains, field, value, header, query.find("key").map(key -> text(query, "key")));
  }

  private static String text(QueryParameters query, String name) {
    if (query.all(name).size() > 1) { // ignoring a condition would widen a redrive
      throw HttpError.invalid(name + ": must be given at most once");
    }
    String text = query.find(name).orElse("");
    if (text.length() > TEXT_MAX) {
      throw HttpError.invalid(name + ": must be at most " + TEXT_MAX + " characters");
    }
    return text;
  }

  /** How many bytes of each body to return, from the {@code body} parameter. */
  private static int bodyBytes(QueryParameters query) {
    return switch (query.oneOf("body")) {
      case "preview" -> PREVIEW_BYTES;
      case "full" -> Integer.MAX_VALUE;
      default -> 0;
    };
  }
}
