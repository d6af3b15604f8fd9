package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MetricsOutputTest {
  private final PrometheusRegistry registry = new PrometheusRegistry();

  @Test
  void fieldsBecomeCountersAndHistograms() throws Exception {
    MetricsOutput output =
        NumberedInput.with(
            new MetricsOutput(registry),
            "--count=requests",
            "--sum=bytes=http.bytes",
            "--histogram=seconds=s",
            "--buckets=0.1,1",
            "--label=status=http.status");
    output.open();
    output.write(
        items(
            "{\"http\":{\"status\":200,\"bytes\":10},\"s\":0.05}",
            "{\"http\":{\"status\":200,\"bytes\":\"5\"},\"s\":0.5}",
            "{\"http\":{\"status\":500,\"bytes\":-1}}",
            "{\"http\":{\"status\":500,\"bytes\":1e999},\"s\":\"Infinity\"}",
            "no JSON"));
    assertThat(text())
        .contains(
            "requests_total{status=\"200\"} 2.0",
            "requests_total{status=\"500\"} 2.0",
            "requests_total{status=\"none\"} 1.0",
            "bytes_total{status=\"200\"} 15.0",
            "seconds_bucket{status=\"200\",le=\"0.1\"} 1",
            "seconds_bucket{status=\"200\",le=\"+Inf\"} 2")
        .noneMatch(line -> line.startsWith("bytes_total{status=\"500\"}"))
        .noneMatch(line -> line.startsWith("seconds_bucket{status=\"500\""));
    output.close();
    assertThat(text()).isEmpty();
  }

  @Test
  void aHighCardinalityFieldUsesBoundedMemory() throws Exception {
    MetricsOutput output =
        NumberedInput.with(
            new MetricsOutput(registry), "--count=clicks", "--label=user=user", "--max-series=2");
    output.open();
    output.write(
        items(
            IntStream.range(0, 100).mapToObj(i -> "{\"user\":" + i + "}").toArray(String[]::new)));
    assertThat(text())
        .contains(
            "clicks_total{user=\"0\"} 1.0",
            "clicks_total{user=\"1\"} 1.0",
            "clicks_total{user=\"other\"} 98.0");
  }

  @Test
  void statsdGetsTheSame() throws Exception {
    try (DatagramSocket server = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
      MetricsOutput output =
          NumberedInput.with(
              new MetricsOutput(registry),
              "--count=requests",
              "--histogram=millis=ms",
              "--label=path=path",
              "--statsd=127.0.0.1:" + server.getLocalPort());
      output.open();
      output.write(items("{\"path\":\"a:b\",\"ms\":12.5}", "{\"path\":\"a:b\",\"ms\":1e999}"));
      DatagramPacket packet = new DatagramPacket(new byte[2_000], 2_000);
      server.setSoTimeout(Await.limitMillis());
      server.receive(packet);
      assertThat(new String(packet.getData(), 0, packet.getLength(), UTF_8))
          .isEqualTo("millis:12.5|ms|#path:a_b\nrequests:2|c|#path:a_b");
      output.close();
    }
  }

  private static List<Item> items(String... bodies) {
    return IntStream.range(0, bodies.length)
        .mapToObj(i -> NumberedInput.item(i, bodies[i], Receipt.NONE))
        .toList();
  }

  private List<String> text() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrometheusTextFormatWriter.create().write(out, registry.scrape());
    return out.toString(UTF_8).lines().toList();
  }
}
