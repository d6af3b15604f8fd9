package io.herald.http;

import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpResponse;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.herald.broker.Broker;
import io.herald.broker.auth.Caller;
import io.herald.broker.limit.TopicTraffic;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.node.Rejections;
import io.herald.cluster.node.Rejections.Series;
import io.herald.common.text.RegexSet;
import io.herald.config.HttpSettings.MetricsDetail;
import io.herald.http.metrics.MetricsPage;
import io.herald.http.metrics.MetricsPage.Detail;
import io.herald.http.metrics.NodeMetrics;
import io.herald.http.response.HttpError;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/** {@code GET /metrics}, see {@link io.herald.http.metrics}. */
record MetricsRoute(Broker broker, NodeMetrics node, MetricsDetail defaultDetail) {

  /**
   * The size up to which a page does not wait for memory, so that a scrape can still report a
   * memory shortage.
   */
  private static final long SMALL_PAGE_BYTES = 256 << 10;

  CompletionStage<HttpResponse> metrics(Exchange exchange) {
    if (exchange.caller().filter(Caller::isLimited).isEmpty()) { // no tenant can use this minimum
      exchange.chargeTo(exchange.runtime().memory().of("/metrics"));
    }
    StatsView view =
        StatsView.of(broker.stats(), exchange.query(), exchange.caller().orElse(Caller.ANONYMOUS));
    return broker
        .counted(view.named())
        .thenComposeAsync(done -> reserved(exchange, view), exchange.account());
  }

  private CompletionStage<HttpResponse> reserved(Exchange exchange, StatsView view) {
    QueryParameters query = exchange.query();
    boolean isPartial = view.topic().isEmpty() && broker.stats().isLoading();
    Detail detail = detail(query);
    Predicate<TopicName> isWanted = filter(query);
    List<TopicStats> topics =
        view.topics().orElse(List.of()).stream().filter(it -> isWanted.test(it.name())).toList();
    List<TopicTraffic> limited =
        view.limited().stream().filter(it -> isWanted.test(it.name())).toList();
    long bytes = MetricsPage.heapBytes(detail, topics);
    String accept = exchange.request().getHeader("accept").map(each -> each.value()).orElse("");
    return exchange.withMemory(
        bytes > SMALL_PAGE_BYTES ? bytes : 0,
        () -> {
          MetricsPage page = new MetricsPage(accept, detail, topics, view.channel(), node);
          if (isPartial && detail == Detail.TOTALS) {
            page.discard(); // a sum over some of the topics would look like a drained backlog
          }
          page.addLimits(limited);
          page.addRisks(
              topics,
              broker.stats().discards(),
              source ->
                  isShown(view, isWanted, source.topic())
                      && (view.channel().isEmpty() || view.channel().equals(source.channel())));
          page.addRejections(rejections(view, detail, isWanted));
          if (exchange.isRestricted()) {
            page.omitNode();
          }
          exchange.chargeStream(bytes);
          // Releases the memory immediately; the stream ends later.
          exchange.cancellation().on(Signal.CLOSED, page::discard);
          return CompletableFuture.completedFuture(response(page));
        });
  }

  /** Series without a topic belong to the node, which a tenant may not see. */
  private static boolean isShown(StatsView view, Predicate<TopicName> isWanted, String topic) {
    return topic.isEmpty()
        ? !view.caller().isLimited()
        : view.selects(topic) && isWanted.test(new TopicName(topic));
  }

  private Map<Series, Long> rejections(
      StatsView view, Detail detail, Predicate<TopicName> isWanted) {
    Rejections all = broker.stats().rejections();
    Map<Series, Long> counts = detail == Detail.TOTALS ? all.totals() : all.byTopic();
    Predicate<String> isShown = topic -> isShown(view, isWanted, topic);
    counts.keySet().removeIf(series -> !isShown.test(series.topic()));
    return counts;
  }

  private static HttpResponse response(MetricsPage page) {
    return HttpResponse.create()
        .withEntity(
            HttpEntities.create(
                ContentTypes.parse(page.contentType()),
                Source.fromIterator(() -> page).map(ByteString::fromArrayUnsafe)));
  }

  private Detail detail(QueryParameters query) {
    Optional<String> format = query.find("format");
    if (format.isPresent() && !format.get().equals("nsq_exporter")) {
      throw HttpError.invalid("format: the only valid value is 'nsq_exporter'");
    }
    String name = query.find("detail").isPresent() ? query.either("detail") : defaultDetail.name();
    return format.isPresent() ? Detail.NSQ_EXPORTER : Detail.valueOf(name.toUpperCase(Locale.ROOT));
  }

  private static Predicate<TopicName> filter(QueryParameters query) {
    Optional<String> names = query.find("topics");
    if (names.isEmpty()) {
      return topic -> true;
    }
    try {
      Pattern pattern = new RegexSet(RegexSet.FROM_CLIENT).compile(names.get());
      return topic -> pattern.matches(topic.value());
    } catch (PatternSyntaxException failure) {
      throw HttpError.invalid("topics: invalid regular expression: " + failure.getDescription());
    }
  }
}
