package io.herald.protocol.otlp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.UnsafeByteOperations;
import io.herald.common.text.UntrustedJson;
import io.opentelemetry.proto.common.v1.AnyValue;
import io.opentelemetry.proto.common.v1.KeyValue;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.BufferOverflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Base64;
import java.util.Deque;
import java.util.HexFormat;
import java.util.Set;

/**
 * Converts OTLP/JSON to protobuf in small steps, guided by the official descriptors. The protobuf
 * library's JSON parser does not fit: it reads IDs as base64 instead of hex, builds a tree of the
 * whole input, and rejects all of it for one bad value.
 *
 * <p>Only malformed JSON is an error. A body or attribute value that does not fit its type is kept
 * as a double or a string, and any other such field is dropped. Enum names, snake_case keys and IDs
 * in base64 or with dashes are accepted, although senders must not use them.
 */
final class JsonToProtobuf {
  private static final JsonFactory JSON =
      UntrustedJson.factory()
          .rebuild()
          .enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS) // as Python writes them
          .enable(JsonReadFeature.ALLOW_UNESCAPED_CONTROL_CHARS)
          .streamReadConstraints(
              StreamReadConstraints.builder()
                  .maxNestingDepth(10_000)
                  .maxNumberLength(100_000)
                  .maxNameLength(Integer.MAX_VALUE)
                  .maxStringLength(Integer.MAX_VALUE)
                  .build())
          .build();

  private static final Set<String> ID_FIELDS = Set.of("traceId", "spanId");
  private static final FieldDescriptor STRING_VALUE =
      AnyValue.getDescriptor().findFieldByNumber(AnyValue.STRING_VALUE_FIELD_NUMBER);
  private static final FieldDescriptor DOUBLE_VALUE =
      AnyValue.getDescriptor().findFieldByNumber(AnyValue.DOUBLE_VALUE_FIELD_NUMBER);

  /** A numeric field that no message has, which takes the place of unknown and dropped content. */
  private static final int UNKNOWN_TAG = 100 << 3;

  /** Deeper messages are dropped. Their record is rejected in any case. */
  private static final int DEPTH_MAX = LogJsonWriter.DEPTH_MAX + 8;

  /** Bounds the work for a number such as 1e999999999. */
  private static final int DIGITS_MAX = 40;

  /** The tags and lengths that a short bare value gains. */
  private static final int BARE_BYTES = 4;

  private static final int TOKENS_PER_STEP = 64;

  /** An object that is being converted. */
  private static final class Open {
    final Descriptor type;
    final int start; // of its content in the output
    FieldDescriptor field; // of the next value; null = unknown
    boolean isInArray;

    Open(Descriptor type, int start) {
      this.type = type;
      this.start = start;
    }
  }

  private final JsonParser json;
  private final Descriptor root;
  private final ByteBuffer out;
  private final Deque<Open> open = new ArrayDeque<>();
  private int skippedDepth;
  private long dropped;
  private int spareBytes; // for bare array elements, which are larger as protobuf

  /**
   * Prepares a conversion, which needs about as much memory again as the body.
   *
   * @param body may be modified
   * @param stringLengthMax longer strings are cut a character after this length
   */
  JsonToProtobuf(byte[] body, Descriptor root, int stringLengthMax) throws IOException {
    if (body.length > stringLengthMax) {
      cutStrings(body, stringLengthMax);
    }
    this.json = JSON.createParser(body);
    this.root = root;
    this.spareBytes = body.length / 64 + 1024;
    this.out = ByteBuffer.allocate(body.length + spareBytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** The parser would need six times a string's length, and cannot continue after a limit. */
  private static void cutStrings(byte[] body, int lengthMax) {
    for (int at = 0; at < body.length; at++) {
      if (body[at] == '"') {
        int cut = 0;
        for (int length = 0; ++at < body.length && body[at] != '"'; length++) {
          cut = length == lengthMax + 1L ? at : cut;
          if (body[at] == '\\' && ++at < body.length && body[at] == 'u') {
            at += 4;
          }
        }
        if (cut > 0 && at < body.length) {
          Arrays.fill(body, cut, at + 1, (byte) ' ');
          body[cut] = '"';
        }
      }
    }
  }

  /**
   * Converts a few tokens, and returns the message once it is complete, and null until then. As in
   * protobuf, empty input is an empty message, and concatenated messages are merged.
   *
   * @throws IOException if the JSON is malformed; the text does not quote the input
   */
  ByteString step() throws IOException {
    try {
      for (int n = 0; n < TOKENS_PER_STEP; n++) {
        JsonToken token = json.nextToken();
        if (token == null) {
          json.close();
          return UnsafeByteOperations.unsafeWrap(out.array(), 0, out.position());
        }
        accept(token);
      }
      return null;
    } catch (JsonProcessingException malformed) {
      throw new IOException(
          malformed.getLocation() == null
              ? "the JSON is nested too deeply, or a number is too long"
              : "malformed JSON at " + malformed.getLocation().offsetDescription(),
          malformed);
    } catch (BufferOverflowException larger) { // OTLP/JSON is larger than its protobuf
      throw new IOException("the JSON is not OTLP", larger);
    }
  }

  /** The number of values that were dropped for their type. */
  long dropped() {
    return dropped;
  }

  private void accept(JsonToken token) throws IOException {
    Open parent = open.peek();
    if (skippedDepth > 0) {
      skippedDepth += token.isStructStart() ? 1 : token.isStructEnd() ? -1 : 0;
    } else if (token == JsonToken.FIELD_NAME) {
      parent.field = find(parent.type, json.currentName());
    } else if (token == JsonToken.END_OBJECT) {
      close();
    } else if (token == JsonToken.END_ARRAY) {
      parent.isInArray = false;
    } else if (parent == null && token == JsonToken.START_OBJECT) {
      open.push(new Open(root, -1));
    } else if (parent == null || parent.field == null || open.size() > DEPTH_MAX) {
      skip(token);
    } else if (token == JsonToken.START_ARRAY && parent.field.isRepeated() && !parent.isInArray) {
      parent.isInArray = true;
    } else if (token != JsonToken.VALUE_NULL && !tryValue(parent, token)) {
      dropped++;
      skip(token);
    }
  }

  private void skip(JsonToken token) {
    skippedDepth = token.isStructStart() ? 1 : 0;
    if (open.isEmpty() || !open.peek().isInArray) { // an element can be smaller than this field
      varint(UNKNOWN_TAG);
      varint(0);
    }
  }

  /** The field with this name; null if it is unknown. */
  private static FieldDescriptor find(Descriptor type, String name) {
    for (int index = 0; index < type.getFieldCount(); index++) {
      if (type.getField(index).getJsonName().equals(name)) {
        return type.getField(index);
      }
    }
    return type.findFieldByName(name);
  }

  private boolean tryValue(Open parent, JsonToken token) throws IOException {
    FieldDescriptor field = parent.field;
    if (field.getType() != FieldDescriptor.Type.MESSAGE) {
      boolean isAny = parent.type.equals(AnyValue.getDescriptor());
      return token.isScalarValue()
          && (tryScalar(field)
              || (isAny && tryScalar(token.isNumeric() ? DOUBLE_VALUE : STRING_VALUE)));
    }
    Descriptor type = field.getMessageType();
    boolean isMap = type.equals(KeyValue.getDescriptor()) && !parent.isInArray;
    boolean isBare = type.equals(AnyValue.getDescriptor()) && token.isScalarValue();
    if ((token != JsonToken.START_OBJECT || isMap) && !isBare) {
      return false;
    }
    if (isBare && parent.isInArray) {
      if (spareBytes < BARE_BYTES) {
        return false;
      }
      spareBytes -= BARE_BYTES;
    }
    tag(field);
    out.put((byte) 0); // the length, if it is below 128
    open.push(new Open(type, out.position()));
    if (isBare) {
      tryScalar(STRING_VALUE);
      close();
    }
    return true;
  }

  /** Ends a message, and inserts its length before it. */
  private void close() {
    int start = open.pop().start;
    if (start >= 0) {
      int length = out.position() - start;
      int shift = CodedOutputStream.computeUInt32SizeNoTag(length) - 1;
      if (shift > 0) {
        out.put(new byte[shift]);
        System.arraycopy(out.array(), start, out.array(), start + shift, length);
      }
      out.position(start - 1);
      varint(length);
      out.position(start + shift + length);
    }
  }

  private boolean tryScalar(FieldDescriptor field) throws IOException {
    String text = json.getText();
    int start = out.position();
    tag(field);
    try {
      switch (field.getType()) {
        case STRING -> delimited(utf8(text));
        case BYTES -> delimited(ID_FIELDS.contains(field.getJsonName()) ? id(text) : base64(text));
        case BOOL -> {
          require(text.equals("true") || text.equals("false"));
          varint(text.equals("true") ? 1 : 0);
        }
        case DOUBLE -> {
          require(text.length() <= 10 * DIGITS_MAX);
          out.putDouble(Double.parseDouble(text));
        }
        case ENUM -> {
          EnumValueDescriptor named = field.getEnumType().findValueByName(text);
          varint(named == null ? unsigned(text, Integer.MAX_VALUE) : named.getNumber());
        }
        case INT32 -> {
          int checked = Math.toIntExact(integer(text));
          varint(checked);
        }
        case INT64 -> varint(integer(text));
        case UINT32 -> varint(unsigned(text, 0xffff_ffffL));
        case FIXED32 -> out.putInt((int) unsigned(text, 0xffff_ffffL));
        case FIXED64 -> out.putLong(unsigned(text, Long.MAX_VALUE));
        default -> throw new AssertionError("logs have no field like " + field);
      }
      return true;
    } catch (IllegalArgumentException | ArithmeticException invalid) {
      out.position(start);
      return false;
    }
  }

  /** A replacement character becomes an invalid byte again, or the output could triple. */
  private static byte[] utf8(String text) {
    byte[] bytes = text.getBytes(UTF_8);
    return text.indexOf('\ufffd') < 0
        ? bytes
        : new String(bytes, ISO_8859_1).replace("ï¿½", "ÿ").getBytes(ISO_8859_1);
  }

  private static byte[] id(String text) {
    String hex = text.replace("-", "");
    return hex.length() % 16 == 0 ? HexFormat.of().parseHex(hex) : base64(text);
  }

  private static byte[] base64(String text) {
    return Base64.getDecoder().decode(text.replace('-', '+').replace('_', '/'));
  }

  /** An integer in any notation. */
  private static long integer(String text) {
    require(text.length() <= DIGITS_MAX);
    BigDecimal number = new BigDecimal(text);
    require(number.scale() >= -DIGITS_MAX && number.scale() <= DIGITS_MAX);
    return number.longValueExact();
  }

  private static long unsigned(String text, long max) {
    long number = integer(text);
    require(number >= 0 && number <= max);
    return number;
  }

  private static void require(boolean isValid) {
    if (!isValid) {
      throw new IllegalArgumentException();
    }
  }

  private void tag(FieldDescriptor field) {
    varint(((long) field.getNumber() << 3) | field.getLiteType().getWireType());
  }

  private void delimited(byte[] bytes) {
    varint(bytes.length);
    out.put(bytes);
  }

  private void varint(long value) {
    long rest = value;
    for (; (rest & ~0x7fL) != 0; rest >>>= 7) {
      out.put((byte) (rest | 0x80));
    }
    out.put((byte) rest);
  }
}
