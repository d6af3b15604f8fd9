package io.herald.tools.sink;

import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import java.io.IOException;
import org.junit.jupiter.api.Tag;

@Tag("long")
class OtlpOutputContractTest extends OutputContract {
  @Override
  protected Receiver receiver(Trouble trouble) throws IOException {
    return new HttpReceiver(
        trouble,
        url -> NumberedInput.with(new OtlpOutput(), "--url=" + url, "--compress=none"),
        request ->
            ExportLogsServiceRequest.parseFrom(request)
                .getResourceLogs(0)
                .getScopeLogs(0)
                .getLogRecordsList()
                .stream()
                .map(each -> each.getBody().getStringValue())
                .toList(),
        "");
  }
}
