package io.herald.protocol.otlp;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.util.List;

/**
 * Reads and writes parts of encoded protobuf messages, without building the objects for the rest.
 */
final class Protobuf {
  /** The deepest nesting that the generated parsers accept. */
  private static final int DEPTH_MAX = 100;

  /** The result of {@link #repairAndCount} for a message that is nested too deeply. */
  static final long TOO_DEEP = -1;

  private Protobuf() {}

  /** Receives the values of a field. */
  interface Visitor {
    void visit(ByteString value) throws IOException;
  }

  /** Visits each occurrence of a length-delimited field, without copying it. */
  static void forEach(ByteString message, int field, Visitor visitor) throws IOException {
    CodedInputStream in = message.newCodedInput();
    in.enableAliasing(true);
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      if (WireFormat.getTagFieldNumber(tag) == field && isDelimited(tag)) {
        visitor.visit(in.readBytes());
      } else {
        skip(in, tag);
      }
    }
  }

  /** The value of a message field, whose occurrences are merged; empty if it is absent. */
  static ByteString merged(ByteString message, int field) throws IOException {
    ByteString[] all = {ByteString.EMPTY};
    forEach(message, field, value -> all[0] = all[0].concat(value));
    return all[0];
  }

  /** The value of a string field, whose last occurrence counts; empty if it is absent. */
  static ByteString last(ByteString message, int field) throws IOException {
    ByteString[] last = {ByteString.EMPTY};
    forEach(message, field, value -> last[0] = value);
    return last[0];
  }

  /** Encodes a length-delimited field. Concatenated fields form a message. */
  static ByteString field(int number, List<ByteString> values) {
    UnknownFieldSet.Field.Builder field = UnknownFieldSet.Field.newBuilder();
    values.forEach(field::addLengthDelimited);
    return UnknownFieldSet.newBuilder().addField(number, field.build()).build().toByteString();
  }

  /**
   * Replaces each byte of invalid UTF-8 in a message's strings with {@code ?}. Senders pass on such
   * bytes from log files, but the generated parsers reject them.
   *
   * @return the number of objects that parsing would create, or {@link #TOO_DEEP}
   */
  static long repairAndCount(byte[] message, Descriptor type) throws IOException {
    return repairAndCount(message, CodedInputStream.newInstance(message), type, 0);
  }

  private static long repairAndCount(byte[] bytes, CodedInputStream in, Descriptor type, int depth)
      throws IOException {
    long objects = 1;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
      if (field == null || !isDelimited(tag)) {
        skip(in, tag);
      } else if (field.getType() == FieldDescriptor.Type.MESSAGE) {
        int outer = in.pushLimit(in.readRawVarint32());
        long inner =
            depth == DEPTH_MAX
                ? TOO_DEEP
                : repairAndCount(bytes, in, field.getMessageType(), depth + 1);
        if (inner == TOO_DEEP) {
          return TOO_DEEP;
        }
        in.popLimit(outer);
        objects += inner;
      } else {
        int length = in.readRawVarint32();
        in.skipRawBytes(length);
        if (field.getType() == FieldDescriptor.Type.STRING) {
          repair(ByteBuffer.wrap(bytes, in.getTotalBytesRead() - length, length));
        }
        objects++;
      }
    }
    return objects;
  }

  private static void repair(ByteBuffer text) {
    CharsetDecoder decoder = UTF_8.newDecoder();
    CharBuffer ignored = CharBuffer.allocate(Math.min(text.remaining(), 1024));
    while (text.hasRemaining()) {
      if (decoder.decode(text, ignored.clear(), true).isError()) {
        text.put((byte) '?');
      }
    }
  }

  private static boolean isDelimited(int tag) {
    return WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED;
  }

  private static void skip(CodedInputStream in, int tag) throws IOException {
    if (!in.skipField(tag)) {
      throw new InvalidProtocolBufferException("unexpected end of a group");
    }
  }
}
