package io.herald.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpResponse;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebResponse;
import io.herald.config.Settings;
import io.herald.console.NsqadminResponses.Rate;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.route.QueryParameters;
import java.io.IOException;
import java.net.URLEncoder;
import java.util.Locale;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Queries Graphite for the metrics that nodes send to statsd, for scripts that use the nsqadmin
 * API.
 */
final class Graphite {
  private static final Logger LOG = LoggerFactory.getLogger(Graphite.class);
  private static final int OK = 200;

  private final WebServer server;
  private final long intervalSeconds;
  private final boolean isKnown;
  private final boolean isProxied;

  Graphite(Settings settings, Supplier<WebClient> client) {
    String url = settings.console().graphiteUrl();
    this.server = new WebServer(client, url, settings.auth().httpClientRequestTimeout());
    this.intervalSeconds = Math.max(1, settings.statsd().statsdInterval().toSeconds());
    this.isKnown = !url.isEmpty();
    this.isProxied = settings.console().proxyGraphite();
  }

  /** {@code GET /api/graphite?metric=rate&target=…}: a counter's increase per second. */
  CompletionStage<Rate> rate(QueryParameters query, Cancellation cancellation) {
    if (!query.find("metric").orElse("").equals("rate")) {
      throw new HttpError(400, "INVALID_ARG_METRIC");
    }
    String target = query.require("target", "INVALID_ARG_TARGET");
    if (!isKnown) {
      throw new HttpError(500, "INTERNAL_ERROR", "start Herald with --graphite-url");
    }
    return get(
            cancellation,
            "/render?format=json&from=-%dsec&until=-%dsec&target=%s"
                .formatted(2 * intervalSeconds, intervalSeconds, URLEncoder.encode(target, UTF_8)))
        .thenApply(this::rate);
  }

  private Rate rate(WebResponse answer) {
    JsonNode points;
    try {
      points = HeraldJson.MAPPER.readTree(answer.body).path(0).path("datapoints");
    } catch (IOException unreadable) {
      throw new IllegalStateException(
          "Graphite rejected the request (status " + answer.status + ")", unreadable);
    }
    if (answer.status != OK || points.isEmpty()) {
      throw new IllegalStateException("Graphite sent no data (status " + answer.status + ")");
    }
    double rise = points.path(0).path(0).asDouble(-1);
    return new Rate(rise < 0 ? "N/A" : String.format(Locale.ROOT, "%.2f", rise / intervalSeconds));
  }

  /** {@code GET /render?…}: proxies the request to Graphite, if {@code --proxy-graphite} is set. */
  CompletionStage<HttpResponse> render(String rawQuery, Cancellation cancellation) {
    if (!isProxied) {
      throw new HttpError(404, "NOT_FOUND");
    }
    return get(cancellation, "/render?" + rawQuery)
        .handle(
            (answer, failure) -> {
              if (cancellation.isCanceled()) {
                throw Cancellation.error();
              } else if (failure != null) {
                LOG.warn("Graphite is not responding", HttpError.rootOf(failure));
                throw new HttpError(502, "UPSTREAM_ERROR", "Graphite is not responding");
              }
              return HttpResponse.create()
                  .withStatus(answer.status)
                  .withEntity(
                      HttpEntities.create(
                          answer
                              .header("content-type")
                              .map(ContentTypes::parse)
                              .orElse(ContentTypes.APPLICATION_OCTET_STREAM),
                          answer.body));
            });
  }

  private CompletionStage<WebResponse> get(Cancellation cancellation, String target) {
    return cancellation.failing(server.get(target).toCompletableFuture(), Signal.CLOSED);
  }
}
