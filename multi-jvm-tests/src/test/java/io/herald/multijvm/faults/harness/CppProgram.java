package io.herald.multijvm.faults.harness;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;

/** A C++ test helper that is compiled on first use. */
final class CppProgram {
  private static final Path SOURCES = Path.of("src", "test", "cpp");
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private CppProgram() {}

  /**
   * The compiled program.
   *
   * @param name the source file name without .cc
   * @param options compiler options, which are interpreted by a shell
   */
  static synchronized Path of(String name, String options) throws Exception {
    Path source = SOURCES.resolve(name + ".cc");
    Path program = Path.of("target", name).toAbsolutePath();
    if (!Files.exists(program)
        || Files.getLastModifiedTime(program).compareTo(Files.getLastModifiedTime(source)) < 0) {
      Path made = program.resolveSibling(name + ".new");
      String compile = "g++ -std=c++17 -O2 -Wall -Wextra -Werror %s -o %s %s";
      List<String> command = List.of("sh", "-c", compile.formatted(source, made, options));
      ChildProcess compiler = ChildProcess.start(command, WorkDirectory.newLog("compiler"));
      if (compiler.awaitEnd(LIMIT) != 0) {
        throw new AssertionError("cannot compile " + compiler.logTail());
      }
      Files.move(made, program, StandardCopyOption.ATOMIC_MOVE); // never expose a partial binary
    }
    return program;
  }

  /** Whether a command can be run here, and succeeds. */
  static boolean succeeds(String... command) {
    try {
      return new ProcessBuilder(command)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start()
              .waitFor()
          == 0;
    } catch (IOException notInstalled) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }
}
