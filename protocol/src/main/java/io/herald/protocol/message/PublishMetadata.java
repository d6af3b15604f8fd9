package io.herald.protocol.message;

import io.herald.protocol.name.ChannelName;
import java.util.Optional;

/**
 * Metadata shared by the messages of one append. Only the headers are per message.
 *
 * @param publisher the client's address, such as {@code 10.0.0.7:53124}; empty = unknown
 * @param key the deduplication key, if any. A later publish with the same key is not stored
 * @param audience the only channel that gets the messages; empty = all channels
 * @param headers the messages' headers, by zero-based index
 */
public record PublishMetadata(
    String publisher, Optional<DedupKey> key, Optional<ChannelName> audience, Headers headers) {
  public static final PublishMetadata UNKNOWN =
      new PublishMetadata("", Optional.empty(), Optional.empty(), Headers.NONE);

  /** Metadata with only the client's address. */
  public static PublishMetadata of(String publisher) {
    return new PublishMetadata(publisher, Optional.empty(), Optional.empty(), Headers.NONE);
  }

  public PublishMetadata once(DedupKey onlyFor) {
    return new PublishMetadata(publisher, Optional.of(onlyFor), audience, headers);
  }

  public PublishMetadata to(ChannelName channel) {
    return new PublishMetadata(publisher, key, Optional.of(channel), headers);
  }

  public PublishMetadata with(Headers ofMessages) {
    return ofMessages.isEmpty() ? this : new PublishMetadata(publisher, key, audience, ofMessages);
  }
}
