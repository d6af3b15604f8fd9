package io.herald.persistence.serialization;

import io.herald.common.format.LaterFormatException;
import java.io.NotSerializableException;

/** The failure of a serializer that does not know the manifest of a stored event or snapshot. */
public final class UnknownManifest {
  private UnknownManifest() {}

  /** Stored records have checksums, so this is not damage. Akka requires the outer exception. */
  public static NotSerializableException failure(String manifest) {
    var later = new LaterFormatException("the stored record type " + manifest + " is unknown");
    var failure = new NotSerializableException(later.getMessage());
    failure.initCause(later);
    return failure;
  }
}
