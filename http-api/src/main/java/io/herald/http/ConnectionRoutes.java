package io.herald.http;

import io.herald.broker.auth.Caller;
import io.herald.broker.auth.Role;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ClientConnection;
import io.herald.broker.stats.ClientConnection.Rates;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.ClientStats.Consumed;
import io.herald.broker.stats.Transport;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.text.Printable;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.response.ConnectionList;
import io.herald.http.response.ConnectionList.Connection;
import io.herald.http.response.ConnectionList.ConnectionTraffic;
import io.herald.http.response.HttpError;
import io.herald.http.route.Exchange;
import io.herald.http.route.RouteTable;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Lists and closes the connections of this node's publishers and consumers. A caller that is
 * limited to some topics sees a connection that uses any of them, and may close one that uses no
 * others.
 */
record ConnectionRoutes(BrokerStats stats) {
  private static final int TOPICS_MAX = 10;
  private static final int TEXT_LENGTH_MAX = 128;

  static void addTo(RouteTable routes, BrokerStats stats) {
    ConnectionRoutes own = new ConnectionRoutes(stats);
    routes
        .addNow(MonitorOperations.CONNECTIONS, own::list)
        .add(MonitorOperations.CLOSE_CONNECTION, own::close);
  }

  /** A connection with its rates, which must not change while the list is sorted. */
  private record Measured(ClientConnection connection, Rates rates) {
    /** Hidden rates count as 0, or the order of the list would reveal them. */
    static Measured of(ClientConnection connection, Caller caller, Instant now) {
      boolean isWhole = hasAllTopics(connection.stats(), caller, Role.MONITOR);
      return new Measured(connection, isWhole ? connection.rates(now) : new Rates(0, 0));
    }

    double rate() {
      return rates.published() + rates.delivered();
    }
  }

  private ConnectionList list(Exchange exchange) {
    Caller caller = exchange.caller().orElse(Caller.ANONYMOUS);
    long limit = exchange.query().number("limit");
    Optional<TopicName> topic = exchange.query().find("topic").map(any -> exchange.topic());
    String text = exchange.query().find("contains").orElse("").strip().toLowerCase(Locale.ROOT);
    Instant now = NodeClock.instant();
    List<Measured> found =
        stats.clientConnections().values().stream()
            .filter(each -> isVisible(each.stats(), caller))
            .filter(each -> topic.isEmpty() || topics(each.stats()).anyMatch(topic.get()::equals))
            .filter(each -> text.isEmpty() || contains(each.stats(), text, caller))
            .map(each -> Measured.of(each, caller, now))
            .sorted(
                Comparator.comparingDouble(Measured::rate)
                    .reversed()
                    .thenComparingLong(each -> each.connection().id()))
            .toList();
    return new ConnectionList(
        found.size(), found.stream().limit(limit).map(each -> shown(each, caller)).toList());
  }

  private CompletionStage<Connection> close(Exchange exchange) {
    Caller caller = exchange.caller().orElse(Caller.ANONYMOUS);
    String id = exchange.query().find("id").orElse("");
    if (!id.matches("[0-9a-fA-F]{16}")) {
      throw HttpError.invalid("id: must be the 16 hex digits of a connection ID");
    }
    ClientConnection connection = stats.clientConnections().get(HexFormat.fromHexDigitsToLong(id));
    if (connection == null || !isVisible(connection.stats(), caller)) {
      throw new HttpError(404, "CONNECTION_NOT_FOUND", "no open connection has the ID " + id);
    }
    if (!hasAllTopics(connection.stats(), caller, Role.ADMIN)) {
      throw new HttpError(
          403, "FORBIDDEN", "the connection also uses topics that this caller may not administer");
    }
    Connection last = shown(Measured.of(connection, caller, NodeClock.instant()), caller);
    String identity = last.identity() == null ? "" : " as " + last.identity();
    exchange.remark(last.remoteAddress() + " " + last.clientId() + identity);
    return connection.close().thenApply(closed -> last);
  }

  private static Stream<TopicName> topics(ClientStats client) {
    return Stream.concat(
        client.consumed().map(Consumed::topic).stream(), client.published().keySet().stream());
  }

  private static Predicate<TopicName> allowed(Caller caller, Role role) {
    return topic -> !caller.isLimited() || caller.may(role, topic.value(), "");
  }

  private static boolean isVisible(ClientStats client, Caller caller) {
    return !caller.isLimited() || topics(client).anyMatch(allowed(caller, Role.MONITOR));
  }

  private static boolean hasAllTopics(ClientStats client, Caller caller, Role role) {
    return !caller.isLimited()
        || (!client.hasForgottenTopics() && topics(client).allMatch(allowed(caller, role)));
  }

  private static boolean contains(ClientStats client, String text, Caller caller) {
    Predicate<TopicName> isAllowed = allowed(caller, Role.MONITOR);
    Stream<String> names =
        Stream.of(
                client.identity().clientId(),
                client.identity().hostname(),
                client.identity().userAgent(),
                client.auth().identity(),
                client.remoteAddress())
            .map(name -> name.substring(0, Math.min(name.length(), TEXT_LENGTH_MAX)));
    Stream<String> published =
        client.published().keySet().stream().filter(isAllowed).map(TopicName::value);
    Stream<String> consumed =
        client.consumed().stream()
            .filter(each -> isAllowed.test(each.topic()))
            .map(each -> each.topic() + "/" + each.channel());
    return Stream.concat(names, Stream.concat(published, consumed))
        .anyMatch(name -> name.toLowerCase(Locale.ROOT).contains(text));
  }

  private static Connection shown(Measured measured, Caller caller) {
    ClientConnection connection = measured.connection();
    ClientStats client = connection.stats();
    Transport transport = client.transport();
    Predicate<TopicName> isAllowed = allowed(caller, Role.MONITOR);
    List<String> published =
        client.published().keySet().stream()
            .filter(isAllowed)
            .limit(TOPICS_MAX)
            .map(TopicName::value)
            .toList();
    Optional<Consumed> consumed = client.consumed().filter(each -> isAllowed.test(each.topic()));
    boolean isWhole = hasAllTopics(client, caller, Role.MONITOR);
    Rates rates = measured.rates();
    return new Connection(
        null,
        HexFormat.of().toHexDigits(connection.id()),
        connection.protocol().name().toLowerCase(Locale.ROOT),
        Printable.of(client.identity().clientId(), TEXT_LENGTH_MAX),
        text(client.identity().hostname()),
        text(client.identity().userAgent()),
        text(client.auth().identity()),
        client.remoteAddress(),
        client.connectedAt(),
        transport.tls(),
        text(transport.tlsVersion()),
        text(transport.cipherSuite()),
        published,
        !isWhole || client.hasForgottenTopics() || client.publishedTopics() > published.size(),
        consumed.map(each -> each.topic().value()).orElse(null),
        consumed.map(each -> each.channel().value()).orElse(null),
        isWhole
            ? new ConnectionTraffic(
                client.publishedCount(),
                client.deliveredCount(),
                rates.published(),
                rates.delivered())
            : null);
  }

  private static String text(String untrusted) {
    return untrusted.isEmpty() ? null : Printable.of(untrusted, TEXT_LENGTH_MAX);
  }
}
