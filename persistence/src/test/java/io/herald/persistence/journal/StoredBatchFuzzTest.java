package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.persistence.serialization.GoldenFile;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import io.herald.testkit.fuzz.FuzzTarget;
import java.io.IOException;
import java.io.NotSerializableException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/**
 * The payload of a segment's record is decoded with bounded memory, or rejected. Each input is
 * tried in every layout, and it survives its compression.
 */
class StoredBatchFuzzTest extends FuzzTarget {
  private static final String PLAIN = "MessagesAppended";
  private static final String COMPRESSED = PLAIN + CompressedPayload.SUFFIX;

  /** Offsets 7000 and 7001 of partition 3, with the bodies "ab" and "c". */
  private static final String PACKED =
      "0000000000001b58 00000002 00000003 0000000000000001 00000001 00 00000000 026162 0163";

  private final MessagesAppended.Serializer serializer = new MessagesAppended.Serializer();

  @Override
  protected List<byte[]> samples() throws IOException {
    List<byte[]> samples = new ArrayList<>();
    for (String file : List.of(PLAIN, COMPRESSED, "MessagesWithOrigins", "MessagesWithMarks")) {
      samples.add(GoldenFile.bytes("partition", file));
    }
    samples.add(HexFormat.of().parseHex(PACKED.replace(" ", "")));
    return samples;
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    ByteBuffer stored = CompressedPayload.compress(ByteBuffer.wrap(input)).orElse(null);
    if (stored != null) {
      var bytes = new byte[stored.remaining()];
      stored.get(bytes);
      assertThat(CompressedPayload.decompress(bytes, 0, bytes.length)).isEqualTo(input);
    }
    boolean isPlain = reads(input, PLAIN, input.length);
    boolean isPacked = reads(input, "MessagesPacked", input.length * MessageFrame.HEADER_BYTES);
    return reads(input, COMPRESSED, CompressedPayload.ORIGINAL_BYTES_MAX) || isPlain || isPacked;
  }

  private boolean reads(byte[] input, String manifest, int bytesMax) {
    try {
      MessageBatch batch = ((MessagesAppended) serializer.fromBinary(input, manifest)).batch();
      assertThat(batch.bytes().length).isLessThanOrEqualTo(bytesMax);
      return true;
    } catch (NotSerializableException rejected) {
      assertThat(rejected).hasMessageContaining(manifest);
      return false;
    }
  }
}
