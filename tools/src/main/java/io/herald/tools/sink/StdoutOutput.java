package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.text.Printable;
import io.herald.common.text.Terminal;
import io.herald.tools.pipe.BlockingOutput;
import io.herald.tools.pipe.Item;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Prints each message and a line feed, as nsq_tail does. Control characters are escaped for a
 * terminal; files and pipes get the exact bytes.
 */
@Command(name = "stdout", description = "Print messages to standard output, one per line.")
public final class StdoutOutput extends BlockingOutput {
  private static final int BUFFER_BYTES = 64 << 10;

  private final OutputStream out;
  private final boolean isTerminal;

  @Option(names = "--print-topic", description = "Print the topic before each message.")
  private boolean printTopic;

  public StdoutOutput() {
    this(new FileOutputStream(FileDescriptor.out), Terminal.isOutput());
  }

  StdoutOutput(OutputStream out, boolean isTerminal) {
    this.isTerminal = isTerminal;
    this.out = new BufferedOutputStream(out, BUFFER_BYTES);
  }

  @Override
  protected List<Failure> store(List<Item> items) throws IOException {
    try {
      for (Item item : items) {
        print(item.topic(), item.body());
      }
      flush();
    } catch (IOException e) {
      // Java has no exception class for EPIPE, which is normal for a reader such as "head".
      throw String.valueOf(e.getMessage()).contains("pipe")
          ? new GoneException("standard output is closed")
          : new GoneException("cannot write to standard output: " + e.getMessage(), e);
    }
    return List.of();
  }

  /** Buffers a message until the next {@link #flush}. */
  public void print(String topic, byte[] body) throws IOException {
    if (printTopic) {
      out.write((Printable.of(topic) + " | ").getBytes(UTF_8));
    }
    out.write(isTerminal ? Printable.escaped(new String(body, UTF_8)).getBytes(UTF_8) : body);
    out.write('\n');
  }

  public void flush() throws IOException {
    out.flush();
  }

  @Override
  public String toString() {
    return "standard output";
  }
}
