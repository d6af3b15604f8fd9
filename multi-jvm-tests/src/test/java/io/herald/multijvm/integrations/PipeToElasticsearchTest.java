package io.herald.multijvm.integrations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.PipeProcess;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Elasticsearch ends up with each message exactly once despite crashes, hangs and rejections. */
@Tag("long")
@Tag("elasticsearch")
class PipeToElasticsearchTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  @Test
  void everyMessageIsIndexedOnceDespiteCrashes() throws Exception {
    PipeSource source = new PipeSource(BROKER);
    String index = source.topic() + "-all";
    List<String> words = new ArrayList<>(source.words());
    try (ElasticsearchProcess search = ElasticsearchProcess.start()) {
      words.addAll(List.of("to", "elasticsearch", "--url=http://127.0.0.1:1," + search.url()));
      words.addAll(List.of("--index=<TOPIC>-all", "--timeout=5s"));
      try (PipeProcess pipe = new PipeProcess(words)) {
        source.publish(0.2);
        source.awaitProgress();
        pipe.kill9();
        pipe.restart();
        source.publish(0.2);
        source.awaitProgress();
        search.kill9();
        source.publish(0.2);
        source.publish("{\"n\":{\"is\":\"no number\"}}".getBytes(UTF_8));
        source.publish("no JSON".getBytes(UTF_8));
        search.restart();
        source.awaitProgress();
        search.pause();
        source.publish(0.1);
        Await.pass(Duration.ofSeconds(2));
        search.resume();
        block(search, index, true);
        source.publish(0.1);
        Await.pass(Duration.ofSeconds(1));
        block(search, index, false);
        source.publish(1);
        source.awaitEmpty(pipe);
        assertThat(pipe.stop()).isZero();
      }
      assertThat(search.count(index)).isEqualTo(PipeSource.MESSAGES);
      assertThat(sum(search, index))
          .isEqualTo(PipeSource.MESSAGES * (PipeSource.MESSAGES - 1L) / 2);
    }
    assertThat(source.dead()).isEqualTo(2);
  }

  /** Blocks writes, as Elasticsearch does when its disk is full. */
  private static void block(ElasticsearchProcess search, String index, boolean isOn)
      throws Exception {
    String settings = "{\"index.blocks.write\":" + isOn + "}";
    assertThat(
            search
                .ask("PUT", "/" + index + "/_settings", settings)
                .path("acknowledged")
                .asBoolean())
        .isTrue();
  }

  private static long sum(ElasticsearchProcess search, String index) throws Exception {
    String query = "{\"size\":0,\"aggs\":{\"all\":{\"sum\":{\"field\":\"n\"}}}}";
    return search
        .ask("GET", "/" + index + "/_search", query)
        .at("/aggregations/all/value")
        .asLong();
  }
}
