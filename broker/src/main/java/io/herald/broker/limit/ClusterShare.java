package io.herald.broker.limit;

import io.herald.cluster.membership.PublishUsage;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Divides a limit among the nodes that receive publishes for it (max-min fairness). Nodes that need
 * less than an equal share keep what they use, and the others divide the rest.
 */
final class ClusterShare {
  private ClusterShare() {}

  /** The part of the limit that this node may use, given one usage for each other node. */
  static Rate of(Rate limit, List<PublishUsage> others) {
    return new Rate(
        share(limit.messages(), others, PublishUsage::messagesPerSecond),
        share(limit.bytes(), others, PublishUsage::bytesPerSecond));
  }

  private static double share(
      double limit, List<PublishUsage> others, ToDoubleFunction<PublishUsage> used) {
    double[] demands =
        others.stream()
            .mapToDouble(each -> each.isLimited() ? limit : used.applyAsDouble(each))
            .sorted()
            .toArray();
    double left = limit;
    int nodes = demands.length + 1;
    for (double demand : demands) {
      if (demand < left / nodes) {
        left -= demand;
        nodes--;
      }
    }
    return left / nodes;
  }
}
