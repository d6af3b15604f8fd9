package io.herald.broker.delivery;

import java.util.Arrays;
import java.util.function.LongPredicate;

/**
 * The messages of one ordering key: the active message, and a FIFO queue of the messages that wait
 * for it. Each offset is stored as its distance from the previous one, in a zigzag varint that
 * usually takes one to three bytes.
 */
final class KeyLine {
  private static final byte[] EMPTY = {};
  private static final int VARINT_BYTES_MAX = 10;

  final long hash;
  long active;
  boolean isFinished; // the key's current message is finished, but that is not stored yet
  boolean isAwaited; // isFinished is set, and another message is queued
  private byte[] bytes = EMPTY;
  private int head;
  private int tail;
  private int size;
  private long removed; // the last offset removed; the base for decoding the next one
  private long added; // the last offset added; the base for encoding the next one

  KeyLine(long hash, long active) {
    this.hash = hash;
    this.active = active;
    removed = active;
    added = active;
  }

  int size() {
    return size;
  }

  int queueBytes() {
    return bytes.length;
  }

  void add(long offset) {
    if (tail + VARINT_BYTES_MAX > bytes.length) {
      resize();
    }
    long distance = offset - added;
    long rest = (distance << 1) ^ (distance >> 63);
    for (; (rest & ~0x7FL) != 0; rest >>>= 7) {
      bytes[tail++] = (byte) (rest | 0x80);
    }
    bytes[tail++] = (byte) rest;
    added = offset;
    size++;
  }

  /** Removes the first offset; the queue must not be empty. */
  long remove() {
    long zigzag = 0;
    byte next = -1;
    for (int shift = 0; next < 0; shift += 7) {
      next = bytes[head++];
      zigzag |= (next & 0x7FL) << shift;
    }
    removed += (zigzag >>> 1) ^ -(zigzag & 1);
    size--;
    if (UnfinishedMessages.isSparse(tail - head, bytes.length)) {
      resize();
    }
    return removed;
  }

  void retain(LongPredicate isWanted) {
    for (int left = size; left > 0; left--) {
      long offset = remove();
      if (isWanted.test(offset)) {
        add(offset);
      }
    }
  }

  private void resize() {
    int used = tail - head;
    bytes = Arrays.copyOfRange(bytes, head, tail + used / 4 + 2 * VARINT_BYTES_MAX);
    head = 0;
    tail = used;
  }
}
