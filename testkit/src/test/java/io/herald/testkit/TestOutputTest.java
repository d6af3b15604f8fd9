package io.herald.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.UniqueId;

class TestOutputTest {
  private final ByteArrayOutputStream file = new ByteArrayOutputStream();
  private final TestOutput.Capture capture = new TestOutput.Capture(file);
  private final PrintStream out = new PrintStream(capture, true, UTF_8);

  private UniqueId start(UniqueId parent, String name) {
    UniqueId id = parent.append("test", name);
    capture.started(id);
    out.println("seed of " + name);
    return id;
  }

  @Test
  void aReportKeepsTheSeedsOfItsTestDespiteNoise() throws InterruptedException {
    UniqueId engine = UniqueId.forEngine("engine");
    UniqueId suite = start(engine, "class");
    capture.finished(start(suite, "earlier"));
    UniqueId failed = start(suite, "failed");
    out.println("noise\n".repeat(50_000) + "last step");
    Thread other =
        new Thread(
            () -> {
              out.println("noise\n".repeat(50_000) + "server log");
              capture.finished(start(engine, "parallel"));
            });
    other.start();
    other.join();

    assertThat(capture.report(failed))
        .contains("seed of class", "seed of failed", "last step", "server log")
        .doesNotContain("earlier", "parallel")
        .hasSizeLessThan(70_000);
    assertThat(file.toString(UTF_8)).contains("earlier", "parallel");
  }
}
