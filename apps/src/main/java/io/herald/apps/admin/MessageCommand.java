package io.herald.apps.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.protocol.text.GoDuration;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** {@code herald message}: publishes and cancels single messages through a node's HTTP API. */
@Command(name = "message", description = "Publish or cancel a single message.")
public final class MessageCommand extends CommandGroup {
  private static final String STANDARD_INPUT = "-";

  /** The maximum body size to read. It is larger than any node accepts by default. */
  private static final int BODY_BYTES_MAX = 64 << 20;

  private final InputStream in;
  private final PrintStream out;

  /** Reads the message body from {@code in} unless it is on the command line. */
  public MessageCommand(InputStream in, PrintStream out) {
    this.in = in;
    this.out = out;
  }

  @Command(
      name = "publish",
      description = "Publish a message; creates the topic if it does not exist.")
  void publish(
      @Mixin NodeOptions node,
      @Mixin Subject.OfTopic topic,
      @Parameters(
              index = "1",
              paramLabel = "BODY",
              arity = "0..1",
              defaultValue = STANDARD_INPUT,
              description = "The message body; read from standard input if omitted or -.")
          String body,
      @Option(
              names = "--key",
              paramLabel = "KEY",
              description = "Messages with the same key go to the same partition.")
          String key,
      @Option(
              names = "--defer",
              paramLabel = "DURATION",
              description = "Delay delivery, for example by 90s or 1h30m.")
          String defer)
      throws NodeException {
    Subject subject = topic.subject();
    RequestTarget target =
        subject.at("/pub").with("key", key).with("defer", defer == null ? null : millis(defer));
    NodeClient client = node.client();
    client.post(target, body.equals(STANDARD_INPUT) ? read() : body.getBytes(UTF_8));
    String action = node.isJson() ? "published" : "published to";
    out.println(subject.done(action, List.of(), node.isJson()));
  }

  @Command(name = "cancel", description = "Cancel a deferred message in one channel.")
  void cancel(
      @Mixin NodeOptions node,
      @Mixin Subject.OfChannel channel,
      @Parameters(index = "2", paramLabel = "ID", description = "The message ID, 16 hex digits.")
          String id)
      throws NodeException {
    Subject subject = channel.subject();
    NodeResponses done = node.change(subject.at("/channel/cancel").with("id", id));
    node.print( // only one node has it
        out,
        done.byNode().values().iterator().next(),
        List.of("cancelled message %s in %s/%s".formatted(id, subject.topic(), subject.channel())));
  }

  private long millis(String defer) {
    try {
      return GoDuration.parse(defer).toMillis();
    } catch (IllegalArgumentException | ArithmeticException wrong) {
      throw misuse("--defer=" + defer + ": must be a duration such as 500ms, 90s or 1h30m");
    }
  }

  private byte[] read() {
    byte[] body;
    try {
      body = in.readNBytes(BODY_BYTES_MAX + 1);
    } catch (IOException unreadable) {
      throw misuse("standard input cannot be read: " + unreadable.getMessage());
    }
    if (body.length > BODY_BYTES_MAX) {
      throw misuse("standard input has more than " + BODY_BYTES_MAX + " bytes");
    }
    return body;
  }

  private ParameterException misuse(String problem) {
    return new ParameterException(spec.commandLine(), problem);
  }
}
