package io.herald.broker.limit;

import io.herald.cluster.membership.PublishUsage;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Divides a publish rate limit among the nodes that receive publishes for it (max-min fairness).
 * Nodes that need less than an equal share keep what they use, and the others divide the rest. A
 * node gets one share for each of its publishers that competes for the limit.
 */
final class ClusterShare {
  private ClusterShare() {}

  /** The part of the limit that this node may use, given the usage reported by each other node. */
  static Rate of(Rate limit, double competitors, List<PublishUsage> others) {
    return new Rate(
        share(limit.messages(), competitors, others, PublishUsage::messagesPerSecond),
        share(limit.bytes(), competitors, others, PublishUsage::bytesPerSecond));
  }

  private static double share(
      double limit,
      double competitors,
      List<PublishUsage> others,
      ToDoubleFunction<PublishUsage> used) {
    ToDoubleFunction<PublishUsage> perShare =
        node -> node.isLimited() ? limit : used.applyAsDouble(node) / shares(node);
    double left = limit;
    double shares = competitors + others.stream().mapToDouble(ClusterShare::shares).sum();
    for (PublishUsage node :
        others.stream().sorted(Comparator.comparingDouble(perShare)).toList()) {
      if (perShare.applyAsDouble(node) < left / shares) {
        left -= used.applyAsDouble(node);
        shares -= shares(node);
      }
    }
    return left * (competitors / shares);
  }

  private static double shares(PublishUsage node) {
    return Math.max(1, node.competitors());
  }
}
