package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

@Tag("long")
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
    return new Measurement(1_000_000, seconds, cpuSeconds, 0, 0, 0, 0, 0, 0, null, null);
  }

  @Test
  void aStormReportsItsSizeOnDiskAndItsDrainRate() {
    Backlog compressed = new Backlog(500_000_000, 100_000_000, 3000);
    Backlog unknown = new Backlog(500_000_000, 0, 1000);
    assertThat(compressed.toString())
        .endsWith("3,000 messages/s drained, 500 MB of messages, 0.20 times that on disk");
    assertThat(unknown.toString()).endsWith("size on disk unknown");
    assertThat(
            Bench.ratios(
                List.of(
                    millionIn(1, 0).withBacklog(compressed), millionIn(2, 0).withBacklog(unknown))))
        .isEqualTo("2.00 times the speed, 3.00 times the drain rate");
  }

  @ParameterizedTest
  @CsvSource({"200, false", "404, true"})
  void aBrokerThatRejectsOrderByIsSkipped(int status, boolean isSkipped) throws Exception {
    HttpServer broker =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    broker.createContext(
        "/",
        exchange -> {
          exchange.getRequestBody().transferTo(OutputStream.nullOutputStream());
          exchange.sendResponseHeaders(status, -1);
          exchange.close();
        });
    broker.start();
    try {
      Target target = Target.parse("127.0.0.1:1/" + broker.getAddress().getPort());
      assertThat(Workload.KEYS10K.skipReason(target).isPresent()).isEqualTo(isSkipped);
    } finally {
      broker.stop(0);
    }
  }

  @Test
  void theHelpExplainsEveryOption() throws Exception {
    try (InputStream help = Bench.class.getResourceAsStream("help.txt")) {
      assertThat(new String(help.readAllBytes(), UTF_8))
          .contains(new CommandLine(new Bench()).getCommandSpec().optionsMap().keySet());
    }
  }
}
