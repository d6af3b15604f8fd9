package io.herald.http.metrics;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** Collects the metrics of one scrape. */
class Scrape {
  private final List<Supplier<MetricSnapshot>> metrics = new ArrayList<>();

  /** A metric with labels, which are given as alternating names and values. */
  interface Family {
    void add(Number value, String... labels);
  }

  final Family gauges(String name, String help) {
    GaugeSnapshot.Builder gauge = GaugeSnapshot.builder().name(name).help(help);
    metrics.add(gauge::build);
    return (value, labels) ->
        gauge.dataPoint(new GaugeDataPointSnapshot(value.doubleValue(), Labels.of(labels), null));
  }

  final Family counters(String name, String help) {
    CounterSnapshot.Builder counter = CounterSnapshot.builder().name(name).help(help);
    metrics.add(counter::build);
    return (value, labels) ->
        counter.dataPoint(
            new CounterDataPointSnapshot(value.doubleValue(), Labels.of(labels), null, 0));
  }

  final void gauge(String name, String help, Number value) {
    gauges(name, help).add(value);
  }

  final void counter(String name, String help, Number value) {
    counters(name, help).add(value);
  }

  final void add(MetricSnapshot metric) {
    metrics.add(() -> metric);
  }

  final List<MetricSnapshot> snapshots() {
    return metrics.stream().map(Supplier::get).toList();
  }
}
