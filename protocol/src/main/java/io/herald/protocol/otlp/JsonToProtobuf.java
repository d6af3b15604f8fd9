package io.herald.protocol.otlp;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.UnsafeByteOperations;
import io.herald.protocol.text.UntrustedJson;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Set;

/**
 * Converts OTLP/JSON to protobuf, guided by the official descriptors. The protobuf library's JSON
 * parser does not fit: it reads IDs as base64 instead of hex, and builds a tree of the whole input.
 *
 * <p>Senders must not use enum names or snake_case keys, but both are accepted, because ignoring
 * them would lose data.
 */
final class JsonToProtobuf {
  private static final JsonFactory JSON =
      UntrustedJson.factory()
          .setStreamReadConstraints(
              StreamReadConstraints.builder()
                  .maxNestingDepth(256)
                  .maxStringLength(Integer.MAX_VALUE)
                  .build());

  private static final Set<String> HEX_FIELDS = Set.of("traceId", "spanId");
  private static final int VARINT_BYTES_MAX = 10;

  /** Bounds the work for a number such as 1e999999999. */
  private static final int DIGITS_MAX = 40;

  /** The heap for each character of a string: in the parser, as a string, and encoded. */
  private static final int CHARACTER_BYTES = 6;

  private final JsonParser json;
  private final MemoryMeter memory;
  private ByteBuffer out = ByteBuffer.allocate(0);

  private JsonToProtobuf(JsonParser json, MemoryMeter memory) {
    this.json = json;
    this.memory = memory;
  }

  /**
   * Converts one message. As in protobuf, empty input is an empty message.
   *
   * @throws IOException if it is invalid; the text does not quote the input
   */
  static ByteString convert(byte[] body, Descriptor type, MemoryMeter memory) throws IOException {
    try (JsonParser json = JSON.createParser(body)) {
      JsonToProtobuf converter = new JsonToProtobuf(json, memory);
      converter.reserve(body.length);
      if (json.nextToken() != null) {
        converter.fields(type);
      }
      if (json.nextToken() != null) {
        throw new IOException("there is more than one JSON value");
      }
      return UnsafeByteOperations.unsafeWrap(converter.out.array(), 0, converter.out.position());
    } catch (JsonProcessingException malformed) {
      throw new IOException(
          malformed.getLocation() == null
              ? "the JSON is nested too deeply, or a name or number is too long"
              : "malformed JSON at " + malformed.getLocation().offsetDescription(),
          malformed);
    }
  }

  private void fields(Descriptor type) throws IOException {
    if (!json.hasToken(JsonToken.START_OBJECT)) {
      throw new IOException(type.getName() + " must be an object");
    }
    for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
      FieldDescriptor field = find(type, name);
      if (json.nextToken() == JsonToken.VALUE_NULL || field == null) {
        json.skipChildren();
      } else if (!field.isRepeated()) {
        value(field);
      } else if (json.hasToken(JsonToken.START_ARRAY)) {
        while (json.nextToken() != JsonToken.END_ARRAY) {
          value(field);
        }
      } else {
        throw new IOException(name + " must be an array");
      }
    }
  }

  /** The field with this name; null if it is unknown. */
  private static FieldDescriptor find(Descriptor type, String name) {
    for (FieldDescriptor field : type.getFields()) {
      if (field.getJsonName().equals(name)) {
        return field;
      }
    }
    return type.findFieldByName(name);
  }

  private void value(FieldDescriptor field) throws IOException {
    reserve(2 * VARINT_BYTES_MAX);
    varint(((long) field.getNumber() << 3) | field.getLiteType().getWireType());
    try {
      switch (field.getType()) {
        case MESSAGE -> message(field.getMessageType());
        case STRING -> delimited(string().getBytes(UTF_8));
        case BYTES ->
            delimited(
                HEX_FIELDS.contains(field.getJsonName())
                    ? HexFormat.of().parseHex(string())
                    : Base64.getDecoder().decode(string().replace('-', '+').replace('_', '/')));
        case BOOL -> varint(json.getBooleanValue() ? 1 : 0);
        case DOUBLE -> out.putDouble(Double.parseDouble(text()));
        case ENUM -> varint(constant(field));
        case INT32 -> varint(integer().intValueExact());
        case INT64 -> varint(integer().longValueExact());
        case UINT32 -> varint(unsigned(Integer.SIZE));
        case FIXED32 -> out.putInt((int) unsigned(Integer.SIZE));
        case FIXED64 -> out.putLong(unsigned(Long.SIZE));
        default -> throw new AssertionError("logs have no field like " + field);
      }
    } catch (IllegalArgumentException | ArithmeticException invalid) {
      throw new IOException(
          "invalid %s at %s"
              .formatted(field.getJsonName(), json.currentTokenLocation().offsetDescription()),
          invalid);
    }
  }

  /** Writes the fields, and then inserts their length before them. */
  private void message(Descriptor type) throws IOException {
    int start = out.position();
    fields(type);
    int length = out.position() - start;
    int prefix = CodedOutputStream.computeUInt32SizeNoTag(length);
    reserve(prefix);
    System.arraycopy(out.array(), start, out.array(), start + prefix, length);
    out.position(start);
    varint(length);
    out.position(start + prefix + length);
  }

  private String string() throws IOException {
    require(json.hasToken(JsonToken.VALUE_STRING));
    return text();
  }

  private String text() throws IOException {
    memory.borrow((long) CHARACTER_BYTES * json.getTextLength());
    return json.getText();
  }

  private int constant(FieldDescriptor field) throws IOException {
    EnumValueDescriptor named =
        json.hasToken(JsonToken.VALUE_STRING) ? field.getEnumType().findValueByName(text()) : null;
    return named == null ? integer().intValueExact() : named.getNumber();
  }

  /** An integer in any notation, with or without quotes. */
  private BigInteger integer() throws IOException {
    require(json.getTextLength() <= DIGITS_MAX);
    BigDecimal number = new BigDecimal(json.getText());
    require(number.scale() >= -DIGITS_MAX && number.scale() <= DIGITS_MAX);
    return number.toBigIntegerExact();
  }

  private long unsigned(int bits) throws IOException {
    BigInteger number = integer();
    require(number.signum() >= 0 && number.bitLength() <= bits);
    return number.longValue();
  }

  private static void require(boolean isValid) {
    if (!isValid) {
      throw new IllegalArgumentException();
    }
  }

  private void delimited(byte[] bytes) {
    varint(bytes.length);
    reserve(bytes.length);
    out.put(bytes);
  }

  private void varint(long value) {
    long rest = value;
    for (; (rest & ~0x7fL) != 0; rest >>>= 7) {
      out.put((byte) (rest | 0x80));
    }
    out.put((byte) rest);
  }

  private void reserve(int bytes) {
    if (out.remaining() < bytes) {
      long capacity = out.capacity() * 3L / 2 + bytes;
      memory.hold(capacity);
      out =
          ByteBuffer.allocate(Math.toIntExact(capacity))
              .order(ByteOrder.LITTLE_ENDIAN)
              .put(out.flip());
    }
  }
}
