package io.herald.broker.limit;

import io.herald.config.LimitBy;
import io.herald.protocol.message.Headers;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.IntConsumer;

/** The messages and bytes that one publish counts against a rate limit. Not thread-safe. */
public final class Demand {
  /** The count and size of a publish's messages that have the same publisher or header value. */
  record Part(String group, long messages, long bytes) {
    private Part plus(Part other) {
      return new Part(group, messages + other.messages, bytes + other.bytes);
    }
  }

  private final String publisher;
  private final int messages;
  private final long bytes;
  private final Headers headers;
  private final Consumer<IntConsumer> sizes;

  // Cached, because a delayed publish is checked against the limit many times.
  private LimitBy splitBy;
  private List<Part> parts;

  /**
   * Describes a publish.
   *
   * @param publisher the client's ID or, if it has none, its IP address
   * @param bytes the total size of the bodies
   * @param headers the messages' headers, by zero-based index in the publish
   * @param sizes passes the size of each body to its argument, in order; used only if the messages
   *     have headers
   */
  public Demand(
      String publisher, int messages, long bytes, Headers headers, Consumer<IntConsumer> sizes) {
    this.publisher = publisher;
    this.messages = messages;
    this.bytes = bytes;
    this.headers = headers;
    this.sizes = sizes;
  }

  String publisher() {
    return publisherOf(publisher, headers);
  }

  /**
   * The publisher's name: the {@code herald-publisher} header if set, or else the client's name.
   * For speed, only the first message's headers are examined.
   */
  static String publisherOf(String client, Headers headers) {
    String named = headers.isEmpty() ? "" : Headers.valueIn(headers.of(0), Headers.PUBLISHER);
    return named.isEmpty() ? client : GroupTable.shortened(named);
  }

  public Headers headers() {
    return headers;
  }

  public int messages() {
    return messages;
  }

  long bytes() {
    return bytes;
  }

  /**
   * Splits the publish into the groups that are rate-limited separately, such as one per header
   * value. Messages without the header form the group with the empty name.
   */
  List<Part> parts(LimitBy by) {
    if (!by.equals(splitBy)) {
      splitBy = by;
      String header = by.isHeader() ? by.key().name() : Headers.PUBLISHER;
      String unnamed = by.equals(LimitBy.PUBLISHER) ? publisher : "";
      parts =
          by.equals(LimitBy.TOPIC) || headers.jsonByOffset().isEmpty()
              ? List.of(new Part(unnamed, messages, bytes))
              : new Splitter(header, unnamed).split();
    }
    return parts;
  }

  private final class Splitter {
    private final String header;
    private final String unnamed;
    private final Map<String, Part> byGroup = new HashMap<>();
    private long index;
    private String lastJson = "";
    private String lastGroup;

    Splitter(String header, String unnamed) {
      this.header = header;
      this.unnamed = unnamed;
      this.lastGroup = unnamed;
    }

    List<Part> split() {
      sizes.accept(this::add);
      return List.copyOf(byGroup.values());
    }

    private void add(int size) {
      String json = headers.of(index++);
      if (!json.equals(lastJson)) { // consecutive messages usually have the same headers
        lastJson = json;
        String value = Headers.valueIn(json, header);
        lastGroup = value.isEmpty() ? unnamed : GroupTable.shortened(value);
      }
      byGroup.merge(lastGroup, new Part(lastGroup, 1, size), Part::plus);
    }
  }
}
