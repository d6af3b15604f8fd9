package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.IdentifierTree;
import com.sun.source.tree.MemberSelectTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.SourcePositions;
import com.sun.source.util.TreeScanner;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Enforces the rules of CONTRIBUTING.md that only the source files of the main code can show. */
class SourceRulesTest {
  /** From the opening brace to the closing one, including comments and blank lines. */
  private static final int METHOD_LINES_MAX = 40;

  /** The exceptions. Each is a flat list of cases, which would be harder to read in pieces. */
  private static final Set<String> LONG_METHODS = Set.of();

  /** The most files of a package that may depend on each other in a cycle. */
  private static final int CYCLE_FILES_MAX = 8;

  /** The packages with larger cycles, and their sizes. Lower these numbers, but raise none. */
  private static final Map<String, Integer> LARGE_CYCLES =
      Map.of(
          "io.herald.broker.channel",
          19,
          "io.herald.broker.delivery",
          17,
          "io.herald.broker.request",
          11,
          "io.herald.client",
          11,
          "io.herald.config",
          13,
          "io.herald.http.server",
          10,
          "io.herald.persistence.journal",
          39,
          "io.herald.persistence.replicated.replica",
          11);

  private static final String PARTITION = "io.herald.broker.partition";

  private static final Pattern MODULE = Pattern.compile("<module>(.+)</module>");

  /** Matches the top-level class in the name of an import. */
  private static final Pattern HERALD_CLASS = Pattern.compile("io\\.herald(\\.[a-z]\\w*)*\\.\\w+");

  /** The number of lines, by {@code File.method}. */
  private static final Map<String, Long> longMethods = new TreeMap<>();

  /** The top-level classes that each top-level class imports. */
  private static final Map<String, List<String>> imports = new HashMap<>();

  /** The top-level classes that the code of each one names, in any package. */
  private static final Map<String, Set<String>> uses = new HashMap<>();

  /** The packages that have a part of a partition. */
  private static final Set<String> features = new HashSet<>();

  @BeforeAll
  static void parse() throws IOException {
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, UTF_8)) {
      var sources = files.getJavaFileObjectsFromPaths(sources());
      var task = (JavacTask) compiler.getTask(null, files, null, null, null, sources);
      SourcePositions positions = Trees.instance(task).getSourcePositions();
      for (CompilationUnitTree unit : task.parse()) {
        String file = Path.of(unit.getSourceFile().toUri()).getFileName().toString();
        String name = file.replace(".java", "");
        measureMethods(name, unit, positions);
        collectImports(unit.getPackageName() + "." + name, unit);
        collectUses(unit.getPackageName() + "." + name, unit);
      }
    }
    uses.values().forEach(used -> used.retainAll(uses.keySet()));
  }

  @Test
  void methodsAreShort() {
    assertThat(longMethods.keySet()).as("%s", longMethods).isEqualTo(LONG_METHODS);
  }

  @Test
  void importsFormNoCycle() {
    assertThat(imports).hasSizeGreaterThan(500);
    assertThat(imports.keySet().stream().filter(SourceRulesTest::importsItself)).isEmpty();
  }

  @Test
  void cyclesInsidePackagesDoNotGrow() {
    Map<String, Set<String>> reached = new HashMap<>();
    uses.keySet().forEach(file -> reached.put(file, reachedFrom(file, uses)));
    Set<String> tooLarge = new HashSet<>();
    reached.forEach(
        (file, others) -> {
          var cycle =
              others.stream().filter(each -> reached.get(each).contains(file)).sorted().toList();
          if (cycle.size() > LARGE_CYCLES.getOrDefault(packageOf(file), CYCLE_FILES_MAX)) {
            String name = packageOf(file);
            tooLarge.add(
                name + ", " + cycle.size() + ": " + cycle.toString().replace(name + ".", ""));
          }
        });
    assertThat(tooLarge).isEmpty();
  }

  /** So the broker compiles without a feature's package, except for that list. */
  @Test
  void inTheBrokerOnlyTheListOfPartsNamesAFeature() {
    assertThat(features).contains("io.herald.broker.schedule");
    for (String feature : features) {
      assertThat(uses.keySet())
          .as("the users of " + feature)
          .filteredOn(file -> isIn("io.herald.broker", file) && !isIn(feature, file))
          .filteredOn(file -> uses.get(file).stream().anyMatch(used -> isIn(feature, used)))
          .containsExactly(PARTITION + ".PartitionParts");
    }
  }

  @Test
  void aFeatureUsesItsPartitionOnlyThroughTheHost() {
    assertThat(uses.keySet())
        .filteredOn(file -> features.stream().anyMatch(feature -> isIn(feature, file)))
        .isNotEmpty()
        .allSatisfy(file -> assertThat(uses.get(file)).noneMatch(used -> isIn(PARTITION, used)));
  }

  private static boolean isIn(String outerPackage, String file) {
    return file.startsWith(outerPackage + ".");
  }

  private static String packageOf(String file) {
    return file.substring(0, file.lastIndexOf('.'));
  }

  /** Unlike the class files, the source also shows the use of a constant. */
  private static void collectUses(String file, CompilationUnitTree unit) {
    Set<String> used = new HashSet<>(imports.get(file));
    Set<String> hidden = new HashSet<>(); // names that do not mean the class of this package
    unit.getImports()
        .forEach(
            it ->
                hidden.add(
                    ((MemberSelectTree) it.getQualifiedIdentifier()).getIdentifier().toString()));
    Set<String> names = new HashSet<>();
    new TreeScanner<Void, Void>() {
      @Override
      public Void visitIdentifier(IdentifierTree name, Void unused) {
        names.add(name.toString());
        return null;
      }

      @Override
      public Void visitMemberSelect(MemberSelectTree name, Void unused) {
        if (name.getExpression() instanceof MemberSelectTree) {
          used.add(name.toString());
        }
        return super.visitMemberSelect(name, unused);
      }

      @Override
      public Void visitClass(ClassTree type, Void unused) {
        hidden.add(type.getSimpleName().toString());
        if (type.getImplementsClause().stream()
            .anyMatch(it -> it.toString().equals("PartitionPart"))) {
          features.add(packageOf(file));
        }
        return super.visitClass(type, unused);
      }
    }.scan(unit.getTypeDecls(), null);
    names.removeAll(hidden);
    names.forEach(name -> used.add(packageOf(file) + "." + name));
    uses.put(file, used);
  }

  private static List<Path> sources() throws IOException {
    List<Path> sources = new ArrayList<>();
    for (var module : MODULE.matcher(Files.readString(Path.of("../pom.xml"))).results().toList()) {
      Path root = Path.of("..", module.group(1), "src/main/java");
      if (Files.isDirectory(root)) {
        try (Stream<Path> files = Files.walk(root)) {
          files.filter(file -> file.toString().endsWith(".java")).forEach(sources::add);
        }
      }
    }
    return sources;
  }

  private static void measureMethods(String file, CompilationUnitTree unit, SourcePositions at) {
    new TreeScanner<Void, Void>() {
      @Override
      public Void visitMethod(MethodTree method, Void unused) {
        if (method.getBody() != null) {
          long first = unit.getLineMap().getLineNumber(at.getStartPosition(unit, method.getBody()));
          long last = unit.getLineMap().getLineNumber(at.getEndPosition(unit, method.getBody()));
          if (last - first + 1 > METHOD_LINES_MAX) {
            longMethods.put(file + "." + method.getName(), last - first + 1);
          }
        }
        return super.visitMethod(method, unused);
      }
    }.scan(unit, null);
  }

  private static void collectImports(String importer, CompilationUnitTree unit) {
    imports.put(
        importer,
        unit.getImports().stream()
            .flatMap(line -> HERALD_CLASS.matcher(line.toString()).results())
            .map(match -> match.group())
            .filter(imported -> !imported.equals(importer))
            .toList());
  }

  private static boolean importsItself(String start) {
    return reachedFrom(start, imports).contains(start);
  }

  private static Set<String> reachedFrom(
      String start, Map<String, ? extends Collection<String>> edges) {
    Set<String> reached = new HashSet<>();
    Deque<String> next = new ArrayDeque<>(edges.get(start));
    while (!next.isEmpty()) {
      String each = next.pop();
      if (reached.add(each) && edges.containsKey(each)) {
        next.addAll(edges.get(each));
      }
    }
    return reached;
  }
}
