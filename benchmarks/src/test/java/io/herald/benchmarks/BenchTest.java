package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.InputStream;
import java.util.List;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class BenchTest {
  @Test
  void unmeasuredCpuTimeIsReportedAsUnknown() {
    Measurement unknown = millionIn(1, 0);
    Measurement known = millionIn(2, 4);
    assertThat(unknown.toString()).contains("unknown CPU s");
    assertThat(known.toString()).contains("4.00 CPU s");
    assertThat(Bench.ratios(List.of(unknown, known))).isEqualTo("2.00 times the speed");
    assertThat(Bench.ratios(List.of(known, unknown))).isEqualTo("0.50 times the speed");
    assertThat(Bench.ratios(List.of(millionIn(1, 1), known)))
        .isEqualTo("2.00 times the speed, 0.25 times the CPU");
  }

  private static Measurement millionIn(double seconds, double cpuSeconds) {
    return new Measurement(1_000_000, seconds, cpuSeconds, 0, 0, 0, 0, 0, 0, null);
  }

  @Test
  void theHelpExplainsEveryOption() throws Exception {
    try (InputStream help = Bench.class.getResourceAsStream("help.txt")) {
      assertThat(new String(help.readAllBytes(), UTF_8))
          .contains(new CommandLine(new Bench()).getCommandSpec().optionsMap().keySet());
    }
  }
}
