package io.herald.multijvm;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaCall.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.assignableTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.name;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.AccessTarget;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import com.tngtech.archunit.core.domain.JavaStaticInitializer;
import com.tngtech.archunit.core.importer.ImportOption.DoNotIncludeTests;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.herald.broker.shard.BrokerSerializer;
import io.herald.cluster.node.NodeMessage;
import io.herald.cluster.placement.LoadBalancer;
import io.herald.common.text.RegexSet;
import io.herald.node.site.FreezeRules;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.util.Arrays;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/** Enforces the allowed dependencies; see the diagram in ARCHITECTURE.md. */
@ArchTag("long")
@AnalyzeClasses(packages = "io.herald", importOptions = DoNotIncludeTests.class)
class ModuleRulesTest {
  private static final String COMMON = "io.herald.common..";
  private static final String PROTOCOL = "io.herald.protocol..";
  private static final String CONFIG = "io.herald.config..";
  private static final String CLUSTER = "io.herald.cluster..";
  private static final String PERSISTENCE = "io.herald.persistence..";
  private static final String LOOKUP = "io.herald.lookup..";
  private static final String BROKER = "io.herald.broker..";
  private static final String HTTP = "io.herald.http..";
  private static final String CONSOLE = "io.herald.console..";
  private static final String NODE = "io.herald.node..";
  private static final String CLIENT = "io.herald.client..";
  private static final String SPRING = "io.herald.spring..";
  private static final String FLUME = "io.herald.flume..";
  private static final String SPARK = "io.herald.spark..";
  private static final String TOOLS = "io.herald.tools..";
  private static final String TESTKIT = "io.herald.testkit..";
  private static final String APPS = "io.herald.apps..";

  @ArchTest static final ArchRule COMMON_STANDS_ALONE = only(COMMON);

  @ArchTest static final ArchRule PROTOCOL_KNOWS_ONLY_COMMON = only(PROTOCOL);

  @ArchTest static final ArchRule CONFIG_KNOWS_THE_PROTOCOL = only(CONFIG, PROTOCOL);

  @ArchTest static final ArchRule CLIENT_KNOWS_THE_PROTOCOL = only(CLIENT, PROTOCOL);

  @ArchTest static final ArchRule SPRING_KNOWS_THE_CLIENT = only(SPRING, CLIENT);

  @ArchTest static final ArchRule FLUME_KNOWS_THE_CLIENT = only(FLUME, CLIENT);

  @ArchTest static final ArchRule SPARK_KNOWS_THE_CLIENT = only(SPARK, CLIENT);

  @ArchTest static final ArchRule TOOLS_KNOW_THE_CLIENT = only(TOOLS, CLIENT, PROTOCOL);

  @ArchTest static final ArchRule TESTKIT_KNOWS_THE_PROTOCOL = only(TESTKIT, PROTOCOL);

  @ArchTest
  static final ArchRule CLUSTER_KNOWS_PROTOCOL_AND_CONFIG = only(CLUSTER, PROTOCOL, CONFIG);

  @ArchTest
  static final ArchRule PERSISTENCE_KNOWS_THE_CLUSTER =
      only(PERSISTENCE, CLUSTER, PROTOCOL, CONFIG);

  @ArchTest
  static final ArchRule LOOKUP_KNOWS_THE_CLUSTER = only(LOOKUP, CLUSTER, PROTOCOL, CONFIG);

  @ArchTest
  static final ArchRule BROKER_KNOWS_ALL_BELOW_IT =
      only(BROKER, PROTOCOL, CONFIG, CLUSTER, PERSISTENCE, LOOKUP);

  @ArchTest
  static final ArchRule HTTP_KNOWS_BROKER_AND_LOOKUP =
      only(HTTP, BROKER, LOOKUP, CLUSTER, PROTOCOL, CONFIG);

  @ArchTest
  static final ArchRule THE_CONSOLE_KNOWS_WHAT_IS_SERVED =
      only(CONSOLE, HTTP, BROKER, LOOKUP, CLUSTER, PROTOCOL, CONFIG);

  @ArchTest
  static final ArchRule THE_NODE_KNOWS_WHAT_IT_RUNS =
      only(NODE, CONSOLE, HTTP, BROKER, PERSISTENCE, LOOKUP, CLUSTER, PROTOCOL, CONFIG);

  @ArchTest
  static final ArchRule THE_NODE_NEITHER_PARSES_ARGUMENTS_NOR_PRINTS =
      noClasses()
          .that()
          .resideInAPackage(NODE)
          .should()
          .dependOnClassesThat()
          .resideInAPackage("picocli..")
          .orShould()
          .dependOnClassesThat()
          .areAssignableTo(PrintStream.class);

  /** The root package lists the commands, so it is above the others. */
  @ArchTest
  static final ArchRule THE_PACKAGES_OF_APPS_ARE_LAYERS =
      layeredArchitecture()
          .consideringOnlyDependenciesInLayers()
          .layer("root")
          .definedBy("io.herald.apps")
          .layer("commands")
          .definedBy("io.herald.apps.server", "io.herald.apps.backup", "io.herald.apps.cassandra")
          .layer("admin")
          .definedBy("io.herald.apps.admin")
          .layer("plumbing")
          .definedBy("io.herald.apps.api", "io.herald.apps.text")
          .whereLayer("root")
          .mayNotBeAccessedByAnyLayer()
          .whereLayer("commands")
          .mayOnlyBeAccessedByLayers("root")
          .whereLayer("plumbing")
          .mayNotAccessAnyLayer();

  @ArchTest
  static final ArchRule NO_MODULE_DEPENDS_ON_APPS =
      noClasses()
          .that(not(resideInAPackage(APPS)).and(not(resideInAPackage("io.herald.benchmarks.."))))
          .should()
          .dependOnClassesThat()
          .resideInAPackage(APPS);

  @ArchTest
  static final ArchRule PACKAGES_FORM_NO_CYCLE =
      slices().matching("io.herald.(**)").should().beFreeOfCycles();

  /** The others start their children, which orders them: topic, partition, channel. */
  @ArchTest
  static final ArchRule CONNECTIONS_REACH_OTHER_ACTORS_ONLY_THROUGH_THE_API =
      noClasses()
          .that()
          .resideInAPackage("io.herald.broker.connection")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(
              "io.herald.broker.topic", "io.herald.broker.partition", "io.herald.broker.channel");

  @ArchTest
  static final ArchRule NO_CLASS_SLEEPS =
      noClasses()
          .should()
          .callMethod(Thread.class, "sleep", long.class)
          .orShould()
          .callMethod(Thread.class, "sleep", long.class, int.class)
          .orShould()
          .callMethodWhere(target(owner(assignableTo(TimeUnit.class))).and(target(name("sleep"))));

  /**
   * Pure logic that is tested with millions of cases. It must not depend on Akka, clocks or
   * threads.
   */
  private static final DescribedPredicate<JavaClass> PLAIN =
      resideInAnyPackage(
              COMMON,
              PROTOCOL,
              "io.herald.broker.delivery..",
              "io.herald.cluster.placement..",
              "io.herald.persistence.cursor..")
          .or(belongToAnyOf(FreezeRules.class));

  @ArchTest
  static final ArchRule PLAIN_RULES_KNOW_NO_AKKA_AND_NO_CLOCK =
      noClasses()
          .that(PLAIN)
          .and(not(belongToAnyOf(LoadBalancer.class)))
          .and()
          .haveSimpleNameNotEndingWith("Serializer") // Akka finds it by its type
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("akka..", "scala..", "io.netty..", "io.herald.cluster.runtime", HTTP)
          .orShould()
          .dependOnClassesThat()
          .areAssignableTo(Clock.class)
          .orShould()
          .callMethod(Instant.class, "now")
          .orShould()
          .callMethod(System.class, "currentTimeMillis")
          .orShould()
          .callMethod(System.class, "nanoTime");

  @ArchTest
  static final ArchRule THEY_HAVE_NO_THREADS =
      noClasses()
          .that(PLAIN)
          .and(not(belongToAnyOf(LoadBalancer.class)))
          .and()
          .resideOutsideOfPackages(COMMON, PROTOCOL)
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("java.util.concurrent..")
          .orShould()
          .dependOnClassesThat()
          .areAssignableTo(Thread.class);

  /** The code that the simulation runs, which must not escape it (docs/design/testing.md). */
  private static final DescribedPredicate<JavaClass> SIMULATED =
      resideInAnyPackage(
              BROKER,
              PERSISTENCE,
              HTTP,
              "io.herald.cluster.routing",
              "io.herald.cluster.leadership",
              "io.herald.cluster.node",
              "io.herald.node.site",
              "io.herald.node.store")
          .or(
              nameMatching(
                  "io.herald.node.(NodeCore|NodeShutdown|Steps|Backlog|ClusterAdmin|LocalNodeStatus).*"))
          .and(
              not(
                  resideInAnyPackage(
                      "..auth",
                      "..tls",
                      "..statsd",
                      "..cassandra",
                      "..replicated.ratis..",
                      "..http.server",
                      "..http.access")))
          .and(
              not(
                  nameMatching(
                      ".*\\.(LoopGroup|LoopWatchdog|DebugRoutes|S3Store|DirectoryStore|NodeLeases)(\\$.*)?")));

  /** The members of the JDK and of Herald that bypass NodeClock, NodeRuntime or the seed. */
  private static final String NONDETERMINISTIC =
      String.join(
          "|",
          "java\\.lang\\.(System\\.(nanoTime|currentTimeMillis)|Math\\.random|Thread\\.<init>)\\(.*",
          "java\\.time\\.\\w+\\.(now|system|systemUTC|systemDefaultZone)\\(.*",
          "java\\.util\\.(UUID\\.randomUUID|(Splittable)?Random\\.<init>)\\(\\)",
          "java\\.security\\.SecureRandom\\..*",
          "java\\.(nio\\.file\\.Files|io\\.File)\\.createTemp.*",
          "java\\.util\\.concurrent\\.(Executors|\\w*PoolExecutor|ForkJoinPool|locks\\.LockSupport)\\..*",
          ".*CompletableFuture\\.(orTimeout|completeOnTimeout|delayedExecutor|get)\\(.*",
          ".*\\.DaemonThread\\..*");

  @ArchTest
  static final ArchRule SIMULATED_CODE_HAS_ONE_SOURCE_OF_TIME_THREADS_AND_RANDOMNESS =
      noClasses()
          .that(SIMULATED)
          .should()
          .accessTargetWhere(
              DescribedPredicate.describe(
                  "it is not deterministic",
                  access -> access.getTarget().getFullName().matches(NONDETERMINISTIC)));

  /** A static variable would outlive a simulated process. Use {@code NodeRuntime.Local}. */
  @ArchTest
  static final ArchRule SIMULATED_CODE_HAS_NO_STATIC_VARIABLES =
      fields()
          .that()
          .areStatic()
          .and()
          .areDeclaredInClassesThat(
              SIMULATED.and(
                  not(nameMatching(".*\\.(MemoryStats|LogLevels|EventLoops)")))) // JVM-wide
          .should()
          .beFinal()
          .andShould()
          .notHaveRawType(resideInAPackage("java.util.concurrent.atomic"));

  /** This keeps auth requests from blocking the node's threads. */
  @ArchTest
  static final ArchRule AUTH_SERVERS_ARE_ASKED_WITHOUT_AKKA =
      noClasses()
          .that()
          .resideInAPackage("io.herald.broker.auth..")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("akka..", "scala..", "io.netty..", "io.herald.broker.connection..");

  /**
   * An untrusted regex can exhaust the heap, and java.util.regex can take years to match one.
   * Non-constant patterns must therefore be compiled by {@link RegexSet}.
   */
  @ArchTest
  static final ArchRule ONLY_CONSTANTS_ARE_COMPILED_ELSEWHERE =
      noClasses()
          .that()
          .areNotAssignableTo(RegexSet.class)
          .should()
          .callMethodWhere(describe("compiles a regex at run time", ModuleRulesTest::compiles));

  private static boolean compiles(JavaMethodCall call) {
    String target = call.getTargetOwner().getSimpleName() + "." + call.getName();
    boolean isConstant = call.getOrigin() instanceof JavaStaticInitializer;
    int arguments = call.getTarget().getRawParameterTypes().size();
    return !isConstant
        && (target.equals("Pattern.compile")
            || (target.equals("Pattern.matches") && arguments > 1));
  }

  @ArchTest
  static final ArchRule RATIS_STAYS_IN_ITS_PACKAGES =
      noClasses()
          .that()
          .resideOutsideOfPackage("io.herald.persistence.replicated.ratis..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("org.apache.ratis..");

  /** A message without a manifest would fail only when it is first sent to another node. */
  @ArchTest
  static void everyInterNodeMessageHasAManifest(JavaClasses classes) throws IOException {
    Properties manifests = new Properties();
    try (InputStream in = BrokerSerializer.class.getResourceAsStream("manifests.properties")) {
      manifests.load(in);
    }
    assertThat(manifests.values())
        .containsExactlyInAnyOrderElementsOf(
            classes.stream()
                .filter(type -> !type.isInterface() && type.isAssignableTo(NodeMessage.class))
                .map(JavaClass::getName)
                .toList());
  }

  /** Ratis has its own rule, which confines all of its types to one package. */
  @ArchTest
  static void everyUseOfLibraryInternalsIsDocumented(JavaClasses classes) throws IOException {
    String documented = Files.readString(Path.of("../docs/reference/library-workarounds.md"));
    Map<String, Set<String>> undocumented = new TreeMap<>();
    for (JavaClass type : classes) {
      String file = type.getName().replaceAll(".*\\.|\\$.*", "");
      for (JavaAccess<?> access : type.getAccessesFromSelf()) {
        if (isInternal(access.getTarget()) && !documented.contains("`" + file + "`")) {
          undocumented
              .computeIfAbsent(file, any -> new TreeSet<>())
              .add(access.getTarget().getFullName());
        }
      }
    }
    assertThat(undocumented).as("missing from library-workarounds.md").isEmpty();
  }

  private static final Pattern INTERNAL =
      Pattern.compile(
          "(akka|io\\.netty|com\\.datastax|ch\\.qos)\\.(.*\\.)?(impl|internal|sysmsg)\\..*"
              + "|akka\\.actor\\.ActorCell.*|akka\\..*\\.Internal\\w+.*"
              + "|io\\.netty\\.channel\\.(Channel\\$Unsafe|unix\\.Socket)|sun\\..*");

  private static boolean isInternal(AccessTarget target) {
    String annotation = "akka.annotation.InternalApi";
    return INTERNAL.matcher(target.getOwner().getName()).matches()
        || target.getOwner().isAnnotatedWith(annotation)
        || target.isAnnotatedWith(annotation);
  }

  /** The first package may depend on no Herald packages other than the listed ones and common. */
  private static ArchRule only(String user, String... used) {
    String[] allowed = Arrays.copyOf(used, used.length + 2);
    allowed[used.length] = user;
    allowed[used.length + 1] = COMMON;
    return classes()
        .that()
        .resideInAPackage(user)
        .should()
        .onlyDependOnClassesThat(
            not(resideInAPackage("io.herald..")).or(resideInAnyPackage(allowed)));
  }
}
