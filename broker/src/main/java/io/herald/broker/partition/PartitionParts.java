package io.herald.broker.partition;

import io.herald.broker.capacity.TopicHeap;
import io.herald.broker.dedup.StoredKeys;
import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.delivery.DedupWindow;
import io.herald.broker.part.PartitionHost;
import io.herald.broker.part.PartitionPart;
import io.herald.broker.part.PartitionPart.Activity;
import io.herald.broker.reminder.StoredMarks;
import io.herald.broker.schedule.PartitionSchedules;
import io.herald.protocol.message.PublishMetadata;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The list of a partition's features. No other class outside a feature's package names it. */
final class PartitionParts {
  private final PartitionPart[] all;

  /** The partition's queue reads {@code keys}, and its channels read {@code canceled}. */
  PartitionParts(PartitionHost host, TopicHeap heap, DedupWindow keys, CanceledKeys canceled) {
    all =
        new PartitionPart[] {
          new StoredKeys(host, keys),
          new StoredMarks(host, canceled),
          new PartitionSchedules(host, heap),
        };
  }

  Stream<PartitionPart> stream() {
    return Arrays.stream(all);
  }

  void each(Consumer<PartitionPart> action) {
    for (PartitionPart part : all) {
      action.accept(part);
    }
  }

  /** Loads one part after the other. */
  void load(long tail, Runnable loaded, Consumer<String> unreadable) {
    Runnable first = loaded;
    for (int n = all.length - 1; n >= 0; n--) {
      PartitionPart part = all[n];
      Runnable next = first;
      first = () -> part.load(tail, next, unreadable);
    }
    first.run();
  }

  String rejection(PublishMetadata publish) {
    boolean isPlain = publish.key().isEmpty() && publish.marks().isEmpty();
    String rejection = null;
    for (int n = 0; !isPlain && rejection == null && n < all.length; n++) {
      rejection = all[n].rejection(publish);
    }
    return rejection;
  }

  /** The activity of the busiest part. */
  Activity activity() {
    return stream().map(PartitionPart::activity).max(Activity::compareTo).orElse(Activity.IDLE);
  }

  void resume(List<Long> idleStates) {
    for (int n = 0; n < all.length; n++) {
      all[n].resume(idleStates.get(n));
    }
  }
}
