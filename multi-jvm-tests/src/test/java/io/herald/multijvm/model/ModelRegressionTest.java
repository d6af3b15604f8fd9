package io.herald.multijvm.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.LaunchOptions;
import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;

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
