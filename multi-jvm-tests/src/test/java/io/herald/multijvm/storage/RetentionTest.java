package io.herald.multijvm.storage;

import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.LiveFiles;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

/** Retention per topic over the embedded store: files shrink. */
@HeraldOnly("keeps nothing that is finished")
@Tag("long")
class RetentionTest extends RetentionScenario {
  @Override
  LaunchOptions store() {
    return LaunchOptions.defaults().withHerald("--durability", "process");
  }

  /** The total size of all segment files. */
  @Override
  long size(Path dataPath) {
    return LiveFiles.below(dataPath.resolve("journal"))
        .filter(file -> file.getParent().getFileName().toString().startsWith("segment"))
        .mapToLong(LiveFiles::bytes)
        .sum();
  }
}
