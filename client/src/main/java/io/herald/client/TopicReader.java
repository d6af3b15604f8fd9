package io.herald.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageFrame.Extras;
import io.herald.protocol.message.MessageId;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Reads a topic's retained messages without a channel, for analytics and exports. Any node in a
 * cluster can serve the whole topic. Not supported by nsqd.
 *
 * <pre>{@code
 * TopicReader orders = new TopicReader("127.0.0.1:4151", "orders", ClientSettings.DEFAULTS);
 * for (Partition each : orders.partitions()) {
 *   Reading reading = orders.read(each.index(), each.firstOffset(), each.endOffset());
 *   for (Optional<Stored> next = reading.next(); next.isPresent(); next = reading.next()) {
 *     System.out.println(next.get().id());
 *   }
 * }
 * }</pre>
 */
public final class TopicReader {
  /** The size of a frame's length, type, timestamp, attempts and ID (NSQ protocol, data format). */
  private static final int FRAME_HEADER_BYTES = 34;

  private static final JsonMapper JSON = JsonMapper.builder().build();

  private final List<Lookup> nodes;
  private final String topic;
  private volatile int currentNode; // the node that responded last

  /**
   * Creates a reader; nothing is sent yet.
   *
   * @param nodes comma-separated HTTP addresses (host:port or URLs) of nodes in one cluster, which
   *     are tried in turn
   * @param settings the client settings, of which only the TLS settings and {@code auth_secret}
   *     apply. With TLS, host:port means HTTPS.
   * @throws IllegalArgumentException if an address is invalid, or has {@code http://} despite TLS
   */
  public TopicReader(String nodes, String topic, ClientSettings settings) {
    this.nodes =
        Stream.of(nodes.split(",")).map(node -> new Lookup(url(node, settings), settings)).toList();
    this.topic = topic.replace("#", "%23"); // all other characters are URL-safe
  }

  private static String url(String node, ClientSettings settings) {
    if (!settings.value(ClientSettings.TLS_V1)) {
      return node;
    }
    if (node.startsWith("http://")) {
      throw new IllegalArgumentException(node + " is plain HTTP, but TLS is set; use https://");
    }
    return node.contains("://") ? node : "https://" + node;
  }

  /**
   * A partition of the topic.
   *
   * @param firstOffset the offset of the oldest retained message
   * @param endOffset the offset that the next published message will get
   */
  public record Partition(int index, long firstOffset, long endOffset) {}

  /**
   * A stored message.
   *
   * @param timestampNanos the publish time, in nanoseconds since the Unix epoch
   * @param partitionKey empty if it has none
   */
  @SuppressWarnings("ArrayRecordComponent") // messages are never compared
  public record Stored(
      long offset,
      String id,
      long timestampNanos,
      String partitionKey,
      Map<String, String> headers,
      byte[] body) {

    /** Consumes one message from the body of a response to {@code GET /message/read}. */
    public static Stored decode(ByteBuffer frames) {
      int at = frames.position();
      int next = at + Integer.BYTES + frames.getInt(at);
      long id = MessageFrame.id(frames.array(), frames.arrayOffset() + at);
      long timestampNanos = frames.getLong(at + 8);
      frames.position(at + FRAME_HEADER_BYTES);
      Extras extras = Extras.read(frames.getInt(at + 4), frames);
      Map<String, String> headers =
          extras.headers().isEmpty() ? Map.of() : Headers.parse(extras.headers());
      byte[] body = new byte[next - frames.position()];
      frames.get(body);
      return new Stored(
          MessageId.offset(id),
          MessageId.toString(id),
          timestampNanos,
          extras.key(),
          headers,
          body);
    }
  }

  /** Returns the topic's partitions with their current offsets. */
  public List<Partition> partitions() throws IOException {
    List<Partition> partitions = new ArrayList<>();
    byte[] topicNow = ask("GET", "/topic/describe?topic=" + topic).body();
    for (JsonNode each : JSON.readTree(topicNow).path("partitions")) {
      partitions.add(
          new Partition(
              each.path("partition").asInt(),
              each.path("first_offset").asLong(),
              each.path("next_offset").asLong()));
    }
    return partitions;
  }

  @SuppressWarnings("ArrayRecordComponent") // responses are never compared
  private record Response(HttpURLConnection http, byte[] body) {
    long number(String header) {
      return Long.parseLong(http.getHeaderField(header));
    }
  }

  /** Returns the response of the first node that responds. */
  private Response ask(String method, String query) throws IOException {
    int first = currentNode;
    IOException failure = null;
    for (int n = 0; n < nodes.size(); n++) {
      int index = (first + n) % nodes.size();
      Lookup node = nodes.get(index);
      try {
        HttpURLConnection http =
            node.open(method, query).orElseThrow(() -> new IOException("it has no topic " + topic));
        try (InputStream body = http.getInputStream()) {
          Response answer = new Response(http, body.readAllBytes());
          currentNode = index;
          return answer;
        }
      } catch (IOException e) {
        IOException named = new IOException(node + ": " + e.getMessage(), e);
        if (failure != null) {
          named.addSuppressed(failure);
        }
        failure = named;
      }
    }
    throw failure;
  }

  /**
   * Resolves a position in a partition to an offset.
   *
   * @param position {@code beginning}, {@code end}, {@code offset:N} or a time, as in a replay
   */
  public long offset(int partition, String position) throws IOException {
    Cursor reading = new Cursor(partition, position, Long.MAX_VALUE);
    reading.ask();
    return reading.next().map(Stored::offset).orElse(reading.from);
  }

  /**
   * Reads the messages from offset {@code from} (inclusive) to {@code to} (exclusive), omitting any
   * that have been deleted or not yet published.
   */
  public Cursor read(int partition, long from, long to) {
    Cursor reading = new Cursor(partition, "offset:" + from, to);
    reading.from = from;
    return reading;
  }

  /**
   * Moves a channel to an offset in a partition, creating the channel if necessary. The channel
   * then shows the reader's progress and protects unread messages from retention. Committing an
   * offset ahead of the channel finishes all earlier messages, so no consumer may share the
   * channel.
   */
  public void commitOffset(String channel, int partition, long offset) throws IOException {
    String query = "?topic=" + topic + "&channel=" + channel;
    var unused = ask("POST", "/channel/create" + query);
    unused =
        ask(
            "POST",
            "/channel/seek"
                + query
                + "&confirm=true&partition="
                + partition
                + "&to=offset:"
                + offset);
  }

  /** Iterates over messages, buffering about 1 MiB at a time. Not thread-safe. */
  public final class Cursor {
    private final int partition;
    private final long to;
    private String position;
    private long from = -1; // unknown until the first response
    private long end = Long.MAX_VALUE;
    private ByteBuffer frames = ByteBuffer.allocate(0);
    private boolean isIncomplete;

    private Cursor(int partition, String position, long to) {
      this.partition = partition;
      this.position = position;
      this.to = to;
    }

    /** The next message; empty at the end. */
    public Optional<Stored> next() throws IOException {
      while (!frames.hasRemaining()) {
        if (from >= to || from >= end) {
          return Optional.empty();
        }
        ask();
      }
      Stored message = Stored.decode(frames);
      return message.offset < to ? Optional.of(message) : Optional.empty();
    }

    /** Whether messages were skipped because retention had deleted them. */
    public boolean isIncomplete() {
      return isIncomplete;
    }

    private void ask() throws IOException {
      Response answer =
          TopicReader.this.ask(
              "GET",
              "/message/read?topic=%s&partition=%d&from=%s&keys=true"
                  .formatted(topic, partition, URLEncoder.encode(position, UTF_8)));
      frames = ByteBuffer.wrap(answer.body());
      isIncomplete |= from >= 0 && answer.number("Herald-From") > from;
      from = answer.number("Herald-Next");
      end = answer.number("Herald-End");
      position = "offset:" + from;
    }
  }
}
