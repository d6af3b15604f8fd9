package io.herald.persistence.replicated.raft;

import io.herald.config.Endpoint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * Calls to other nodes over the links that Raft uses. They need no quorum, and work even before the
 * nodes share a cluster. Nodes are identified by their cluster addresses. Thread-safe.
 */
public interface PeerCalls {
  /** What a call is about. */
  enum Kind {
    STATUS,
    ADMIN,
    BACKUP,
    /** A query to the node's replica of a group. */
    REPLICA,
    PROBE
  }

  /** Handles the calls of other nodes, each on its own thread. */
  interface Service {
    /** May block. The caller gets an IOException with the text of any exception. */
    ByteBuffer answer(Kind kind, ByteBuffer request) throws IOException;
  }

  /**
   * Calls a node and waits for its response. The node may handle the request twice, and may handle
   * it after this call has failed.
   *
   * @param isWorthWaiting polled a few times a second on another thread, and may block; if it
   *     returns false, the call fails
   * @throws java.net.ConnectException if nothing listens on the node's port
   */
  ByteBuffer call(
      Endpoint node, Kind kind, ByteBuffer request, Duration limit, BooleanSupplier isWorthWaiting)
      throws IOException;

  /** The nodes that have closed or reset a connection since the last call of this method. */
  Set<Endpoint> takeBroken();

  /**
   * The nodes whose links count as cut; callers may change this set. All calls and Raft requests to
   * and from these nodes fail, except probes.
   */
  Set<Endpoint> cutLinks();

  /** The size of the largest packet that this machine's network interfaces send, in bytes. */
  int packetBytes();

  /** Describes the addresses that currently resolve to the wrong node; empty if there are none. */
  Optional<String> misdirected();
}
