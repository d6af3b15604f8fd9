package io.herald.persistence.replicated.ratis.transport;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.raft.PeerCalls;
import java.io.IOException;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collections;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.apache.ratis.thirdparty.com.google.protobuf.BytesValue;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Carries {@link PeerCalls} over the connections that Ratis uses. */
public record SocketCalls(RaftConnections connections) implements PeerCalls {
  private static final Logger LOG = LoggerFactory.getLogger(SocketCalls.class);

  private static final int ETHERNET_MTU = 1500;
  private static final int JUMBO_MTU = 9216;

  @Override
  public ByteBuffer call(
      Endpoint node, Kind kind, ByteBuffer request, Duration limit, BooleanSupplier isWorthWaiting)
      throws IOException {
    var wireKind = RaftConnections.Kind.valueOf(kind.name());
    return decode(connections.call(node, wireKind, encode(request), limit, isWorthWaiting));
  }

  /** Handles a request that is not one of Ratis. */
  static MessageLite answer(Service service, RaftConnections.Kind kind, byte[] request)
      throws IOException {
    return encode(service.answer(Kind.valueOf(kind.name()), decode(request)));
  }

  private static BytesValue encode(ByteBuffer message) {
    return BytesValue.of(UnsafeByteOperations.unsafeWrap(message));
  }

  private static ByteBuffer decode(byte[] message) throws IOException {
    return BytesValue.parseFrom(message).getValue().asReadOnlyByteBuffer();
  }

  @Override
  public Set<Endpoint> takeBroken() {
    return connections.takeBroken();
  }

  @Override
  public Set<Endpoint> cutLinks() {
    return connections.cutLinks();
  }

  @Override
  public int packetBytes() {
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

  @Override
  public Optional<String> misdirected() {
    return connections.misdirected();
  }
}
