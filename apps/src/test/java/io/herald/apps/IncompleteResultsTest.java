package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.SettingsLoader;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Every list, count and check of a replicated cluster is either right, or says that it is not
 * complete.
 */
@Tag("long")
class IncompleteResultsTest {
  /**
   * A command, or a URL on the nsqd port or the console, with a pattern that the complete result
   * contains.
   */
  private record Query(String request, String truth) {}

  private static final List<Query> QUERIES =
      table(
          """
      topic list --interval=0                    | orders +1 +1
      topic list --interval=0 --json             | "depth":1
      channel list --interval=0                  | orders/billing +1
      channel list --interval=0 --json           | "depth":1
      channel list orders --interval=0           | billing +1
      status --interval=0                        | 1 waiting
      status --interval=0 --json                 | "depth":1
      stat orders billing -n 1 --interval=1ms    | 0 +0 +1
      topic describe orders                      | 1 message
      topic config orders                        | retention-age
      channel describe orders billing            | billing +1
      channel peek orders billing                | 1 of 1
      channel keys orders billing                | key
      dead-letters orders billing                | no dead letters
      search orders                              | hello
      verify                                     | in 1 channel
      /stats?format=json&cluster=true            | "depth":1
      /stats?format=json&topic=orders            | "depth":1
      /topic/describe?topic=orders               | billing
      /channel/peek?topic=orders&channel=billing | hello|aGVsbG8
      /verify                                    | billing
      /api/counter                               | orders:billing
      /view/overview                             | "waiting":1
      /view/topics                               | "waiting":1
      /view/nodes                                | "waiting":1
      /view/find?q=bill                          | orders/billing
      /view/topic?topic=orders                   | "waiting":1
      /view/channel?topic=orders&channel=billing | "waiting":1
      /view/search?topic=orders                  | hello
      /view/peek?topic=orders&channel=billing    | hello
      """);

  /** Queries to which every node contributes, so that they are incomplete while one is down. */
  private static final List<Query> OF_EVERY_NODE =
      table(
          """
      topic publishers orders       | PUBLISHER|nothing has been published
      connection list               | no connections|CLIENT
      /connections?cluster=true     | connections
      /view/connections             | connections
      /audit?cluster=true           | /topic/create
      /view/audit?filter=orders     | created orders
      /view/publishers?topic=orders | connected
      """);

  private static final List<Query> ALL =
      Stream.concat(QUERIES.stream(), OF_EVERY_NODE.stream()).toList();

  private static List<Query> table(String rows) {
    return rows.lines()
        .map(line -> line.split("\\|", 2))
        .map(cells -> new Query(cells[0].strip(), cells[1].strip()))
        .toList();
  }

  /** An exit status or an HTTP status, with the output. */
  private record Result(int status, String out, String err) {
    boolean admitsGaps() {
      return status < 100
          ? status > 0 && status < 4 && err.startsWith("herald: ")
          : status == 207
              || status >= 500
              || out.contains("\"incomplete\":")
              || out.contains("\"message\":\"WARNING: ")
              || out.contains("\"problems\":[{");
    }
  }

  private final HttpClient client = HttpClient.newHttpClient();
  private final List<String> seeds =
      Stream.generate(() -> "127.0.0.1:" + FreePort.pairOnLoopback().getPort()).limit(3).toList();
  private final List<String> http = Stream.generate(FreePort::address).limit(3).toList();
  private final String console = FreePort.address();
  private final Map<Integer, FutureTask<RunningNode>> nodes = new HashMap<>();

  @TempDir Path data;

  @AfterEach
  void stopAll() throws Exception {
    stop(nodes.keySet().toArray(Integer[]::new));
  }

  @Test
  void noResultPassesForCompleteUnlessItIs() throws Exception {
    start(0, 1, 2);
    for (int node = 0; node < 3; node++) {
      var unused = running(node);
    }
    for (String change :
        List.of(
            "topic create orders",
            "channel create orders billing",
            "channel config orders billing order-by=key",
            "publish orders hello --key=k --idempotency-key=once")) {
      Await.until(change, () -> herald(change), result -> result.status() == 0);
    }
    awaitComplete(ALL);
    Await.until("all is well", () -> herald("cluster status"), result -> result.status() == 0);

    String pause = "http://" + http.get(2) + "/topic/unpause?topic=orders";
    client.send(
        HttpRequest.newBuilder(URI.create(pause)).POST(HttpRequest.BodyPublishers.noBody()).build(),
        HttpResponse.BodyHandlers.discarding());
    stop(2);
    Await.until(
        "the stopped node's last change is listed",
        () -> get("/view/audit").out(),
        text -> text.contains("unpause"));
    Await.until(
        "the stopped node is found",
        () -> get("/view/find?q=n2").out(),
        text -> text.contains("n2 at " + http.get(2)));
    awaitComplete(QUERIES);
    awaitGaps(OF_EVERY_NODE);
    assertThat(herald("cluster status").status()).isEqualTo(4);
    assertThat(herald("cluster status --json").err()).contains("Node n2 is away");

    stop(1);
    Await.until(
        "no group has a quorum",
        () -> herald("cluster status").out(),
        text -> text.contains("Each of the Raft groups 0, 1, 2, 3"));
    expectGaps();
    assertThat(herald("topic list --this-node").status()).isEqualTo(3);
    assertThat(herald("backup " + data.resolve("backup")).status()).isOne();
    assertThat(herald("status").out().replace('\n', ' ')).containsOnlyOnce("has no quorum");

    stop(0);
    start(0);
    Await.until("the console is open", () -> get("/view/me"), result -> result.status() == 200);
    expectGaps();

    start(1);
    awaitComplete(QUERIES); // while the topics load
  }

  /** Waits for the right result of each query, and accepts no other that passes for complete. */
  private void awaitComplete(List<Query> queries) throws Exception {
    Await.until(
        "all results are complete",
        () -> {
          List<Query> incomplete = new ArrayList<>();
          for (Query query : queries) {
            Result result = ask(query);
            if (result.admitsGaps()) {
              incomplete.add(query);
            } else {
              assertThat(result.out()).as("%s: %s", query, result).containsPattern(query.truth());
            }
          }
          return incomplete;
        },
        List::isEmpty);
  }

  private void awaitGaps(List<Query> queries) throws Exception {
    for (Query query : queries) {
      Await.until(query + " admits gaps", () -> ask(query), Result::admitsGaps);
    }
  }

  private void expectGaps() throws Exception {
    for (Query query : ALL) {
      Result result =
          Await.until( // the console keeps a reading for a second
              query + " admits gaps",
              () -> ask(query),
              it -> it.admitsGaps() || !isOfConsole(query.request()));
      assertThat(result.admitsGaps()).as("%s: %s", query, result).isTrue();
      assertThat(result.out() + result.err())
          .as(query.request())
          .doesNotContain("no topics", "no channels", "not exist", "has no channel", "NOT_FOUND");
    }
    assertThat(herald("topic list").status()).isEqualTo(3);
    assertThat(herald("cluster status").status()).isEqualTo(4);
    Result status = herald("status");
    assertThat(status.status()).isEqualTo(3);
    assertThat(status.out()).containsPattern("\nn0 +up .* unhealthy\n");
    assertThat(status.err()).startsWith("herald: incomplete: n").doesNotContain(http.get(0));
    assertThat(get("/metrics").out()).contains("\nherald_topics_incomplete 1");
  }

  private static boolean isOfConsole(String request) {
    return request.startsWith("/view/") || request.startsWith("/api/");
  }

  private Result ask(Query query) throws InterruptedException {
    return query.request().startsWith("/") ? get(query.request()) : herald(query.request());
  }

  private Result get(String target) throws InterruptedException {
    URI url = URI.create("http://" + (isOfConsole(target) ? console : http.get(0)) + target);
    try {
      HttpResponse<String> response =
          client.send(HttpRequest.newBuilder(url).build(), HttpResponse.BodyHandlers.ofString());
      return new Result(response.statusCode(), response.body(), "");
    } catch (IOException closed) {
      return new Result(1, "", closed.toString());
    }
  }

  private Result herald(String command) {
    var out = new ByteArrayOutputStream();
    var err = new ByteArrayOutputStream();
    int status =
        HeraldCommand.run(
            Main.NODE,
            new PrintStream(out, true, UTF_8),
            new PrintStream(err, true, UTF_8),
            (command + " --server=" + http.get(0)).split(" ", -1));
    return new Result(status, out.toString(UTF_8), err.toString(UTF_8));
  }

  /** Does not wait, because a node without a quorum never completes its start. */
  private void start(int... numbers) {
    for (int node : numbers) {
      List<String> flags =
          new ArrayList<>(
              List.of(
                  "--store=replicated",
                  "--rebalance-interval=1h", // nodes respond at different moments
                  "--node-name=n" + node,
                  "--data-path=" + data.resolve("n" + node),
                  "--broadcast-address=127.0.0.1",
                  "--cluster-address=" + seeds.get(node),
                  "--http-address=" + http.get(node),
                  "--console-address=" + (node == 0 ? console : ""),
                  "--tcp-address=127.0.0.1:0",
                  "--lookup-tcp-address=127.0.0.1:0",
                  "--lookup-http-address=127.0.0.1:0"));
      seeds.forEach(seed -> flags.add("--cluster-seed=" + seed));
      nodes.put(node, new FutureTask<>(() -> Node.start(SettingsLoader.load(flags, Map.of()))));
      Thread thread = new Thread(nodes.get(node), "start-n" + node);
      thread.setDaemon(true);
      thread.start();
    }
  }

  private RunningNode running(int node) throws Exception {
    return nodes.get(node).get(Await.limitMillis(), TimeUnit.MILLISECONDS);
  }

  private void stop(Integer... numbers) throws Exception {
    for (int node : numbers) {
      running(node).stop().run();
      nodes.remove(node);
    }
  }
}
