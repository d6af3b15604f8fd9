import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;

/**
 * Prints the slowest test classes and the skipped tests. Exits with 1 if a skip is not in {@code
 * .ci/skips}. The argument is a directory with Surefire's reports.
 */
public final class TestReport {
  private static final int SLOWEST = 10;

  private record Suite(String name, double seconds) {}

  private final List<Suite> suites = new ArrayList<>();

  /** Each is {@code Class#method: reason}, or {@code Class: reason} for a whole class. */
  private final List<String> skips = new ArrayList<>();

  public static void main(String[] args) throws Exception {
    TestReport report = new TestReport();
    try (Stream<Path> files = Files.walk(Path.of(args[0]))) {
      for (Path file : files.sorted().toList()) {
        if (file.toString().endsWith(".xml")) {
          report.read(file);
        } else if (file.endsWith("skipped-classes.txt")) { // see TestOutput
          report.skips.addAll(Files.readAllLines(file));
        }
      }
    }
    report.printSlowest();
    System.exit(report.printSkips() ? 0 : 1);
  }

  private void read(Path file) throws Exception {
    Element suite =
        DocumentBuilderFactory.newDefaultInstance()
            .newDocumentBuilder()
            .parse(file.toFile())
            .getDocumentElement();
    String seconds = suite.getAttribute("time").replace(",", "");
    suites.add(new Suite(suite.getAttribute("name"), Double.parseDouble(seconds)));
    NodeList skipped = suite.getElementsByTagName("skipped");
    for (int i = 0; i < skipped.getLength(); i++) {
      Element skip = (Element) skipped.item(i);
      Element test = (Element) skip.getParentNode();
      String text = skip.getAttribute("message") + skip.getTextContent();
      String reason = text.split("\n\\s*at ", 2)[0].strip().replaceAll("\\s+", " "); // one line
      skips.add(
          "%s#%s: %s".formatted(test.getAttribute("classname"), test.getAttribute("name"), reason));
    }
  }

  private void printSlowest() {
    System.out.println("The slowest of " + suites.size() + " test classes, in seconds:");
    suites.stream()
        .sorted(Comparator.comparingDouble(Suite::seconds).reversed())
        .limit(SLOWEST)
        .forEach(each -> System.out.printf("%7.1f  %s%n", each.seconds(), each.name()));
  }

  /** Returns whether all skips are listed. */
  private boolean printSkips() throws Exception {
    List<Pattern> listed =
        Files.readAllLines(Path.of(".ci/skips")).stream()
            .filter(line -> !line.isBlank() && !line.startsWith("#"))
            .map(Pattern::compile)
            .toList();
    boolean areAllListed = true;
    for (String skip : skips) {
      boolean isListed = listed.stream().anyMatch(each -> each.matcher(skip).find());
      System.out.println((isListed ? "Skipped: " : "Skipped, but not in .ci/skips: ") + skip);
      areAllListed &= isListed;
    }
    return areAllListed;
  }
}
