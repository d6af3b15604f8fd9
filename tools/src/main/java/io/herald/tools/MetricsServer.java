package io.herald.tools;

import com.sun.net.httpserver.Authenticator;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpPrincipal;
import io.herald.common.http.BrowserCheck;
import io.herald.tools.pipe.HostPort;
import io.prometheus.metrics.core.metrics.CounterWithCallback;
import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.exporter.httpserver.HTTPServer;
import io.prometheus.metrics.model.registry.Collector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ForkJoinPool;
import java.util.function.DoubleSupplier;

/** Serves the metrics of a long-running command to Prometheus at its {@code --metrics-address}. */
public final class MetricsServer implements AutoCloseable {
  private static final PrometheusRegistry REGISTRY = PrometheusRegistry.defaultRegistry;

  private final List<Collector> registered = new ArrayList<>();
  private final HTTPServer server;

  /** Serves {@code /metrics} at {@code address}, on all interfaces if it has no host. */
  public MetricsServer(HostPort address) throws IOException {
    HTTPServer.Builder builder = HTTPServer.builder().registry(REGISTRY).port(address.port());
    builder.authenticator(new AgainstPages(address));
    if (!address.host().isEmpty()) {
      builder.hostname(address.host());
    }
    try {
      server = builder.buildAndStart();
    } catch (IOException e) {
      throw new IOException("--metrics-address=" + address + ": " + e.getMessage(), e);
    }
  }

  /** Adds a counter. Its name gets the suffix {@code _total}. */
  public void counter(String name, String help, DoubleSupplier value) {
    add(
        CounterWithCallback.builder()
            .name(name)
            .help(help)
            .callback(counter -> counter.call(value.getAsDouble()))
            .build());
  }

  public void gauge(String name, String help, DoubleSupplier value) {
    add(
        GaugeWithCallback.builder()
            .name(name)
            .help(help)
            .callback(gauge -> gauge.call(value.getAsDouble()))
            .build());
  }

  void add(Collector collector) {
    REGISTRY.register(collector);
    registered.add(collector);
  }

  @Override
  public void close() {
    server.close();
    registered.forEach(REGISTRY::unregister);
  }

  /** Admits every request except those of other sites' pages. */
  private static final class AgainstPages extends Authenticator {
    private final BrowserCheck browsers;

    AgainstPages(HostPort address) {
      browsers = new BrowserCheck(List.of(), List.of(address.host()), ForkJoinPool.commonPool());
    }

    @Override
    public Result authenticate(HttpExchange request) {
      BrowserCheck.Headers headers =
          name -> Optional.ofNullable(request.getRequestHeaders().getFirst(name));
      return browsers.check(request.getRequestMethod(), headers, true).isPresent()
          ? new Failure(HttpURLConnection.HTTP_FORBIDDEN)
          : new Success(new HttpPrincipal("anonymous", "herald"));
    }
  }
}
