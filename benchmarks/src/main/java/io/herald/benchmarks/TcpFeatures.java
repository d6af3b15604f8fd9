package io.herald.benchmarks;

import static io.herald.benchmarks.Trial.BATCHED;
import static io.herald.benchmarks.Trial.PIPELINED;
import static io.herald.benchmarks.Trial.READY;

import io.herald.benchmarks.ChannelConsumers.Failure;
import io.herald.benchmarks.Feature.Load;
import io.herald.benchmarks.LoadGenerator.Publishing;
import java.util.List;
import java.util.function.LongFunction;

/** The cases that use the NSQ protocol. They measure only the nodes. */
final class TcpFeatures {
  private static final int N = 20_000;
  private static final int LARGE_BYTES = 1_000_000;
  private static final String PUB = "tcp-pub";
  private static final String CONSUME = "tcp-consume";
  private static final String BOTH = "tcp-pub-and-consume";
  private static final String DESIRED_TAG = "{\"desired_tag\":\"%s\"}";
  private static final String LIMITED = "{'publish-rate':100000000,'publish-limit-by':'publisher'}";

  static final List<Feature> ALL =
      List.of(
          new Feature(PUB, "", N, publish("{}", n -> "")),
          new Feature("tcp-pub-key", PUB, N, publish("{}", TcpFeatures::key)),
          new Feature(
              "tcp-pub-key-8-partitions", PUB, N, publish("{'partitions':8}", TcpFeatures::key)),
          new Feature("tcp-pub-once", PUB, N, publish("{}", n -> " once=o" + n)),
          new Feature("tcp-pub-header", PUB, N, publish("{}", TcpFeatures::level)),
          new Feature("tcp-pub-limit", PUB, N, publish(LIMITED, n -> "")),
          new Feature("tcp-reminder-set", PUB, N, TcpFeatures::setReminders),
          new Feature("tcp-reminder-replace", PUB, N, TcpFeatures::replaceReminders),
          new Feature("tcp-reminder-cancel", PUB, N, TcpFeatures::cancelReminders),
          new Feature(CONSUME, "", N, consume("{}", n -> "")),
          new Feature("tcp-consume-rdy-10", "", N / 10, TcpFeatures::consumeTenAtATime),
          new Feature(
              "tcp-order-by-key",
              CONSUME,
              N,
              consume(channel("order-by", "key"), TcpFeatures::key)),
          new Feature(
              "tcp-order-by-json", CONSUME, N, consume(channel("order-by", "json:n"), n -> "")),
          new Feature(
              "tcp-cloudevents",
              CONSUME,
              N,
              consume(channel("envelope", "cloudevents"), TcpFeatures::level)),
          new Feature(
              "tcp-max-in-flight", CONSUME, N, consume(channel("max-in-flight", "2000"), n -> "")),
          new Feature("tcp-traced", CONSUME, N, consume("{'trace-one-in':100}", n -> "")),
          new Feature("tcp-ttl", CONSUME, N, consume("{'ttl':'1h'}", n -> "")),
          new Feature("tcp-shared-rate-limit", CONSUME, N, TcpFeatures::shareRateLimit),
          new Feature("tcp-filter-header", CONSUME, N, filter("level", extFilter(1, "%s"))),
          new Feature("tcp-filter-regex", CONSUME, N, filter("level", extFilter(2, "^%s+$"))),
          new Feature(
              "tcp-filter-tag", CONSUME, N, filter("%23%23client_dispatch_tag", DESIRED_TAG)),
          new Feature("tcp-stored-outcomes", CONSUME, N, TcpFeatures::cancelEverySecond),
          new Feature("tcp-requeue", CONSUME, N, retry("{}", n -> "0")),
          new Feature("tcp-requeue-delays", CONSUME, N, retry("{}", n -> "" + scattered(n))),
          new Feature("tcp-retry-delay", CONSUME, N, retry(channel("retry-delay", "1s"), n -> "0")),
          new Feature("tcp-dead-letter", CONSUME, N / 2, TcpFeatures::deadLetter),
          new Feature(BOTH, "", N, both("PUB", n -> "")),
          new Feature("tcp-scattered-delays", BOTH, N, both("DPUB", n -> " " + scattered(n))),
          new Feature("tcp-reminder-due", BOTH, N, both("PUB", TcpFeatures::dueSoon)),
          new Feature("tcp-large-per-200-bytes", BOTH, 2 * N, TcpFeatures::large));

  private TcpFeatures() {}

  static String channel(String setting, String value) {
    return "{'channels':{'c':{'%s':'%s'}}}".formatted(setting, value);
  }

  private static String key(long number) {
    return " key=k" + number % 10_000;
  }

  private static String level(long number) {
    return " header.level=" + JsonLines.level(number);
  }

  private static Load publish(String declaration, LongFunction<String> options) {
    return trial -> {
      trial.declare(declaration);
      trial.measure(() -> trial.publish(PIPELINED, options));
      trial.consume();
    };
  }

  private static void setReminders(Trial trial) throws Exception {
    trial.measure(trial::setReminders);
    trial.expectReminders("deferred");
  }

  private static void replaceReminders(Trial trial) throws Exception {
    trial.setReminders();
    String options = " replace=true at=" + Trial.tomorrowMillis();
    trial.measure(() -> trial.publish(PIPELINED, n -> " key=k" + n + options));
    trial.expectReminders("canceled");
  }

  private static void cancelReminders(Trial trial) throws Exception {
    trial.setReminders();
    trial.measure(() -> trial.publish(PIPELINED, n -> " cancel=true key=k" + n));
    trial.expectReminders("canceled");
  }

  private static Load consume(String declaration, LongFunction<String> options) {
    return trial -> {
      trial.declare(declaration);
      trial.publish(PIPELINED, options);
      trial.measure(trial::consume);
    };
  }

  private static void consumeTenAtATime(Trial trial) throws Exception {
    trial.fill();
    trial.measure(() -> trial.consume(trial.consumers(), 10));
  }

  /** The limit is low enough to delay the deliveries of four partitions. */
  private static void shareRateLimit(Trial trial) throws Exception {
    trial.declare("{'partitions':4,'channels':{'c':{'rate-limit':'200000'}}}");
    trial.publish(BATCHED, n -> " key=k" + n);
    trial.measure(trial::consume);
  }

  /** Two consumers share the messages by a header; {@code identity} is a format for its value. */
  private static Load filter(String header, String identity) {
    return trial -> {
      trial.publish(PIPELINED, n -> " header." + header + "=" + JsonLines.level(n));
      ChannelConsumers both = trial.consumers();
      both.identifying(identity.formatted("info")).connect(trial.node, 1, READY);
      trial.measure(() -> trial.consume(both.identifying(identity.formatted("error")), READY));
    };
  }

  private static String extFilter(int type, String data) {
    return "{\"ext_filter\":{\"type\":%d,\"filter_ext_key\":\"level\",\"filter_data\":\"%s\"}}"
        .formatted(type, data);
  }

  /** The channel stores the outcome of each canceled message, and no two are adjacent. */
  private static void cancelEverySecond(Trial trial) throws Exception {
    LoadLoop.serve(
        List.of(trial.publisher("DPUB", PIPELINED, n -> " 1 key=k" + n, trial.messages())));
    var half = new NumberedMessages(trial.count / 2, Trial.LINES);
    LoadLoop.serve(
        List.of(trial.publisher("PUB", PIPELINED, n -> " cancel=true key=k" + 2 * n, half)));
    ChannelConsumers odd = trial.consumers(trial.topic, Receipts.ofEvery(2, trial.count / 2));
    trial.measure(() -> trial.consume(odd, READY));
    String state = trial.stateOfFirst("k" + (trial.count - 2));
    Trial.require(state.equals("canceled"), "a canceled message is " + state);
  }

  /** A delay in milliseconds that differs from those of the neighboring messages. */
  private static long scattered(long number) {
    return 500 + number * 7919 % 500;
  }

  private static String dueSoon(long number) {
    return " key=k" + number + " at=" + (System.currentTimeMillis() + scattered(number));
  }

  /** Each message is finished at its second attempt. */
  private static Load retry(String declaration, LongFunction<String> delay) {
    return trial -> {
      trial.declare(declaration);
      trial.fill();
      ChannelConsumers failing = trial.consumers().failing(new Failure(delay, false));
      trial.measure(2 * trial.count, () -> trial.consume(failing, READY));
    };
  }

  private static void deadLetter(Trial trial) throws Exception {
    trial.fill();
    trial.measure(trial::deadLetterAll);
  }

  private static Load both(String verb, LongFunction<String> options) {
    return trial -> {
      LoadPublisher publisher = trial.publisher(verb, PIPELINED, options, trial.messages());
      trial.measure(() -> trial.consume(trial.consumers(), READY, publisher));
    };
  }

  private static void large(Trial trial) throws Exception {
    int weight = LARGE_BYTES / NumberedMessages.BODY_BYTES;
    long count = Math.max(1, trial.count / weight);
    var messages = new NumberedMessages(count, new JsonLines(LARGE_BYTES));
    LoadPublisher publisher = trial.publisher("PUB", new Publishing(1, 1, 8), n -> "", messages);
    ChannelConsumers consumers = trial.consumers(trial.topic, new Receipts(count, true));
    trial.measure(count * weight, () -> trial.consume(consumers, READY, publisher));
  }
}
