package io.herald.multijvm.model;

import io.herald.protocol.message.MessageId;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/** What a topic may contain, given the requests so far. Thread-safe. */
final class ModelTopic {
  static final List<String> CHANNELS = List.of("c", "d");

  /** Less than the smallest size limit that scripts set. */
  private static final long DROPS_FROM_BYTES = 1 << 20;

  final String name;
  final History history;
  final Settings settings;
  final Register<Boolean> isPaused;

  /** Whether it was created as an ordered topic. */
  final Register<Boolean> isOrdered;

  final List<Message> messages = new CopyOnWriteArrayList<>();
  final List<ModelChannel> channels;

  /** Whether keys may have moved to other partitions, so that a replay is not ordered. */
  volatile boolean mayBeRemapped;

  /** Whether an ephemeral channel may have received the messages that waited for a channel. */
  volatile boolean hadEphemeralChannel;

  /** Whether the archive has lost what may have been the only copy of a segment. */
  volatile boolean mayHaveLostSegments;

  /** Expansions and deletions, after which a deduplication key may be unknown. */
  final List<Call> reshapes = new CopyOnWriteArrayList<>();

  private final List<Call> emptyings = new CopyOnWriteArrayList<>();
  private final List<Call> deletions = new CopyOnWriteArrayList<>();

  ModelTopic(History history, String name) {
    this.name = name;
    this.history = history;
    this.settings = new Settings(history);
    this.isPaused = new Register<>(history, false);
    this.isOrdered = new Register<>(history, false);
    this.channels = CHANNELS.stream().map(each -> new ModelChannel(this, each)).toList();
  }

  ModelChannel channel(String channel) {
    return channels.get(CHANNELS.indexOf(channel));
  }

  void empty(Call call) {
    emptyings.add(call);
    channels.forEach(each -> each.discard(call, message -> Effect.CERTAIN));
  }

  void delete(Call call) {
    reshapes.add(call);
    isPaused.write(call, false);
    isOrdered.write(call, false);
    settings.reset(call, true);
    channels.forEach(each -> each.delete(call, true));
    deletions.add(call);
  }

  /** Whether a message may be in the log at some time during a call. */
  boolean mayRetain(Message message, Call call) {
    return stored(message).mayBe(true, call.begin, call.end());
  }

  /** Whether a message was in the log all the time during a call, if it is unfinished. */
  boolean holds(Message message, Call call) {
    return stored(message).is(true, call.begin, call.end());
  }

  /** Whether a message was in the log all the time during a call, even if it is finished. */
  boolean retains(Message message, Call call) {
    return holds(message, call)
        && !history.wasDiskSmall
        && Stream.of("retention-age", "retention-bytes", "limit-bytes", "overflow-limit-bytes")
            .allMatch(limit -> settings.isUnsetSince(limit, message.publish.begin));
  }

  private Register<Boolean> stored(Message message) {
    Register<Boolean> isStored = new Register<>(history, false);
    isStored.write(message.publish, true);
    emptyings.forEach(call -> isStored.write(call, false, false));
    deletions.forEach(call -> isStored.write(call, false));
    return isStored;
  }

  /** Whether a message may wait in the topic during a call, instead of being in the channels. */
  boolean mayWithhold(Message message, Call call) {
    long from = message.publish.begin;
    return isPaused.mayBe(true, from, call.end())
        || channels.stream().noneMatch(each -> each.exists.is(true, from, call.end()));
  }

  /** Whether a message may have been removed from all channels: expired, dropped or destroyed. */
  boolean mayHaveRemoved(Message message) {
    long age = history.now() - message.publish.begin;
    boolean mayBeExpired =
        settings.since("ttl", message.publish.begin).stream()
            .anyMatch(ttl -> !ttl.isEmpty() && age > millis(ttl) / 2);
    String policy =
        message.partition() == MessageId.OVERFLOW_PARTITION ? "overflow-when-full" : "when-full";
    boolean mayBeDropped =
        Stream.of(policy, message.partition() < 0 ? "overflow-when-full" : policy)
                .anyMatch(
                    each -> settings.since(each, message.publish.begin).contains("drop-oldest"))
            && messages.stream().mapToLong(each -> each.payload().length()).sum()
                > DROPS_FROM_BYTES;
    return mayBeExpired || mayBeDropped || message.mayBeDestroyed;
  }

  /** Whether a message's segment may have been evicted to the archive. */
  boolean mayBeEvicted(Message message) {
    return history.wasDiskSmall
        || !settings.isUnsetSince("local-retention-age", message.publish.begin)
        || !settings.isUnsetSince("local-retention-bytes", message.publish.begin);
  }

  /** Parses a duration in whole seconds, such as {@code 2s}. */
  static long millis(String seconds) {
    return 1000 * Long.parseLong(seconds.substring(0, seconds.length() - 1));
  }

  @Override
  public String toString() {
    return name;
  }
}
