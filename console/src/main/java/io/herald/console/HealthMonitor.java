package io.herald.console;

import io.herald.cluster.runtime.Timeouts;
import io.herald.console.HealthAlerts.Alert;
import io.herald.http.cluster.ClusterCounters;
import io.herald.http.cluster.ClusterState;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Sender;
import io.herald.http.diagnosis.ChannelWarning;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.response.ClusterResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The current {@link HealthAlerts}, with what one snapshot cannot show: how long each has lasted,
 * and the result of the latest consistency check. Thread-safe.
 */
final class HealthMonitor {
  private static final Duration CHECK_EVERY = Duration.ofMinutes(10);

  /**
   * The latest comparison of published messages with finished and waiting ones.
   *
   * @param unbalanced topics in which messages are missing
   */
  private record CheckResult(Instant at, List<String> unbalanced) {
    static final CheckResult NONE = new CheckResult(Instant.MIN, List.of());
  }

  private final Nodes nodes;
  private final ClusterState state;
  private final AlertAges ages = new AlertAges();
  private final AtomicReference<CheckResult> lastCheck = new AtomicReference<>(CheckResult.NONE);

  HealthMonitor(Nodes nodes, ClusterState state) {
    this.state = state;
    this.nodes = nodes;
  }

  /** The alerts that the user may see. */
  List<Alert> alerts(ClusterCounters snapshot, ClusterResponse members, Sender user) {
    Instant now = Instant.now();
    List<ChannelWarning> warnings = ChannelWarning.of(state.states(snapshot, any -> true), now);
    List<Alert> found = HealthAlerts.of(snapshot, members, unbalanced(user), warnings);
    return user.caller().isLimited()
        ? found
        : ages.addTo(found, now); // only an unrestricted caller sees all alerts
  }

  /**
   * Periodically runs the nodes' consistency check while a page is open. Returns the latest result
   * without waiting for the next one.
   */
  private List<String> unbalanced(Sender user) {
    CheckResult last = lastCheck.get();
    Instant now = Instant.now();
    if (last.at().isBefore(now.minus(CHECK_EVERY))
        && !user.caller().isLimited()
        && !user.caller().isGuest() // the nodes would reject the check
        && lastCheck.compareAndSet(last, new CheckResult(now, last.unbalanced()))) {
      String target = MonitorOperations.VERIFY.target("idle=false");
      nodes
          .gather(
              user,
              nodes.heralds(),
              node -> nodes.ask(node, user.detached(), "GET", target, Timeouts.CLIENT_REQUEST))
          .thenAccept(gathered -> lastCheck.set(new CheckResult(now, unbalanced(gathered))));
    }
    return last.unbalanced().stream().filter(user::maySee).toList();
  }

  private static List<String> unbalanced(Gathered<Nodes.Reply> verified) {
    return verified.answers().values().stream()
        .filter(Nodes.Reply::isOk)
        .flatMap(reply -> reply.json().path("topics").valueStream())
        .filter(topic -> topic.findValues("differences").stream().anyMatch(list -> !list.isEmpty()))
        .map(topic -> topic.path("topic").asText())
        .distinct()
        .toList();
  }
}
