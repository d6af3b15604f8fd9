package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import org.junit.jupiter.api.Tag;

@Tag("long")
class ElasticsearchOutputContractTest extends OutputContract {
  @Override
  protected Receiver receiver(Trouble trouble) throws IOException {
    return new HttpReceiver(
        trouble,
        url -> NumberedInput.with(new ElasticsearchOutput(), "--url=" + url),
        request ->
            new String(request, UTF_8)
                .lines()
                .filter(line -> !line.startsWith("{\"create\""))
                .toList(),
        "{\"errors\":false}");
  }
}
