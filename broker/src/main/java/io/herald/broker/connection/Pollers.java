package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Attributes the requests on a node to HTTP consumers. A connection does not identify a consumer,
 * because scripts reconnect and pools rotate. A request therefore belongs to a known consumer with
 * the same host and user agent, unless all of those have a request running. Thread-safe.
 */
final class Pollers {
  /** The consumers of one channel that have the same host and user agent. */
  private record Group(TopicName topic, ChannelName channel, ClientIdentity identity) {}

  /**
   * A subscription with nothing in flight. It represents its consumer until the next request
   * replaces it, so the channel keeps what it has read ahead, and statistics list the consumer.
   *
   * @param partitions the number of partitions in which it has found the channel
   */
  record Idle(int partitions, ActorRef<ConnectionMessage> subscription) {}

  /** By group, the consumers that have no request running; the most recently active is last. */
  private final Map<Group, List<Poller>> free = new HashMap<>();

  /** One HTTP consumer. It exists for as long as one of its requests is subscribed. */
  final class Poller {
    private final Group group;
    private final ClientStats first; // of its first request
    private String connection; // the remote address and port of its latest request
    private int subscriptions;
    private Idle idle; // null if there is none

    /**
     * Whether its next request must wait for all partitions, because one has wanted the previous
     * request for a message that must go alone, or has replied too late to take part in it.
     */
    final AtomicBoolean mustWaitForAll = new AtomicBoolean();

    private Poller(Group group, ClientStats first) {
      this.group = group;
      this.first = first;
    }

    /** New counters for a request, which statistics add to those of its other requests. */
    ClientStats newStats() {
      return first.withoutCounts();
    }

    /** Records that the running request has its response. */
    void responded() {
      synchronized (Pollers.this) {
        free.computeIfAbsent(group, any -> new ArrayList<>()).add(this);
      }
    }

    /** Replaces the idle subscription, and returns the previous one, which the caller must stop. */
    Optional<Idle> replaceIdle(Optional<Idle> next) {
      synchronized (Pollers.this) {
        Optional<Idle> previous = Optional.ofNullable(idle);
        idle = next.orElse(null);
        return previous;
      }
    }

    /** Records the end of a request's subscription; call {@link #responded} first. */
    void unsubscribed(ActorRef<ConnectionMessage> subscription) {
      synchronized (Pollers.this) {
        if (idle != null && idle.subscription.equals(subscription)) {
          idle = null;
        }
        if (--subscriptions == 0) {
          var unused = take(group, free.get(group).lastIndexOf(this));
        }
      }
    }
  }

  /**
   * Returns the consumer of a new request. It prefers the one that last used the connection, and
   * then the most recently active, so that consumers that are no longer needed expire.
   */
  synchronized Poller begin(TopicName topic, ChannelName channel, ClientStats client) {
    Group group = new Group(topic, channel, client.identity());
    List<Poller> candidates = free.getOrDefault(group, List.of());
    int own = candidates.size() - 1;
    while (own >= 0 && !candidates.get(own).connection.equals(client.remoteAddress())) {
      own--;
    }
    Poller poller =
        candidates.isEmpty()
            ? new Poller(group, client)
            : take(group, own >= 0 ? own : candidates.size() - 1);
    poller.connection = client.remoteAddress();
    poller.subscriptions++;
    return poller;
  }

  private Poller take(Group group, int index) {
    List<Poller> candidates = free.get(group);
    Poller taken = candidates.remove(index);
    if (candidates.isEmpty()) {
      free.remove(group);
    }
    return taken;
  }

  /** The number of consumers that are between two requests and have an idle subscription. */
  synchronized long idleCount() {
    return free.values().stream().flatMap(List::stream).filter(each -> each.idle != null).count();
  }
}
