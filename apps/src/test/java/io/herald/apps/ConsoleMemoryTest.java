package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.config.HeapBudget;
import io.herald.config.SettingsLoader;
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

/** A view's memory grows with the number of topics, so it counts against the client budget. */
@Isolated("fills the client budget of the whole JVM")
class ConsoleMemoryTest {
  private final HttpClient client =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  @Test
  void aViewOfManyTopicsNeedsClientMemory(@TempDir Path data) throws Exception {
    List<String> flags = new ArrayList<>(List.of("--data-path=" + data));
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http", "console")) {
      flags.add("--" + server + "-address=127.0.0.1:0");
    }
    RunningNode node = Node.start(SettingsLoader.load(flags, Map.of()));
    try {
      for (int i = 0; i < 100; i++) {
        assertThat(status("POST", node.lookupHttp(), "/topic/create?topic=t" + i)).isEqualTo(200);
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

  private int status(String method, Endpoint address, String target) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + address + target))
            .method(method, BodyPublishers.noBody())
            .build();
    return client.send(request, BodyHandlers.discarding()).statusCode();
  }
}
