package io.herald.broker.redrive;

import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.request.Published;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * A message that a redrive or a replay republishes for one channel.
 *
 * @param source has the partition key and the headers
 * @param once the same in each attempt to store this copy
 */
@SuppressWarnings("ArrayRecordComponent") // copies are never compared
record Copy(StoredMessage source, byte[] body, DedupKey once) {

  /** The partition for the copy of a message: the original's, unless its key has been remapped. */
  static int partition(long originalId, String key, TopicSpec spec) {
    int index =
        spec.hasMovedKeys() && !key.isEmpty()
            ? spec.partitionOf(key)
            : MessageId.partition(originalId);
    if (spec.has(index)) {
      return index;
    }
    // If the topic was re-created with fewer partitions, choose a substitute deterministically,
    // so that a retry reaches the same partition and is deduplicated.
    return key.isEmpty() ? 0 : spec.partitionOf(key);
  }

  static List<byte[]> bodies(List<Copy> copies) {
    return copies.stream().map(Copy::body).toList();
  }

  static PublishMetadata metadata(PublishMetadata from, ChannelName to, List<Copy> copies) {
    Headers.Builder headers = new Headers.Builder();
    for (int n = 0; n < copies.size(); n++) {
      StoredMessage source = copies.get(n).source;
      headers.add(Headers.ofFirst(source.headers()).withKey(source.key(), 1), n);
    }
    return from.with(headers.build()).eachOnce(copies.stream().map(Copy::once).toList()).to(to);
  }

  /**
   * Stores copies in order: atomically, or one by one if any of them is already stored.
   *
   * @param append stores all of its messages, or none if one is a duplicate
   * @return the number of duplicates
   */
  static CompletionStage<Integer> store(
      List<Copy> copies, Function<List<Copy>, CompletionStage<Published>> append) {
    return append
        .apply(copies)
        .thenCompose(
            published -> {
              if (!published.isDuplicate() || copies.size() == 1) {
                return CompletableFuture.completedFuture(published.isDuplicate() ? 1 : 0);
              }
              CompletionStage<Integer> sofar = CompletableFuture.completedFuture(0);
              for (Copy each : copies) {
                sofar =
                    sofar.thenCompose(
                        before -> store(List.of(each), append).thenApply(more -> before + more));
              }
              return sofar;
            });
  }
}
