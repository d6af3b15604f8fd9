package io.herald.tools.sink;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/**
 * Appends to a file, and can remove these bytes again after a failure. Other pipes may append to
 * the same file, and have finished the messages that they wrote. Not thread-safe.
 */
final class UndoableAppends extends OutputStream {
  private final FileChannel channel;
  private long from;
  private long count;

  UndoableAppends(FileChannel channel) {
    this.channel = channel;
  }

  @Override
  public void write(int oneByte) throws IOException {
    write(new byte[] {(byte) oneByte}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws IOException {
    if (count == 0) {
      from = channel.size();
    }
    for (ByteBuffer rest = ByteBuffer.wrap(bytes, offset, length); rest.hasRemaining(); ) {
      count += channel.write(rest);
    }
  }

  /** Excludes the bytes written so far from {@link #undo}. */
  void keep() {
    count = 0;
  }

  /** Removes the bytes written since {@link #keep}; throws if those of others are among them. */
  void undo() throws IOException {
    if (count > 0 && channel.size() != from + count) {
      throw new IOException("another program has changed it during the write");
    } else if (count > 0) {
      channel.truncate(from);
      count = 0;
    }
  }
}
