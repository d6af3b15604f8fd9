package io.herald.apps.cassandra;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Builds a Linux command prefix that restricts the Cassandra server. The prefix drops the privilege
 * to lock memory, because Cassandra would otherwise lock all its memory and double its footprint.
 * The prefix also makes the kernel kill the server when its parent dies.
 */
public final class Confinement {
  private static final List<String> NO_MEMORY_LOCK =
      List.of("--bounding-set", "-ipc_lock", "--inh-caps", "-ipc_lock");
  private static final int TRIAL_SECONDS = 10;

  private Confinement() {}

  /**
   * The command prefix; empty if {@code setpriv} is not available.
   *
   * @param endsWithThisThread whether the kernel kills the server when the starting thread ends
   */
  public static List<String> prefix(boolean endsWithThisThread) {
    List<String> words = new ArrayList<>(List.of("setpriv"));
    if (endsWithThisThread) {
      words.addAll(List.of("--pdeathsig", "KILL"));
    }
    List<String> unlocked = new ArrayList<>(words);
    unlocked.addAll(NO_MEMORY_LOCK);
    unlocked.addAll(List.of("prlimit", "--memlock=65536"));
    if (works(unlocked)) {
      return unlocked;
    }
    return endsWithThisThread && works(words) ? words : List.of();
  }

  private static boolean works(List<String> prefix) {
    List<String> trial = new ArrayList<>(prefix);
    trial.add("true");
    try {
      Process process =
          new ProcessBuilder(trial)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      return process.waitFor(TRIAL_SECONDS, TimeUnit.SECONDS) && process.exitValue() == 0;
    } catch (IOException missing) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
