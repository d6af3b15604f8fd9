package io.herald.benchmarks;

import static io.herald.benchmarks.Trial.LINES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.benchmarks.Feature.Load;
import io.herald.common.http.WebRequest;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import java.util.zip.GZIPOutputStream;

/** The cases that publish, consume and monitor over HTTP. They measure only the nodes. */
final class HttpFeatures {
  static final String PUB = "http-pub";

  private static final int REQUESTS = 500;
  private static final int N = 10_000;
  private static final int BATCH = 100;
  private static final int STATS_REQUESTS = 20;
  private static final String MPUB = "http-mpub";
  private static final String TEXT = "text/plain";
  private static final String TRACEPARENT =
      "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

  /** Adds the body and the headers for the messages from {@code first} on. */
  private interface Content {
    WebRequest addTo(WebRequest request, long first) throws IOException;
  }

  private static final Content ONE = (request, n) -> request.post(TEXT, LINES.body(n));
  private static final Content TRACED =
      (request, n) -> ONE.addTo(request, n).header("traceparent", TRACEPARENT);
  private static final Content EVENT =
      (request, n) -> request.post("application/cloudevents+json", event(n).getBytes(UTF_8));
  private static final Content MANY = (request, n) -> request.post(TEXT, lines(n));

  static final List<Feature> ALL =
      List.of(
          new Feature(PUB, "", REQUESTS, pub(n -> "", ONE)),
          new Feature("http-pub-key", PUB, REQUESTS, pub(n -> "&key=k" + n, ONE)),
          new Feature("http-pub-once", PUB, REQUESTS, pub(n -> "&once=o" + n, ONE)),
          new Feature("http-pub-header", PUB, REQUESTS, pub(n -> "&header.tenant=shop", ONE)),
          new Feature("http-pub-traceparent", PUB, REQUESTS, pub(n -> "", TRACED)),
          new Feature("http-pub-cloudevent", PUB, REQUESTS, pub(n -> "", EVENT)),
          new Feature("http-reminder-replace", PUB, REQUESTS, HttpFeatures::replaceReminders),
          new Feature("http-reminder-cancel", PUB, REQUESTS, HttpFeatures::cancelReminders),
          new Feature("http-schedule-set", PUB, 100, HttpFeatures::setSchedules),
          new Feature("http-schedule-run", PUB, 100, HttpFeatures::runSchedules),
          new Feature("http-stats-per-topic", PUB, 100, HttpFeatures::stats),
          new Feature(MPUB, "", N, batches("/mpub", MANY)),
          new Feature("http-mpub-gzip", MPUB, N, batches("/mpub", HttpFeatures::gzipped)),
          new Feature("http-mpub-cloudevents", MPUB, N, batches("/mpub", HttpFeatures::events)),
          new Feature("http-otlp-json", MPUB, N, batches("/v1/logs", HttpFeatures::otlpJson)),
          new Feature("http-otlp-protobuf", MPUB, N, batches("/v1/logs", HttpFeatures::otlp)),
          new Feature("http-receive", "tcp-consume-rdy-10", N / 5, receive("finish", "")),
          new Feature("http-dead-letter", "http-receive", N / 5, receive("requeue", "&dead=bad")));

  private HttpFeatures() {}

  private static Load pub(LongFunction<String> options, Content content) {
    return trial -> {
      trial.measure(() -> publish(trial, "/pub", 1, options, content));
      trial.consume();
    };
  }

  private static Load batches(String path, Content content) {
    return trial -> {
      trial.measure(() -> publish(trial, path, BATCH, n -> "", content));
      trial.consume();
    };
  }

  private static void publish(
      Trial trial, String path, int batch, LongFunction<String> options, Content content)
      throws Exception {
    String target = path + "?topic=" + trial.topic;
    Tasks.times(
        trial.count / batch,
        n -> trial.send(content.addTo(trial.request(target + options.apply(n)), n * batch)));
  }

  private static String joined(long first, String separator, LongFunction<String> text) {
    return LongStream.range(first, first + BATCH).mapToObj(text).collect(joining(separator));
  }

  private static byte[] lines(long first) {
    return joined(first, "\n", LINES::text).getBytes(UTF_8);
  }

  private static WebRequest gzipped(WebRequest request, long first) throws IOException {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    try (OutputStream zip = new GZIPOutputStream(body)) {
      zip.write(lines(first));
    }
    return request.post(TEXT, body.toByteArray()).header("Content-Encoding", "gzip");
  }

  private static String event(long number) {
    String start = "{\"specversion\":\"1.0\",\"source\":\"/shop\",\"type\":\"order\",\"id\":\"";
    return start + number + "\",\"data\":" + LINES.text(number) + "}";
  }

  private static WebRequest events(WebRequest request, long first) {
    String all = "[" + joined(first, ",", HttpFeatures::event) + "]";
    return request.post("application/cloudevents-batch+json", all.getBytes(UTF_8));
  }

  /** Has no quotes, which each encoding would escape differently. */
  private static String logText(long number) {
    return LINES.text(number).replace('"', '\'');
  }

  private static WebRequest otlpJson(WebRequest request, long first) {
    String records = joined(first, ",", n -> "{\"body\":{\"stringValue\":\"" + logText(n) + "\"}}");
    String all = "{\"resourceLogs\":[{\"scopeLogs\":[{\"logRecords\":[" + records + "]}]}]}";
    return request.post("application/json", all.getBytes(UTF_8));
  }

  private static WebRequest otlp(WebRequest request, long first) {
    var all = ExportLogsServiceRequest.newBuilder();
    var scope = all.addResourceLogsBuilder().addScopeLogsBuilder();
    for (long n = first; n < first + BATCH; n++) {
      scope.addLogRecordsBuilder().getBodyBuilder().setStringValue(logText(n));
    }
    return request.post("application/x-protobuf", all.build().toByteArray());
  }

  private static void replaceReminders(Trial trial) throws Exception {
    trial.setReminders();
    String options = "&replace=true&at=" + Trial.tomorrowMillis();
    trial.measure(() -> publish(trial, "/pub", 1, n -> "&key=k" + n + options, ONE));
    trial.expectReminders("canceled");
  }

  private static void cancelReminders(Trial trial) throws Exception {
    trial.setReminders();
    trial.measure(
        () -> Tasks.times(trial.count, n -> trial.post("/message/cancel", "&key=k" + n, "")));
    trial.expectReminders("canceled");
  }

  /** The schedules are due only in leap years. */
  private static void schedule(Trial trial) throws Exception {
    Tasks.times(
        trial.count,
        n -> trial.post("/topic/schedule", "&cron=0+0+29+2+*&name=s" + n, LINES.text(n)));
  }

  private static void setSchedules(Trial trial) throws Exception {
    trial.measure(() -> schedule(trial));
    Trial.expect(trial.get("/topic/schedule", "").path("schedules").size(), trial.count, "listed");
  }

  private static void runSchedules(Trial trial) throws Exception {
    schedule(trial);
    trial.measure(
        () -> Tasks.times(trial.count, n -> trial.post("/topic/schedule/run", "&name=s" + n, "")));
    trial.consume();
  }

  private static void stats(Trial trial) throws Exception {
    List<String> others =
        LongStream.range(1, trial.count).mapToObj(n -> trial.otherTopic("-" + n)).toList();
    Tasks.forEach(others, Tasks.REQUESTS, trial::create);
    WebRequest request = trial.request("/stats?format=json" + trial.ofAllNodes());
    trial.measure(
        STATS_REQUESTS * trial.count,
        () -> {
          for (int i = 0; i < STATS_REQUESTS; i++) {
            String[] parts = new String(trial.send(request), UTF_8).split("\"topic_name\"", -1);
            Trial.require(parts.length > trial.count, "some topics are missing");
          }
        });
  }

  /** Receives ten messages at a time, and answers them with one request. */
  private static Load receive(String answer, String options) {
    return trial -> {
      trial.fill();
      Receipts receipts = new Receipts(trial.count, false);
      trial.measure(
          () -> {
            while (receipts.missing() > 0) {
              JsonNode received = trial.post("/channel/receive", "&channel=c", "").path("messages");
              Trial.require(!received.isEmpty(), "no message has arrived");
              for (JsonNode message : received) {
                receipts.tick(LINES.numberOf(message.path("body").asText().getBytes(UTF_8)));
              }
              String all = String.join("\n", received.findValuesAsText("receipt"));
              trial.post("/channel/" + answer, "&channel=c" + options, all);
            }
          });
      receipts.verify();
      if (options.isEmpty()) {
        trial.awaitEmpty();
      } else {
        trial.awaitDeadLetters();
      }
    };
  }
}
