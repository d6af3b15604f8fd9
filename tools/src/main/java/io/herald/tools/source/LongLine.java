package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.herald.common.file.PrivateFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A line above {@code --max-line}, collected in a temporary file so that it can be saved whole. A
 * failure to collect it is thrown by {@link #writeTo}.
 */
final class LongLine implements Rejects.Content, AutoCloseable {
  private static final long TOTAL_BYTES_MAX = 1L << 30;
  private static final int HEAD_BYTES = 4096;

  private final AtomicLong total;
  private FileChannel channel;
  private long size;
  private Charset charset; // null if it needs no conversion to UTF-8
  private IOException failure;

  /** {@code total} is the size of all long lines that an input is collecting. */
  LongLine(AtomicLong total) {
    this.total = total;
  }

  void add(Rejects.Content part) {
    if (failure != null) {
      return;
    }
    try {
      if (channel == null) {
        Path file = Files.createTempFile(PrivateFiles.temporaryDirectory(), "herald-line", null);
        channel = FileChannel.open(file, READ, WRITE, DELETE_ON_CLOSE);
      }
      part.writeTo(Channels.newOutputStream(channel));
      long added = channel.position() - size;
      size += added;
      if (total.addAndGet(added) > TOTAL_BYTES_MAX) {
        throw new IOException("the line, with others that are being read, exceeds 1 GiB");
      }
    } catch (IOException e) {
      close();
      failure = e;
    }
  }

  /** Sets the charset from which the line is converted; null for none. */
  void convertFrom(Charset source) {
    charset = source;
  }

  /** Enough of the text to tell whether it starts a multiline record. */
  String head() {
    try {
      byte[] head = failure == null ? FileText.of(channel).read(0, HEAD_BYTES) : new byte[0];
      return new String(head, charset == null ? UTF_8 : charset);
    } catch (IOException e) {
      failure = e;
      return "";
    }
  }

  @Override
  public void writeTo(OutputStream out) throws IOException {
    if (failure != null) {
      throw failure;
    }
    InputStream in = Channels.newInputStream(channel.position(0));
    if (charset == null) {
      in.transferTo(out);
    } else {
      Writer converted = new OutputStreamWriter(out, UTF_8);
      new InputStreamReader(in, charset).transferTo(converted);
      converted.flush();
    }
  }

  @Override
  public void close() {
    total.addAndGet(-size);
    size = 0;
    try {
      if (channel != null) {
        channel.close();
      }
    } catch (IOException e) {
      failure = e;
    }
  }
}
