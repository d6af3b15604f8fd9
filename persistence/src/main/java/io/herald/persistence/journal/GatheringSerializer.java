package io.herald.persistence.journal;

import akka.serialization.SerializerWithStringManifest;
import java.io.NotSerializableException;
import java.nio.ByteBuffer;

/**
 * A serializer that avoids copying large events. The embedded journal uses the two methods below if
 * a serializer provides them; every other journal uses {@code toBinary} and {@code fromBinary}.
 * Both paths must produce the same bytes.
 */
public abstract class GatheringSerializer extends SerializerWithStringManifest {
  /**
   * The serialized form as several buffers, each from its position to its limit. Together, they
   * contain the same bytes as {@code toBinary}. They must not change until the write is committed,
   * because the journal may read them several times. The journal does not change their positions.
   */
  public abstract ByteBuffer[] toBuffers(Object event);

  /**
   * Reads an event from a slice of an array. The array contains only this event and is never
   * modified, so the event may retain it.
   */
  public abstract Object fromBytes(byte[] array, int offset, int length, String manifest)
      throws NotSerializableException;
}
