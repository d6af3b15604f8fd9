package io.herald.http.response;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_NULL;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * {@code GET /connections}: the connections of publishers and consumers.
 *
 * @param total how many match the request, including those beyond its limit
 * @param connections the busiest first
 */
public record ConnectionList(int total, List<Connection> connections) {
  public static final int LIMIT_DEFAULT = 100;

  private static final Comparator<Connection> ORDER =
      Comparator.comparingDouble(Connection::rate).reversed().thenComparing(Connection::id);

  /**
   * One connection. Texts from the client are truncated and printable.
   *
   * @param node the node that it is connected to; null unless several nodes were queried
   * @param protocol {@code tcp} or {@code http}
   * @param clientId the ID from IDENTIFY, or else the IP address
   * @param identity the name under which it has authenticated; null if it has not
   * @param tlsVersion null without TLS
   * @param publishesTo the first topics by name
   * @param hasMoreTopics whether it uses topics that are not shown
   * @param topic the topic that it consumes; null if there is none
   * @param traffic null if it includes topics that the caller may not read
   */
  @JsonInclude(NON_NULL)
  public record Connection(
      String node,
      String id,
      String protocol,
      String clientId,
      String hostname,
      String userAgent,
      String identity,
      String remoteAddress,
      Instant connectedAt,
      boolean tls,
      String tlsVersion,
      String tlsCipherSuite,
      List<String> publishesTo,
      boolean hasMoreTopics,
      String topic,
      String channel,
      ConnectionTraffic traffic) {
    private double rate() {
      return traffic == null ? 0 : traffic.publishedPerSecond() + traffic.deliveredPerSecond();
    }
  }

  /** Message counts since the client connected, and rates over the last 10 to 20 seconds. */
  public record ConnectionTraffic(
      long published, long delivered, double publishedPerSecond, double deliveredPerSecond) {}

  /** Adds the connections of another node, and retains the busiest. */
  public ConnectionList plus(ConnectionList other, int limit) {
    return new ConnectionList(
        total + other.total,
        Stream.concat(connections.stream(), other.connections.stream())
            .sorted(ORDER)
            .limit(limit)
            .toList());
  }
}
