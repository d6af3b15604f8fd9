package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.testkit.fuzz.FuzzTarget;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import io.opentelemetry.proto.logs.v1.LogRecord;
import java.io.IOException;
import java.util.List;

/** Any message is exported as exactly one record that the official protobuf parser reads. */
class LogEntryFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() throws IOException {
    return OtlpJsonFuzzTest.messagesOf(OtlpJsonFuzzTest.REQUEST.getBytes(UTF_8), OtlpEncoding.JSON);
  }

  @Override
  protected boolean check(byte[] input) throws IOException {
    List<LogRecord> records =
        ExportLogsServiceRequest.parseFrom(OtlpJsonFuzzTest.export(List.of(input)))
            .getResourceLogsList()
            .stream()
            .flatMap(resource -> resource.getScopeLogsList().stream())
            .flatMap(scope -> scope.getLogRecordsList().stream())
            .toList();
    assertThat(records).hasSize(1);
    return !records.get(0).getBody().getStringValue().equals(new String(input, UTF_8));
  }
}
