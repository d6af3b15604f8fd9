package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.tree.CompilationUnitTree;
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

  private static final Pattern MODULE = Pattern.compile("<module>(.+)</module>");

  /** Matches the top-level class in the name of an import. */
  private static final Pattern HERALD_CLASS = Pattern.compile("io\\.herald(\\.[a-z]\\w*)*\\.\\w+");

  /** The number of lines, by {@code File.method}. */
  private static final Map<String, Long> longMethods = new TreeMap<>();

  /** The top-level classes that each top-level class imports. */
  private static final Map<String, List<String>> imports = new HashMap<>();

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
      }
    }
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
    Set<String> reached = new HashSet<>();
    Deque<String> next = new ArrayDeque<>(imports.get(start));
    while (!next.isEmpty()) {
      String imported = next.pop();
      if (reached.add(imported)) {
        next.addAll(imports.getOrDefault(imported, List.of()));
      }
    }
    return reached.contains(start);
  }
}
