package io.herald.multijvm.faults.history;

import io.herald.protocol.message.MessageId;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/** What a topic may contain, given its publishes and administrative requests. Thread-safe. */
public final class TopicHistory {
  /** Covers the clocks of the test and of a node. */
  public static final long CLOCK_ERROR_MILLIS = 100;

  /** More than a stored message takes besides its payload. */
  private static final int OVERHEAD_BYTES = 400;

  private static final String RETENTION_AGE_DEFAULT = "72h";
  private static final String LOCAL_RETENTION_AGE_DEFAULT = "6h";

  public final String name;
  public final Settings settings;
  public final Register<Boolean> isPaused;

  /** Whether it was created as an ordered topic. */
  public final Register<Boolean> isOrdered;

  /** In the order of their publishes. */
  public final Queue<Message> messages = new ConcurrentLinkedQueue<>();

  public final List<ChannelHistory> channels = new CopyOnWriteArrayList<>();

  public final Cancellations cancellations = new Cancellations();

  /** Expansions and deletions, which change where messages are stored. */
  public final List<Call> reshapes = new CopyOnWriteArrayList<>();

  /** Whether keys may have moved to other partitions, so that a replay is not ordered. */
  public volatile boolean mayBeRemapped;

  /** The subscriptions to ephemeral channels, which finish no message. */
  public final List<Call> ephemeralChannels = new CopyOnWriteArrayList<>();

  /** Whether the archive has lost what may have been the only copy of a segment. */
  public volatile boolean mayHaveLostSegments;

  /** Whether a redrive or a replay may have appended old messages again. */
  public volatile boolean mayHaveCopies;

  /** Whether a power cut or a recovery may undo FINs that were stored. */
  public volatile boolean mayLoseStoredFins;

  final History history;

  /** The times before power cuts, in which stored FINs were not durable yet. */
  final List<Call> powerCuts = new CopyOnWriteArrayList<>();

  final List<Call> emptyings = new CopyOnWriteArrayList<>();

  /** The only changes after which a deduplication key may be unknown. */
  public final List<Call> deletions = new CopyOnWriteArrayList<>();

  TopicHistory(History history, String name) {
    this.name = name;
    this.history = history;
    this.settings = new Settings(history, true);
    this.isPaused = new Register<>(history, false);
    this.isOrdered = new Register<>(history, false);
  }

  /** The history of a channel, whether or not the channel exists. */
  public synchronized ChannelHistory channel(String channel) {
    for (ChannelHistory each : channels) {
      if (each.name.equals(channel)) {
        return each;
      }
    }
    ChannelHistory added = new ChannelHistory(this, channel);
    channels.add(added);
    return added;
  }

  public void empty(Call call) {
    emptyings.add(call);
    channels.forEach(each -> each.discard(call, message -> Effect.CERTAIN));
  }

  /** Discards only the messages that wait in the topic. */
  public void dropHeld(Call call) {
    emptyings.add(call);
    channels.forEach(each -> each.dropHeld(call));
  }

  public void delete(Call call) {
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

  /**
   * Whether a message that has had no durable channel was kept for the first one during a call. If
   * it may have arrived while an ephemeral channel existed, it is only retained.
   */
  boolean keepsForFirstChannel(Message message, Call call) {
    return ephemeralChannels.stream().allMatch(each -> each.begin > message.publish.end())
        ? holds(message, call)
        : retains(message, call);
  }

  /** Whether a message was in the log all the time during a call, even if it is finished. */
  public boolean retains(Message message, Call call) {
    long since = message.publish.begin;
    long retainedFrom =
        channels.stream()
            .mapToLong(each -> each.discardedAt(message, call.begin))
            .reduce(since, Math::max);
    return holds(message, call)
        && !history.wasDiskSmall
        && call.end()
            < retainedFrom + Collections.min(retentionAges(since, call.end())) - CLOCK_ERROR_MILLIS
        && Stream.of("retention-bytes", "limit-bytes", "overflow-limit-bytes")
            .allMatch(limit -> settings.isUnset(limit, since, call.end()));
  }

  /** The retention ages that may have been in effect between two instants, in milliseconds. */
  List<Long> retentionAges(long from, long to) {
    return inEffect("retention-age", RETENTION_AGE_DEFAULT, from, to);
  }

  /** The possible values of a duration that a topic inherits from the nodes unless it sets it. */
  private List<Long> inEffect(String setting, String fallback, long from, long to) {
    Set<String> values = new HashSet<>(settings.between(setting, from, to));
    if (values.remove("")) {
      values.addAll(history.nodeSettings.between(setting, from, to));
    }
    return values.stream().map(each -> Settings.millis(each.isEmpty() ? fallback : each)).toList();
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

  /** Whether a message may have been removed from all channels by some time. */
  boolean mayHaveRemoved(Message message, long at) {
    int partition = message.partition();
    return message.isDoubtful
        || message.mayBeDestroyed
        || mayHaveExpired(message, at)
        || (partition != MessageId.OVERFLOW_PARTITION && mayHaveDropped(message, "", at))
        || ((partition < 0 || partition == MessageId.OVERFLOW_PARTITION)
            && mayHaveDropped(message, "overflow-", at));
  }

  boolean mayHaveExpired(Message message, long at) {
    Send send = message.publish;
    long age = at + CLOCK_ERROR_MILLIS - send.begin - send.delayMillis();
    for (String ttl : settings.between("ttl", send.begin, at)) {
      if (!ttl.isEmpty() && age >= Settings.millis(ttl)) {
        return true;
      }
    }
    return false;
  }

  /**
   * A full partition drops its oldest segment. Limits are at least two segments, so half of the
   * limit is newer than any dropped message; this requires a quarter.
   */
  private boolean mayHaveDropped(Message message, String prefix, long at) {
    long from = message.publish.begin;
    if (!settings
        .between(prefix.isEmpty() ? "when-full" : "overflow-when-full", from, at)
        .contains("drop-oldest")) {
      return false;
    }
    long newer =
        messages.stream()
            .filter(each -> each.publish.overlaps(mayHaveCopies ? Long.MIN_VALUE : from, at))
            .mapToLong(each -> (long) each.bytes + OVERHEAD_BYTES)
            .sum();
    long times = 1 + channels.stream().mapToLong(each -> each.replays.count()).sum();
    return settings.between(prefix + "limit-bytes", from, at).stream()
        .anyMatch(limit -> !limit.isEmpty() && newer * times >= Settings.bytes(limit) / 4);
  }

  /** Whether a message's segment may have been evicted to the archive. */
  public boolean mayBeEvicted(Message message) {
    long since = message.publish.begin;
    List<Long> ages =
        inEffect("local-retention-age", LOCAL_RETENTION_AGE_DEFAULT, since, history.now());
    return history.wasDiskSmall
        || since + Collections.min(ages) <= history.now()
        || !settings.isUnsetSince("local-retention-bytes", since);
  }

  /** Lets a power cut undo the FINs that were stored from some time until now. */
  public void cutPower(long since) {
    mayLoseStoredFins = true;
    powerCuts.add(history.between(since, history.now()));
  }

  /** Lets a recovery lose what has happened to it from some time until now. */
  public void allowLoss(long since) {
    mayLoseStoredFins = true;
    history.troubled(since, history.now(), "recovery of " + name);
    for (Message message : messages) {
      if (message.publish.overlaps(since, Long.MAX_VALUE)) {
        message.isDoubtful = true;
      }
    }
  }

  /** Whether its consumers have received a message sent after some time, and all earlier ones. */
  public boolean hasProgressed(long since) {
    for (Message message : messages) {
      if (message.publish.isOk() && !message.isDoubtful) {
        if (channels.stream().anyMatch(each -> each.isAwaiting(message))) {
          return false;
        } else if (message.publish.begin > since) {
          return true;
        }
      }
    }
    return false;
  }

  @Override
  public String toString() {
    return name;
  }
}
