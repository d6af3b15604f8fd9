package io.herald.persistence.journal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.persistence.serialization.Lz4;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;

/** Finds what a file or an archived object contains, without trusting any index or manifest. */
public final class StoredText {
  private static final String ZSTD_MAGIC = "(\u00b5/\u00fd";

  /** The distance from a frame's size in its header to the frame; see storage-format.md. */
  private static final int SIZE_BEFORE_FRAME = 40;

  private static final ByteBuffer FRAME = ByteBuffer.allocateDirect(FrameCodec.STORED_BYTES_MAX);
  private static final ByteBuffer PLAIN = ByteBuffer.allocateDirect(FrameCodec.PLAIN_BYTES_MAX);

  private static final String BATCH = "MessagesAppended" + CompressedPayload.SUFFIX;
  private static final int PAYLOAD_SIZE_BEFORE_MANIFEST = 36;

  private static final String RAFT_MAGIC = "RaftLog1";

  /** A proposal's term and number, which precede its compressed changes. */
  private static final int PROPOSAL_HEADER_BYTES = 16;

  private StoredText() {}

  /** The bytes as text, with each intact compressed frame replaced by its content. */
  public static synchronized String of(byte[] bytes) throws IOException {
    String stored = new String(bytes, ISO_8859_1);
    StringBuilder text = new StringBuilder(stored.startsWith(RAFT_MAGIC) ? proposals(bytes) : "");
    int copied = 0;
    int at = stored.indexOf(ZSTD_MAGIC, SIZE_BEFORE_FRAME);
    for (; at >= 0; at = stored.indexOf(ZSTD_MAGIC, Math.max(copied, at + 1))) {
      int size = ByteBuffer.wrap(bytes).getInt(at - SIZE_BEFORE_FRAME);
      if (size > 0
          && size <= Math.min(bytes.length - at, FRAME.capacity())
          && FrameCodec.decompress(FRAME.clear().put(bytes, at, size).flip(), PLAIN)) {
        text.append(stored, copied, at).append(ISO_8859_1.decode(PLAIN));
        copied = at + size;
      }
    }
    return withBatches(text.append(stored, copied, bytes.length).toString());
  }

  /** Replaces each intact compressed batch by its content. */
  private static String withBatches(String stored) {
    byte[] bytes = stored.getBytes(ISO_8859_1);
    StringBuilder text = new StringBuilder();
    int copied = 0;
    int at = stored.indexOf(BATCH, LogRecord.Header.BYTES);
    for (; at >= 0; at = stored.indexOf(BATCH, Math.max(copied, at + 1))) {
      int size = ByteBuffer.wrap(bytes).getInt(at - PAYLOAD_SIZE_BEFORE_MANIFEST);
      int start = at + BATCH.length();
      byte[] batch =
          size > 0 && size <= bytes.length - start ? decompressed(bytes, start, size) : null;
      if (batch != null) {
        text.append(stored, copied, start).append(new String(batch, ISO_8859_1));
        copied = start + size;
      }
    }
    return text.append(stored, copied, bytes.length).toString();
  }

  private static byte[] decompressed(byte[] bytes, int start, int size) {
    try {
      return CompressedPayload.decompress(bytes, start, size);
    } catch (IOException torn) {
      return null;
    }
  }

  /** The decompressed proposals in a segment of a Raft log. */
  private static String proposals(byte[] segment) {
    StringBuilder text = new StringBuilder();
    CodedInputStream in = CodedInputStream.newInstance(segment);
    try {
      in.skipRawBytes(RAFT_MAGIC.length());
      for (byte[] entry = in.readByteArray(); entry.length > 0; entry = in.readByteArray()) {
        var proposal = LogEntryProto.parseFrom(entry).getStateMachineLogEntry().getLogData();
        if (proposal.size() > PROPOSAL_HEADER_BYTES) {
          ByteBuffer changes = proposal.substring(PROPOSAL_HEADER_BYTES).asReadOnlyByteBuffer();
          text.append(ISO_8859_1.decode(Lz4.decompress(changes.slice())));
        }
        in.skipRawBytes(Integer.BYTES); // the checksum
      }
    } catch (IOException end) {
      // The file has no further complete entry.
    }
    return text.toString();
  }
}
