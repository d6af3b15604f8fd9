package io.herald.persistence.archive;

import io.herald.persistence.archive.ArchiveException.Kind;
import io.herald.persistence.archive.SegmentArchive.Listed;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.List;
import java.util.Optional;

/**
 * Stores immutable objects by key. All methods block, so they run on {@link Workers}. Any exception
 * other than an {@link ArchiveException} means that the store is unavailable. Thread-safe.
 */
public interface ObjectStore {
  /** Stores an object atomically and durably, and verifies it against the digest. */
  void put(String key, Content content, Digest digest) throws IOException;

  /**
   * Like {@link #put}, but leaves an existing object as it is, even if two calls overlap. Fails
   * without writing the object if the store cannot guarantee that.
   */
  void putIfAbsent(String key, Content content, Digest digest) throws IOException;

  /** Reads a range of an object. The object is corrupt unless its size is {@code objectBytes}. */
  byte[] get(String key, long objectBytes, long position, int bytes) throws IOException;

  /** Deletes an object if it exists. */
  void delete(String key) throws IOException;

  /** Lists a page of objects. The token is empty for the first page, and then {@link Page#next}. */
  Page list(String prefix, Optional<String> token, int objectsMax) throws IOException;

  default void close() {}

  static ArchiveException missing() {
    return new ArchiveException(Kind.MISSING, "the object does not exist");
  }

  static void checkSize(long actual, long expected) throws ArchiveException {
    if (actual != expected) {
      throw new ArchiveException(
          Kind.CORRUPT, "the object has %d bytes instead of %d".formatted(actual, expected));
    }
  }

  /** Whether a request failed for lack of a permission. */
  static boolean isDenied(Throwable failure) {
    return failure instanceof DeniedException || failure instanceof AccessDeniedException;
  }

  /** The server rejected the credentials, or they lack a permission. */
  final class DeniedException extends IOException {
    private static final long serialVersionUID = 1L;

    /** True if the upload itself succeeded, and only the read that verifies it was denied. */
    final boolean isReadBack;

    DeniedException(String message, Throwable cause) {
      this(message, cause, false);
    }

    DeniedException(String message, Throwable cause, boolean isReadBack) {
      super(message, cause);
      this.isReadBack = isReadBack;
    }
  }

  /** The bytes of an object. Each stream returns the same bytes, from the start. */
  interface Content {
    InputStream open() throws IOException;
  }

  /** Part of a listing. {@code next} is the token for the next page; empty on the last one. */
  record Page(List<Listed> objects, Optional<String> next) {}

  /** The size and checksum of an object. The MD5 is in Base64, as in the Content-MD5 header. */
  record Digest(long bytes, String md5) {
    public static Digest of(Content content) throws IOException {
      MessageDigest md5 = newMd5();
      long bytes = 0;
      var buffer = new byte[64 << 10];
      try (InputStream in = content.open()) {
        for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
          md5.update(buffer, 0, count);
          bytes += count;
          Workers.progress();
        }
      }
      return new Digest(bytes, Base64.getEncoder().encodeToString(md5.digest()));
    }

    private static MessageDigest newMd5() throws IOException {
      try {
        return MessageDigest.getInstance("MD5");
      } catch (NoSuchAlgorithmException e) {
        throw new IOException("this Java runtime has no MD5, which verifies uploads", e);
      }
    }
  }
}
