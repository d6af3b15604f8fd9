package io.herald.tools.source;

import io.herald.protocol.name.TopicName;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Timer;
import java.util.TimerTask;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/**
 * Turns each line of standard input into a message. The pipe ends at end of input, and fails if a
 * line is lost.
 */
@Command(name = "stdin", description = "Read messages from standard input, one per line.")
public final class StdinInput implements Input {
  private static final Logger LOG = LoggerFactory.getLogger(StdinInput.class);
  private static final int READ_BYTES = 64 << 10;

  private final InputStream in;

  @Mixin private LineOptions options;

  @Option(
      names = "--topic",
      paramLabel = "TOPIC",
      defaultValue = "stdin",
      description = "Topic of the messages (default: ${DEFAULT-VALUE}).")
  private String topic;

  @Option(
      names = "--delimiter",
      paramLabel = "BYTE",
      defaultValue = "\\n",
      converter = Delimiter.class,
      description = "Character that ends a line: \\n, \\r, \\t or \\0 (default: \\n).")
  private byte delimiter;

  @Mixin private RecordOptions records;

  private LineIntake intake;
  private RecordJoiner joiner; // null if each line is a message
  private final List<Item> items = new ArrayList<>(); // guarded by this, as is the joiner
  private volatile long lastReadNanos;

  public StdinInput() {
    this(new FileInputStream(FileDescriptor.in));
  }

  public StdinInput(InputStream in) {
    this.in = in;
  }

  @Override
  public void check() {
    PartOptions.require(TopicName.isValid(topic), "--topic " + topic + " is invalid");
  }

  @Override
  public void start(Feed feed) throws IOException {
    intake = new LineIntake("standard input", options, feed);
    Thread thread = new Thread(() -> run(feed), "herald-stdin");
    thread.setDaemon(true); // a read cannot be interrupted
    thread.start();
  }

  private void run(Feed feed) {
    LineBuffer buffer = options.buffer();
    LineBuffer texts = options.buffer();
    LineSplitter splitter = new LineSplitter(new byte[] {delimiter}, buffer, 0);
    joiner = records.joiner(texts);
    Timer timer = joiner == null ? null : endQuietRecords();
    try {
      byte[] bytes = new byte[READ_BYTES];
      int count;
      while (intake.awaitRoom() && (count = in.read(bytes)) >= 0) {
        int length = count;
        lastReadNanos = System.nanoTime();
        offer(() -> splitter.add(bytes, length, this::addLine));
      }
      offer(() -> splitter.end(this::addLine));
    } catch (IOException e) {
      feed.fail(new IOException("standard input cannot be read: " + e.getMessage(), e));
    } catch (RuntimeException | Error e) { // otherwise the pipe would wait forever
      feed.fail(new IOException("stopped reading standard input: " + e, e));
    } catch (InterruptedException e) {
      LOG.debug("interrupted while reading standard input");
    }
    if (timer != null) {
      timer.cancel();
      offer(() -> joiner.end(this::addRecord));
    }
    long tooLong = buffer.takeTooLong() + texts.takeTooLong();
    if (tooLong > 0) {
      feed.fail(new IOException(tooLong + " lines were longer than --max-line"));
    }
    feed.complete();
  }

  /** Uses a timer, because the reader thread is blocked waiting for the next line. */
  private Timer endQuietRecords() {
    long timeout = records.timeout().toMillis();
    Timer timer = new Timer("herald-stdin-records", true);
    timer.schedule(
        new TimerTask() {
          @Override
          public void run() {
            offer(StdinInput.this::endQuietRecord);
          }
        },
        timeout,
        Math.max(1, timeout / 4));
    return timer;
  }

  private void endQuietRecord() {
    if (System.nanoTime() - lastReadNanos > records.timeout().toNanos()) {
      joiner.end(this::addRecord);
    }
  }

  private void addLine(long from, long next, byte[] line) {
    if (joiner == null) {
      addRecord(from, next, line);
    } else {
      joiner.add(from, next, line, this::addRecord);
    }
  }

  private void addRecord(long from, long next, byte[] record) {
    if (record != null) {
      items.add(intake.item(topic, record));
    }
  }

  private synchronized void offer(Runnable reading) {
    reading.run();
    intake.drain(items);
  }

  @Override
  public void close(Duration timeout) {
    if (intake != null) {
      intake.close(timeout);
    }
  }

  /**
   * Parses a single byte, given literally or as {@code \n}, {@code \r}, {@code \t} or {@code \0}.
   */
  static final class Delimiter implements ITypeConverter<Byte> {
    @Override
    public Byte convert(String text) {
      byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
      if (bytes.length == 1) {
        return bytes[0];
      }
      return switch (text) {
        case "\\n" -> (byte) '\n';
        case "\\r" -> (byte) '\r';
        case "\\t" -> (byte) '\t';
        case "\\0" -> (byte) 0;
        default ->
            throw new TypeConversionException("a delimiter must be a single byte, not " + text);
      };
    }
  }
}
