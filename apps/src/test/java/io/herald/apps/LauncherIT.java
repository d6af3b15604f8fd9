package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.herald.client.Producer;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The {@code ./herald} script with the jars of this build. */
class LauncherIT {
  private static final Path CHECKOUT =
      Path.of(System.getProperty("herald.launcher", "../herald")).toAbsolutePath().normalize();

  private static final Path JAVAS = Path.of("/usr/lib/jvm");

  /** Java then exits without loading Herald. */
  private static final String PRINT_FLAGS = "-XX:+PrintCommandLineFlags -version";

  private static Path packaged;

  @TempDir private Path directory;

  /**
   * Uses the layout of {@code ./herald release}, and first runs it on a JVM that cannot create the
   * startup caches. The script then does without them, which saves most of a minute of CPU time.
   */
  @BeforeAll
  static void layOut(@TempDir Path home) throws IOException {
    packaged = Files.copy(CHECKOUT, home.resolve("herald"), COPY_ATTRIBUTES);
    Files.createSymbolicLink(
        home.resolve("lib"), CHECKOUT.resolveSibling("apps/target/herald/lib"));
    Files.createSymbolicLink(home.resolve("jvm"), CHECKOUT.resolveSibling("apps/src/package/jvm"));
    Map<String, String> noArchives = Map.of("JAVA_TOOL_OPTIONS", "-Xshare:off");
    try (Fork first = Fork.start(home, noArchives, List.of(packaged.toString(), "version"))) {
      assertThat(first.exitCode()).isZero();
    }
  }

  @Test
  @Tag("long")
  void configShowNamesTheSourceOfEachValue() throws Exception {
    Files.writeString(directory.resolve("h.conf"), "herald.loops = 3\n");
    try (Fork herald =
        launch(
            packaged,
            Map.of("HERALD_NODE_ID", "7"),
            List.of("config", "show", "--tcp-address=:0", "--config", "h.conf"))) {
      assertThat(herald.exitCode()).isZero();
      assertThat(herald.lines())
          .anyMatch(line -> line.matches("tcp-address +0\\.0\\.0\\.0:0 +flag"))
          .anyMatch(line -> line.matches("node-id +7 +environment"))
          .anyMatch(line -> line.matches("loops +3 +config file h\\.conf:1"))
          .anyMatch(line -> line.matches("msg-timeout +1m +default"));
    }
  }

  @Test
  void aBadFlagIsOneLineAndExitCode2() throws Exception {
    try (Fork herald = herald("start", "--node-id=9999")) {
      assertThat(herald.exitCode()).isEqualTo(2);
      assertThat(herald.errors())
          .containsExactly("herald: --node-id=9999 (flag): must be a whole number from 0 to 1023");
      assertThat(herald.lines()).isEmpty();
    }
  }

  @Test
  void itRunsFromAnyDirectoryAndThroughALink() throws Exception {
    Path link = Files.createSymbolicLink(directory.resolve("herald-link"), packaged);
    try (Fork herald = launch(link, Map.of(), List.of("version"))) {
      assertThat(herald.exitCode()).isZero();
      assertThat(herald.lines()).singleElement().asString().startsWith("herald v");
    }
  }

  /** The shell writes the bytes, because this JVM may have no UTF-8 locale itself. */
  @ParameterizedTest
  @CsvSource({"Zo\\303\\253, node-name=Zoë ", "Zo\\353, argument 3 is not valid UTF-8"})
  @Tag("long")
  void argumentsSurviveWithoutALocaleOrAreRejected(String bytes, String error) throws Exception {
    String script = "exec \"$0\" config show --node-name=$(printf '" + bytes + "')";
    List<String> command = List.of("sh", "-c", script, packaged.toString());
    try (Fork herald = Fork.start(directory, Map.of("LC_ALL", "C"), command)) {
      assertThat(herald.exitCode()).isEqualTo(2);
      assertThat(herald.errors()).singleElement().asString().contains(error);
    }
  }

  @Test
  @Tag("long")
  void aCommandIgnoresTheServersAgentsAndKeepsJvmWarningsOutOfItsOutput() throws Exception {
    String warning = "-XX:+IgnoreUnrecognizedVMOptions -XX:+UseLargePages"; // few machines have any
    var environment =
        Map.of(
            "HERALD_JAVA_OPTS", "-Dcom.sun.management.jmxremote.port=-2 " + warning,
            "JAVA_TOOL_OPTIONS", "-javaagent:missing.jar",
            "CDPATH", ".");
    Files.createSymbolicLink(directory.resolve("package"), packaged.getParent());
    List<String> command = List.of("sh", "-c", "package/herald version");
    try (Fork herald = Fork.start(directory, environment, command)) {
      assertThat(herald.exitCode()).as("%s", herald.errors()).isZero();
      assertThat(herald.lines()).singleElement().asString().startsWith("herald v");
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  @Tag("long")
  void compressionNeedsNoTemporaryDirectory() throws Exception {
    String script =
        "echo hello | \"$0\" pipe from stdin then encode zstd then decode zstd to stdout";
    var environment = Map.of("HERALD_JAVA_OPTS", "-Djava.io.tmpdir=/proc");
    List<String> command = List.of("sh", "-c", script, packaged.toString());
    try (Fork pipe = Fork.start(directory, environment, command)) {
      assertThat(pipe.exitCode()).as("%s", pipe.errors()).isZero();
      assertThat(pipe.lines()).containsExactly("hello");
    }
  }

  @Test
  @Tag("long")
  void aLinkWithTheNameOfAToolIsThatTool() throws Exception {
    Path link = Files.createSymbolicLink(directory.resolve("nsq_tail"), packaged);
    try (Fork tail = launch(link, Map.of(), List.of("-version"))) {
      assertThat(tail.exitCode()).isZero();
      assertThat(tail.lines()).containsExactly("nsq_tail v1.3.0");
    }
  }

  @Test
  @Tag("long")
  void aPackageStartsANodeButCannotBuild() throws Exception {
    Path nsqd = Files.createSymbolicLink(directory.resolve("nsqd"), packaged);
    List<String> ports = new ArrayList<>();
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http", "console")) {
      ports.add("--" + server + "-address=127.0.0.1:0");
    }
    try (Fork node = launch(nsqd, Map.of("HERALD_JAVA_OPTS", "-XX:TieredStopAtLevel=1"), ports);
        Fork build = herald("build")) {
      node.awaitLine("READY");
      if (OS.LINUX.isCurrentOs()) {
        Path process = Path.of("/proc", Long.toString(node.pid()));
        assertThat(process.resolve("comm")).hasContent("nsqd");
        assertThat(process.resolve("cmdline")).content().startsWith("nsqd\0");
      }
      assertThat(build.exitCode()).isEqualTo(1);
      assertThat(build.errors()).last().asString().contains("needs a checkout of Herald's sources");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "HERALD_JAVA_OPTS,  -Xmx200m,                                , 200, Serial",
    "HERALD_JAVA_OPTS,  -XX:MaxHeapSize=209715200,             1g, 200, Serial",
    "HERALD_JAVA_OPTS,  -XX:+UseZGC,                             , 256, Z",
    "HERALD_JAVA_OPTS,  -Xms1g,                                  , 1024, Serial",
    "HERALD_JAVA_OPTS,  -Xms64m,                                 , 256, Serial",
    "HERALD_JAVA_OPTS,  -XX:MaxRAMPercentage=12.5 -XX:MaxRAM=4g, 1g, 512, Serial",
    "HERALD_JAVA_OPTS,  @own.options,                            , 128, G1",
    "JDK_JAVA_OPTIONS,  @own.options,                            , 128, G1",
    "JAVA_TOOL_OPTIONS, -Xmx200m -XX:+UseG1GC,               300m, 300, G1"
  })
  @Tag("long")
  void theUsersJvmOptionsWin(
      String variable, String options, String heraldHeap, long heapMebibytes, String collector)
      throws Exception {
    Files.writeString(directory.resolve("own.options"), "-Xmx128m # -Xmx1g\n\"-XX:+UseG1GC\"\r\n");
    Map<String, String> environment = new HashMap<>(Map.of(variable, options));
    environment.merge("HERALD_JAVA_OPTS", PRINT_FLAGS, (own, print) -> own + " " + print);
    environment.put("HERALD_HEAP", heraldHeap == null ? "" : heraldHeap);
    try (Fork java = launch(packaged, environment, List.of("version"))) {
      expectHeap(java, heapMebibytes);
      assertThat(java.errors()).anyMatch(line -> line.contains("+Use" + collector + "GC"));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "0::/a.slice/b.service,       a.slice/b.service/memory.max",
    "0::/a.slice/b.service,       a.slice/memory.high",
    "0::/,                        memory.max",
    "4:memory:/a.slice/b.service, memory/a.slice/memory.limit_in_bytes",
    "4:memory:/docker/hidden,     memory/memory.limit_in_bytes"
  })
  @Tag("long")
  void theHeapFollowsTheLimitOfAnyEnclosingCgroup(String membership, String limit)
      throws Exception {
    Path file = directory.resolve("tree").resolve(limit);
    Files.createDirectories(file.getParent());
    Files.writeString(file, (384 << 20) + "\n");
    String options = "-XX:-UseContainerSupport " + PRINT_FLAGS; // Java 25 crashes on this tree
    try (Fork java = versionInCgroup(membership, Map.of("HERALD_JAVA_OPTS", options))) {
      assumeMounted(java);
      expectHeap(java, 128);
    }
  }

  /** A stand-in for Java prints what it receives on a machine with 128 cores. */
  @ParameterizedTest
  @CsvSource({
    "start,   1g,   ,                          ,  8, 8",
    "pipe,    1g,   ,                          ,  8, 8",
    "version, 128m, ,                          ,  2, 1",
    "start,   16g,  ,                          ,   , 128",
    "start,   256g, ,                          ,   ,",
    "start,   1g,   -XX:ActiveProcessorCount=9, 3, 9, 3"
  })
  void coresAndMallocArenasFollowTheMemory(
      String command, String memory, String option, String ownArenas, String cores, String arenas)
      throws Exception {
    Map<String, String> environment = largeMachine(memory);
    environment.put("JAVA_TOOL_OPTIONS", option == null ? "" : option);
    environment.put("MALLOC_ARENA_MAX", ownArenas == null ? "" : ownArenas);
    try (Fork java = launch(packaged, environment, List.of(command))) {
      expectCores(java, cores);
      assertThat(java.lines()).contains("arenas=" + (arenas == null ? "" : arenas));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "0::/a/b,              a/cpu.max,              250000 100000,  3",
    "0::/a/b,              a/b/cpu.max,            2000000 100000, 8",
    "0::/a/b,              a/b/cpu.max,            max 100000,     8",
    "'3:cpu,cpuacct:/a/b', cpu/a/cpu.cfs_quota_us, 50000,          1",
    "'3:cpu,cpuacct:/a/b', cpu/a/cpu.cfs_quota_us, -1,             8"
  })
  @Tag("long")
  void theCoresStayWithinTheCpuLimit(String membership, String limit, String value, String cores)
      throws Exception {
    Path file = directory.resolve("tree").resolve(limit);
    Files.createDirectories(file.getParent());
    Files.writeString(file, value + "\n");
    Files.writeString(file.resolveSibling("cpu.cfs_period_us"), "100000\n");
    try (Fork java = versionInCgroup(membership, largeMachine("1g"))) {
      assumeMounted(java);
      expectCores(java, cores);
    }
  }

  private Map<String, String> largeMachine(String memory) throws IOException {
    Path bin = Files.createDirectories(directory.resolve("large/bin"));
    String java =
        "printf '%%s\\n' 'java version \"%s\"' \"$@\" arenas=$MALLOC_ARENA_MAX"
            .formatted(Runtime.version());
    for (var program : Map.of("nproc", "echo 128", "java", java).entrySet()) {
      Path file =
          Files.writeString(bin.resolve(program.getKey()), "#!/bin/sh\n" + program.getValue());
      assertThat(file.toFile().setExecutable(true)).isTrue();
    }
    return new HashMap<>(
        Map.of(
            "JAVA_HOME", bin.getParent().toString(),
            "PATH", bin + ":" + System.getenv("PATH"),
            "HERALD_JAVA_OPTS", "-XX:MaxRAM=" + memory));
  }

  /** {@code cores} is null if the JVM must count them itself. */
  private static void expectCores(Fork java, String cores) throws IOException {
    String option = "-XX:ActiveProcessorCount=";
    assertThat(java.exitCode()).as("%s", java.errors()).isZero();
    assertThat(java.lines())
        .filteredOn(line -> line.startsWith(option))
        .isEqualTo(cores == null ? List.of() : List.of(option + cores));
  }

  /** A mount namespace shows the script the directory "tree" as its cgroups. */
  private Fork versionInCgroup(String membership, Map<String, String> environment)
      throws IOException {
    Files.writeString(directory.resolve("membership"), "5:pids:/\n" + membership + "\n");
    String script =
        "unshare -rm sh -c 'mount --bind tree /sys/fs/cgroup && mount --bind membership"
            + " /proc/$$/cgroup && echo mounted && exec \"$0\" version' \"$0\"";
    return Fork.start(directory, environment, List.of("sh", "-c", script, packaged.toString()));
  }

  private static void assumeMounted(Fork java) throws IOException {
    java.exitCode();
    assumeThat(java.lines()).as("a mount namespace").contains("mounted");
  }

  private static void expectHeap(Fork java, long mebibytes) throws IOException {
    assertThat(java.exitCode()).as("%s %s", java.lines(), java.errors()).isZero();
    assertThat(java.errors())
        .anyMatch(line -> line.contains(":MaxHeapSize=" + (mebibytes << 20) + " "));
  }

  @Test
  @Tag("long")
  void anOldJavaIsNamed() throws Exception {
    Path bin = Files.createDirectories(directory.resolve("old/bin"));
    Path java =
        Files.writeString(
            bin.resolve("java"), "#!/bin/sh\necho 'openjdk version \"11.0.2\"' >&2\n");
    assertThat(java.toFile().setExecutable(true)).isTrue();
    try (Fork herald =
        launch(
            packaged,
            Map.of("JAVA_HOME", bin.getParent().toString(), "PATH", bin + ":" + linkTools()),
            List.of("version"))) {
      assertThat(herald.exitCode()).isEqualTo(1);
      assertThat(herald.errors())
          .singleElement()
          .asString()
          .startsWith(
              "herald: Java 17 or newer is required, in JAVA_HOME or PATH. Found: "
                  + java
                  + " is version 11;");
    }
  }

  /** Java warns about operations that a later version will forbid. */
  @Test
  @Tag("long")
  void aNewerJavaPrintsNoWarnings() throws Exception {
    List<Path> newer = newerJavas();
    assumeThat(newer).as("newer JDKs in /usr/lib/jvm").isNotEmpty();
    for (Path home : newer) {
      Map<String, String> java = Map.of("JAVA_HOME", home.toString(), "HERALD_HEAP", "200m");
      String tcp = FreePort.address();
      List<String> start = new ArrayList<>(List.of("start", "--data-path=" + home.getFileName()));
      start.add("--tcp-address=" + tcp);
      for (String server : List.of("http", "lookup-tcp", "lookup-http")) {
        start.add("--" + server + "-address=127.0.0.1:0");
      }
      try (Fork node = launch(CHECKOUT, java, start).awaitLine("READY");
          Fork tail =
              launch(
                  CHECKOUT,
                  java,
                  List.of("nsq_tail", "--topic=news", "-n", "1", "--nsqd-tcp-address=" + tcp));
          Producer producer = Producer.to(tcp)) {
        producer.publish("news", home.toString().getBytes(UTF_8));
        assertThat(tail.exitCode()).isZero();
        assertThat(tail.lines()).containsExactly(home.toString());
        assertThat(node.errors()).allMatch(line -> line.startsWith("Optimizing startup"));
        assertThat(tail.errors()).noneMatch(line -> line.contains("WARNING"));
      }
    }
  }

  private static List<Path> newerJavas() throws IOException {
    List<Path> newer = new ArrayList<>();
    if (Files.isDirectory(JAVAS)) {
      try (DirectoryStream<Path> homes = Files.newDirectoryStream(JAVAS)) {
        for (Path home : homes) {
          if (!Files.isSymbolicLink(home)
              && JavaCommand.featureVersion(home) > Runtime.version().feature()) {
            newer.add(home);
          }
        }
      }
    }
    return newer;
  }

  /** A PATH with the tools that the script needs, but without this machine's Java. */
  private Path linkTools() throws IOException {
    Path tools = Files.createDirectories(directory.resolve("tools"));
    for (String tool : List.of("sh", "awk", "dirname", "readlink", "env")) {
      for (String place : List.of("/usr/bin/", "/bin/")) {
        Path original = Path.of(place + tool);
        if (Files.exists(original) && !Files.exists(tools.resolve(tool))) {
          Files.createSymbolicLink(tools.resolve(tool), original);
        }
      }
    }
    return tools;
  }

  private Fork herald(String... arguments) throws IOException {
    return launch(packaged, Map.of(), List.of(arguments));
  }

  private Fork launch(Path script, Map<String, String> environment, List<String> arguments)
      throws IOException {
    List<String> command = new ArrayList<>();
    command.add(script.toString());
    command.addAll(arguments);
    return Fork.start(directory, environment, command);
  }
}
