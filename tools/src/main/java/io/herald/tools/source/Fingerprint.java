package io.herald.tools.source;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.zip.CRC32;
import java.util.zip.ZipException;

/**
 * Identifies a file's content by checksums of its first bytes and its last known bytes. This is
 * used to recognize copies, and to detect truncation or inode reuse even if the header is
 * unchanged.
 *
 * <pre>
 *   | head | ...            | tail | NULs | not seen yet
 *   0                              end
 * </pre>
 *
 * Trailing NULs are excluded, because they are either a hole or preallocated space.
 */
record Fingerprint(Range head, Range tail) {
  static final int HEAD_BYTES = 1024;
  static final int TAIL_BYTES = 4096;

  /** The fingerprint of empty content, which matches any file. */
  static final Fingerprint NONE = new Fingerprint(Range.NONE, Range.NONE);

  /** The CRC-32 of {@code bytes} bytes before the offset {@code end}. */
  record Range(long end, int bytes, long crc) {
    static final Range NONE = new Range(0, 0, 0);

    /**
     * Covers the first {@code length} bytes of {@code text}, or only the last {@code most} of them.
     */
    private static Range of(long from, byte[] text, int length, int most) {
      int bytes = Math.min(length, most);
      CRC32 crc = new CRC32();
      crc.update(text, length - bytes, bytes);
      return new Range(from + length, bytes, crc.getValue());
    }

    boolean isIn(FileText text) throws IOException {
      if (bytes == 0) {
        return true;
      }
      byte[] found = text.read(end - bytes, bytes);
      return equals(of(end - bytes, found, found.length, bytes));
    }
  }

  /**
   * Fingerprints a file's current content; only the head if it is compressed, because reaching the
   * end is expensive.
   */
  static Fingerprint of(ExistingFile file) throws IOException {
    return of(FileText.of(file), FileText.isCompressed(file.path()) ? 0 : file.size());
  }

  /** Fingerprints the text up to the offset {@code end}, always including the head. */
  static Fingerprint of(FileText text, long end) throws IOException {
    long from = Math.max(0, end - TAIL_BYTES);
    byte[] first = text.read(0, HEAD_BYTES);
    byte[] last = end == 0 ? new byte[0] : text.read(from, (int) (end - from));
    return NONE.with(first, from, last);
  }

  /**
   * Fingerprints the entire text of a compressed file; {@link #NONE} if it is damaged or
   * incomplete.
   */
  static Fingerprint ofWhole(ExistingFile file) throws IOException {
    long length;
    try (InputStream in = FileText.open(file.path())) {
      length = in.transferTo(OutputStream.nullOutputStream());
    } catch (EOFException | ZipException incomplete) {
      return NONE;
    }
    return of(FileText.of(file), length);
  }

  /**
   * Extends the fingerprint with newly read content: the file's first bytes and the bytes at offset
   * {@code from}.
   */
  Fingerprint with(byte[] first, long from, byte[] last) {
    int length = lengthWithoutNuls(last);
    Range later =
        length > 0 && from + length > tail.end ? Range.of(from, last, length, TAIL_BYTES) : tail;
    int known = (int) Math.min(first.length, Math.max(later.end, lengthWithoutNuls(first)));
    return new Fingerprint(known > head.bytes ? Range.of(0, first, known, known) : head, later);
  }

  static int lengthWithoutNuls(byte[] bytes) {
    return lengthWithoutNuls(bytes, bytes.length);
  }

  /** The length of the first {@code count} bytes excluding trailing NULs. */
  static int lengthWithoutNuls(byte[] bytes, int count) {
    int length = count;
    while (length > 0 && bytes[length - 1] == 0) {
      length--;
    }
    return length;
  }

  /** Whether {@code text} starts with the fingerprinted content. */
  boolean isIn(FileText text) throws IOException {
    return head.isIn(text) && tail.isIn(text);
  }

  boolean isEmpty() {
    return head.bytes == 0;
  }

  /** The length of the fingerprinted content, in bytes. */
  long length() {
    return Math.max(head.end, tail.end);
  }

  /**
   * The last {@code most} bytes of {@code before} concatenated with the first {@code count} bytes
   * of {@code more}.
   */
  static byte[] last(int most, byte[] before, byte[] more, int count) {
    int added = Math.min(count, most);
    int kept = Math.min(before.length, most - added);
    byte[] last = Arrays.copyOfRange(before, before.length - kept, before.length + added);
    System.arraycopy(more, count - added, last, kept, added);
    return last;
  }
}
