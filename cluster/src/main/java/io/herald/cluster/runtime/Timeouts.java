package io.herald.cluster.runtime;

import java.time.Duration;

/**
 * The timeouts that must be longer or shorter than a timeout in another file. {@code TimeoutsTest}
 * states each order with its reason.
 *
 * <p>A caller waits longer than the layer below it, so that it receives that layer's specific error
 * instead of a timeout with an unknown outcome. Each arrow points to a shorter timeout:
 *
 * <pre>
 * CLIENT_REQUEST ─► HTTP_REQUEST ─┬► LONG_POLL, HTTP_STEP
 *                                 ├► BROKER_CHANGE ─► DISK_CHANGE
 *                                 └► BROKER_REQUEST ─► TOPIC_REQUEST ─┬► LEADER_WAIT ─► FAILOVER
 *                                                                     └► ARCHIVE_WAIT, audits
 * APPEND ─► SPACE_WAIT, SEND_PERIOD, APPEND_WAIT ─► APPEND_CHECK
 * RAFT_COMMIT ─► RAFT_SLOW_CALL ─► RAFT_CALL
 * LEAVING ─► TRANSFER_PREPARATION + RAFT_FLUSH + RAFT_TRANSFER, LEASE_FLUSH + LEASE_RELEASE
 * </pre>
 */
public final class Timeouts {
  /** How long one step of a node's startup or shutdown may take. */
  public static final Duration START_STEP = Duration.ofMinutes(10);

  // ---- requests

  /** The HTTP server's request timeout. Must equal {@code herald.http.server.request-timeout}. */
  public static final Duration HTTP_REQUEST = Duration.ofSeconds(60);

  /** How long the CLI and the web console wait for the response to a write or search request. */
  public static final Duration CLIENT_REQUEST = HTTP_REQUEST.plusSeconds(5);

  /** The longest long poll or JFR recording that an HTTP client can request. */
  public static final Duration LONG_POLL = HTTP_REQUEST.minusSeconds(10);

  /** The timeout for one step of an HTTP request: waiting for memory, or checking the archive. */
  public static final Duration HTTP_STEP = HTTP_REQUEST.dividedBy(2);

  /** How long a caller waits for the broker to complete a request that changes state. */
  public static final Duration BROKER_CHANGE = HTTP_REQUEST.minusSeconds(5);

  /** Replaces {@link #TOPIC_REQUEST} for changes in the embedded store, whose disk may be slow. */
  public static final Duration DISK_CHANGE = BROKER_CHANGE.minusSeconds(5);

  /** The timeout for a query to the broker, and for a channel's publish of dead letters. */
  public static final Duration BROKER_REQUEST = HTTP_REQUEST.dividedBy(2);

  /** How long the broker waits for a topic and its partitions. */
  public static final Duration TOPIC_REQUEST = BROKER_REQUEST.minusSeconds(5);

  /** How long a request or a dead-letter publish waits for a shard's leader to accept it. */
  public static final Duration LEADER_WAIT = TOPIC_REQUEST.minusSeconds(10);

  /** The time allowed for an election or a failover with the default settings. */
  public static final Duration FAILOVER = LEADER_WAIT.minusSeconds(5);

  /** How long a request may wait for the archive, or spend checking one partition's objects. */
  public static final Duration ARCHIVE_WAIT = TOPIC_REQUEST.minus(LEADER_WAIT).minusSeconds(2);

  /** How long {@code herald topic skip-lost} looks for lost objects in the archive. */
  public static final Duration ARCHIVE_AUDIT = ARCHIVE_WAIT.minusSeconds(1);

  /** After this time, a search for missing segments finishes its current check and stops. */
  public static final Duration STORE_AUDIT = ARCHIVE_WAIT.minusSeconds(5);

  // ---- publishes

  /** How long a node waits for a remote partition to confirm an append, which may still succeed. */
  public static final Duration APPEND = Duration.ofSeconds(10);

  /** How long an append may wait for space in a full partition, or for a deduplication check. */
  public static final Duration APPEND_WAIT = APPEND.minusSeconds(2);

  /** How long an append waits for other partitions or nodes, after the previous check has ended. */
  public static final Duration APPEND_CHECK = APPEND_WAIT.dividedBy(2);

  /** How long publishes wait for compression and uploads to free disk space. */
  public static final Duration SPACE_WAIT = APPEND.dividedBy(2);

  /**
   * A send window is sized from the bytes acknowledged in a recent period of at most this length.
   */
  public static final Duration SEND_PERIOD = APPEND.dividedBy(10);

  // ---- deliveries

  /** How often a channel tries again while its delivery is suspended or waits for memory. */
  public static final Duration DELIVERY_RETRY = Duration.ofMillis(100);

  /** How long memory counts as scarce after a delivery had to wait for it. */
  public static final Duration MEMORY_WANTED = DELIVERY_RETRY.multipliedBy(20);

  // ---- replicas

  /** The timeout for calls that may transfer much data or wait for a slow disk. */
  public static final Duration RAFT_SLOW_CALL = Duration.ofSeconds(30);

  /** The timeout for all other calls between replicas. */
  public static final Duration RAFT_CALL = RAFT_SLOW_CALL.dividedBy(10);

  /** How long a write may wait for its commit. */
  public static final Duration RAFT_COMMIT = RAFT_SLOW_CALL.plusSeconds(10);

  /** Another replica's catch-up counts as finished once it has requested no page for this long. */
  public static final Duration CATCH_UP_IDLE = Duration.ofMinutes(1);

  /** How long a replica that is catching up waits for local compression before fetching more. */
  public static final Duration CATCH_UP_PAUSE = CATCH_UP_IDLE.dividedBy(12);

  // ---- heartbeats

  /** The longest time between two heartbeats. */
  public static final Duration HEARTBEAT = Duration.ofSeconds(1);

  /** How long a change in a node's state may take to reach the other nodes through heartbeats. */
  public static final Duration HEARTBEAT_NEWS = HEARTBEAT.multipliedBy(2);

  /** How long the publish rates in another node's heartbeat stay valid. */
  public static final Duration USAGE_VALID = HEARTBEAT.multipliedBy(3);

  // ---- leadership transfers and shutdown

  /**
   * How long a stopping node may take to hand over its shards, on top of {@code --drain-timeout}.
   */
  public static final Duration LEAVING = Duration.ofSeconds(12);

  /** How long unused topics may take to passivate before a leadership transfer. */
  public static final Duration TRANSFER_PREPARATION = LEAVING.dividedBy(2);

  /** How long topics may take to flush their cursors before a Raft leadership transfer. */
  public static final Duration RAFT_FLUSH = LEAVING.dividedBy(6);

  /** How long the Raft leadership transfer itself may take. */
  public static final Duration RAFT_TRANSFER = LEAVING.dividedBy(4);

  /** How long topics may take to flush their cursors before their shard's lease is released. */
  public static final Duration LEASE_FLUSH = LEAVING.minus(TRANSFER_PREPARATION).minusSeconds(1);

  /** How long shutdown tries to release the leases. After that, they are left to expire. */
  public static final Duration LEASE_RELEASE = LEAVING.dividedBy(6);

  private Timeouts() {}
}
