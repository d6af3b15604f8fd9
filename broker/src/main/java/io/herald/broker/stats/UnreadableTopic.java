package io.herald.broker.stats;

import java.util.ArrayList;
import java.util.List;

/**
 * A topic whose stored state this node cannot load, or with a channel whose cursor or next messages
 * it cannot read.
 *
 * @param reason names the topic. It may also name the node's files, which a tenant must not see
 */
public record UnreadableTopic(String topicName, String reason) {
  /** The most topics that a response lists. */
  public static final int LISTED_MAX = 100;

  /** A sentence for each of the first {@code namedMax} topics of a node, and one for the rest. */
  public static List<String> warnings(String node, List<UnreadableTopic> all, int namedMax) {
    List<String> warnings = new ArrayList<>();
    all.stream()
        .limit(namedMax)
        .forEach(each -> warnings.add("Node " + node + ": " + each.reason + "."));
    if (all.size() > namedMax) {
      List<String> rest = all.stream().skip(namedMax).map(UnreadableTopic::topicName).toList();
      String more = all.size() == LISTED_MAX ? ", and possibly more" : "";
      warnings.add("Node %s also cannot read %s%s.".formatted(node, String.join(", ", rest), more));
    }
    return warnings;
  }

  /** This topic as a caller who is limited to some topics may see it. */
  public UnreadableTopic withoutDetails() {
    return new UnreadableTopic(topicName, "topic " + topicName + " cannot be read");
  }
}
