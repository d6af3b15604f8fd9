package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.common.text.UntrustedJson;
import io.herald.protocol.otlp.LogEntry;
import io.herald.protocol.otlp.LogMessages;
import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.testkit.fuzz.FuzzTarget;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * An OTLP request is malformed, or gives messages of strict JSON within the size limit, which are
 * the same after a pipe has exported them to Herald again.
 */
class OtlpJsonFuzzTest extends FuzzTarget {
  static final String REQUEST =
      """
      {"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"shop"}}],
      "entityRefs":[{"type":"host","idKeys":["a"]}]},"schemaUrl":"u",
      "scopeLogs":[{"scope":{"name":"lib","version":"1","droppedAttributesCount":2},"logRecords":[
      {"timeUnixNano":"1795685400000000000","severityNumber":9,"severityText":"INFO","flags":1,
      "traceId":"5b8efff798038103d269b633813fc60c","spanId":"eee19b7ec3c1b174","eventName":"e",
      "body":{"kvlistValue":{"values":[{"key":"$bytes","value":{"bytesValue":"AAE="}}]}},
      "attributes":[{"key":"a","value":{"arrayValue":{"values":[{"intValue":"-7"},{"doubleValue":"NaN"}]}}},
      {"key":"a","value":{"boolValue":true}},{"key":"","value":{"doubleValue":1.5}}]},
      {"body":{"stringValue":"café"}}]}]}]}""";

  private static final int MESSAGE_BYTES_MAX = 1000;
  private static final ObjectMapper STRICT =
      new ObjectMapper(UntrustedJson.factory())
          .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

  @Override
  protected List<byte[]> samples() {
    return utf8(
        REQUEST,
        """
        {"resource_logs":[{"scope_logs":[{"log_records":[{"body":"bare","severity_number":"SEVERITY_NUMBER_WARN"}]}]}]}""");
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    return check(input, OtlpEncoding.JSON);
  }

  static boolean check(byte[] request, OtlpEncoding encoding) throws IOException {
    List<byte[]> messages;
    try {
      messages = messagesOf(request, encoding);
    } catch (IOException malformed) {
      return false;
    }
    for (byte[] message : messages) {
      assertThat(message).hasSizeLessThanOrEqualTo(MESSAGE_BYTES_MAX);
      JsonNode json =
          STRICT.readTree(UTF_8.newDecoder().decode(ByteBuffer.wrap(message)).toString());
      List<byte[]> again = messagesOf(export(List.of(message)), OtlpEncoding.PROTOBUF);
      assertThat(again).as("%s", json).hasSize(1);
      assertThat(STRICT.readTree(again.get(0)).toString()).isEqualTo(json.toString());
    }
    return !messages.isEmpty();
  }

  static List<byte[]> messagesOf(byte[] request, OtlpEncoding encoding) throws IOException {
    LogMessages reader = new LogMessages(request, encoding, MESSAGE_BYTES_MAX);
    List<byte[]> messages = new ArrayList<>();
    while (!reader.isDone()) {
      if (reader.step()) {
        reader.takeRound().values().forEach(messages::addAll);
      }
    }
    return messages;
  }

  static byte[] export(List<byte[]> messages) {
    return LogEntry.request(
        messages.stream().map(message -> LogEntry.of(message, "", 1, Map.of())).toList());
  }
}
