package io.herald.http.cluster;

import io.herald.broker.auth.Caller;
import io.herald.cluster.runtime.NodeClock;
import io.herald.http.cluster.CounterPoller.Observation;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.diagnosis.Diagnosis;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.HttpError;
import io.herald.http.response.MemberResponse;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.TopicSum;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The members and counters of the cluster, as far as a user may see them. Thread-safe. */
public final class ClusterState {
  /** Heap for one topic or channel, which a view retains while it waits for other responses. */
  public static final int ROW_BYTES = 256;

  private final CounterPoller poller;
  private final Nodes nodes;
  private final AtomicReference<Summed> summed = new AtomicReference<>();

  ClusterState(Nodes nodes, CounterPoller poller) {
    this.nodes = nodes;
    this.poller = poller;
  }

  /** Ignores the user's permissions. */
  public ClusterResponse cluster() {
    return nodes.place().cluster().get();
  }

  public ClusterResponse clusterFor(Sender user) {
    return user.caller().isLimited() ? cluster().withoutTopics() : cluster();
  }

  public Optional<MemberResponse> member(String node) {
    return cluster().members().stream()
        .filter(member -> member.httpAddress().equals(node))
        .findFirst();
  }

  public CompletionStage<ClusterCounters> snapshot(Sender user) {
    return poller.observe(user).thenApply(gathered -> sum(gathered, user));
  }

  /**
   * The latest aggregate. Most viewers can share it, because they refresh at the same time and have
   * the same access.
   */
  private record Summed(Gathered<Observation> of, Caller caller, ClusterCounters snapshot) {
    @SuppressWarnings(
        "ReferenceEquality") // compares by identity; comparing 10,000 topics would be slower
    boolean isOf(Gathered<Observation> gathered, Caller viewer) {
      return caller.equals(viewer)
          && of.problems().equals(gathered.problems())
          && of.answers().keySet().equals(gathered.answers().keySet())
          && of.answers().entrySet().stream()
              .allMatch(
                  each -> each.getValue().now() == gathered.answers().get(each.getKey()).now());
    }
  }

  private ClusterCounters sum(Gathered<Observation> gathered, Sender user) {
    long rows =
        gathered.answers().values().stream()
            .flatMap(seen -> seen.now().topics().stream())
            .mapToLong(topic -> 1L + topic.channels().size())
            .sum();
    user.memory().take(rows * ROW_BYTES);
    Summed last = summed.get();
    if (last != null && last.isOf(gathered, user.caller())) {
      return last.snapshot();
    }
    ClusterCounters snapshot =
        ClusterCounters.of(gathered, user::maySee, user.caller().isLimited());
    summed.set(new Summed(gathered, user.caller(), snapshot));
    return snapshot;
  }

  /**
   * The nodes that have a topic. If the lookup service lists none, the topic may be on a lost node.
   */
  public Set<String> possibleNodes(String topic) {
    Set<String> known = nodes.namesWith(topic);
    return known.isEmpty() && nodes.haveOwnTopics() ? lost() : known;
  }

  public Set<String> lost() {
    return cluster().members().stream()
        .filter(member -> member.status().equals("lost"))
        .map(MemberResponse::httpAddress)
        .collect(Collectors.toSet());
  }

  public TopicSum row(ClusterCounters snapshot, String name) {
    return snapshot.topics().stream()
        .filter(each -> each.topic().equals(name))
        .findFirst()
        .orElseThrow(() -> hidden(snapshot, name, name).orElseGet(() -> missing(name)));
  }

  /** The problems that may hide part of a topic. */
  public List<Problem> problemsOf(String topic, List<Problem> problems) {
    Set<String> names = new HashSet<>(nodes.namesWith(topic));
    nodes.of(topic).forEach(node -> names.add(node.name()));
    return problems.stream()
        .filter(each -> each.hasResponded() || names.contains(each.node()))
        .toList();
  }

  /**
   * The error for a topic or channel that may only seem not to exist; empty if nothing hides it.
   */
  public Optional<HttpError> hidden(ClusterCounters snapshot, String topic, String name) {
    return problemsOf(topic, snapshot.problems()).stream()
        .findFirst()
        .map(
            first -> {
              String verb = nodes.namesWith(topic).contains(first.node()) ? "is" : "may be";
              String text =
                  first.hasResponded()
                      ? "%s cannot be shown now; node %s reports: %s"
                      : "%s " + verb + " on node %s, which is not responding: %s";
              return new HttpError(
                  502, Nodes.SILENT, text.formatted(name, first.node(), first.message()));
            });
  }

  /** The error for a topic that no node reports, although nothing is known to hide it. */
  private HttpError missing(String topic) {
    String names = String.join(" or ", possibleNodes(topic));
    if (nodes.topics().contains(topic) && !possibleNodes(topic).isEmpty()) {
      String text = "%s may be on node %s, which is not responding or has not loaded it yet";
      return new HttpError(502, Nodes.SILENT, text.formatted(topic, names));
    }
    return new HttpError(404, "TOPIC_NOT_FOUND");
  }

  /** {@code GET /diagnosis} for all nodes. An unknown name is an error, not a healthy channel. */
  public CompletionStage<Diagnosis.Listing> diagnoses(Sender user) {
    String topic = user.query().find("topic").orElse("");
    String channel = user.query().find("channel").orElse("");
    if (topic.isEmpty() && !channel.isEmpty()) {
      throw HttpError.invalid("channel: must be given with a topic");
    }
    return snapshot(user)
        .thenApply(
            snapshot -> {
              boolean hasAll =
                  snapshot.hasAllNodes()
                      && nodes.hidden().isEmpty()
                      && cluster().unavailableGroups().isEmpty();
              if (hasAll && !topic.isEmpty()) {
                TopicSum found = row(snapshot, topic);
                if (!channel.isEmpty()
                    && found.channels().stream().noneMatch(it -> it.channel().equals(channel))) {
                  throw new HttpError(404, "CHANNEL_NOT_FOUND");
                }
              }
              List<Diagnosis> diagnoses = diagnoses(snapshot, topic, channel);
              return new Diagnosis.Listing(
                  diagnoses, hasAll && diagnoses.stream().allMatch(Diagnosis::isComplete));
            });
  }

  /** The diagnoses of a channel, a topic or the cluster; an empty name selects all. */
  public List<Diagnosis> diagnoses(ClusterCounters snapshot, String topic, String channel) {
    return Diagnosis.of(
        states(snapshot, row -> row.isSelectedBy(topic, channel)), NodeClock.instant());
  }

  public List<ChannelState> states(ClusterCounters snapshot, Predicate<ChannelSum> isSelected) {
    return snapshot.states(isSelected, nodes.names(), !nodes.hidden().isEmpty());
  }
}
