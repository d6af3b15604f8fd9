package io.herald.tools;

import static io.herald.client.ClientSettings.USER_AGENT;
import static io.herald.tools.pipe.PartOptions.require;

import io.herald.client.ClientSettings;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.common.concurrent.DaemonThread;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.source.BrokerOptions;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code to_nsq}: publishes one message per line of standard input. */
@Command(
    abbreviateSynopsis = true,
    name = "to_nsq",
    headerHeading =
        "Example:%n  echo hello | herald to_nsq --topic=greetings --nsqd-tcp-address=127.0.0.1:4150%n%n",
    description = {
      "Publish each line of standard input, and exit when all are stored.",
      "If --nsqd-tcp-address is repeated, every broker receives every message."
    })
final class PublishCommand extends Tool {
  private static final int READ_BYTES = 64 << 10;

  @Mixin private final BrokerOptions to = new BrokerOptions();

  @Parameters(arity = "0..1", paramLabel = "TOPIC", description = "Same as --topic.")
  private String named;

  @Option(names = "--topic", paramLabel = "TOPIC", description = "The topic to publish to.")
  private String topic = "";

  @Option(
      names = "--delimiter",
      paramLabel = "BYTE",
      description = "The byte that separates messages, such as \\t or \\0 (default: line feed).")
  private String delimiter = "\n";

  @Option(
      names = "--header",
      paramLabel = "NAME=VALUE",
      description = "Header to add to each message; repeatable. Not sent to nsqd.")
  private final Map<String, String> headers = new LinkedHashMap<>();

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "0",
      description = "Maximum messages per second; 0 = no limit (default).")
  private long rate;

  @Option(
      names = "--producer-opt",
      paramLabel = "NAME,VALUE",
      description = BrokerOptions.SETTING_HELP)
  private final List<String> options = new ArrayList<>();

  private final List<Producer> producers = new ArrayList<>();
  private final AtomicReference<Throwable> failure = new AtomicReference<>();
  private final ByteArrayOutputStream line = new ByteArrayOutputStream();
  private StopSignals signals;
  private long published;
  private long began;

  PublishCommand(Console console) {
    super(console);
  }

  @Override
  protected int run() throws InterruptedException {
    topic = named == null ? topic : named;
    require(!topic.isEmpty(), "--topic required");
    byte separator = PartOptions.Delimiter.parse(delimiter);
    to.check();
    ClientSettings settings = to.connect(ClientSettings.DEFAULTS.with(USER_AGENT, name()), options);
    connect(settings);
    signals = StopSignals.install();
    signals.started();
    if (rate > 0) {
      log("Throttling messages rate to max:" + rate + "/second");
    }
    new DaemonThread("herald-stdin")
        .start(() -> readAll(separator)); // it may block on input forever
    signals.await();
    producers.parallelStream().forEach(Producer::close);
    Throwable reason = failure.get();
    return reason == null ? 0 : failed(reason.getMessage());
  }

  private void connect(ClientSettings settings) {
    for (String broker : to.brokers()) {
      producers.add(Producer.builder().brokers(broker).settings(settings).start());
    }
    if (!to.lookups().isEmpty()) {
      producers.add(to.producer(settings).start());
    }
  }

  private void readAll(byte separator) {
    byte[] buffer = new byte[READ_BYTES];
    began = System.nanoTime();
    try {
      int length;
      while (!signals.isStopRequested() && (length = console().in().read(buffer)) >= 0) {
        int start = 0;
        for (int i = 0; i < length; i++) {
          if (buffer[i] == separator) {
            line.write(buffer, start, i - start);
            start = i + 1;
            publish();
          }
        }
        line.write(buffer, start, length - start);
      }
      publish();
    } catch (IOException | IllegalArgumentException e) {
      failure.compareAndSet(null, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    signals.requestStop();
  }

  @SuppressWarnings("FutureReturnValueIgnored") // onAnswer does not fail
  private void publish() throws InterruptedException {
    if (line.size() == 0 || signals.isStopRequested()) {
      return;
    }
    Publication message = Publication.of(topic, line.toByteArray()).withHeaders(headers);
    line.reset();
    if (rate > 0) {
      long due = began + TimeUnit.SECONDS.toNanos(published) / rate;
      if (signals.await(Duration.ofNanos(Math.max(0, due - System.nanoTime())))) {
        return;
      }
    }
    published++;
    for (Producer producer : producers) {
      producer.send(message).whenComplete((done, error) -> onAnswer(error));
    }
  }

  private void onAnswer(Throwable error) {
    if (error != null && failure.compareAndSet(null, error)) {
      signals.requestStop();
    }
  }
}
