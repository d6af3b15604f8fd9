package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;

@Tag("long")
class HttpOutputContractTest extends OutputContract {
  @Override
  protected Receiver receiver(Trouble trouble) throws IOException {
    return new HttpReceiver(
        trouble,
        url -> NumberedInput.with(new HttpOutput("test"), "--post=" + url),
        request -> List.of(new String(request, UTF_8)),
        "");
  }
}
