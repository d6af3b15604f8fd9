package io.herald.benchmarks;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.benchmarks.Feature.Load;
import java.util.List;
import java.util.function.LongFunction;

/** The cases that query or republish stored messages over HTTP. They measure only the nodes. */
final class HistoryFeatures {
  private static final int N = 10_000;
  private static final int PAGE = 10_000;
  private static final int TRACES = 2000;

  /** A single scan is too short to measure. */
  private static final int REPEATS = 5;

  private static final String SEARCH = "http-search";
  private static final String FIELD = "http-search-field";
  private static final String MPUB = "http-mpub";

  static final List<Feature> ALL =
      List.of(
          new Feature(SEARCH, "", N, search(n -> "&contains=%23" + JsonLines.digits(n))),
          new Feature(FIELD, SEARCH, N, search(n -> "&field=n&value=%23" + JsonLines.digits(n))),
          new Feature("http-search-header", SEARCH, N, search(n -> "&header=n%3D" + n)),
          new Feature("http-replay-dry-run", SEARCH, N, HistoryFeatures::countReplay),
          new Feature("http-replay-filter", SEARCH, N, HistoryFeatures::replayOne),
          new Feature("http-replay", MPUB, N, HistoryFeatures::replay),
          new Feature("http-seek-dry-run", SEARCH, N, HistoryFeatures::countSeek),
          new Feature("http-dead-letter-reasons", FIELD, N, HistoryFeatures::countReasons),
          new Feature("http-redrive-dry-run", FIELD, PAGE / 10, HistoryFeatures::countRedrive),
          new Feature("http-redrive", MPUB, N, HistoryFeatures::redrive),
          new Feature("http-trace-per-request", HttpFeatures.PUB, N, HistoryFeatures::trace));

  private HistoryFeatures() {}

  private static void measureRepeated(Trial trial, long messages, Tasks.Work work)
      throws Exception {
    trial.measure(
        REPEATS * messages,
        () -> {
          for (int i = 0; i < REPEATS; i++) {
            work.run();
          }
        });
  }

  /** {@code filterOf} selects the message with a number. */
  private static Load search(LongFunction<String> filterOf) {
    return trial -> {
      trial.publish(Trial.PIPELINED, n -> " header.n=" + n);
      String last = filterOf.apply(trial.count - 1);
      measureRepeated(trial, trial.count, () -> Trial.expect(hits(trial, last), 1, "hits"));
    };
  }

  private static long hits(Trial trial, String filter) throws Exception {
    JsonNode found = trial.get("/message/search", filter);
    long hits = found.path("messages").size();
    while (!found.required("complete").asBoolean()) {
      String from = "&from=offset:" + found.at("/looked_at/0/next_offset").asLong();
      found = trial.get("/message/search", filter + from);
      hits += found.path("messages").size();
    }
    return hits;
  }

  static void finishAll(Trial trial) throws Exception {
    trial.fill();
    trial.consume();
    trial.awaitEmpty();
  }

  private static void replayAll(Trial trial, String options, long wanted) throws Exception {
    String query = "&channel=c&from=beginning&limit=" + PAGE + options;
    JsonNode page = trial.post("/channel/replay", query, "");
    long replayed = page.path("replayed").asLong();
    while (page.required("more").asBoolean()) {
      page = trial.post("/channel/replay", query + "&skip=" + page.path("next").asText(), "");
      replayed += page.path("replayed").asLong();
    }
    Trial.expect(replayed, wanted, "replayed");
  }

  private static void countReplay(Trial trial) throws Exception {
    finishAll(trial);
    measureRepeated(trial, trial.count, () -> replayAll(trial, "&dry_run=true", trial.count));
  }

  private static void replayOne(Trial trial) throws Exception {
    finishAll(trial);
    String last = "&contains=%23" + JsonLines.digits(trial.count - 1);
    measureRepeated(trial, trial.count, () -> replayAll(trial, last, 1));
  }

  private static void replay(Trial trial) throws Exception {
    finishAll(trial);
    trial.measure(() -> replayAll(trial, "&once=bench", trial.count));
    trial.consume();
  }

  private static void countSeek(Trial trial) throws Exception {
    finishAll(trial);
    measureRepeated(
        trial,
        trial.count,
        () -> {
          JsonNode seek = trial.post("/channel/seek", "&channel=c&to=beginning&dry_run=true", "");
          Trial.expect(seek.path("replayed").asLong(), trial.count, "replayed");
        });
  }

  private static void countReasons(Trial trial) throws Exception {
    trial.fill();
    trial.deadLetterAll();
    trial.measure(
        () -> {
          JsonNode reasons = trial.get("/channel/dead/reasons", "&channel=c");
          Trial.expect(reasons.path("total").asLong(), trial.count, "dead letters");
        });
  }

  /** A dry run counts only one page. */
  private static void countRedrive(Trial trial) throws Exception {
    trial.fill();
    trial.deadLetterAll();
    long count = Math.min(PAGE, trial.count);
    measureRepeated(
        trial, count, () -> Trial.expect(redrivePage(trial, "&dry_run=true"), count, "counted"));
  }

  private static long redrivePage(Trial trial, String options) throws Exception {
    String query = "&channel=c&limit=" + PAGE + options;
    return trial.post("/channel/redrive", query, "").path("redriven").asLong();
  }

  private static void redrive(Trial trial) throws Exception {
    trial.fill();
    trial.deadLetterAll();
    trial.measure(
        () -> {
          for (long left = trial.count; left > 0; ) {
            long redriven = redrivePage(trial, "");
            Trial.require(redriven > 0, left + " dead letters were not redriven");
            left -= redriven;
          }
        });
    trial.consume();
  }

  /** Looks up the stored outcomes of messages all over a log of the trial's size. */
  private static void trace(Trial trial) throws Exception {
    trial.fill();
    trial.post("/channel/seek", "&channel=c&to=end&confirm=true", "");
    String oldest = trial.get("/message/search", "&limit=1").at("/messages/0/id").asText();
    long first = Long.parseUnsignedLong(oldest, 16);
    Tasks.Step<Long> lookUp =
        n -> {
          String id = "&id=%016x".formatted(first + n * 7919 % trial.count);
          String state = trial.get("/message/trace", id).at("/channels/0/state").asText();
          Trial.require(state.equals("skipped"), "a skipped message is " + state);
        };
    trial.measure(TRACES, () -> Tasks.times(TRACES, lookUp));
  }
}
