package io.herald.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class ReportTest {
  private static final Path CHECKOUT = Path.of("..");

  @Test
  void thePageAndTheChartMatchTheCommittedResults() throws Exception {
    Report report = new Report(CHECKOUT.resolve("benchmarks/results"));
    String hint = "run ./herald bench --report benchmarks/results";
    String page = Files.readString(CHECKOUT.resolve(Report.PAGE));

    assertThat(page).as(hint).isEqualTo(report.update(page));
    assertThat(Files.readString(CHECKOUT.resolve(Report.CHART))).as(hint).isEqualTo(report.chart());
  }

  @Test
  void rangesSpanAllRoundsAndPassesAndMissingResultsAreMarked(@TempDir Path results)
      throws Exception {
    Files.writeString(results.resolve("setup.json"), "{}");
    String json =
        """
        {"loads": [{"load": "pub8", "brokers": {"%s": [
          {"messages": %s, "seconds": 1}, {"messages": %s, "seconds": 2}]}}]}
        """;
    Files.writeString(results.resolve("herald.1.json"), json.formatted("herald", 3010, 4000));
    Files.writeString(results.resolve("herald.2.json"), json.formatted("herald", 2000, 2000));
    Files.writeString(results.resolve("rabbitmq.1.json"), json.formatted("rabbitmq", 500, 4000));

    String page = new Report(results).update("Before\n" + Report.BEGIN + Report.END + "After");

    assertThat(page)
        .startsWith("Before\n")
        .endsWith("After")
        .contains("| Herald | 1,000–3,000 | not measured |")
        .contains("| RabbitMQ | 500–2,000 | not measured |")
        .contains("| Kafka | not measured |");
  }
}
