package io.herald.http.server;

import io.herald.broker.Broker;
import io.herald.config.BrokerSettings;
import io.herald.config.ClientMemory;

/**
 * The fast path for publishes over HTTP, which are the bulk of a busy node's requests: simple ones
 * go straight to the broker, without Akka's HTTP and the routes. See {@link FastPathConnection}.
 */
public record FastPath(Broker broker, BrokerSettings settings, ClientMemory memory) {
  /** An HTTP header with this in front of its name, in any case, becomes one of the message. */
  public static final String HEADER_PREFIX = "x-nsqext-";

  /**
   * These become headers of the message, too: programs that are traced send them with each request
   * (W3C Trace Context).
   */
  public static final String TRACEPARENT = "traceparent";
}
