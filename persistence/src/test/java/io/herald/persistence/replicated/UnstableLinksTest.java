package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class UnstableLinksTest {
  private static final Endpoint B = Endpoint.parse("b:4550");
  private static final Endpoint C = Endpoint.parse("c:4550");

  @Test
  void aLinkIsUnstableWhileItsConnectionsKeepBreaking() {
    var links = new UnstableLinks();
    for (int second = 0; second < 120; second++) {
      Set<Endpoint> broken = new HashSet<>();
      if (second <= 64 && second % 8 == 0) {
        broken.add(B);
      }
      if (second % 20 == 0) { // restarts
        broken.add(C);
      }
      assertThat(links.onBreaks(broken, TimeUnit.SECONDS.toNanos(second)))
          .as("second %d", second)
          .isEqualTo(second >= 24 && second <= 94 ? Set.of(B) : Set.of());
    }
  }
}
