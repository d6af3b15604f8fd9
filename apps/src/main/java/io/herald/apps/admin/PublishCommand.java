package io.herald.apps.admin;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_EMPTY;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.common.text.TextFile;
import io.herald.http.operation.PublishOperations;
import io.herald.http.response.HeraldJson;
import io.herald.protocol.message.MessageId;
import io.herald.tools.pipe.PartOptions;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code herald publish}: publishes over HTTP. The lines that are waiting on standard input form
 * one batch, so a file costs one request per batch, and a slow writer's line is sent immediately.
 */
@Command(
    name = "publish",
    description = {
      "Publish a message, or each line of standard input, and print the IDs.",
      "Creates the topic if it does not exist. Empty lines are skipped."
    })
public final class PublishCommand implements Callable<Integer> {
  private static final int READ_BYTES = 64 << 10;
  private static final int BATCH_BYTES = 512 << 10;

  /** The size limit for one message. It is larger than any node accepts by default. */
  private static final int MESSAGE_BYTES_MAX = 32 << 20;

  /** The maximum total size of the lines in an atomic publish, which are all buffered. */
  private static final int ATOMIC_BYTES_MAX = 5 << 20;

  private static final Pattern YEAR_OR_UNIX_TIME =
      Pattern.compile("(?s).*(?<![\\d+.-])\\d{4,}(?![\\da-z]).*");

  private final InputStream in;
  private final PrintStream out;

  @Mixin private Subject.OfTopic topic;

  @Parameters(
      index = "1",
      paramLabel = "BODY",
      arity = "0..1",
      description =
          "The message; - is all of standard input as one message. [one message per line of"
              + " standard input]")
  private String body;

  private static final class Attributes {
    @Option(
        names = "--key",
        paramLabel = "KEY",
        description = "Messages with the same key go to the same partition.")
    private String key;

    @Option(
        names = {"-H", "--header"},
        paramLabel = "NAME=VALUE",
        description = "A header of each message; repeatable.")
    private Map<String, String> headers = new LinkedHashMap<>();

    @Option(
        names = "--delay",
        paramLabel = "DURATION",
        description = "Delay delivery, for example by 90s or 1h30m.")
    private Duration delay;

    @Option(
        names = "--at",
        paramLabel = "TIME",
        description = "Delay delivery until a date and time, such as '2027-03-01 09:00'.")
    private String at;

    @Option(
        names = "--replace",
        description =
            "Also cancel the undelivered deferred messages with this --key."
                + " Several lines are one atomic publish of up to 5 MiB.")
    private boolean replaces;

    /** A later part of the input must not count as a duplicate, or replace an earlier part. */
    boolean isAtomic() {
      return once != null || replaces;
    }

    @Option(
        names = {"--once", "--idempotency-key"},
        paramLabel = "KEY",
        description =
            "Store nothing if this key was used before."
                + " Several lines are one atomic publish of up to 5 MiB.")
    private String once;
  }

  @ArgGroup(exclusive = false, validate = false, heading = "%nMessage:%n", order = 10)
  private Attributes message = new Attributes();

  @Option(
      names = "--delimiter",
      paramLabel = "BYTE",
      converter = PartOptions.Delimiter.class,
      description =
          "The byte that ends a message, such as \\0 or \\n; all other bytes are kept. [text whose"
              + " lines end with LF or CRLF]")
  private Byte delimiter;

  @Option(
      names = {"-q", "--quiet"},
      description = "Do not print the IDs.")
  private boolean quiet;

  @Option(names = "--json", description = "Print one JSON object per message.")
  private boolean json;

  @Mixin private HttpOptions node;

  private final List<byte[]> lines = new ArrayList<>();
  private int linesBytes; // the total size of "lines", including their length prefixes
  private long published;
  private boolean isAtStart = true;

  public PublishCommand(InputStream in, PrintStream out) {
    this.in = in;
    this.out = out;
  }

  @Override
  public Integer call() throws NodeException {
    node.require(!"".equals(message.once), "the idempotency key must not be empty");
    node.require(
        message.at == null || message.delay == null, "--at and --delay exclude each other");
    node.require(!message.replaces || message.key != null, "--replace needs --key");
    RequestTarget target = target();
    try {
      if (body == null) {
        publishLines(target);
      } else {
        byte[] bytes =
            body.equals("-") ? in.readNBytes(MESSAGE_BYTES_MAX + 1) : body.getBytes(UTF_8);
        node.require(bytes.length > 0, "the message is empty");
        node.require(bytes.length <= MESSAGE_BYTES_MAX, "the message is larger than 32 MiB");
        print(node.client().publish(target, bytes, message.once != null), 1);
      }
    } catch (IOException unreadable) {
      throw new NodeException("standard input cannot be read: " + unreadable.getMessage());
    } catch (NodeException failure) {
      String before = " (after " + TextTable.count(published, "stored message") + ")";
      throw published == 0 ? failure : new NodeException(failure.getMessage() + before, failure);
    }
    return 0;
  }

  private RequestTarget target() {
    RequestTarget target =
        topic
            .subject()
            .at(body == null ? PublishOperations.MPUB : PublishOperations.PUB)
            .with("binary", body == null ? true : null)
            .with("key", message.key)
            .with("once", message.once)
            .with("at", message.at == null ? null : dueTime(message.at))
            .with("replace", message.replaces ? true : null)
            .with("defer", message.delay == null ? null : Long.valueOf(message.delay.toMillis()));
    for (Map.Entry<String, String> header : message.headers.entrySet()) {
      target = target.with("header." + header.getKey(), header.getValue());
    }
    return target;
  }

  /** Other commands read an age or a time of day as the past, which here would mean "now". */
  private Instant dueTime(String text) {
    node.require(
        YEAR_OR_UNIX_TIME.matcher(text).matches(),
        "--at=" + text + ": must include a date, as in '2027-03-01 09:00'; or use --delay");
    return node.time("--at", text);
  }

  private void publishLines(RequestTarget target) throws IOException, NodeException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    byte[] buffer = new byte[READ_BYTES];
    byte end = delimiter == null ? (byte) '\n' : delimiter;
    for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
      int start = 0;
      for (int i = 0; i < length; i++) {
        if (buffer[i] == end) {
          line.write(buffer, start, i - start);
          start = i + 1;
          add(line);
        }
      }
      line.write(buffer, start, length - start);
      node.require(line.size() <= MESSAGE_BYTES_MAX, "a line is longer than 32 MiB");
      if (!message.isAtomic() && (linesBytes >= BATCH_BYTES || in.available() == 0)) {
        send(target);
      }
    }
    add(line);
    send(target);
  }

  private void add(ByteArrayOutputStream line) {
    byte[] bytes = delimiter == null ? text(line.toByteArray()) : line.toByteArray();
    line.reset();
    if (bytes.length > 0) {
      lines.add(bytes);
      linesBytes += Integer.BYTES + bytes.length;
      node.require(
          !message.isAtomic() || linesBytes + Integer.BYTES <= ATOMIC_BYTES_MAX,
          (message.replaces ? "--replace" : "an idempotency key")
              + " covers at most 5 MiB of lines; nothing was published");
    }
  }

  /** A line of text without a byte order mark and a final carriage return, as a pipe reads it. */
  private byte[] text(byte[] line) {
    int from = 0;
    if (isAtStart) {
      isAtStart = false;
      TextFile.Encoding encoding = TextFile.encoding(line);
      node.require(
          encoding.charset().equals(UTF_8),
          "standard input is UTF-16; convert it with: herald pipe from stdin to topic");
      from = encoding.markBytes();
    }
    int to = line.length > from && line[line.length - 1] == '\r' ? line.length - 1 : line.length;
    return Arrays.copyOfRange(line, from, to);
  }

  private void send(RequestTarget target) throws NodeException {
    if (!lines.isEmpty()) {
      ByteBuffer batch = ByteBuffer.allocate(Integer.BYTES + linesBytes).putInt(lines.size());
      lines.forEach(line -> batch.putInt(line.length).put(line));
      print(node.client().publish(target, batch.array(), message.once != null), lines.size());
      lines.clear();
      linesBytes = 0;
    }
  }

  private record Printed(@JsonInclude(NON_EMPTY) String id, boolean isDuplicate) {}

  /**
   * Prints a batch's IDs, which are consecutive. For a duplicate, prints only the first ID, because
   * the size of the original batch is unknown.
   */
  private void print(NodeClient.Published first, int count) {
    published += count;
    StringBuilder text = new StringBuilder();
    for (int i = 0; !quiet && i < (first.isDuplicate() ? 1 : count); i++) {
      String id = first.id() == MessageId.NONE ? "" : MessageId.toString(first.id() + i);
      if (json) {
        text.append(HeraldJson.text(new Printed(id, first.isDuplicate()))).append('\n');
      } else if (!id.isEmpty()) { // nsqd does not report IDs
        text.append(id).append(first.isDuplicate() ? " duplicate\n" : "\n");
      }
    }
    out.writeBytes(text.toString().getBytes(UTF_8));
    out.flush();
  }
}
