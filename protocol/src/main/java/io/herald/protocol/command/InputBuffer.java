package io.herald.protocol.command;

import io.herald.protocol.command.CommandLine.Word;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * The unparsed bytes of a connection. As long as commands arrive whole, it only refers to the
 * caller's chunk; an incomplete command at the end of a chunk is copied to its own array.
 */
final class InputBuffer {
  static final byte[] EMPTY = new byte[0];

  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);

  /** Unused capacity is not charged, so a few bytes must not keep a large array alive. */
  private static final int SPARE_BYTES_MAX = 1 << 10;

  private byte[] array = EMPTY;
  private int at;
  private int end;
  private boolean owned;

  /** The number of available bytes known to contain no LF. */
  private int searched;

  /** The array with the unparsed bytes, which are in {@code [at, end)}. */
  byte[] array() {
    return array;
  }

  int at() {
    return at;
  }

  int end() {
    return end;
  }

  void feed(byte[] chunk, int from, int to) {
    int buffered = end - at;
    int added = to - from;
    if (buffered <= Math.min(from, added)) { // copies the smaller part, and allocates nothing
      System.arraycopy(array, at, chunk, from - buffered, buffered);
      array = chunk;
      at = from - buffered;
      end = to;
      owned = false;
      return;
    }
    makeRoom(added);
    System.arraycopy(chunk, from, array, end, added);
    end += added;
  }

  void retain() {
    if (at == end) {
      array = EMPTY;
      at = 0;
      end = 0;
      owned = false;
    } else if (!owned || array.length > capacityFor(end - at) + SPARE_BYTES_MAX) {
      array = Arrays.copyOfRange(array, at, end);
      end -= at;
      at = 0;
      owned = true;
    }
  }

  byte[] takeRest() {
    byte[] rest = Arrays.copyOfRange(array, at, end);
    consumeTo(end);
    return rest;
  }

  /** Only a large publish has reserved memory for doubling; other input is charged by length. */
  private static int capacityFor(int buffered) {
    return buffered
        + (buffered > CommandLimits.INTRODUCTION_BYTES_MAX
            ? Math.min(buffered, 1 << 20)
            : buffered / 8);
  }

  private void makeRoom(int bytes) {
    if (owned && end + bytes <= array.length) {
      return;
    }
    int buffered = end - at;
    byte[] target = array;
    if (!owned || buffered + bytes > array.length) {
      target = new byte[Math.max(buffered + bytes, capacityFor(buffered))];
    }
    System.arraycopy(array, at, target, 0, buffered);
    array = target;
    at = 0;
    end = buffered;
    owned = true;
  }

  /**
   * The position of the first line's LF, or −1 if it has not arrived.
   *
   * @throws ProtocolException a silent error if the line is longer than {@code lineBytesMax}
   */
  int lineEnd(int lineBytesMax) throws ProtocolException {
    int stop = Math.min(end, at + lineBytesMax);
    for (int i = at + searched; i < stop; i++) {
      if (array[i] == '\n') {
        searched = i - at;
        return i;
      }
    }
    if (end - at >= lineBytesMax) {
      throw ProtocolException.silent("command line longer than " + lineBytesMax + " bytes");
    }
    searched = end - at;
    return -1;
  }

  /** Makes {@link #lineEnd} ignore any LF of the current line before this position. */
  void searchFrom(int position) {
    searched = Math.max(searched, position - at);
  }

  /** The size of a command's body, or −1 if it has not arrived yet. */
  int bodySize(Word word, int from, int bytesMax) throws ProtocolException {
    if (!has(from, 4)) {
      return -1;
    }
    int size = int32(from);
    if (size > bytesMax) {
      throw ProtocolException.tooBig(
          ErrorCode.E_BAD_BODY, word + " body too big " + size + " > " + bytesMax);
    }
    if (size <= 0) {
      throw new ProtocolException(ErrorCode.E_BAD_BODY, word + " invalid body size " + size);
    }
    return size;
  }

  boolean has(int from, int bytes) {
    return end - from >= bytes;
  }

  int int32(int from) {
    return int32(array, from);
  }

  static int int32(byte[] array, int from) {
    return (int) INT.get(array, from);
  }

  void consumeTo(int position) {
    at = position;
    searched = 0;
  }
}
