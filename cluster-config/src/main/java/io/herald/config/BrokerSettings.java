package io.herald.config;

import static io.herald.config.ValueType.COUNT;
import static io.herald.config.ValueType.DURATION;
import static io.herald.config.ValueType.ENDPOINT_OR_PATH;
import static io.herald.config.ValueType.SMALL_SIZE;
import static io.herald.config.ValueType.SWITCH;
import static io.herald.config.ValueType.TEXT;

import io.herald.protocol.name.ServerAddress;
import java.time.Duration;
import java.util.List;

/**
 * The NSQ protocol server and its limits. Where a setting documents a meaning for 0, the component
 * holds the value that 0 stands for, except {@code broadcastTcpPort} and {@code broadcastHttpPort}
 * (0 = the bound port) and {@code maxChannelConsumers}, {@code maxConnections} and {@code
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
    Duration publishKeyWindow,
    int publishKeysMax,
    int loops,
    SocketApi transport,
    Duration drainTimeout) {
  private static final int PORT_MAX = 65_535;
  private static final int NODE_ID_MAX = 1023;
  private static final int FRAME_BYTES_MAX = 1 << 30;
  private static final Duration HANDSHAKE_MAX = Duration.ofSeconds(5);
  private static final Duration YEAR = Duration.ofDays(365);
  private static final Duration TEN_YEARS = Duration.ofDays(3650);
  private static final Duration MILLI = Duration.ofMillis(1);

  // Settings that nsqd has, too.

  static final Setting<Endpoint> TCP_ADDRESS =
      Setting.ofNsqd("tcp-address", ENDPOINT_OR_PATH, new Endpoint("0.0.0.0", 4150))
          .meaning(
              "Address on which NSQ clients publish and consume, or the path of a unix socket.");

  static final Setting<String> BROADCAST_ADDRESS =
      Setting.derived("broadcast-address", TEXT, Host::name)
          .matching(ServerAddress::isHost, "a host name or an IP address")
          .asInNsqd()
          .meaning(
              "Host name or IP address that /lookup returns to consumers, who must be able to"
                  + " resolve it. Defaults to the host of --cluster-address if other machines use"
                  + " that, and to this machine's host name otherwise.");

  static final Setting<Integer> BROADCAST_TCP_PORT =
      Setting.ofNsqd("broadcast-tcp-port", COUNT, 0)
          .within(0, PORT_MAX)
          .meaning("TCP port that /lookup returns to consumers; 0 = the port of --tcp-address.");

  static final Setting<Integer> BROADCAST_HTTP_PORT =
      Setting.ofNsqd("broadcast-http-port", COUNT, 0)
          .within(0, PORT_MAX)
          .meaning("HTTP port that /lookup returns; 0 = the port of --http-address.");

  static final Setting<Integer> NODE_ID =
      Setting.derived("node-id", COUNT, Host::nodeId)
          .within(0, NODE_ID_MAX)
          .asInNsqd()
          .meaning("Shown at /config/id, as in nsqd. Herald's message IDs do not depend on it.");

  static final Setting<Integer> MEM_QUEUE_SIZE =
      Setting.ofNsqd("mem-queue-size", COUNT, 10_000)
          .within(0, Integer.MAX_VALUE)
          .meaning(
              "Messages that each partition of an ephemeral topic keeps in memory; beyond that the"
                  + " oldest are dropped. Messages of all other topics are on disk; what waits"
                  + " beyond this number is their backend_depth, as in nsqd.");

  static final Setting<Duration> MSG_TIMEOUT =
      Setting.ofNsqd("msg-timeout", DURATION, Duration.ofSeconds(60))
          .within(MILLI, YEAR)
          .meaning(
              "How long a client may hold a message before it is requeued, unless the client asks"
                  + " for another timeout.");

  static final Setting<Duration> MAX_MSG_TIMEOUT =
      Setting.ofNsqd("max-msg-timeout", DURATION, Duration.ofMinutes(15))
          .within(MILLI, YEAR)
          .meaning(
              "Longest time a message may stay in flight, however often the client sends TOUCH.");

  static final Setting<Integer> MAX_MSG_SIZE =
      Setting.ofNsqd("max-msg-size", SMALL_SIZE, 1 << 20)
          .within(1, FRAME_BYTES_MAX)
          .meaning("Largest message body.");

  static final Setting<Integer> MAX_BODY_SIZE =
      Setting.ofNsqd("max-body-size", SMALL_SIZE, 5 << 20)
          .within(1, FRAME_BYTES_MAX)
          .meaning("Largest body of an MPUB command or an HTTP request.");

  static final Setting<Duration> MAX_REQ_TIMEOUT =
      Setting.ofNsqd("max-req-timeout", DURATION, Duration.ofDays(30))
          .within(Duration.ZERO, TEN_YEARS)
          .meaning("Longest delay that REQ may ask for (nsqd's default is 1h).");

  static final Setting<Duration> MAX_HEARTBEAT_INTERVAL =
      Setting.ofNsqd("max-heartbeat-interval", DURATION, Duration.ofSeconds(60))
          .within(Duration.ofSeconds(1), YEAR)
          .meaning("Longest heartbeat interval that a client may ask for.");

  static final Setting<Integer> MAX_RDY_COUNT =
      Setting.ofNsqd("max-rdy-count", COUNT, 2500)
          .within(1, Integer.MAX_VALUE)
          .meaning("Largest ready count (RDY) of a client.");

  static final Setting<Integer> MAX_OUTPUT_BUFFER_SIZE =
      Setting.ofNsqd("max-output-buffer-size", SMALL_SIZE, 64 << 10)
          .within(64, FRAME_BYTES_MAX)
          .meaning("Largest output buffer that a client may ask for.");

  static final Setting<Duration> MAX_OUTPUT_BUFFER_TIMEOUT =
      Setting.ofNsqd("max-output-buffer-timeout", DURATION, Duration.ofSeconds(30))
          .within(MILLI, YEAR)
          .meaning("Longest output buffering that a client may ask for.");

  static final Setting<Duration> MIN_OUTPUT_BUFFER_TIMEOUT =
      Setting.ofNsqd("min-output-buffer-timeout", DURATION, Duration.ofMillis(25))
          .within(MILLI, YEAR)
          .meaning("Shortest output buffering that a client may ask for.");

  static final Setting<Duration> OUTPUT_BUFFER_TIMEOUT =
      Setting.ofNsqd("output-buffer-timeout", DURATION, Duration.ofMillis(250))
          .within(MILLI, YEAR)
          .meaning("Output buffering for clients that do not ask for a particular one.");

  static final Setting<Integer> MAX_CHANNEL_CONSUMERS =
      Setting.ofNsqd("max-channel-consumers", COUNT, 0)
          .within(0, Integer.MAX_VALUE)
          .meaning("Connections that may subscribe to one channel; 0 = no limit.");

  static final Setting<Boolean> SNAPPY =
      Setting.ofNsqd("snappy", SWITCH, true).meaning("Offer snappy compression to clients.");

  static final Setting<Boolean> DEFLATE =
      Setting.ofNsqd("deflate", SWITCH, true).meaning("Offer deflate compression to clients.");

  static final Setting<Integer> MAX_DEFLATE_LEVEL =
      Setting.ofNsqd("max-deflate-level", COUNT, 6)
          .within(1, 9)
          .meaning("Highest deflate level that a client may ask for.");

  static final Setting<List<Double>> E2E_PROCESSING_LATENCY_PERCENTILE =
      Setting.ofNsqd("e2e-processing-latency-percentile", ValueType.FRACTIONS, List.<Double>of())
          .matching(
              quantiles -> quantiles.stream().allMatch(quantile -> quantile > 0 && quantile <= 1),
              "numbers above 0 and up to 1, such as 0.99 or 1.0,0.99,0.95")
          .meaning(
              "Percentile of the time from publishing a message to its FIN, shown for each topic"
                  + " and channel in /stats and statsd; may be repeated. None are measured by"
                  + " default.");

  static final Setting<Duration> E2E_PROCESSING_LATENCY_WINDOW_TIME =
      Setting.ofNsqd("e2e-processing-latency-window-time", DURATION, Duration.ofMinutes(10))
          .within(Duration.ofSeconds(1), YEAR)
          .meaning("Time that these percentiles cover.");

  static final Setting<String> TOPOLOGY_REGION =
      Setting.ofNsqd("topology-region", TEXT, "")
          .meaning(
              "Region in which this node runs. Its messages go to consumers of another region only"
                  + " if none of this one is ready.");

  static final Setting<String> TOPOLOGY_ZONE =
      Setting.ofNsqd("topology-zone", TEXT, "")
          .meaning(
              "Zone of the region in which this node runs; consumers of the same zone come first."
                  + " With --store=replicated, replicas are spread over zones.");

  // Bounds of memory, threads and waiting times that nsqd does not have.

  /** All of them are one row in Cassandra, 20 bytes each, which takes 16 MiB. */
  private static final int PUBLISH_KEYS_LIMIT = 500_000;

  static final Setting<Duration> MAX_DEFER_TIMEOUT =
      Setting.of("max-defer-timeout", DURATION, Duration.ofDays(30))
          .within(Duration.ZERO, Duration.ofDays(3650))
          .meaning("Longest delay of a deferred publish (nsqd: its max-req-timeout).");

  static final Setting<Integer> MAX_HEADER_SIZE =
      Setting.of("max-header-size", SMALL_SIZE, 4 << 10)
          .within(1, 0xffff)
          .meaning("Largest headers of a message, as JSON.");

  static final Setting<Integer> MAX_DEFERRED_PER_CHANNEL =
      Setting.of("max-deferred-per-channel", COUNT, 1_000_000)
          .within(1, Integer.MAX_VALUE)
          .meaning(
              "Messages that consumers may defer with REQ, for each channel and partition. Further"
                  + " delays are refused. Deferred publishes have no limit.");

  static final Setting<Duration> PUBLISH_KEY_WINDOW =
      Setting.of("publish-key-window", DURATION, Duration.ofMinutes(10))
          .within(Duration.ZERO, Duration.ofDays(30))
          .meaning(
              "How long a publish key is remembered. A publish that repeats a remembered key gets"
                  + " the first one's answer and is not stored again; 0 = publish keys are"
                  + " ignored.");

  static final Setting<Integer> PUBLISH_KEYS_MAX =
      Setting.of("publish-keys-max", COUNT, 100_000)
          .within(1, PUBLISH_KEYS_LIMIT)
          .meaning(
              "Publish keys that each partition remembers; beyond that the oldest are forgotten"
                  + " early.");

  static final Setting<Integer> LOOPS =
      Setting.of("loops", COUNT, 0)
          .within(0, 256)
          .zeroMeaning(() -> Math.max(1, Host.cores() / 2))
          .meaning(
              "Event loops, which run all connections and topics; 0 = one for every two cores.");

  static final Setting<SocketApi> TRANSPORT =
      Setting.of("transport", ValueType.words(SocketApi.class), SocketApi.AUTO)
          .meaning(
              "How event loops use sockets. io_uring needs the least CPU time, but many containers"
                  + " forbid it; nio works everywhere; auto = io_uring where it works, or else"
                  + " nio.");

  static final Setting<Duration> DRAIN_TIMEOUT =
      Setting.of("drain-timeout", DURATION, Duration.ofSeconds(8))
          .within(Duration.ZERO, Duration.ofMinutes(10))
          .meaning(
              "How long a stopping node waits for clients to finish and for data to reach the"
                  + " disk.");

  static final Setting<Integer> MAX_CONNECTIONS =
      Setting.of("max-connections", COUNT, 20_000)
          .within(0, Integer.MAX_VALUE)
          .meaning(
              "NSQ client connections at the same time; further ones take the place of those that"
                  + " have sent no command, or get an error. 0 = no limit.");

  static final Setting<Integer> MAX_CONNECTIONS_PER_ADDRESS =
      Setting.of("max-connections-per-address", COUNT, 0)
          .within(0, Integer.MAX_VALUE)
          .meaning(
              "Connections from one remote IP address, counted for each port separately; 0 = no"
                  + " limit.");

  static final Setting<Duration> FIRST_COMMAND_TIMEOUT =
      Setting.of("first-command-timeout", DURATION, Duration.ofSeconds(30))
          .within(Duration.ofMillis(100), Duration.ofHours(1))
          .meaning(
              "How long a new connection may take to send its first complete command or HTTP"
                  + " request; a TLS handshake may take 5s at most.");

  /**
   * An upper bound for the bodies and headers of one append, in bytes: a command with others that
   * arrived together with it, or a round of dead letters, which are a third larger than a message
   * and 1 MiB of others.
   */
  public int appendBytesMax() {
    long deadLetters = (maxMsgSize + (1L << 20)) * 4 / 3;
    return Math.toIntExact(Math.max(maxBodySize, deadLetters) + (512 << 10));
  }

  /** An upper bound for the stored size of a partition's deduplication keys, in bytes. */
  public int publishKeysBytesMax() {
    return 24 * publishKeysMax; // 16 for the key, the rest for differences of offset and time
  }

  /**
   * A due time that is further ahead than this, in milliseconds, comes from a wrong clock. It is at
   * least 30 days and an hour, because a stored delay may be from before the limits were lowered.
   */
  public long plausibleDelayMillis() {
    long configured = Math.max(maxDeferTimeout.toMillis(), maxReqTimeout.toMillis());
    return Math.max(configured, Duration.ofDays(30).toMillis()) + Duration.ofHours(1).toMillis();
  }

  /** How long a client may take for its TLS handshake: 5 s at most, as in nsqd. */
  public Duration tlsHandshakeTimeout() {
    return firstCommandTimeout.compareTo(HANDSHAKE_MAX) < 0 ? firstCommandTimeout : HANDSHAKE_MAX;
  }
}
