package io.herald.broker.connection;

import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.LogLimit;
import io.herald.protocol.text.Printable;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs why the node has disconnected or refused a client. A faulty client reconnects at once, so at
 * most one line per second is logged; at log level debug, every failure is.
 */
public final class ClientTrouble {
  private static final Logger LOG = LoggerFactory.getLogger(ClientTrouble.class);
  private static final LogLimit LIMIT = new LogLimit(Duration.ofSeconds(1));

  private ClientTrouble() {}

  /** Reports a client that has been disconnected. */
  static void log(ClientStats client, String why) {
    String agent = client.identity().userAgent();
    log(client.remoteAddress() + (agent.isEmpty() ? "" : " (" + agent + ")"), why);
  }

  /** Reports a client of which only the address is known. */
  public static void log(String client, String why) {
    String ending = LIMIT.ending(System.nanoTime());
    if (ending != null) {
      LOG.warn("client {} disconnected: {}{}", Printable.of(client), Printable.of(why), ending);
    } else if (LOG.isDebugEnabled()) {
      LOG.debug("client {} disconnected: {}", Printable.of(client), Printable.of(why));
    }
  }
}
