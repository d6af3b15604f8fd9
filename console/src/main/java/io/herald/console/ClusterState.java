package io.herald.console;

import io.herald.broker.auth.Caller;
import io.herald.console.CounterPoller.Observation;
import io.herald.console.Nodes.Gathered;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/** The members and counters of the cluster, as far as a user may see them. Thread-safe. */
final class ClusterState {
  /** Heap for one topic or channel, which a view retains while it waits for other responses. */
  static final int ROW_BYTES = 256;

  private final CounterPoller poller;
  private final Supplier<ClusterResponse> cluster;
  private final AtomicReference<Summed> summed = new AtomicReference<>();

  ClusterState(CounterPoller poller, Supplier<ClusterResponse> cluster) {
    this.poller = poller;
    this.cluster = cluster;
  }

  /** Ignores the user's permissions. */
  ClusterResponse cluster() {
    return cluster.get();
  }

  ClusterResponse clusterFor(ConsoleUser user) {
    return user.caller().isLimited() ? cluster.get().withoutTopics() : cluster.get();
  }

  Optional<MemberResponse> member(String node) {
    return cluster.get().members().stream()
        .filter(member -> member.httpAddress().equals(node))
        .findFirst();
  }

  CompletionStage<ClusterCounters> snapshot(ConsoleUser user) {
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

  private ClusterCounters sum(Gathered<Observation> gathered, ConsoleUser user) {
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
}
