package io.herald.protocol.otlp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import io.opentelemetry.proto.common.v1.AnyValue;
import io.opentelemetry.proto.common.v1.ArrayValue;
import io.opentelemetry.proto.common.v1.KeyValue;
import io.opentelemetry.proto.logs.v1.LogRecord;
import io.opentelemetry.proto.resource.v1.Resource;
import io.opentelemetry.proto.trace.v1.Span;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class LogMessagesTest {
  private static final List<String> TEXTS =
      List.of(
          "",
          "a",
          "a.b",
          "$bytes",
          "$$bytes",
          "$double",
          "$x",
          "$",
          " ",
          ".a..$.",
          "é😀\0\n\"\\",
          "x".repeat(300));
  private static final List<Double> DOUBLES =
      List.of(1.0, -0.0, 0.1, 1e20, Double.MIN_VALUE, Double.NaN, Double.NEGATIVE_INFINITY);

  private static final JsonMapper STRICT =
      JsonMapper.builder().enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION).build();

  /** The messages of a request, with what their conversion reports. */
  private record Converted(
      List<String> texts, Set<String> services, long rejected, String warning) {}

  private static Converted convert(byte[] body, OtlpEncoding encoding) throws IOException {
    LogMessages messages = new LogMessages(body, encoding, 1 << 20);
    List<String> texts = new ArrayList<>();
    Set<String> services = new HashSet<>();

    while (!messages.isDone()) {
      if (messages.step()) {

        long bytes = 0;
        for (Map.Entry<String, ? extends List<byte[]>> batch : messages.takeRound().entrySet()) {
          services.add(batch.getKey());
          for (byte[] message : batch.getValue()) {
            assertThat(STRICT.readTree(message).isObject()).isTrue();
            texts.add(UTF_8.newDecoder().decode(ByteBuffer.wrap(message)).toString());
            bytes += message.length;
          }
        }
        assertThat(2 * bytes).isLessThan(LogMessages.heapBytes(body.length, 1 << 20));
      }
    }
    return new Converted(texts, services, messages.rejected(), messages.warning());
  }

  private static Converted ofRecords(Resource resource, List<LogRecord> records)
      throws IOException {
    return convert(request(resource, records), OtlpEncoding.PROTOBUF);
  }

  private static byte[] request(Resource resource, List<LogRecord> records) {
    ExportLogsServiceRequest.Builder request = ExportLogsServiceRequest.newBuilder();
    request
        .addResourceLogsBuilder()
        .setResource(resource)
        .addScopeLogsBuilder()
        .addAllLogRecords(records);
    return request.build().toByteArray();
  }

  private static Converted ofJson(String json) throws IOException {
    return convert(json.replace('\'', '"').getBytes(UTF_8), OtlpEncoding.JSON);
  }

  private static List<String> texts(Converted messages) {
    return messages.texts();
  }

  /** Converts a record between two good ones. */
  private static Converted between(String record) throws IOException {
    return ofJson("{'resourceLogs':[{'scopeLogs':[{'logRecords':[{}," + record + ",{}]}]}]}");
  }

  private static ExportLogsServiceRequest restored(List<String> messages) throws IOException {
    return ExportLogsServiceRequest.parseFrom(
        LogEntry.request(
            messages.stream()
                .map(each -> LogEntry.of(each.getBytes(UTF_8), "", 1, Map.of()))
                .toList()));
  }

  private static LogRecord record(AnyValue body) {
    return LogRecord.newBuilder().setBody(body).build();
  }

  private static AnyValue text(String text) {
    return AnyValue.newBuilder().setStringValue(text).build();
  }

  private static AnyValue array(List<AnyValue> values) {
    return AnyValue.newBuilder()
        .setArrayValue(ArrayValue.newBuilder().addAllValues(values))
        .build();
  }

  /** Fills in the official descriptors, so a field that a later version adds fails this test. */
  private static Message random(Message.Builder message, Random random, int depth) {
    for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
      boolean isSkipped =
          field.getName().endsWith("strindex")
              || (field.getContainingOneof() != null && (depth > 8 || random.nextInt(4) > 0));
      if (field.isRepeated()) {
        int count =
            depth < 2 && field.getName().endsWith("_logs")
                ? 1
                : field.getName().equals("log_records") ? 3 : random.nextInt(3);
        Set<String> keys = new HashSet<>();
        for (int n = 0; n < count; n++) {
          Object value = value(message, field, random, depth);
          if (!(value instanceof KeyValue pair) || keys.add(pair.getKey())) {
            message.addRepeatedField(field, value);
          }
        }
      } else if (!isSkipped) {
        message.setField(field, value(message, field, random, depth));
      }
    }
    return message.build();
  }

  private static Object value(
      Message.Builder parent, FieldDescriptor field, Random random, int depth) {
    byte[] bytes = new byte[field.getName().equals("trace_id") ? 16 : 8];
    random.nextBytes(bytes);
    return switch (field.getJavaType()) {
      case MESSAGE -> random(parent.newBuilderForField(field), random, depth + 1);
      case STRING -> TEXTS.get(random.nextInt(TEXTS.size()));
      case BYTE_STRING -> ByteString.copyFrom(bytes);
      case BOOLEAN -> random.nextBoolean();
      case INT -> random.nextInt();
      case LONG -> field.getName().endsWith("nano") ? random.nextLong() >>> 1 : random.nextLong();
      case FLOAT, DOUBLE -> DOUBLES.get(random.nextInt(DOUBLES.size()));
      case ENUM -> field.getEnumType().findValueByNumber(random.nextInt(25));
    };
  }

  @Test
  void everyFieldSurvivesTheRoundTripAndDamageIsNeverACrash() throws IOException {
    for (int seed = 0; seed < 500; seed++) {
      Random random = new Random(seed);
      Message request = random(ExportLogsServiceRequest.newBuilder(), random, 0);
      byte[] bytes = request.toByteArray();
      assertThat(restored(texts(convert(bytes, OtlpEncoding.PROTOBUF))))
          .as("seed %d", seed)
          .isEqualTo(request);

      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      Throwable failure = catchThrowable(() -> convert(bytes, OtlpEncoding.PROTOBUF));
      assertThat(failure == null || failure instanceof IOException)
          .as("seed %d: %s", seed, failure)
          .isTrue();
    }
  }

  @Test
  void jsonFollowsTheSpecificationInAnyFieldOrder() throws IOException {
    Converted messages =
        ofJson(
            """
        {'future':[{'resourceLogs':1}],'resourceLogs':[{'scopeLogs':[{'logRecords':[{
          'timeUnixNano':'9223372036854775807','observedTimeUnixNano':1700000000000000001,
          'severityNumber':99,'severityText':null,'flags':'1','future':{'body':1},
          'traceId':'0AF7651916CD43DD8448eb211c80319c','spanId':'','body':{'stringValue':'é😀'},
          'attributes':[{'key':'i','value':{'intValue':'-1e3'}},{'key':'d','value':{'doubleValue':2}},
            {'key':'n','value':{'doubleValue':'NaN'}},{'key':'b','value':{'bytesValue':'-_8'}},
            {'key':'a','value':{'arrayValue':{'values':[{'boolValue':false},{}]}}}]}],
          'scope':{'name':'s'}}],
          'resource':{'attributes':[{'value':{'stringValue':'shop'},'key':'service.name'}]}}]}
        """);

    assertThat(messages.services()).containsOnly("shop");
    assertThat(messages.warning()).isEmpty();
    assertThat(texts(messages))
        .containsExactly(
            """
        {"timeUnixNano":"9223372036854775807","observedTimeUnixNano":"1700000000000000001",\
        "severityNumber":99,"body":"é😀","attributes":{"i":-1000,"d":2.0,"n":{"$double":"NaN"},\
        "b":{"$bytes":"+/8="},"a":[false,null]},"traceId":"0af7651916cd43dd8448eb211c80319c",\
        "flags":1,"scope":{"name":"s","attributes":{}},\
        "resource":{"attributes":{"service.name":"shop"}}}""");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          {'body':{'intValue':18446744073709552000}} | 'body':1.8446744073709552E19,
          {'body':{'intValue':'many'}}               | 'body':'many',
          {'body':{'stringValue':4}}                 | 'body':'4',
          {'body':{'boolValue':'true'}}              | 'body':true,
          {'body':{'bytesValue':'not base64'}}       | 'body':'not base64',
          {'body':{'doubleValue':NaN}}               | 'body':{'$double':'NaN'},
          {'body':'bare'}                            | 'body':'bare',
          {'body':{'stringValue':'\\ud800'}}         | 'body':'?',
          {'severityText':1}                         | 'severityText':'1',
          {'spanId':'AQIDBAUGBwg='}                  | 'attributes':{},'spanId':'0102030405060708'
          {'spanId':'01020304-05060708'}             | 'attributes':{},'spanId':'0102030405060708'
          {'attributes':[{'key':'a'},{'key':'a','value':{'intValue':2}}]} | 'attributes':{'a':2},
          {'attributes':[{'key':''},{'key':'.a. .b'}]} | 'attributes':{'$':null,'$.a.$ .b':null},
          """)
  void aValueIsRepaired(String record, String start) throws IOException {
    Converted messages = between(record);

    assertThat(messages.texts()).hasSize(3);
    assertThat(messages.texts().get(1)).startsWith("{" + start.replace('\'', '"'));
    assertThat(messages.warning()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{'traceId':'secret!'}",
        "{'timeUnixNano':-1}",
        "{'severityNumber':'secret'}",
        "{'flags':4294967296}",
        "{'flags':1.5}",
        "{'flags':1e999999999}",
        "{'flags':{'a':[{}]}}",
        "{'body':['secret']}",
        "{'attributes':{'a':1}}",
        "{'attributes':[[{}]]}",
        "{},5"
      })
  void aValueBeyondRepairIsDroppedWithAWarning(String record) throws IOException {
    Converted messages = between(record);

    assertThat(messages.texts()).hasSize(3).containsOnly(messages.texts().get(0));
    assertThat(messages.warning()).startsWith("dropped 1 ").doesNotContain("secret");
  }

  @ParameterizedTest
  @ValueSource(strings = {"{", "{'body':secret}", "]}]}]}{"})
  void malformedJsonIsRejectedWithoutQuotingIt(String record) {
    assertThatThrownBy(() -> between(record))
        .isInstanceOf(IOException.class)
        .hasMessageNotContaining("secret");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{'message':'sale'}",
        "[{'message':'sale'}]",
        "{'resourceSpans':[{}]}",
        "{'resourceLogs':[{'instrumentationLibraryLogs':[{}]},{'scopeLogs':[{'logRecords':[{}]}]}]}",
        "{'resourceLogs':[{'scopeLogs':[{'logs':[{}]}]}]}"
      })
  void aBodyOfAnotherShapeGetsAWarning(String json) throws IOException {
    assertThat(ofJson(json).warning()).startsWith("ignored content");
  }

  @Test
  void aSpanOrAMalformedRecordIsRejectedAlone() throws IOException {
    ByteString good = record(text("x")).toByteString();
    List<ByteString> records =
        List.of(
            Span.newBuilder().setTraceId(good).build().toByteString(), good.substring(0, 3), good);
    byte[] request =
        Protobuf.field(1, List.of(Protobuf.field(2, List.of(Protobuf.field(2, records)))))
            .toByteArray();

    Converted messages = convert(request, OtlpEncoding.PROTOBUF);

    assertThat(messages.texts()).hasSize(1);
    assertThat(messages.warning()).contains("rejected 2 ", "is a span or a metric");
  }

  @Test
  void hugeJsonCostsOnlyItsRecord() throws IOException {
    String deep = "{'arrayValue':{'values':[".repeat(1000) + "]}}".repeat(1000);
    String escapes = "{'stringValue':'" + "\\u0041\\\\".repeat(600_000) + "'}";
    String keys =
        IntStream.rangeClosed(0, LogJsonWriter.KEYS_MAX)
            .mapToObj(n -> "{'key':" + n + "}")
            .collect(joining(","));

    Converted messages =
        between(
            "{'body':%s},{'body':%s},{'attributes':[%s]},{'attributes':[{'key':'%s'}]}"
                .formatted(deep, escapes, keys, "€".repeat(60_000)));

    assertThat(messages.rejected()).isEqualTo(3);
    assertThat(messages.texts()).hasSize(3);
  }

  @Test
  void keysCountTowardTheSizeLimitEvenIfTheyAreNotWritten() throws IOException {
    String repeated = "{},".repeat(300_000) + "{}";
    String longKey = "{'kvlistValue':{'values':[{'key':'" + "k".repeat(600_000) + "'}]}}";

    Converted messages =
        between(
            "{'attributes':[%s]},{'body':{'arrayValue':{'values':[%s,%s]}}}"
                .formatted(repeated, longKey, longKey));

    assertThat(messages.rejected()).isEqualTo(2);
    assertThat(messages.texts()).hasSize(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"{'body':{'arrayValue':{'values':[%s1]}}}", "{'attributes':[%s1]}"})
  void aLongArrayOfBareValuesDoesNotFailTheRequest(String record) throws IOException {
    Converted messages = between(record.formatted("1,".repeat(5000)));

    assertThat(messages.texts()).hasSize(3);
    assertThat(messages.warning()).startsWith("dropped ");
  }

  @Test
  void aPartialSuccessInJsonHasItsCountAsAString() {
    assertThat(new String(OtlpEncoding.JSON.response(2, "why"), UTF_8))
        .isEqualTo("{\"partialSuccess\":{\"rejectedLogRecords\":\"2\",\"errorMessage\":\"why\"}}");
  }

  @Test
  void invalidUtf8IsReplaced() throws IOException {
    byte[] request = request(Resource.getDefaultInstance(), List.of(record(text("😀 cafe"))));
    request[request.length - 1] = (byte) 0xe9;

    assertThat(texts(convert(request, OtlpEncoding.PROTOBUF)).get(0)).contains("\"😀 caf\ufffd\"");
  }

  @Test
  void onlyTheRecordsThatAreTooDeepOrTooLargeAsJsonAreRejected() throws IOException {
    List<LogRecord> records = new ArrayList<>(List.of(record(text("\0".repeat(200_000)))));
    for (AnyValue value = text("x"); records.size() <= 60; value = array(List.of(value))) {
      records.add(record(value));
    }

    Converted messages = ofRecords(Resource.getDefaultInstance(), records);

    assertThat(messages.rejected()).isEqualTo(11);
    assertThat(texts(messages)).hasSize(50).allMatch(each -> each.startsWith("{\"body\":"));
    assertThatThrownBy(() -> ofJson("{'x':" + "[".repeat(100_000))).isInstanceOf(IOException.class);
  }

  @Test
  void aLargeResourceIsRepeatedInRoundsUpToALimit() throws IOException {
    Resource large =
        Resource.newBuilder()
            .addAttributes(KeyValue.newBuilder().setValue(text("x".repeat(1_000_000))))
            .build();
    List<LogRecord> records = Collections.nCopies(1000, LogRecord.getDefaultInstance());
    LogMessages messages = new LogMessages(request(large, records), OtlpEncoding.PROTOBUF, 1 << 20);

    while (!messages.isDone()) {
      if (messages.step()) {
        assertThat(messages.takeRound().values()).allMatch(batch -> batch.size() <= 2);
      }
    }

    assertThat(1000 - messages.rejected()).isEqualTo(LogMessages.TOTAL_BYTES_MAX / 1_000_000 + 1);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "text",
        "{'resource':'x'}",
        "{'resource':{'attributes':{},'x':1}}",
        "{'resource':{'attributes':{}}} more",
        "{'resource':{'attributes':{}},'traceId':'ab'}",
        "{'resource':{'attributes':{'n':99999999999999999999}}}",
        "{'resource':{'attributes':{'a':["
      })
  void anyOtherMessageBecomesABody(String quoted) throws IOException {
    String message = quoted.replace('\'', '"');

    assertThat(
            restored(List.of(message))
                .getResourceLogs(0)
                .getScopeLogs(0)
                .getLogRecords(0)
                .getBody())
        .isEqualTo(text(message));
  }

  @Test
  void aBinaryMessageKeepsItsBytesHeadersAndTraceContext() throws IOException {
    String trace = "00-" + "a".repeat(32) + "-" + "b".repeat(16) + "-01";
    LogEntry entry = LogEntry.of(new byte[] {-1}, "shop", 7, Map.of("traceparent", trace));

    assertThat(
            texts(convert(LogEntry.request(List.of(entry)), OtlpEncoding.PROTOBUF))
                .get(0)
                .replace('"', '\''))
        .contains(
            "'observedTimeUnixNano':'7'",
            "'$bytes':'/w=='",
            trace,
            "'traceId':'aaa",
            "'spanId':'bbb",
            "'flags':1",
            "'service.name':'shop'");
  }

  @Test
  void recordsAreRegroupedInOrderAndAddedFieldsBecomeAttributes() throws IOException {
    String form =
        "{'host':'h','scope':{'name':'%c'},'resource':{'attributes':{'r':'%c'}}}"
            .replace('\'', '"');
    ExportLogsServiceRequest request =
        restored(
            Stream.of("a1", "a2", "a1", "b1", "a1")
                .map(each -> form.formatted(each.charAt(0), each.charAt(1)))
                .toList());

    assertThat(request.getResourceLogsList()).hasSize(2);
    assertThat(request.getResourceLogs(0).getScopeLogsList())
        .map(each -> each.getScope().getName() + each.getLogRecordsCount())
        .containsExactly("a2", "b1", "a1");
    assertThat(
            request.getResourceLogs(1).getScopeLogs(0).getLogRecords(0).getAttributes(0).getKey())
        .isEqualTo("host");
  }
}
