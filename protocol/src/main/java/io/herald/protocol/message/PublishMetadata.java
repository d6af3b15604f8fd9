package io.herald.protocol.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.text.Printable;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Optional;

/**
 * Metadata shared by the messages of one append. Only the headers and partition keys are per
 * message.
 *
 * @param publisher the client's address, such as {@code 10.0.0.7:53124}, then a tab and its
 *     identity if it has authenticated, then a line break and its client ID if it has one; empty =
 *     unknown
 * @param key the deduplication key, if any. A later publish with the same key is not stored
 * @param audience the only channel that gets the messages; empty = all channels
 * @param headers the messages' headers and partition keys, by zero-based index
 * @param messageKeys a deduplication key for each message, in place of {@code key}; usually empty.
 *     If any of them is known, no message is stored
 * @param marks stored with the messages, unless they are duplicates; usually none
 */
public record PublishMetadata(
    String publisher,
    Optional<DedupKey> key,
    Optional<ChannelName> audience,
    Headers headers,
    List<DedupKey> messageKeys,
    Marks marks) {
  public static final PublishMetadata UNKNOWN =
      new PublishMetadata("", Optional.empty(), Optional.empty(), Headers.NONE);

  /** Longer client IDs and identities are truncated, because every batch stores them. */
  private static final int NAME_BYTES_MAX = 128;

  private static final char BEFORE_IDENTITY = '\t';
  private static final char BEFORE_CLIENT_ID = '\n';

  /** Metadata without a key for each message. */
  public PublishMetadata(
      String publisher, Optional<DedupKey> key, Optional<ChannelName> audience, Headers headers) {
    this(publisher, key, audience, headers, List.of(), Marks.NONE);
  }

  /**
   * Metadata that only names the client.
   *
   * @param clientId its ID from IDENTIFY; may be empty
   * @param identity the name under which it has authenticated; may be empty
   */
  public static PublishMetadata of(String address, String clientId, String identity) {
    String host = nameOf(address);
    String name = clientId.isEmpty() ? host : truncated(clientId);
    String known = identity.isEmpty() ? "" : BEFORE_IDENTITY + truncated(Printable.of(identity));
    // Without a client ID, the name ends at the last colon, also on older nodes.
    boolean isNamed = !name.equals(host) || known.indexOf(':') >= 0;
    return of(address + known + (isNamed ? BEFORE_CLIENT_ID + name : ""));
  }

  private static String truncated(String name) {
    byte[] bytes = name.getBytes(UTF_8); // so that the name is the same once it has been stored
    return new String(bytes, 0, Math.min(bytes.length, NAME_BYTES_MAX), UTF_8);
  }

  private static String withoutClientId(String publisher) {
    int end = publisher.indexOf(BEFORE_CLIENT_ID);
    return end < 0 ? publisher : publisher.substring(0, end);
  }

  /** The address in a {@link #publisher}. */
  static String addressOf(String publisher) {
    String head = withoutClientId(publisher);
    int end = head.indexOf(BEFORE_IDENTITY);
    return end < 0 ? head : head.substring(0, end);
  }

  /** The authenticated identity in a {@link #publisher}. */
  static Optional<String> identityOf(String publisher) {
    String head = withoutClientId(publisher);
    int start = head.indexOf(BEFORE_IDENTITY);
    return start < 0 ? Optional.empty() : Optional.of(head.substring(start + 1));
  }

  /** The client ID in a {@link #publisher}, unless it is just the IP address. */
  static Optional<String> clientIdOf(String publisher) {
    return Optional.of(nameOf(publisher))
        .filter(name -> !name.equals(nameOf(addressOf(publisher))));
  }

  /** The client ID in a {@link #publisher} or, if it has none, its IP address. */
  static String nameOf(String publisher) {
    int end = publisher.indexOf(BEFORE_CLIENT_ID);
    if (end >= 0) {
      return publisher.substring(end + 1);
    }
    int port = publisher.lastIndexOf(':');
    int bracket = publisher.startsWith("[") ? 1 : 0;
    return port <= bracket ? publisher : publisher.substring(bracket, port - bracket);
  }

  /** The publisher's client ID or, if it has none, its IP address; empty = unknown. */
  public String publisherName() {
    return nameOf(publisher);
  }

  /** The publisher's IP address and port; empty = unknown. */
  public String publisherAddress() {
    return addressOf(publisher);
  }

  /** Metadata with only the client's address. */
  public static PublishMetadata of(String publisher) {
    return new PublishMetadata(publisher, Optional.empty(), Optional.empty(), Headers.NONE);
  }

  public PublishMetadata once(DedupKey onlyFor) {
    return new PublishMetadata(
        publisher, Optional.of(onlyFor), audience, headers, List.of(), marks);
  }

  /** A copy with one deduplication key for each message. */
  public PublishMetadata eachOnce(List<DedupKey> keys) {
    return new PublishMetadata(
        publisher, Optional.empty(), audience, headers, List.copyOf(keys), marks);
  }

  public PublishMetadata to(ChannelName channel) {
    return new PublishMetadata(publisher, key, Optional.of(channel), headers, messageKeys, marks);
  }

  public PublishMetadata with(Headers ofMessages) {
    return ofMessages.isEmpty()
        ? this
        : new PublishMetadata(publisher, key, audience, ofMessages, messageKeys, marks);
  }

  public PublishMetadata with(Marks all) {
    return all.isEmpty()
        ? this
        : new PublishMetadata(publisher, key, audience, headers, messageKeys, all);
  }

  /** A copy that also cancels the earlier deferred messages with this partition key. */
  public PublishMetadata replacing(String partitionKey) {
    return with(Marks.of(List.of(new Marks.Marker(0, partitionKey))));
  }
}
