package io.herald.http;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_DEFAULT;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_EMPTY;

import akka.Done;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpResponse;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.herald.broker.Broker;
import io.herald.broker.auth.Caller;
import io.herald.broker.connection.ClientWatch;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.redrive.DeadLetterGuard;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.broker.request.Change.SettleMessages;
import io.herald.broker.request.Change.SettleMessages.Settled;
import io.herald.broker.request.FailMessages;
import io.herald.broker.request.Settlement;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.http.operation.ConsumeOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpClientStats;
import io.herald.protocol.command.ClientCommand.Req;
import io.herald.protocol.command.SessionPhase;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringTokenizer;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Consuming over HTTP: one request receives messages, and later requests to any node finish,
 * requeue or touch them.
 */
record ConsumeRoutes(Broker broker, Duration delayMax) {
  private static final Duration WAIT_DEFAULT = Duration.ofSeconds(20);

  /** By then, the probes of {@link ClientWatch} have detected a closed connection. */
  private static final Duration PROBE_TIME = ClientWatch.GRACE.multipliedBy(2);

  private static final int AGENT_LENGTH_MAX = 256;

  /** A reason is copied for each recipient. The channel shortens it further and marks the cut. */
  private static final int REASON_LENGTH_MAX = 1024;

  private static final Duration SHORTEST = Duration.ofSeconds(1);

  /**
   * The maximum body size, which fits the receipts for the largest batch that one request can
   * receive.
   */
  private static final int BODY_BYTES_MAX = 64 << 10;

  /** Heap for the broker request that each {@link Recipient} needs, and for each ID in it. */
  private static final long RECIPIENT_BYTES = 1200;

  private static final long ID_BYTES = 64;

  /** The characters between receipts: commas and ASCII white space. */
  private static final String SEPARATORS = ", \t\n\013\f\r";

  /** The approximate size of a message's JSON, without its body and headers. */
  private static final long MESSAGE_BYTES = 256;

  /** The largest response that is quick enough to encode on an event loop. */
  private static final long QUICK_RESPONSE_BYTES = 32 << 10;

  /** {@code POST /channel/receive}. */
  record Messages(TopicName topic, ChannelName channel, List<Message> messages) {}

  /**
   * A message, with the same field names as {@link MessageResponse}.
   *
   * @param receipt proves in later requests that the caller received the message, since an ID can
   *     be guessed
   * @param attempts its failures plus one, and at least 2 for a redelivery
   * @param timeoutAt when the message is redelivered, unless it is settled or touched
   * @param key the partition key; null if the publisher specified none
   */
  record Message(
      String id,
      String receipt,
      Instant publishedAt,
      long timestamp,
      int attempts,
      @JsonInclude(NON_ABSENT) Optional<Instant> timeoutAt,
      @JsonInclude(JsonInclude.Include.NON_NULL) @JsonSerialize(using = HeraldJson.Payload.class)
          String key,
      @JsonInclude(NON_EMPTY) @JsonSerialize(contentUsing = HeraldJson.Payload.class)
          Map<String, String> headers,
      @JsonSerialize(using = HeraldJson.Payload.class) String body,
      String bodyEncoding) {
    private static Message of(Received message) {
      MessageResponse.Text body = MessageResponse.Text.of(message.body(), false);
      return new Message(
          MessageId.toString(message.id()),
          MessageId.toString(message.id()) + MessageId.toString(message.consumer()),
          Instant.ofEpochSecond(0, message.timestampNanos()),
          message.timestampNanos(),
          message.attempts(),
          time(message.timeoutAtMillis()),
          message.key().isEmpty() ? null : message.key(),
          Headers.parse(message.headers()),
          body.text(),
          body.encoding());
    }
  }

  /**
   * {@code POST /channel/finish}, {@code /channel/requeue} and {@code /channel/touch}.
   *
   * @param notInFlight IDs of the messages that were already finished or had timed out
   * @param timeoutAt after a touch, the earliest of the new timeouts
   * @param isAtMaxTimeout whether {@code max-msg-timeout} has limited a touch
   */
  record Outcome(
      TopicName topic,
      ChannelName channel,
      int done,
      List<String> notInFlight,
      @JsonInclude(NON_ABSENT) Optional<Instant> timeoutAt,
      @JsonInclude(NON_DEFAULT) boolean isAtMaxTimeout) {
    static Outcome of(TopicName topic, ChannelName channel, int asked, List<Settled> answers) {
      List<String> failed =
          answers.stream()
              .flatMap(answer -> answer.notInFlight().stream())
              .map(MessageId::toString)
              .toList();
      Optional<Instant> timeoutAt =
          answers.stream()
              .flatMap(answer -> time(answer.timeoutAtMillis()).stream())
              .min(Comparator.naturalOrder());
      boolean isAtMax = answers.stream().anyMatch(Settled::isAtMaxTimeout);
      return new Outcome(topic, channel, asked - failed.size(), failed, timeoutAt, isAtMax);
    }
  }

  private static Optional<Instant> time(long millis) {
    return millis == 0 ? Optional.empty() : Optional.of(Instant.ofEpochMilli(millis));
  }

  /** The HTTP consumer that has received messages from a partition. */
  private record Recipient(int partition, long consumer) {}

  /**
   * Adds the routes.
   *
   * @param hasAmbiguousIds whether other independent nodes have the topic, so that an ID may also
   *     belong to one of their messages
   */
  static void addTo(
      RouteTable routes,
      Function<Exchange, Broker> brokers,
      Duration delayMax,
      Predicate<TopicName> hasAmbiguousIds) {
    Function<Exchange, ConsumeRoutes> of = it -> new ConsumeRoutes(brokers.apply(it), delayMax);
    routes
        .add(ConsumeOperations.RECEIVE, it -> of.apply(it).guardedReceive(it))
        .add(ConsumeOperations.FINISH, it -> of.apply(it).settle(it, Settlement.FINISH))
        .add(ConsumeOperations.REQUEUE, it -> of.apply(it).requeue(it, hasAmbiguousIds))
        .add(ConsumeOperations.TOUCH, it -> of.apply(it).settle(it, Settlement.TOUCH));
  }

  private CompletionStage<HttpResponse> guardedReceive(Exchange exchange) {
    if (!DeadLetterGuard.appliesTo(exchange.caller().orElse(Caller.ANONYMOUS), exchange.topic())) {
      return receive(exchange);
    }
    var denial =
        new HttpError(
            401, "ADMIN_TOKEN_REQUIRED", DeadLetterGuard.REASON + ", or send the admin token");
    return DeadLetterGuard.denies(broker, exchange.topic())
        .thenComposeAsync(
            denied -> denied ? CompletableFuture.failedStage(denial) : receive(exchange),
            exchange.runtime().executor());
  }

  private CompletionStage<HttpResponse> receive(Exchange exchange) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    if (channel.isEphemeral()) {
      throw HttpError.invalid(
          "channel: must not be ephemeral, because it would be deleted between requests");
    }
    Duration wait =
        exchange.query().duration("wait", SHORTEST, Timeouts.LONG_POLL).orElse(WAIT_DEFAULT);
    return poll(exchange, topic, channel, wait, Signal.INPUT_ENDED)
        .exceptionallyCompose(
            failure ->
                HttpError.rootOf(failure) instanceof CancellationException
                    ? afterProbes(exchange)
                        .thenCompose(
                            done -> poll(exchange, topic, channel, SHORTEST, Signal.CLOSED))
                    : CompletableFuture.failedStage(failure));
  }

  /** Completes if a client whose input has ended turns out to have only half-closed. */
  private static CompletionStage<Done> afterProbes(Exchange exchange) {
    CompletableFuture<Done> probed =
        NodeRuntime.current()
            .completeAfter(PROBE_TIME, new CompletableFuture<>(), Done.getInstance());
    return exchange
        .cancellation()
        .failing(probed, Signal.CLOSED)
        .thenApplyAsync(Function.identity(), exchange.runtime().executor());
  }

  /** Waits for messages, and returns them to the channel if the signal is given first. */
  private CompletionStage<HttpResponse> poll(
      Exchange exchange, TopicName topic, ChannelName channel, Duration wait, Signal until) {
    if (exchange.cancellation().has(until)) {
      return CompletableFuture.failedStage(new CancellationException());
    }
    QueryParameters query = exchange.query();
    CompletableFuture<Void> responded = new CompletableFuture<>();
    ReceiveRequest request =
        new ReceiveRequest(
            topic,
            channel,
            query.number("max"),
            wait,
            query.duration("timeout", SHORTEST, Duration.ofDays(365)),
            client(exchange),
            responded);
    HttpClientStats connection = exchange.client(broker.stats());
    connection.consumes(topic, channel);
    CompletionStage<List<Received>> received = broker.receive(request);
    var unused = received.thenAccept(taken -> connection.delivered(taken.size()));
    Runnable cancel = () -> received.toCompletableFuture().cancel(false);
    exchange.cancellation().during(received, until, cancel);
    return exchange
        .whileAuthorized(received, cancel)
        .thenCompose(taken -> response(exchange, request, taken))
        .whenComplete((response, failure) -> responded.complete(null));
  }

  private static CompletionStage<HttpResponse> response(
      Exchange exchange, ReceiveRequest request, List<Received> taken) {
    long bytes = 0;
    for (Received each : taken) {
      bytes += MESSAGE_BYTES + each.body().length + each.headers().length();
    }
    return CompletableFuture.supplyAsync(
        () ->
            Responses.json(
                new Messages(
                    request.topic(), request.channel(), taken.stream().map(Message::of).toList())),
        bytes <= QUICK_RESPONSE_BYTES ? exchange.quickSteps() : exchange.runtime().executor());
  }

  /** The entry for this caller in the channel's client list. */
  private static ClientStats client(Exchange exchange) {
    String peer = exchange.peer();
    String agent = exchange.request().getHeader("user-agent").map(HttpHeader::value).orElse("");
    String shown = agent.substring(0, Math.min(agent.length(), AGENT_LENGTH_MAX));
    ClientStats client =
        new ClientStats(
            exchange.remoteAddress(),
            new ClientIdentity(peer, peer, shown, 0, "", ""),
            NodeClock.instant());
    client.phase(SessionPhase.SUBSCRIBED);
    return client;
  }

  private CompletionStage<HttpResponse> requeue(
      Exchange exchange, Predicate<TopicName> hasAmbiguousIds) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    QueryParameters query = exchange.query();
    Optional<String> dead = query.find("dead");
    Optional<String> problem = dead.flatMap(Req::deadProblem);
    if (problem.isPresent()) {
      throw HttpError.invalid(problem.get());
    }
    String given = query.find("reason").or(() -> dead).orElse("");
    String reason = given.substring(0, Math.min(given.length(), REASON_LENGTH_MAX));
    boolean isPostponed = isPostponed(query);
    if (reason.isEmpty() && dead.isEmpty() && !(isPostponed && query.find("id").isPresent())) {
      reject(
          query,
          "id",
          "needs dead=TEXT, reason=TEXT or postpone=true; to requeue a message, use its receipt");
      return settle(exchange, isPostponed ? Settlement.POSTPONE : Settlement.REQUEUE);
    }
    if (dead.isPresent()) {
      reject(query, "delay", "cannot be combined with dead");
    }
    long delay = dead.isPresent() ? Settlement.NEVER : delayMillis(query);
    boolean isDenied = !exchange.caller().orElse(Caller.ANONYMOUS).mayDeadLetter(topic, channel);
    if (query.find("id").isEmpty()) {
      return settle(
          exchange,
          (consumer, ids) ->
              new FailMessages(channel, ids, consumer, 0, delay, reason, isDenied, false));
    }
    long timestamp = timestamp(query, hasAmbiguousIds.test(topic));
    return settleById(
        exchange,
        (consumer, ids) ->
            new FailMessages(
                channel, ids, consumer, timestamp, delay, reason, isDenied, isPostponed));
  }

  private static boolean isPostponed(QueryParameters query) {
    boolean isPostponed = query.isTrue("postpone");
    if (isPostponed) {
      reject(query, "reason", "cannot be combined with postpone");
      reject(query, "dead", "cannot be combined with postpone");
    }
    return isPostponed;
  }

  /** Applies a request to the message that a TCP consumer has in flight. */
  private CompletionStage<HttpResponse> settleById(
      Exchange exchange, BiFunction<Long, List<Long>, TopicRequest> request) {
    QueryParameters query = exchange.query();
    reject(query, "receipt", "cannot be combined with id");
    reject(query, "delay", "cannot be combined with id; give it in the consumer's REQ");
    List<Long> id = query.messageIds(1);
    Recipient recipient = new Recipient(MessageId.partition(id.get(0)), FailMessages.TCP_CONSUMER);
    return settle(exchange.topic(), exchange.channel(), Map.of(recipient, id), request)
        .thenApplyAsync(
            outcome -> ifAny(outcome, "this message is not in flight to a TCP consumer"),
            exchange.runtime().executor());
  }

  private static void reject(QueryParameters query, String parameter, String problem) {
    if (query.find(parameter).isPresent()) {
      throw HttpError.invalid(parameter + ": " + problem);
    }
  }

  /** The timestamp of the message, in nanoseconds since the epoch; 0 if none is given. */
  private static long timestamp(QueryParameters query, boolean isRequired) {
    String text = query.find("timestamp").orElse("0");
    if (!text.matches("[0-8]?[0-9]{1,18}")) {
      throw HttpError.invalid("timestamp: must be the message's timestamp in nanoseconds");
    }
    long nanos = Long.parseLong(text);
    if (nanos == 0 && isRequired) {
      throw HttpError.invalid(
          "timestamp: missing; several independent nodes have this topic, and their message IDs"
              + " can coincide. Add the message's timestamp in nanoseconds, and cluster=true");
    }
    return nanos;
  }

  private long delayMillis(QueryParameters query) {
    return query.duration("delay", Duration.ZERO, delayMax).orElse(Duration.ZERO).toMillis();
  }

  private CompletionStage<HttpResponse> settle(Exchange exchange, byte kind) {
    ChannelName channel = exchange.channel();
    long delay = delayMillis(exchange.query());
    return settle(
        exchange, (consumer, ids) -> new SettleMessages(channel, kind, ids, delay, consumer));
  }

  /**
   * Settles the messages whose receipts are in the request.
   *
   * @param requests creates the request for a consumer and its IDs from one partition
   */
  private CompletionStage<HttpResponse> settle(
      Exchange exchange, BiFunction<Long, List<Long>, TopicRequest> requests) {
    TopicName topic = exchange.topic();
    ChannelName channel = exchange.channel();
    return exchange
        .body(BODY_BYTES_MAX, new HttpError(413, "BODY_TOO_BIG"))
        .thenCompose(
            body -> {
              Map<Recipient, List<Long>> ids = idsOf(exchange.query(), body);
              long bytes = heapBytes(ids) + body.length;
              return bytes <= ClientMemory.SMALL_BYTES
                  ? settle(topic, channel, ids, requests)
                  : exchange.withMemory( // only the raw body is retained while this waits
                      bytes, () -> settle(topic, channel, idsOf(exchange.query(), body), requests));
            })
        .thenApplyAsync(
            outcome ->
                ifAny(outcome, "no message with this receipt is in flight to an HTTP consumer"),
            exchange.quickSteps());
  }

  private CompletionStage<Outcome> settle(
      TopicName topic,
      ChannelName channel,
      Map<Recipient, List<Long>> idsByRecipient,
      BiFunction<Long, List<Long>, TopicRequest> requests) {
    List<CompletableFuture<Settled>> answers =
        idsByRecipient.entrySet().stream()
            .map(each -> requests.apply(each.getKey().consumer(), each.getValue()))
            .map(request -> broker.ask(topic, request))
            .map(
                answered ->
                    answered
                        .thenApply(all -> all.as(Settled.class).values().iterator().next())
                        .toCompletableFuture())
            .toList();
    return CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new))
        .exceptionallyCompose(
            failure -> {
              boolean isNothingDone =
                  answers.stream().allMatch(CompletableFuture::isCompletedExceptionally);
              CompletionStage<Void> failed = CompletableFuture.failedStage(failure);
              return isNothingDone ? failed : BrokerException.afterStoring(failed);
            })
        .thenApply(
            answered -> {
              int asked = idsByRecipient.values().stream().mapToInt(List::size).sum();
              return Outcome.of(
                  topic, channel, asked, answers.stream().map(CompletableFuture::join).toList());
            });
  }

  /** Fails if no message was in flight. If only some were, that also counts as a rejection. */
  private static HttpResponse ifAny(Outcome outcome, String problem) {
    HttpError late = new HttpError(404, "MESSAGE_NOT_IN_FLIGHT", problem);
    if (outcome.done() == 0) {
      throw late;
    }
    HttpResponse ok = Responses.json(outcome);
    return outcome.notInFlight().isEmpty() ? ok : ok.addAttribute(Responses.REJECTION, late);
  }

  private static long heapBytes(Map<Recipient, List<Long>> ids) {
    return ids.values().stream().mapToLong(each -> RECIPIENT_BYTES + ID_BYTES * each.size()).sum();
  }

  /** The message IDs from the receipts in the query and the body. */
  private static Map<Recipient, List<Long>> idsOf(QueryParameters query, byte[] body) {
    Map<Recipient, List<Long>> ids = new HashMap<>();
    String all =
        String.join(",", query.all("receipt")) + "," + new String(body, StandardCharsets.UTF_8);
    Set<String> seen = new HashSet<>();
    for (StringTokenizer receipts = new StringTokenizer(all, SEPARATORS);
        receipts.hasMoreTokens(); ) {
      String receipt = receipts.nextToken();
      if (seen.add(receipt)) {
        add(receipt, ids);
      }
    }
    if (ids.isEmpty()) {
      throw HttpError.invalid(
          "receipt: missing; add receipt=RECEIPT, or send receipts as the body");
    }
    return ids;
  }

  private static void add(String receipt, Map<Recipient, List<Long>> ids) {
    int half = Math.min(receipt.length(), MessageId.LENGTH);
    long id = QueryParameters.id(receipt.substring(0, half));
    long consumer = QueryParameters.id(receipt.substring(half));
    if (id == MessageId.NONE || consumer == MessageId.NONE) {
      throw HttpError.invalid(
          "receipt: must be the 32 hex digits that /channel/receive returned with the message");
    }
    ids.computeIfAbsent(new Recipient(MessageId.partition(id), consumer), any -> new ArrayList<>())
        .add(id);
  }
}
