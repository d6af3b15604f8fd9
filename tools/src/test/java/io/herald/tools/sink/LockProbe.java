package io.herald.tools.sink;

import io.herald.testkit.JavaCommand;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;

/** Tries a file's lock from another process, because this one cannot see that it has lost it. */
public final class LockProbe {
  private static final int LOCKED = 3;

  private LockProbe() {}

  public static boolean isLocked(Path file) throws Exception {
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.addAll(List.of(LockProbe.class.getName(), file.toString()));
    int status = new ProcessBuilder(command).start().waitFor();
    if (status != 0 && status != LOCKED) {
      throw new AssertionError("the probe has failed with status " + status);
    }
    return status == LOCKED;
  }

  public static void main(String[] arguments) throws IOException {
    try (FileChannel file = FileChannel.open(Path.of(arguments[0]), StandardOpenOption.WRITE)) {
      System.exit(file.tryLock() == null ? LOCKED : 0);
    }
  }
}
