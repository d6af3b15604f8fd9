package io.herald.client;

import io.herald.protocol.message.Timestamps;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * Messages that a {@link Producer} sends in one command. A retry has the same messages and key, so
 * that the broker can deduplicate it. The fields are guarded by the producer's lock.
 */
final class Batch {
  final List<Pending> messages = new ArrayList<>();
  String options;
  String key = ""; // set if it determines the partition
  boolean keepsKey; // set by the user, or the messages may already be stored
  TopicQueue queue;
  int bytes;

  Batch(TopicQueue queue) {
    this.queue = queue;
  }

  Pending last() {
    return messages.get(messages.size() - 1);
  }

  /** Writes the command, without what the broker does not support. */
  void write(CommandBuffer out, boolean takesHeaders, boolean takesTimestamps) {
    boolean isExtended = takesHeaders && hasHeaders();
    String target = (isExtended ? "_EXT " : " ") + queue.topic;
    String times = takesTimestamps && last().hasTimestamp() ? timestamps() : "";
    String rest = options + times + reminderOptions(takesHeaders) + "\n";
    Duration delay = delay(takesHeaders);
    if (!delay.isZero()) {
      out.line("DPUB" + target + " " + delay.toMillis() + rest);
    } else if (messages.size() == 1) {
      out.line("PUB" + target + rest);
    } else {
      int size = Integer.BYTES;
      for (Pending message : messages) {
        size += Integer.BYTES + message.writtenBytes(isExtended);
      }
      out.line("MPUB" + target + rest);
      out.int32(size);
      out.int32(messages.size());
    }
    for (Pending message : messages) {
      message.write(out, isExtended);
    }
  }

  private String reminderOptions(boolean isHerald) {
    Publication only = last().publication;
    String at = isHerald && only.dueAt().isPresent() ? " at=" + only.dueAt().get() : "";
    if (last().isCancellation) {
      return " cancel=true";
    }
    return only.replaces() ? at + " replace=true" : at;
  }

  /** nsqd would ignore a due time, so it gets the delay that remains. */
  private Duration delay(boolean isHerald) {
    Publication only = last().publication;
    if (isHerald || only.dueAt().isEmpty()) {
      return only.delay();
    }
    Duration left = Duration.between(Instant.now(), only.dueAt().get());
    return left.isNegative() ? Duration.ZERO : left;
  }

  private boolean hasHeaders() {
    for (Pending message : messages) {
      if (message.hasHeaders()) {
        return true;
      }
    }
    return false;
  }

  private String timestamps() {
    Timestamps.Builder all = new Timestamps.Builder();
    for (int n = 0; n < messages.size(); n++) {
      all.add(n, n + 1L, messages.get(n).publication.timestampNanos());
    }
    return " timestamps=" + all.build().toOption();
  }
}
