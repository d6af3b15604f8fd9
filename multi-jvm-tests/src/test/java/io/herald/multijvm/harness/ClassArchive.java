package io.herald.multijvm.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.CRC32;

/**
 * The startup caches that {@code ./herald} would create. Without them, a node spends most of its
 * startup time loading classes. They are created once for the classes under test and reused by
 * later runs. If that fails, so does every test that starts a node, because slow starts would go
 * unnoticed. Nodes with the Cassandra store load thousands more classes and use a separate cache.
 */
public final class ClassArchive {
  private static final Duration LIMIT = Duration.ofMinutes(4);

  /** Libraries that change a program's behavior merely by being on the class path. */
  private static final Pattern FOREIGN =
      Pattern.compile("spring-|opentelemetry-(?!proto)|micrometer-");

  /** Bouncy Castle, which every node of a cluster loads. */
  private static final Pattern SIGNED = Pattern.compile("bc(prov|pkix|util)-");

  /** The commands that use the classes of a node. */
  private static final Set<String> LIKE_NODES =
      Set.of("start", "nsqd", "nsqlookupd", "nsqadmin", "verify", "backup", "restore", "import");

  /** An AOT cache is ignored unless the training has opened the same packages. */
  private static final String OPENS = "--add-opens=java.base/java.nio=ALL-UNNAMED";

  private static final int JAVA = JavaCommand.featureVersion(JavaCommand.HERALD_HOME);

  private static Caches caches; // null until first requested
  private static AssertionError failure; // null unless their training run has failed
  private static volatile Caches withCassandra; // null until there is a Cassandra

  private ClassArchive() {}

  private record Caches(Path directory, String classPath) {
    List<String> options(String kind) {
      return List.of(
          "-XX:SharedArchiveFile=" + directory.resolve(kind + ".jsa"), OPENS, "-cp", classPath);
    }
  }

  /** JVM options for a node or any command: the cache, and last the class path. */
  public static List<String> options() throws Exception {
    return caches().options("nodes");
  }

  /** Like {@link #options()}, but faster for a command that needs few classes. */
  static List<String> optionsFor(String command) throws Exception {
    return LIKE_NODES.contains(command) ? options() : caches().options("commands");
  }

  static List<String> optionsOnCassandra() throws Exception {
    Caches own = withCassandra;
    return own == null ? options() : own.options("nodes");
  }

  /** Creates the cache for nodes with the Cassandra store, using these launch options. */
  static void learn(LaunchOptions onCassandra) throws Exception {
    List<String> flags = onCassandra.heraldFlags();
    List<String> settings = new ArrayList<>();
    for (int i = 0; i < flags.size(); i += 2) {
      settings.add(flags.get(i) + "=" + flags.get(i + 1));
    }
    withCassandra = caches("classes-cassandra", settings);
  }

  private static synchronized Caches caches() throws Exception {
    if (caches == null && failure == null) {
      try {
        caches = caches("classes", List.of());
      } catch (AssertionError failed) {
        failure = failed; // so that the other tests do not repeat the run
      }
    }
    if (failure != null) {
      throw new AssertionError(failure.getMessage(), failure);
    }
    return caches;
  }

  private static Caches caches(String name, List<String> settings) throws Exception {
    List<Path> jars = jars();
    String classPath =
        jars.stream().map(Path::toString).collect(Collectors.joining(File.pathSeparator));
    Path directory = WorkDirectory.target().resolve(name + JAVA + "-" + fingerprint(jars));
    if (!Files.exists(directory)) {
      make(directory, classPath, settings);
    }
    return new Caches(directory, classPath);
  }

  /** The test class path without the tests and test-only libraries. */
  private static synchronized List<Path> jars() throws IOException, URISyntaxException {
    Path tests =
        Path.of(ClassArchive.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    List<Path> jars = new ArrayList<>();
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
      Path path = Path.of(entry).toAbsolutePath();
      if (!entry.isEmpty()
          && !path.equals(tests)
          && !FOREIGN.matcher(path.getFileName().toString()).lookingAt()
          && Files.exists(path)) {
        jars.add(Files.isDirectory(path) ? packed(path) : unsigned(path));
      }
    }
    return jars;
  }

  /**
   * Removes a jar's signature, as the build does for {@code ./herald}. The JVM would verify it at
   * every start, and does not archive signed classes.
   */
  private static Path unsigned(Path jar) throws IOException {
    if (!SIGNED.matcher(jar.getFileName().toString()).lookingAt()) {
      return jar;
    }
    Path copy = WorkDirectory.target().resolve("unsigned-" + jar.getFileName());
    if (!Files.exists(copy)) {
      Path made = Files.copy(jar, WorkDirectory.create().resolve("unsigned.jar"));
      try (FileSystem zip = FileSystems.newFileSystem(made);
          DirectoryStream<Path> signatures =
              Files.newDirectoryStream(zip.getPath("META-INF"), "*.{SF,RSA,DSA,EC}")) {
        for (Path signature : signatures) {
          Files.delete(signature);
        }
      }
      Files.move(made, copy, StandardCopyOption.ATOMIC_MOVE);
      WorkDirectory.delete(made.getParent());
    }
    return copy;
  }

  /**
   * Packs a module that Maven has not packaged yet, because the JVM does not archive classes from
   * directories.
   */
  private static Path packed(Path module) throws IOException {
    List<Path> files;
    try (Stream<Path> all = Files.walk(module)) {
      files = all.filter(Files::isRegularFile).sorted().toList();
    }
    Path jar = WorkDirectory.target().resolve("module-" + fingerprint(files) + ".jar");
    if (!Files.exists(jar)) {
      Path made = WorkDirectory.create().resolve("module.jar");
      ToolProvider.findFirst("jar")
          .orElseThrow()
          .run(System.out, System.err, "cfM", made.toString(), "-C", module.toString(), ".");
      Files.move(made, jar, StandardCopyOption.ATOMIC_MOVE);
      WorkDirectory.delete(made.getParent());
    }
    return jar;
  }

  private static void make(Path directory, String classPath, List<String> settings)
      throws Exception {
    Path data = WorkDirectory.create();
    List<String> command = JavaCommand.forHerald();
    command.addAll(List.of(JavaCommand.argumentFile("training"), OPENS));
    command.add("-Dherald.training-minutes=60"); // unlike LIMIT, it does not scale with the load
    command.addAll(List.of("-cp", classPath, "io.herald.apps.StartupCache", data.toString()));
    command.addAll(settings);
    ChildProcess training = ChildProcess.start(command, WorkDirectory.newLog("training"));
    boolean hasEnded = Await.isMetWithin(LIMIT, () -> !training.isAlive());
    training.kill9();
    if (!hasEnded || training.awaitEnd(LIMIT) != 0) {
      throw new AssertionError(
          "the training run for the startup caches %s: %s"
              .formatted(hasEnded ? "has failed" : "does not end", training.logTail()));
    }
    Path made = WorkDirectory.create();
    for (String file : List.of("nodes.jsa", "commands.jsa")) {
      Files.move(data.resolve(file), made.resolve(file));
    }
    Files.move(made, directory, StandardCopyOption.ATOMIC_MOVE); // never expose a part of them
    WorkDirectory.delete(data);
  }

  /** Changes whenever a file is rebuilt. */
  private static String fingerprint(List<Path> files) throws IOException {
    CRC32 sum = new CRC32();
    for (Path file : files) {
      String line = file + " " + Files.size(file) + " " + Files.getLastModifiedTime(file) + "\n";
      sum.update(line.getBytes(UTF_8));
    }
    return Long.toHexString(sum.getValue());
  }
}
