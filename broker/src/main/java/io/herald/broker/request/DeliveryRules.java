package io.herald.broker.request;

import io.herald.broker.request.BrokerException.Reason;
import io.herald.config.ChannelSettings;
import io.herald.protocol.name.ChannelName;
import java.util.List;

/** Checks a channel's settings for retries, timeouts and limits. */
public final class DeliveryRules {
  private static final String INDEPENDENT_NODES =
      "The channel's limits apply to each node separately, because nodes store their messages"
          + " independently. Publish the topic to one node, or use --store=replicated.";

  private DeliveryRules() {}

  /**
   * Checks the settings that a channel would have after a change.
   *
   * @throws BrokerException INVALID if they contradict each other
   */
  public static void check(ChannelName channel, ChannelSettings settings) {
    settings
        .conflict()
        .ifPresent(
            why -> {
              throw new BrokerException(Reason.INVALID, "channel " + channel + ": " + why);
            });
  }

  /** Warns if a limit cannot be the channel's total. */
  static List<String> warnings(ChannelSettings channel, boolean hasIndependentNodes) {
    boolean isLimited =
        channel.maxInFlight() > 0 || channel.rateLimit() > 0 || channel.rateLimitBytes() > 0;
    return isLimited && hasIndependentNodes ? List.of(INDEPENDENT_NODES) : List.of();
  }
}
