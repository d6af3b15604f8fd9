package io.herald.multijvm.simulation;

import akka.Done;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.multijvm.simulation.Simulation.Host;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.LongConsumer;

/**
 * Watches when the brokers are elected and resign. Those are the times at which topics move: later
 * than Raft's elections, and also in a transfer that fails.
 */
public final class Leaders {
  private static final long TICK_NANOS = 100_000_000;

  /** Receives the time since which a shard's topics have been stopping, moving or starting. */
  public LongConsumer onMove = sinceNanos -> {};

  /** Receives the time at which a leader was replaced, ten times a second until it has stopped. */
  public LongConsumer onStaleLeader = sinceNanos -> {};

  private final Host observer = Host.running();
  private final List<Tenure> tenures = new ArrayList<>();
  private final Map<Integer, Long> vacantSince = new HashMap<>();

  /** Lasts from an election until the shard's topics have stopped. */
  private record Tenure(SimulatedNode node, int shard, long epoch) {}

  Leaders() {}

  /** Asks a shard's leader to hand over to a random node, as the balancer would. */
  public void transfer(int shard) {
    int to = observer.simulation().random().nextInt(3);
    for (Tenure each : tenures) {
      if (each.shard() == shard) {
        each.node().transfer(shard, World.endpoint(to));
      }
    }
  }

  /** Returns the leadership for a node's broker. */
  Leadership watch(SimulatedNode node, Leadership real) {
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          if (method.getName().equals("listen")) {
            arguments[0] = new Spy(node, (Leadership.Listener) arguments[0], real);
          }
          try {
            return method.invoke(real, arguments);
          } catch (InvocationTargetException failure) {
            throw failure.getCause();
          }
        };
    return (Leadership)
        Proxy.newProxyInstance(
            getClass().getClassLoader(), new Class<?>[] {Leadership.class}, handler);
  }

  void onExit(SimulatedNode node) {
    tenures.stream().filter(each -> each.node() == node).toList().forEach(this::end);
  }

  private void begin(Tenure next) {
    long now = observer.nanos();
    onMove.accept(vacantSince.getOrDefault(next.shard(), now));
    vacantSince.remove(next.shard());
    for (Tenure other : tenures) {
      if (other.shard() == next.shard()) {
        reportStale(other.epoch() < next.epoch() ? other : next, now);
      }
    }
    tenures.add(next);
  }

  private void reportStale(Tenure stale, long sinceNanos) {
    onStaleLeader.accept(sinceNanos);
    observer.after(
        TICK_NANOS,
        () -> {
          if (tenures.contains(stale)) {
            reportStale(stale, sinceNanos);
          }
        });
  }

  private void vacate(Tenure tenure) {
    if (tenures.stream()
        .noneMatch(other -> other.shard() == tenure.shard() && other.epoch() > tenure.epoch())) {
      vacantSince.putIfAbsent(tenure.shard(), observer.nanos());
    }
    onMove.accept(vacantSince.getOrDefault(tenure.shard(), observer.nanos()));
  }

  private void end(Tenure tenure) {
    vacate(tenure);
    tenures.remove(tenure);
  }

  private final class Spy implements Leadership.Listener {
    private final SimulatedNode node;
    private final Leadership.Listener broker;
    private final Leadership leadership;
    private final Map<Integer, Tenure> held = new HashMap<>();

    Spy(SimulatedNode node, Leadership.Listener broker, Leadership leadership) {
      this.node = node;
      this.broker = broker;
      this.leadership = leadership;
    }

    @Override
    public void elected(int shard, LeaderEpoch leaderEpoch) {
      if (leadership.mayHaveTopics(shard)) {
        held.put(shard, new Tenure(node, shard, leaderEpoch.epoch()));
        begin(held.get(shard));
      }
      broker.elected(shard, leaderEpoch);
    }

    @Override
    public CompletionStage<Done> resigned(int shard) {
      Tenure tenure = held.remove(shard);
      if (tenure == null) {
        return broker.resigned(shard);
      }
      vacate(tenure);
      return broker.resigned(shard).whenComplete((done, never) -> end(tenure));
    }

    @Override
    public CompletionStage<Done> prepareTransfer(int shard) {
      return broker.prepareTransfer(shard);
    }

    @Override
    public void shardsChanged() {
      broker.shardsChanged();
    }

    @Override
    public void leaderChanged(int shard) {
      broker.leaderChanged(shard);
    }
  }
}
