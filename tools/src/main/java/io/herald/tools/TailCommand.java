package io.herald.tools;

import io.herald.client.Message;
import io.herald.tools.sink.StdoutOutput;
import io.herald.tools.source.TopicInput;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code nsq_tail}. Uses no pipe, because it returns the messages beyond its limit. */
@Command(
    abbreviateSynopsis = true,
    name = "nsq_tail",
    headerHeading =
        "Example:%n  herald nsq_tail --topic=greetings --nsqd-tcp-address=127.0.0.1:4150%n%n",
    description = "Print messages from one or more topics as they arrive.")
final class TailCommand extends Tool {
  @Mixin private final StdoutOutput output = new StdoutOutput();
  @Mixin private final TopicInput input;

  @Option(
      names = "-n",
      paramLabel = "N",
      defaultValue = "0",
      description = "Exit after this many messages per topic; 0 = never (default).")
  private int count;

  private final Map<String, Long> shown = new HashMap<>(); // by topic; guarded by this
  private StopSignals signals;

  TailCommand(Console console) {
    super(console);
    int random = ThreadLocalRandom.current().nextInt(1_000_000);
    input = new TopicInput("nsq_tail", "tail%06d#ephemeral".formatted(random));
  }

  @Override
  protected int run() throws InterruptedException {
    if (count > 0) {
      input.atMost(count);
    }
    signals = StopSignals.install();
    input.start(this::print);
    input.topics().forEach(topic -> log("Adding consumer for topic: " + topic));
    signals.started();
    signals.await();
    input.close(Duration.ofSeconds(5));
    return 0;
  }

  /** Prints messages; those beyond the limit are postponed. */
  private synchronized void print(List<Message> messages) {
    try {
      for (Message message : messages) {
        long number = shown.merge(message.topic(), 1L, Long::sum);
        if (signals.isStopRequested() || (count > 0 && number > count)) {
          message.postpone(Duration.ZERO);
        } else {
          output.print(message.topic(), message.body());
        }
      }
      output.flush();
    } catch (IOException e) { // for example, when piped into "head"
      messages.forEach(message -> message.postpone(Duration.ZERO));
      signals.requestStop();
    }
    if (count > 0 && shown.getOrDefault(messages.get(0).topic(), 0L) >= count) {
      signals.requestStop();
    }
  }
}
