package io.herald.tools.source;

import io.herald.common.concurrent.DaemonThread;
import io.herald.protocol.name.TopicName;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Timer;
import java.util.TimerTask;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Turns each line of standard input into a message. The pipe ends at end of input, and fails if a
 * line is not stored, unless it is in the file that {@code --rejects} names.
 */
@Command(name = "stdin", description = "Read messages from standard input, one per line.")
public final class StdinInput implements Input {
  private static final Logger LOG = LoggerFactory.getLogger(StdinInput.class);
  private static final int READ_BYTES = 64 << 10;
  private static final long TIMER_MILLIS_MIN = 10;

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
      converter = PartOptions.Delimiter.class,
      description = {
        "Byte that ends a message, such as \\0 or \\n; all other bytes are kept.",
        "By default, the input is text whose lines end with LF or CRLF."
      })
  private Byte delimiter;

  @Mixin private RecordOptions records;

  private LineIntake intake;
  private LineReader reader; // null before the first bytes and after the last
  private final List<Item> items = new ArrayList<>(); // guarded by this, as is the reader
  private final Messages messages = new Messages();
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
    PartOptions.require(
        delimiter == null || !records.hasEncoding(), "use either --delimiter or --encoding");
  }

  @Override
  public void start(Feed feed) throws IOException {
    byte end = delimiter == null ? (byte) '\n' : delimiter;
    Path named = options.rejectsFile();
    var rejects =
        new Rejects(named, Rejects.defaultFile("stdin"), end, feed.concealment(), feed::fail);
    intake = new LineIntake("stdin", options, rejects, named == null, feed);
    new DaemonThread("herald-stdin").start(() -> run(feed)); // a read cannot be interrupted
  }

  private void run(Feed feed) {
    Timer timer = endQuietRecords();
    try {
      byte[] bytes = new byte[READ_BYTES];
      int count = Math.max(0, in.read(bytes));
      if (count > 0 && bytes[0] < 0) { // a byte order mark may arrive in parts
        count += in.readNBytes(bytes, count, Math.max(0, LineEncoding.MARK_BYTES - count));
      }
      LineEncoding encoding = begin(Arrays.copyOf(bytes, count));
      count = count == 0 ? 0 : encoding.read(in, bytes, count);
      while (count > 0) {
        int length = count;
        lastReadNanos = System.nanoTime();
        offer(() -> reader.add(bytes, length, messages));
        count = intake.awaitRoom() ? encoding.read(in, bytes, 0) : -1;
      }
      if (count == 0) {
        offer(() -> reader.end(messages));
      }
    } catch (IOException e) {
      feed.fail(new IOException("standard input cannot be read: " + e.getMessage(), e));
    } catch (RuntimeException | Error e) { // otherwise the pipe would wait forever
      feed.fail(new IOException("stopped reading standard input: " + e, e));
    } catch (InterruptedException e) {
      LOG.debug("interrupted while reading standard input");
    }
    timer.cancel();
    end();
    long shortened = options.limits().shortened();
    if (shortened > 0) {
      feed.fail(new IOException(shortened + " lines were longer than --max-line"));
    }
    feed.complete();
  }

  private synchronized LineEncoding begin(byte[] first) {
    LineEncoding encoding =
        delimiter == null ? records.encoding(first) : LineEncoding.binary(delimiter);
    LineLimit limit = new LineLimit(options.limits(), "stdin");
    LineBuffer raw = limit.buffer(encoding.unit(), 0);
    reader = new LineReader(encoding, limit, raw, records.joiner(limit), 0);
    return encoding;
  }

  /** Stops reading. Part of a line is left only if the input has not ended. */
  private synchronized void end() {
    offer(() -> reader.endRecord(messages));
    offer(() -> reader.abandon(messages, "reading stopped within it"));
    reader = null;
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
        Math.max(TIMER_MILLIS_MIN, timeout / 4));
    return timer;
  }

  private void endQuietRecord() {
    if (System.nanoTime() - lastReadNanos > records.timeout().toNanos()) {
      reader.endRecord(messages);
    }
  }

  private final class Messages implements LineReader.Messages {
    @Override
    public void add(long from, long next, byte[] message) {
      if (message != null) {
        items.add(intake.item(topic, message, message));
      }
    }

    @Override
    public void reject(long from, long next, Rejects.Content line, String reason) {
      intake.reject(line, reason);
    }
  }

  private synchronized void offer(Runnable reading) {
    if (reader != null) {
      reading.run();
      intake.drain(items);
    }
  }

  @Override
  public void close(Duration timeout) {
    if (intake != null) {
      end();
      intake.close(timeout);
    }
  }
}
