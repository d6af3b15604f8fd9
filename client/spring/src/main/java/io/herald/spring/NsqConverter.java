package io.herald.spring;

import java.lang.reflect.Type;

/**
 * Converts between objects and message bodies. The default uses JSON with the application's Jackson
 * mapper; define a bean of this type to override it. Strings and byte arrays are not converted.
 */
public interface NsqConverter {
  /** Serializes a payload. If this throws, the message is not sent. */
  byte[] write(Object payload) throws Exception;

  /** Deserializes a body. If this throws, the message is dead-lettered. */
  Object read(byte[] body, Type type) throws Exception;
}
