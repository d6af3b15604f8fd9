package io.herald.http;

import io.herald.broker.Broker;
import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.MessageQuery;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.redrive.DeadLetterFilter;
import io.herald.broker.redrive.DeadLetterScan;
import io.herald.broker.redrive.DeadLetterScan.Scanned;
import io.herald.broker.redrive.Redrive;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.response.HttpError;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.MessageResponse.InChannel;
import io.herald.http.response.ResponseBodies.DeadLetterReasons;
import io.herald.http.response.ResponseBodies.Peek;
import io.herald.http.response.ResponseBodies.ReasonCount;
import io.herald.http.response.ResponseBodies.Redriven;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RouteTable;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.ReasonShape;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Lists, counts and redrives the dead letters of a channel. */
record DeadLetterRoutes(Broker broker) {
  /** The maximum number of IDs, and of reasons, in one request. */
  private static final int SELECTED_MAX = 100;

  /** The maximum number of reason shapes that are counted; consumers choose the texts. */
  private static final int REASONS_MAX = 1000;

  /** Heap for one redrive batch: a 1 MiB message read as a dead letter, parsed and republished. */
  private static final long REDRIVE_BYTES = 8 << 20;

  static void addTo(RouteTable routes, Function<Exchange, Broker> brokers) {
    Function<Exchange, DeadLetterRoutes> of = it -> new DeadLetterRoutes(brokers.apply(it));
    routes
        .add(ChannelOperations.DEAD_REASONS, it -> of.apply(it).reasons(it))
        .add(ChannelOperations.REDRIVE, it -> of.apply(it).redrive(it));
  }

  /** The dead letters that {@code id}, {@code reason} and the message filters select. */
  private static DeadLetterFilter filter(QueryParameters query) {
    List<Long> ids = query.find("id").isPresent() ? query.messageIds(SELECTED_MAX) : List.of();
    Set<String> reasons = Set.copyOf(query.all("reason"));
    if (reasons.size() > SELECTED_MAX) {
      throw HttpError.invalid("reason: at most " + SELECTED_MAX + " in one request");
    }
    return new DeadLetterFilter(Set.copyOf(ids), reasons, InspectRoutes.filter(query).matcher());
  }

  private DeadLetterScan scan(Exchange exchange, DeadLetterFilter filter) {
    return new DeadLetterScan(
        broker, exchange.account(), exchange.topic(), exchange.channel(), filter);
  }

  private CompletionStage<Redriven> redrive(Exchange exchange) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    QueryParameters query = exchange.query();
    int limit = query.number("limit");
    DeadLetterScan scan = scan(exchange, filter(query));
    boolean isDryRun = query.isTrue("dry_run");
    return exchange
        .withMemory(
            REDRIVE_BYTES,
            () ->
                new Redrive(broker, topic, channel, limit, isDryRun)
                    .run(scan, exchange.cancellation()))
        .thenApply(outcome -> new Redriven(topic, channel, outcome));
  }

  /** Serves {@code /channel/peek?state=dead}. */
  CompletionStage<Peek> peek(Exchange exchange, int limit, int bodyBytesMax) {
    String skip = exchange.query().find("skip").orElse("0");
    long from = skip.equals("0") ? 0 : QueryParameters.id(skip);
    if (from == MessageId.NONE) {
      throw InspectRoutes.invalidSkip();
    }
    DeadLetterFilter filter = filter(exchange.query());
    Page page = new Page(filter.content(), limit, bodyBytesMax);
    return scan(exchange, filter)
        .query(from, page)
        .thenApply(scanned -> page.response(exchange.channel(), scanned));
  }

  /** Collects dead letters up to a number and a total size. */
  private static final class Page implements DeadLetterScan.Visitor {
    private final MessageFilter.Matcher filter;
    private final int limit;
    private final int bodyBytesMax;
    private final List<InChannel> messages = new ArrayList<>();
    private long bytes;

    Page(MessageFilter.Matcher filter, int limit, int bodyBytesMax) {
      this.filter = filter;
      this.limit = limit;
      this.bodyBytesMax = bodyBytesMax;
    }

    @Override
    public boolean take(DeadLetter letter, StoredMessage message) {
      StoredMessage shown = filter.shown(message.original(letter), bodyBytesMax);
      messages.add(MessageResponse.of(letter, message.id(), shown));
      bytes += shown.shownBytes();
      return messages.size() < limit && bytes < MessageQuery.TOTAL_BYTES;
    }

    Peek response(ChannelName channel, Scanned scanned) {
      return new Peek(
          channel,
          scanned.total(),
          messages,
          scanned.lost().stream().map(MessageId::toString).toList(),
          scanned.unreadable().stream().map(MessageId::toString).toList(),
          scanned.more() && messages.size() < limit,
          MessageId.toString(scanned.next()),
          scanned.more());
    }
  }

  private CompletionStage<DeadLetterReasons> reasons(Exchange exchange) {
    Tally tally = new Tally();
    return scan(exchange, filter(exchange.query()))
        .query(0, tally)
        .thenApply(scanned -> tally.response(exchange.topic(), exchange.channel(), scanned));
  }

  /** Counts dead letters by the shape of their reason. */
  private static final class Tally implements DeadLetterScan.Visitor {
    private final Map<String, ReasonCount> byShape = new HashMap<>();
    private final ReasonShape.Cache shapes = new ReasonShape.Cache();
    private long total;
    private long other;

    @Override
    public boolean needsBodies() {
      return false;
    }

    @Override
    public boolean take(DeadLetter letter, StoredMessage message) {
      String shape = shapes.of(letter.reason());
      ReasonCount known = byShape.get(shape);
      total++;
      if (known != null || byShape.size() < REASONS_MAX) {
        // Once a group is named by its shape, merging need not compute that again.
        String name = known != null && known.reason().equals(shape) ? shape : letter.reason();
        byShape.merge(shape, new ReasonCount(name, 1, letter.at()), ReasonCount::plus);
      } else {
        other++;
      }
      return true;
    }

    DeadLetterReasons response(TopicName topic, ChannelName channel, Scanned scanned) {
      return new DeadLetterReasons(
          topic,
          channel,
          scanned.deadLetterTopic(),
          total,
          List.copyOf(byShape.values()),
          other,
          !scanned.more() && scanned.unreadable().isEmpty());
    }
  }
}
