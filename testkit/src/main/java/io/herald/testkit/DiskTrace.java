package io.herald.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import jdk.jfr.Event;
import jdk.jfr.Name;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordingFile;

/**
 * Records the real writes and fsyncs of this JVM with Flight Recorder, including those of
 * libraries. A test that uses it should be {@code @Isolated}, because it would record all other
 * tests too.
 *
 * <p>Java 25 does not report positional writes, which the embedded store uses.
 */
public final class DiskTrace implements AutoCloseable {
  private static final String WRITE = "jdk.FileWrite";
  private static final String FSYNC = "jdk.FileForce";

  private static final String MARK = "herald.TraceMark";

  @Name(MARK)
  private static final class Mark extends Event {}

  private final Recording recording = new Recording();

  /** Starts to record. */
  public DiskTrace() {
    for (String event : List.of(WRITE, FSYNC)) {
      recording.enable(event).withoutThreshold().withoutStackTrace();
    }
    recording.enable(Mark.class);
    recording.start();
    new Mark().commit(); // the first one is slow
  }

  /** Returns what had completed when this method was called. */
  public Completed completed() throws IOException {
    new Mark().commit();
    Path file = Files.createTempFile("herald-trace", ".jfr");
    try {
      recording.dump(file);
      List<RecordedEvent> all = RecordingFile.readAllEvents(file);
      long now =
          all.stream().filter(e -> is(e, MARK)).mapToLong(DiskTrace::end).max().orElseThrow();
      return new Completed(
          all.stream()
              .filter(event -> end(event) <= now)
              .sorted(Comparator.comparingLong(DiskTrace::end))
              .toList());
    } finally {
      Files.delete(file);
    }
  }

  private static boolean is(RecordedEvent event, String type) {
    return event.getEventType().getName().equals(type);
  }

  /** In monotonic ticks, which are not affected by the wall clock. */
  private static long end(RecordedEvent event) {
    return event.getLong("startTime") + (is(event, MARK) ? 0 : event.getLong("duration"));
  }

  @Override
  public void close() {
    recording.close();
  }

  /** Events in the order in which they completed. */
  public record Completed(List<RecordedEvent> events) {
    /** The writes and fsyncs of a directory, which is named {@code /}, and of all files below. */
    public Operations in(Path directory) {
      return new Operations(
          events.stream()
              .filter(event -> is(event, WRITE) || is(event, FSYNC))
              .flatMap(event -> operation(event, directory))
              .toList());
    }

    private static Stream<Operation> operation(RecordedEvent event, Path directory) {
      String verb = is(event, FSYNC) ? "fsync /" : "write /";
      return Stream.ofNullable(event.getString("path"))
          .map(Path::of)
          .filter(path -> path.startsWith(directory))
          .map(path -> verb + directory.relativize(path))
          .map(text -> new Operation(thread(event), text));
    }

    /** Flight Recorder sometimes does not know an event's thread; the result is then -1. */
    private static long thread(RecordedEvent event) {
      return event.getThread() == null ? -1 : event.getThread().getJavaThreadId();
    }
  }

  /** A write or fsync, with a text such as {@code fsync /commit}. */
  public record Operation(long thread, String text) {}

  /** Operations in the order in which they completed. Their texts are matched with regexes. */
  public record Operations(List<Operation> all) {
    /** Whether these operations occurred in this order, possibly with others between them. */
    public boolean has(String... regexes) {
      int found = 0;
      for (Operation each : all) {
        found += found < regexes.length && each.text().matches(regexes[found]) ? 1 : 0;
      }
      return found == regexes.length;
    }

    /** Like {@link #has}, but one thread must have performed all of them. */
    public boolean hasInOneThread(String... regexes) {
      return all.stream().collect(Collectors.groupingBy(Operation::thread)).values().stream()
          .anyMatch(own -> new Operations(own).has(regexes));
    }

    /** The operations that followed the first match. */
    public Operations after(String regex) {
      return new Operations(
          all.stream().dropWhile(each -> !each.text().matches(regex)).skip(1).toList());
    }
  }
}
