package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.testkit.fuzz.FuzzTarget;
import java.io.IOException;
import java.util.List;

/** The property of {@link OtlpJsonFuzzTest}, for requests in protobuf. */
class OtlpProtobufFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() throws IOException {
    byte[] json = OtlpJsonFuzzTest.REQUEST.getBytes(UTF_8);
    return List.of(
        OtlpJsonFuzzTest.export(OtlpJsonFuzzTest.messagesOf(json, OtlpEncoding.JSON)),
        OtlpJsonFuzzTest.export(utf8("plain text")));
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    return OtlpJsonFuzzTest.check(input, OtlpEncoding.PROTOBUF);
  }
}
