package io.herald.broker.connection;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.re2j.PatternSyntaxException;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.HeaderFilter.Condition;
import io.herald.broker.api.HeaderFilter.Kind;
import io.herald.broker.auth.StrictJson;
import io.herald.broker.stats.ClientIdentity;
import io.herald.common.text.RegexSet;
import io.herald.config.BrokerSettings;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.Headers;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * The settings that a client negotiated with IDENTIFY, and that command's JSON request and reply.
 *
 * @param featureNegotiation whether the reply to IDENTIFY is JSON
 * @param heartbeatMillis time between heartbeats; 0 = no heartbeats
 * @param hasOwnTimeout whether the client has set {@code messageTimeoutMillis}, or times its
 *     touches by it
 * @param outputBufferMillis how long the server may buffer output; 0 = no buffering
 * @param messageIds whether an OK contains the message ID
 * @param timestamps whether the client asked if it may publish with timestamps
 * @param wantsSiteId whether the client asked for the ID that identifies this node's store
 * @param postpones whether the client asked if REQ has the options postpone and default
 * @param readyCountMax the largest RDY that the client may send
 */
record NegotiatedSettings(
    ClientIdentity identity,
    boolean featureNegotiation,
    long heartbeatMillis,
    long messageTimeoutMillis,
    boolean hasOwnTimeout,
    long outputBufferBytes,
    long outputBufferMillis,
    Headers.Layout headers,
    boolean messageIds,
    boolean timestamps,
    boolean wantsSiteId,
    boolean postpones,
    int readyCountMax,
    HeaderFilter filter,
    Features features) {

  private static final Duration HEARTBEAT_DEFAULT = Duration.ofSeconds(30);
  private static final long HEARTBEAT_MILLIS_MIN = 1000;
  private static final int OUTPUT_BUFFER_BYTES_DEFAULT = 16 * 1024;
  private static final long OUTPUT_BUFFER_BYTES_MIN = 64;
  private static final long MESSAGE_TIMEOUT_MILLIS_MIN = 1000;

  /** Some libraries always send nsqd's default, so this value is no choice of the application. */
  private static final long NSQD_TIMEOUT_MILLIS = 60_000;

  private static final long DISABLED = -1;
  private static final int SAMPLE_RATE_MAX = 99;
  private static final int TAG_LENGTH_MAX = 100;

  /** Limit on the combined length of the identity fields, which stay in memory. */
  private static final int IDENTITY_LENGTH_MAX = 1024;

  private static final ObjectReader REQUESTS = StrictJson.readerFor(Request.class);

  /** The TLS and compression granted. The deflate level, 1 to 9, is set even if deflate is off. */
  record Features(boolean tls, boolean snappy, boolean deflate, int deflateLevel) {
    private static final int DEFLATE_LEVEL_DEFAULT = 6;

    static final Features NONE = new Features(false, false, false, DEFLATE_LEVEL_DEFAULT);

    boolean isAny() {
      return tls || snappy || deflate;
    }
  }

  /** The settings of a client before IDENTIFY. */
  static NegotiatedSettings defaults(BrokerSettings broker, String remoteIp) {
    return new NegotiatedSettings(
        ClientIdentity.unknown(remoteIp),
        false,
        HEARTBEAT_DEFAULT.toMillis(),
        broker.msgTimeout().toMillis(),
        false,
        OUTPUT_BUFFER_BYTES_DEFAULT,
        broker.outputBufferTimeout().toMillis(),
        Headers.Layout.NONE,
        false,
        false,
        false,
        false,
        broker.maxRdyCount(),
        HeaderFilter.NONE,
        Features.NONE);
  }

  /**
   * Applies an IDENTIFY body. Settings that it omits stay unchanged.
   *
   * @param tlsOffered whether the node has a certificate
   * @throws ProtocolException E_BAD_BODY if the body is not JSON or a value is out of range;
   *     E_IDENTIFY_FAILED if the client requests both compression algorithms
   */
  NegotiatedSettings identify(
      byte[] array, int from, int length, BrokerSettings broker, boolean tlsOffered)
      throws ProtocolException {
    return Request.parse(array, from, length).applyTo(this, broker, tlsOffered);
  }

  /**
   * Validates the filter when the client subscribes. The pattern is not compiled earlier, because
   * the client must authenticate first. As in Youzan's nsqd, an invalid pattern from a Youzan
   * client is ignored, and that client filters the messages itself.
   *
   * @throws ProtocolException E_BAD_BODY if the pattern is too large, or if a client other than
   *     Youzan's sent an invalid pattern
   */
  HeaderFilter validFilter() throws ProtocolException {
    try {
      var unused = filter.compile();
      return filter;
    } catch (PatternSyntaxException wrong) {
      if (headers == Headers.Layout.ALWAYS && !RegexSet.isOverLimit(wrong)) {
        return HeaderFilter.ofTag(filter.tag());
      }
      throw ExtFilter.invalid("filter_data: " + wrong.getDescription());
    }
  }

  /** The JSON response to IDENTIFY. */
  String reply(BrokerSettings broker, String version, boolean authRequired, String siteId) {
    ObjectNode reply =
        JsonNodeFactory.instance
            .objectNode()
            .put("max_rdy_count", readyCountMax)
            .put("version", version)
            .put("max_msg_timeout", broker.maxMsgTimeout().toMillis())
            .put("msg_timeout", messageTimeoutMillis)
            .put("tls_v1", features.tls())
            .put("deflate", features.deflate())
            .put("deflate_level", features.deflateLevel())
            .put("max_deflate_level", broker.maxDeflateLevel())
            .put("snappy", features.snappy())
            .put("sample_rate", identity.sampleRate())
            .put("auth_required", authRequired)
            .put("output_buffer_size", outputBufferBytes)
            .put("output_buffer_timeout", outputBufferMillis)
            .put("topology_region", broker.topologyRegion())
            .put("topology_zone", broker.topologyZone());
    if (headers != Headers.Layout.NONE) {
      reply.put(headers == Headers.Layout.ALWAYS ? "extend_support" : "headers", true);
    }
    if (headers == Headers.Layout.WITH_KEY) {
      reply.put("partition_keys", true);
    }
    if (messageIds) {
      reply.put("message_ids", true);
    }
    if (timestamps) {
      reply.put("timestamps", true);
    }
    if (postpones) {
      reply.put("postpone", true);
    }
    if (wantsSiteId) {
      reply.put("site_id", siteId);
    }
    return reply.toString();
  }

  /** The body of IDENTIFY; see {@link StrictJson} for how it is parsed. */
  record Request(
      @JsonProperty("client_id") String clientId,
      @JsonProperty("hostname") String hostname,
      @JsonProperty("user_agent") String userAgent,
      @JsonProperty("feature_negotiation") boolean featureNegotiation,
      @JsonProperty("heartbeat_interval") long heartbeatInterval,
      @JsonProperty("output_buffer_size") long outputBufferSize,
      @JsonProperty("output_buffer_timeout") long outputBufferTimeout,
      @JsonProperty("tls_v1") boolean tlsV1,
      @JsonProperty("snappy") boolean snappy,
      @JsonProperty("deflate") boolean deflate,
      @JsonProperty("deflate_level") long deflateLevel,
      @JsonProperty("sample_rate") long sampleRate,
      @JsonProperty("msg_timeout") long msgTimeout,
      @JsonProperty("auto_touch") boolean autoTouch,
      @JsonProperty("topology_zone") String topologyZone,
      @JsonProperty("topology_region") String topologyRegion,
      @JsonProperty("extend_support") Boolean extendSupport,
      @JsonProperty("headers") boolean headers,
      @JsonProperty("partition_keys") boolean partitionKeys,
      @JsonProperty("message_ids") boolean messageIds,
      @JsonProperty("timestamps") boolean timestamps,
      @JsonProperty("site_id") boolean siteId,
      @JsonProperty("postpone") boolean postpone,
      @JsonProperty("max_rdy_count") long maxRdyCount,
      @JsonProperty("desired_tag") String desiredTag,
      @JsonProperty("ext_filter") ExtFilter extFilter) {

    static Request parse(byte[] array, int from, int length) throws ProtocolException {
      try {
        Request request = REQUESTS.readValue(array, from, length);
        return request == null ? REQUESTS.readValue("{}") : request;
      } catch (IOException broken) {
        throw badBody("IDENTIFY failed to decode JSON body");
      }
    }

    /** Validates in the same order as nsqd, because the client sees only the first error. */
    NegotiatedSettings applyTo(
        NegotiatedSettings current, BrokerSettings broker, boolean tlsOffered)
        throws ProtocolException {
      long heartbeatMillis = heartbeatMillis(current, broker);
      long bufferBytes = bufferBytes(current, broker);
      long bufferMillis = bufferMillis(current, broker);
      inRange("sample rate", sampleRate, 0, SAMPLE_RATE_MAX);
      return new NegotiatedSettings(
          identity(current),
          featureNegotiation,
          heartbeatMillis,
          chosen(
              "msg timeout",
              msgTimeout,
              current.messageTimeoutMillis,
              MESSAGE_TIMEOUT_MILLIS_MIN,
              broker.maxMsgTimeout().toMillis()),
          current.hasOwnTimeout
              || autoTouch
              || (msgTimeout != 0 && msgTimeout != NSQD_TIMEOUT_MILLIS),
          bufferBytes,
          bufferMillis,
          headerLayout(),
          messageIds,
          timestamps,
          siteId,
          postpone,
          readyCountMax(broker),
          filter(),
          features(broker, tlsOffered));
    }

    private long heartbeatMillis(NegotiatedSettings current, BrokerSettings broker)
        throws ProtocolException {
      if (heartbeatInterval == DISABLED) {
        return 0;
      }
      long max = broker.maxHeartbeatInterval().toMillis();
      long before = current.heartbeatMillis;
      return chosen("heartbeat interval", heartbeatInterval, before, HEARTBEAT_MILLIS_MIN, max);
    }

    private long bufferBytes(NegotiatedSettings current, BrokerSettings broker)
        throws ProtocolException {
      if (outputBufferSize == DISABLED) {
        return 1;
      }
      long max = broker.maxOutputBufferSize();
      long before = current.outputBufferBytes;
      return chosen("output buffer size", outputBufferSize, before, OUTPUT_BUFFER_BYTES_MIN, max);
    }

    private long bufferMillis(NegotiatedSettings current, BrokerSettings broker)
        throws ProtocolException {
      if (outputBufferTimeout == DISABLED || outputBufferSize == DISABLED) {
        return 0;
      }
      long min = broker.minOutputBufferTimeout().toMillis();
      long max = broker.maxOutputBufferTimeout().toMillis();
      long before = current.outputBufferMillis;
      return chosen("output buffer timeout", outputBufferTimeout, before, min, max);
    }

    /** The RDY limit to grant: what the client asked for, between the default and the maximum. */
    private int readyCountMax(BrokerSettings broker) {
      long granted = Math.min(maxRdyCount, broker.maxNegotiatedRdyCount());
      return (int) Math.max(broker.maxRdyCount(), granted);
    }

    /** The requested value, or the current one if the client sent 0 or omitted it. */
    private static long chosen(String what, long value, long current, long min, long max)
        throws ProtocolException {
      return value == 0 ? current : inRange(what, value, min, max);
    }

    private ClientIdentity identity(NegotiatedSettings current) throws ProtocolException {
      ClientIdentity identity =
          new ClientIdentity(
              orElse(clientId, current.identity().clientId()),
              orElse(hostname, current.identity().hostname()),
              orElse(userAgent, ""),
              (int) sampleRate,
              orElse(topologyZone, ""),
              orElse(topologyRegion, ""));
      if (identity.length() > IDENTITY_LENGTH_MAX) {
        throw badBody(
            "IDENTIFY client_id, hostname, user_agent, topology_zone and topology_region have %d characters in total; the limit is %d"
                .formatted(identity.length(), IDENTITY_LENGTH_MAX));
      }
      return identity;
    }

    private HeaderFilter filter() throws ProtocolException {
      String tag = orElse(desiredTag, "");
      inRange("desired tag length", tag.length(), 0, TAG_LENGTH_MAX);
      return extFilter == null || extFilter.isNone(extendSupport != null)
          ? HeaderFilter.ofTag(tag)
          : extFilter.toFilter(tag);
    }

    private Headers.Layout headerLayout() {
      Headers.Layout ifAny = headers ? Headers.Layout.IF_ANY : Headers.Layout.NONE;
      Headers.Layout own = partitionKeys ? Headers.Layout.WITH_KEY : ifAny;
      return Boolean.TRUE.equals(extendSupport) ? Headers.Layout.ALWAYS : own;
    }

    /** Grants TLS and compression. Without feature negotiation, the client gets neither. */
    private Features features(BrokerSettings broker, boolean tlsOffered) throws ProtocolException {
      if (!featureNegotiation) {
        return Features.NONE;
      }
      boolean deflates = deflate && broker.deflate();
      boolean snaps = snappy && broker.snappy();
      if (deflates && snaps) {
        throw new ProtocolException(
            ErrorCode.E_IDENTIFY_FAILED, "cannot enable both deflate and snappy compression");
      }
      long asked = deflates && deflateLevel > 0 ? deflateLevel : Features.DEFLATE_LEVEL_DEFAULT;
      int level = (int) Math.min(asked, broker.maxDeflateLevel());
      return new Features(tlsV1 && tlsOffered, snaps, deflates, level);
    }

    private static long inRange(String what, long value, long min, long max)
        throws ProtocolException {
      if (value < min || value > max) {
        throw badBody("IDENTIFY " + what + " (" + value + ") is invalid");
      }
      return value;
    }
  }

  private static String orElse(String value, String fallback) {
    return value == null || value.isEmpty() ? fallback : value;
  }

  /**
   * The filter format of Youzan's NSQ.
   *
   * @param type 1 = the header equals the data, 2 = it contains a match for the regular expression,
   *     3 = it matches the pattern, 4 = the listed headers equal their values, with {@code key} set
   *     to {@code any} or {@code all}
   */
  record ExtFilter(
      @JsonProperty("type") int type,
      @JsonProperty("inverse") boolean inverse,
      @JsonProperty("filter_ext_key") String key,
      @JsonProperty("filter_data") String data,
      @JsonProperty("filter_data_list") List<Pair> list) {
    private static final int LIST = 4;
    private static final int LIST_MAX = 16;
    private static final int TEXT_LENGTH_MAX = 1024;

    record Pair(
        @JsonProperty("filter_ext_key") String key, @JsonProperty("filter_data") String data) {}

    /**
     * Whether the filter counts as empty. Youzan's nsqd also ignores a filter that lacks just its
     * key or just its data. Youzan's Java client relies on that: it sends a list filter as type 3,
     * and does the filtering itself.
     */
    boolean isNone(boolean isYouzan) {
      boolean noKey = orElse(key, "").isEmpty();
      boolean noData = orElse(data, "").isEmpty();
      return type == 0 || (type < LIST && (isYouzan ? noKey || noData : noKey && noData));
    }

    HeaderFilter toFilter(String tag) throws ProtocolException {
      if (type < 1 || type > LIST) {
        throw invalid("type must be 1 to 4");
      }
      List<Pair> pairs = type == LIST ? list : List.of(new Pair(key, data));
      if (pairs == null || pairs.isEmpty() || pairs.size() > LIST_MAX) {
        throw invalid("filter_data_list must have 1 to " + LIST_MAX + " conditions");
      }
      boolean isAny = type == LIST && "any".equals(key);
      if (type == LIST && !isAny && !"all".equals(key)) {
        throw invalid("filter_ext_key must be any or all");
      }
      List<Condition> conditions = new ArrayList<>();
      for (Pair pair : pairs) {
        conditions.add(condition(pair));
      }
      HeaderFilter filter = new HeaderFilter(tag, conditions, isAny, inverse);
      try {
        filter.check();
        return filter;
      } catch (PatternSyntaxException wrong) {
        throw invalid("filter_data: " + wrong.getDescription());
      }
    }

    private Condition condition(Pair pair) throws ProtocolException {
      if (pair == null || !isText(pair.key()) || !isText(pair.data())) {
        throw invalid(
            "filter_ext_key and filter_data must have 1 to " + TEXT_LENGTH_MAX + " characters");
      }
      Kind kind =
          switch (type) {
            case 2 -> Kind.REGEX;
            case 3 -> Kind.GLOB;
            default -> Kind.EQUAL;
          };
      return new Condition(kind, pair.key(), pair.data());
    }

    private static boolean isText(String text) {
      return text != null && !text.isEmpty() && text.length() <= TEXT_LENGTH_MAX;
    }

    private static ProtocolException invalid(String why) {
      return badBody("IDENTIFY ext_filter: " + why);
    }
  }

  private static ProtocolException badBody(String text) {
    return new ProtocolException(ErrorCode.E_BAD_BODY, text);
  }
}
