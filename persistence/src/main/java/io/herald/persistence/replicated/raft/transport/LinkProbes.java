package io.herald.persistence.replicated.raft.transport;

import static io.herald.persistence.replicated.raft.transport.RaftConnections.LONG_TIMEOUT;
import static io.herald.persistence.replicated.raft.transport.RaftConnections.RESPONSE_TIMEOUT;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Json;
import io.herald.persistence.replicated.membership.Latencies;
import io.herald.persistence.replicated.raft.transport.RaftConnections.Kind;
import java.io.IOException;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.BytesValue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a full-size packet to each other member and back. That measures the round trip, and the
 * response carries the member's own {@link Latencies}.
 *
 * <p>A link that loses only large packets, as with a wrong MTU, passes heartbeats and votes but no
 * entries. <b>Such a link is treated as cut,</b> so that Raft and the {@code LeaderRanking} handle
 * it like any other partition. The evidence is that small probes keep overtaking a full-size one,
 * which neither a slow link nor a paused node causes. Thread-safe.
 */
public final class LinkProbes {
  private static final Logger LOG = LoggerFactory.getLogger(LinkProbes.class);

  /** The rounds between two probes while nothing is urgent. */
  static final int ROUTINE_ROUNDS = 10;

  /** At most four small probes are sent per second, so TCP has retransmitted several times. */
  static final int OVERTAKEN_MAX = 12;

  private static final int ETHERNET_MTU = 1500;
  private static final int JUMBO_MTU = 9216;

  /**
   * A request, whose padding the response repeats.
   *
   * @param isUrgent whether the sender needs the receiver to measure its own links again
   */
  private record Probe(boolean isUrgent, String padding) {}

  private record Echo(Latencies latencies, String padding) {}

  private record Measurement(long roundTripMillis, Latencies latencies) {}

  private final RaftConnections connections;
  private final String padding = padding();
  private final Map<Endpoint, Measurement> measurements = new ConcurrentHashMap<>();
  private final Set<Endpoint> pending = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean isRequested = new AtomicBoolean();
  private final AtomicInteger rounds = new AtomicInteger();
  private volatile long fsyncMillis;

  LinkProbes(RaftConnections connections) {
    this.connections = connections;
  }

  /** Random letters that fill the largest packet that this machine sends. */
  private static String padding() {
    int mtu = ETHERNET_MTU;
    try {
      for (NetworkInterface each : Collections.list(NetworkInterface.getNetworkInterfaces())) {
        mtu = each.isUp() && !each.isLoopback() ? Math.max(mtu, each.getMTU()) : mtu;
      }
    } catch (SocketException e) {
      LOG.debug("Cannot read the MTU of the network interfaces", e);
    }
    var letters = new StringBuilder();
    ThreadLocalRandom.current()
        .ints(Math.min(mtu, JUMBO_MTU), 'a', 'z')
        .forEach(letters::appendCodePoint);
    return letters.toString();
  }

  /** Sets this node's {@link Latencies#fsyncMillis}. */
  public void reportFsync(long millis) {
    fsyncMillis = millis;
  }

  /** The latencies of this node, and of the nodes that answered their last probe. */
  public Map<Endpoint, Latencies> reports(Endpoint self) {
    Map<Endpoint, Latencies> all = new HashMap<>();
    measurements.forEach((node, last) -> all.put(node, last.latencies()));
    all.put(self, latencies());
    return all;
  }

  private Latencies latencies() {
    return new Latencies(
        fsyncMillis,
        measurements.entrySet().stream()
            .map(link -> new Latencies.RoundTrip(link.getKey(), link.getValue().roundTripMillis()))
            .toList());
  }

  /**
   * Sends the probes that are due. Call it once a second. Does not block.
   *
   * @param peers the nodes that share a group with this one
   * @param isUrgent whether they and this node must all measure their links now
   */
  public void round(Set<Endpoint> peers, boolean isUrgent) {
    measurements.keySet().retainAll(peers);
    connections.cutLinks().retainAll(peers);
    boolean isRoutine = rounds.getAndIncrement() % ROUTINE_ROUNDS == 0;
    boolean isDue = isRequested.getAndSet(false) || isUrgent || isRoutine;
    for (Endpoint node : peers) {
      if ((isDue || connections.cutLinks().contains(node)) && pending.add(node)) {
        var unused =
            connections
                .async(() -> measure(node, isUrgent))
                .whenComplete(
                    (result, failure) -> {
                      measurements.compute(node, (same, former) -> result); // null removes it
                      pending.remove(node);
                    });
      }
    }
  }

  private Measurement measure(Endpoint node, boolean isUrgent) throws IOException {
    BytesValue probe = encode(new Probe(isUrgent, padding));
    var overtaken = new AtomicInteger();
    long begun = System.nanoTime();
    try {
      byte[] echo =
          connections.call(
              node,
              Kind.PROBE,
              probe,
              LONG_TIMEOUT,
              () -> answersSmallProbe(node) && overtaken.incrementAndGet() < OVERTAKEN_MAX);
      long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
      if (connections.cutLinks().remove(node)) {
        LOG.info("The link to {} carries large packets again", node);
      }
      return new Measurement(millis, decode(echo, Echo.class).latencies());
    } catch (IOException failure) {
      if (overtaken.get() >= OVERTAKEN_MAX && connections.cutLinks().add(node)) {
        LOG.warn(
            "The link to {} carries small packets, but loses those of {} bytes. Herald treats it as"
                + " cut until they arrive again. Check the MTU of both machines and of the network"
                + " between them",
            node,
            padding.length());
      }
      throw failure;
    }
  }

  private boolean answersSmallProbe(Endpoint node) {
    try {
      var unused =
          connections.call(node, Kind.PROBE, BytesValue.getDefaultInstance(), RESPONSE_TIMEOUT);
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
    if (probe.isUrgent()) {
      isRequested.set(true);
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
