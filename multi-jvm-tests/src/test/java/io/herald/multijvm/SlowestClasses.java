package io.herald.multijvm;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamReader;

/**
 * Prints which test classes of all modules took longest, so that the build stays fast. Maven runs
 * it after the tests of this module, which is the last one.
 */
public final class SlowestClasses {
  private static final int SHOWN = 10;

  /** The depth of {@code MODULE/target/surefire-reports/TEST-NAME.xml} in the repository. */
  private static final int REPORT_DEPTH = 4;

  private record Report(String name, double seconds) {}

  private SlowestClasses() {}

  /**
   * Reads Surefire's reports.
   *
   * @param args the directory of the repository
   */
  public static void main(String[] args) throws IOException {
    List<Report> reports;
    try (Stream<Path> files = Files.walk(Path.of(args[0]), REPORT_DEPTH)) {
      reports = files.filter(SlowestClasses::isReport).map(SlowestClasses::read).toList();
    }
    System.out.println("The slowest of " + reports.size() + " test classes, in seconds:");
    reports.stream()
        .sorted(Comparator.comparingDouble(Report::seconds).reversed())
        .limit(SHOWN)
        .forEach(each -> System.out.printf("%7.1f  %s%n", each.seconds, each.name));
  }

  private static boolean isReport(Path file) {
    return file.getParent().endsWith("target/surefire-reports")
        && file.getFileName().toString().startsWith("TEST-");
  }

  private static Report read(Path file) {
    try (InputStream in = Files.newInputStream(file)) {
      XMLStreamReader xml = XMLInputFactory.newDefaultFactory().createXMLStreamReader(in);
      xml.nextTag();
      String seconds = xml.getAttributeValue(null, "time").replace(",", "");
      return new Report(xml.getAttributeValue(null, "name"), Double.parseDouble(seconds));
    } catch (IOException | XMLStreamException e) {
      return new Report(file + " cannot be read: " + e, 0);
    }
  }
}
