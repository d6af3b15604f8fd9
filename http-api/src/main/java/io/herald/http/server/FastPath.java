package io.herald.http.server;

import io.herald.broker.Broker;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.config.BrokerSettings;

/**
 * The fast path for HTTP publishes, which are the bulk of a busy node's requests. Simple publishes
 * go straight to the broker, bypassing Akka HTTP and the routes. See {@link FastPathConnection}.
 */
public record FastPath(Broker broker, BrokerSettings settings, ClientMemory memory) {
  /** The case-insensitive prefix of HTTP headers that become message headers. */
  public static final String HEADER_PREFIX = "x-nsqext-";

  /**
   * The W3C Trace Context headers, which instrumented clients send with each request, also become
   * message headers.
   */
  public static final String TRACEPARENT = "traceparent";
}
