package io.herald.multijvm.harness;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.JavaCommand;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Runs a {@code herald} command in a separate process. */
public final class HeraldTool {
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private HeraldTool() {}

  /** The exit code and the combined standard output and error. */
  public record Result(int exitCode, String output) {}

  /** Runs a command that must succeed, and returns its output. */
  public static String run(String... arguments) throws Exception {
    Result result = result(arguments);
    assertThat(result.exitCode()).as(result.output()).isZero();
    return result.output();
  }

  /** Like {@link #run}, but with another build, such as the {@link PreviousBuild}. */
  public static String runWith(List<String> herald, String... arguments) throws Exception {
    List<String> command = new ArrayList<>(herald);
    command.addAll(List.of(arguments));
    ChildProcess tool = ChildProcess.start(command, WorkDirectory.newLog("tool"));
    assertThat(tool.awaitEnd(LIMIT)).as(tool::logTail).isZero();
    return tool.output();
  }

  /** Runs a command. */
  public static Result result(String... arguments) throws Exception {
    return result(List.of(), arguments);
  }

  /** Runs a command with additional JVM options. */
  public static Result result(List<String> options, String... arguments) throws Exception {
    return result(List.of(), options, arguments);
  }

  /** Runs a command with additional JVM options, behind a prefix such as {@code nsenter}. */
  public static Result result(List<String> wrapper, List<String> options, String... arguments)
      throws Exception {
    ChildProcess tool = start(wrapper, options, List.of(arguments));
    return new Result(tool.awaitEnd(LIMIT), tool.output());
  }

  static ChildProcess start(List<String> wrapper, List<String> options, List<String> arguments)
      throws Exception {
    List<String> command = new ArrayList<>(wrapper);
    command.addAll(JavaCommand.forHerald());
    command.addAll(options);
    command.add("-XX:+UseSerialGC");
    command.addAll(ClassArchive.optionsFor(arguments.isEmpty() ? "" : arguments.get(0)));
    command.add("io.herald.apps.Main");
    command.addAll(arguments);
    return ChildProcess.start(command, WorkDirectory.newLog("tool"));
  }
}
