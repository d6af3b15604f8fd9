package io.herald.http.route;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.util.ByteString;
import io.herald.http.response.HttpError;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Locale;
import java.util.Optional;
import java.util.function.ObjLongConsumer;

/** The {@code Content-Encoding} of a request body. */
enum ContentCoding {
  IDENTITY,
  GZIP,
  DEFLATE,
  ZSTD;

  /** How far decoding can run ahead of the limits. */
  private static final int CHUNK_BYTES = 64 << 10;

  /** The size, before and after decoding, of a body that takes only microseconds to decode. */
  private static final int SMALL_BYTES = 16 << 10;

  /**
   * The coding that a request declares.
   *
   * @throws HttpError 415 if it is unknown, or if there are several
   */
  static ContentCoding of(HttpRequest request) {
    ContentCoding coding = IDENTITY;
    for (HttpHeader header : request.getHeaders()) {
      if (header.is("content-encoding")) {
        for (String name : header.value().split(",", -1)) {
          coding = coding.followedBy(named(name.strip().toLowerCase(Locale.ROOT)));
        }
      }
    }
    return coding;
  }

  private static ContentCoding named(String name) {
    return switch (name) {
      case "", "identity" -> IDENTITY;
      case "gzip", "x-gzip" -> GZIP;
      case "deflate" -> DEFLATE;
      case "zstd" -> ZSTD;
      default -> throw unsupported("Content-Encoding must be gzip, deflate, zstd or identity");
    };
  }

  private ContentCoding followedBy(ContentCoding next) {
    if (this != IDENTITY && next != IDENTITY) {
      throw unsupported("the body may be compressed only once");
    }
    return this == IDENTITY ? next : this;
  }

  private static HttpError unsupported(String reason) {
    return new HttpError(415, "UNSUPPORTED_ENCODING - " + reason);
  }

  /**
   * The largest encoded body that is accepted for a limit on the decoded size. Incompressible data
   * grows slightly. This also bounds the work for input that decodes to nothing.
   */
  static long encodedBytesMax(long decodedBytesMax) {
    return decodedBytesMax + decodedBytesMax / 128 + 1024;
  }

  /**
   * Decodes a complete body and verifies its checksums. An empty body stays empty.
   *
   * @param sink receives each chunk with the decoded size so far, and throws to stop
   * @return the decoded size
   * @throws HttpError 400 if the body is truncated or corrupt
   */
  long decode(byte[] body, ObjLongConsumer<ByteString> sink) {
    return read(
        body,
        in -> {
          byte[] buffer = new byte[CHUNK_BYTES];
          long total = 0;
          for (int bytes; (bytes = in.readNBytes(buffer, 0, buffer.length)) > 0; ) {
            total += bytes;
            sink.accept(ByteString.fromArray(buffer, 0, bytes), total);
          }
          return total;
        });
  }

  /**
   * Like {@link #decode}, but gives up on a large body. Even a small zstd frame can need a large
   * window, so it always counts as large.
   */
  Optional<ByteString> decodeIfSmall(byte[] body) {
    if (this == ZSTD || body.length > SMALL_BYTES) {
      return Optional.empty();
    }
    byte[] start = read(body, in -> in.readNBytes(SMALL_BYTES + 1));
    return Optional.of(start)
        .filter(all -> all.length <= SMALL_BYTES)
        .map(ByteString::fromArrayUnsafe);
  }

  private interface Reader<T> {
    T read(InputStream decoded) throws IOException;
  }

  private <T> T read(byte[] body, Reader<T> reader) {
    try (InputStream in = open(body)) {
      return reader.read(in);
    } catch (IOException invalid) {
      throw new HttpError(
          400,
          "BAD_ENCODING - cannot decode the body as %s: %s"
              .formatted(name().toLowerCase(Locale.ROOT), invalid.getMessage()));
    } catch (LinkageError missing) { // for example, the temporary directory is mounted noexec
      throw unsupported("this node cannot load the zstd library; use gzip");
    }
  }

  private InputStream open(byte[] body) throws IOException {
    return switch (this) {
      case IDENTITY -> new ByteArrayInputStream(body);
      case GZIP, DEFLATE -> new DeflateStreams(body, this == GZIP);
      case ZSTD -> ZstdFrames.open(body);
    };
  }
}
