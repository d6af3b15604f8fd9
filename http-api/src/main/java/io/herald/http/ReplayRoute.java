package io.herald.http;

import io.herald.broker.Broker;
import io.herald.broker.redrive.Replay;
import io.herald.broker.redrive.Replay.Page;
import io.herald.broker.redrive.Replay.Progress;
import io.herald.broker.request.PartitionRequest;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.response.HttpError;
import io.herald.http.response.Replayed;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RouteTable;
import io.herald.protocol.message.DedupKey;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.stream.Stream;

/** /channel/replay, which republishes a range of messages for one channel. */
final class ReplayRoute {

  /** Heap for one round: up to a 1 MiB message that is read, sent to this node and republished. */
  private static final long ROUND_BYTES = 8 << 20;

  private ReplayRoute() {}

  static void addTo(RouteTable routes, Function<Exchange, Broker> brokers) {
    routes.add(ChannelOperations.REPLAY, it -> replay(brokers.apply(it), it));
  }

  private static CompletionStage<Replayed> replay(Broker broker, Exchange exchange) {
    Replay.Request request = request(exchange);
    Optional<Progress> progress = exchange.query().find("skip").map(ReplayRoute::progress);
    Replay replay = new Replay(broker, exchange.account(), exchange.cancellation(), request);
    return exchange
        .withMemory(ROUND_BYTES, () -> replay.run(progress))
        .thenApply(page -> response(request, page));
  }

  private static Replay.Request request(Exchange exchange) {
    QueryParameters query = exchange.query();
    String once = query.find("once").orElse(Long.toString(ThreadLocalRandom.current().nextLong()));
    if (!DedupKey.isValid(once)) {
      throw HttpError.invalid("once: must be " + DedupKey.RULE);
    }
    int limit = query.number("limit");
    return new Replay.Request(
        exchange.topic(),
        exchange.channel(),
        query.number("partition", PartitionRequest.ALL),
        SeekParameter.parse("from", query.find("from").orElse("")),
        SeekParameter.rangeEndNanos(query),
        InspectRoutes.filter(query),
        limit,
        once,
        query.isTrue("dry_run"));
  }

  private static Replayed response(Replay.Request request, Page page) {
    return new Replayed(
        request.topic(),
        request.channel(),
        request.isDryRun(),
        page.replayed(),
        page.duplicates(),
        page.omitted(),
        page.next().isPresent(),
        page.next().map(ReplayRoute::text),
        page.warnings());
  }

  private static String text(Progress next) {
    return "%x-%x-%x-%x"
        .formatted(next.partition(), next.offset(), next.fromNanos(), next.toNanos());
  }

  private static Progress progress(String text) {
    if (!text.matches("[0-9a-f]{1,3}(-[0-7]?[0-9a-f]{1,15}){3}")) {
      throw InspectRoutes.invalidSkip();
    }
    long[] parts = Stream.of(text.split("-", -1)).mapToLong(n -> Long.parseLong(n, 16)).toArray();
    return new Progress((int) parts[0], parts[1], parts[2], parts[3]);
  }
}
