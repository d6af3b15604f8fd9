package io.herald.multijvm.simulation;

import akka.actor.Address;
import io.herald.multijvm.simulation.SimulatedSockets.Wire;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.archive.SimulatedArchive;
import io.herald.persistence.replicated.SimulatedRaft;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** What the simulated nodes share: the links between them, Raft and the archive. */
public final class World {
  public final Simulation simulation;
  public final Optional<SimulatedRaft> raft;

  /** The divisor of all sizes, so that a few kilobytes fill a segment or the disk. */
  public final int scale;

  /** The nodes that cannot reach the others, by index. */
  public final Set<Integer> isolated = new HashSet<>();

  /** The percentage of messages between nodes at which a link resets, and loses a few. */
  public int resetPercent;

  /** The longest extra delay of a message between nodes. */
  public int delayMillis;

  /** Receives each record of a topic, manifest or cursor just before it is written. */
  public Consumer<Object> onStored = record -> {};

  /** Returns the record to store instead, which must have the same class. */
  public UnaryOperator<Object> beforeStoring = record -> record;

  public final LateRequests lateRequests = new LateRequests();

  final SimulatedArchive.Bucket bucket;
  final List<SimulatedNode> running = new ArrayList<>();
  private final Map<List<SimulatedNode>, Link> links = new HashMap<>();

  private static final class Link {
    final Wire wire;
    long downUntil;

    Link(Host to) {
      wire = new Wire(to);
    }
  }

  /** Creates a world; a single node has the embedded store, and several have the replicated one. */
  public World(Simulation simulation, int nodes, int scale, SimulatedArchive.Bucket bucket) {
    this.simulation = simulation;
    this.scale = scale;
    this.bucket = bucket;
    this.raft = nodes == 1 ? Optional.empty() : Optional.of(new SimulatedRaft(nodes, isolated));
  }

  boolean areConnected(SimulatedNode one, SimulatedNode other) {
    return !isolated.contains(one.index) && !isolated.contains(other.index);
  }

  /** Runs a task on the node at an address, unless the link loses it. */
  void send(SimulatedNode from, Address address, Consumer<SimulatedNode> arrival) {
    for (SimulatedNode to : running) {
      if (to.address.equals(address) && areConnected(from, to)) {
        Link link = links.computeIfAbsent(List.of(from, to), any -> new Link(to.host));
        if (resetPercent > 0 && simulation.random().nextInt(100) < resetPercent) {
          link.downUntil = simulation.nanos() + 1 + simulation.oneOf(0, 1, 500) * 1_000_000L;
        }
        if (simulation.nanos() >= link.downUntil) {
          long delay = simulation.random().nextLong(1 + delayMillis * 1_000_000L);
          link.wire.send(delay, () -> arrival.accept(to));
        }
      }
    }
  }
}
