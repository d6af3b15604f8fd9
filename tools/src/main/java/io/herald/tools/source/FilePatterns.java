package io.herald.tools.source;

import io.herald.tools.pipe.PartOptions;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.FileSystems;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds files by shell patterns: {@code *} and {@code ?} within a name, {@code **} for any number
 * of directories, {@code [abc]}, {@code {a,b}}.
 */
final class FilePatterns {
  private static final Pattern MAGIC = Pattern.compile("[*?\\[{]");
  private static final Pattern SEPARATOR = Pattern.compile("(?<!\\\\),+ *(?![^{\\[]*[}\\]])");
  private static final String ANY_DIRECTORIES = "/**/";

  /** Each {@code **} doubles the number of matchers. */
  private static final int VARIANTS_MAX = 256;

  private final List<Glob> globs;
  private final List<PathMatcher> excluded = new ArrayList<>();

  /**
   * Parses patterns.
   *
   * @param excludes patterns of files to exclude; a pattern without a slash is matched against the
   *     file name
   * @param own this program's files, which are also excluded
   * @throws IllegalArgumentException if a pattern is invalid
   */
  FilePatterns(List<String> patterns, List<String> excludes, List<Path> own) {
    globs = patterns.stream().map(Glob::new).toList();
    for (String exclude : excludes.stream().flatMap(FilePatterns::readings).toList()) {
      boolean isAnywhere = !exclude.contains("/") || exclude.startsWith("**/");
      excluded.add(matcher(isAnywhere ? ANY_DIRECTORIES + exclude : absolute(Path.of(exclude))));
    }
    own.forEach(file -> excluded.add(file.toAbsolutePath().normalize()::equals));
  }

  /** {@code a,b} may be one name or two, and shipping either could leak it. */
  private static Stream<String> readings(String exclude) {
    return Stream.concat(Stream.of(exclude), SEPARATOR.splitAsStream(exclude)).distinct();
  }

  private static String absolute(Path path) {
    return path.toAbsolutePath().normalize().toString();
  }

  private static PathMatcher matcher(String glob) {
    // Further stars match nothing more, but each multiplies the time of a failed match.
    List<PathMatcher> variants =
        variants(glob.replaceAll("(?<!\\\\)\\*{3,}", "**")).stream()
            .map(each -> FileSystems.getDefault().getPathMatcher("glob:" + each))
            .toList();
    return variants.size() == 1 ? variants.get(0) : path -> isAny(variants, path);
  }

  /** In Java, {@code **} between slashes needs at least one directory; in shells it does not. */
  private static List<String> variants(String glob) {
    int at = glob.indexOf(ANY_DIRECTORIES);
    if (at < 0) {
      return List.of(glob);
    }
    List<String> variants = new ArrayList<>();
    for (String rest : variants(glob.substring(at + ANY_DIRECTORIES.length() - 1))) {
      variants.add(glob.substring(0, at) + rest);
      variants.add(glob.substring(0, at) + "/**" + rest);
    }
    PartOptions.require(variants.size() <= VARIANTS_MAX, "a pattern may contain ** up to 8 times");
    return variants;
  }

  private static boolean isAny(List<PathMatcher> matchers, Path path) {
    for (PathMatcher matcher : matchers) {
      if (matcher.matches(path)) {
        return true;
      }
    }
    return false;
  }

  boolean isExcluded(Path file) {
    return isAny(excluded, file);
  }

  /**
   * The regular files that currently match, by key.
   *
   * @param problems receives a message for each match that cannot be read
   */
  Map<String, ExistingFile> find(Consumer<String> problems) throws IOException {
    Map<String, ExistingFile> matching = new LinkedHashMap<>();
    for (Glob glob : globs) {
      Search search = new Search(glob, matching, problems);
      Files.walkFileTree(glob.start, EnumSet.of(FileVisitOption.FOLLOW_LINKS), glob.depth, search);
      if (!search.hasFound) {
        problems.accept("no file matches " + glob.whole + "; waiting for one");
      }
    }
    return matching;
  }

  private final class Search extends SimpleFileVisitor<Path> {
    private final Glob glob;
    private final Map<String, ExistingFile> matching;
    private final Consumer<String> problems;
    private boolean hasFound;

    Search(Glob glob, Map<String, ExistingFile> matching, Consumer<String> problems) {
      this.glob = glob;
      this.matching = matching;
      this.problems = problems;
    }

    @Override
    public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
      return glob.leadsThrough(directory) ? FileVisitResult.CONTINUE : FileVisitResult.SKIP_SUBTREE;
    }

    @Override
    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
      if (attributes.isDirectory() || !glob.matcher.matches(file) || isExcluded(file)) {
        return FileVisitResult.CONTINUE;
      }
      hasFound = true;
      if (attributes.isSymbolicLink()) {
        problems.accept("skipping " + file + ": its target is missing or not accessible");
      } else if (!attributes.isRegularFile()) {
        problems.accept("skipping " + file + ": not a regular file; use 'from stdin' for a FIFO");
      } else if (RotatedName.isUnreadable(file.toString())) {
        problems.accept("skipping " + file + ": .gz is the only supported compression format");
      } else {
        ExistingFile found = ExistingFile.of(file, attributes);
        matching.putIfAbsent(found.key(), found);
      }
      return FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult visitFileFailed(Path file, IOException e) {
      boolean isHarmless = e instanceof NoSuchFileException || e instanceof FileSystemLoopException;
      boolean isWanted =
          (glob.matcher.matches(file) || glob.leadsThrough(file))
              && !isExcluded(file)
              && !isExcluded(file.resolve("*"));
      if (!isHarmless && isWanted) {
        problems.accept(cannotRead(file, e));
      }
      return FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult postVisitDirectory(Path directory, IOException e) {
      return e == null ? FileVisitResult.CONTINUE : visitFileFailed(directory, e);
    }
  }

  static String cannotRead(Path path, IOException e) {
    String reason = e instanceof AccessDeniedException ? "permission denied" : e.toString();
    return "cannot read " + path + "; retrying: " + reason;
  }

  private static final class Glob {
    private final Path whole;
    private final Path start;
    private final int depth;
    private final PathMatcher matcher;
    private final List<PathMatcher> directories = new ArrayList<>(); // for each level below start

    Glob(String pattern) {
      whole = Path.of(pattern).toAbsolutePath().normalize();
      Path fixed = whole.getRoot();
      for (Path name : whole) {
        if (MAGIC.matcher(name.toString()).find()) {
          break;
        }
        fixed = fixed.resolve(name);
      }
      start = fixed;
      depth =
          whole.toString().contains("**")
              ? Integer.MAX_VALUE
              : whole.getNameCount() - fixed.getNameCount();
      matcher =
          depth == 0 ? whole::equals : matcher(whole.toString()); // a plain name is not a glob
      for (int i = start.getNameCount(); i < whole.getNameCount() - 1; i++) {
        String name = whole.getName(i).toString();
        if (name.contains("**") || (name.contains("{") && !name.contains("}"))) {
          break; // from here on, one pattern element may match several levels
        }
        directories.add(matcher(name));
      }
    }

    /** Whether a directory can contain matches, given that its parent can. */
    boolean leadsThrough(Path directory) {
      int level = directory.getNameCount() - start.getNameCount();
      return level < depth
          && (level == 0
              || level > directories.size()
              || directories.get(level - 1).matches(directory.getFileName()));
    }
  }
}
