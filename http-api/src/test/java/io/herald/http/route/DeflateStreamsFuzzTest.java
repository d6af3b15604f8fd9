package io.herald.http.route;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.Optional;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.GZIPOutputStream;

/** A compressed body is rejected, or decodes to the same bytes however much is read at once. */
class DeflateStreamsFuzzTest extends FuzzTarget {
  private static final int BYTES_MAX = 2000;
  private static final byte[] TEXT = "one line\nand one more line\n".getBytes(UTF_8);

  @Override
  protected List<byte[]> samples() throws IOException {
    ByteArrayOutputStream gzip = new ByteArrayOutputStream();
    ByteArrayOutputStream zlib = new ByteArrayOutputStream();
    for (int member = 0; member < 2; member++) {
      try (OutputStream first = new GZIPOutputStream(gzip);
          OutputStream second = new DeflaterOutputStream(zlib)) {
        first.write(TEXT);
        second.write(TEXT);
      }
    }
    String afterHeader = gzip.toString(ISO_8859_1).substring(10);
    String withAllFields = "\37\213\10\36\0\0\0\0\0\3\2\0xxname\0comment\0\0\0" + afterHeader;
    return List.of(gzip.toByteArray(), zlib.toByteArray(), withAllFields.getBytes(ISO_8859_1));
  }

  @Override
  protected boolean check(byte[] input) {
    boolean isGzip = input.length > 0 && input[0] == 0x1f;
    Optional<String> atOnce = decode(input, isGzip, BYTES_MAX);
    if (atOnce.isPresent() && atOnce.get().length() >= BYTES_MAX) {
      return true; // damage near the limit may or may not have been reached
    }
    Optional<String> byteByByte = decode(input, isGzip, 1);
    assertThat(byteByByte.filter(text -> text.length() < BYTES_MAX)).isEqualTo(atOnce);
    return atOnce.isPresent();
  }

  private static Optional<String> decode(byte[] body, boolean isGzip, int bytesPerRead) {
    ByteArrayOutputStream decoded = new ByteArrayOutputStream();
    byte[] buffer = new byte[bytesPerRead];
    try (InputStream in = new DeflateStreams(body, isGzip)) {
      for (int bytes; decoded.size() < BYTES_MAX && (bytes = in.read(buffer)) >= 0; ) {
        decoded.write(buffer, 0, bytes);
      }
      return Optional.of(decoded.toString(ISO_8859_1));
    } catch (IOException damaged) {
      return Optional.empty();
    }
  }
}
