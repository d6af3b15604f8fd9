package io.herald.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import java.io.FileNotFoundException;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.UniqueId;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/**
 * Redirects standard output and error to the file {@code -Dherald.test-output}, and shows a test's
 * part only if it fails. Does nothing without that property, as in an IDE.
 *
 * <p>Test classes run in parallel, so only the output of a test's own thread can be attributed to
 * it. That output includes its seed, and is kept apart so that other logs cannot displace it.
 */
public final class TestOutput implements TestExecutionListener {
  private static final String FILE = System.getProperty("herald.test-output", "");

  /**
   * Initialized by the first test, after Surefire has installed its own streams. It is never
   * undone, because servers also log while the JVM exits.
   */
  private static final class Redirect {
    static final PrintStream CONSOLE = System.out;
    static final Capture CAPTURE = FILE.isEmpty() ? null : install();

    private Redirect() {}
  }

  private static Capture install() {
    try {
      // Unlike a channel, this stream stays open if a writing thread is interrupted.
      Capture capture = new Capture(new FileOutputStream(FILE));
      PrintStream stream = new PrintStream(capture, true, UTF_8);
      System.setOut(stream);
      System.setErr(stream);
      return capture;
    } catch (FileNotFoundException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void executionStarted(TestIdentifier test) {
    if (Redirect.CAPTURE != null && test.getParentId().isPresent()) { // not the whole engine
      Redirect.CAPTURE.started(test.getUniqueIdObject());
    }
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    if (Redirect.CAPTURE == null || test.getParentId().isEmpty()) {
      return;
    }
    UniqueId id = test.getUniqueIdObject();
    if (result.getStatus() == TestExecutionResult.Status.FAILED) {
      StringWriter trace = new StringWriter();
      result.getThrowable().ifPresent(thrown -> thrown.printStackTrace(new PrintWriter(trace)));
      Redirect.CONSOLE.println(
          "==== Failed: %s%n%s%s%n==== The complete output is in %s"
              .formatted(id, trace, Redirect.CAPTURE.report(id), FILE));
    }
    if (test.isContainer() && result.getStatus() == TestExecutionResult.Status.ABORTED) {
      recordSkip(test.getLegacyReportingName() + ": " + result.getThrowable().orElseThrow());
    }
    Redirect.CAPTURE.finished(id);
  }

  /** Surefire does not report a class whose setup was aborted, but CI must know about each skip. */
  private static void recordSkip(String line) {
    try {
      Path reports = Files.createDirectories(Path.of("target", "surefire-reports"));
      Files.writeString(reports.resolve("skipped-classes.txt"), line + "\n", CREATE, APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Passes all output on, and keeps excerpts for the running tests and their classes. */
  static final class Capture extends OutputStream {
    private record Running(Thread thread, Excerpt own, Excerpt background) {}

    private final OutputStream all;
    private final Map<UniqueId, Running> running = new LinkedHashMap<>(); // outermost first

    Capture(OutputStream all) {
      this.all = all;
    }

    /** Must be called on the test's thread. */
    synchronized void started(UniqueId test) {
      running.put(test, new Running(Thread.currentThread(), new Excerpt(), new Excerpt()));
    }

    synchronized void finished(UniqueId test) {
      running.remove(test);
    }

    synchronized String report(UniqueId test) {
      StringBuilder text = new StringBuilder("---- Background threads, of all running tests:\n");
      text.append(running.get(test).background()).append("\n---- This test and its setup:\n");
      running.forEach((id, each) -> text.append(test.hasPrefix(id) ? each.own().toString() : ""));
      return text.toString();
    }

    @Override
    public void write(int oneByte) throws IOException {
      write(new byte[] {(byte) oneByte}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int from, int length) throws IOException {
      String text = new String(bytes, from, length, UTF_8);
      running.values().stream()
          .filter(each -> each.thread().equals(Thread.currentThread()))
          .reduce((outer, inner) -> inner)
          .ifPresentOrElse(
              test -> test.own().add(text),
              () -> running.values().forEach(each -> each.background().add(text)));
      all.write(bytes, from, length);
    }
  }

  /** The beginning and the end of a text. */
  private static final class Excerpt {
    private static final int HEAD_CHARS = 2_000;
    private static final int TAIL_CHARS = 16_000;

    private final StringBuilder text = new StringBuilder();

    void add(String more) {
      text.append(more);
      if (text.length() > HEAD_CHARS + 2 * TAIL_CHARS) {
        text.replace(HEAD_CHARS, text.length() - TAIL_CHARS, "\n[...]\n");
      }
    }

    @Override
    public String toString() {
      return text.toString();
    }
  }
}
