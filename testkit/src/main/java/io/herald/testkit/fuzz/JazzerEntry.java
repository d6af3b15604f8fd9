package io.herald.testkit.fuzz;

import java.lang.reflect.Constructor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The methods through which Jazzer runs a {@link FuzzTarget}; see {@code make fuzz}. */
public final class JazzerEntry {
  private static FuzzTarget target;

  private JazzerEntry() {}

  /**
   * Creates the target, and adds its samples to the corpus.
   *
   * @param arguments the name of the target's class, and the corpus directory
   */
  public static void fuzzerInitialize(String[] arguments) throws Exception {
    Constructor<? extends FuzzTarget> constructor =
        Class.forName(arguments[0]).asSubclass(FuzzTarget.class).getDeclaredConstructor();
    constructor.setAccessible(true); // test classes are not public
    target = constructor.newInstance();
    List<byte[]> samples = target.samples();
    for (int n = 0; n < samples.size(); n++) {
      Files.write(Path.of(arguments[1], "sample-" + n), samples.get(n));
    }
  }

  public static void fuzzerTestOneInput(byte[] input) throws Exception {
    target.check(input);
  }
}
