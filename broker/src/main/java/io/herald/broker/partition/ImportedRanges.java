package io.herald.broker.partition;

import io.herald.broker.history.PartitionHistory;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Audiences;
import io.herald.persistence.topic.SettingValues;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.ChannelName;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The offsets of the channels' backlogs that a build before 1.0.0 has imported from nsqd. Its
 * manifests and snapshots have no {@link Audiences}. It stored the offsets in partition 0 as hidden
 * topic settings instead, of the form {@code imported-FROM=TO CHANNEL}.
 */
public final class ImportedRanges {
  private static final Pattern SETTING = Pattern.compile("imported-(\\d{1,18})=(\\d{1,18}) (.+)");

  /** How long a partition's start waits for the message, which may be in the archive. */
  private static final Duration READ_TIMEOUT = Duration.ofSeconds(3);

  private ImportedRanges() {}

  /** Whether a topic setting is such a range, which applies only to the topic that stores it. */
  public static boolean isRange(Map.Entry<String, String> setting) {
    return matcher(setting).matches();
  }

  private static Matcher matcher(Map.Entry<String, String> setting) {
    return SETTING.matcher(setting.getKey() + "=" + setting.getValue());
  }

  static Audiences in(SettingValues topic) {
    Audiences all = Audiences.NONE;
    for (Map.Entry<String, String> setting : topic.byName().entrySet()) {
      Matcher parts = matcher(setting);
      if (parts.matches()) {
        var range = OffsetRanges.of(Long.parseLong(parts.group(1)), Long.parseLong(parts.group(2)));
        all = all.and(new Audiences(Map.of(new ChannelName(parts.group(3)), range)));
      }
    }
    return all;
  }

  /**
   * Whether the first stored batch in the ranges is the imported one that they describe. Release
   * 1.0 copies the settings to the same topic on other independent nodes, where channels would skip
   * their own messages. Never fails: without the ranges, the channels only count too many messages.
   */
  static CompletionStage<Boolean> areConfirmed(Audiences ranges, PartitionHistory history) {
    OffsetRanges all = ranges.all();
    CompletableFuture<Boolean> verdict = new CompletableFuture<>();
    var unused =
        history
            .scan(
                all.start(0),
                batch -> {
                  if (!all.within(batch.baseOffset(), batch.endOffset()).isEmpty()) {
                    verdict.complete(describes(ranges, batch));
                  }
                  return !verdict.isDone() && batch.endOffset() < all.end(all.rangeCount() - 1);
                })
            .whenComplete((done, failure) -> verdict.complete(false));
    return NodeRuntime.current().completeAfter(READ_TIMEOUT, verdict, false);
  }

  private static boolean describes(Audiences ranges, MessageBatch batch) {
    return batch.publisher(batch.baseOffset()).equals("nsqd")
        && batch.metadata().audience().stream()
            .anyMatch(channel -> ranges.of(channel).contains(batch.baseOffset()));
  }
}
