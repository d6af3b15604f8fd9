package io.herald.http.route;

import com.github.luben.zstd.RecyclingBufferPool;
import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Decodes consecutive zstd frames (RFC 8878). The library is loaded on first use. */
final class ZstdFrames {
  /** 8 MiB of native memory, the limit for HTTP in RFC 9659. Levels up to 19 stay within it. */
  private static final int WINDOW_LOG_MAX = 23;

  private static final int MAGIC = 0xfd2fb528;

  /** The magic number of a skippable frame, whose lowest four bits vary. */
  private static final int SKIPPABLE = 0x184d2a50;

  private ZstdFrames() {}

  /** Returns the decoded bytes; the caller must close the stream to release native memory. */
  static InputStream open(byte[] body) throws IOException {
    checkFrames(body);
    return new ZstdInputStreamNoFinalizer(
            new ByteArrayInputStream(body), RecyclingBufferPool.INSTANCE)
        .setLongMax(WINDOW_LOG_MAX);
  }

  /** The library also decodes formats from before zstd 1.0, without any limit on their window. */
  private static void checkFrames(byte[] body) throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(body).order(ByteOrder.LITTLE_ENDIAN);
    int at = 0;
    while (at < body.length) {
      int magic = body.length - at < Integer.BYTES ? 0 : bytes.getInt(at);
      if (magic != MAGIC && (magic & ~0xf) != SKIPPABLE) {
        throw new IOException("no zstd header at byte " + at);
      }
      try {
        at += (int) Zstd.findFrameCompressedSize(body, at, body.length - at);
      } catch (ZstdException invalid) {
        throw new IOException("the frame at byte " + at + " is truncated or corrupt", invalid);
      }
    }
  }
}
