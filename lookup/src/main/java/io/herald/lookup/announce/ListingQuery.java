package io.herald.lookup.announce;

import static java.util.concurrent.CompletableFuture.completedFuture;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.common.concurrent.Failures;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import io.herald.common.text.GoDuration;
import io.herald.common.text.Printable;
import io.herald.common.text.UntrustedJson;
import io.herald.config.Endpoint;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.ServerAddress;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attempt to get a topic's {@link Listing}. An nsqlookupd knows the channels, but only the
 * nsqds that it names as producers know what is paused. Failures become {@link Listing#problems} or
 * {@link Listing#pauseProblems}.
 */
final class ListingQuery {
  /** Enough for the names of 4,000 channels of one topic. */
  private static final int CHANNELS_BYTES_MAX = 256 << 10;

  /** For producers, and for the statistics of one topic. */
  private static final int DETAILS_BYTES_MAX = 2 << 20;

  /** Operators pause a channel on all nsqds, so a sample is enough. */
  private static final int NSQDS_MAX = 16;

  private static final int REASON_CHARACTERS_MAX = 200;
  private static final Logger LOG = LoggerFactory.getLogger(ListingQuery.class);
  private static final ObjectMapper JSON = new ObjectMapper(UntrustedJson.factory());

  private final TopicName topic;
  private final Endpoint self;
  private final Supplier<WebClient> http;
  private final Executor blocking;
  private final Duration timeout;

  /** Several nsqlookupds usually name the same nsqds. */
  private final Map<Endpoint, CompletableFuture<Listing>> nsqds = new HashMap<>();

  /** Creates the query; {@code self} is the HTTP address that this node advertises. */
  ListingQuery(
      TopicName topic,
      Endpoint self,
      Supplier<WebClient> http,
      Executor blocking,
      Duration timeout) {
    this.topic = topic;
    this.self = self;
    this.http = http;
    this.blocking = blocking;
    this.timeout = timeout;
  }

  /** Queries the nsqlookupd with this HTTP address, and its producers. Never fails. */
  CompletableFuture<Listing> ofLookupd(Endpoint lookupd) {
    String server = "nsqlookupd " + lookupd;
    CompletableFuture<Listing> channels =
        get(lookupd, "/channels?", CHANNELS_BYTES_MAX)
            .thenApply(response -> channels(json(response)))
            .exceptionally(failure -> Listing.incomplete(problem(server, failure)));
    CompletableFuture<Listing> paused =
        get(lookupd, "/lookup?", DETAILS_BYTES_MAX)
            .thenCompose(
                response ->
                    response.status == 404 || isDenied(server, response)
                        ? completedFuture(Listing.NONE)
                        : ofProducers(json(response)))
            .exceptionally(failure -> Listing.pausesUnknown(problem(server, failure)));
    return channels.thenCombine(paused, Listing::and);
  }

  private static Listing channels(JsonNode answer) {
    Set<ChannelName> channels = new HashSet<>();
    answer.path("channels").forEach(name -> durable(name).ifPresent(channels::add));
    return Listing.of(channels);
  }

  private static Optional<ChannelName> durable(JsonNode name) {
    return Optional.of(name.asText())
        .filter(ChannelName::isValid)
        .map(ChannelName::new)
        .filter(channel -> !channel.isEphemeral());
  }

  private synchronized CompletableFuture<Listing> ofProducers(JsonNode answer) {
    for (JsonNode producer : answer.path("producers")) {
      String host = producer.path("broadcast_address").asText();
      int port = producer.path("http_port").asInt();
      Endpoint nsqd = new Endpoint(host, port);
      if (ServerAddress.isValid(host, port) && !nsqd.equals(self) && nsqds.size() < NSQDS_MAX) {
        var unused = nsqds.computeIfAbsent(nsqd, this::ofNsqd);
      }
    }
    CompletableFuture<Listing> all = completedFuture(Listing.NONE);
    for (CompletableFuture<Listing> each : List.copyOf(nsqds.values())) {
      all = all.thenCombine(each, Listing::and);
    }
    return all;
  }

  private CompletableFuture<Listing> ofNsqd(Endpoint nsqd) {
    return get(
            nsqd, "/stats?format=json&include_clients=false&include_mem=false&", DETAILS_BYTES_MAX)
        .thenApply(
            response -> isDenied("nsqd " + nsqd, response) ? Listing.NONE : paused(json(response)))
        .exceptionally(failure -> Listing.pausesUnknown(problem("nsqd " + nsqd, failure)));
  }

  /** Whether a server requires TLS or a token, which a retry would not change. Logs that. */
  private boolean isDenied(String server, WebResponse response) {
    boolean isDenied = response.status / 100 == 4;
    if (isDenied) {
      LOG.warn(
          "topic {}: {} rejects {} with status {}. If the topic or a channel is paused on an nsqd,"
              + " pause it here too",
          topic,
          server,
          response.uri.getPath(),
          response.status);
    }
    return isDenied;
  }

  private Listing paused(JsonNode stats) {
    for (JsonNode each : stats.path("topics")) {
      if (each.path("topic_name").asText().equals(topic.value())) {
        List<Listing.Value> pauses = new ArrayList<>();
        for (JsonNode channel : each.path("channels")) {
          if (channel.path("paused").asBoolean()) {
            durable(channel.path("channel_name"))
                .ifPresent(name -> pauses.add(Listing.Value.paused(Optional.of(name))));
          }
        }
        if (each.path("paused").asBoolean()) {
          pauses.add(Listing.Value.TOPIC_PAUSED);
        }
        return Listing.ofValues(pauses);
      }
    }
    return Listing.NONE;
  }

  /** Sends a request; the topic is appended to {@code target} as its last parameter. */
  private CompletableFuture<WebResponse> get(Endpoint server, String target, int bytesMax) {
    String url = server.url("http") + target + "topic=" + topic.value().replace("#", "%23");
    return completedFuture(url)
        .thenComposeAsync(known -> send(known, bytesMax), blocking) // may create the HTTP client
        .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS);
  }

  private CompletableFuture<WebResponse> send(String url, int bytesMax) {
    WebRequest request = new WebRequest(url, timeout).upTo(bytesMax);
    return http.get().send(request.header("Accept", "application/vnd.nsq; version=1.0"));
  }

  private static JsonNode json(WebResponse response) {
    if (response.status != 200) {
      throw new IllegalStateException("status " + response.status);
    }
    try {
      return JSON.readTree(response.body);
    } catch (IOException notJson) {
      throw new IllegalStateException("the response is not JSON", notJson);
    }
  }

  private String problem(String server, Throwable failure) {
    Throwable cause = Failures.unwrap(failure);
    String reason = cause.getMessage() == null ? cause.toString() : cause.getMessage();
    if (cause instanceof TimeoutException || cause instanceof HttpTimeoutException) {
      reason = "no response within " + GoDuration.format(timeout);
    } else if (cause instanceof ConnectException) {
      reason = "cannot connect";
    }
    return server + ": " + Printable.of(reason, REASON_CHARACTERS_MAX);
  }
}
