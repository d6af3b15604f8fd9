package io.herald.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.herald.protocol.message.Headers;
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
 * Reads what Herald has stored of a topic, without a channel: for analyses and exports. Any node of
 * a cluster has all of it. nsqd cannot do this.
 *
 * <pre>{@code
 * TopicHistory orders = new TopicHistory("127.0.0.1:4151", "orders", ClientSettings.DEFAULTS);
 * for (Partition each : orders.partitions()) {
 *   Reading reading = orders.read(each.index(), each.firstOffset(), each.endOffset());
 *   for (Optional<Stored> next = reading.next(); next.isPresent(); next = reading.next()) {
 *     System.out.println(next.get().id());
 *   }
 * }
 * }</pre>
 */
public final class TopicHistory {
  /** A frame's length, type, time, attempts and id (NSQ protocol, data format). */
  private static final int FRAME_HEADER_BYTES = 34;

  private static final int WITH_HEADERS = 3;

  private static final JsonMapper JSON = JsonMapper.builder().build();

  private final List<Lookup> nodes;
  private final String topic;
  private volatile int answering; // the node that has answered last

  /**
   * Creates a reader; nothing is sent yet.
   *
   * @param nodes HTTP addresses of nodes of one cluster, separated by commas: host:port, or URLs.
   *     If one does not answer, the next one is asked
   * @param settings those for TLS and {@code auth_secret} apply
   */
  public TopicHistory(String nodes, String topic, ClientSettings settings) {
    this.nodes = Stream.of(nodes.split(",")).map(node -> new Lookup(node, settings)).toList();
    this.topic = topic.replace("#", "%23"); // all others are plain in a URL
  }

  /**
   * A partition of the topic.
   *
   * @param firstOffset of the oldest message that is stored
   * @param endOffset that the next published message gets
   */
  public record Partition(int index, long firstOffset, long endOffset) {}

  /**
   * A stored message.
   *
   * @param timestampNanos when it was published, in nanoseconds since 1970
   */
  @SuppressWarnings("ArrayRecordComponent") // nobody compares messages
  public record Stored(
      long offset, String id, long timestampNanos, Map<String, String> headers, byte[] body) {}

  /** The topic's partitions as they are now. */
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

  @SuppressWarnings("ArrayRecordComponent") // nobody compares answers
  private record Answer(HttpURLConnection http, byte[] body) {
    long number(String header) {
      return Long.parseLong(http.getHeaderField(header));
    }
  }

  /** The answer of the first node that gives one. */
  private Answer ask(String method, String query) throws IOException {
    int first = answering;
    IOException failure = null;
    for (int n = 0; n < nodes.size(); n++) {
      int index = (first + n) % nodes.size();
      Lookup node = nodes.get(index);
      try {
        HttpURLConnection http =
            node.open(method, query).orElseThrow(() -> new IOException("it has no topic " + topic));
        try (InputStream body = http.getInputStream()) {
          Answer answer = new Answer(http, body.readAllBytes());
          answering = index;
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
   * The offset of a place in a partition.
   *
   * @param place {@code beginning}, {@code end}, {@code offset:N} or a time, as for a replay
   */
  public long offset(int partition, String place) throws IOException {
    Reading reading = new Reading(partition, place, Long.MAX_VALUE);
    reading.ask();
    return reading.next().map(Stored::offset).orElse(reading.from);
  }

  /**
   * Reads the messages from one offset to before another one; fewer if they are not stored any
   * more, or not yet.
   */
  public Reading read(int partition, long from, long to) {
    Reading reading = new Reading(partition, "offset:" + from, to);
    reading.from = from;
    return reading;
  }

  /**
   * Moves a channel to an offset in a partition, so that it shows the reader's progress, and
   * retention keeps what it has not read. Creates the channel if it does not exist.
   */
  public void mark(String channel, int partition, long offset) throws IOException {
    String query = "?topic=" + topic + "&channel=" + channel;
    var unused = ask("POST", "/channel/create" + query);
    unused =
        ask("POST", "/channel/seek" + query + "&partition=" + partition + "&to=offset:" + offset);
  }

  /** Messages one by one, about 1 MiB of which are in memory. Not thread-safe. */
  public final class Reading {
    private final int partition;
    private final long to;
    private String place;
    private long from = -1; // unknown before the first answer
    private long end = Long.MAX_VALUE;
    private ByteBuffer frames = ByteBuffer.allocate(0);
    private boolean isIncomplete;

    private Reading(int partition, String place, long to) {
      this.partition = partition;
      this.place = place;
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
      Stored message = message();
      return message.offset < to ? Optional.of(message) : Optional.empty();
    }

    /** Whether messages were left out because retention had deleted them. */
    public boolean isIncomplete() {
      return isIncomplete;
    }

    private void ask() throws IOException {
      Answer answer =
          TopicHistory.this.ask(
              "GET",
              "/message/read?topic=%s&partition=%d&from=%s"
                  .formatted(topic, partition, URLEncoder.encode(place, UTF_8)));
      frames = ByteBuffer.wrap(answer.body());
      isIncomplete |= from >= 0 && answer.number("X-Herald-From") > from;
      from = answer.number("X-Herald-Next");
      end = answer.number("X-Herald-End");
      place = "offset:" + from;
    }

    private Stored message() {
      int at = frames.position();
      int next = at + Integer.BYTES + frames.getInt(at);
      boolean hasHeaders = frames.getInt(at + 4) == WITH_HEADERS;
      long id = MessageId.decode(frames.array(), at + FRAME_HEADER_BYTES - MessageId.LENGTH);
      long timestampNanos = frames.getLong(at + 8);
      frames.position(at + FRAME_HEADER_BYTES);
      Map<String, String> headers = hasHeaders ? Headers.parse(Message.headers(frames)) : Map.of();
      byte[] body = new byte[next - frames.position()];
      frames.get(body);
      return new Stored(
          MessageId.offset(id), MessageId.toString(id), timestampNanos, headers, body);
    }
  }
}
