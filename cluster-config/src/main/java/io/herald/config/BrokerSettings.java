package io.herald.config;

import static io.herald.config.ValueType.COUNT;
import static io.herald.config.ValueType.DURATION;
import static io.herald.config.ValueType.ENDPOINT_OR_PATH;
import static io.herald.config.ValueType.SMALL_SIZE;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.TEXT;

import io.herald.protocol.name.ServerAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/**
 * The NSQ protocol server and its limits. If 0 has a special meaning for a setting, the component
 * has the resolved value, except for {@code broadcastTcpPort} and {@code broadcastHttpPort} (0 =
 * the bound port) and {@code maxChannelConsumers}, {@code maxConnections} and {@code
 * maxConnectionsPerAddress} (0 = no limit).
 */
public record BrokerSettings(
    Endpoint tcpAddress,
    String broadcastAddress,
    int broadcastTcpPort,
    int broadcastHttpPort,
    int nodeId,
    int memQueueSize,
    Duration msgTimeout,
    Duration maxMsgTimeout,
    int maxMsgSize,
    int maxBodySize,
    Duration maxReqTimeout,
    Duration maxHeartbeatInterval,
    int maxRdyCount,
    int maxNegotiatedRdyCount,
    int maxOutputBufferSize,
    Duration maxOutputBufferTimeout,
    Duration minOutputBufferTimeout,
    Duration outputBufferTimeout,
    int maxChannelConsumers,
    boolean snappy,
    boolean deflate,
    int maxDeflateLevel,
    List<Double> e2eProcessingLatencyPercentile,
    Duration e2eProcessingLatencyWindowTime,
    String topologyRegion,
    String topologyZone,
    int maxConnections,
    int maxConnectionsPerAddress,
    Duration firstCommandTimeout,
    Duration maxDeferTimeout,
    int maxHeaderSize,
    int maxDeferredPerChannel,
    Duration dedupWindow,
    int dedupKeysMax,
    int loops,
    SocketApi transport,
    boolean busyPoll,
    Duration drainTimeout) {
  /** The stored size of a deduplication key at most: 16 bytes, and deltas of offset and time. */
  public static final int DEDUP_KEY_BYTES = 24;

  private static final int PORT_MAX = 65_535;
  private static final int NODE_ID_MAX = 1023;
  private static final int FRAME_BYTES_MAX = 1 << 30;
  private static final Duration HANDSHAKE_MAX = Duration.ofSeconds(5);
  private static final Duration YEAR = Duration.ofDays(365);
  private static final Duration TEN_YEARS = Duration.ofDays(3650);
  private static final Duration MILLI = Duration.ofMillis(1);

  // Settings shared with nsqd.

  static final Setting<Endpoint> TCP_ADDRESS =
      Setting.ofNsqd("tcp-address", ENDPOINT_OR_PATH, new Endpoint("0.0.0.0", 4150))
          .describedAs(
              "Address on which NSQ clients publish and consume, or the path of a Unix socket.");

  static final Setting<String> BROADCAST_ADDRESS =
      Setting.derived("broadcast-address", TEXT, Host::name)
          .matching(ServerAddress::isHost, "a host name or an IP address")
          .asInNsqd()
          .describedAs(
              "Host name or IP address that /lookup advertises to consumers, which must"
                  + " be able to resolve it. Defaults to the host in --cluster-address if other"
                  + " machines can reach it, otherwise to this machine's host name.");

  static final Setting<Integer> BROADCAST_TCP_PORT =
      Setting.ofNsqd("broadcast-tcp-port", COUNT, 0)
          .within(0, PORT_MAX)
          .describedAs(
              "TCP port that /lookup advertises to consumers; 0 = the port of --tcp-address.");

  static final Setting<Integer> BROADCAST_HTTP_PORT =
      Setting.ofNsqd("broadcast-http-port", COUNT, 0)
          .within(0, PORT_MAX)
          .describedAs("HTTP port that /lookup advertises; 0 = the port of --http-address.");

  static final Setting<Integer> NODE_ID =
      Setting.derived("node-id", COUNT, Host::nodeId)
          .within(0, NODE_ID_MAX)
          .asInNsqd()
          .describedAs(
              "Node ID reported at /config/id, as in nsqd."
                  + " Herald does not use it for message IDs.");

  static final Setting<Integer> MEM_QUEUE_SIZE =
      Setting.ofNsqd("mem-queue-size", COUNT, 10_000)
          .clampedTo(0, Integer.MAX_VALUE)
          .describedAs(
              "Maximum number of messages that each partition of an ephemeral topic keeps"
                  + " in memory; when it is full, the oldest are dropped. Other topics store"
                  + " all messages on disk and report any depth above this number as"
                  + " backend_depth, as in nsqd.");

  static final Setting<Duration> MSG_TIMEOUT =
      Setting.ofNsqd("msg-timeout", DURATION, Duration.ofSeconds(60))
          .clampedTo(MILLI, YEAR)
          .describedAs(
              "How long a message can stay in flight before it is requeued, unless the"
                  + " client requests a different timeout.");

  static final Setting<Duration> MAX_MSG_TIMEOUT =
      Setting.ofNsqd("max-msg-timeout", DURATION, Duration.ofMinutes(15))
          .clampedTo(MILLI, YEAR)
          .describedAs(
              "Maximum time a message can stay in flight, even if the client keeps sending TOUCH.");

  static final Setting<Integer> MAX_MSG_SIZE =
      Setting.ofNsqd("max-msg-size", SMALL_SIZE, 1 << 20)
          .clampedTo(1, FRAME_BYTES_MAX)
          .describedAs("Maximum size of a message body.");

  static final Setting<Integer> MAX_BODY_SIZE =
      Setting.ofNsqd("max-body-size", SMALL_SIZE, 5 << 20)
          .clampedTo(1, FRAME_BYTES_MAX)
          .describedAs("Maximum body size of an MPUB command or an HTTP request.");

  static final Setting<Duration> MAX_REQ_TIMEOUT =
      Setting.ofNsqd("max-req-timeout", DURATION, Duration.ofDays(30))
          .clampedTo(Duration.ZERO, TEN_YEARS)
          .describedAs("Maximum requeue delay for REQ (nsqd's default is 1h).");

  static final Setting<Duration> MAX_HEARTBEAT_INTERVAL =
      Setting.ofNsqd("max-heartbeat-interval", DURATION, Duration.ofSeconds(60))
          .clampedTo(Duration.ofSeconds(1), YEAR)
          .describedAs("Maximum heartbeat interval that a client can request.");

  static final Setting<Integer> MAX_RDY_COUNT =
      Setting.ofNsqd("max-rdy-count", COUNT, 2500)
          .clampedTo(1, Integer.MAX_VALUE)
          .describedAs("Maximum ready count (RDY) per client.");

  static final Setting<Integer> MAX_NEGOTIATED_RDY_COUNT =
      Setting.of("max-negotiated-rdy-count", COUNT, 65_536)
          .within(0, Integer.MAX_VALUE)
          .describedAs(
              "Maximum ready count for clients that request more than --max-rdy-count in IDENTIFY,"
                  + " as herald pipe does to fill a long link; 0 = grant no more.");

  static final Setting<Integer> MAX_OUTPUT_BUFFER_SIZE =
      Setting.ofNsqd("max-output-buffer-size", SMALL_SIZE, 64 << 10)
          .clampedTo(64, FRAME_BYTES_MAX)
          .describedAs("Maximum output buffer size that a client can request.");

  static final Setting<Duration> MAX_OUTPUT_BUFFER_TIMEOUT =
      Setting.ofNsqd("max-output-buffer-timeout", DURATION, Duration.ofSeconds(30))
          .clampedTo(MILLI, YEAR)
          .describedAs("Maximum output buffer timeout that a client can request.");

  static final Setting<Duration> MIN_OUTPUT_BUFFER_TIMEOUT =
      Setting.ofNsqd("min-output-buffer-timeout", DURATION, Duration.ofMillis(25))
          .clampedTo(MILLI, YEAR)
          .describedAs("Minimum output buffer timeout that a client can request.");

  static final Setting<Duration> OUTPUT_BUFFER_TIMEOUT =
      Setting.ofNsqd("output-buffer-timeout", DURATION, Duration.ofMillis(250))
          .clampedTo(MILLI, YEAR)
          .describedAs("Output buffer timeout for clients that do not request one.");

  static final Setting<Integer> MAX_CHANNEL_CONSUMERS =
      Setting.ofNsqd("max-channel-consumers", COUNT, 0)
          .clampedTo(0, Integer.MAX_VALUE)
          .describedAs("Maximum number of consumer connections per channel; 0 = no limit.");

  static final Setting<Boolean> SNAPPY =
      Setting.ofNsqd("snappy", SWITCH, true).describedAs("Offer snappy compression to clients.");

  static final Setting<Boolean> DEFLATE =
      Setting.ofNsqd("deflate", SWITCH, true).describedAs("Offer deflate compression to clients.");

  static final Setting<Integer> MAX_DEFLATE_LEVEL =
      Setting.ofNsqd("max-deflate-level", COUNT, 6)
          .within(1, 9)
          .describedAs("Maximum deflate level that a client can request.");

  static final Setting<List<Double>> E2E_PROCESSING_LATENCY_PERCENTILE =
      Setting.ofNsqd("e2e-processing-latency-percentile", ValueType.FRACTIONS, List.<Double>of())
          .matching(
              quantiles -> quantiles.stream().allMatch(quantile -> quantile > 0 && quantile <= 1),
              "numbers above 0 and up to 1, such as 0.99 or 1.0,0.99,0.95")
          .describedAs(
              "Percentile of end-to-end latency (publish to FIN) to report for each topic"
                  + " and channel in /stats and statsd; may be repeated. By default, latency is"
                  + " not measured.");

  static final Setting<Duration> E2E_PROCESSING_LATENCY_WINDOW_TIME =
      Setting.ofNsqd("e2e-processing-latency-window-time", DURATION, Duration.ofMinutes(10))
          .clampedTo(Duration.ofSeconds(1), YEAR)
          .describedAs("Time window over which the latency percentiles are calculated.");

  static final Setting<String> TOPOLOGY_REGION =
      Setting.ofNsqd("topology-region", TEXT, "")
          .describedAs(
              "Region in which this node runs. Messages are delivered to consumers in"
                  + " other regions only if no consumer in this region is ready.");

  static final Setting<String> TOPOLOGY_ZONE =
      Setting.ofNsqd("topology-zone", TEXT, "")
          .describedAs(
              "Availability zone in which this node runs; consumers in the same zone are"
                  + " preferred. With --store=replicated, replicas are spread across zones.");

  // Memory limits, thread counts and timeouts that nsqd does not have.

  /**
   * The highest allowed limit on automatic deduplication keys. Cassandra stores them in one row, at
   * 20 bytes each, and a row is limited to 16 MiB.
   */
  private static final int DEDUP_KEYS_LIMIT = 500_000;

  static final Setting<Duration> MAX_DEFER_TIMEOUT =
      Setting.of("max-defer-timeout", DURATION, Duration.ofDays(30))
          .within(Duration.ZERO, Duration.ofDays(3650))
          .describedAs(
              "Maximum delay for a deferred publish (nsqd uses max-req-timeout for this).");

  static final Setting<Integer> MAX_HEADER_SIZE =
      Setting.of("max-header-size", SMALL_SIZE, 4 << 10)
          .within(1, 0xffff)
          .describedAs("Maximum size of a message's headers, encoded as JSON.");

  static final Setting<Integer> MAX_DEFERRED_PER_CHANNEL =
      Setting.of("max-deferred-per-channel", COUNT, 1_000_000)
          .within(1, Integer.MAX_VALUE)
          .describedAs(
              "Maximum number of messages that consumers can defer with REQ, per channel and"
                  + " partition. Further delays are rejected. Deferred publishes are not limited.");

  static final Setting<Duration> DEDUP_WINDOW =
      Setting.of("dedup-window", DURATION, Duration.ofMinutes(10))
          .within(Duration.ZERO, Duration.ofDays(30))
          .describedAs(
              "How long deduplication keys are retained for idempotent publishing. A"
                  + " publish with a known key gets the original response and is not stored"
                  + " again; 0 = deduplication keys are ignored.");

  static final Setting<Integer> DEDUP_KEYS_MAX =
      Setting.of("dedup-keys-max", COUNT, 100_000)
          .within(1, DEDUP_KEYS_LIMIT)
          .describedAs(
              "Maximum number of automatic deduplication keys per partition, which the Java client,"
                  + " pipes, imports and redrives add; above it, the oldest are evicted early."
                  + " Keys that publishers choose are never evicted.");

  static final Setting<Integer> LOOPS =
      Setting.of("loops", COUNT, 0)
          .within(0, 256)
          .zeroMeaning(() -> Math.max(1, Host.cores() / 2))
          .describedAs(
              "Number of event loops, which run all connections and topics; 0 = one for"
                  + " every two cores.");

  static final Setting<SocketApi> TRANSPORT =
      Setting.of("transport", ValueType.words(SocketApi.class), SocketApi.AUTO)
          .describedAs(
              "Socket API for the event loops. io_uring uses the least CPU, but many"
                  + " containers block it; nio works everywhere; auto = io_uring if available,"
                  + " otherwise nio.");

  static final Setting<Boolean> BUSY_POLL =
      Setting.of("busy-poll", SWITCH, true)
          .describedAs(
              "Let an event loop poll its sockets instead of sleeping while clients respond within"
                  + " microseconds. This lowers the latency of local synchronous clients, but the"
                  + " loop then uses a whole core. An idle node never polls.");

  static final Setting<Duration> DRAIN_TIMEOUT =
      Setting.of("drain-timeout", DURATION, Duration.ofSeconds(8))
          .within(Duration.ZERO, Duration.ofMinutes(10))
          .describedAs(
              "How long a node waits during shutdown for clients to finish and for data"
                  + " to reach the disk.");

  static final Setting<Integer> MAX_CONNECTIONS =
      Setting.of("max-connections", COUNT, 20_000)
          .within(0, Integer.MAX_VALUE)
          .describedAs(
              "Maximum number of concurrent NSQ client connections. At the limit, a new"
                  + " connection replaces one that has not authenticated or sent a command, or is rejected"
                  + " with an error. 0 = no limit.");

  static final Setting<Integer> MAX_CONNECTIONS_PER_ADDRESS =
      Setting.of("max-connections-per-address", COUNT, 0)
          .within(0, Integer.MAX_VALUE)
          .describedAs(
              "Maximum number of connections per remote IP address and port of this node;"
                  + " 0 = no limit.");

  static final Setting<Duration> FIRST_COMMAND_TIMEOUT =
      Setting.of("first-command-timeout", DURATION, Duration.ofSeconds(30))
          .within(Duration.ofMillis(100), Duration.ofHours(1))
          .describedAs(
              "Timeout for the first complete command or HTTP request on a new"
                  + " connection, and for authentication if it is required."
                  + " A TLS handshake is limited to 5s.");

  /**
   * An upper bound on the bodies and headers of one append, in bytes. An append is either a command
   * plus others that arrived with it, or a batch of dead letters: one dead letter that is a third
   * larger than the largest message, plus 1 MiB of other dead letters.
   */
  public int appendBytesMax() {
    long deadLetters = (maxMsgSize + (1L << 20)) * 4 / 3;
    return Math.toIntExact(Math.max(maxBodySize, deadLetters) + (512 << 10));
  }

  /** An upper bound for the stored size of a partition's automatic deduplication keys, in bytes. */
  public int dedupKeysBytesMax() {
    return DEDUP_KEY_BYTES * dedupKeysMax;
  }

  /**
   * The longest delay to assume for data that does not record its own. It is at least the default
   * limit, because the limits may have been lowered since the data was stored.
   */
  public Duration assumedDelay() {
    return Collections.max(List.of(maxDeferTimeout, maxReqTimeout, Duration.ofDays(30)));
  }

  /** The TLS handshake timeout: at most 5 s, as in nsqd. */
  public Duration tlsHandshakeTimeout() {
    return firstCommandTimeout.compareTo(HANDSHAKE_MAX) < 0 ? firstCommandTimeout : HANDSHAKE_MAX;
  }
}
