package io.herald.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigRenderOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The defaults of all libraries, merged by the build into one file without comments. Reading them
 * from 25 jars would take a tenth of a node's startup time.
 */
public final class LibraryDefaults {
  private static final String FILE = "library-defaults.conf";

  /** The file's values, parsed on first use; empty if Maven did not generate the file. */
  private static final class Made {
    static final Optional<Config> VALUES =
        Optional.ofNullable(LibraryDefaults.class.getResource("/" + FILE))
            .map(ConfigFactory::parseURL);
  }

  private LibraryDefaults() {}

  /** Writes the file to the directory given as the argument. */
  public static void main(String[] arguments) throws IOException {
    Files.writeString(Path.of(arguments[0], FILE), text());
  }

  /** The values with their substitutions unresolved, so that a node's overrides propagate. */
  public static String text() {
    return ConfigFactory.defaultReferenceUnresolved()
        .root()
        .render(ConfigRenderOptions.concise().setJson(false));
  }

  /** The defaults, not yet resolved; read from the jars if a system property overrides one. */
  public static Config read() {
    return Made.VALUES
        .filter(LibraryDefaults::isUnchanged)
        .orElseGet(ConfigFactory::defaultReferenceUnresolved);
  }

  private static boolean isUnchanged(Config made) {
    return System.getProperties().stringPropertyNames().stream()
        .filter(name -> name.startsWith("akka.") || name.startsWith("herald."))
        .noneMatch(name -> isIn(made, name));
  }

  private static boolean isIn(Config made, String name) {
    try {
      return made.hasPath(name);
    } catch (ConfigException.NotResolved refersToOthers) {
      return true;
    }
  }
}
