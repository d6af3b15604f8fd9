package io.herald.http.server;

import io.herald.broker.Broker;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.config.BrokerSettings;
import java.util.Set;

/**
 * The fast path for the bulk of a busy node's requests, which bypass Akka HTTP. Simple publishes go
 * straight to the broker, and other frequent requests to the routes. See {@link
 * FastPathConnection}.
 *
 * @param isOpen whether anyone may publish. Otherwise, the routes must check every request
 * @param routedPaths the POST routes that are quick enough for an event loop, and never stream
 *     their response; see {@link RoutedRequest}
 */
public record FastPath(
    Broker broker,
    BrokerSettings settings,
    ClientMemory memory,
    boolean isOpen,
    Set<String> routedPaths) {
  /** The case-insensitive prefix of HTTP headers that become message headers. */
  public static final String HEADER_PREFIX = "x-nsqext-";

  /**
   * The W3C Trace Context headers, which instrumented clients send with each request, also become
   * message headers.
   */
  public static final String TRACEPARENT = "traceparent";
}
