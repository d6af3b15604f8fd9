package io.herald.broker.connection;

import io.herald.broker.stats.ClientStats;
import io.herald.protocol.retry.LogLimit;
import io.herald.protocol.text.Printable;
import java.time.Duration;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs why the node disconnected or rejected a client. Faulty clients reconnect immediately, so
 * logging is limited to one line per second, except at debug level.
 */
public final class ClientErrorLog {
  private static final Logger LOG = LoggerFactory.getLogger(ClientErrorLog.class);
  private static final LogLimit LIMIT = new LogLimit(Duration.ofSeconds(1));

  /** After an AUTH with the wrong length, the rest of the secret is read as a command. */
  private static final Pattern UNKNOWN_INPUT =
      Pattern.compile("(?s)(invalid command )(?![A-Z_]{0,12}$).*");

  private ClientErrorLog() {}

  /** Reports a client that has been disconnected. */
  static void log(ClientStats client, String why) {
    String agent = client.identity().userAgent();
    log(
        client.remoteAddress() + (agent.isEmpty() ? "" : " (" + agent + ")"),
        UNKNOWN_INPUT.matcher(why).replaceFirst("$1..."));
  }

  /** Reports a client that is known only by its address. */
  public static void log(String client, String why) {
    String ending = LIMIT.suffix(System.nanoTime());
    if (ending != null) {
      LOG.warn("client {} disconnected: {}{}", Printable.of(client), Printable.of(why), ending);
    } else if (LOG.isDebugEnabled()) {
      LOG.debug("client {} disconnected: {}", Printable.of(client), Printable.of(why));
    }
  }
}
