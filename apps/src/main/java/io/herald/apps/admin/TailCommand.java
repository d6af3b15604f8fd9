package io.herald.apps.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.client.ClientListener;
import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.client.TopicReader.Stored;
import io.herald.common.text.Printable;
import io.herald.common.text.Terminal;
import io.herald.common.text.TimeText;
import io.herald.http.operation.LookupOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.MessageResponse;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.tools.StopSignals;
import io.herald.tools.source.BrokerOptions;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
    name = "tail",
    description = {
      "Print a topic's last messages, and then new ones as they arrive.",
      "Changes nothing, unless you name a channel to consume from."
    })
public final class TailCommand implements Callable<Integer> {
  private static final int LAST_DEFAULT = 10;
  private static final int IN_FLIGHT_MAX = 200;
  private static final int FLUSH_BYTES = 64 << 10;
  private static final Duration POLL = Duration.ofMillis(250);

  private final PrintStream out;
  private final PrintStream err;

  @Mixin private Subject.OfTopic topic;

  @Option(
      names = "-n",
      paramLabel = "N",
      description = "Print N messages and exit. [the last 10, and all new ones]")
  private Integer count;

  @Option(
      names = "--from",
      paramLabel = "POSITION",
      description =
          "Where to start: beginning, end, offset:N or a time: "
              + TimeText.FORMS
              + ". [the last N messages]")
  private String from;

  @Option(
      names = "--channel",
      paramLabel = "CHANNEL",
      description =
          "Consume from this channel, creating it if necessary. Its other consumers do not get"
              + " the printed messages.")
  private String channel;

  @Mixin private NodeOptions node;

  private final ByteArrayOutputStream unflushed = new ByteArrayOutputStream();
  private final boolean isTerminal = Terminal.isOutput();
  private StopSignals signals;
  private long printed;
  private String warned = "";
  private volatile String denial; // null unless a node has denied the subscription

  public TailCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  @Override
  public Integer call() throws NodeException, InterruptedException {
    Subject subject = topic.subject();
    node.require(count == null || count > 0, "-n must be 1 or more");
    if (channel == null) {
      node.require(
          !new TopicName(subject.topic()).isEphemeral(),
          "an ephemeral topic stores no messages; use --channel='tail#ephemeral'");
      look(subject);
    } else {
      node.require(
          ChannelName.isValid(channel), "--channel " + channel + ": a name" + Subject.RULE);
      node.require(from == null, "--from and --channel conflict; see herald channel seek");
      consume(subject);
    }
    return 0;
  }

  private void look(Subject subject) throws NodeException, InterruptedException {
    TopicFollower follower = new TopicFollower(node, subject);
    try {
      if (from == null) {
        follower.startAtLast(count == null ? LAST_DEFAULT : count);
      } else {
        follower.startAt(node.position("--from", from));
      }
    } catch (NodeException failure) {
      if (!failure.isNotFound()) {
        throw failure;
      }
    }
    signals = StopSignals.install();
    signals.started();
    do {
      try {
        follower.poll(this::show);
        warned = "";
      } catch (NodeException failure) {
        if (failure.isPermanent()) {
          throw failure;
        }
        warn(
            failure.isNotFound()
                ? "waiting for " + subject + ", which does not exist"
                : failure.getMessage() + "; retrying");
      } finally {
        flush();
      }
    } while (!signals.await(POLL));
  }

  private void warn(String problem) {
    if (!problem.equals(warned)) {
      err.println("herald: " + Printable.of(problem));
    }
    warned = problem;
  }

  private boolean show(Stored message) {
    Instant at = Instant.ofEpochSecond(0, message.timestampNanos());
    print(message.id(), at, message.partitionKey(), message.headers(), message.body());
    if (unflushed.size() >= FLUSH_BYTES) {
      flush();
    }
    return !signals.isStopRequested();
  }

  private void consume(Subject subject) throws NodeException, InterruptedException {
    // Check the address and the token first, because the consumer would retry forever.
    var unused = node.client().callQuickly(RequestTarget.of(LookupOperations.NODES));
    try { // Check access to the topic too, because the consumer would retry forever.
      unused = node.client().callQuickly(subject.at(LookupOperations.LOOKUP));
    } catch (NodeException failure) {
      if (failure.isPermanent()) {
        throw failure;
      }
    }
    BrokerOptions brokers = BrokerOptions.of(node.server());
    ClientSettings settings =
        brokers.connect(
            ClientSettings.DEFAULTS
                .with(ClientSettings.USER_AGENT, "herald tail")
                .with(
                    ClientSettings.MAX_IN_FLIGHT,
                    count == null ? IN_FLIGHT_MAX : Math.min(count, IN_FLIGHT_MAX)),
            List.of());
    signals = StopSignals.install();
    Consumer consumer =
        brokers
            .consumer(subject.topic(), channel, settings)
            .listener(new StopWhenDenied())
            .startBatches(this::handle);
    signals.started();
    signals.await();
    consumer.close(Duration.ofSeconds(5));
    if (denial != null) {
      throw new NodeException(
          denial + "; the token from --token-file needs the consume role for " + subject);
    }
  }

  /**
   * Stops the command if access is denied, unless a new token in its file may follow. The client
   * library would retry until it is granted.
   */
  private final class StopWhenDenied implements ClientListener {
    @Override
    public void disconnected(String address, IOException reason) {
      String text = String.valueOf(reason.getMessage());
      boolean isRevoked = text.contains("E_AUTH_FAILED") && !node.server().token().isInFile();
      if (isRevoked || text.contains("E_UNAUTHORIZED")) {
        denial = address + ": " + reason.getMessage();
        signals.requestStop();
      }
    }
  }

  /** Prints messages; those beyond the limit, or that cannot be written, are postponed. */
  private synchronized void handle(List<Message> messages) {
    for (Message message : messages) {
      if (signals.isStopRequested()) {
        message.postpone(Duration.ZERO);
      } else {
        String key = message.partitionKey();
        print(message.id(), message.publishedAt(), key, message.headers(), message.body());
      }
    }
    flush();
    if (out.checkError()) {
      messages.forEach(message -> message.postpone(Duration.ZERO));
    }
  }

  private record Printed(
      String id,
      Instant timestamp,
      @JsonSerialize(using = HeraldJson.Payload.class) String key,
      @JsonSerialize(contentUsing = HeraldJson.Payload.class) Map<String, String> headers,
      @JsonSerialize(using = HeraldJson.Payload.class) String body,
      String bodyEncoding) {}

  /** Escapes control characters for a terminal; files and pipes get the exact bytes. */
  private void print(String id, Instant at, String key, Map<String, String> headers, byte[] body) {
    byte[] line = body;
    if (node.isJson()) {
      MessageResponse.Text text = MessageResponse.Text.of(body, false);
      String shownKey = key.isEmpty() ? null : key;
      Printed all = new Printed(id, at, shownKey, headers, text.text(), text.encoding());
      line = HeraldJson.text(all).getBytes(UTF_8);
    }
    unflushed.writeBytes(
        isTerminal ? Printable.escaped(new String(line, UTF_8)).getBytes(UTF_8) : line);
    unflushed.write('\n');
    printed++;
    if (count != null && printed >= count) {
      signals.requestStop();
    }
  }

  private void flush() {
    out.writeBytes(unflushed.toByteArray());
    unflushed.reset();
    if (out.checkError()) { // for example, when piped into "head"
      signals.requestStop();
    }
  }
}
