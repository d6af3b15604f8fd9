package io.herald.multijvm.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Programs;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;

/** Builds programs that use go-nsq, which Debian does not package. */
public final class GoModule {
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Pattern UNREACHABLE =
      Pattern.compile("Get \"http|GOPROXY=off|403 Forbidden");

  private GoModule() {}

  /** Downloads a module's dependencies. Skips the test without Go or a Go module proxy. */
  public static void download(Path module) throws IOException {
    assumeTrue(Programs.find("go").isPresent(), "go is not installed");
    ChildProcess download = start(module, "go mod download");
    assumeFalse(
        download.awaitEnd(LIMIT) != 0 && UNREACHABLE.matcher(download.output()).find(),
        () -> "no Go module proxy to download go-nsq from: " + download.output());
  }

  /** Runs a command in a module's directory. It must succeed. */
  public static void run(Path module, String command) throws IOException {
    ChildProcess process = start(module, command);
    assertThat(process.awaitEnd(LIMIT)).as(process.logTail()).isZero();
  }

  private static ChildProcess start(Path module, String command) throws IOException {
    List<String> words = List.of("sh", "-c", "cd \"$0\" && exec " + command, module.toString());
    return ChildProcess.start(words, WorkDirectory.newLog("go"));
  }
}
