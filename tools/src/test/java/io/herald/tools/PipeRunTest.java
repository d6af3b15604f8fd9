package io.herald.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.FreePort;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.sink.OtlpOutput;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PipeRunTest {
  private static final class EmptyInput implements Input {
    @Override
    public void start(Feed feed) {
      feed.complete();
    }

    @Override
    public void close(Duration timeout) {}
  }

  @Test
  void theMetricsShowWhenTheCertificatesExpire(@TempDir Path directory) throws Exception {
    TestCertificates.create("CA").issueExpired("old", KeyKind.EC_P256).writeTo(directory);
    Path file = directory.resolve("cert.pem");
    OtlpOutput output = new OtlpOutput();
    PartOptions.commandLine(output)
        .parseArgs("--url=https://localhost:1", "--tls-root-ca-file=" + file);
    String address = FreePort.address();
    try (PipeRun run = new PipeRun(System.err, Duration.ZERO)) {
      run.serveMetrics(HostPort.parse(address));
      assertThat(run.run(new EmptyInput(), List.of(), output)).isZero();
      try (InputStream page = URI.create("http://" + address + "/metrics").toURL().openStream()) {
        assertThat(new String(page.readAllBytes(), UTF_8))
            .contains("herald_pipe_certificate_expiry_timestamp_seconds{file=\"" + file + "\"} 1.");
      }
    }
  }
}
