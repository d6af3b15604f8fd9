package io.herald.broker.channel;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.Subscriber;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.LedgerView.MessageState;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.cursor.Lease;
import io.herald.protocol.message.Headers;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;

/**
 * Keeps the jobs of HTTP consumers in flight when a node stops or the channel moves, if the channel
 * has {@code max-in-flight}. Such a consumer has no connection whose end would stop its job, so a
 * redelivery would exceed the limit. Runs in its {@link Channel}.
 */
final class Leases {
  /** This many fit in one write of every store. Further messages are redelivered. */
  private static final int STORED_MAX = 50_000;

  private final ChannelLedger ledger;
  private final ActorRef<ConnectionMessage> ignored;
  private final Set<Long> detached = new HashSet<>(); // consumers whose request has no actor
  private boolean isOn;

  Leases(ChannelLedger ledger, ActorRef<ConnectionMessage> ignored) {
    this.ledger = ledger;
    this.ignored = ignored;
  }

  void configure(int maxInFlight) {
    isOn = maxInFlight > 0;
  }

  /** Whether an HTTP consumer stays in the channel although its node is stopping. */
  boolean keeps(long consumer) {
    return isOn && ledger.inFlightCount(consumer) > 0;
  }

  /** The consumer that takes the place of one that the channel {@link #keeps}. */
  Subscriber detach(Subscriber consumer) {
    detached.add(consumer.id());
    return consumer.at(ignored);
  }

  /** The consumer of a stored lease. */
  Subscriber holder(Lease lease) {
    detached.add(lease.consumer());
    return new Subscriber(
        lease.consumer(),
        ignored,
        new ClientStats("", ClientIdentity.unknown(""), NodeClock.instant()),
        lease.timeoutMillis(),
        Headers.Layout.WITH_KEY,
        HeaderFilter.NONE,
        true,
        false,
        true);
  }

  /** Removes the detached consumers whose messages have all ended. */
  void removeIdle(LongConsumer remove) {
    if (!detached.isEmpty()) {
      List<Long> idle = detached.stream().filter(id -> ledger.inFlightCount(id) == 0).toList();
      idle.forEach(detached::remove);
      idle.forEach(remove::accept);
    }
  }

  /** What to store when the channel stops. */
  List<Lease> current(LongFunction<Subscriber> consumers) {
    List<Lease> leases = new ArrayList<>();
    for (long offset : ledger.view().inFlight(isOn ? STORED_MAX : 0)) {
      MessageState state = ledger.view().at(offset);
      long id = state.consumer();
      if (consumers.apply(id).isPolled()) {
        long timeout = ledger.view().timeoutMillis(id);
        leases.add(new Lease(offset, id, state.sinceMillis(), state.untilMillis(), timeout));
      }
    }
    return leases;
  }
}
