package io.herald.tools;

import io.herald.tools.pipe.PartOptions;
import picocli.CommandLine;

/** {@code herald pipe} as a separate process, for tests that kill it. */
final class PipeMain {
  private PipeMain() {}

  public static void main(String[] args) {
    CommandLine command =
        PartOptions.commandLine(new PipeCommand(System.err))
            .setStopAtPositional(true)
            .setUnmatchedOptionsArePositionalParams(true);
    System.exit(command.execute(args));
  }
}
