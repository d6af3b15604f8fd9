package io.herald.multijvm.model;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import io.herald.broker.imports.ImportBatch;
import io.herald.multijvm.faults.history.Call;
import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.Finding;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.history.Message;
import io.herald.multijvm.faults.history.Send;
import io.herald.multijvm.faults.history.TopicHistory;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;

/**
 * Runs the steps that publish. The verb is a TCP command or an HTTP path, and the options are
 * {@code batches}, {@code count} per batch, {@code size} in bytes, {@code key}, {@code defer} in
 * milliseconds or hours, {@code at} in milliseconds from now, {@code partition}, and the flags
 * {@code replace}, {@code poison} (the first message), {@code once}, {@code pipelined} (all batches
 * on one TCP connection), {@code low} priority, {@code gzip} and {@code compressible}. {@code
 * event} is the mode of a CloudEvent, and {@code oversized} adds a line that the node must skip. An
 * import that names a channel is only for that channel.
 */
final class Publisher {
  static final List<String> VERBS =
      List.of(
          "PUB",
          "MPUB",
          "DPUB",
          "PUB_EXT",
          "MPUB_EXT",
          "DPUB_EXT",
          "PUB_TRACE",
          "MPUB_TRACE",
          "/pub",
          "/mpub",
          "/pub_ext",
          "/v1/logs",
          "/import/messages");

  private static final Map<String, String> BINARY_EVENT =
      Map.of(
          "Content-Type", "application/json",
          "ce-specversion", "1.0",
          "ce-id", "1",
          "ce-source", "/m",
          "ce-type", "t");

  /** Every spelling of the JSON path {@code x.y.k}. */
  private static final List<String> KEY_FIELDS =
      List.of(
          "\"x.y.k\":\"%s\"",
          "\"x.y\":{\"k\":\"%s\"}", "\"x\":{\"y.k\":\"%s\"}", "\"x\":{\"y\":{\"k\":\"%s\"}}");

  private static final Duration RETRY_LIMIT = Duration.ofSeconds(10);

  /** A little less than the default {@code --dedup-window}. */
  private static final Duration KEY_KNOWN_FOR = Duration.ofMinutes(9);

  private record Batch(Step step, TopicHistory topic, List<Message> messages) {
    Message first() {
      return messages.get(0);
    }
  }

  private record Result(Outcome outcome, String id) {}

  private final Run run;
  private final AtomicInteger numbers = new AtomicInteger(1);
  private final Queue<Batch> idempotent = new ConcurrentLinkedQueue<>();

  Publisher(Run run) {
    this.run = run;
  }

  /** Publishes batches until one fails, and returns the first message of the last one. */
  Message publish(Step step) throws Exception {
    if (step.is("pipelined")) {
      return pipeline(step);
    }
    Batch batch = null;
    for (int i = 0; i < step.number("batches", 1); i++) {
      batch = compose(step, i == 0 && step.is("poison"));
      end(batch, step.is("once") ? sendUntilKnown(batch) : send(batch));
      if (!batch.first().publish.isOk()) {
        break;
      }
    }
    return batch.first();
  }

  private Message pipeline(Step step) {
    long sequence = run.history.newSequence();
    List<Batch> batches = new ArrayList<>();
    for (int i = 0; i < step.number("batches", 1); i++) {
      batches.add(compose(step, i == 0 && step.is("poison")));
      batches.get(i).first().publish.follow(sequence);
    }
    List<Result> results = overTcp(batches);
    for (int i = 0; i < batches.size(); i++) {
      end(batches.get(i), results.get(i));
    }
    return batches.get(batches.size() - 1).first();
  }

  private void end(Batch batch, Result result) {
    if (result.outcome() == Outcome.OK) {
      acknowledged(batch, HexFormat.fromHexDigitsToLong(result.id()));
      if (batch.step().is("once")) {
        idempotent.add(batch);
      }
    }
    run.end(batch.first().publish, result.outcome());
    run.tally.count(batch.step().verb(), result.outcome() == Outcome.OK);
  }

  /**
   * Sends a topic's oldest and newest idempotent publishes within the window again. They must not
   * be stored twice, however many keys came between them.
   */
  void republish(Step step) throws Exception {
    List<Batch> known =
        idempotent.stream()
            .filter(each -> each.topic() == run.topic(step) && isKeyKnown(each))
            .toList();
    for (Batch batch :
        known.size() < 2 ? known : List.of(known.get(0), known.get(known.size() - 1))) {
      Result result = send(batch);
      if (result.outcome() == Outcome.OK) {
        acknowledged(batch, HexFormat.fromHexDigitsToLong(result.id()));
      }
    }
  }

  private void acknowledged(Batch batch, long firstId) {
    long id = firstId;
    for (Message message : batch.messages()) {
      if (message.id != MessageId.NONE && message.id != id) {
        throw new Finding(
            Invariant.I12_ATOMIC, "%s is also stored as %016x".formatted(message, id));
      }
      message.id = id++;
    }
  }

  private boolean isKeyKnown(Batch batch) {
    return run.history.now() - batch.first().publish.begin < KEY_KNOWN_FOR.toMillis()
        && Stream.concat(
                batch.topic().deletions.stream(),
                run.history.restores.stream().map(History.Restore::call))
            .noneMatch(each -> each.overlaps(batch.first().publish.begin, Long.MAX_VALUE));
  }

  private Batch compose(Step step, boolean isPoisoned) {
    int count = isBatch(step) ? step.number("count", 1) : 1;
    long delay = delay(step) + step.millis("at");
    long dueAt = delay == 0 ? 0 : run.history.now() + delay;
    TopicHistory topic = run.topic(step);
    Send send =
        run.history.invoke(numbers.getAndAdd(count), count, topic.name, dueAt, step.text("key"));
    send.audience = step.channel();
    if (step.is("replace")) {
      topic.cancellations.add(send, send.key);
    }
    for (Message message : send.messages) {
      byte[] noise = new byte[Math.max(20, step.number("size", 0) / run.deployment.scale) * 3 / 4];
      if (!step.is("compressible")) {
        new Random(message.number).nextBytes(noise);
      }
      String payload =
          "<m%d>%s".formatted(message.number, Base64.getUrlEncoder().encodeToString(noise));
      message.bytes = payload.length();
      boolean isPoison = isPoisoned && message.number == send.firstId();
      run.contents.put(message.number, new Run.Content(message, payload, isPoison));
    }
    return new Batch(step, topic, send.messages);
  }

  private String payload(Message message) {
    return run.contents.get(message.number).payload();
  }

  private String body(Message message) {
    String field = KEY_FIELDS.get((int) (message.number % KEY_FIELDS.size()));
    return "{%s,\"payload\":\"%s\"}"
        .formatted(field.formatted(message.publish.key), payload(message));
  }

  private static boolean isBatch(Step step) {
    return step.verb().toLowerCase(Locale.ROOT).matches(".*mpub.*|/v1/logs|/import/messages");
  }

  private static long delay(Step step) {
    return step.verb().matches("DPUB.*|/.*") ? step.millis("defer") : 0;
  }

  /** Retries an unknown outcome with the same deduplication key, as the guide recommends. */
  private Result sendUntilKnown(Batch batch) throws Exception {
    Result[] result = {send(batch)};
    if (result[0].outcome() == Outcome.UNKNOWN) {
      Await.isMetWithin(
          RETRY_LIMIT,
          () -> {
            if (isKeyKnown(batch)) {
              Result retry = send(batch);
              result[0] = retry.outcome() == Outcome.OK ? retry : result[0];
            }
            return result[0].outcome() == Outcome.OK || !isKeyKnown(batch);
          });
    }
    return result[0];
  }

  private Result send(Batch batch) throws Exception {
    Step step = batch.step();
    if (step.verb().equals("/v1/logs")) {
      return overOtlp(batch);
    } else if (step.verb().equals("/import/messages")) {
      return asImport(batch);
    }
    return step.verb().startsWith("/") ? overHttp(batch) : overTcp(List.of(batch)).get(0);
  }

  private static List<String> options(Batch batch) {
    Step step = batch.step();
    List<String> options = new ArrayList<>();
    if (!step.text("key").isEmpty()) { // the same key for every value of order-by
      Stream.of("key=", "header.k=", "header.herald-publisher=")
          .forEach(each -> options.add(each + step.text("key")));
    }
    if (step.is("once")) {
      options.add("once=m" + batch.first().number);
    }
    if (step.millis("at") != 0) {
      long dueAt = batch.first().publish.dueAt;
      options.add("at=" + (batch.first().number % 2 == 0 ? dueAt : Instant.ofEpochMilli(dueAt)));
    }
    if (step.is("replace")) {
      options.add("replace=true");
    }
    if (step.is("low")) {
      options.add("header.priority=low");
    }
    return options;
  }

  private Result overHttp(Batch batch) throws Exception {
    List<String> options = options(batch);
    Step step = batch.step();
    if (step.options().containsKey("defer")) {
      options.add("defer=" + delay(step));
    }
    if (step.options().containsKey("partition")) {
      options.add("partition=" + step.text("partition"));
    }
    List<String> lines = new ArrayList<>(batch.messages().stream().map(this::body).toList());
    if (step.is("oversized")) {
      options.add("skip_oversized=true");
      lines.add(lines.size() / 2, "x".repeat((1 << 20) + 1));
    }
    options.add(0, step.verb() + Run.query(batch.topic()));
    String path = String.join("&", options);
    Deployment.Node http = run.node(step);
    Run.Reply reply =
        run.request(
            path + " from m" + batch.first().number,
            () -> post(http, step, path, String.join("\n", lines)));
    return new Result(reply.outcome(), reply.id());
  }

  /** A structured event supports no key, because the JSON path would be inside its data. */
  private static Deployment.Response post(Deployment.Node http, Step step, String path, String body)
      throws IOException, InterruptedException {
    return switch (step.text("event")) {
      case "binary" -> http.post(path, BINARY_EVENT, body);
      case "structured" ->
          http.post(
              path,
              Map.of("Content-Type", "application/cloudevents+json"),
              "{\"data\":%s,\"specversion\":\"1.0\",\"id\":\"1\",\"source\":\"/m\",\"type\":\"t\"}"
                  .formatted(body));
      default ->
          step.is("gzip")
              ? http.send("POST", path, Map.of("Content-Encoding", "gzip"), gzip(body))
              : http.post(path, Map.of(), body);
    };
  }

  /** Supports no key, because a record cannot have the same one for every value of order-by. */
  private Result overOtlp(Batch batch) throws Exception {
    String path = batch.step().verb() + Run.query(batch.topic());
    String request =
        batch.messages().stream()
            .map(each -> "{\"body\":{\"stringValue\":\"" + payload(each) + "\"}}")
            .collect(
                joining(",", "{\"resourceLogs\":[{\"scopeLogs\":[{\"logRecords\":[", "]}]}]}"));
    Deployment.Node http = run.node(batch.step());
    Run.Reply reply =
        run.request(
            path + " from m" + batch.first().number,
            () -> http.post(path, Map.of("Content-Type", "application/json"), request));
    return new Result(reply.outcome(), reply.id());
  }

  private Result asImport(Batch batch) throws Exception {
    Step step = batch.step();
    Deployment.Node http = run.node(step);
    Run.Reply store = run.get(http, "/import/store");
    if (!store.isOk()) {
      return new Result(Outcome.REJECTED, "");
    }
    String path =
        "%s%s&site_id=%s&once=m%d"
            .formatted(
                step.verb(),
                step.channel().isEmpty() ? Run.query(batch.topic()) : Run.query(run.channel(step)),
                store.json().path("site_id").asText(),
                batch.first().number);
    long nanos = TimeUnit.MILLISECONDS.toNanos(batch.first().publish.begin);
    List<ImportBatch.Message> messages =
        batch.messages().stream()
            .map(each -> new ImportBatch.Message(nanos, body(each).getBytes(UTF_8)))
            .toList();
    byte[] body = new ImportBatch(messages).encode();
    Run.Reply reply = run.request(path, () -> http.send("POST", path, Map.of(), body));
    return new Result(reply.outcome(), reply.id());
  }

  private static byte[] gzip(String text) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(bytes)) {
      out.write(text.getBytes(UTF_8));
    }
    return bytes.toByteArray();
  }

  /** Sends all batches before it reads a response. A node closes the connection after an error. */
  private List<Result> overTcp(List<Batch> batches) {
    List<Result> results = new ArrayList<>();
    Outcome ifBroken = Outcome.REJECTED;
    try (NsqConnection connection = run.node(batches.get(0).step()).connect()) {
      connection
          .readTimeout(Run.STALL_LIMIT)
          .identify("{\"client_id\":\"model\",\"message_ids\":true}");
      ifBroken = Outcome.UNKNOWN;
      for (Batch batch : batches) {
        connection.send(command(batch));
      }
      for (Batch batch : batches) {
        String reply = connection.reply().text();
        run.note("%s from %s -> %s".formatted(batch.step().verb(), batch.first(), reply));
        results.add(
            new Result(outcome(reply), reply.startsWith("OK ") ? reply.split(" ", -1)[1] : ""));
      }
    } catch (IOException broken) {
      run.note("the publish from %s -> %s".formatted(batches.get(0).first(), broken));
    }
    results.addAll(Collections.nCopies(batches.size() - results.size(), new Result(ifBroken, "")));
    return results;
  }

  private static Outcome outcome(String reply) {
    if (reply.startsWith("OK")) {
      return Outcome.OK;
    }
    return reply.contains("it is unknown whether") ? Outcome.UNKNOWN : Outcome.REJECTED;
  }

  /** Cancels a {@code key} as a stock client does. */
  void cancel(Step step) {
    TopicHistory topic = run.topic(step);
    Call call = run.history.begin();
    topic.cancellations.add(call, step.text("key"));
    String line = "PUB %s key=%s cancel=true".formatted(topic.name, step.text("key"));
    Outcome outcome = Outcome.UNKNOWN;
    try (NsqConnection connection = run.node(step).connect()) {
      connection.send(CommandBytes.withBody(line, new byte[0]));
      String reply = connection.readTimeout(Run.STALL_LIMIT).reply().text();
      run.note(line + " -> " + reply);
      outcome = outcome(reply);
    } catch (IOException broken) {
      run.note(line + " -> " + broken);
    }
    run.end(call, outcome);
    run.tally.count(step.verb(), outcome == Outcome.OK);
  }

  private byte[] command(Batch batch) {
    Step step = batch.step();
    String verb = step.verb();
    List<String> words = options(batch);
    words.add(0, verb + " " + batch.topic().name + (verb.startsWith("D") ? " " + delay(step) : ""));
    String prefix =
        verb.endsWith("_EXT") ? "\0\2{}" : verb.endsWith("_TRACE") ? "\0".repeat(7) + "\1" : "";
    List<byte[]> bodies =
        batch.messages().stream().map(each -> (prefix + body(each)).getBytes(UTF_8)).toList();
    return CommandBytes.withBody(
        String.join(" ", words), isBatch(step) ? CommandBytes.batch(bodies) : bodies.get(0));
  }
}
