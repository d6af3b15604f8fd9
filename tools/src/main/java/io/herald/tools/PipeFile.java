package io.herald.tools;

import io.herald.common.http.HttpUrl;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.TextFile;
import io.herald.common.tls.CertificateExpiry;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Output.Reopening;
import io.herald.tools.pipe.Pipe;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/**
 * A file with one {@link PipeText} per line, quoted as for {@link ShellWords}. When it changes, new
 * pipes start, removed ones stop, and the others keep running.
 */
final class PipeFile {
  private static final Logger LOG = LoggerFactory.getLogger(PipeFile.class);

  private static final Pattern URL = Pattern.compile("(?i)https?://.*");
  private static final Pattern SECRET_OPTION = Pattern.compile("--(user|api-key|header|kafka-opt)");
  private static final Pattern SECRET_VALUE =
      Pattern.compile("(" + SECRET_OPTION + "=|auth_secret,)(?!@).*");

  /**
   * How long to wait for a removed pipe to stop, because its replacement may need its port or
   * positions file.
   */
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  private static final int BYTES_MAX = 1 << 20;

  private final CommandLine command;
  private final Function<List<String>, PipeText> parser;
  private final Path path;
  private final long pauseNanos;
  private final Map<List<String>, Running> running = new LinkedHashMap<>(); // guarded by this
  private final Map<Pipe, Thread> ending = new LinkedHashMap<>(); // guarded by this
  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));
  private String lastText; // null = not read yet
  private Pipe.Stats ended = Pipe.Stats.NONE; // guarded by this

  private static final class Running {
    private Output output; // null before its first start
    private Pipe pipe; // null if it could not start, or has failed
    private long retryAt = System.nanoTime();
    private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));

    private boolean hasFailed() {
      return pipe != null && pipe.ended().toCompletableFuture().isCompletedExceptionally();
    }
  }

  /** {@code pause} is the delay before a failed pipe is restarted. */
  PipeFile(CommandLine command, Path path, Duration pause) {
    this(command, path, pause, words -> PipeText.parse(command, words));
  }

  PipeFile(
      CommandLine command, Path path, Duration pause, Function<List<String>, PipeText> parser) {
    this.command = command;
    this.parser = parser;
    this.path = path;
    this.pauseNanos = pause.toNanos();
  }

  /**
   * Starts and stops pipes when the file changes. Call it every second.
   *
   * @throws ParameterException if the file is invalid at startup; later errors are only logged
   */
  void follow() throws InterruptedException {
    boolean isFirst = lastText == null;
    try {
      String text = TextFile.read(path, BYTES_MAX);
      if (!text.equals(lastText)) {
        lastText = text;
        change(text);
      }
    } catch (IOException e) {
      if (isFirst) {
        throw new ParameterException(command, e.getMessage(), e);
      }
      if (warnings.allows(System.nanoTime())) {
        LOG.warn("{}; keeping the current pipes", e.getMessage());
      }
    } catch (ParameterException e) {
      if (isFirst) {
        throw e;
      }
      LOG.error("{}; keeping the current pipes", e.getMessage());
    }
    List<List<String>> idle = idle();
    if (!idle.isEmpty()) {
      awaitEnd(TIMEOUT);
      idle.forEach(line -> start(line));
    }
  }

  /** Changes nothing if any line is invalid. */
  private void change(String text) {
    List<ShellWords.Line> lines;
    try {
      lines = ShellWords.lines(text);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command, path + ":" + e.getMessage(), e);
    }
    Set<List<String>> wanted = new LinkedHashSet<>();
    for (ShellWords.Line line : lines) {
      if (wanted.add(line.words())) {
        check(line);
      }
    }
    for (String input : shared(wanted)) {
      LOG.warn(
          "several pipes use the same topic and channel (\"{}\"), so each gets only some of the"
              + " messages; to get all of them, give each pipe its own --channel",
          input);
    }
    synchronized (this) {
      for (List<String> line : List.copyOf(running.keySet())) {
        if (!wanted.contains(line)) {
          LOG.info("ending: {}", shown(line));
          end(running.remove(line));
        }
      }
      wanted.forEach(line -> running.computeIfAbsent(line, any -> new Running()));
    }
  }

  /** Topics that several pipes consume through the same channel, as written in the lines. */
  static Set<String> shared(Collection<List<String>> lines) {
    Set<List<String>> inputs = new HashSet<>();
    return lines.stream()
        .map(
            line ->
                line.stream()
                    .takeWhile(word -> !word.equals("then") && !word.equals("to"))
                    .toList())
        .filter(input -> input.get(1).equals("topic") && !inputs.add(input))
        .map(PipeFile::shown)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private void check(ShellWords.Line line) {
    try {
      parser.apply(line.words()).check();
    } catch (Exception e) {
      String problem = path + ":" + line.number() + ": " + PipeRun.explained(e);
      throw new ParameterException(command, problem, e);
    }
  }

  /** Lines whose pipes are due to be started or restarted. */
  private synchronized List<List<String>> idle() {
    long now = System.nanoTime();
    List<List<String>> idle = new ArrayList<>();
    running.forEach(
        (line, each) -> {
          if (each.hasFailed()) {
            end(each); // logs the reason
          }
          if (each.pipe == null && now - each.retryAt >= 0) {
            idle.add(line);
          }
        });
    return idle;
  }

  private void start(List<String> line) {
    boolean isAlone;
    Running each;
    synchronized (this) {
      isAlone = ending.isEmpty();
      each = running.get(line);
    }
    each.retryAt = System.nanoTime() + pauseNanos;
    try {
      PipeText text = parser.apply(line); // parsed components cannot be reused
      Pipe pipe = Pipe.start(text.input(), text.steps(), text.output());
      synchronized (this) {
        each.output = text.output();
        each.pipe = pipe;
      }
      LOG.info("started: {}", shown(line));
    } catch (Exception e) {
      if (!isAlone) {
        // It may need a port or file that a stopping pipe still uses.
        each.retryAt = System.nanoTime();
      }
      if (each.warnings.allows(System.nanoTime())) {
        LOG.error("cannot start a pipe; retrying: {}: {}", shown(line), PipeRun.explained(e));
      }
    }
  }

  /** The line without secrets, for the log. */
  static String shown(List<String> words) {
    StringBuilder shown = new StringBuilder();
    boolean isSecret = false;
    for (String word : words) {
      shown.append(shown.isEmpty() ? "" : " ");
      String masked =
          URL.matcher(word)
              .replaceFirst(url -> Matcher.quoteReplacement(HttpUrl.shown(url.group())));
      shown.append(isSecret ? "***" : SECRET_VALUE.matcher(masked).replaceFirst("$1***"));
      isSecret = SECRET_OPTION.matcher(word).matches();
    }
    return shown.toString();
  }

  private synchronized void end(Running each) {
    Pipe pipe = each.pipe;
    each.pipe = null;
    if (pipe != null) {
      Thread thread = new Thread(() -> end(pipe), "herald-pipe-end"); // may take a while
      ending.put(pipe, thread);
      thread.start();
    }
  }

  private void end(Pipe pipe) {
    pipe.close();
    synchronized (this) {
      ending.remove(pipe);
      ended = ended.plus(pipe.stats());
    }
  }

  private void awaitEnd(Duration limit) throws InterruptedException {
    List<Thread> threads;
    synchronized (this) {
      threads = List.copyOf(ending.values());
    }
    long deadline = System.nanoTime() + limit.toNanos();
    for (Thread thread : threads) {
      thread.join(Math.max(1, (deadline - System.nanoTime()) / 1_000_000));
    }
  }

  /** The sum over all pipes, including those that have ended. */
  synchronized Pipe.Stats stats() {
    Pipe.Stats sum = ended;
    for (Pipe each : ending.keySet()) {
      sum = sum.plus(each.stats());
    }
    for (Running each : running.values()) {
      sum = each.pipe == null ? sum : sum.plus(each.pipe.stats());
    }
    return sum;
  }

  /** When the certificates of the running pipes expire. */
  synchronized List<CertificateExpiry> certificates() {
    return running.values().stream()
        .filter(each -> each.pipe != null)
        .flatMap(each -> each.pipe.certificates().stream())
        .toList();
  }

  /** Reopens the output files after external rotation. */
  synchronized void reopen() {
    for (Running each : running.values()) {
      if (each.output instanceof Reopening files) {
        files.reopen();
      }
    }
  }

  public void close() throws InterruptedException {
    synchronized (this) {
      running.values().forEach(this::end);
    }
    awaitEnd(Duration.ofDays(1)); // each pipe has its own timeout
  }
}
