package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.Endpoint;
import io.herald.config.SettingsLoader;
import io.herald.node.Node;
import io.herald.node.RunningNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** The console's views, which grow with the topics, and its publishes use the client budget. */
@Isolated("fills the client budget of the whole JVM")
class ConsoleMemoryTest {
  private final HttpClient client =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  @Test
  void aViewOfManyTopicsNeedsClientMemory(@TempDir Path data) throws Exception {
    RunningNode node = start(data);
    try {
      for (int i = 0; i < 100; i++) {
        assertThat(status("POST", node.lookupHttp().orElseThrow(), "/topic/create?topic=t" + i))
            .isEqualTo(200);
      }
      Endpoint console = node.console().orElseThrow();
      assertThat(status("GET", console, "/view/topics")).isEqualTo(200);

      HeapBudget.CLIENTS.add(HeapBudget.CLIENTS.bytesMax());
      try {
        assertThat(status("GET", console, "/view/topics")).isEqualTo(503);
      } finally {
        HeapBudget.CLIENTS.add(-HeapBudget.CLIENTS.bytesMax());
      }
    } finally {
      node.stop().run();
    }
  }

  @Test
  void aPublishThroughTheConsoleReservesItsMemoryOnce(@TempDir Path data) throws Exception {
    RunningNode node = start(data);
    HeapBudget clients = HeapBudget.CLIENTS;
    long taken = clients.bytesMax() - clients.bytes() - 2_900_000; // a publish takes 2 MiB
    clients.add(taken);
    try {
      Endpoint console = node.console().orElseThrow();
      assertThat(status("POST", console, "/do/pub?topic=big", "x".repeat(1_000_000)))
          .isEqualTo(200);
    } finally {
      clients.add(-taken);
      node.stop().run();
    }
  }

  private static RunningNode start(Path data) throws Exception {
    List<String> flags = new ArrayList<>(List.of("--data-path=" + data));
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http", "console")) {
      flags.add("--" + server + "-address=127.0.0.1:0");
    }
    return Node.start(SettingsLoader.load(flags, Map.of()));
  }

  private int status(String method, Endpoint address, String target) throws Exception {
    return status(method, address, target, "");
  }

  private int status(String method, Endpoint address, String target, String body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + address + target))
            .method(method, BodyPublishers.ofString(body))
            .build();
    return client.send(request, BodyHandlers.discarding()).statusCode();
  }
}
