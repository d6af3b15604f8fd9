package io.herald.persistence.replicated.raft.transport;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Json;
import io.herald.persistence.replicated.membership.Latencies;
import io.herald.persistence.replicated.membership.Latencies.RoundTrip;
import io.herald.persistence.replicated.raft.transport.RaftConnections.Kind;
import java.io.IOException;
import java.net.NetworkInterface;
import java.net.SocketException;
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
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.BytesValue;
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

  private static final int ETHERNET_MTU = 1500;
  private static final int JUMBO_MTU = 9216;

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

  private final RaftConnections connections;
  private final int packetBytes = largestPacketBytes();
  private final Map<Endpoint, Measurement> measurements = new ConcurrentHashMap<>();
  private final Map<Endpoint, Long> pendingSinceNanos = new ConcurrentHashMap<>();
  private final Map<Endpoint, Request> requests = new ConcurrentHashMap<>(); // since the last round
  private final AtomicInteger rounds = new AtomicInteger();

  LinkProbes(RaftConnections connections) {
    this.connections = connections;
  }

  private static int largestPacketBytes() {
    int mtu = ETHERNET_MTU;
    try {
      for (NetworkInterface each : Collections.list(NetworkInterface.getNetworkInterfaces())) {
        mtu = each.isUp() && !each.isLoopback() ? Math.max(mtu, each.getMTU()) : mtu;
      }
    } catch (SocketException e) {
      LOG.debug("Cannot read the MTU of the network interfaces", e);
    }
    return Math.min(mtu, JUMBO_MTU);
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
    connections.cutLinks().retainAll(peers);
    Map<Endpoint, Request> received = Map.copyOf(requests);
    requests.keySet().removeAll(received.keySet());
    boolean isRoutine = rounds.getAndIncrement() % ROUTINE_ROUNDS == 0;
    boolean isDue = isRoutine || own != Request.NOTHING || !received.isEmpty();
    for (Endpoint node : peers) {
      boolean isCut = connections.cutLinks().contains(node);
      if ((isDue || isCut)
          && pendingSinceNanos.putIfAbsent(node, NodeClock.monotonicNanos()) == null) {
        int bytes = isCut ? packetBytes : probeBytes(node, own, received);
        var unused =
            connections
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
    BytesValue request = encode(probe);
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
      byte[] echo =
          connections.call(node, Kind.PROBE, request, Timeouts.RAFT_SLOW_CALL, isWorthWaiting);
      var roundTrip = List.of(millisSince(begun));
      if (connections.cutLinks().remove(node)) {
        LOG.info("The link to {} carries large packets again", node);
      }
      return new Measurement(roundTrip, decode(echo, Echo.class).latencies());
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
    if (connections.cutLinks().add(node)) {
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
          connections.call(node, Kind.PROBE, BytesValue.getDefaultInstance(), Timeouts.RAFT_CALL);
      return true;
    } catch (IOException silent) {
      return false;
    }
  }

  /** Responds to another node's probe. A small probe and its response are empty. */
  BytesValue answer(byte[] request) throws IOException {
    if (request.length == 0) {
      return BytesValue.getDefaultInstance();
    }
    Probe probe = decode(request, Probe.class);
    if (probe.request() != Request.NOTHING) {
      requests.put(probe.from(), probe.request());
    }
    return encode(new Echo(latencies(), probe.padding()));
  }

  private static BytesValue encode(Object record) {
    return BytesValue.of(ByteString.copyFrom(Json.write(record)));
  }

  private static <T> T decode(byte[] message, Class<T> type) throws IOException {
    return Json.read(BytesValue.parseFrom(message).getValue().asReadOnlyByteBuffer(), type);
  }
}
