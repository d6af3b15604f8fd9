package io.herald.broker.connection;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.stats.ClientIdentity;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * The subscriptions of a node's HTTP consumers that are between two requests. Each represents its
 * consumer until the next request replaces it, so the channel keeps what it has read ahead, and
 * statistics list each consumer once. Thread-safe.
 */
final class IdlePolls {
  /** The consumers of one channel that only their connections tell apart. */
  record Group(TopicName topic, ChannelName channel, ClientIdentity identity) {}

  /**
   * A subscription with nothing in flight.
   *
   * @param address the remote address and port of its request
   * @param partitions the number of partitions in which it has found the channel
   */
  record Idle(
      Group group,
      String address,
      BooleanSupplier isDisconnected,
      int partitions,
      ActorRef<ConnectionMessage> consumer) {}

  private final Map<Group, Map<String, Idle>> groups = new HashMap<>(); // then by address

  /** Adds a subscription, and returns the one of the same connection that it makes redundant. */
  synchronized Optional<Idle> add(Idle idle) {
    return Optional.ofNullable(
        groups.computeIfAbsent(idle.group, any -> new LinkedHashMap<>()).put(idle.address, idle));
  }

  synchronized void remove(Idle idle) {
    Map<String, Idle> byAddress = groups.get(idle.group);
    if (byAddress != null && byAddress.remove(idle.address, idle) && byAddress.isEmpty()) {
      groups.remove(idle.group);
    }
  }

  synchronized boolean isEmpty() {
    return groups.isEmpty();
  }

  /**
   * Removes the subscription that a new request replaces: that of its own connection or, because
   * scripts reconnect for each request, one whose connection is closed.
   */
  synchronized Optional<Idle> take(Group group, String address) {
    Map<String, Idle> byAddress = groups.getOrDefault(group, Map.of());
    Optional<Idle> taken =
        Optional.ofNullable(byAddress.get(address))
            .or(
                () ->
                    byAddress.values().stream()
                        .filter(each -> each.isDisconnected.getAsBoolean())
                        .findFirst());
    taken.ifPresent(this::remove);
    return taken;
  }
}
