package io.herald.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class FeatureBenchTest {
  @Test
  void theTableHasTheBestRoundAndTheWorstRatioFirst() {
    FeatureTable table = new FeatureTable();
    Feature slow = new Feature("slow", "plain", 1, trial -> {});
    table.add(new Feature("plain", "", 1, trial -> {}), 1000, 2.5, 2.5);
    table.add(new Feature("fast", "plain", 1, trial -> {}), 1000, 6, 3);
    table.add(slow, 100, 12, 300);
    table.add(slow, 100, 20, 30);

    assertThat(table.lines())
        .endsWith(
            "| slow | plain | 12 | 30 | 100 | 2.5 |",
            "| fast | plain | 1.2 | 3.0 | 1,000 | 0.5 |",
            "| plain |  |  | 2.5 | 1,000 | 1.0 |");
  }

  @Test
  void everyReferenceIsACase() {
    List<String> names = FeatureBench.all().stream().map(Feature::name).toList();
    assertThat(names).doesNotHaveDuplicates();
    assertThat(FeatureBench.all())
        .map(Feature::reference)
        .allMatch(name -> name.isEmpty() || names.contains(name));
  }

  @Test
  void casesAreSelectedWithTheirReferences() {
    assertThat(FeatureBench.selected(List.of("http-otlp")))
        .map(Feature::name)
        .containsExactly("http-mpub", "http-otlp-json", "http-otlp-protobuf");
    assertThatThrownBy(() -> FeatureBench.selected(List.of("http-otl")))
        .hasMessageContaining("unknown case http-otl");
  }
}
