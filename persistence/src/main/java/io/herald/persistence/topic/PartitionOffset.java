package io.herald.persistence.topic;

import java.util.List;
import java.util.OptionalLong;

/** An offset in one partition. */
public record PartitionOffset(int partition, long offset) {

  public static OptionalLong of(int partition, List<PartitionOffset> all) {
    return all.stream()
        .filter(each -> each.partition == partition)
        .mapToLong(PartitionOffset::offset)
        .findFirst();
  }
}
