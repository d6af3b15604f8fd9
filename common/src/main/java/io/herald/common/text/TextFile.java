package io.herald.common.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.commons.io.ByteOrderMark.UTF_16BE;
import static org.apache.commons.io.ByteOrderMark.UTF_16LE;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.apache.commons.io.ByteOrderMark;
import org.apache.commons.io.input.BOMInputStream;

/**
 * Reads a file that a user wrote. It is UTF-8, or UTF-16 if its byte order mark says so. Line ends
 * are unchanged. The message of every exception names the file and the cause, never the content.
 */
public final class TextFile {
  /** The size limit for a file of settings, keys or tokens. */
  public static final int BYTES_MAX = 4 << 20;

  /** A charset, and the length of the byte order mark that announced it; 0 if there is none. */
  public record Encoding(Charset charset, int markBytes) {}

  private TextFile() {}

  /** Reads a file of up to {@link #BYTES_MAX}. */
  public static String read(Path file) throws IOException {
    return read(file, BYTES_MAX);
  }

  /** Reads a file with another size limit. */
  public static String read(Path file, int bytesMax) throws IOException {
    return decode(file.toString(), bytes(file, bytesMax));
  }

  /** Reads a stream such as standard input, and leaves it open. Messages call it {@code name}. */
  public static String read(String name, InputStream in, int bytesMax) throws IOException {
    return decode(name, bytes(name, in, bytesMax));
  }

  /** Reads a stream without decoding it, and leaves it open. */
  public static byte[] bytes(String name, InputStream in, int bytesMax) throws IOException {
    return limited(name, in.readNBytes(bytesMax + 1), bytesMax);
  }

  /** Reads a file without decoding it. The file may be a pipe or an endless device. */
  public static byte[] bytes(Path file, int bytesMax) throws IOException {
    byte[] bytes;
    try (InputStream in = Files.newInputStream(file)) {
      bytes = in.readNBytes(bytesMax + 1);
    } catch (NoSuchFileException missing) {
      throw new IOException(file + " does not exist", missing);
    } catch (AccessDeniedException denied) {
      throw new IOException(file + ": permission denied", denied);
    } catch (IOException unreadable) {
      throw new IOException(file + " cannot be read: " + unreadable.getMessage(), unreadable);
    }
    return limited(file.toString(), bytes, bytesMax);
  }

  /** Decodes the whole content of a file. Messages call it {@code name}. */
  public static String decode(String name, byte[] bytes) throws IOException {
    Encoding encoding = encoding(bytes);
    ByteBuffer content = ByteBuffer.wrap(bytes).position(encoding.markBytes());
    CharBuffer decoded = CharBuffer.allocate(bytes.length);
    boolean isMalformed = encoding.charset().newDecoder().decode(content, decoded, true).isError();
    String text = decoded.flip().toString();
    int zero = text.indexOf(0);
    if (zero >= 0) {
      throw notText(
          name,
          text.substring(0, zero),
          "has a zero byte, as in a binary file or in UTF-16 without a byte order mark");
    }
    if (isMalformed) {
      throw notText(name, text, "is not valid " + encoding.charset());
    }
    return text;
  }

  /** The encoding of a file that starts with these bytes; the first three are enough. */
  @SuppressWarnings("deprecation") // the client also runs in hosts whose Commons IO has no builder
  public static Encoding encoding(byte[] start) {
    InputStream in = new ByteArrayInputStream(start);
    try (var marked = new BOMInputStream(in, ByteOrderMark.UTF_8, UTF_16LE, UTF_16BE)) {
      ByteOrderMark mark = marked.getBOM();
      return mark == null
          ? new Encoding(UTF_8, 0)
          : new Encoding(Charset.forName(mark.getCharsetName()), mark.length());
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }

  /**
   * A value that may have come from a file through {@code $(cat FILE)}, an environment file or a
   * Kubernetes Secret, without that file's byte order mark and line end.
   */
  public static String line(String value) {
    int end = value.length();
    while (end > 0 && "\r\n".indexOf(value.charAt(end - 1)) >= 0) {
      end--;
    }
    return value.substring(value.startsWith("\uFEFF") ? 1 : 0, end);
  }

  private static byte[] limited(String name, byte[] bytes, int bytesMax) throws IOException {
    if (bytes.length > bytesMax) {
      throw new IOException(name + " is larger than the limit of " + ByteSize.format(bytesMax));
    }
    return bytes;
  }

  private static IOException notText(String name, String before, String problem) {
    long line = (before + ".").lines().count();
    return new IOException(name + ": line " + line + " " + problem + "; save the file as UTF-8");
  }
}
