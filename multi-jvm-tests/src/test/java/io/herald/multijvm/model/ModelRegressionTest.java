package io.herald.multijvm.model;

import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.AfterAll;
import io.herald.multijvm.LaunchOptions;
import io.herald.multijvm.HeraldOnly;
import static org.assertj.core.api.Assertions.assertThat;

/** Scripts that once failed, on the embedded store. */
@HeraldOnly("loses messages in a crash")
@Tag("long")
class ModelRegressionTest {
  private static final Driver DRIVER = new Driver(Store.EMBEDDED, LaunchOptions::defaults);

  @AfterAll
  static void stopNodes() throws IOException {
    DRIVER.close();
  }

  private static void assertPasses(String script) throws Exception {
    assertThat(DRIVER.run(Script.parse(script))).isEmpty();
  }
}
