package io.herald.multijvm.simulation;

import akka.actor.Address;
import io.herald.config.Endpoint;
import io.herald.multijvm.raft.RaftNetwork;
import io.herald.multijvm.simulation.SimulatedSockets.Wire;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.persistence.archive.SimulatedArchive;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** What the simulated nodes share: the links between them, Raft and the archive. */
public final class World {
  public final Simulation simulation;
  public final Optional<RaftNetwork> raft;
  public final Leaders leaders = new Leaders();

  /** The divisor of all sizes, so that a few kilobytes fill a segment or the disk. */
  public final int scale;

  /** Receives each record of a topic, manifest or cursor just before it is written. */
  public Consumer<Object> onStored = record -> {};

  /** Runs when a node has read a batch that a leader had compressed. */
  public Runnable onCompressedBatch = () -> {};

  /** Returns the record to store instead, which must have the same class. */
  public UnaryOperator<Object> beforeStoring = record -> record;

  /** How long a node may pause between the steps of a backup, as if its store were large. */
  public int captureMillis;

  /** Runs when a backup finds that retention has interfered with its capture. */
  public Runnable onRepeatedCapture = () -> {};

  public final LateRequests lateRequests = new LateRequests();

  final SimulatedArchive.Bucket bucket;
  final List<SimulatedNode> running = new ArrayList<>();
  private final Map<List<SimulatedNode>, Link> links = new HashMap<>();
  private final List<Cut> cuts = new ArrayList<>(); // once for each fault that causes it
  private final List<Integer> muted = new ArrayList<>(); // once for each fault
  private int resetPercent;
  private int delayMillis;

  /** The loss of all messages from one node to another, which are given by their indexes. */
  public record Cut(int from, int to) {}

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
    this.raft = nodes == 1 ? Optional.empty() : Optional.of(new RaftNetwork(simulation));
  }

  /** The cluster address of a node. A host name would be looked up in the real DNS. */
  public static Endpoint endpoint(int node) {
    return new Endpoint("10.0.0." + node, 1);
  }

  /** Cuts links on the cluster port and the Raft port, and returns the task that repairs them. */
  public Runnable cut(List<Cut> added) {
    List<Cut> unrepaired = new ArrayList<>(added);
    cuts.addAll(added);
    updateRaft();
    return () -> {
      unrepaired.forEach(cuts::remove);
      unrepaired.clear();
      updateRaft();
    };
  }

  /**
   * Degrades all links on both ports; zeros end that.
   *
   * @param percent the percentage of messages at which a link resets, and loses a few
   * @param millis the longest extra delay of a message
   */
  public void degrade(int percent, int millis) {
    resetPercent = percent;
    delayMillis = millis;
    updateRaft();
  }

  /**
   * Drops only the heartbeats to and from a node, which have their own connection. Returns the task
   * that ends this.
   */
  public Runnable mute(int node) {
    List<Integer> unrepaired = new ArrayList<>(List.of(node));
    muted.add(node);
    return () -> {
      unrepaired.forEach(muted::remove);
      unrepaired.clear();
    };
  }

  boolean isMuted(SimulatedNode node) {
    return muted.contains(node.index);
  }

  private void updateRaft() {
    raft.ifPresent(this::update);
  }

  private void update(RaftNetwork network) {
    network.heal();
    cuts.forEach(each -> network.cut(endpoint(each.from()), endpoint(each.to())));
    network.resetPercent(resetPercent);
    network.delay(TimeUnit.MILLISECONDS.toNanos(delayMillis));
  }

  boolean carries(SimulatedNode from, SimulatedNode to) {
    return cuts.isEmpty() || !cuts.contains(new Cut(from.index, to.index));
  }

  /** Runs a task on the node at an address, unless the link loses it. */
  void send(SimulatedNode from, Address address, Consumer<SimulatedNode> arrival) {
    for (SimulatedNode to : running) {
      if (to.address.equals(address) && carries(from, to)) {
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
