package io.herald.node.tls;

import akka.actor.ActorRef;
import akka.actor.ActorSystem;
import akka.actor.Address;
import akka.actor.PoisonPill;
import akka.remote.BoundAddressesExtension;
import akka.stream.BoundedSourceQueue;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import akka.stream.javadsl.Tcp;
import akka.util.ByteString;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;

/**
 * Relays one connection from the cluster port to the gossip actor system, so that gossip needs no
 * extra port in firewalls and NAT. Artery sends data in only one direction on each connection. When
 * the incoming or the relayed connection ends, so does the other, and the sender reconnects.
 *
 * <pre>
 *   other node ── TLS, ALPN "herald-gossip" ─► cluster port ── TLS ─► 127.0.0.1, any free port
 * </pre>
 */
public final class GossipRelay {
  public static final String PROTOCOL = "herald-gossip";

  /** The maximum number of queued TLS records, each of up to 16 KiB. */
  private static final int RECORDS_MAX = 512;

  private final BoundedSourceQueue<ByteString> records;

  /** Connects to the gossip system; {@code incoming} is the actor of the accepted connection. */
  GossipRelay(ActorRef incoming, ActorSystem gossip, Supplier<SSLEngine> clientEngines) {
    Address bound = BoundAddressesExtension.get(gossip).boundAddresses().head()._2().head();
    var target =
        new InetSocketAddress(bound.getHost().orElseThrow(), bound.getPort().orElseThrow());
    var running =
        Source.<ByteString>queue(RECORDS_MAX)
            .watch(incoming)
            .via(Tcp.get(gossip).outgoingConnectionWithTls(target, clientEngines))
            .toMat(Sink.ignore(), Keep.both())
            .run(gossip);
    records = running.first();
    var unused =
        running
            .second()
            .whenCompleteAsync(
                (done, failure) -> incoming.tell(PoisonPill.getInstance(), ActorRef.noSender()),
                Runnable::run);
  }

  /** Forwards decrypted data. If the result is false, the caller must close its connection. */
  boolean offer(ByteBuffer plaintext) {
    return records.offer(ByteString.fromByteBuffer(plaintext)).isEnqueued();
  }
}
