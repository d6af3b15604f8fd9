package io.herald.http.response;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.VoterLinks;
import java.util.List;
import java.util.Optional;

/**
 * A Raft group in the {@code /cluster} response; see {@link ClusterLayout.Group}.
 *
 * @param topics the first 1000 of its known topics, sorted; empty unless it has a problem
 * @param topicCount the number of those topics, without the limit
 * @param failuresTolerated how many more of its voters can fail before it loses its quorum; see
 *     {@link VoterLinks}
 */
@JsonInclude(JsonInclude.Include.NON_ABSENT)
public record GroupResponse(
    int number,
    boolean hasMessages,
    Optional<String> leader,
    List<ClusterLayout.Replica> replicas,
    long bytes,
    Optional<String> problem,
    List<String> topics,
    int topicCount,
    int failuresTolerated) {
  private static final int LISTED_TOPICS_MAX = 1000;
  private static final int NAMED_TOPICS_MAX = 10;

  /** Describes a group with all of its known topics, which are sorted. */
  public static GroupResponse of(ClusterLayout.Group group, List<String> topics) {
    return new GroupResponse(
        group.number(),
        group.hasMessages(),
        group.leader(),
        group.replicas(),
        group.bytes(),
        group.problem(),
        topics.stream().limit(LISTED_TOPICS_MAX).toList(),
        topics.size(),
        0);
  }

  GroupResponse withoutTopics() {
    return new GroupResponse(
        number, hasMessages, leader, replicas, bytes, problem, List.of(), 0, failuresTolerated);
  }

  GroupResponse tolerating(int failures) {
    return new GroupResponse(
        number, hasMessages, leader, replicas, bytes, problem, topics, topicCount, failures);
  }

  /** The replicas that count toward the quorum. */
  public List<ClusterLayout.Replica> voters() {
    return VoterLinks.of(replicas).voters();
  }

  /** The cluster addresses of the voters that are online. */
  public List<String> survivors() {
    return voters().stream()
        .filter(ClusterLayout.Replica::online)
        .map(ClusterLayout.Replica::address)
        .toList();
  }

  /** Whether the node at this cluster address has a replica or is building one. */
  public boolean isOn(String address) {
    return replicas.stream().anyMatch(each -> each.address().equals(address));
  }

  /** The first ten topics and the number of others, for a message. */
  public String topicSummary() {
    return summary(topics, topicCount);
  }

  /** The first ten of some topics and the number of others. */
  static String summary(List<String> topics, int topicCount) {
    String named = String.join(", ", topics.subList(0, Math.min(topics.size(), NAMED_TOPICS_MAX)));
    int others = topicCount - NAMED_TOPICS_MAX;
    return others > 0 ? named + " and " + others + " more" : named;
  }
}
