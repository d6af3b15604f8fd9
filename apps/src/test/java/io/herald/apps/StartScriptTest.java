package io.herald.apps;

import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the {@code ./herald} script with a fake Java that only prints its arguments. */
class StartScriptTest {
  private static final Path SOURCES = Path.of("..").toAbsolutePath().normalize();

  /** Creates the startup caches, records the options of the JVM, and prints the arguments. */
  private static final String JAVA =
      """
#!/bin/sh
[ "$1" != -fullversion ] || exec echo 'openjdk full version "17.0.1+12"'
[ "$1" != -XshowSettings:properties ] || exec echo "    java.home = ${0%/bin/java}"
case "$*" in *StartupCache*)
  for last; do :; done
  echo made | tee "$last/nodes.jsa" "$last/commands.jsa" >>"$0.log"
  [ -f "$0.crashes" ] || exit 0
  echo SIGSEGV && exit 134
esac
umask >"$0.umask"
echo "$@" >"$0.options"
while [ "$1" != -jar ] && [ $# -gt 1 ]; do shift; done
shift 2
echo "$@"
""";

  /** Fails once if the file {@code broken} exists, and waits while the file {@code slow} does. */
  private static final String MAVEN =
      """
      #!/bin/sh
      echo "$JAVA_HOME" >>builds
      echo '[INFO] Building Herald Protocol 1.0.0-SNAPSHOT      [2/11]'
      ! rm broken || exit 1
      while [ -f slow ]; do sleep 0.1; done
      mkdir -p apps/target/herald/lib
      : >apps/target/herald/lib/herald-apps.jar
      """;

  @TempDir private Path directory;
  private Path script;

  @BeforeEach
  void layOut() throws IOException {
    script = Files.copy(SOURCES.resolve("herald"), directory.resolve("herald"), COPY_ATTRIBUTES);
    Path java = Files.createDirectories(directory.resolve("java/bin")).resolve("java");
    Files.writeString(java, JAVA);
    assertThat(java.toFile().setExecutable(true)).isTrue();
    Path apps = Files.createDirectories(directory.resolve("apps"));
    Files.createSymbolicLink(apps.resolve("src"), SOURCES.resolve("apps/src"));
  }

  private void install() throws IOException {
    Files.createFile(Files.createDirectories(directory.resolve("lib")).resolve("herald-apps.jar"));
    Files.createFile(directory.resolve("lib/herald-broker.jar"));
  }

  private List<String> run(Path script, String... arguments) throws Exception {
    List<String> command = new ArrayList<>(List.of(script.toString()));
    command.addAll(List.of(arguments));
    Map<String, String> java = Map.of("JAVA_HOME", directory.resolve("java").toString());
    try (Fork herald = Fork.start(directory, java, command)) {
      assertThat(herald.exitCode()).as("%s", herald.errors()).isZero();
      return herald.lines();
    }
  }

  private int trainings() throws IOException {
    return Files.readAllLines(directory.resolve("java/bin/java.log")).size();
  }

  @Test
  void aCacheOlderThanAJarIsRecreated() throws Exception {
    install();
    run(script, "version");
    run(script, "version");
    assertThat(trainings()).isEqualTo(1);
    Files.setLastModifiedTime(
        directory.resolve("lib/herald-broker.jar"), FileTime.from(Instant.now().plusSeconds(1)));
    run(script, "version");
    assertThat(trainings()).isEqualTo(2);
  }

  /** An unpacked archive has the timestamps of its release. */
  @Test
  void aCacheOfOtherJarsIsReplacedEvenIfTheyAreOlder() throws Exception {
    install();
    Path old = Path.of(cache("version"));
    Path jar = Files.writeString(directory.resolve("lib/herald-broker.jar"), "another release");
    Files.setLastModifiedTime(jar, FileTime.from(Instant.EPOCH));
    assertThat(Path.of(cache("version"))).hasContent("made").isNotEqualTo(old);
    assertThat(old).doesNotExist();
  }

  @Test
  void anOutdatedCacheIsNotUsedWhileAnotherProcessReplacesIt() throws Exception {
    install();
    Files.setLastModifiedTime(Path.of(cache("start")), FileTime.from(Instant.EPOCH));
    Path owner = Path.of(Long.toString(ProcessHandle.current().pid()));
    Files.createSymbolicLink(directory.resolve("classes-17.0.1+12-making"), owner);
    assertThat(cache("start")).isEmpty();
  }

  @Test
  void aNodeStartsAfterAnAnnouncedTrainingHasCrashed() throws Exception {
    install();
    Files.createFile(directory.resolve("java/bin/java.crashes"));
    try (Fork first = Fork.start(directory, Map.of(), List.of(script.toString(), "start"))) {
      assertThat(first.exitCode()).isZero();
      assertThat(first.lines()).containsExactly("start");
      assertThat(first.errors()).singleElement().asString().startsWith("Optimizing startup");
    }
    assertThat(cache("start")).isEmpty();
    assertThat(trainings()).isEqualTo(1);
    try (Stream<Path> files = Files.list(directory)) {
      assertThat(files.filter(file -> file.getFileName().toString().matches("classes-.*log")))
          .singleElement()
          .satisfies(log -> assertThat(log).hasContent("SIGSEGV"));
    }
  }

  @Test
  void nodesAndCommandsHaveTheirOwnCachesUnlessTheUserHasOne() throws Exception {
    install();
    for (String line : List.of("start", "nsqlookupd", "cluster local", "verify data")) {
      assertThat(cache(line)).as(line).endsWith(".nodes.jsa");
    }
    assertThat(cache("cluster status")).endsWith(".commands.jsa");
    var own = Map.of("HERALD_JAVA_OPTS", "-XX:AOTCache=own.aot");
    try (Fork herald = Fork.start(directory, own, List.of(script.toString(), "start"))) {
      assertThat(herald.exitCode()).isZero();
    }
    assertThat(directory.resolve("java/bin/java.options")).content().doesNotContain(".jsa");
  }

  /** The path of the cache with which a command line runs; empty if there is none. */
  private String cache(String line) throws Exception {
    assertThat(run(script, line.split(" ", -1))).containsExactly(line);
    String name = "-XX:SharedArchiveFile=";
    return Stream.of(Files.readString(directory.resolve("java/bin/java.options")).split(" ", -1))
        .filter(option -> option.startsWith(name))
        .map(option -> option.substring(name.length()))
        .findAny()
        .orElse("");
  }

  @Test
  void eachKindOfCommandGetsItsArgumentFiles() throws Exception {
    install();
    assertThat(argumentFiles("start")).contains("common.options", "long-running.options");
    assertThat(argumentFiles("pipe"))
        .contains("long-running.options")
        .doesNotContain("node.options");
    assertThat(argumentFiles("backup dest --follow")).contains("long-running.options");
    assertThat(argumentFiles("restore dest --follow")).contains("long-running.options");
    assertThat(argumentFiles("start --test")).contains("common.options", "short-lived.options");
    assertThat(argumentFiles("topic list")).contains("short-lived.options");
  }

  @Test
  void aReplicatedNodeGetsItsArgumentFileWhereverTheStoreIsSet() throws Exception {
    install();
    Path config = Files.writeString(directory.resolve("a.conf"), "herald.store = replicated\n");
    Path commentedOut = Files.writeString(directory.resolve("b.conf"), "# store = replicated\n");
    String file = "replicated.options";
    assertThat(argumentFiles("start --store=replicated")).contains(file);
    assertThat(argumentFiles("nsqd -store replicated")).contains(file);
    assertThat(argumentFiles("start --config " + config)).contains(file);
    assertThat(argumentFiles("start")).doesNotContain(file);
    assertThat(argumentFiles("start --config=" + commentedOut)).doesNotContain(file);
    assertThat(argumentFiles("start --store=embedded --config=" + config)).doesNotContain(file);
    var environment = Map.of("HERALD_STORE", "replicated");
    try (Fork herald = Fork.start(directory, environment, List.of(script.toString(), "start"))) {
      assertThat(herald.exitCode()).isZero();
    }
    assertThat(directory.resolve("java/bin/java.options")).content().contains(file);
  }

  private List<String> argumentFiles(String line) throws Exception {
    assertThat(run(script, line.split(" ", -1))).containsExactly(line);
    List<String> names =
        Stream.of(Files.readString(directory.resolve("java/bin/java.options")).split(" ", -1))
            .filter(option -> option.startsWith("@"))
            .map(option -> Path.of(option).getFileName().toString())
            .toList();
    assertThat(names)
        .allMatch(name -> Files.exists(SOURCES.resolve("apps/src/package/jvm/" + name)));
    return names;
  }

  /** Pipes choose the permissions themselves, so that they can share files with a group. */
  @Test
  void onlyTheUserOfANodeReadsWhatItStores() throws Exception {
    install();
    run(script, "pipe");
    Path umask = directory.resolve("java/bin/java.umask");
    assertThat(umask).content().doesNotContain("77");
    for (String node : List.of("start", "nsqd", "cassandra", "restore", "import")) {
      run(script, node);
      assertThat(umask).content().isEqualToIgnoringNewLines("0077");
    }
    try (Stream<Path> files = Files.list(directory)) {
      assertThat(files.filter(file -> file.toString().endsWith(".jsa")))
          .as("startup caches")
          .isNotEmpty()
          .allMatch(StartScriptTest::isForAll);
    }
  }

  private static boolean isForAll(Path file) {
    try {
      return Files.getPosixFilePermissions(file).contains(PosixFilePermission.OTHERS_READ);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** In a container, each start has the same process id. */
  @Test
  void aBuildThatFailedDoesNotBlockTheNextOne() throws Exception {
    Files.createFile(directory.resolve("broken"));
    try (Fork twice =
        inCheckout("sh", "-c", "(. \"$0\"); . \"$0\"", script.toString(), "version")) {
      assertThat(twice.exitCode()).as("%s", twice.errors()).isZero();
      assertThat(twice.lines()).containsExactly("version");
    }
  }

  @Test
  void twoFirstUsesShareOneBuild() throws Exception {
    Path slow = Files.createFile(directory.resolve("slow"));
    try (Fork one = inCheckout(script.toString(), "version");
        Fork other = inCheckout(script.toString(), "version")) {
      one.awaitError();
      other.awaitError();
      Files.delete(slow);
      assertThat(List.of(one.exitCode(), other.exitCode())).containsOnly(0);
    }
    assertThat(Files.readAllLines(directory.resolve("builds"))).hasSize(1);
  }

  @Test
  void aBuildShowsItsProgress() throws Exception {
    try (Fork build = inCheckout(script.toString(), "build")) {
      assertThat(build.exitCode()).isZero();
      assertThat(build.errors()).contains("  [2/11] Herald Protocol");
    }
  }

  /** The directory of such a shim is not a JDK, and on macOS it would make java call itself. */
  @Test
  void aBuildAsksTheJvmForItsHome() throws Exception {
    Path shim = Files.createDirectories(directory.resolve("shims/bin")).resolve("java");
    Files.writeString(shim, "#!/bin/sh\nexec \"$PWD/java/bin/java\" \"$@\"\n");
    assertThat(shim.toFile().setExecutable(true)).isTrue();
    Path checkout = Files.createDirectory(directory.resolve("checkout")); // without a bundled Java
    Files.copy(script, checkout.resolve("herald"), COPY_ATTRIBUTES);
    Files.createFile(checkout.resolve("pom.xml"));
    Files.createSymbolicLink(
        Files.createDirectory(checkout.resolve("apps")).resolve("src"),
        SOURCES.resolve("apps/src"));
    try (Fork build = inCheckout("env", "JAVA_HOME=shims", "checkout/herald", "build")) {
      assertThat(build.exitCode()).as("%s", build.errors()).isZero();
    }
    assertThat(checkout.resolve("builds")).content().endsWith("/java\n");
  }

  private Fork inCheckout(String... command) throws IOException {
    Path bin = directory.resolve("java/bin");
    if (!Files.exists(directory.resolve("pom.xml"))) {
      Files.createFile(directory.resolve("pom.xml"));
      Files.copy(bin.resolve("java"), bin.resolve("javac"), COPY_ATTRIBUTES);
      assertThat(Files.writeString(bin.resolve("mvn"), MAVEN).toFile().setExecutable(true))
          .isTrue();
    }
    return Fork.start(
        directory, Map.of("PATH", bin + ":" + System.getenv("PATH")), List.of(command));
  }

  @Test
  void helpNeedsNoBuild() throws Exception {
    Files.createFile(directory.resolve("pom.xml"));
    Files.createSymbolicLink(directory.resolve("benchmarks"), SOURCES.resolve("benchmarks"));
    for (List<String> asked : List.of(List.of("bench", "--help"), List.of("help", "bench"))) {
      assertThat(run(script, asked.toArray(String[]::new)))
          .first()
          .isEqualTo("Usage: herald bench [OPTIONS] BROKER...");
    }
    assertThat(run(script, "--help"))
        .contains("  ./herald build              rebuild after changing the sources")
        .last()
        .asString()
        .contains("./herald build takes a minute or two");
    assertThat(run(script)).isEqualTo(run(script, "topic", "-h"));
  }

  /** For example after a drain. */
  @Test
  void aSupervisedNodeThatExitsWith0IsNotRestarted() throws Exception {
    install();
    assertThat(run(script, "start", "--supervise")).containsExactly("start --supervise");
  }

  @Test
  void aLinkIsTheProgramOfItsName() throws Exception {
    install();
    for (String name : List.of("nsqd", "nsqlookupd", "nsqadmin", "nsq_tail", "to_nsq")) {
      Path link = Files.createSymbolicLink(directory.resolve(name), script.getFileName());
      assertThat(run(link, "--version")).containsExactly(name + " --version");
    }
  }
}
