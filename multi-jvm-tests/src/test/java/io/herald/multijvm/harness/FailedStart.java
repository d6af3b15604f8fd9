package io.herald.multijvm.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import org.assertj.core.api.AbstractStringAssert;
import org.assertj.core.api.InstanceOfAssertFactories;

/** A node that cannot start: exit code 1, and the reason as the only line of its output. */
public final class FailedStart {
  /**
   * The lines that {@link ChildProcess} adds before the output: the exit status and the log path.
   */
  private static final int LINES_BEFORE = 2;

  private FailedStart() {}

  /**
   * Starts a node that must fail to start.
   *
   * @param reason the text after {@code herald: cannot start: }
   * @return its whole output, preceded by one line
   */
  public static AbstractStringAssert<?> expect(LaunchOptions options, String reason) {
    Throwable rejection = catchThrowable(() -> BrokerProcess.start(options));
    assertThat(rejection).as("it has started").isNotNull();
    String output = rejection.getMessage();
    assertThat(output).startsWith("ended with 1:\n");
    assertThat(output.lines().skip(LINES_BEFORE).filter(FailedStart::isLast))
        .singleElement(InstanceOfAssertFactories.STRING)
        .startsWith("herald: cannot start: " + reason);
    return assertThat(output);
  }

  /** Progress lines that a node prints while waiting are not part of the failure message. */
  private static boolean isLast(String line) {
    return !line.contains(": waiting for Cassandra at ")
        && !line.contains(": Cannot use the node at ")
        && !line.contains(": Stopping within ") // it may have served clients while it waited
        && !line.contains(": Running without some of the seeds")
        && !line.contains(": Still trying to join the cluster after ");
  }
}
