package io.herald.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SoakSamplesTest {
  private final SoakSamples samples = new SoakSamples(9);

  private void add(String quantity, double... values) {
    for (int step = 0; step < values.length; step++) {
      samples.add(step, quantity, values[step]);
    }
  }

  @Test
  void onlyALastThirdThatIsOverATenthHigherIsGrowth() {
    add("warm-up", 1, 2, 3, 50, 50, 50, 50, 50, 50);
    add("one peak", 50, 50, 50, 50, 50, 50, 50, 900, 50);
    add("a tenth", 50, 50, 50, 50, 50, 50, 55, 55, 55);
    add("leak", 40, 42, 44, 46, 48, 50, 52, 54, 56);

    assertThat(samples.growing()).containsExactly("leak");
    assertThat(samples.table()).contains("| leak | 42.0 | 48.0 | 54.0 | 1.13 |");
  }

  @Test
  void aQuantityWithoutLateSamplesDoesNotPass() {
    add("ended early", 50, 50, 50, 50, 50, 50);

    assertThat(samples.growing()).containsExactly("ended early");
  }
}
