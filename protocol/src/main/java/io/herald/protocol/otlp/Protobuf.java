package io.herald.protocol.otlp;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.util.List;

/**
 * A cursor over the fields of an encoded protobuf message, which copies nothing. The generated
 * parsers reject a whole message for one bad string, and their objects can be 40 times as large as
 * their input.
 */
final class Protobuf {
  private final CodedInputStream in;
  private int tag;
  private long number;
  private ByteString bytes;

  Protobuf(ByteString message) {
    in = message.newCodedInput();
    in.enableAliasing(true);
  }

  /** Reads the next field, and returns false at the end of the message. */
  boolean next() throws IOException {
    tag = in.readTag();
    number = 0;
    bytes = ByteString.EMPTY;
    if (tag == 0) {
      return false;
    }
    switch (WireFormat.getTagWireType(tag)) {
      case WireFormat.WIRETYPE_VARINT -> number = in.readRawVarint64();
      case WireFormat.WIRETYPE_FIXED64 -> number = in.readFixed64();
      case WireFormat.WIRETYPE_FIXED32 -> number = in.readFixed32();
      case WireFormat.WIRETYPE_LENGTH_DELIMITED -> bytes = in.readBytes();
      default -> throw new InvalidProtocolBufferException("a field has an invalid wire type");
    }
    return true;
  }

  /** Advances to the next length-delimited field with this number, if there is one. */
  boolean next(int field) throws IOException {
    while (next()) {
      if (field() == field && isDelimited()) {
        return true;
      }
    }
    return false;
  }

  int field() {
    return WireFormat.getTagFieldNumber(tag);
  }

  boolean isDelimited() {
    return WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED;
  }

  /** The bits of a numeric field; 0 for a field of another type. */
  long number() {
    return number;
  }

  /** The value of a length-delimited field; empty for a field of another type. */
  ByteString bytes() {
    return bytes;
  }

  /** The last value of a length-delimited field; empty if it is absent. */
  static ByteString last(ByteString message, int field) throws IOException {
    ByteString last = ByteString.EMPTY;
    for (Protobuf fields = new Protobuf(message); fields.next(field); ) {
      last = fields.bytes;
    }
    return last;
  }

  /** Encodes a length-delimited field. Concatenated fields form a message. */
  static ByteString field(int number, List<ByteString> values) {
    UnknownFieldSet.Field.Builder field = UnknownFieldSet.Field.newBuilder();
    values.forEach(field::addLengthDelimited);
    return UnknownFieldSet.newBuilder().addField(number, field.build()).build().toByteString();
  }
}
