package io.herald.apps.backup;

import io.herald.apps.api.NodeException;
import io.herald.apps.backup.RestoreTarget.Existing;
import io.herald.apps.backup.RestoreTarget.Page;
import io.herald.broker.imports.ImportService;
import io.herald.common.text.ProgressLines;
import io.herald.http.response.MessageResponse;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;

/**
 * What earlier runs of a restore have stored in a topic. The topic's log is the only record, so it
 * cannot disagree with the messages: each batch has a label, which the node stores as part of the
 * publisher's address. The labels are stored data, so their form must not change.
 *
 * <pre>
 *   restore-INCARNATION-POINT-PLAN-PARTITION-COUNT   it has the first COUNT of its messages
 *   missed-PARTITION-OFFSET-CHANNEL                  it has its missed messages up to OFFSET
 * </pre>
 *
 * <p>A label is also the batch's deduplication key. It names the partition, because the overflow
 * shares its keys with another partition.
 */
final class MergeProgress {
  private static final Pattern RESTORED =
      Pattern.compile(
          ImportService.LABEL_PREFIX
              + "restore-(\\d{1,18})-(\\d{1,18})-(\\d{1,10})-\\d+-(\\d{1,18})");
  private static final Pattern MISSED =
      Pattern.compile(ImportService.LABEL_PREFIX + "missed-\\d+-(\\d{1,18})-(.+)");

  /**
   * Determines which messages a restore stores in each partition, and in which order.
   *
   * @param incarnation that of the topic in the backup
   * @param pointMillis when the backup's point ended, since the epoch
   * @param plan a hash of the number of messages and of the partitions that receive them
   */
  record Run(long incarnation, long pointMillis, long plan) {
    String label(int partition, long count) {
      return "restore-"
          + incarnation
          + "-"
          + pointMillis
          + "-"
          + plan
          + "-"
          + partition
          + "-"
          + count;
    }
  }

  private final long incarnation;
  private final Map<Integer, Long> restored = new HashMap<>();
  private final Map<String, Long> missed = new HashMap<>();
  private Optional<Run> earlier = Optional.empty();
  private long[] letters = {};

  /** Nothing has been stored of the topic with this incarnation. */
  MergeProgress(long incarnation) {
    this.incarnation = incarnation;
  }

  static String missedLabel(int partition, long offset, ChannelName channel) {
    return "missed-" + partition + "-" + offset + "-" + channel;
  }

  /**
   * Reads the messages that the topic retains.
   *
   * @param withLetters whether to recognize its dead letters, which have no publisher and no label
   */
  void read(
      RestoreTarget target,
      TopicName topic,
      Existing found,
      boolean withLetters,
      ProgressLines progress)
      throws NodeException {
    LongStream.Builder fingerprints = LongStream.builder();
    for (Map.Entry<Integer, Long> tail : found.tails().entrySet()) {
      for (long from = 0; from < tail.getValue(); ) {
        progress.show(() -> "looking for an earlier restore in partition " + tail.getKey());
        Page page = target.page(topic, tail.getKey(), from, withLetters);
        for (MessageResponse each : page.messages()) {
          note(each);
          letter(each).ifPresent(letter -> fingerprints.add(fingerprint(letter)));
        }
        from = page.next();
      }
    }
    letters = fingerprints.build().sorted().toArray();
  }

  private void note(MessageResponse message) {
    Matcher batch = RESTORED.matcher(message.publishedBy());
    Matcher copy = MISSED.matcher(message.publishedBy());
    if (batch.matches() && number(batch, 1) == incarnation) {
      earlier = Optional.of(new Run(incarnation, number(batch, 2), number(batch, 3)));
      restored.merge(message.partition(), number(batch, 4), Math::max);
    } else if (copy.matches()) {
      missed.merge(message.partition() + " " + copy.group(2), number(copy, 1), Math::max);
    }
  }

  private static long number(Matcher label, int group) {
    return Long.parseLong(label.group(group));
  }

  private static Optional<DeadLetter> letter(MessageResponse message) {
    if (message.bodyTruncated() || !message.publishedBy().equals("unknown")) {
      return Optional.empty();
    }
    return DeadLetter.parse(
        message.bodyEncoding().equals("base64")
            ? Base64.getDecoder().decode(message.body())
            : message.body().getBytes(StandardCharsets.UTF_8));
  }

  private static long fingerprint(DeadLetter it) {
    return DedupKey.of(it.topic() + " " + it.channel() + " " + it.id() + " " + it.at()).low();
  }

  /** The run that has stored messages of the same deleted topic, if any. */
  Optional<Run> earlier() {
    return earlier;
  }

  /** How many of its messages a partition has received. */
  long restoredIn(int partition) {
    return restored.getOrDefault(partition, 0L);
  }

  long restored() {
    return restored.values().stream().mapToLong(Long::longValue).sum();
  }

  /** The offset of the last missed message that a channel has received; -1 if there is none. */
  long lastMissed(int partition, ChannelName channel) {
    return missed.getOrDefault(partition + " " + channel, -1L);
  }

  boolean has(DeadLetter letter) {
    return Arrays.binarySearch(letters, fingerprint(letter)) >= 0;
  }
}
