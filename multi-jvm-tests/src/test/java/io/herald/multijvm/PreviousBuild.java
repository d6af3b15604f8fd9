package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The build from which this one must support a rolling upgrade. It is built from the Git history,
 * unless {@code -Dherald.previous=DIR} names a checkout or an installation of it.
 */
public final class PreviousBuild {
  /** After a release, this becomes the commit of that release. */
  private static final String COMMIT = "f30650291292ec653773634a3878b69df825f885";

  private static final Duration LIMIT = Duration.ofMinutes(15);

  private PreviousBuild() {}

  /** The command that runs it as a small node. Skips the test if the build is not available. */
  public static List<String> command() throws Exception {
    String given = System.getProperty("herald.previous", "");
    Path home = given.isEmpty() ? checkOut() : Path.of(given).toAbsolutePath();
    String launcher = home.resolve("herald").toString();
    run(launcher, "version"); // builds it, before several nodes try to
    return List.of("env", "HERALD_HEAP=256m", "HERALD_JAVA_OPTS=-XX:TieredStopAtLevel=1", launcher);
  }

  private static Path checkOut() throws Exception {
    Path home = WorkDirectory.target().resolve("previous-" + COMMIT);
    if (Files.notExists(home)) {
      assumeTrue(
          Programs.find("git").isPresent()
              && start("git", "cat-file", "-e", COMMIT).awaitEnd(LIMIT) == 0,
          "needs commit " + COMMIT + " in the Git history, or -Dherald.previous=DIR");
      Path partial = WorkDirectory.create();
      Path tar = partial.resolve("sources.tar");
      run("git", "-C", "..", "archive", "--output=" + tar, COMMIT);
      run("tar", "-xmf", tar.toString(), "-C", partial.toString());
      Files.delete(tar);
      Files.move(partial, home);
    }
    return home;
  }

  private static ChildProcess start(String... command) throws IOException {
    return ChildProcess.start(List.of(command), WorkDirectory.newLog("previous"));
  }

  private static void run(String... command) throws IOException {
    ChildProcess process = start(command);
    assertThat(process.awaitEnd(LIMIT)).as(process::logTail).isZero();
  }
}
