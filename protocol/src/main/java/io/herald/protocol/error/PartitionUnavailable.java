package io.herald.protocol.error;

import io.herald.protocol.message.DedupKey;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The reason for rejecting a publish with a deduplication key when its partition is unresponsive
 * but the topic's other partitions are available. Nothing was stored, so the client may retry with
 * a key that maps to another partition. The client receives this record as text.
 */
public record PartitionUnavailable(int index, int partitions) {
  private static final Pattern TEXT =
      Pattern.compile("partition ([0-9]{1,9}) of ([0-9]{1,9}) is not responding");

  /** Finds this reason in an error message, if the topic has other partitions. */
  public static Optional<PartitionUnavailable> in(String rejection) {
    Matcher text = TEXT.matcher(rejection);
    return text.find()
        ? Optional.of(
                new PartitionUnavailable(
                    Integer.parseInt(text.group(1)), Integer.parseInt(text.group(2))))
            .filter(away -> away.partitions > 1)
        : Optional.empty();
  }

  public boolean concerns(DedupKey key) {
    return key.partition(partitions) == index;
  }

  @Override
  public String toString() {
    return "partition " + index + " of " + partitions + " is not responding";
  }
}
