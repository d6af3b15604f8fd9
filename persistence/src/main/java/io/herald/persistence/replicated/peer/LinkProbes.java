package io.herald.persistence.replicated.peer;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Latencies;
import io.herald.persistence.replicated.membership.Latencies.RoundTrip;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Probes each other member with a full-size packet, which the member echoes. That measures the
 * round trip, and the response carries the member's own {@link Latencies}.
 *
 * <p>A link that loses only large packets, as with a wrong MTU, passes heartbeats and votes but no
 * entries. <b>Such a link is treated as cut,</b> so that Raft and the {@code LeaderPolicy} handle
 * it like any other network partition. It is detected when small probes keep overtaking a full-size
 * probe, which neither a slow link nor a paused node would cause. Thread-safe.
 */
public final class LinkProbes {
  private static final Logger LOG = LoggerFactory.getLogger(LinkProbes.class);

  /** The number of one-second rounds between probes, unless a node requests a measurement. */
  static final int ROUTINE_ROUNDS = 10;

  /**
   * A full-size probe counts as lost once this many later, small probes have returned and {@code
   * LOST_AFTER_MILLIS} have passed.
   */
  static final int OVERTAKEN_MAX = 12;

  /** Long enough for TCP to have retransmitted the probe several times. */
  private static final long LOST_AFTER_MILLIS = 3000;

  /**
   * The size of a load probe. Its round trip takes 0.4 s at 10 Mbit/s, and a few milliseconds in a
   * data center.
   */
  private static final int LOAD_BYTES = 256 << 10;

  /**
   * A link's round-trip time is the maximum of this many samples, because queues fill and drain.
   */
  private static final int SAMPLES = 3;

  /** What a node asks the other nodes to measure, in ascending order of cost. */
  public enum Request {
    NOTHING,
    /** Measure round-trip times now, without extra load. */
    ROUND_TRIPS,
    /**
     * Measure round-trip times with large probes. A leader's links may be slow only because they
     * carry its Raft traffic, so the other nodes' links must also be under load for a fair
     * comparison.
     */
    LOADED_ROUND_TRIPS
  }

  /** A probe request. The response echoes its padding. */
  private record Probe(Endpoint from, Request request, String padding) {}

  private record Echo(Latencies latencies, String padding) {}

  /** Recent round-trip times to a peer in ms, newest first, and the latencies that it reported. */
  private record Measurement(List<Long> samples, Latencies latencies) {
    Measurement then(Measurement next) {
      var all = Stream.concat(next.samples.stream(), samples.stream());
      return new Measurement(all.limit(SAMPLES).toList(), next.latencies);
    }
  }

  private final PeerCalls calls;
  private final TaskThreads threads;
  private final int packetBytes;
  private final Map<Endpoint, Measurement> measurements = new ConcurrentHashMap<>();
  private final Map<Endpoint, Long> pendingSinceNanos = new ConcurrentHashMap<>();
  private final Map<Endpoint, Request> requests = new ConcurrentHashMap<>(); // since the last round
  private final AtomicInteger rounds = new AtomicInteger();

  public LinkProbes(PeerCalls calls, TaskThreads threads) {
    this.calls = calls;
    this.threads = threads;
    this.packetBytes = calls.packetBytes();
  }

  /** Random padding, which cannot be compressed much in transit. */
  private static String padding(int bytes) {
    var letters = new StringBuilder(bytes);
    ThreadLocalRandom.current().ints(bytes, 'a', 'z').forEach(letters::appendCodePoint);
    return letters.toString();
  }

  /** The latencies of this node, and of each peer that has answered the latest probe sent to it. */
  public Map<Endpoint, Latencies> reports(Endpoint self) {
    Map<Endpoint, Latencies> all = new HashMap<>();
    measurements.forEach((node, last) -> all.put(node, last.latencies()));
    all.put(self, latencies());
    return all;
  }

  /** This node's latencies. A pending probe counts as a round trip of at least its current age. */
  private Latencies latencies() {
    long now = NodeClock.monotonicNanos();
    List<RoundTrip> roundTrips = new ArrayList<>();
    measurements.forEach(
        (node, measured) -> {
          long pendingMillis =
              TimeUnit.NANOSECONDS.toMillis(now - pendingSinceNanos.getOrDefault(node, now));
          roundTrips.add(
              new RoundTrip(node, Math.max(pendingMillis, Collections.max(measured.samples()))));
        });
    return new Latencies(roundTrips);
  }

  /**
   * Sends the probes that are due. Call it once a second. Does not block.
   *
   * @param peers the nodes that share a group with this one
   * @param own what this node asks the peers to measure
   */
  public void round(Endpoint self, Set<Endpoint> peers, Request own) {
    measurements.keySet().retainAll(peers);
    calls.cutLinks().retainAll(peers);
    Map<Endpoint, Request> received = Map.copyOf(requests);
    requests.keySet().removeAll(received.keySet());
    boolean isRoutine = rounds.getAndIncrement() % ROUTINE_ROUNDS == 0;
    boolean isDue = isRoutine || own != Request.NOTHING || !received.isEmpty();
    for (Endpoint node : peers) {
      boolean isCut = calls.cutLinks().contains(node);
      if ((isDue || isCut)
          && pendingSinceNanos.putIfAbsent(node, NodeClock.monotonicNanos()) == null) {
        int bytes = isCut ? packetBytes : probeBytes(node, own, received);
        var unused =
            threads
                .async(() -> measure(node, new Probe(self, own, padding(bytes))))
                .whenComplete((result, failure) -> onMeasured(node, result));
      }
    }
  }

  /**
   * The size of the next probe, in bytes. A node that requests a measurement under load sends
   * smaller probes than its peers, because Raft traffic already puts load on its links.
   */
  private int probeBytes(Endpoint node, Request own, Map<Endpoint, Request> received) {
    if (received.containsValue(Request.LOADED_ROUND_TRIPS) && !received.containsKey(node)) {
      return LOAD_BYTES;
    }
    return own == Request.LOADED_ROUND_TRIPS ? LOAD_BYTES / 4 : packetBytes;
  }

  /** Records the result of a probe; {@code result} is null if the probe has failed. */
  private void onMeasured(Endpoint node, Measurement result) {
    if (result == null) {
      measurements.remove(node);
    } else {
      measurements.merge(node, result, Measurement::then);
    }
    pendingSinceNanos.remove(node);
  }

  private Measurement measure(Endpoint node, Probe probe) throws IOException {
    ByteBuffer request = encode(probe);
    long begun = NodeClock.monotonicNanos();
    var overtaken = new AtomicInteger();
    var isLost = new AtomicBoolean();
    BooleanSupplier isWorthWaiting =
        () -> {
          if (!answersSmallProbe(node)) {
            return false;
          }
          isLost.set(
              overtaken.incrementAndGet() >= OVERTAKEN_MAX
                  && millisSince(begun) >= LOST_AFTER_MILLIS);
          return !isLost.get();
        };
    try {
      ByteBuffer echo =
          calls.call(node, PeerCalls.Kind.PROBE, request, Timeouts.RAFT_SLOW_CALL, isWorthWaiting);
      var roundTrip = List.of(millisSince(begun));
      if (calls.cutLinks().remove(node)) {
        LOG.info("The link to {} carries large packets again", node);
      }
      return new Measurement(roundTrip, Json.read(echo, Echo.class).latencies());
    } catch (IOException failure) {
      Measurement former = measurements.get(node);
      if (isLost.get() && probe.padding().length() == packetBytes) {
        cut(node);
      } else if (isLost.get() && former != null) { // a large probe may just be slow
        return new Measurement(List.of(millisSince(begun)), former.latencies());
      }
      throw failure;
    }
  }

  private void cut(Endpoint node) {
    if (calls.cutLinks().add(node)) {
      LOG.warn(
          "The link to {} carries small packets, but loses those of {} bytes."
              + " Herald treats it as cut until they arrive again."
              + " Check the MTU of both machines and of the network between them",
          node,
          packetBytes);
    }
  }

  private static long millisSince(long nanos) {
    return TimeUnit.NANOSECONDS.toMillis(NodeClock.monotonicNanos() - nanos);
  }

  private boolean answersSmallProbe(Endpoint node) {
    try {
      var unused =
          calls.call(
              node, PeerCalls.Kind.PROBE, ByteBuffer.allocate(0), Timeouts.RAFT_CALL, () -> true);
      return true;
    } catch (IOException silent) {
      return false;
    }
  }

  /** Responds to another node's probe. A small probe and its response are empty. */
  public ByteBuffer answer(ByteBuffer request) throws IOException {
    if (!request.hasRemaining()) {
      return request;
    }
    Probe probe = Json.read(request, Probe.class);
    if (probe.request() != Request.NOTHING) {
      requests.put(probe.from(), probe.request());
    }
    return encode(new Echo(latencies(), probe.padding()));
  }

  private static ByteBuffer encode(Object record) {
    return ByteBuffer.wrap(Json.write(record));
  }
}
