package io.herald.broker.wire;

import io.herald.protocol.message.CloudEvents;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import java.util.Arrays;

/** {@code count} adjacent message frames in an immutable array, which may contain others too. */
public record FrameSlice(byte[] array, int from, int to, int count) {

  public int sizeBytes() {
    return to - from;
  }

  /** Whether {@code next} directly follows this slice. */
  public boolean isContinuedBy(FrameSlice next) {
    return array == next.array && to == next.from;
  }

  public FrameSlice copied() {
    return new FrameSlice(Arrays.copyOfRange(array, from, to), 0, sizeBytes(), count);
  }

  /** A copy with the timestamps that publishers supplied; this slice itself if there are none. */
  public FrameSlice withTimestamps(long firstOffset, Headers headers) {
    if (!headers.timestamps().isAnyWithin(firstOffset, firstOffset + count)) {
      return this;
    }
    FrameSlice copy = copied();
    headers.timestamps().applyTo(copy.array, firstOffset);
    return copy;
  }

  /** A copy with headers in the consumer's layout; this slice itself if there is nothing to add. */
  public FrameSlice withHeaders(long firstOffset, Headers headers, Headers.Layout layout) {
    if (layout == Headers.Layout.NONE
        || (layout == Headers.Layout.WITH_KEY
            && headers.jsonByOffset().isEmpty()
            && headers.keys().isEmpty())
        || (layout == Headers.Layout.IF_ANY && headers.jsonByOffset().isEmpty())) {
      return this;
    }
    byte[] frames = MessageFrame.withHeaders(array, from, count, firstOffset, headers, layout);
    return new FrameSlice(frames, 0, frames.length, count);
  }

  /** A copy of the frames in which each body is wrapped in a CloudEvents envelope. */
  public FrameSlice wrapped(long firstOffset, MessageBatch batch, CloudEvents envelope) {
    byte[] frames =
        envelope.wrap(
            array, from, count, firstOffset, batch.metadata().headers(), batch::isDeadLetter);
    return new FrameSlice(frames, 0, frames.length, count);
  }

  /** Joins this slice and the one that follows it. */
  public FrameSlice with(FrameSlice next) {
    return new FrameSlice(array, from, next.to, count + next.count);
  }
}
